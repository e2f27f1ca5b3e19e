//! Reading the file into the node.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::ErrorKind;
use std::path::Path;
use std::time::Duration;

use mles_common::io::file::with_suffix;
use mles_sansio::{EntryId, Input, Notice, Now, Output, history};

use crate::Node;
use crate::history::base::location::{explain, target};
use crate::history::base::platform::Machine;
use crate::history::file::database::Database;
use crate::history::file::read::{omits_log, read_only};
use crate::history::file::tables::deletions::skip_deleted;
use crate::history::file::tables::window::Order;
use crate::history::file::trouble::Trouble;

/// Opens the file for writing, after all its entries were passed to `restore`. If the file is damaged, the caller
/// must call [`read_damaged`].
pub(crate) fn open(
    path: &Path,
    patience: Duration,
    machine: &Machine,
    restore: &mut dyn FnMut(Input),
) -> Result<Database, Trouble> {
    let opened = Database::open(path, patience, machine).and_then(|database| {
        // Only a running server has no patience. Its clients and peers must learn of a loss before any later message.
        if patience.is_zero() {
            let time = read_time(&database)?; // Damage counts as a loss, and this read finds it.
            restore(time.into());
            database.read_losses(restore)?;
            database.read(Order::Dated, restore)?;
        } else {
            database.read(Order::Written, restore)?;
        }
        Ok(database)
    });
    match opened {
        Err(Trouble::Passing(why)) => Err(Trouble::Passing(inaccessible(path).unwrap_or(why))),
        opened => opened,
    }
}

/// Reads the whole file for its trusted time and its latest date. A running node needs both before the first entry,
/// because any input between two entries can make it correct their dates (V8.1).
fn read_time(database: &Database) -> Result<history::Input, Trouble> {
    let (mut stored, mut latest) = (None, 0);
    database.read(Order::Written, &mut |input| {
        // The node skips an entry with a larger date.
        if let Input::Restore { record, .. } = &input
            && record.ts < 1 << 53
        {
            latest = latest.max(record.ts);
        } else if let Input::History(history::Input::RestoreTime { trusted, newest }) = input {
            (stored, latest) = (trusted, latest.max(newest));
        }
    })?;
    Ok(history::Input::RestoreTime {
        trusted: stored,
        newest: latest,
    })
}

/// Restores the readable entries. For each channel and origin, the last skipped number that is not deleted counts as
/// a loss.
pub(crate) fn read_damaged(path: &Path, restore: &mut dyn FnMut(Input)) {
    let mut sources: BTreeMap<_, BTreeMap<u64, u64>> = BTreeMap::new();
    let mut deletions: BTreeMap<_, Vec<_>> = BTreeMap::new();
    let _ = read_only(path, &mut |input| {
        if let Input::Restore { channel, record } = &input {
            sources
                .entry((channel.clone(), record.origin))
                .or_default()
                .insert(record.seq, record.ts);
        } else if let Input::History(history::Input::RestoreDeletion(deletion)) = &input {
            let range = deletion.range;
            deletions
                .entry((deletion.channel.clone(), range.server))
                .or_default()
                .push(range.low..=range.high);
        }
        restore(input);
    });
    for ((channel, origin), times) in sources {
        let follows_loss = |seq: u64| seq > 1 && !times.contains_key(&(seq - 1));
        let server = EntryId::new(origin, 0).server;
        let deleted = deletions.entry((channel.clone(), server)).or_default();
        let after_skips = times.iter().filter(|(seq, _)| follows_loss(**seq));
        let last = after_skips.rev().find_map(|(seq, ts)| {
            let end = skip_deleted(seq - 1, deleted)?;
            (!times.contains_key(&end)).then_some((end, ts))
        });
        if let Some((end, ts)) = last {
            let loss = history::Loss::new(channel, origin, end, ts.saturating_sub(1));
            restore(history::Input::RestoreLoss(loss).into());
        }
    }
}

/// Which of the files can't be opened, and why: SQLite does not say that.
fn inaccessible(path: &Path) -> Option<String> {
    ["", "-wal", "-shm", "-lock"].into_iter().find_map(|end| {
        let file = with_suffix(&target(path), end);
        let error = File::options().read(true).write(true).open(&file).err()?;
        let is_there = error.kind() != ErrorKind::NotFound;
        let why = match end {
            "" => explain(path, &error),
            _ => format!("'{}': {error}", file.display()),
        };
        is_there.then_some(why)
    })
}

/// Whether the node lacks messages of the file after [`open_first`] has failed like this.
pub(crate) fn is_partly_read(path: &Path, trouble: &Trouble) -> bool {
    match trouble {
        Trouble::Damaged(_) => true,
        Trouble::Passing(_) => omits_log(path),
        // A log that is only busy is read soon (V2.6).
        Trouble::InUse => inaccessible(path).is_some() && omits_log(path),
        Trouble::Foreign(_) => false,
    }
}

/// Whether the disk is one of the network. SQLite can't read there while another machine writes.
fn is_remote(path: &Path) -> bool {
    #[cfg(target_os = "linux")]
    return rustix::fs::statfs(path).is_ok_and(|disk| {
        // NFS, CIFS, SMB 2 and Ceph, as in linux/magic.h.
        let types = [0x6969, 0xff53_4d42, 0xfe53_4d42, 0x00c3_6400];
        types.contains(&(disk.f_type as u32))
    });
    #[cfg(not(target_os = "linux"))]
    false
}

/// At the start of the server, before anybody joins.
pub(crate) fn open_first(
    path: &Path,
    node: &mut Node,
    machine: &Machine,
) -> Result<Database, Trouble> {
    // The clock of the node's loop starts later.
    let mono = mles_sansio::Instant::default();
    let unix = machine.unix();
    let (mut start, mut entries, mut skipped) = (None, 0, 0);
    let mut has_evicted = false;
    let mut stamps = None;
    let mut restore = |input: Input| {
        // A damaged file is read more than once, and the run has to begin after all its entries.
        if let Input::History(history::Input::RestoreStamps(stored)) = input {
            stamps = Some(stored);
            return;
        }
        if let Input::Restore { .. } = &input {
            start.get_or_insert_with(|| machine.now());
            entries += 1;
        }
        for output in node.step(Now { mono, unix }, input) {
            let is_skipped = matches!(output, Output::Notice(Notice::NotRestored { .. }));
            skipped += u64::from(is_skipped);
            has_evicted |= matches!(output, Output::History(history::Output::Evicted(_)));
        }
    };
    let opened = open(path, HANDOVER_TIMEOUT, machine, &mut restore);
    if let Err(Trouble::Damaged(_)) = opened {
        read_damaged(path, &mut restore);
    }
    let opened = opened.and_then(|database| database.drop_forgotten().map(|()| database));
    if let Err(Trouble::InUse | Trouble::Passing(_)) = &opened
        && !is_remote(path)
    {
        // It is read again when it can be written.
        if let Err(Trouble::Damaged(_)) = read_only(path, &mut restore) {
            read_damaged(path, &mut restore);
        }
    }
    // A file that is new or unreadable has no trusted time.
    restore(
        history::Input::RestoreTime {
            trusted: None,
            newest: 0,
        }
        .into(),
    );
    let mut stamps = stamps.unwrap_or_default();
    stamps.is_outdated |= opened.is_err();
    node.step(Now { mono, unix }, history::Input::RestoreStamps(stamps))
        .for_each(drop);
    let took = start.map_or(0.0, |start| (machine.now() - start).as_secs_f32());
    let path = path.display();
    tracing::info!("history: read {entries} messages from '{path}' in {took:.2} s");
    if skipped > 0 {
        tracing::warn!(
            "history: skipped {skipped} of them, which have an empty name or an invalid number"
        );
    }
    if has_evicted {
        tracing::warn!(
            "--history-bytes: the messages of '{path}' do not all fit into the history in memory, so channels have \
             lost messages; raise --history-bytes and restart now, before the file loses them too"
        );
    }
    if entries > 0 && node.config().history_limit == 0 {
        tracing::warn!(
            "history: --limit 0 stores no new messages, but '{path}' still contains earlier ones; to remove them, stop \
             the server and delete the file"
        );
    }
    if let Some(lag) = node.clock_lag(Now { mono, unix }) {
        tracing::warn!(
            "history: the clock of this machine is {} h behind the stored dates, so new messages may get wrong dates: \
             if the clock is wrong, set it; if it is right, run 'mles trust-clock'",
            lag.as_secs() / 3600
        );
    }
    opened
}

/// Time to wait for a server that is ending, so that the first members here get its last messages.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(2);
