//! The names that have a session on the server, or wait for one.
//!
//! A device that connects for each message comes back before its last session has ended. It waits here for its turn,
//! because the server would refuse it.

use std::sync::{Condvar, Mutex};
use std::time::Duration;

use mles_common::io::thread::lock;

/// Connections that can have or wait for the same name.
const QUEUE_MAX: usize = 16;

pub(crate) struct Names {
    limit: usize,
    table: Mutex<Table>,
    released: Condvar,
}

#[derive(Default)]
struct Table {
    /// Number, uid and channel of each claim, oldest first.
    claims: Vec<(u64, (String, String))>,
    last_number: u64,
}

/// A place in the queue for a name. Dropping it gives the place up.
pub(crate) struct Claim {
    names: &'static Names,
    number: u64,
    pair: (String, String),
}

pub(crate) const IN_USE: &str = "another connection has this name on this channel";

impl Names {
    pub(crate) fn new(limit: usize) -> Self {
        Self {
            limit,
            table: Mutex::default(),
            released: Condvar::new(),
        }
    }

    pub(crate) fn claim(&'static self, uid: &str, channel: &str) -> Result<Claim, &'static str> {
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
        table.claims.push((number, pair.clone()));
        Ok(Claim {
            names,
            number,
            pair,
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

    /// Returns whether the older claims to the name were dropped in time.
    pub(crate) fn wait_for_turn(&self, timeout: Duration) -> bool {
        self.names.wait_until(timeout, |table| {
            let first = table.claims.iter().find(|it| it.1 == self.pair);
            first.is_some_and(|it| it.0 == self.number)
        })
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        let mut table = lock(&self.names.table);
        table.claims.retain(|it| it.0 != self.number);
        self.names.released.notify_all();
    }
}
