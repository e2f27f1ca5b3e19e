//! The process that a server starts for its daily backup.

use std::io::{self, BufRead, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use mles_common::io::random;
use mles_common::io::thread::{SERVICE, spawn};
use rustix::process::geteuid;

use super::at;
use super::folder::{self, Daily, Manifest};
use super::record::Record;
use super::save::{self, Destination, MARKER};
use crate::config::inventory::Inventory;
use crate::history::contents::snapshot::lacks_room;

const DAYS_KEPT: u64 = 7;
const WEEKS_KEPT: u64 = 4;

/// Reads the server's inventory from stdin, and ends the process when stdin closes.
pub(crate) fn run(directory: &Path) -> Result<(), String> {
    let line = io::stdin().lock().lines().next().and_then(Result::ok);
    let inventory: Inventory = serde_json::from_str(&line.unwrap_or_default())
        .map_err(|_| "only the server itself uses --daily: set backup in its settings")?;
    let watch = || {
        drop(io::copy(&mut io::stdin(), &mut io::sink()));
        std::process::exit(1);
    };
    spawn("lifeline", SERVICE, watch).map_err(|error| format!("cannot start a thread: {error}"))?;
    let _ = rustix::process::nice(10); // Messages matter more.

    let record = Record::read(&inventory);
    require_disk(directory, &record)?;
    let destination =
        Destination::open(directory, &drop).map_err(|error| explain(directory, &error))?;
    let server = match record.server {
        Some(server) => server,
        None => format!(
            "{:032x}",
            random::nonce().map_err(|error| error.to_string())?
        ),
    };
    // If the record can't be written, each retry would make another backup, and displace the older ones.
    Record::update(&inventory, |record| record.server = Some(server.clone()))?;
    let number = series(directory, &server)
        .last()
        .map_or(0, |last| last.number + 1);
    let daily = Daily {
        server: server.clone(),
        number,
    };
    let saved = loop {
        let saved = destination.save(Some(daily.clone()), &inventory, &drop);
        let series = series(directory, &server);
        match saved {
            Err(why) if lacks_room(&why) => to_make_room(&series, destination.room(&inventory))
                .ok_or(why)?
                .remove()?,
            saved => break saved?,
        }
    };
    saved.recorded?;
    outdated(&series(directory, &server)).try_for_each(Backup::remove)?;
    saved.made.incompleteness().map_or(Ok(()), Err)
}

/// Without its disk, a backup would land on the disk below the mount point, and protect nothing.
fn require_disk(directory: &Path, record: &Record) -> Result<(), String> {
    let was_used = record.daily_in(directory).is_some();
    let has_lost_marker = was_used && matches!(directory.join(MARKER).try_exists(), Ok(false));
    if has_lost_marker {
        let directory = directory.display();
        return Err(format!(
            "the disk of '{directory}' seems not to be mounted; mount it, or run 'mles backup {directory}' once to \
             accept the disk that is there"
        ));
    }
    Ok(())
}

fn explain(directory: &Path, error: &io::Error) -> String {
    let shown = directory.display();
    if error.kind() == ErrorKind::PermissionDenied {
        let user = geteuid().as_raw();
        format!(
            "the server may not write to '{shown}'; run 'sudo install -d -m 700 -o {user} {shown}', or mount a disk \
             without owners, such as exFAT, with uid={user},umask=077"
        )
    } else if error.kind() == ErrorKind::ReadOnlyFilesystem {
        format!(
            "'{shown}' is read-only; if systemd runs the server, add ReadWritePaths=-{shown} with 'systemctl edit mles'"
        )
    } else {
        save::explain(directory, error)
    }
}

struct Backup {
    folder: PathBuf,
    number: u64,
    messages: u64,
    is_good: bool,
}

impl Backup {
    fn remove(&self) -> Result<(), String> {
        folder::remove(&self.folder)
            .map_err(|error| format!("can't remove the old backup {}", at(&self.folder)(error)))
    }
}

/// The daily backups of one server, oldest first.
fn series(directory: &Path, server: &str) -> Vec<Backup> {
    let own = |folder: PathBuf| {
        let manifest = Manifest::read(&folder).ok()?;
        let number = manifest
            .daily
            .filter(|daily| daily.server == server)?
            .number;
        Some(Backup {
            folder,
            number,
            messages: manifest.messages,
            is_good: manifest.damage.is_empty(),
        })
    };
    let mut series = Vec::from_iter(folder::list(directory, "").into_iter().filter_map(own));
    series.sort_by_key(|backup| backup.number);
    series
}

/// All but the newest backup and the last good one.
fn removable(series: &[Backup]) -> impl Iterator<Item = &Backup> {
    let kept = [series.last(), series.iter().rfind(|backup| backup.is_good)];
    series.iter().filter(move |backup| {
        kept.iter()
            .flatten()
            .all(|kept| kept.number != backup.number)
    })
}

/// The oldest backup, if removals can make room for another backup like the newest one. A backup with far more messages
/// stays, because the server may have lost its data.
fn to_make_room(series: &[Backup], room: i128) -> Option<&Backup> {
    let newest = series.last()?;
    let spare =
        Vec::from_iter(removable(series).filter(|backup| backup.messages / 2 <= newest.messages));
    let gain: i128 = spare
        .iter()
        .map(|backup| unshared_bytes(&backup.folder))
        .sum();
    spare
        .first()
        .copied()
        .filter(|_| room + gain >= unshared_bytes(&newest.folder))
}

fn unshared_bytes(path: &Path) -> i128 {
    match path.symlink_metadata() {
        Ok(found) if found.is_dir() => path
            .read_dir()
            .into_iter()
            .flatten()
            .flatten()
            .map(|entry| unshared_bytes(&entry.path()))
            .sum(),
        Ok(found) if found.nlink() == 1 => found.len().into(),
        Ok(_) | Err(_) => 0,
    }
}

fn outdated(series: &[Backup]) -> impl Iterator<Item = &Backup> {
    let newest = series.last().map_or(0, |backup| backup.number);
    removable(series).filter(move |backup| {
        let weeks = if backup.number % 7 == 0 {
            WEEKS_KEPT
        } else {
            0
        };
        newest - backup.number >= DAYS_KEPT + 7 * weeks
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The numbers that are left after 100 daily backups.
    fn kept(is_good: fn(u64) -> bool) -> Vec<u64> {
        let mut series = Vec::new();
        for number in 0..100 {
            series.push(Backup {
                folder: PathBuf::new(),
                number,
                messages: 0,
                is_good: is_good(number),
            });
            let removed = Vec::from_iter(outdated(&series).map(|backup| backup.number));
            series.retain(|backup| !removed.contains(&backup.number));
        }
        series.iter().map(|backup| backup.number).collect()
    }

    #[test]
    fn seven_daily_and_four_weekly_backups_stay() {
        assert_eq!(kept(|_| true), [70, 77, 84, 91, 93, 94, 95, 96, 97, 98, 99]);
    }

    #[test]
    fn a_full_disk_costs_a_backup_only_if_that_helps() {
        let disk = crate::test_dir::TestDir::new();
        std::fs::write(disk.path().join("file"), [0; 100]).unwrap();
        let series = [(0, 900), (1, 10), (2, 10), (3, 10)].map(|(number, messages)| Backup {
            folder: disk.path().to_owned(),
            number,
            messages,
            is_good: true,
        });
        let removed = |room| to_make_room(&series, room).map(|backup| backup.number);
        assert_eq!([0, -100, -101].map(removed), [Some(1), Some(1), None]);
    }

    #[test]
    fn the_last_good_backup_stays() {
        assert_eq!(kept(|number| number <= 3)[..2], [3, 70]);
    }
}
