//! `mles history --export CHANNEL --files DIR`: saves the photos and files of a channel.

use std::collections::HashSet;
use std::io;
use std::path::Path;
use std::process::ExitCode;

use folder::{Folder, Saved};
use mles_common::chat::strip_name;
use mles_common::secret::{could_be_private, looks_sealed};
use mles_sansio::{Entry, Kind, Record};
use mles_server::base::terminal::say;
use mles_server::base::user::at_destination;
use mles_server::history::contents::export::export;

use crate::client::chat::files::Attachment;
use crate::client::show::timestamp;
use crate::shared::progress::with_progress;

mod folder;

pub(crate) fn run(file: &Path, channel: &str, path: &Path) -> Result<ExitCode, String> {
    // A retraction follows its file, so it takes a pass of its own.
    let (mut retractions, mut has_messages) = (HashSet::new(), false);
    let surveyed = with_progress("Reading messages", |_| {
        export(file, channel, |entry| {
            retractions.extend(Retraction::parse(entry));
            has_messages = true;
            true
        })
    });
    // If only some payloads are lost, the other files are still worth saving.
    if !has_messages {
        surveyed.clone()?;
    }
    let shown = path.display();
    let cannot_write = |error| {
        format!("cannot write to '{shown}': {error}; fix that, and repeat the command to continue")
    };
    let mut files = Files {
        folder: at_destination(path, || Folder::open(path)).map_err(cannot_write)?,
        retractions,
        could_be_private: could_be_private(channel),
        counts: Counts::default(),
    };
    let mut written = Ok(());
    let read = with_progress("Saving files", |_| {
        export(file, channel, |entry| {
            written = at_destination(path, || files.save(entry));
            written.is_ok()
        })
    });
    let Counts {
        saved,
        present,
        retracted,
        encrypted,
    } = files.counts;
    say(&format!(
        "files saved in '{shown}': {saved} (already there: {present}, retracted: {retracted})"
    ));
    written
        .and_then(|()| at_destination(path, || files.folder.sync()))
        .map_err(cannot_write)?;
    read.and(surveyed)?;
    match encrypted {
        0 => Ok(ExitCode::SUCCESS),
        _ => Err("this channel is private, so its files are encrypted and were not saved: a member can save them on the chat page".to_owned()),
    }
}

struct Files {
    folder: Folder,
    retractions: HashSet<Retraction>,
    could_be_private: bool,
    counts: Counts,
}

#[derive(Default)]
struct Counts {
    saved: u64,
    present: u64,
    retracted: u64,
    encrypted: u64,
}

impl Files {
    fn save(&mut self, entry: &Record) -> io::Result<()> {
        if entry.frame.kind != Kind::Binary {
            return Ok(());
        }
        if self.could_be_private && looks_sealed(&entry.frame.payload) {
            self.counts.encrypted += 1;
        } else if self
            .retractions
            .contains(&Retraction::new(&entry.id().to_string(), &entry.uid))
        {
            self.counts.retracted += 1;
        } else {
            let file = Attachment::of(&entry.frame.payload);
            let time = timestamp(entry.date()).unwrap_or_default();
            match self.folder.save(&file.file_name, time, file.content)? {
                Saved::Now => self.counts.saved += 1,
                Saved::Earlier => self.counts.present += 1,
            }
        }
        Ok(())
    }
}

/// A request to hide a message, which counts only if it comes from the message's sender (spec/chat.md).
#[derive(PartialEq, Eq, Hash)]
struct Retraction {
    id: String,
    person: String,
}

impl Retraction {
    fn new(id: &str, uid: &str) -> Self {
        Self {
            id: id.to_owned(),
            person: person(uid).to_owned(),
        }
    }

    fn parse(entry: &Entry) -> Option<Self> {
        let frame = Some(&entry.frame).filter(|frame| frame.kind == Kind::Text)?;
        let text = str::from_utf8(&frame.payload).ok()?;
        let unnamed = strip_name(text, &entry.uid).or_else(|| strip_name(text, person(&entry.uid)));
        let id = unnamed
            .unwrap_or(text)
            .strip_prefix("(takes back ")?
            .strip_suffix(')')?;
        Some(Self::new(id, &entry.uid))
    }
}

/// The history file does not record who owns a name, so `alice-2` counts as another device of `alice`.
fn person(uid: &str) -> &str {
    let numbered = uid
        .rsplit_once('-')
        .filter(|(_, number)| number.parse::<u8>().is_ok());
    numbered.map_or(uid, |(name, _)| name)
}
