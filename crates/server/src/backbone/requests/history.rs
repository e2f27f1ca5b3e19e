//! Commands and answers for deletions and losses.
//!
//! The deletion log is the key `mles:deletions`, which `deletions.lua` describes. New records are published on the topic
//! `{mles:}:DATABASE:deletions`. A channel's losses are its key `:lost`, which `losses.lua` describes, and those that a
//! node reports are published on its topic `:DATABASE:lost`. Older servers use none of these.

use std::slice;

use mles_backbone::{Event, LOG_BYTES, Losses, cost};
use mles_sansio::history::{Deletion, IdRange, Loss};
use mles_sansio::{Name, NodeId};

use super::{Awaited, DELETE, DELETIONS, REPORT, Requests};
use crate::backbone::entry;
use crate::backbone::resp::{Value, request};

/// The key of the deletion log.
pub(crate) const LOG_KEY: &str = "mles:deletions";

/// The end of the topic for deletions. Its start is that of a channel with an empty name.
pub(crate) const DELETIONS_TOPIC: &str = ":deletions";

/// What the topic for losses has after the name of the channel's topic.
pub(crate) const LOST_TOPIC: &str = ":lost";

impl Requests {
    /// Subscribes first, so that no record is missed between the two commands.
    pub(super) fn read_deletions(&mut self, out: &mut Vec<u8>) {
        request(out, &["SSUBSCRIBE", &self.deletions_topic()]);
        self.ask_deletions("records", Awaited::Deletions, out);
    }

    /// `part` is the argument of `deletions.lua`.
    pub(super) fn ask_deletions(&mut self, part: &str, answer: Awaited, out: &mut Vec<u8>) {
        let script = self.greeting.scripts[DELETIONS].clone();
        self.ask(&["EVALSHA", &script, "1", LOG_KEY, part], answer, out);
    }

    /// Removes the entries in these ranges, and stores the record if there is one.
    pub(super) fn delete(
        &mut self,
        channel: &Name,
        ranges: &[IdRange],
        record: Option<&Deletion>,
        out: &mut Vec<u8>,
    ) {
        let keys = self.keys(slice::from_ref(channel));
        let mut command = self.script_with_keys(DELETE, [keys, vec![LOG_KEY.into()]].concat());
        let arguments = [
            record.map_or(String::new(), |it| format!("{} {it}", cost(it))),
            record.map_or(0, |it| it.ts).to_string(),
            self.deletions_topic(),
            LOG_BYTES.to_string(),
        ];
        let ranges = ranges.iter().flat_map(|it| {
            let server = format!("{:012x}", it.server);
            [server, it.low.to_string(), it.high.to_string()]
        });
        command.extend(arguments.into_iter().chain(ranges).map(Vec::from));
        self.write(&command, out);
    }

    pub(super) fn report(
        &mut self,
        channel: &Name,
        by: NodeId,
        losses: &[Loss],
        out: &mut Vec<u8>,
    ) {
        let mut command = self.script(REPORT, slice::from_ref(channel));
        command.push((self.topic(channel) + LOST_TOPIC).into());
        command.extend_from_slice(&self.limits_of(channel)[2..]);
        command.push(by.to_string().into());
        let position = |it: &Loss| entry::position(it.ts, it.origin, it.seq).into();
        command.extend(losses.iter().map(position));
        self.write(&command, out);
    }

    /// Appends a command whose size counts as that of entries to add.
    fn write(&mut self, command: &[Vec<u8>], out: &mut Vec<u8>) {
        let bytes = command.iter().map(Vec::len).sum();
        self.adding += bytes;
        self.ask(command, Awaited::Count(bytes), out);
    }

    fn deletions_topic(&self) -> String {
        self.topic("") + DELETIONS_TOPIC
    }
}

/// Parses the answer of `deletions.lua`.
pub(crate) fn parse_log(parts: &[Value]) -> Option<(u64, Vec<Deletion>)> {
    let [count, Value::List(records)] = parts else {
        return None;
    };
    let records = records.iter().map(|it| parse_record(it.text().as_bytes()));
    Some((count.number(), records.collect::<Option<_>>()?))
}

/// Parses a stored or published record.
pub(crate) fn parse_record(record: &[u8]) -> Option<Deletion> {
    let (_cost, json) = std::str::from_utf8(record).ok()?.split_once(' ')?;
    Deletion::parse(json)
}

/// Parses what `report.lua` publishes after the count.
pub(crate) fn parse_report(channel: &Name, count: u64, report: &[u8]) -> Option<Event> {
    let (by, position) = report.split_at_checked(32)?;
    let by = NodeId(u128::from_str_radix(std::str::from_utf8(by).ok()?, 16).ok()?);
    let loss = parse_loss(channel, position)?;
    Some(Event::Reported { count, by, loss })
}

/// Parses the losses in the answer of `read.lua`.
pub(crate) fn parse_losses(channel: &Name, parts: &[Value]) -> Option<Losses> {
    let [Value::Bytes(recorded), Value::Bytes(untracked), reports] = parts else {
        return None;
    };
    let list = |positions: &[u8]| {
        let positions = positions.chunks(entry::POSITION_LEN);
        let list = positions.map(|position| parse_loss(channel, position));
        let mut list = list.collect::<Option<Vec<_>>>()?;
        list.sort_by_key(|loss| loss.origin);
        Some(list)
    };
    let mut losses = Losses::default();
    (losses.recorded, losses.untracked) = (list(recorded)?, list(untracked)?);
    losses.reports = reports.number();
    Some(losses)
}

fn parse_loss(channel: &Name, position: &[u8]) -> Option<Loss> {
    let (ts, origin, seq) = entry::parse_position(position)?;
    Some(Loss::new(channel.clone(), origin, seq, ts))
}
