//! Recovers the names of channels and the ids of servers, without which intact messages could not be served.

use mles_sansio::{EntryId, NodeId};
use rusqlite::Connection;
use rusqlite::types::ValueRef::Integer;

use super::copy::Source;
use crate::history::file::trouble::Trouble;

/// The server's settings replace this retention, after the usual delay.
const INTO_KEPT: &str = "INSERT OR IGNORE INTO kept (id, name, retention)";

/// Returns the number of the window's rows that are lost with their channel's name.
pub(super) fn recover_window(
    source: &mut Source<'_>,
    target: &Connection,
    has_archive: bool,
) -> Result<usize, Trouble> {
    from_index(
        source,
        target,
        "channel",
        "INSERT OR IGNORE INTO channel VALUES (?, ?)",
    )?;
    let nameless = "SELECT 1 FROM entry WHERE channel NOT IN (SELECT id FROM channel)";
    if has_archive && target.prepare(nameless)?.exists([])? {
        // The window has the only copy of a deferred message. Older messages show their channel's name in the archive.
        // Two channels can get the same message at the same time, so the match must be unique in both directions.
        // `dates` keeps the payloads out of the temporary index, which is in memory.
        target.execute_batch(
            "WITH dates AS MATERIALIZED (SELECT id, ts FROM entry), \
             pair AS MATERIALIZED (SELECT DISTINCT entry.channel AS id, kept.name, kept.id AS kept_id \
             FROM kept CROSS JOIN archived ON archived.channel = kept.id CROSS JOIN dates ON dates.ts = archived.ts \
             CROSS JOIN entry ON entry.id = dates.id \
             WHERE format('%012X', server) = hex(substr(entry.origin, 1, 6)) AND archived.seq = entry.seq \
             AND archived.uid = entry.uid AND archived.sent IS entry.sent \
             AND (archived.payload = entry.payload OR size = octet_length(entry.payload))) \
             INSERT OR IGNORE INTO channel SELECT id, name FROM pair \
             WHERE 'deferred ' || kept_id IN (SELECT name FROM guard) \
             AND id IN (SELECT id FROM pair GROUP BY id HAVING count(*) = 1) \
             AND name IN (SELECT name FROM pair GROUP BY name HAVING count(*) = 1)",
        )?;
    }
    Ok(target.execute(
        "DELETE FROM entry WHERE channel NOT IN (SELECT id FROM channel)",
        [],
    )?)
}

/// Returns the number of archived messages that are lost with their channel's name.
pub(super) fn recover_archive(
    source: &mut Source<'_>,
    target: &Connection,
) -> Result<usize, Trouble> {
    let mut origins = target
        .prepare("SELECT origin FROM entry UNION SELECT origin FROM lost WHERE channel != ''")?;
    for node in origins.query_map([], |row| row.get::<_, [u8; 16]>(0))? {
        let node = node?;
        let server = EntryId::new(NodeId(u128::from_be_bytes(node)), 0).server as i64;
        target.execute(
            "INSERT OR REPLACE INTO origin VALUES (?, ?)",
            (server, node),
        )?;
    }
    from_index(
        source,
        target,
        "kept",
        &format!("{INTO_KEPT} VALUES (?, ?, 'forever')"),
    )?;
    // A message that is also in the window shows its channel's name there.
    target.execute_batch(&format!(
        "{INTO_KEPT} SELECT nameless.id, min(name), 'forever' \
         FROM (SELECT DISTINCT channel AS id FROM archived WHERE channel NOT IN (SELECT id FROM kept)) AS nameless \
         CROSS JOIN entry CROSS JOIN archived ON archived.channel = nameless.id AND archived.ts = entry.ts \
         JOIN channel ON channel.id = entry.channel JOIN origin ON origin.server = archived.server \
         WHERE node = entry.origin AND archived.seq = entry.seq AND archived.uid = entry.uid \
         AND (archived.payload = entry.payload OR size = octet_length(entry.payload)) \
         GROUP BY nameless.id HAVING min(name) = max(name)"
    ))?;
    target.execute(
        "DELETE FROM hole WHERE channel != 0 AND channel NOT IN (SELECT id FROM kept)",
        [],
    )?;
    target.execute(
        "DELETE FROM sender WHERE channel NOT IN (SELECT id FROM kept)",
        [],
    )?;
    Ok(target.execute(
        "DELETE FROM archived WHERE channel NOT IN (SELECT id FROM kept)",
        [],
    )?)
}

/// Pads the ids that are still unknown with zeros. Clients see only the part that the rows contain.
pub(super) fn complete_origins(target: &Connection) -> Result<(), Trouble> {
    Ok(target.execute_batch(
        "INSERT OR IGNORE INTO origin SELECT server, unhex(format('%012x%020d', server, 0)) \
         FROM (SELECT DISTINCT server FROM archived UNION SELECT server FROM hole WHERE channel != 0) WHERE server >> 48 = 0",
    )?)
}

/// The index of a table's unique names contains a second copy of them.
fn from_index(
    source: &mut Source<'_>,
    target: &Connection,
    table: &str,
    insert: &str,
) -> Result<(), Trouble> {
    let mut insert = target.prepare(insert)?;
    source.walk(&format!("sqlite_autoindex_{table}_1"), &mut |record| {
        if let Some(record) = record.filter(|record| !record.is_doubtful)
            && let [name, Integer(id @ 1..)] = record.values[..]
            && let Ok(name) = name.as_str()
        {
            insert.execute((id, name))?;
        }
        Ok(())
    })
}
