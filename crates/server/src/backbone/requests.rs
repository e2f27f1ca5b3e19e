//! The adapter's requests as commands, and the engine's answers as events.
//!
//! A channel has four keys, which `add.lua` describes: `{mles:NAME}:state`, `:log`, `:uids` and `:sent`. Its entries are
//! published on the topic `{mles:NAME}:DATABASE`, each after its `sent` on `:DATABASE:sent`. The braces would keep them
//! together in a cluster. What servers have stored must stay readable, and servers without `sent` use the same database, so
//! none of this may change. [`history`] describes the further keys and topics for deletions and losses.

use std::collections::{BTreeMap, VecDeque};
use std::slice;
use std::time::Instant;

use mles_backbone::{Action, Event, Snapshot};
use mles_sansio::access::ReservedName;
use mles_sansio::{Entry, EntryId, Name, NodeId};

use crate::backbone::entry;
use crate::backbone::greeting::{Greeting, IDENTITY, identity};
use crate::backbone::resp::{Value, request};
use history::LOST_TOPIC;

pub(crate) mod history;
pub(crate) mod names;
mod publications;

/// The scripts, each after the functions that it needs. [`Greeting::scripts`] has their hashes.
pub(crate) const SCRIPTS: [&str; 8] = [
    concat!(include_str!("losses.lua"), include_str!("add.lua")),
    concat!(include_str!("losses.lua"), include_str!("read.lua")),
    include_str!("check.lua"),
    include_str!("counter.lua"),
    concat!(include_str!("losses.lua"), include_str!("report.lua")),
    include_str!("delete.lua"),
    include_str!("deletions.lua"),
    include_str!("channels.lua"),
];

/// Positions in [`SCRIPTS`].
pub(crate) const ADD: usize = 0;
const READ: usize = 1;
pub(crate) const CHECK: usize = 2;
const COUNTER: usize = 3;
const REPORT: usize = 4;
const DELETE: usize = 5;
pub(crate) const DELETIONS: usize = 6;
const CHANNELS: usize = 7;

/// The keys of a channel, as the scripts get them. The last one is left out if the user may not use it.
const KEYS: [&str; 5] = ["state", "log", "uids", "sent", "lost"];

/// What the topic for `sent` has after the name of the channel's topic, as in `add.lua`.
const SENT_TOPIC: &str = ":sent";

/// What the engine keeps of a channel, as `add.lua` gets it: entries (M3.3, J3.7), bytes of them (M3.6), origins (S2.2),
/// and seconds after which it deletes a channel that no server has joined (L1.3).
pub(crate) type Limits = [u64; 4];

/// The requests of one connection that are not answered yet.
#[derive(Debug)]
pub(crate) struct Requests {
    pub(crate) greeting: Greeting,
    limits: [Vec<u8>; 4],
    /// The same for personal channels (Y3.4).
    personal_limits: [Vec<u8>; 4],
    topic_end: String,
    /// Entries that [`Requests::finish_batch`] will request to add.
    batch: Option<Batch>,
    awaited: VecDeque<(Instant, Awaited)>,
    /// Bytes of the entries to add among them.
    adding: usize,
    /// Answers to the parts of a check.
    counts: Vec<(Name, u64)>,
    reports: Vec<(Name, u64)>,
    deletions: u64,
    /// The first parts of a published entry or deletion.
    parts: Vec<u8>,
    /// What was published before the next entry.
    sent: BTreeMap<EntryId, entry::Extras>,
    /// Awaited snapshots.
    reads: usize,
    /// Bytes of the largest snapshot so far.
    largest: usize,
}

/// Entries for one channel. One script adds many in a third of the time that single ones take.
#[derive(Debug)]
struct Batch {
    channel: Name,
    entries: usize,
    /// Bytes of the arguments for the entries.
    bytes: usize,
    command: Command,
}

/// A command with its arguments.
type Command = Vec<Vec<u8>>;

#[derive(Debug)]
enum Awaited {
    /// After adding entries with this many bytes.
    Count(usize),
    Snapshot(Name),
    Counts(Vec<Name>),
    Deletions,
    DeletionCount,
    Channels,
    /// The highest counter of all servers.
    Counter,
    /// The last part of a check.
    Identity,
}

fn is_personal(channel: &str) -> bool {
    ReservedName::of(channel) == Some(ReservedName::Personal)
}

impl Requests {
    /// For a connection to this database.
    pub(crate) fn new(greeting: Greeting, limits: Limits, database: u32) -> Self {
        let [entries, bytes, origins, expiry] = limits;
        let personal_limits = [
            entries.min(ReservedName::PERSONAL_MESSAGES as u64),
            bytes.min(ReservedName::PERSONAL_BYTES),
            origins,
            expiry.saturating_add(ReservedName::PERSONAL_EXTRA_TIME.as_secs()),
        ];
        Self {
            greeting,
            personal_limits: personal_limits.map(|limit| limit.to_string().into()),
            limits: limits.map(|limit| limit.to_string().into()),
            topic_end: format!("}}:{database}"),
            batch: None,
            awaited: VecDeque::new(),
            adding: 0,
            counts: Vec::new(),
            reports: Vec::new(),
            deletions: 0,
            parts: Vec::new(),
            sent: BTreeMap::new(),
            reads: 0,
            largest: READS_MAX / 8,
        }
    }

    /// Whether there may be more requests. Otherwise the engine could close the connection, because too many answers
    /// wait for it.
    pub(crate) fn has_room(&self) -> bool {
        self.awaited.len() < AWAITED_MAX
            && self.adding < ADDING_MAX
            && self.reads <= READS_MAX / self.largest
    }

    /// The time of the oldest request.
    pub(crate) fn oldest(&self) -> Option<Instant> {
        self.awaited.front().map(|(at, _)| *at)
    }

    /// Appends the commands for an action of the adapter, if it is for the engine. Entries to add may wait for
    /// [`Requests::finish_batch`].
    pub(crate) fn send(&mut self, action: &Action, out: &mut Vec<u8>) {
        if !matches!(action, Action::Add { .. }) {
            self.finish_batch(out);
        }
        match action {
            Action::ReadDeletions => self.read_deletions(out),
            Action::Delete(it) => self.delete(&it.channel, &[it.range], Some(it), out),
            Action::Erase { channel, ranges } => self.delete(channel, ranges, None, out),
            Action::Report {
                channel,
                by,
                losses,
            } => self.report(channel, *by, losses, out),
            Action::ListChannels { cursor } => self.list_channels(*cursor, out),
            Action::IgnoreChannels => self.ignore_channels(out),
            Action::ShareCounter(counter) => {
                let mut command = self.script_with_keys(COUNTER, vec![COUNTER_KEY.into()]);
                command.push(entry::number(*counter).into());
                self.ask(&command, Awaited::Counter, out);
            }
            Action::Add {
                channel,
                entry,
                announces,
                sent,
                date,
            } => self.add(channel, entry, *announces, (*sent, *date), out),
            // The answers to these two are pushes.
            Action::Subscribe { channel } => self.name_topics("SSUBSCRIBE", channel, out),
            Action::Unsubscribe { channel } => self.name_topics("SUNSUBSCRIBE", channel, out),
            Action::Read { channel, have } => {
                let mut command = self.script(READ, slice::from_ref(channel));
                for (origin, seq) in have {
                    command.extend([origin.to_string().into(), entry::number(*seq).into()]);
                }
                self.reads += 1;
                self.ask(&command, Awaited::Snapshot(channel.clone()), out);
            }
            Action::Check { channels } => {
                // A script renews the expiry of its channels, so they must have the same one.
                let (personal, others): (Vec<_>, Vec<_>) =
                    channels.iter().cloned().partition(|it| is_personal(it));
                for part in others.chunks(CHECK_MAX).chain(personal.chunks(CHECK_MAX)) {
                    let mut command = self.script(CHECK, part);
                    command.push(self.limits_of(&part[0])[3].clone());
                    command.push(self.key_names().len().to_string().into());
                    self.ask(&command, Awaited::Counts(part.to_vec()), out);
                }
                if self.has_history() {
                    self.ask_deletions("count", Awaited::DeletionCount, out);
                }
                self.ask(IDENTITY, Awaited::Identity, out);
            }
            Action::Send(_) | Action::Pong | Action::Close(_) => {}
        }
    }

    fn add(
        &mut self,
        channel: &Name,
        entry: &Entry,
        announces: bool,
        (sent, date): entry::Extras,
        out: &mut Vec<u8>,
    ) {
        let is_open = |batch: &Batch| {
            batch.channel == *channel && batch.entries < BATCH_ENTRIES && batch.bytes < BATCH_BYTES
        };
        if !self.batch.as_ref().is_some_and(is_open) {
            self.finish_batch(out);
        }
        let mut batch = self.batch.take().unwrap_or_else(|| self.new_batch(channel));
        let stored = [entry::head(entry).as_bytes(), &entry.frame.payload].concat();
        let uid = if announces { &*entry.uid } else { "" };
        batch.entries += 1;
        // The dates of frequent joins would push those of messages out of the list.
        let sent = entry::sent_element(entry, (sent, date.filter(|_| !announces)));
        batch.bytes += stored.len() + uid.len() + sent.len();
        batch.command.extend([stored, uid.into(), sent.into()]);
        self.batch = Some(batch);
    }

    fn limits_of(&self, channel: &str) -> &[Vec<u8>; 4] {
        match is_personal(channel) {
            true => &self.personal_limits,
            false => &self.limits,
        }
    }

    fn new_batch(&self, channel: &Name) -> Batch {
        let mut keys = self.keys(slice::from_ref(channel));
        keys.extend(self.has_list().then(|| names::LIST_KEY.into()));
        let mut command = self.script_with_keys(ADD, keys);
        command.push(self.topic(channel).into());
        command.extend_from_slice(self.limits_of(channel));
        Batch {
            channel: channel.clone(),
            entries: 0,
            bytes: 0,
            command,
        }
    }

    /// Appends the command that adds the waiting entries.
    pub(crate) fn finish_batch(&mut self, out: &mut Vec<u8>) {
        if let Some(batch) = self.batch.take() {
            self.adding += batch.bytes;
            self.ask(&batch.command, Awaited::Count(batch.bytes), out);
        }
    }

    /// The command that runs one of [`SCRIPTS`] with the keys of each channel. The script's own arguments follow.
    fn script(&self, script: usize, channels: &[Name]) -> Command {
        self.script_with_keys(script, self.keys(channels))
    }

    fn script_with_keys(&self, script: usize, keys: Vec<Vec<u8>>) -> Command {
        let count = keys.len().to_string();
        let start = ["EVALSHA", &self.greeting.scripts[script], &count];
        start.into_iter().map(Vec::from).chain(keys).collect()
    }

    fn keys(&self, channels: &[Name]) -> Vec<Vec<u8>> {
        let mut keys = Vec::new();
        for channel in channels {
            let name = |key| format!("{{mles:{channel}}}:{key}").into();
            keys.extend(self.key_names().iter().map(name));
        }
        keys
    }

    fn key_names(&self) -> &'static [&'static str] {
        if self.has_history() {
            &KEYS
        } else {
            &KEYS[..4]
        }
    }

    fn has_history(&self) -> bool {
        self.greeting.without_history.is_none()
    }

    /// Appends a command that has an answer.
    fn ask(&mut self, command: &[impl AsRef<[u8]>], answer: Awaited, out: &mut Vec<u8>) {
        request(out, command);
        self.awaited.push_back((Instant::now(), answer));
    }

    /// Appends a command for all topics of a channel.
    fn name_topics(&self, command: &str, channel: &Name, out: &mut Vec<u8>) {
        let topic = self.topic(channel);
        let ends = ["", SENT_TOPIC]
            .into_iter()
            .chain(self.has_history().then_some(LOST_TOPIC));
        let mut command = vec![command.to_owned()];
        command.extend(ends.map(|end| format!("{topic}{end}")));
        request(out, &command);
    }

    fn topic(&self, channel: &str) -> String {
        format!("{{mles:{channel}{}", self.topic_end)
    }

    /// Converts an answer or a published message.
    ///
    /// # Errors
    /// The engine can't be relied on any more; one line that says what to do.
    pub(crate) fn receive(&mut self, value: Value) -> Result<Option<Event>, String> {
        if let Value::Push(push) = &value {
            return self.published(push);
        }
        if let Value::Error(error) = &value {
            return Err(crate::backbone::advice::explain(error));
        }
        let (_, awaited) = self.awaited.pop_front().ok_or(STRANGE)?;
        match (awaited, value) {
            (Awaited::Count(bytes), _) => {
                self.adding -= bytes;
                Ok(None)
            }
            (Awaited::Counter, value) => Ok(value.text().parse().ok().map(Event::Counter)),
            (Awaited::Snapshot(channel), Value::List(parts)) => {
                self.reads -= 1;
                let [parts @ .., Value::List(losses)] = &parts[..] else {
                    return Err(STRANGE.to_owned());
                };
                let losses = history::parse_losses(&channel, losses).ok_or(STRANGE)?;
                let (snapshot, size) = snapshot(parts).ok_or(STRANGE)?;
                self.largest = self.largest.max(size).min(READS_MAX);
                Ok(Some(Event::Read {
                    channel,
                    snapshot,
                    losses,
                }))
            }
            (Awaited::Counts(channels), Value::List(counts)) => {
                for (channel, pair) in channels.into_iter().zip(counts.chunks_exact(2)) {
                    self.counts.push((channel.clone(), pair[0].number()));
                    self.reports.push((channel, pair[1].number()));
                }
                Ok(None)
            }
            (Awaited::Deletions, Value::List(parts)) => {
                let (count, log) = history::parse_log(&parts).ok_or(STRANGE)?;
                Ok(Some(Event::Deletions { count, log }))
            }
            (Awaited::DeletionCount, Value::List(parts)) => {
                (self.deletions, _) = history::parse_log(&parts).ok_or(STRANGE)?;
                Ok(None)
            }
            (Awaited::Channels, Value::List(parts)) => {
                Ok(Some(names::parse_list(&parts).ok_or(STRANGE)?))
            }
            (Awaited::Identity, value) if identity(&value.text()) == self.greeting.identity => {
                Ok(Some(Event::Checked {
                    counts: std::mem::take(&mut self.counts),
                    reports: std::mem::take(&mut self.reports),
                    deletions: self.deletions,
                }))
            }
            (Awaited::Identity, _) => Err(FAILOVER.to_owned()),
            (
                Awaited::Snapshot(_)
                | Awaited::Counts(_)
                | Awaited::Deletions
                | Awaited::DeletionCount
                | Awaited::Channels,
                _,
            ) => Err(STRANGE.to_owned()),
        }
    }
}

/// The answer of `read.lua`, and its size.
fn snapshot(parts: &[Value]) -> Option<(Snapshot, usize)> {
    let [Value::List(state), Value::List(log), Value::List(elements)] = parts else {
        return None;
    };
    let mut snapshot = Snapshot::default();
    for field in state.chunks_exact(2) {
        let (name, value) = (field[0].text(), field[1].text());
        if name == "count" {
            snapshot.count = value.parse().ok()?;
        } else if name.len() == 32 {
            let origin = u128::from_str_radix(&name, 16).ok()?;
            snapshot
                .have
                .push((NodeId(origin), value.get(16..)?.parse().ok()?));
        }
    }
    let mut size = 0;
    for stored in log {
        let Value::Bytes(stored) = stored else {
            return None;
        };
        size += stored.len();
        snapshot.entries.push(entry::parse(stored.clone())?);
    }
    for element in elements.iter().map(Value::text) {
        size += element.len();
        if let Some((id, (sent, date))) = entry::parse_sent_element(element.as_bytes()) {
            snapshot.sent.extend(sent.map(|sent| (id, sent)));
            snapshot.dates.extend(date.map(|date| (id, date)));
        }
    }
    snapshot.have.sort_unstable();
    // Messages come first, then announcements.
    snapshot.entries.sort_by_key(Entry::order);
    Some((snapshot, size))
}

const COUNTER_KEY: &str = "mles:counter";

/// Entries that one script adds at most: it keeps the engine from other work for less than a millisecond.
const BATCH_ENTRIES: usize = 64;

/// Size at which a batch is complete, in bytes.
const BATCH_BYTES: usize = 64 << 10;

/// Requests that may be unanswered.
const AWAITED_MAX: usize = 4096;

/// Bytes of entries that may be unanswered. The engine sends them back to all servers.
const ADDING_MAX: usize = 1 << 20;

/// Bytes of snapshots that may be unanswered. By default, an engine closes connections with 32 MB.
const READS_MAX: usize = 4 << 20;

/// Channels to check with one script, which keeps the engine from other work.
const CHECK_MAX: usize = 500;

const STRANGE: &str = "it has an answer or an entry that this version does not know: update this server, or give another database";

const FAILOVER: &str = "another process is the primary now: this server connects again";
