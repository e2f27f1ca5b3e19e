//! Many channels in one response: `GET /mles/LIST/feed` (spec: Z4.1).

use mles_common::feed_list;
use mles_connection::admission::Accepted;
use mles_connection::reader::Reader;
use mles_sansio::access::Rights;
use mles_sansio::feed::{Cursor, List};
use mles_sansio::publish::Caller;
use mles_sansio::{Frame, HEADER_MAX};

use super::target::{self, parameter};
use super::{Channels, for_any_origin, from_client, lines_response, start_session, stream_head};
use crate::keys::patterns::{text_of, wildcard_warning};
use crate::web::message::{Request, Response, is_read};
use crate::web::requests::Reply;

/// The list in a path below `/mles`, if that is the path of a feed.
pub(super) fn list_in(path: &str) -> Option<&str> {
    let list = path
        .strip_suffix('/')
        .unwrap_or(path)
        .strip_suffix("/feed")?;
    list.strip_prefix('/').filter(|it| !it.contains('/'))
}

impl Channels {
    pub(super) fn feed(
        &self,
        request: &Request<'_, '_>,
        list: &str,
        accepted: &Accepted,
    ) -> Result<Reply, Response> {
        let head = request.head;
        if !is_read(head) {
            return Err(Response::text(405, ONLY_READ).with("Allow", "GET, HEAD, OPTIONS"));
        }
        let list = feed_list::parse(list)
            .map_err(|why| Response::text(400, &format!("The list is invalid: {why}.")))?;
        if ["since", "before", "search", "stubs"]
            .iter()
            .any(|it| parameter(head, it).is_some())
        {
            return Err(Response::text(400, OTHER_PARAMETERS));
        }
        // A script's first request has an empty variable here.
        let cursor = parameter(head, "cursor").filter(|it| !it.is_empty());
        let cursor =
            cursor.map(|it| Cursor::parse(it).ok_or_else(|| Response::text(400, BAD_CURSOR)));
        let has_body = head.method() != "HEAD";
        let last = if has_body {
            target::last(head)?
        } else {
            Some(0)
        };
        let mut response = for_any_origin(lines_response());
        if let Some(warning) = wildcard_warning(list.patterns().iter().map(text_of)) {
            response = response.with("Mles-Warning", warning);
        }
        let caller = from_client(target::caller(head, "".into())?, request.client);
        let header = self.feed_header(request, caller, list, (last, cursor.transpose()?))?;
        // A single name must fit into the frames of peers.
        if header.payload.len() > HEADER_MAX {
            return Err(Response::text(400, TOO_LONG));
        }
        start_session(accepted)?;
        let response = stream_head(&response, head);
        let (follows, is_chunked) = (
            has_body && target::follows(head),
            has_body && head.is_http11(),
        );
        let reader = Reader::of_feed(header, response, follows, is_chunked);
        Ok(Reply::Session(Box::new(reader)))
    }

    /// Checks the caller's permissions, and returns the header that opens its feed.
    pub(super) fn feed_header(
        &self,
        request: &Request<'_, '_>,
        mut caller: Caller,
        list: List,
        (last, cursor): (Option<u64>, Option<Cursor>),
    ) -> Result<Frame, Response> {
        (caller.user, caller.feed) = (None, Some(list.clone())); // A feed takes no name.
        let reader = self.identify(request.client, caller, Rights::Read)?;
        let identity = (&*reader.uid, reader.key.as_ref());
        Ok(mles_sansio::unstable::compose_header(
            identity, &list, last, cursor,
        ))
    }
}

const ONLY_READ: &str = "A feed is for reading: publish to /mles/CHANNEL.";
const OTHER_PARAMETERS: &str = "A feed supports ?last=, ?cursor= and ?follow. For ?since=, ?before=, ?search= and ?stubs=, read one channel with /messages.";
const BAD_CURSOR: &str =
    "Give ?cursor= the field cursor of a line, which has 12 letters and digits.";
const TOO_LONG: &str = "Use a shorter list, at most 3,600 bytes: a prefix can replace many names.";
