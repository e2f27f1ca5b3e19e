//! Searches the whole file for the messages of a filter.

use std::collections::{BTreeMap, HashSet};
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

use mles_sansio::{EntryId, Name, Sent};
use rusqlite::Connection;

use super::archive::read::Channel;
use super::tables::kept::has_archive;
use super::tables::window::stored;
use super::trouble::Trouble;
use crate::history::base::selection::{Candidate, Filter};

/// The rows that can be edits of a message: those that were archived later, or are dated at most
/// an hour earlier. A repair changes the order of arrival, and the clocks of peers can differ by
/// an hour. If the archive lacks the message, these are all rows of the channel.
const MESSAGE_AND_LATER: &str = "id IN (\
    WITH message AS (SELECT id, ts FROM archived WHERE channel = ?1 AND server = ?2 AND seq = ?3) \
    SELECT id FROM main.archived INDEXED BY archived_by_time WHERE channel = ?1 \
    AND (id > (SELECT id FROM message) OR ts >= ifnull((SELECT ts FROM message), 0) - 3600e6))";

/// A position is never before its date, and most rows have no other date.
const BY_DATE: &str =
    "channel = ?1 AND ts BETWEEN ?2 AND ?3 OR channel = ?1 AND date BETWEEN ?2 AND ?3";

/// Passes at least those messages to `visit` that match the filter.
pub(crate) fn select(
    connection: &Connection,
    folder: &Path,
    filter: &Filter,
    visit: &mut dyn FnMut(Candidate<'_>),
) -> Result<(), Trouble> {
    select_from_window(connection, filter, visit)?;
    match has_archive(connection)? {
        true => select_from_archive(connection, folder, filter, visit),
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
    folder: &Path,
    filter: &Filter,
    visit: &mut dyn FnMut(Candidate<'_>),
) -> Result<(), Trouble> {
    let mut select =
        connection.prepare("SELECT id, name FROM kept WHERE name = ifnull(?, name)")?;
    let channels = select.query_map([&filter.channel], |row| Ok((row.get(0)?, row.get(1)?)))?;
    let (condition, values) = match (filter.id, &filter.editor) {
        (Some(id), None) => (
            "channel = ?1 AND server = ?2 AND seq = ?3",
            [id.server, id.number],
        ),
        (Some(id), Some(_)) => (MESSAGE_AND_LATER, [id.server, id.number]),
        (None, _) => (BY_DATE, [filter.since.unwrap_or(0), filter.latest()]),
    };
    let [first, second] = values.map(|value| i64::try_from(value).unwrap_or(i64::MAX));
    let content = filter
        .editor
        .as_ref()
        .map_or("NULL, NULL", |_| "payload, has_file");
    let select = format!(
        "SELECT server, seq, ts, uid, who, sent, {content}, ifnull(date, ts) FROM archived WHERE {condition}"
    );
    let mut select = connection.prepare(&select)?;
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
            let file = match text(6)?.and(row.get::<_, Option<bool>>(7)?) {
                Some(true) => Channel::open(connection, folder, &name)?.open_payload(id)?,
                Some(false) | None => None,
            };
            let file_end = file.map(end_of).transpose()?;
            visit(Candidate {
                channel: &name,
                id,
                ts: number(2)?,
                date: number(8)?,
                uid: text(3)?.unwrap_or_default(),
                who: text(4)?,
                sent: text(5)?.and_then(Sent::parse),
                text_end: file_end
                    .as_deref()
                    .unwrap_or(text(6)?.unwrap_or_default().as_bytes()),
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
                    text_end: &[],
                });
            }
        }
    }
    Ok(())
}

/// Enough of a payload for the marker of an edit.
fn end_of(mut file: File) -> io::Result<Vec<u8>> {
    let mut end = Vec::new();
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(64)))?;
    file.read_to_end(&mut end)?;
    Ok(end)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::file::schema;

    #[test]
    fn the_search_for_edits_skips_only_what_is_older_by_date_and_by_arrival() {
        let connection = Connection::open_in_memory().unwrap();
        schema::migrate(&connection, 0).unwrap();
        // In the order of their arrival. Number 3 is the message, and number 6 is on another channel.
        let rows = "INSERT INTO kept (name, retention) VALUES ('a', 'forever'), ('b', 'forever'); \
            INSERT INTO archived (channel, ts, server, seq, uid, payload) VALUES \
            (1, 1e9, 7, 1, 'ann', ''), (1, 2e9, 7, 2, 'ann', ''), (1, 5e9, 7, 3, 'ann', ''), \
            (1, 1e9, 7, 4, 'ann', ''), (1, 6e9, 7, 5, 'ann', ''), (2, 7e9, 7, 6, 'ann', '')";
        connection.execute_batch(rows).unwrap();
        let candidates = |number| {
            let filter = Filter {
                channel: Some("a".to_owned()),
                id: Some(EntryId { server: 7, number }),
                editor: Some("ann".into()),
                ..Filter::default()
            };
            let mut numbers = Vec::new();
            let mut visit = |candidate: Candidate<'_>| numbers.push(candidate.id.number);
            select_from_archive(&connection, Path::new(""), &filter, &mut visit).unwrap();
            numbers
        };

        assert_eq!(candidates(3), [2, 3, 4, 5]);
        assert_eq!(candidates(9), [1, 2, 3, 4, 5], "the archive lacks it");
    }
}
