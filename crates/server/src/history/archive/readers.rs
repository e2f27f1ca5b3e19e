//! The connections on which other threads read the history file, while the writer has it open.

use std::collections::{BTreeMap, HashSet};
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Duration;

use mles_common::io::thread::lock;
use mles_sansio::history::{
    Archived, Fetch, Fetched, Input, Progress, Rows, answer, answer_feed, answer_names,
};
use mles_sansio::internal::{Queries, Visitor};
use mles_sansio::{EntryId, Name, Sent};
use rusqlite::Connection;

use super::files::INLINE_MAX;
use super::read::{Channel, channel_names};
use crate::history::database::{Trouble, connect, dates, purge};
use crate::history::erase::{Candidate, Filter};
use crate::history::findings::Findings;
use crate::history::health::FREE_MIN;
use crate::history::queue::Queue;
use crate::history::read::stored;
use crate::history::shared::{
    FileReader, Found, Payload, Position, Unavailable, flush, flush_feed,
};

/// Limit on the connections, and so on the queries that run at the same time.
pub(crate) const READERS: usize = 2;

/// Limit on the requests that wait for a connection, and on the time that they wait.
const WAITING_MAX: usize = 64;
const WAIT_MAX: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(crate) struct Readers {
    path: PathBuf,
    folder: PathBuf,
    pool: Mutex<Pool>,
    returned: Condvar,
    pub(crate) is_short_of_space: Arc<AtomicBool>,
    pub(crate) findings: Findings,
}

#[derive(Debug, Default)]
struct Pool {
    is_open: bool,
    idle: Vec<Connection>,
    busy: usize,
    waiting: usize,
}

/// Lets others read until it is dropped. No connection may outlive the lock on the file.
#[derive(Debug)]
pub(crate) struct Open(Arc<Readers>);

impl Drop for Open {
    fn drop(&mut self) {
        let mut pool = lock(&self.0.pool);
        pool.is_open = false;
        let waited = self.0.returned.wait_while(pool, |pool| pool.busy > 0);
        waited.unwrap_or_else(PoisonError::into_inner).idle.clear();
    }
}

impl Readers {
    pub(crate) fn new(path: &Path) -> Self {
        Self {
            path: path.to_owned(),
            folder: super::folder_of(path),
            pool: Mutex::default(),
            returned: Condvar::new(),
            is_short_of_space: Arc::default(),
            findings: Findings::default(),
        }
    }

    pub(crate) fn open(self: &Arc<Self>) -> Open {
        lock(&self.pool).is_open = true;
        Open(self.clone())
    }

    /// Runs a query in a transaction. An open transaction keeps the log from being emptied, so `query` must not wait
    /// for a client.
    pub(crate) fn read<T>(
        &self,
        may_refuse: bool,
        query: impl FnOnce(&Connection) -> Result<T, Trouble>,
    ) -> Result<T, Unavailable> {
        let idle = self.borrow(may_refuse)?;
        let mut connection = None;
        let result = idle
            .map_or_else(|| connect_to_read(&self.path), Ok)
            .and_then(|opened| query(&*connection.insert(opened).transaction()?));
        self.findings.note(result.as_ref().err());
        let mut pool = lock(&self.pool);
        pool.idle.extend(connection);
        pool.busy -= 1;
        self.returned.notify_all();
        result.map_err(|trouble| Unavailable::Failed(trouble.to_string()))
    }

    /// Waits for a turn. Returns a connection if one is open already.
    fn borrow(&self, may_refuse: bool) -> Result<Option<Connection>, Unavailable> {
        let mut pool = lock(&self.pool);
        if may_refuse && pool.waiting >= WAITING_MAX {
            return Err(Unavailable::Busy);
        }
        pool.waiting += 1;
        let is_taken = |pool: &mut Pool| pool.is_open && pool.busy == READERS;
        let waited = self.returned.wait_timeout_while(pool, WAIT_MAX, is_taken);
        let (mut pool, waited) = waited.unwrap_or_else(PoisonError::into_inner);
        pool.waiting -= 1;
        if !pool.is_open {
            return Err(Unavailable::Failed(
                "the history file is not open".to_owned(),
            ));
        }
        if waited.timed_out() {
            return Err(Unavailable::Busy);
        }
        pool.busy += 1;
        Ok(pool.idle.pop())
    }

    fn channel<T>(
        &self,
        name: &str,
        query: impl FnOnce(&Channel<'_>) -> Result<T, Trouble>,
    ) -> Result<T, Unavailable> {
        self.read(true, |it| query(&self.rows(it, name)?))
    }

    fn rows<'a>(
        &'a self,
        connection: &'a Connection,
        name: &'a str,
    ) -> Result<Channel<'a>, Trouble> {
        Ok(Channel::open(connection, &self.folder, name)?.reporting_to(&self.findings))
    }

    /// Answers the node's requests until it has ended. Each reader has a thread for this. Requests that
    /// always wait for the disk go to `slow`.
    pub(crate) fn serve(
        &self,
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
            queue.inbox.send(self.answer(fetch, queue));
            if fills_window {
                queue.wait_for_node();
            }
        }
    }

    /// Answers one request of the node.
    pub(crate) fn answer(&self, mut fetch: Fetch, queue: &Queue) -> Input {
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
        if fetch.precedes_copies()
            && queue
                .machine
                .free_space(&self.folder)
                .is_ok_and(|free| free < FREE_MIN)
        {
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
                    .map(|name| Ok((name.clone(), self.rows(connection, name)?)));
                return answer_feed(&channels.collect::<Result<Vec<_>, Trouble>>()?, &fetch, end);
            }
            answer(&self.rows(connection, &fetch.channel)?, &fetch, end)
        };
        let fetched = self.read(false, query).inspect_err(Unavailable::log);
        Input::Fetched(Box::new(
            fetched.unwrap_or_else(|_| Fetched::failed(fetch.id)),
        ))
    }
}

fn connect_to_read(path: &Path) -> Result<Connection, Trouble> {
    let connection = connect(path)?;
    connection.execute_batch("PRAGMA query_only = ON; PRAGMA cache_size = -512")?;
    Ok(connection)
}

impl FileReader for Readers {
    fn scan_back(
        &self,
        channel: &str,
        before: Position,
        floor: u64,
        visit: Visitor<'_>,
    ) -> Result<Vec<u64>, Unavailable> {
        self.channel(channel, |rows| rows.scan_back(before, floor, visit))
    }

    fn find(&self, channel: &str, id: EntryId) -> Result<Found, Unavailable> {
        self.channel(channel, |rows| rows.find(id))
    }

    fn load(&self, channel: &str, messages: &mut [&mut Archived]) -> Result<(), Unavailable> {
        self.channel(channel, |it| {
            messages.iter_mut().try_for_each(|message| it.load(message))
        })
    }

    fn open_payload(&self, channel: &str, id: EntryId) -> Result<Option<Payload>, Unavailable> {
        self.channel(channel, |it| Ok(it.open_payload(id)?.map(Payload::File)))
    }

    fn fetch(&self, fetch: &Fetch, end: Progress) -> Result<Fetched, Unavailable> {
        self.channel(&fetch.channel, |rows| answer(rows, fetch, end))
    }

    fn unseen(&self, channel: &str, ids: &[EntryId]) -> Result<Vec<EntryId>, Unavailable> {
        self.channel(channel, |rows| rows.unseen(ids))
    }

    fn select(
        &self,
        filter: &Filter,
        visit: &mut dyn FnMut(Candidate<'_>),
    ) -> Result<(), Unavailable> {
        self.read(false, |connection| {
            select(connection, &self.folder, filter, visit)
        })
    }

    fn remaining_deleted(&self) -> Result<u64, Unavailable> {
        self.read(false, purge::remaining)
    }

    fn count_messages(&self) -> Result<BTreeMap<String, u64>, Unavailable> {
        self.read(false, super::figures::count_messages)
    }

    fn latest_date(&self, now: u64) -> Result<u64, Unavailable> {
        self.read(false, |connection| {
            dates::latest_archived(connection, now as i64)
        })
    }

    fn stores_payload_of(&self, length: usize) -> bool {
        length <= INLINE_MAX || !self.is_short_of_space.load(Ordering::Relaxed)
    }

    fn has_dropped_payload(&self, channel: &str, id: EntryId, length: usize) -> bool {
        if length <= INLINE_MAX {
            return false;
        }
        match self.read(false, |connection| self.rows(connection, channel)?.find(id)) {
            Ok(Found::Message(message)) => message.stub.is_some_and(|stub| stub.is_expired),
            Ok(_) => !self.stores_payload_of(length),
            Err(_) => true, // The server can't promise anything.
        }
    }
}

/// See [`FileReader::select`].
pub(crate) fn select(
    connection: &Connection,
    folder: &Path,
    filter: &Filter,
    visit: &mut dyn FnMut(Candidate<'_>),
) -> Result<(), Trouble> {
    select_from_window(connection, filter, visit)?;
    match super::exists(connection)? {
        true => select_from_archive(connection, folder, filter, visit),
        false => Ok(()),
    }
}

fn select_from_window(
    connection: &Connection,
    filter: &Filter,
    visit: &mut dyn FnMut(Candidate<'_>),
) -> Result<(), Trouble> {
    let select = "SELECT entry.id, name FROM entry JOIN channel ON channel.id = entry.channel \
                  WHERE name = ifnull(?1, name) AND uid = ifnull(?2, uid) AND (?3 IS NULL OR who = ?3)";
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

fn select_from_archive(
    connection: &Connection,
    folder: &Path,
    filter: &Filter,
    visit: &mut dyn FnMut(Candidate<'_>),
) -> Result<(), Trouble> {
    let mut select =
        connection.prepare("SELECT id, name FROM kept WHERE name = ifnull(?, name)")?;
    let channels = select.query_map([&filter.channel], |row| Ok((row.get(0)?, row.get(1)?)))?;
    let (condition, values) = match filter.id.filter(|_| filter.editor.is_none()) {
        Some(id) => ("server = ? AND seq = ?", [id.server, id.number]),
        None => (
            "ts BETWEEN ? AND ?",
            [filter.since.unwrap_or(0), filter.latest()],
        ),
    };
    let [first, second] = values.map(|value| i64::try_from(value).unwrap_or(i64::MAX));
    let content = filter
        .editor
        .as_ref()
        .map_or("NULL, NULL", |_| "payload, has_file");
    let select = format!(
        "SELECT server, seq, ts, uid, who, sent, {content} FROM archived WHERE channel = ? AND {condition}"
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
            .filter(|_| filter.selects_oldest() && filter.latest() < u64::MAX)
        {
            let newer = "SELECT seq, ts FROM archived INDEXED BY archived_by_id \
                         WHERE channel = ? AND server = ? AND seq < ? AND ts > ? ORDER BY seq LIMIT 1";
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
