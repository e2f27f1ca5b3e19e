//! `mles history --check`: reads everything in a file as a server would, and changes nothing.

use std::ops::ControlFlow;
use std::path::Path;

use mles_sansio::Name;
use mles_sansio::history::{Archived, Position, Rows, Scan};
use mles_sansio::unstable::{Found, Queries};
use rusqlite::Connection;

use super::source::{check_log, open, with_path};
use crate::history::base::location::folder_of;
use crate::history::base::progress::{OnProgress, Progress};
use crate::history::file::archive::read::Channel;
use crate::history::file::payloads::FileId;
use crate::history::file::salvage::check::check_tombstones;
use crate::history::file::sql::number;
use crate::history::file::tables::kept::has_archive;
use crate::history::file::trouble::Trouble;
use crate::history::file::{purge, read};

/// Limit on the payload files that a report names.
const NAMED_MAX: usize = 3;

/// What a file contains, and what is wrong with it.
#[derive(Debug, Default)]
pub struct Checked {
    /// Readable rows of the history, with joins.
    pub recent: u64,
    /// Readable messages of the archive.
    pub archived: u64,
    /// Intact payload files.
    pub files: u64,
    /// One line for each problem. It can contain text from the file.
    pub problems: Vec<String>,
    /// Messages whose payloads the server has recorded as missing. They are no damage.
    pub stubs: u64,
}

impl Checked {
    /// The numbers of messages and files.
    #[must_use]
    pub fn summary(&self) -> String {
        let Self {
            recent,
            archived,
            files,
            ..
        } = self;
        format!("archived messages: {archived}, payload files: {files}, history entries: {recent}")
    }

    /// One line about the payloads that an intact file lacks.
    #[must_use]
    pub fn warning(&self) -> Option<String> {
        (self.stubs > 0).then(|| format!("the archive lacks {} of its photos and files, which the server has lost or has never stored", self.stubs))
    }
}

/// A payload whose file is missing or damaged.
pub(super) struct LostPayload {
    channel: Name,
    pub(super) file: FileId,
}

/// Verifies a history file or a backup.
///
/// # Errors
/// The file can't be opened, or its log is damaged.
pub fn check(path: &Path, progress: OnProgress<'_>) -> Result<Checked, String> {
    with_path(path, || {
        check_log(path)?;
        let (connection, folder) = (open(path)?, folder_of(path));
        let Inspection {
            mut checked,
            mut lost,
        } = Inspection::of(&connection, &folder, progress)?;
        // A running server may have removed the payload meanwhile.
        lost.retain(|payload| {
            !matches!(
                payload.state(&connection, &folder),
                Ok(PayloadState::Unneeded)
            )
        });
        checked.problems.extend(describe(&lost, &folder));
        Ok(checked)
    })
}

/// Damage is in `checked`. A server tolerates the `lost` payloads.
#[derive(Default)]
pub(super) struct Inspection {
    pub(super) checked: Checked,
    pub(super) lost: Vec<LostPayload>,
}

impl Inspection {
    pub(super) fn of(
        connection: &Connection,
        folder: &Path,
        progress: OnProgress<'_>,
    ) -> Result<Self, Trouble> {
        let _snapshot = connection.unchecked_transaction()?;
        let mut inspection = Self::default();
        progress(Progress::begin("Checking tables and indexes"));
        inspection.attempt("the database is damaged", |_| check_structure(connection));
        inspection.attempt("can't read the history", |inspection| {
            inspection.read_window(connection)
        });
        if has_archive(connection)? {
            inspection.attempt("can't read the deletions", |_| check_tombstones(connection));
            inspection.attempt("can't read the archive", |inspection| {
                inspection.read_archive(connection, folder, progress)
            });
        }
        Ok(inspection)
    }

    /// An error ends only one part of the inspection.
    fn attempt(&mut self, failure: &str, part: impl FnOnce(&mut Self) -> Result<(), Trouble>) {
        if let Err(trouble) = part(self) {
            self.checked.problems.push(format!("{failure}: {trouble}"));
        }
    }

    fn read_window(&mut self, connection: &Connection) -> Result<(), Trouble> {
        read::verify(connection, || self.checked.recent += 1)
    }

    fn read_archive(
        &mut self,
        connection: &Connection,
        folder: &Path,
        progress: OnProgress<'_>,
    ) -> Result<(), Trouble> {
        let total = number(connection, "SELECT count(*) FROM archived")? as u64;
        let mut select = connection.prepare("SELECT id, name FROM kept")?;
        let mut channels = select.query([])?;
        while let Some(row) = channels.next()? {
            let (id, name) = (row.get(0)?, Name::from(row.get::<_, String>(1)?));
            self.attempt(&format!("can't read the channel {name:?}"), |inspection| {
                let channel = Channel::open(connection, folder, &name)?;
                channel.holes()?;
                channel.scan(
                    Scan::from_position(Position::before_time(0)),
                    &mut |message| {
                        progress(Progress::part(
                            "Checking messages",
                            inspection.checked.archived,
                            total,
                        ));
                        inspection.checked.archived += 1;
                        inspection.checked.stubs +=
                            u64::from(message.stub.is_some_and(|stub| stub.is_lost));
                        let file = FileId(id, message.record.id());
                        match PayloadState::of(&channel, &message) {
                            PayloadState::Unneeded => {}
                            PayloadState::Intact => inspection.checked.files += 1,
                            PayloadState::Lost => inspection.lost.push(LostPayload {
                                channel: name.clone(),
                                file,
                            }),
                        }
                        ControlFlow::Continue(())
                    },
                )
            });
        }
        let unread = total.saturating_sub(self.checked.archived);
        if unread > 0 {
            self.checked.problems.push(format!(
                "archived messages that could not be read: {unread} of {total}"
            ));
        }
        Ok(())
    }
}

fn check_structure(connection: &Connection) -> Result<(), Trouble> {
    let report: String = connection.query_row("PRAGMA integrity_check(1)", [], |row| row.get(0))?;
    // The first line may only name the database.
    match report.lines().last() {
        Some("ok") => Ok(()),
        finding => Err(Trouble::Damaged(finding.unwrap_or_default().to_owned())),
    }
}

/// The state of a message's payload file.
enum PayloadState {
    /// The message needs no file, or none any more.
    Unneeded,
    Intact,
    Lost,
}

impl PayloadState {
    fn of(channel: &Channel<'_>, message: &Archived) -> Self {
        if message.stub.is_some_and(|stub| stub.is_lost)
            && channel.has_damaged_file(message.record.id())
        {
            return Self::Lost;
        }
        if message.stub.is_none_or(|stub| stub.is_expired) {
            return Self::Unneeded;
        }
        match channel.open_payload(message.record.id()) {
            Ok(Some(_)) => Self::Intact,
            Ok(None) | Err(_) => Self::Lost,
        }
    }
}

impl LostPayload {
    /// Its current state in this file.
    fn state(&self, connection: &Connection, folder: &Path) -> Result<PayloadState, Trouble> {
        let (channel, FileId(_, id)) =
            (Channel::open(connection, folder, &self.channel)?, self.file);
        let is_deleted = purge::ranges(connection, &self.channel)?
            .iter()
            .any(|range| range.contains(id));
        if !is_deleted && let Found::Message(message) = channel.find(id)? {
            return Ok(PayloadState::of(&channel, &message));
        }
        Ok(PayloadState::Unneeded)
    }
}

/// One line about all lost payloads, if there are any.
fn describe(lost: &[LostPayload], folder: &Path) -> Option<String> {
    let named = lost
        .iter()
        .take(NAMED_MAX)
        .map(|payload| format!("{} of {:?}", payload.file.name(), payload.channel));
    let (named, folder) = (Vec::from_iter(named).join(", "), folder.display());
    match lost.len() {
        0 => None,
        1 => Some(format!(
            "1 payload file in '{folder}' is missing or damaged: {named}"
        )),
        count => Some(format!(
            "{count} payload files in '{folder}' are missing or damaged, such as {named}"
        )),
    }
}
