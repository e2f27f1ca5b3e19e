//! The moves of the scripted clients.

use mles_sansio::{ConnId, Event, Fault, Frame, Key, Role, auth};
use serde_json::{Value, json};

use super::{KEY, Run};
use crate::duties::Verdict;
use crate::duties::frames::announcement;

pub(super) const NAMES: [&str; 6] = ["ann", "bob", "cy", "dee", "Ann", "é/\"\\\t\u{1f}"];

fn hash(uid: &str, channel: &str, key: &str) -> u64 {
    auth::hash(uid, channel, Key::new(key.as_bytes()).as_ref())
}

impl Run {
    fn header(&mut self, uid: &str, channel: &str) -> Value {
        let hash = hash(uid, channel, KEY);
        let auth = if self.one_in(4) {
            format!("{hash:X}")
        } else {
            format!("{hash:016x}")
        };
        json!({ "uid": uid, "channel": channel, "auth": auth })
    }

    pub(super) fn join_client(&mut self) -> Verdict {
        // If two newcomers joined in one answer, the order of their messages would be free.
        if !self.monitor.newcomers.is_empty() {
            self.pass(501)?;
        }
        let uid = self.pick(&NAMES);
        let channel = self.pick_channel();
        let mut header = self.header(uid, channel);
        let conn = self.open(Role::Accepted)?;
        if self.setup.features.marks_live && !self.one_in(4) {
            header["live"] = json!("marker");
        }
        if self.setup.features.has_entries && self.one_in(3) {
            header["entries"] = json!(format!("token{conn}"));
            header["sent"] = json!(self.pick(&[0, 7]));
            let known = self
                .monitor
                .channels
                .get(channel)
                .filter(|known| known.has_shown_seq);
            let entries = known.iter().flat_map(|known| &known.entries);
            let ids = entries
                .map(|entry| format!("{:.12}.{}", entry.header.origin, entry.header.seq))
                .collect();
            if let Some(id) = self.choose(ids).filter(|_| self.one_in(2)) {
                header["since"] = json!(id);
            }
        }
        match self.rng.u8(..30) {
            0 if self.is_strict() => return Ok(()), // H3.1
            1 => header["peer"] = json!(false),
            2 => return self.send(conn, padded(&header, 4096)),
            _ => {}
        }
        self.send_json(conn, header)
    }

    pub(super) fn send_from_client(&mut self) -> Verdict {
        // A client with `sent` waits for the answer (E4.2).
        let members = self
            .monitor
            .members
            .iter()
            .map(|(conn, member)| (*conn, &member.header, member.stream.is_waiting()));
        let newcomers = self
            .monitor
            .newcomers
            .iter()
            .map(|(conn, newcomer)| (*conn, &newcomer.header, true));
        let senders = members
            .chain(newcomers)
            .filter(|(_, header, waits)| !waits || header["sent"].is_null());
        let Some(conn) = self.choose(senders.map(|(conn, ..)| conn).collect()) else {
            return Ok(());
        };
        for _ in 0..self.pick(&[1, 1, 1, 4]) {
            let own = self
                .monitor
                .members
                .get(&conn)
                .map(|member| announcement(&member.uid, &member.channel));
            let frame = match (own, self.rng.u8(..30)) {
                (Some(own), 0) => own,                        // J3.8
                (Some(own), 1) => Frame::binary(own.payload), // J3.9
                _ => self.payload(),
            };
            self.send(conn, frame)?;
        }
        Ok(())
    }

    pub(super) fn send_bad_header(&mut self) -> Verdict {
        let uid = self.pick(&NAMES);
        let channel = self.pick_channel();
        let [good, empty, with_nul] = [uid, "", "a\0"].map(|uid| self.header(uid, channel));
        let text = good.to_string();
        let plain = |fields: Value| Frame::text(fields.to_string());
        let with = |field: &str, value| {
            let mut header = good.clone();
            header[field] = value;
            plain(header)
        };
        let (frame, code, duty) = self.pick(&[
            (
                Frame::binary(text.clone()),
                4000,
                "a binary header is refused (H1.1, H1.12)",
            ),
            (
                Frame::text(format!("{text}x")),
                4000,
                "a header that is not one JSON object is refused (H1.2, H1.12)",
            ),
            (
                with("uid", json!(7)),
                4000,
                "a header needs two names (H1.3, H1.12)",
            ),
            (plain(empty), 4000, "an empty name is refused (H1.4, H1.12)"),
            (
                with("auth", Value::Null),
                4000,
                "`auth` must be a string (H1.5, H1.12)",
            ),
            (
                with("peer", json!(1)),
                4000,
                "`peer` must be a boolean (H4.2, H1.12)",
            ),
            (
                Frame::text(text.replacen('{', r#"{"a":1,"a":1,"#, 1)),
                4000,
                "a repeated field is refused (H1.8, H1.12)",
            ),
            (
                plain(with_nul),
                4000,
                "a name with U+0000 is refused (H1.9, H1.12)",
            ),
            (
                padded(&good, 4097),
                4000,
                "a header has at most 4096 bytes (H2.1, H1.12)",
            ),
            (
                with("peer", json!(0)),
                4000,
                "`peer` must be a boolean (H4.2, H1.12)",
            ),
            (
                with("auth", json!("")),
                4001,
                "a malformed `auth` is refused (A1.4, A2.5)",
            ),
            (
                with("auth", json!(format!("0{:016x}", hash(uid, channel, KEY)))),
                4001,
                "a malformed `auth` is refused (A1.4, A2.5)",
            ),
            (
                announcement(uid, channel),
                4001,
                "a server with a key requires `auth` (A2.1, A2.5)",
            ),
            (
                with("auth", json!(format!("{:016x}", hash(uid, channel, "")))),
                4001,
                "a wrong `auth` is refused (A2.2, A2.5)",
            ),
        ]);
        let conn = self.open(Role::Accepted)?;
        self.monitor.must_close(conn, code, duty);
        self.send(conn, frame)
    }

    pub(super) fn disturb_client(&mut self) -> Verdict {
        let members = self
            .monitor
            .members
            .iter()
            .filter(|(_, member)| !member.stream.is_waiting());
        let members = members.map(|(conn, member)| (ConnId(*conn as u64), member.is_lagging));
        let Some((conn, is_lagging)) = self.choose(members.collect()) else {
            return Ok(());
        };
        let fault = self.pick(&[Fault::Protocol, Fault::NotUtf8, Fault::TooBig]);
        let event = if is_lagging {
            Event::Drained { conn }
        } else {
            self.pick(&[Event::Overrun { conn }, Event::Faulted { conn, fault }])
        };
        self.handle(event)
    }
}

fn padded(header: &Value, length: usize) -> Frame {
    let mut bytes = header.to_string().into_bytes();
    bytes.resize(length, b' ');
    Frame::text(bytes)
}
