//! The names that have a session on the server, or wait for one.
//!
//! A device that connects for each message comes back before its last session has ended. It waits here for its turn,
//! which keeps its messages in order. A connection with another CID joins beside the first one after that wait.

use std::sync::{Condvar, Mutex};
use std::time::Duration;

use mles_common::io::thread::lock;

/// Connections that can have or wait for the same name.
const QUEUE_MAX: usize = 16;

pub(crate) struct Names {
    limit: usize,
    /// The header field `person` of all sessions, which lets connections share a name (Y1.2).
    person: String,
    table: Mutex<Table>,
    released: Condvar,
}

#[derive(Default)]
struct Table {
    /// Number, uid and channel, and CID of each claim, oldest first.
    claims: Vec<(u64, (String, String), Option<u32>)>,
    last_number: u64,
}

/// A place in the queue for a name. Dropping it gives the place up.
pub(crate) struct Claim {
    names: &'static Names,
    number: u64,
    pair: (String, String),
    /// `None` for a name that a connection only forwards.
    cid: Option<u32>,
}

pub(crate) const IN_USE: &str = "another connection has this name on this channel";

impl Names {
    pub(crate) fn new(limit: usize, person: String) -> Self {
        Self {
            limit,
            person,
            table: Mutex::default(),
            released: Condvar::new(),
        }
    }

    pub(crate) fn claim(
        &'static self,
        uid: &str,
        channel: &str,
        cid: Option<u32>,
    ) -> Result<Claim, &'static str> {
        let pair = (uid.to_owned(), channel.to_owned());
        let mut table = lock(&self.table);
        if table.claims.len() >= self.limit {
            return Err("the gateway has too many names: raise --max-names");
        }
        if table.claims.iter().filter(|it| it.1 == pair).count() >= QUEUE_MAX {
            return Err(IN_USE);
        }
        table.last_number += 1;
        let (names, number) = (self, table.last_number);
        table.claims.push((number, pair.clone(), cid));
        Ok(Claim {
            names,
            number,
            pair,
            cid,
        })
    }

    /// Returns whether all claims were dropped in time.
    pub(crate) fn wait_until_empty(&self, timeout: Duration) -> bool {
        self.wait_until(timeout, |table| table.claims.is_empty())
    }

    fn wait_until(&self, timeout: Duration, is_done: impl Fn(&Table) -> bool) -> bool {
        let table = lock(&self.table);
        let waited = self
            .released
            .wait_timeout_while(table, timeout, |table| !is_done(table));
        waited.is_ok_and(|(_, result)| !result.timed_out())
    }
}

impl Claim {
    pub(crate) fn uid(&self) -> &str {
        &self.pair.0
    }

    pub(crate) fn channel(&self) -> &str {
        &self.pair.1
    }

    /// The header fields `device` and `person`, if the session may share its name.
    pub(crate) fn device(&self) -> Option<(String, &str)> {
        Some((format!("{:08x}", self.cid?), &self.names.person))
    }

    /// Waits until the older claims to the name are dropped. Returns whether none is left, or only those of other devices.
    pub(crate) fn wait_for_turn(&self, timeout: Duration) -> bool {
        let older_cids = |table: &Table| {
            let older = table
                .claims
                .iter()
                .filter(|it| it.1 == self.pair && it.0 < self.number);
            older.map(|it| it.2).collect::<Vec<_>>()
        };
        self.names
            .wait_until(timeout, |table| older_cids(table).is_empty());
        let is_other_device = |cid: &Option<u32>| cid.zip(self.cid).is_some_and(|(a, b)| a != b);
        older_cids(&lock(&self.names.table))
            .iter()
            .all(is_other_device)
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        let mut table = lock(&self.names.table);
        table.claims.retain(|it| it.0 != self.number);
        self.names.released.notify_all();
    }
}
