//! The frames that a member gets: its replay, the wait for it, and live entries (J2, J3, M1, W1, E1 to E3).

use std::collections::VecDeque;

use mles_sansio::{Frame, Kind};
use serde_json::Value;

use super::channel::{Entry, Source};
use super::frames::quote;
use super::joins::WAIT_MAX;
use super::sessions::Member;
use super::{Conn, Debts, Duty, Monitor, Span, Verdict, require};
use crate::ledger::Violation;
use crate::traffic::split_envelope;

const WAITS: Duty =
    "a joiner gets nothing until its channel is synchronised, for at most 2 s (W1.1)";
const GETS_RECEIPT: Duty = "every message gets a receipt with its number (E3.1)";
const ANSWERS: Duty = "the answer to `sent` follows the token, and is at least that number (E3.2)";

#[derive(Clone, Default)]
pub(super) struct Stream {
    wait: Option<Wait>,
    /// The frames that the current answer must contain.
    expected: VecDeque<Item>,
    /// Whether the member was a newcomer until the current answer.
    was_newcomer: bool,
    /// The number of the member's last message with a receipt.
    accepted: u64,
}

#[derive(Clone)]
struct Wait {
    since: Span,
    may_end: bool,
    /// The history at the join, and all later entries (W1.3).
    entries: Vec<usize>,
}

#[derive(Clone, Copy)]
struct Item {
    content: Content,
    need: Need,
    duty: Duty,
}

#[derive(Clone, Copy, PartialEq)]
enum Content {
    /// The string in this field of the header.
    Echo(&'static str),
    Answer,
    Entry(usize),
}

#[derive(Clone, Copy, PartialEq)]
enum Need {
    Required,
    Optional,
    /// An announcement that the node may omit (J2.9), but then owes before the next message of its uid (J3.10).
    Deferrable,
}

impl Item {
    fn required(content: Content, duty: Duty) -> Self {
        Self {
            content,
            need: Need::Required,
            duty,
        }
    }
}

impl Stream {
    pub(super) fn new(since: Span, entries: Vec<usize>, was_newcomer: bool) -> Self {
        Self {
            wait: Some(Wait {
                since,
                may_end: false,
                entries,
            }),
            was_newcomer,
            ..Self::default()
        }
    }

    pub(super) fn is_waiting(&self) -> bool {
        self.wait.is_some()
    }
}

/// SERVER and NUMBER (E1.5).
fn parse_id(id: &str) -> Option<(&str, u64)> {
    let (server, number) = id.split_once('.')?;
    Some((
        server,
        number.parse().ok().filter(|number| *number < 1 << 53)?,
    ))
}

impl Member {
    fn has_token(&self) -> bool {
        self.header["entries"].is_string()
    }

    /// M1.2, J3.4, E3.1
    fn gets(&self, conn: Conn, entry: &Entry) -> bool {
        entry.source != Source::Join(conn)
            && (entry.source != Source::Member(conn) || self.has_token())
    }

    /// E2.1, V1.2
    fn already_has(&self, entry: &Entry) -> bool {
        let mut ids = self.header["since"]
            .as_str()
            .unwrap_or_default()
            .split(' ')
            .filter_map(parse_id);
        self.header["start"].as_u64() > Some(entry.header.ts)
            || ids.any(|(server, number)| {
                entry.header.origin[..12] == *server && entry.header.seq <= number
            })
    }
}

/// A frame to a member.
struct Delivery<'a> {
    frame: &'a Frame,
    /// Null if it has none.
    envelope: Value,
    payload: &'a [u8],
}

impl Delivery<'_> {
    fn id(&self) -> Option<(&str, u64)> {
        parse_id(self.envelope["at"].as_str()?)
    }

    fn is_receipt(&self) -> bool {
        self.envelope["accepted"].is_u64()
            && self.payload.is_empty()
            && self.frame.kind == Kind::Text
    }

    fn has_id_of(&self, entry: &Entry) -> bool {
        self.id() == Some((&entry.header.origin[..12], entry.header.seq))
    }

    fn resembles(&self, entry: &Entry) -> bool {
        if self.is_receipt() {
            return self.id().is_some() && self.envelope["uid"] == entry.header.uid;
        }
        entry.frame.payload == self.payload && entry.frame.kind == self.frame.kind
    }
}

impl Monitor {
    fn stream(&mut self, conn: Conn) -> &mut Stream {
        &mut self
            .members
            .get_mut(&conn)
            .expect("the connection is a member")
            .stream
    }

    pub(super) fn allow_replays(&mut self, name: &str) {
        let members = self
            .members
            .values_mut()
            .filter(|member| member.channel == name);
        members
            .filter_map(|member| member.stream.wait.as_mut())
            .for_each(|wait| wait.may_end = true);
    }

    /// W1.5
    fn keeps_too_much(&self, name: &str, wait: &Wait) -> bool {
        let entries = wait
            .entries
            .iter()
            .map(|index| &self.channels[name].entries[*index]);
        entries
            .filter(|entry| entry.eviction.is_some())
            .map(Entry::cost)
            .sum::<usize>()
            > self.settings.channel_bytes
    }

    /// J2.9
    fn may_omit(&self, entry: &Entry) -> bool {
        let channel = &self.channels[&entry.header.channel];
        let messages = || {
            channel
                .history
                .iter()
                .map(|index| &channel.entries[*index])
                .filter(|other| !other.is_announcement)
        };
        entry.is_announcement
            && !self.members.values().any(|member| {
                member.uid == entry.header.uid && member.channel == entry.header.channel
            })
            && messages().all(|message| message.header.uid != entry.header.uid)
            && channel
                .entries
                .iter()
                .filter(|other| !other.is_announcement && other.order() > entry.order())
                .count()
                >= self.settings.limit / 2
    }

    fn replay(&self, conn: Conn, has_waited: bool) -> VecDeque<Item> {
        let member = &self.members[&conn];
        let channel = &self.channels[&member.channel];
        let wait = member
            .stream
            .wait
            .as_ref()
            .expect("the replay has not started");
        let mut items = VecDeque::new();
        if member.has_token() {
            items.push_back(Item::required(
                Content::Echo("entries"),
                "a joiner gets its token first, and waits only for an upstream (E1.1, W1.1)",
            ));
            items.extend(
                member.header["sent"]
                    .is_u64()
                    .then(|| Item::required(Content::Answer, ANSWERS)),
            );
        }
        for index in channel.sorted(wait.entries.clone()) {
            let entry = &channel.entries[index];
            let need = if member.already_has(entry) {
                Need::Optional
            } else if self.may_omit(entry) {
                Need::Deferrable
            } else {
                Need::Required
            };
            let duty = match entry.eviction {
                _ if entry.source == Source::Member(conn) => GETS_RECEIPT,
                Some(_) => {
                    "a delayed replay includes what has left the history during the wait (W1.3, W1.4)"
                }
                None if entry.header.uid == member.uid && has_waited => {
                    "a delayed replay includes what other sessions of the uid have sent (W1.4, J2.1)"
                }
                None if entry.is_announcement => {
                    "a replay contains the latest announcement of each uid (J2.1, J2.5, J2.9, J3.7)"
                }
                None if member.header["since"].is_string() => {
                    "a replay contains the history, except for what `since` covers (J2.1, E2.1, M3.3)"
                }
                None => {
                    "a replay contains the newest messages, up to the limits (J2.1, M1.4, M3.3)"
                }
            };
            items.extend(member.gets(conn, entry).then_some(Item {
                content: Content::Entry(index),
                need,
                duty,
            }));
        }
        items.extend(member.header["live"].is_string().then(|| {
            Item::required(
                Content::Echo("live"),
                "the marker follows the replay (J2.7)",
            )
        }));
        items
    }

    pub(super) fn start_replay(&mut self, conn: Conn, has_waited: bool) {
        self.stream(conn).expected = self.replay(conn, has_waited);
        self.stream(conn).wait = None;
    }

    /// `announcement` is that of the entry's uid.
    pub(super) fn deliver(&mut self, name: &str, index: usize, announcement: Option<usize>) {
        let channel = self
            .channels
            .get_mut(name)
            .expect("the channel has an entry");
        let entry = &channel.entries[index];
        let is_owed = channel.omitted.remove(&entry.header.uid)
            && channel.announcement_of(&entry.header.uid).is_some();
        for (conn, member) in &mut self.members {
            if member.channel != name || member.is_lagging {
                continue;
            }
            if let Some(wait) = &mut member.stream.wait {
                wait.entries.push(index);
            } else if member.gets(*conn, entry) {
                if let Some(index) = announcement.filter(|_| {
                    !entry.is_announcement
                        && entry.source == Source::Elsewhere
                        && !member.has_token()
                }) {
                    let need = if is_owed {
                        Need::Required
                    } else {
                        Need::Optional
                    };
                    member.stream.expected.push_back(Item { content: Content::Entry(index), need, duty: "an omitted announcement precedes the next message of its uid (J3.10)" });
                }
                let duty = match entry.source {
                    Source::Member(sender) if sender == *conn => GETS_RECEIPT,
                    Source::Member(_) => {
                        "a member's messages reach all other members, even if they follow its header at once (M1.1, H2.3)"
                    }
                    Source::Join(_) => "a join is announced to all other members at once (J3.3)",
                    Source::Elsewhere => {
                        "a new message from a link is accepted and delivered, however old it is (S1.1, S1.2)"
                    }
                };
                member
                    .stream
                    .expected
                    .push_back(Item::required(Content::Entry(index), duty));
            }
        }
        let mut waits = self
            .members
            .values()
            .filter(|member| member.channel == name)
            .filter_map(|member| member.stream.wait.as_ref());
        if waits.any(|wait| self.keeps_too_much(name, wait)) {
            self.allow_replays(name);
        }
    }

    pub(super) fn check_to_member(&mut self, conn: Conn, frame: &Frame) -> Verdict {
        let member = &self.members[&conn];
        let sent = format!("sent {} on c{conn}", quote(frame));
        require!(
            !member.is_lagging,
            "a lagging member gets nothing more (L2.4)",
            "{sent}."
        );
        let (envelope, payload) = if member.has_token() {
            split_envelope(&frame.payload)
        } else {
            (None, &frame.payload[..])
        };
        let delivery = Delivery {
            frame,
            envelope: envelope.unwrap_or_default(),
            payload,
        };
        let is_extension = delivery.envelope.as_object().is_some_and(|fields| {
            payload.is_empty() && !fields.contains_key("at") && !fields.contains_key("accepted")
        });
        if is_extension || self.has_unknown_dates {
            return Ok(());
        }
        if let Some(wait) = &member.stream.wait {
            require!(
                wait.may_end || self.now.may_be_after(wait.since, WAIT_MAX / 2),
                WAITS,
                "{sent} without waiting for its upstream."
            );
            self.start_replay(conn, true);
        }
        let expected = &self.members[&conn].stream.expected;
        let Some(position) = expected
            .iter()
            .position(|item| self.matches(conn, *item, &delivery))
        else {
            return Err(Violation::new(
                self.duty_not_to_send(conn, &delivery),
                format!("{sent}."),
            ));
        };
        let content = expected[position].content;
        self.skip(conn, position, &format!("{sent}, but not first"))?;
        self.stream(conn).expected.pop_front();
        let accepted = delivery.envelope["accepted"].as_u64();
        match content {
            Content::Entry(index) if !delivery.envelope.is_null() => {
                self.check_envelope(conn, index, &delivery, &sent)?
            }
            Content::Answer => {
                require!(
                    accepted >= self.members[&conn].header["sent"].as_u64(),
                    ANSWERS,
                    "{sent}."
                );
                self.stream(conn).accepted = accepted.unwrap_or(0);
            }
            Content::Entry(_) | Content::Echo(_) => {}
        }
        Ok(())
    }

    fn matches(&self, conn: Conn, item: Item, delivery: &Delivery) -> bool {
        let member = &self.members[&conn];
        let channel = &self.channels[&member.channel];
        match item.content {
            Content::Echo(field) => {
                member.header[field].as_str().map(Frame::from).as_ref() == Some(delivery.frame)
            }
            Content::Answer => delivery.is_receipt() && delivery.id().is_none(),
            Content::Entry(index) => {
                let entry = &channel.entries[index];
                let has_open_id = !channel.has_shown_seq
                    && entry.source != Source::Elsewhere
                    && delivery
                        .id()
                        .is_some_and(|(server, _)| entry.header.origin[..12] == *server);
                delivery.resembles(entry)
                    && (!member.has_token() || has_open_id || delivery.has_id_of(entry))
            }
        }
    }

    fn check_envelope(
        &mut self,
        conn: Conn,
        index: usize,
        delivery: &Delivery,
        sent: &str,
    ) -> Verdict {
        let name = self.members[&conn].channel.clone();
        let Entry { header, source, .. } = self.channels[&name].entries[index].clone();
        let ts = delivery.envelope["ts"].as_u64();
        require!(
            delivery.envelope["uid"] == header.uid && ts.is_some(),
            "an envelope contains the entry's uid and time (E1.4)",
            "{sent}."
        );
        if let Some((_, number)) = delivery.id().filter(|_| source != Source::Elsewhere) {
            require!(
                self.channel(&name).learn_seq(header.seq, number),
                "no number is assigned twice on a channel (M3.11, S2.3, E1.6)",
                "{sent}."
            );
        }
        if source == Source::Member(conn) {
            let number = self.stream(conn).accepted.saturating_add(1);
            require!(
                delivery.is_receipt() && delivery.envelope["accepted"] == number,
                GETS_RECEIPT,
                "{sent} instead of receipt {number}."
            );
            self.stream(conn).accepted = number;
        }
        self.channel(&name).learn_ts(index, ts.unwrap_or(0))
    }

    /// Explains a frame that the member was not to get.
    fn duty_not_to_send(&self, conn: Conn, delivery: &Delivery) -> Duty {
        let member = &self.members[&conn];
        let entries = &self.channels[&member.channel].entries;
        if member.header["live"]
            .as_str()
            .is_some_and(|marker| delivery.payload == marker.as_bytes())
        {
            return "a member gets one replay and one marker (J2.3, J2.7)";
        }
        if member.has_token() && delivery.envelope.is_null() {
            return "a client that uses entries gets an envelope with each frame (E1.3, E1.9)";
        }
        if let Some(duty) = self
            .duty_to_drop(delivery.payload)
            .filter(|_| !delivery.is_receipt())
        {
            return duty;
        }
        let mut alike = entries
            .iter()
            .rev()
            .filter(|entry| delivery.resembles(entry))
            .peekable();
        if alike.peek().is_none() {
            return if delivery.payload.starts_with(b"{") {
                "an announcement is a text in the canonical form, without `auth` (J3.1, J3.2, A3.1)"
            } else {
                "a message keeps its channel, type and payload (M1.1, M1.8, J2.2)"
            };
        }
        let alike =
            Vec::from_iter(alike.filter(|entry| !member.has_token() || delivery.has_id_of(entry)));
        let eviction = alike.iter().find_map(|entry| entry.eviction);
        match alike.first().map(|entry| entry.source) {
            None => "an id consists of the entry's origin and number (E1.5, M3.11, S1.4)",
            Some(Source::Member(own)) if own == conn => {
                "a message does not return to its sender (M1.2, W1.4)"
            }
            Some(Source::Join(own)) if own == conn && eviction.is_none() => {
                "a joiner does not get its own announcement (J2.5, J3.4, W1.4)"
            }
            Some(Source::Join(own)) if own == conn => {
                "a joiner gets only the previous announcement of its uid (J2.5, J3.4, J3.6, W1.4)"
            }
            Some(_) => eviction.unwrap_or("a member gets each entry once (J2.3)"),
        }
    }

    /// The node has left out the first items of a stream.
    fn skip(&mut self, conn: Conn, count: usize, evidence: &str) -> Verdict {
        let name = self.members[&conn].channel.clone();
        for item in Vec::from_iter(self.stream(conn).expected.drain(..count)) {
            let mut duty = item.duty;
            let missing = match item.content {
                Content::Echo(field) => format!("the string from `{field}`"),
                Content::Answer => "the answer".to_owned(),
                Content::Entry(index) => {
                    let entry = self.channels[&name].entries[index].clone();
                    if item.need == Need::Deferrable && !self.members[&conn].has_token() {
                        self.channel(&name).omitted.insert(entry.header.uid);
                    }
                    let comes_later = |(own, frame): &(Conn, Frame)| {
                        *own == conn && split_envelope(&frame.payload).1 == entry.frame.payload
                    };
                    if !entry.frame.payload.is_empty() && self.answer.frames.iter().any(comes_later)
                    {
                        duty = "a replay is in history order, and precedes the marker (J2.1, M3.1, M3.2, J2.7)";
                    }
                    quote(&entry.frame)
                }
            };
            require!(item.need != Need::Required, duty, "{evidence} {missing}.");
        }
        Ok(())
    }

    /// At the end of an answer, all members must have their frames.
    pub(super) fn check_streams(&mut self) -> Verdict {
        let has_new_heir = self
            .members
            .values()
            .any(|member| member.stream.was_newcomer);
        for conn in Vec::from_iter(self.members.keys().copied()) {
            self.stream(conn).was_newcomer = false;
            let count = self.stream(conn).expected.len();
            if count == 0 || self.has_unknown_dates {
                continue;
            }
            let mut verdict = self.skip(conn, count, &format!("did not send c{conn}"));
            if let Err(violation) = &mut verdict
                && has_new_heir
                && self.answer.frames.is_empty()
            {
                violation.property =
                    "a newcomer joins as soon as the incumbent has gone (J1.5, J1.6)";
            }
            verdict?;
        }
        Ok(())
    }

    pub(super) fn debts_of_wait(&self, conn: Conn, debts: &mut Debts) {
        let member = &self.members[&conn];
        let Some(wait) = member
            .stream
            .wait
            .as_ref()
            .filter(|_| !self.has_unknown_dates)
        else {
            return;
        };
        let duty = if self.is_synchronised(&member.channel) {
            "the wait for a replay ends with `done`, a refusal or the loss of the upstream (W1.2)"
        } else if self.now.ends_after(wait.since, WAIT_MAX) {
            WAITS
        } else if self.keeps_too_much(&member.channel, wait) {
            "the wait for a replay ends if its entries exceed the channel byte limit (W1.5)"
        } else {
            return;
        };
        // The end of the wait is invisible if the replay is empty.
        if self
            .replay(conn, true)
            .iter()
            .any(|item| item.need == Need::Required)
        {
            debts.add(duty, format!("sent the replay on c{conn}"));
        }
    }
}
