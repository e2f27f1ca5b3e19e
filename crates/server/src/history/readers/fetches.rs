//! Answers the node's fetches from this server's file.

use std::sync::Mutex;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, Sender};

use mles_common::io::thread::lock;
use mles_sansio::Name;
use mles_sansio::history::{Fetch, Fetched, Input, Progress, answer};
use mles_sansio::unstable::{answer_feed, answer_names};
use rusqlite::Connection;

use super::flush::{flush, flush_feed};
use crate::history::base::health::FREE_MIN;
use crate::history::base::unavailable::Unavailable;
use crate::history::file::payloads::INLINE_MAX;
use crate::history::file::pool::ReadPool;
use crate::history::file::tables::kept::channel_names;
use crate::history::file::trouble::Trouble;
use crate::history::queue::Queue;

/// Answers the node's requests until it has ended. Each reader has a thread for this. Requests that
/// always wait for the disk go to `slow`.
pub(crate) fn serve(
    pool: &ReadPool,
    fetches: &Mutex<Receiver<Fetch>>,
    slow: &Sender<Fetch>,
    queue: &Queue,
) {
    loop {
        let Ok(fetch) = lock(fetches).recv() else {
            return;
        };
        if fetch.awaits_commit() {
            let _ = slow.send(fetch); // That thread ends last.
            continue;
        }
        let fills_window = fetch.is_refill() || fetch.is_survey();
        queue.inbox.send(answer_fetch(pool, fetch, queue));
        if fills_window {
            queue.wait_for_node();
        }
    }
}

/// Answers one request of the node.
pub(crate) fn answer_fetch(pool: &ReadPool, mut fetch: Fetch, queue: &Queue) -> Input {
    fetch.bytes = queue.machine.scale().of(fetch.bytes);
    let end = match fetch.is_refill() || fetch.is_survey() {
        true => {
            if queue.has_deferred() {
                flush(queue, &fetch.channel, fetch.waited);
            }
            Progress::End
        }
        false if fetch.is_for_feed() || fetch.is_for_names() => flush_feed(queue, &fetch),
        false => flush(queue, &fetch.channel, fetch.waited),
    };
    let is_disk_low = || {
        queue
            .machine
            .free_space(&pool.folder)
            .is_ok_and(|free| free < FREE_MIN)
    };
    if fetch.precedes_copies() && (pool.shortage.is_full.load(Ordering::Relaxed) || is_disk_low()) {
        fetch.stubs = Some(INLINE_MAX as u64);
    }
    let query = |connection: &Connection| {
        if fetch.is_for_names() {
            let select = "SELECT name FROM kept WHERE name > ?1 UNION SELECT channel FROM tombstone WHERE channel > ?1 ORDER BY 1";
            let mut select = connection.prepare_cached(select)?;
            let names = select.query_map([&*fetch.channel], |row| {
                row.get::<_, String>(0).map(Name::from)
            })?;
            return Ok(answer_names(names, &fetch, end)?);
        }
        if fetch.is_for_feed() {
            let mut names = channel_names(connection)?;
            names.retain(|name| fetch.reads(name));
            let channels = names
                .iter()
                .map(|name| Ok((name.clone(), pool.rows(connection, name)?)));
            return answer_feed(&channels.collect::<Result<Vec<_>, Trouble>>()?, &fetch, end);
        }
        answer(&pool.rows(connection, &fetch.channel)?, &fetch, end)
    };
    let fetched = pool.read(false, query).inspect_err(Unavailable::log);
    Input::Fetched(Box::new(
        fetched.unwrap_or_else(|_| Fetched::failed(fetch.id)),
    ))
}
