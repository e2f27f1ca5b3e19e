//! Makes a verified copy of a history file and its payloads, while a server may be using them. The copy shares no file
//! with the original.

use std::fs::{self, File};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;

use mles_common::io::file::{create_private_folder, sync_folder, with_suffix};
use percent_encoding::{NON_ALPHANUMERIC, percent_encode};
use rusqlite::Connection;
use rustix::io::Errno;

use super::check::{Checked, Inspection};
use super::source::open;
use crate::base::user::User;
use crate::history::base::location::{directory_of, folder_of, lock_of, log_of};
use crate::history::base::platform::Machine;
use crate::history::base::progress::{OnProgress, Progress};
use crate::history::file::connection::connect;
use crate::history::file::payload_file::{Flaw, PayloadFile, Verdict};
use crate::history::file::payloads::{locate, unless_missing};
use crate::history::file::salvage::Replacement;
use crate::history::file::schema;
use crate::history::file::sql::{PAGE_SIZE, number};
use crate::history::file::tables::kept::has_archive;
use crate::history::file::trouble::Trouble;
use crate::history::file::{vacuum, wal};

/// Limit on the payload files that a report names.
const NAMED_MAX: usize = 20;

const NO_ROOM: &str = "the disk has too little free space";

pub struct Snapshot<'a> {
    pub(crate) original: &'a Path,
    /// The user who opens the original's files. The current user writes the copy.
    pub(crate) reader: &'a User,
    /// An absolute path in a directory that the caller removes after an error.
    pub(crate) copy: &'a Path,
    /// An earlier copy, whose intact payloads are linked instead of written again.
    pub(crate) previous: Option<&'a Path>,
    /// The bytes that must stay free on the disk of the copy.
    pub(crate) reserve: u64,
    pub(crate) progress: OnProgress<'a>,
}

/// What a copy contains, and what it lacks.
#[derive(Default)]
pub struct Copied {
    pub checked: Checked,
    /// The damage in the original database, if the copy is a salvage.
    pub salvaged: Option<String>,
    lost_payloads: u64,
    first_lost: Vec<String>,
}

impl Copied {
    /// One line for each kind of damage in the original.
    pub fn damage(&self, original: &Path) -> Vec<String> {
        let folder = folder_of(original);
        let folder = folder.display();
        let named = self.first_lost.join(", ");
        let payloads = match self.lost_payloads {
            0 => None,
            1 => Some(format!(
                "1 payload file in '{folder}' is missing or damaged: {named}"
            )),
            count => Some(format!(
                "{count} payload files in '{folder}' are missing or damaged, including {named}"
            )),
        };
        let database = self.salvaged.iter().map(|why| {
            format!(
                "'{}' is damaged, so messages may be missing: {why}",
                original.display()
            )
        });
        database.chain(payloads).collect()
    }
}

impl Snapshot<'_> {
    /// Leaves out damaged payloads, but fails if the database is damaged.
    pub(crate) fn write(&self) -> Result<Copied, Trouble> {
        let original = self.open_original()?;
        let size = vacuum::used_bytes(&original)?;
        self.require_room(size)?;
        create_private(self.copy)?;
        (self.progress)(Progress::of_file(
            "Copying messages",
            self.copy.to_owned(),
            size,
        ));
        original.execute("VACUUM INTO ?", [self.uri_of_copy()])?;
        let copied = self.complete(Some(&original));
        self.reader.act(|| drop(original));
        copied
    }

    /// Copies what is readable, even of a damaged database.
    pub(crate) fn write_or_salvage(&self) -> Result<Copied, Trouble> {
        let why = match self.write() {
            Err(Trouble::Damaged(why)) => why,
            written => return written,
        };
        unless_missing(fs::remove_dir_all(folder_of(self.copy)))?;
        unless_missing(fs::remove_file(self.copy))?;
        self.salvage()?;
        Ok(Copied {
            salvaged: Some(why),
            ..self.complete(None)?
        })
    }

    /// After this, SQLite opens no further file of the original.
    fn open_original(&self) -> Result<Connection, Trouble> {
        let _reader = self.reader.enter();
        wal::check(self.original)?;
        let original = open(self.original)?;
        let mode: String = original.query_row("PRAGMA journal_mode", [], |row| row.get(0))?;
        if mode != "wal" && *self.reader != User::CALLER {
            // Unless it keeps its read lock, each transaction looks for a journal and a log.
            original.execute_batch("PRAGMA locking_mode = EXCLUSIVE; PRAGMA schema_version")?;
        }
        Ok(original)
    }

    /// Verifies or salvages a raw copy where it is, so that the disk needs room for only one copy.
    pub fn adopt(copy: &Path, progress: OnProgress<'_>) -> Result<Copied, Trouble> {
        let snapshot = Snapshot {
            original: copy,
            reader: &User::current(),
            copy,
            previous: None,
            reserve: 0,
            progress,
        };
        let verify = || {
            drop(snapshot.open_original()?);
            connect(copy)?.execute_batch("PRAGMA journal_mode = DELETE")?;
            snapshot.complete(None)
        };
        let why = match verify() {
            Err(Trouble::Damaged(why)) => why,
            verified => return verified,
        };

        progress(Progress::begin("Salvaging messages"));
        salvage_in_place(copy)?;
        Ok(Copied {
            salvaged: Some(why),
            ..snapshot.complete(None)?
        })
    }

    /// Nobody else uses the copy, and the locks of SQLite fail on some network disks.
    fn uri_of_copy(&self) -> String {
        let path = percent_encode(self.copy.as_os_str().as_bytes(), NON_ALPHANUMERIC);
        format!("file:{path}?nolock=1")
    }

    fn require_room(&self, bytes: u64) -> Result<(), Trouble> {
        let disk = rustix::fs::statvfs(directory_of(self.copy)).map_err(io::Error::from)?;
        let free = disk.f_bavail.saturating_mul(disk.f_frsize);
        // Some network disks report no size.
        if disk.f_blocks == 0 || free >= bytes + self.reserve {
            return Ok(());
        }
        Err(Trouble::Passing(match self.reserve >> 20 {
            0 => NO_ROOM.to_owned(),
            reserve => format!("{NO_ROOM}, because {reserve} MiB must remain for the archive"),
        }))
    }

    /// A salvage replaces its file, so it gets a raw copy of the original.
    fn salvage(&self) -> Result<(), Trouble> {
        (self.progress)(Progress::begin("Salvaging messages"));
        let workshop = with_suffix(self.copy, "-raw");
        create_private_folder(&workshop)?;
        let raw = workshop.join("history.db");
        if folder_of(self.original).exists() {
            create_private_folder(&folder_of(&raw))?;
        }
        let database = self.reader.act(|| File::open(self.original))?;
        self.require_room(2 * database.metadata()?.len())?;
        // While this transaction lasts, a server keeps every page that it changes in the log.
        let reader = self.reader.act(|| {
            open(self.original).inspect(|reader| {
                drop(reader.execute_batch("BEGIN; PRAGMA schema_version"));
            })
        });
        copy_readable(&database, &raw)?;
        for part_of in [lock_of, log_of] {
            if let Some(part) =
                unless_missing(self.reader.act(|| File::open(part_of(self.original))))?
            {
                copy_readable(&part, &part_of(&raw))?;
            }
        }
        drop(reader);
        salvage_in_place(&raw)?;
        fs::rename(raw, self.copy)?;
        Ok(fs::remove_dir_all(workshop)?)
    }

    /// Adds the payloads to the copied database, and verifies both.
    fn complete(&self, original: Option<&Connection>) -> Result<Copied, Trouble> {
        let copy = connect(Path::new(&self.uri_of_copy()))?;
        copy.execute_batch("PRAGMA temp_store = MEMORY")?;
        schema::migrate(&copy, Machine::default().unix())?;
        // The server continues after its backup, so feeds need a gap notice after a restore (Z3.6).
        copy.execute("UPDATE arrival SET last_entry = NULL", [])?;
        let mut copied = Copied::default();
        if has_archive(&copy)? {
            let transaction = copy.unchecked_transaction()?;
            copied = self.copy_payloads(&copy, original)?;
            transaction.commit()?;
        }
        sync_and_uncache(&File::open(self.copy)?)?;
        let inspection = Inspection::of(&copy, &folder_of(self.copy), self.progress)?;
        if let Some(problem) = inspection.checked.problems.first() {
            return Err(Trouble::Damaged(problem.clone()));
        }
        if let Some(payload) = inspection.lost.first() {
            let why = format!(
                "the disk has damaged the copy of the payload {}",
                payload.file.name()
            );
            return Err(Trouble::Passing(why));
        }
        copied.checked = inspection.checked;
        Ok(copied)
    }

    fn copy_payloads(
        &self,
        copy: &Connection,
        original: Option<&Connection>,
    ) -> Result<Copied, Trouble> {
        let total = number(copy, "SELECT count(has_file) FROM archived")? as u64;
        let folder = folder_of(self.copy);
        create_private_folder(&folder)?;
        let mut copied = Copied::default();
        let mut done = 0;
        PayloadFile::for_each(copy, |payload| {
            (self.progress)(Progress::part("Copying photos and files", done, total));
            done += 1;
            let flaw = match self.copy_payload(payload)? {
                Ok(_) if payload.is_lost => return payload.mark_returned(copy),
                Ok(checksum) => return payload.add_checksum(copy, checksum),
                // The server has given this file up, or has never stored it.
                Err(Flaw::Missing) if payload.is_lost => return Ok(()),
                Err(flaw) => flaw,
            };
            if let Some(original) = original.filter(|_| !payload.is_lost)
                && PayloadFile::find_even_if_lost(original, payload.id)?.is_none()
            {
                // A running server has removed the payload since the database was copied.
                return payload.mark_removed(copy);
            }
            copied.lost_payloads += 1;
            if copied.first_lost.len() < NAMED_MAX {
                let select = "SELECT ifnull((SELECT name FROM kept WHERE id = ?), '')";
                let channel: String = copy.query_row(select, [payload.id.0], |row| row.get(0))?;
                copied
                    .first_lost
                    .push(format!("{} of {channel:?} ({flaw})", payload.id.name()));
            }
            if payload.is_lost {
                return Ok(());
            }
            payload.mark_lost(copy)
        })?;
        sync_folder(&folder)?;
        Ok(copied)
    }

    /// The previous copy can also supply a payload that the original has lost since.
    fn copy_payload(&self, mut payload: PayloadFile) -> Result<Verdict, Trouble> {
        let mut source = folder_of(self.original);
        let mut reader = self.reader.clone();
        let target = folder_of(self.copy).join(payload.id.name());
        if self.original == self.copy {
            let verdict = payload.verify(&source)?;
            if verdict.is_err() {
                locate(&source, payload.id, |path| fs::remove_file(path))?;
            }
            return Ok(verdict);
        }

        if let Some(previous) = self.previous.map(folder_of) {
            if payload.checksum.is_none() {
                payload.checksum = reader.act(|| payload.verify(&source))?.ok();
            }
            if let Ok(checksum) = payload.verify(&previous)? {
                if fs::hard_link(previous.join(payload.id.name()), &target).is_ok() {
                    return Ok(Ok(checksum));
                }
                source = previous;
                reader = User::current();
            }
        }
        if let Err(flaw) = reader.act(|| payload.open_unverified(&source))? {
            return Ok(Err(flaw));
        }
        self.require_room(payload.size)?;
        let mut file = create_private(&target)?;
        let verdict = reader.act(|| payload.copy(&source, &mut file))?;
        match verdict {
            Ok(_) => sync_and_uncache(&file)?,
            Err(_) => fs::remove_file(target)?,
        }
        Ok(verdict)
    }
}

/// Whether an error says that the disk is full, in our words or in those of SQLite or the system.
pub(crate) fn lacks_room(error: &str) -> bool {
    [
        NO_ROOM,
        "disk is full",
        &Errno::NOSPC.to_string(),
        &Errno::DQUOT.to_string(),
    ]
    .iter()
    .any(|words| error.contains(words))
}

fn salvage_in_place(file: &Path) -> Result<(), Trouble> {
    let machine = Machine::default();
    let mut replacement = Replacement::create(file, &machine)?;
    replacement.fill(&File::open(file)?, machine.unix())?;
    replacement.install().map(drop)
}

/// Unreadable pages become zeros.
pub fn copy_readable(from: &File, to: &Path) -> io::Result<()> {
    let to = create_private(to)?;
    let length = from.metadata()?.len();
    to.set_len(length)?;
    let mut buffer = vec![0; 64 << 10];
    let mut offset = 0;
    while offset < length {
        let count = from.read_at(&mut buffer, offset).unwrap_or(0);
        to.write_all_at(&buffer[..count], offset)?;
        offset += if count == 0 {
            PAGE_SIZE as u64
        } else {
            count as u64
        };
    }
    sync_and_uncache(&to)
}

/// The size of the database in a copy of this history file, at most.
pub(crate) fn database_bytes(path: &Path) -> Result<u64, Trouble> {
    vacuum::used_bytes(&open(path)?)
}

/// Creates a new file that only this user can read.
pub(crate) fn create_private(path: &Path) -> io::Result<File> {
    File::options()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(path)
}

/// A verification then reads what the disk has stored, and not the kernel's cache.
pub(crate) fn sync_and_uncache(file: &File) -> io::Result<()> {
    file.sync_all()?;
    #[cfg(target_os = "linux")]
    let _ = rustix::fs::fadvise(file, 0, None, rustix::fs::Advice::DontNeed);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_dir::TestDir;

    /// It contains one photo.
    const SAMPLE: &str = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../tests/black-box/tests/archive/backup-by-hand/history.db"
    );

    fn write(
        original: &Path,
        copy: &Path,
        reserve: u64,
        progress: OnProgress<'_>,
    ) -> Result<Copied, Trouble> {
        Snapshot {
            original,
            reader: &User::CALLER,
            copy,
            previous: None,
            reserve,
            progress,
        }
        .write()
    }

    #[test]
    fn a_payload_that_a_limit_removes_meanwhile_is_not_lost() {
        let folder = TestDir::new();
        let [original, copy] = ["original?", "copy #1"].map(|name| folder.path().join(name));
        assert_eq!(
            write(SAMPLE.as_ref(), &original, 0, &drop)
                .unwrap()
                .checked
                .files,
            1
        );
        let remove = |progress: Progress| {
            if progress.stage() == "Copying photos and files" {
                connect(&original)
                    .unwrap()
                    .execute("UPDATE archived SET has_file = NULL", [])
                    .unwrap();
                fs::remove_dir_all(folder_of(&original)).unwrap();
            }
        };
        assert!(
            write(&original, &copy, 0, &remove)
                .unwrap()
                .damage(&original)
                .is_empty()
        );
        let checked = super::super::check::check(&copy, &drop).unwrap();
        assert_eq!(
            (checked.archived, checked.files, checked.warning()),
            (3, 0, None)
        );
        assert!(checked.problems.is_empty());
    }

    #[test]
    fn the_reserve_stays_free() {
        let folder = TestDir::new();
        let copy = folder.path().join("copy");
        let refusal = write(SAMPLE.as_ref(), &copy, 1 << 60, &drop).err().unwrap();
        assert!(refusal.to_string().contains("must remain for the archive") && !copy.exists());
    }
}
