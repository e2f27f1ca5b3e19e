//! Downloads of attachments: `GET /TOPIC/file/ID`.

use std::io::{self, Seek};
use std::os::unix::fs::FileExt;

use mles_sansio::publish::Caller;
use mles_sansio::unstable::Found;
use mles_sansio::{EntryId, Kind};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use super::error::{self, Error};
use super::event::Attachment;
use crate::history::base::unavailable::Unavailable;
use crate::web::channels::Channels;
use crate::web::channels::message::Download;
use crate::web::channels::reading::unavailable;
use crate::web::message::{Body, Request, Response};

/// No trailer of a file message has more bytes.
const END: u64 = 16 << 10;

impl Channels {
    pub(super) fn ntfy_file(
        &self,
        request: &Request<'_, '_>,
        caller: Caller,
        id: EntryId,
    ) -> Result<Response, Error> {
        let found = self.responses.in_turn(|| {
            let reading = self.reading(request, caller.clone())?;
            let Found::Message(message) = reading.view.find(id).map_err(unavailable)? else {
                return Ok(None);
            };
            let kind = message.record.frame.kind;
            let download = Download::of(&reading, *message, &self.responses)?;
            Ok(download.map(|download| (download, kind)))
        });
        let (mut download, kind) = found?.ok_or(GONE)?;
        if kind == Kind::Binary {
            let failed = |error: io::Error| unavailable(Unavailable::Failed(error.to_string()));
            remove_trailer(&mut download).map_err(failed)?;
        }
        Ok(download.respond(request.head)?)
    }
}

/// Leaves only the file of a binary message, with its name and type.
fn remove_trailer(download: &mut Download) -> io::Result<()> {
    let ends = match &mut download.body {
        Body::Bytes(bytes) => bytes.clone(),
        Body::File { file, length } => {
            let start = file.stream_position()?;
            let mut ends = vec![0; (*length).min(2 * END) as usize];
            let half = ends.len() / 2;
            let (first, last) = ends.split_at_mut(half);
            file.read_exact_at(first, start)?;
            file.read_exact_at(last, start + *length - last.len() as u64)?;
            ends.into()
        }
        Body::Stream(_) | Body::Tunnel(_) => return Ok(()),
    };
    let attachment = Attachment::of(&ends);
    match &mut download.body {
        Body::Bytes(bytes) => bytes.truncate(bytes.len() - attachment.trailer),
        Body::File { length, .. } => *length -= attachment.trailer as u64,
        Body::Stream(_) | Body::Tunnel(_) => {}
    }
    let name = utf8_percent_encode(&attachment.name, NON_ALPHANUMERIC);
    download.disposition = format!("attachment; filename*=UTF-8''{name}");
    download.media_type = attachment.media_type.unwrap_or(download.media_type);
    Ok(())
}

const GONE: Error = error::fixed(
    40401,
    "This file was deleted, or is no longer in the history.",
);
