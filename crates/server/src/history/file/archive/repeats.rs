//! Finds the messages that the archive has under two ids, because two servers have accepted them (spec: V7.6).

use std::collections::{BTreeMap, BTreeSet, HashMap};

use mles_sansio::history::Deletion;
use mles_sansio::{EntryId, Record, Sent};
use rusqlite::{Connection, OptionalExtension, Row, params};

use super::notes::{HAS_REPEATS, note, noted};
use crate::history::file::tables::kept::channel_id;
use crate::history::file::trouble::Trouble;

/// The first copy is searched among this many messages before a repeat, and as many after it.
const SEARCHED: i64 = 10_000;

/// With a damaged index, a message can get a second row, and then looks like a repeat of itself.
const HAS_FIRST: &str = "EXISTS (SELECT 1 FROM archived \
    WHERE channel = repeat.channel AND server = repeat.first_server AND seq = repeat.first_seq \
    AND (server, seq) != (repeat.server, repeat.seq))";

/// The numbered messages of other servers than `?2`, among the `?4` messages on each side of the date `?3`.
const NEARBY: &str = "SELECT id, sent, server, seq FROM archived WHERE sent NOT NULL AND id IN (\
    SELECT id FROM (SELECT id, server FROM archived WHERE channel = ?1 AND ts <= ?3 ORDER BY ts DESC LIMIT ?4) \
    WHERE server != ?2 UNION ALL \
    SELECT id FROM (SELECT id, server FROM archived WHERE channel = ?1 AND ts > ?3 ORDER BY ts LIMIT ?4) \
    WHERE server != ?2)";

/// Takes the row of the first copy, and the id of the later one.
const INSERT: &str = "INSERT OR IGNORE INTO repeat SELECT later.channel, later.server, later.seq, first.server, first.seq \
    FROM archived AS first, archived AS later \
    WHERE first.id = ? AND later.channel = first.channel AND later.server = ? AND later.seq = ? \
    AND (later.uid, later.payload, later.size) IS (first.uid, first.payload, first.size) \
    AND NOT EXISTS (SELECT 1 FROM repeat WHERE channel = first.channel AND server = first.server AND seq = first.seq)";

/// The new messages of a transaction whose sender has used that number, or a higher one, before.
#[derive(Debug, Default)]
pub(super) struct Suspects {
    /// The highest number so far, by channel and sender.
    highest: BTreeMap<(i64, u64), u64>,
    /// By channel and server.
    groups: BTreeMap<(i64, u64), Group>,
}

#[derive(Debug, Default)]
struct Group {
    latest: u64,
    /// The sequence number of each message, by its `sent`.
    messages: HashMap<String, u64>,
}

impl Suspects {
    /// Call it for each new message, before the runs of the senders are stored.
    pub(super) fn note(
        &mut self,
        connection: &Connection,
        channel: i64,
        record: &Record,
    ) -> Result<(), Trouble> {
        let Some(sent) = record.sent else {
            return Ok(());
        };
        let highest = match self.highest.get_mut(&(channel, sent.sender)) {
            Some(highest) => highest,
            None => {
                let mut select = connection
                    .prepare_cached("SELECT high FROM sender WHERE channel = ? AND sender = ?")?;
                let stored = select
                    .query_row([channel, sent.sender as i64], |row| row.get(0))
                    .optional()?;
                self.highest
                    .entry((channel, sent.sender))
                    .or_insert(stored.map_or(0, i64::unsigned_abs))
            }
        };
        if sent.number.get() > *highest {
            *highest = sent.number.get();
        } else {
            let group = self
                .groups
                .entry((channel, record.id().server))
                .or_default();
            group.latest = group.latest.max(record.ts);
            group.messages.insert(sent.to_string(), record.seq);
        }
        Ok(())
    }

    /// Records the suspects that repeat a message of another server. A repeat never counts as a first copy.
    pub(super) fn store(self, connection: &Connection) -> Result<(), Trouble> {
        for ((channel, server), group) in self.groups {
            let most = SEARCHED + group.messages.len() as i64;
            let mut select = connection.prepare_cached(NEARBY)?;
            let mut rows =
                select.query(params![channel, server as i64, group.latest as i64, most])?;
            while let Some(row) = rows.next()? {
                let sent = row.get_ref(1)?.as_str().unwrap_or_default();
                if let Some(&seq) = group.messages.get(sent) {
                    let values = [row.get(0)?, server as i64, seq as i64];
                    connection.prepare_cached(INSERT)?.execute(values)?;
                }
            }
        }
        Ok(())
    }
}

/// Fills the table for an archive that was written without it, or was salvaged.
pub(super) fn search_once(connection: &Connection) -> Result<(), Trouble> {
    if noted(connection, HAS_REPEATS)?.is_some() {
        return Ok(());
    }

    // Only the numbers that a sender may have used twice have to fit into memory.
    let (mut highest, mut suspects) = (HashMap::new(), BTreeMap::new());
    visit_numbered(connection, |[_, channel, ..], sent| {
        let highest = highest.entry((channel, sent.sender)).or_insert(0);
        if sent.number.get() <= *highest {
            suspects.insert((channel, sent.sender, sent.number), None);
        }
        *highest = sent.number.get().max(*highest);
        Ok(())
    })?;

    visit_numbered(connection, |[row, channel, server, seq], sent| {
        let first = suspects.get_mut(&(channel, sent.sender, sent.number));
        if let Some(first) = first.and_then(|first| first.replace(first.unwrap_or(row))) {
            connection
                .prepare_cached(INSERT)?
                .execute([first, server, seq])?;
        }
        Ok(())
    })?;
    note(connection, HAS_REPEATS, 1)
}

/// Passes the row, the channel and the id of each message that has a `sent`, in the order of arrival.
fn visit_numbered(
    connection: &Connection,
    mut visit: impl FnMut([i64; 4], Sent) -> Result<(), Trouble>,
) -> Result<(), Trouble> {
    let select =
        "SELECT id, channel, server, seq, sent FROM archived WHERE sent NOT NULL ORDER BY id";
    let mut select = connection.prepare(select)?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        if let Some(sent) = row.get_ref(4)?.as_str().ok().and_then(Sent::parse) {
            visit([row.get(0)?, row.get(1)?, row.get(2)?, row.get(3)?], sent)?;
        }
    }
    Ok(())
}

/// Returns a deletion for each other copy of the deleted messages, and forgets that they were copies.
pub(crate) fn take_copies(
    connection: &Connection,
    deletions: &[Deletion],
) -> Result<Vec<Deletion>, Trouble> {
    let take = "DELETE FROM repeat WHERE channel = ?1 AND (first_server, first_seq) IN (\
        SELECT first_server, first_seq FROM repeat WHERE channel = ?1 AND (\
        server = ?2 AND seq BETWEEN ?3 AND ?4 OR first_server = ?2 AND first_seq BETWEEN ?3 AND ?4)) \
        RETURNING server, seq, first_server, first_seq";
    let date = "SELECT ts FROM archived WHERE channel = ? AND server = ? AND seq = ?";

    let mut copies = Vec::new();
    for deletion in deletions {
        let Some(channel) = channel_id(connection, &deletion.channel)? else {
            continue;
        };
        let range = deletion.range;
        let values = [
            channel,
            range.server as i64,
            range.low as i64,
            range.high as i64,
        ];
        let (mut take, mut ids) = (connection.prepare_cached(take)?, BTreeSet::new());
        for pair in take.query_map(values, |row| Ok([id_at(row, 0)?, id_at(row, 2)?]))? {
            ids.extend(pair?.into_iter().filter(|id| !range.contains(*id)));
        }
        ids.extend(find_by_sender(connection, channel, deletion)?);

        for id in ids {
            let values = [channel, id.server as i64, id.number as i64];
            let newest = connection
                .prepare_cached(date)?
                .query_row(values, |row| row.get(0));
            if let Some(newest) = newest.optional()?.map(i64::cast_unsigned) {
                let mut copy = Deletion::new(deletion.channel.clone(), id.into(), newest);
                copy.ts = deletion.ts;
                copies.push(copy);
            }
        }
    }
    Ok(copies)
}

/// The copies of deleted messages that this archive has never had. Only the sender's number identifies them.
fn find_by_sender(
    connection: &Connection,
    channel: i64,
    deletion: &Deletion,
) -> Result<Vec<EntryId>, Trouble> {
    let range = deletion.range;
    let (server, low, high) = (range.server as i64, range.low as i64, range.high as i64);
    let has_original =
        "SELECT 1 FROM archived WHERE channel = ? AND server = ? AND seq BETWEEN ? AND ?";
    if deletion.sent.is_empty()
        || connection
            .prepare_cached(has_original)?
            .exists([channel, server, low, high])?
    {
        return Ok(Vec::new());
    }

    let mut select = connection.prepare_cached(NEARBY)?;
    let mut rows = select.query([channel, server, deletion.newest as i64, SEARCHED])?;
    let mut copies = Vec::new();
    while let Some(row) = rows.next()? {
        let sent = row.get_ref(1)?.as_str().ok().and_then(Sent::parse);
        if sent.is_some_and(|sent| deletion.sent.contains(&sent)) {
            copies.push(id_at(row, 2)?);
        }
    }
    Ok(copies)
}

fn id_at(row: &Row<'_>, column: usize) -> rusqlite::Result<EntryId> {
    let number = |column| row.get(column).map(i64::cast_unsigned);
    Ok(EntryId {
        server: number(column)?,
        number: number(column + 1)?,
    })
}

/// The repeats of a channel whose first copies still exist.
pub(super) fn read(connection: &Connection, channel: i64) -> Result<BTreeSet<EntryId>, Trouble> {
    let select = format!("SELECT server, seq FROM repeat WHERE channel = ? AND {HAS_FIRST}");
    let mut select = connection.prepare_cached(&select)?;
    let ids = select.query_map([channel], |row| id_at(row, 0))?;
    Ok(ids.collect::<Result<_, _>>()?)
}

pub(super) fn prune(connection: &Connection) -> Result<(), Trouble> {
    connection.execute(&format!("DELETE FROM repeat WHERE NOT {HAS_FIRST}"), [])?;
    Ok(())
}
