//! Searches the whole file for the messages of a filter.

use std::collections::{BTreeMap, HashSet};

use mles_sansio::{EntryId, Name, Sent};
use rusqlite::Connection;

use super::archive::references;
use super::tables::kept::has_archive;
use super::tables::window::stored;
use super::trouble::Trouble;
use crate::history::base::selection::{Candidate, Filter};

/// A message, and the rows that refer to it. With `OR`, SQLite would read the whole channel.
const BY_ID: &str = "id IN (SELECT id FROM archived WHERE channel = ?1 AND server = ?2 AND seq = ?3 \
    UNION ALL SELECT id FROM archived \
    WHERE channel = ?1 AND target_server = ?2 AND target_seq = ?3 AND role NOT NULL)";

/// A position is never before its date, and most rows have no other date. No row meets both
/// conditions. With `OR`, SQLite would keep the ids of all selected rows in memory.
const BY_DATE: [&str; 2] = [
    "channel = ?1 AND ts BETWEEN ?2 AND ?3",
    "channel = ?1 AND date BETWEEN ?2 AND ?3 AND ts NOT BETWEEN ?2 AND ?3",
];

/// Passes at least those messages to `visit` that match the filter.
pub(crate) fn select(
    connection: &Connection,
    filter: &Filter,
    visit: &mut dyn FnMut(Candidate<'_>),
) -> Result<(), Trouble> {
    select_from_window(connection, filter, visit)?;
    match has_archive(connection)? {
        true => select_from_archive(connection, filter, visit),
        false => Ok(()),
    }
}

pub(crate) fn select_from_window(
    connection: &Connection,
    filter: &Filter,
    visit: &mut dyn FnMut(Candidate<'_>),
) -> Result<(), Trouble> {
    let select = "SELECT entry.id, name FROM entry JOIN channel ON channel.id = entry.channel \
                  WHERE name = ifnull(?1, name) AND uid = ifnull(?2, uid) AND ifnull(who = ?3, 1)";
    let mut select = connection.prepare(select)?;
    let mut rows = select.query([&filter.channel, &filter.name, &filter.who])?;
    let mut uids = HashSet::new();
    while let Some(row) = rows.next()? {
        let channel = Name::from(row.get::<_, String>(1)?);
        let stored = stored(connection, row.get(0)?, &channel, &mut uids)?;
        if let Some(it) = stored.filter(|it| filter.includes_joins || !it.is_announcement()) {
            visit(Candidate::of(&it.channel, &it.record, it.who.as_deref()));
        }
    }
    Ok(())
}

pub(crate) fn select_from_archive(
    connection: &Connection,
    filter: &Filter,
    visit: &mut dyn FnMut(Candidate<'_>),
) -> Result<(), Trouble> {
    let mut select =
        connection.prepare("SELECT id, name FROM kept WHERE name = ifnull(?, name)")?;
    let channels = select.query_map([&filter.channel], |row| Ok((row.get(0)?, row.get(1)?)))?;
    let (conditions, values): (&[&str], _) = match filter.id {
        Some(id) => (&[BY_ID], [id.server, id.number]),
        None => (&BY_DATE, [filter.since.unwrap_or(0), filter.latest()]),
    };
    let [first, second] = values.map(|value| i64::try_from(value).unwrap_or(i64::MAX));
    let select = format!(
        "SELECT server, seq, ts, uid, who, sent, ifnull(date, ts), typeof(payload) = 'blob', {} FROM archived",
        references::COLUMNS
    );
    let parts = conditions
        .iter()
        .map(|part| format!("{select} WHERE {part}"));
    let mut select = connection.prepare(&Vec::from_iter(parts).join(" UNION ALL "))?;
    for channel in channels {
        let (channel, name): (i64, String) = channel?;
        let (name, mut rows) = (Name::from(name), select.query([channel, first, second])?);
        let mut highest = BTreeMap::new();
        while let Some(row) = rows.next()? {
            let number = |column| row.get::<_, i64>(column).map(|value| value as u64);
            let text = |column| row.get_ref(column).map(|value| value.as_str().ok());
            let id = EntryId {
                server: number(0)?,
                number: number(1)?,
            };
            let known = highest.entry(id.server).or_default();
            *known = id.number.max(*known);
            visit(Candidate {
                channel: &name,
                id,
                ts: number(2)?,
                date: number(6)?,
                uid: text(3)?.unwrap_or_default(),
                who: text(4)?,
                sent: text(5)?.and_then(Sent::parse),
                is_file: row.get(7)?,
                reference: references::parse(row, 8),
            });
        }
        // The selection makes one range of the oldest messages, unless a newer message is among their numbers.
        for (server, high) in highest
            .into_iter()
            .filter(|_| filter.selects_oldest() && filter.before.is_some())
        {
            let newer = "SELECT seq, ifnull(date, ts) AS own_date FROM archived \
                         WHERE channel = ? AND server = ? AND seq < ? AND own_date > ? ORDER BY seq LIMIT 1";
            let mut newer = connection.prepare_cached(newer)?;
            if let Some(row) = newer
                .query([channel, server as i64, high as i64, second])?
                .next()?
            {
                let (number, ts) = (row.get::<_, i64>(0)? as u64, row.get::<_, i64>(1)? as u64);
                visit(Candidate {
                    channel: &name,
                    id: EntryId { server, number },
                    ts,
                    date: ts,
                    uid: "",
                    who: None,
                    sent: None,
                    is_file: false,
                    reference: None,
                });
            }
        }
    }
    Ok(())
}
