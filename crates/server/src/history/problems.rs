//! Names the cause and the remedy of each problem of the history file.

use crate::base::problem::Code;
use crate::history::base::health::{FREE_MIN, Figures, Report, WriteError};
use crate::history::base::location::folder_of;
use crate::history::queue::Queue;

impl Report {
    /// Without a `queue`, the server does not use the file.
    pub(crate) fn problems(&self, queue: Option<&Queue>) -> Vec<(Code, String)> {
        let has_failed = queue.is_none_or(Queue::has_failed);
        let is_overloaded = !has_failed && queue.is_some_and(Queue::is_overflowing);
        let archive = self.health.archive.as_ref();
        let found = [
            (Code::HistoryFileDamaged, self.damage()),
            (
                Code::HistoryFileFailed,
                has_failed.then(|| self.write_failure()),
            ),
            (Code::ArchiveOverloaded, is_overloaded.then(overloaded)),
            (Code::HistoryFileUnreadable, self.read_failure()),
            (Code::HistoryFileUnread, self.health.is_unread.then(unread)),
            (Code::HistoryFileSalvaged, self.salvage()),
            (Code::HistoryFileEmptied, self.emptied()),
            (Code::ArchiveFull, archive.and_then(full)),
            (Code::ArchiveHigh, archive.and_then(nearly_full)),
            (Code::ArchiveDiskLow, archive.and_then(|_| self.low_space())),
            (
                Code::ArchivePayloadsMissing,
                archive.and_then(|archive| self.missing_payloads(archive)),
            ),
            (Code::ArchiveNotKept, archive.and_then(unkept)),
        ];
        Vec::from_iter(
            found
                .into_iter()
                .filter_map(|(code, text)| Some((code, text?))),
        )
    }

    fn damage(&self) -> Option<String> {
        let why = self.health.damage.as_ref()?;
        Some(match &self.health.salvage_error {
            None => format!(
                "The history file is damaged ({why}). Wait until the server has copied the readable messages to a new file."
            ),
            Some(error) => format!(
                "The history file is damaged ({why}), and the server can't copy the readable messages to a new file: \
                 {error}. Fix that, and the server will try again."
            ),
        })
    }

    fn write_failure(&self) -> String {
        let cause = match &self.health.write_error {
            Some(WriteError::InUse) => "Another server uses the file. Stop that server, or set another --history-file.".to_owned(),
            Some(WriteError::Foreign(why)) => format!("The file is unusable, because {why}. Set another --history-file."),
            _ if self.health.damage.is_some() => "The damage has to be repaired first.".to_owned(),
            Some(WriteError::Replaced) => "Wait until the server has opened the salvaged file.".to_owned(),
            Some(WriteError::Full) => "The disk is full. Free some space, or delete messages with 'mles erase'.".to_owned(),
            Some(WriteError::Failed(why)) if why.contains("locked") => "Another program has locked the file. Close that program.".to_owned(),
            Some(WriteError::Failed(why)) => format!("The error is: {why}."),
            None => "The disk has not completed a write for 10 s. Look for disk errors in the system's log.".to_owned(),
        };
        format!(
            "The server can't write to the history file, so a stop would lose messages. {cause}"
        )
    }

    fn read_failure(&self) -> Option<String> {
        let why = self
            .health
            .read_error
            .as_ref()
            .filter(|_| self.health.damage.is_none())?;
        Some(format!(
            "The last read of the history file failed: {why}. Check the disk, and the permissions of the file and its folders."
        ))
    }

    fn salvage(&self) -> Option<String> {
        let (file, _) = self.set_aside.iter().rfind(|(_, bytes)| *bytes > 0)?;
        let result = self
            .health
            .archive
            .as_ref()
            .and_then(|archive| archive.salvaged);
        let result = result
            .map(|result| format!("; {result}"))
            .unwrap_or_default();
        Some(format!(
            "The server has replaced a damaged history file{result}. Check the disk, and then remove everything whose name starts with '{}'.",
            file.display()
        ))
    }

    fn emptied(&self) -> Option<String> {
        let (file, _) = self.set_aside.iter().find(|(_, bytes)| *bytes == 0)?;
        Some(format!(
            "The history file was emptied or deleted, so the server has started a new one. Restore a backup if you \
             need the messages, and then remove '{}'.",
            file.display()
        ))
    }

    fn low_space(&self) -> Option<String> {
        (self.files_free_bytes.or(self.free_bytes)? < FREE_MIN).then(|| {
            format!(
                "The disk of '{}' has less than 256 MiB free, so the archive stores no new photos and files. Free some space.",
                folder_of(&self.health.path).display()
            )
        })
    }

    fn missing_payloads(&self, archive: &Figures) -> Option<String> {
        (archive.has_lost_payloads && archive.missing_payloads > 0).then(|| {
            let names_all = archive.named_payloads.len() as u64 == archive.missing_payloads;
            format!(
                "The archive lacks {} of its photos and files{} {}. Copy them from a backup to '{}', let the server's \
                 user read them, and run 'mles restart'.",
                archive.missing_payloads,
                if names_all { ":" } else { ", such as" },
                archive.named_payloads.join(", "),
                folder_of(&self.health.path).display()
            )
        })
    }
}

fn unread() -> String {
    let text = "The history file may have messages that the server has not read, so clients can get an incomplete \
                history. Restart the server.";
    text.to_owned()
}

fn overloaded() -> String {
    let text = "Messages arrive faster than the disk stores them, so the archive misses some. Run 'mles who' on each \
                server to find the busiest senders, or use a faster disk.";
    text.to_owned()
}

fn full(archive: &Figures) -> Option<String> {
    let text = match archive {
        Figures {
            is_refusing: true, ..
        } => {
            "The archive has reached its size limit, so new photos, files or messages are delivered, but not stored. \
             Raise --keep-bytes, or delete messages with 'mles erase'."
        }
        Figures { was_full: true, .. } => {
            "The archive has reached its size limit, and has deleted old photos, files or messages early. Raise \
             --keep-bytes, or shorten --keep."
        }
        _ => return None,
    };
    Some(text.to_owned())
}

fn nearly_full(archive: &Figures) -> Option<String> {
    let state = match archive.bytes {
        _ if archive.was_full || archive.is_refusing => return None,
        bytes if bytes > archive.limit => "above its size limit",
        bytes if bytes > archive.limit / 10 * 9 => "more than 90 % full",
        _ => return None,
    };
    Some(format!(
        "The archive is {state}. In a full archive, channels that are kept forever stop storing, and the others lose their oldest \
         messages. Raise --keep-bytes, or shorten --keep."
    ))
}

fn unkept(archive: &Figures) -> Option<String> {
    let name = archive.first_unkept.as_ref()?;
    let others = match archive.unkept {
        ..2 => String::new(),
        count => format!(" and {} more", count - 1),
    };
    Some(format!(
        "No --keep rule matches the archived channel '{name}'{others}, so old messages are hidden and new ones are not \
         archived. Add a rule, or use the retention 'off' to delete the messages."
    ))
}
