//! Copies to the archive what only the window's table has.
//!
//! This is the migration of a file from before `--keep`. It also completes the archive after a crash, and after a run
//! in which a channel was not kept. It reads the window's table, and never the whole archive.

use std::collections::{HashMap, HashSet};

use mles_sansio::history::Retention;
use mles_sansio::{EntryId, Name, NodeId};

use super::read::channel_id;
use super::write::Tables;
use crate::history::database::Trouble;
use crate::history::read::{read_losses, stored};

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
        }
    }
    let mut select =
        connection.prepare("SELECT id, channel, origin, seq FROM entry ORDER BY id")?;
    let mut rows = select.query([])?;
    let mut uids = HashSet::new();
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
        if !tables.accounts_for(channel, name, id)?
            && let Some(stored) = stored(connection, row.get(0)?, name, &mut uids)?
            && !stored.is_announcement()
        {
            tables.insert(&stored)?;
        }
    }
    for loss in read_losses(connection)? {
        if adds_holes && tables.retentions.kept(&loss.channel).is_some() {
            tables.add_hole(&loss)?;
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
