//! Copies to the archive what only the window's table has.
//!
//! This is the migration of a file from before `--keep`. It also completes the archive after a crash, and after a run
//! in which a channel was not kept. It reads the window's table, and never the whole archive.

use std::collections::{HashMap, HashSet};

use mles_sansio::history::{Loss, Retention};
use mles_sansio::{EntryId, Name, NodeId};
use rusqlite::{OptionalExtension, params};

use super::notes::{REFUSED_AT, noted};
use super::room::is_missed;
use super::write::Tables;
use crate::history::base::changes::{Missed, Stored};
use crate::history::file::payloads::INLINE_MAX;
use crate::history::file::tables::deletions::read_losses;
use crate::history::file::tables::kept::{channel_id, key};
use crate::history::file::tables::window::stored;
use crate::history::file::trouble::Trouble;

/// The rows of one channel and origin. The table `lost` names only their newest loss, so skipped numbers locate the others.
#[derive(Default)]
struct Source {
    loss: Option<Loss>,
    previous: u64,
    skipped: Option<Loss>,
}

const IS_DEFERRED: &str =
    "SELECT 1 FROM kept JOIN guard ON guard.name = 'deferred ' || kept.id WHERE kept.name = ?";

/// Whether a row was added without its payload, as on a nearly full disk.
const IS_OMITTED: &str = "SELECT 1 FROM archived JOIN hole USING (channel, server) \
    WHERE channel = ?1 AND server = ?2 AND archived.seq = ?3 AND has_file = 0 AND kind = 2 AND hole.seq >= ?3";

/// Makes the next start adopt the channel of a message, even if its settings no longer keep that channel.
pub(super) fn defer(tables: &mut Tables<'_>, message: &Stored) -> Result<(), Trouble> {
    let channel = tables.channel(&message.channel)?;
    tables.execute(
        "INSERT OR IGNORE INTO guard VALUES ('deferred ' || ?, 1)",
        [channel],
    )?;
    if let Some(sent) = message.record.sent {
        tables.runs.add(channel, sent, true);
    }
    Ok(())
}

pub(super) fn forget_deferred(tables: &Tables<'_>) -> Result<(), Trouble> {
    tables
        .execute("DELETE FROM guard WHERE name GLOB 'deferred *'", [])
        .map(drop)
}

/// With `adds_holes`, each loss of the window's table that the archive lacks becomes a hole (V4.6).
pub(super) fn adopt(tables: &mut Tables<'_>, adds_holes: bool) -> Result<(), Trouble> {
    let connection = tables.connection;
    let mut kept: HashMap<i64, Name> = HashMap::new();
    let mut new_channels = Vec::new();
    let mut select = connection.prepare("SELECT id, name FROM channel")?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        let name = row.get_ref(1)?.as_str().unwrap_or_default();
        if let Some(retention) = tables.retentions.kept(name) {
            kept.insert(row.get(0)?, name.into());
            if channel_id(connection, name)?.is_none() {
                new_channels.push((Name::from(name), retention));
            }
        } else if tables.exists(IS_DEFERRED, [name])? {
            kept.insert(row.get(0)?, name.into());
        }
    }
    let mut select = connection.prepare(
        "SELECT id, channel, origin, seq, ts, octet_length(payload) FROM entry ORDER BY id",
    )?;
    let mut rows = select.query([])?;
    let losses = read_losses(connection)?;
    let source = |loss: &Loss| {
        (
            (loss.channel.clone(), loss.origin),
            Source {
                loss: Some(loss.clone()),
                ..Source::default()
            },
        )
    };
    let mut sources: HashMap<_, _> = losses.iter().map(source).collect();
    let mut uids = HashSet::new();
    // Version 0.1.0 has trimmed the table without recording losses. Its rows have no checksum. Otherwise a skipped number
    // proves nothing, because a server that has forgotten any channel starts new channels at a higher number.
    let may_lack_losses =
        adds_holes && tables.exists("SELECT 1 FROM entry WHERE checksum IS NULL", [])?;
    let has_refused = noted(connection, REFUSED_AT)?.is_some();
    let mut unseen: HashSet<_> = new_channels.iter().map(|(name, _)| name.clone()).collect();
    while let Some(row) = rows.next()? {
        // Rows that no server has written are left out.
        let (Ok(channel), Ok(origin), Ok(seq)) = (row.get(1), row.get(2), row.get::<_, i64>(3))
        else {
            continue;
        };
        let Some(name) = kept.get(&channel) else {
            continue;
        };
        let id = EntryId::new(NodeId(u128::from_be_bytes(origin)), seq as u64);
        let channel = tables.channel(name)?;
        let origin = NodeId(u128::from_be_bytes(origin));
        let source = sources.entry((name.clone(), origin)).or_default();
        let lost = source.loss.as_ref().map_or(0, |loss| loss.seq);
        let may_follow_loss = unseen.remove(name) && may_lack_losses || id.number <= lost;
        let previous = std::mem::replace(&mut source.previous, id.number);
        // A comparison with the node can add a row after newer ones.
        let previous = if previous > id.number { 0 } else { previous };
        if may_follow_loss && id.number > previous + 1 {
            let ts = (row.get::<_, i64>(4)? as u64).saturating_sub(1);
            let skipped = Loss::new(name.clone(), origin, id.number - 1, ts);
            let end = tables.last_undeleted(&skipped)?;
            if end.number > previous && !tables.has_row(channel, end)? {
                source.skipped = Some(skipped);
            }
        }
        if tables.accounts_for(channel, name, id)? {
            source.skipped = None;
            let size: i64 = row.get(5).unwrap_or(0);
            if size > INLINE_MAX as i64 && tables.exists(IS_OMITTED, key(channel, id))? {
                if !tables.files.has_space()? {
                    tables.omissions.lacks_room = true;
                } else if tables.is_permanent(name) && !tables.take_room(size)? {
                    tables.note_refusal()?;
                } else if let Some(stored) = stored(connection, row.get(0)?, name, &mut uids)? {
                    tables.restore_payload(channel, name, &stored.record)?;
                    tables.omissions.restored.insert(name.clone());
                }
            }
        } else if let Some(stored) = stored(connection, row.get(0)?, name, &mut uids)?
            && !stored.is_announcement()
        {
            source
                .skipped
                .take()
                .iter()
                .try_for_each(|skipped| tables.insert_missed(channel, skipped))?;
            // A message outside of the holes may have been confirmed as stored.
            if !has_refused || !is_missed(connection, name, id)? {
                tables.insert(&stored)?;
            } else if tables.take_room_for(&[&stored])? {
                tables.readmit(channel, &stored, source.loss.as_ref())?;
            } else {
                tables.refuse(channel, &stored)?;
            }
        }
    }
    adopt_salvaged(tables)?;
    for loss in losses {
        if adds_holes && !loss.channel.is_empty() && tables.retentions.kept(&loss.channel).is_some()
        {
            tables.add_hole(&loss)?;
        }
        // The last row is an announcement. A peer sends what follows that row, which divides a hole around it.
        if let Some(skipped) = sources
            .remove(&(loss.channel, loss.origin))
            .and_then(|source| source.skipped)
        {
            let channel = tables.channel(&skipped.channel)?;
            if tables.is_within_hole(channel, skipped.id())? {
                tables.insert_missed(channel, &skipped)?;
            }
        }
    }
    // The first `--keep` may be mistyped too. If it would delete something, it counts as a shorter retention.
    for (name, retention) in new_channels {
        let channel = tables.channel(&name)?;
        let oldest = tables.oldest_time(channel)?;
        if oldest.is_some_and(|ts| ts < retention.expired_before(tables.now)) {
            tables.set_retention(channel, Retention::Forever)?;
        }
    }
    Ok(())
}

/// Adds the window's copies of the messages that a salvage could not read, even if their channel is no longer kept.
fn adopt_salvaged(tables: &mut Tables<'_>) -> Result<(), Trouble> {
    let connection = tables.connection;
    let mut select = connection.prepare(
        "SELECT entry.id, channel.name FROM guard CROSS JOIN entry ON entry.id = value \
         JOIN channel ON channel.id = entry.channel WHERE guard.name GLOB 'deferred row *' ORDER BY entry.id",
    )?;
    let mut uids = HashSet::new();
    for row in select.query_map([], |row| <(i64, String)>::try_from(row))? {
        let (rowid, name) = row?;
        let name = Name::from(name);
        let channel = tables.channel(&name)?;
        if let Some(stored) = stored(connection, rowid, &name, &mut uids)?
            && !tables.accounts_for(channel, &name, stored.record.id())?
        {
            tables.insert(&stored)?;
        }
    }
    Ok(())
}

/// Reduces a hole to the messages that the window's table lacks too. Call it after [`adopt`].
pub(super) fn narrow_hole(tables: &mut Tables<'_>, missed: &Missed) -> Result<(), Trouble> {
    let (mut hole, connection) = (missed.last.clone(), tables.connection);
    let mut select =
        connection.prepare_cached("SELECT seq, ts FROM lost WHERE channel = ? AND origin = ?")?;
    let lost = select.query_row(
        params![&*hole.channel, hole.origin.0.to_be_bytes()],
        |row| Ok((row.get::<_, i64>(0)? as u64, row.get::<_, i64>(1)? as u64)),
    );
    let (seq, ts) = lost.optional()?.unwrap_or_default();
    let (channel, id) = (
        tables.channel(&hole.channel)?,
        EntryId::new(hole.origin, hole.seq),
    );
    if seq >= hole.seq || !tables.accounts_for(channel, &hole.channel, id)? {
        return Ok(());
    }
    let delete = "DELETE FROM hole WHERE channel = ? AND kind = 0 AND server = ? AND seq = ?";
    tables.execute(delete, key(channel, id))?;
    (hole.seq, hole.ts) = (seq, ts);
    match seq >= missed.first {
        true => tables.insert_missed(channel, &hole),
        false => Ok(()),
    }
}
