//! Compares a frame to a member with the frames that the member is owed.

use mles_sansio::{Frame, Kind};
use serde_json::Value;

use super::{ANSWERS, Content, GETS_RECEIPT, Item, WAITS, parse_id};
use crate::duties::channel::{Entry, Source};
use crate::duties::frames::quote;
use crate::duties::{Conn, Duty, Monitor, Verdict, require};
use crate::ledger::Violation;
use crate::traffic::split_envelope;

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
    pub(in crate::duties) fn check_to_member(&mut self, conn: Conn, frame: &Frame) -> Verdict {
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
                wait.may_be_over(self.now),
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
}
