//! The newest run of consecutive message numbers that the archive contains of each sender (spec: V7.2, V7.4).

use std::collections::BTreeMap;
use std::num::NonZeroU64;
use std::ops::Range;

use mles_sansio::history::Commit;
use mles_sansio::{Name, Sent};
use rusqlite::{Connection, OptionalExtension, params};

use crate::history::file::trouble::Trouble;

/// The node remembers this many senders (E3.5).
const SENDERS_MAX: i64 = 8192;

/// The runs that one transaction adds, by channel and sender.
#[derive(Debug, Default)]
pub(super) struct Runs(BTreeMap<(i64, u64), Range<u64>>);

impl Runs {
    /// A message without its payload ends the run.
    pub(super) fn add(&mut self, channel: i64, sent: Sent, has_payload: bool) {
        let number = sent.number.get();
        let run = self
            .0
            .entry((channel, sent.sender))
            .or_insert(number..number);
        if number > run.end || number == run.end && !has_payload {
            run.start = number + u64::from(!has_payload);
        }
        run.end = run.end.max(number + 1);
    }

    pub(super) fn store(self, connection: &Connection, now: u64) -> Result<(), Trouble> {
        let upsert = "INSERT INTO sender VALUES (?1, ?2, ?3, ?4, ?5) ON CONFLICT DO UPDATE \
            SET low = iif(?3 <= high + 1, min(low, ?3), ?3), high = max(high, ?4), ts = ?5 WHERE ?4 + 1 >= low";
        for ((channel, sender), run) in self.0 {
            let values = [
                channel,
                sender as i64,
                run.start as i64,
                run.end as i64 - 1,
                now as i64,
            ];
            connection.prepare_cached(upsert)?.execute(values)?;
        }
        Ok(())
    }
}

/// A row has lost its payload, perhaps before its storage report. The sender's run now starts after that row.
pub(super) fn exclude(connection: &Connection, channel: i64, rowid: i64) -> Result<(), Trouble> {
    let mut select = connection.prepare_cached("SELECT sent FROM archived WHERE id = ?")?;
    let sent: Option<String> = select.query_row([rowid], |row| row.get(0))?;
    if let Some(sent) = sent.as_deref().and_then(Sent::parse) {
        let update = "UPDATE sender SET low = ?3 + 1 WHERE channel = ?1 AND sender = ?2 AND ?3 BETWEEN low AND high";
        let values = [channel, sent.sender as i64, sent.number.get() as i64];
        connection.prepare_cached(update)?.execute(values)?;
    }
    Ok(())
}

/// The end of the run that contains the first message of a request.
pub(crate) fn last_stored(
    connection: &Connection,
    commit: &Commit,
) -> Result<Option<u64>, Trouble> {
    let select = "SELECT high FROM sender JOIN kept ON kept.id = channel WHERE name = ? AND sender = ? AND ? BETWEEN low AND high";
    let values = params![&*commit.channel, commit.sender as i64, commit.first as i64];
    let high: Option<i64> = connection
        .prepare_cached(select)?
        .query_row(values, |row| row.get(0))
        .optional()?;
    Ok(high.map(i64::unsigned_abs))
}

pub(super) fn prune(connection: &Connection) -> Result<(), Trouble> {
    let delete = "DELETE FROM sender WHERE channel NOT IN (SELECT id FROM kept) \
        OR ts < (SELECT ts FROM sender ORDER BY ts DESC LIMIT 1 OFFSET ?)";
    connection.execute(delete, [SENDERS_MAX])?;
    Ok(())
}

pub(crate) fn read(
    connection: &Connection,
    senders: &mut Vec<(Name, Sent)>,
) -> Result<(), Trouble> {
    let mut select = connection.prepare(
        "SELECT name, sender, high FROM sender JOIN kept ON kept.id = channel ORDER BY ts",
    )?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        // Rows that no server has written are left out.
        if let (Ok(name), Ok(sender), Ok(high @ 1..0x20_0000_0000_0000)) = (
            row.get_ref(0)?.as_str(),
            row.get::<_, i64>(1),
            row.get::<_, i64>(2),
        ) && let Some(number) = NonZeroU64::new(high as u64)
        {
            let sender = sender as u64;
            senders.push((name.into(), Sent { sender, number }));
        }
    }
    Ok(())
}
