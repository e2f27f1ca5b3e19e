//! The server with entries that the tester plays for a client. It follows E1 to E3 for any header,
//! so that a case does not depend on which optional fields the client sends.

use std::collections::HashMap;

use data_encoding::HEXLOWER;
use ring::digest::{SHA256, digest};
use serde_json::{Value, json};

use super::{AGAIN, close, expecting};
use crate::case::{Judged, Stop};
use crate::client_test::{ClientTest, header_of};
use crate::clock;
use crate::process::Dial;
use crate::session::{Message, Session};
use crate::wire::{Frame, Response};

/// The SERVER to which the client connects first. Its numbers soon get a second digit.
pub(super) const HOME: &str = "4f1c09ab77e2";
/// Another SERVER of the network. Its numbers are close to 2^53.
pub(super) const OTHER: &str = "9a0be2c41d70";

const NO_ENTRIES: &str =
    "the client does not have entries, an optional extension: its header has no token in `entries`";

/// A stored message or announcement.
#[derive(Clone)]
pub(super) struct Entry {
    server: String,
    number: u64,
    ts: u64,
    uid: String,
    message: Message,
    /// SENDER and the number of the message (E3.3).
    pub(super) sent: Option<(String, u64)>,
}

impl Entry {
    pub(super) fn id(&self) -> String {
        format!("{}.{}", self.server, self.number)
    }

    /// The frame with these further fields in its envelope, each of which begins with a comma.
    pub(super) fn frame_with(&self, fields: &str) -> Frame {
        let (uid, ts, id) = (json!(self.uid), self.ts, self.id());
        let mut frame = self.message.frame();
        let envelope = format!("{{\"uid\":{uid},\"ts\":{ts},\"at\":\"{id}\"{fields}}}\n");
        frame.payload.splice(..0, envelope.bytes());
        frame
    }

    pub(super) fn receipt(&self, number: u64) -> Frame {
        let empty = Self {
            message: Message::text(""),
            ..self.clone()
        };
        empty.frame_with(&format!(",\"accepted\":{number}"))
    }
}

/// A session of the client whose header has arrived.
pub(super) struct Member {
    pub(super) session: Session,
    pub(super) header: Value,
    pub(super) header_length: usize,
    /// The number of its last accepted message.
    accepted: u64,
}

impl Member {
    /// Answers the upgrade as a server with entries, and reads the header.
    pub(super) fn upgrade(dial: Dial) -> Judged<Self> {
        Self::upgrade_with(dial, &["Mles-Live", "Mles-Entries"])
    }

    pub(super) fn upgrade_with(mut dial: Dial, features: &[&str]) -> Judged<Self> {
        let (mut response, mut told) = (Response::upgraded(&dial.request), "101".to_owned());
        for feature in features {
            response = response.with(feature, "1");
            told.push_str(&format!("; {feature}: 1"));
        }
        dial.connection.send(&response.encode(), &told)?;
        let mut session = Session::new(dial.connection, &[], false, "").hearing_announcements();
        let header = session.message("a header")?;
        Ok(Self {
            session,
            header: header_of(&header)?,
            header_length: header.payload.len(),
            accepted: 0,
        })
    }

    /// Starts the client. Skips the case unless the client asks for entries.
    pub(super) fn start(client: &mut ClientTest) -> Judged<Self> {
        client.restart()?;
        let member = client.dial(client.patience()).and_then(Self::upgrade);
        let member = member.map_err(Stop::on_the_way)?;
        match member.token() {
            Some(_) => Ok(member),
            None => Err(Stop::Skip(NO_ENTRIES.into())),
        }
    }

    /// Waits for the client to reconnect.
    pub(super) fn reconnected(client: &ClientTest) -> Judged<Self> {
        let member = client.dial(AGAIN).and_then(Self::upgrade);
        member.map_err(Stop::on_the_way)
    }

    /// Closes the session with 1012. The client's next server supports `live`, but not entries. It
    /// replays the client's earlier announcement and these texts.
    pub(super) fn move_to_plain_server(
        self,
        client: &ClientTest,
        history: &[&str],
    ) -> Judged<Session> {
        close(self.session, 1012)?;
        let dial = client.dial(AGAIN);
        let member = dial.and_then(|dial| Self::upgrade_with(dial, &["Mles-Live"]));
        let mut member = member.map_err(Stop::on_the_way)?;
        let mut frames = vec![Message::announcement(&client.uid, &client.channel).frame()];
        frames.extend(history.iter().copied().map(Frame::text));
        frames.extend(member.header["live"].as_str().map(Frame::text));
        member.session.send_together(&frames)?;
        Ok(member.session)
    }

    /// A string in the header, or the empty string.
    pub(super) fn field(&self, name: &str) -> &str {
        self.header[name].as_str().unwrap_or_default()
    }

    pub(super) fn token(&self) -> Option<&str> {
        self.header["entries"].as_str()
    }

    /// `sent`, if the header has a valid one (E3.2).
    pub(super) fn sent(&self) -> Option<u64> {
        self.token()?;
        self.header["sent"].as_u64().filter(|sent| *sent < 1 << 52)
    }

    /// SENDER, if the session's messages are numbered across connections (E3.3).
    fn sender(&self) -> Option<String> {
        self.sent()?;
        let hash = digest(&SHA256, self.token()?.as_bytes());
        Some(HEXLOWER.encode(&hash.as_ref()[..8]))
    }

    /// Whether `since` covers the entry (E2.1).
    fn has(&self, entry: &Entry) -> bool {
        let ids = self.field("since").split(' ');
        let mut ids = ids.filter_map(|id| id.split_once('.'));
        self.token().is_some()
            && ids.any(|(server, number)| {
                server == entry.server && number.parse().is_ok_and(|it: u64| it >= entry.number)
            })
    }

    /// The entry as this session receives it.
    pub(super) fn frame(&self, entry: &Entry) -> Frame {
        match &entry.sent {
            _ if self.token().is_none() => entry.message.frame(),
            None => entry.frame_with(""),
            Some((sender, number)) if self.sender().as_ref() == Some(sender) => {
                entry.receipt(*number)
            }
            Some((sender, number)) => entry.frame_with(&format!(",\"sent\":\"{sender}.{number}\"")),
        }
    }

    pub(super) fn deliver(&mut self, entry: &Entry) -> Judged {
        self.session.send(&self.frame(entry))
    }

    /// The next message of the client is this text.
    pub(super) fn sends(&mut self, text: &str) -> Judged {
        let expected = format!("the client sends text {text:?}");
        self.session.hears(text).map_err(expecting(expected))
    }
}

/// One channel on a network of servers.
pub(super) struct Server {
    history: Vec<Entry>,
    /// The SERVER to which the client is connected.
    pub(super) name: &'static str,
    /// Whether replays contain the whole history, which E2.1 allows.
    pub(super) ignores_since: bool,
    has_evicted: bool,
    /// The last NUMBER of each SERVER.
    numbers: HashMap<String, u64>,
    /// The last accepted number of each SENDER (E3.5).
    counts: HashMap<String, u64>,
    ts: u64,
}

impl Server {
    pub(super) fn new() -> Self {
        Self {
            history: Vec::new(),
            name: HOME,
            ignores_since: false,
            has_evicted: false,
            numbers: [(HOME.into(), 7), (OTHER.into(), (1 << 53) - 1000)].into(),
            counts: HashMap::new(),
            ts: 0,
        }
    }

    /// Starts the client, and joins it to an empty channel. Skips the case like [`Member::start`].
    pub(super) fn with_member(client: &mut ClientTest) -> Judged<(Self, Member)> {
        let (mut server, mut member) = (Self::new(), Member::start(client)?);
        server.join(&mut member)?;
        Ok((server, member))
    }

    /// Stores a message that this SERVER has accepted from this uid.
    pub(super) fn store(&mut self, server: &str, uid: &str, message: Message) -> &mut Entry {
        let number = self.numbers.entry(server.into()).or_default();
        *number += 1;
        self.ts = clock().max(self.ts + 1);
        let index = self.history.len();
        self.history.push(Entry {
            server: server.into(),
            number: *number,
            ts: self.ts,
            uid: uid.into(),
            message,
            sent: None,
        });
        &mut self.history[index]
    }

    /// Stores a text from another member.
    pub(super) fn store_text(&mut self, server: &str, text: &str) -> &mut Entry {
        self.store(server, "bob", Message::text(text))
    }

    /// Delivers a new text from this SERVER, and expects it as the client's next line.
    pub(super) fn post(
        &mut self,
        client: &ClientTest,
        member: &mut Member,
        server: &str,
        text: &str,
    ) -> Judged<Entry> {
        let entry = self.store_text(server, text).clone();
        member.deliver(&entry)?;
        client.prints(text).map(|()| entry)
    }

    /// Empties the history. The server still knows the numbers of its clients' messages.
    pub(super) fn evict(&mut self) {
        self.history.clear();
        self.has_evicted = true;
    }

    /// Joins the session, and returns its first frames: the token, the answer to `sent`, the replay
    /// and the end mark, as far as the header asks for them.
    pub(super) fn first_frames(&mut self, member: &mut Member) -> Vec<Frame> {
        let mut frames = Vec::from_iter(member.token().map(Frame::text));
        if let Some((sender, sent)) = member.sender().zip(member.sent()) {
            member.accepted = sent.max(self.counts.get(&sender).copied().unwrap_or(0));
            let mut answer = json!({"accepted": member.accepted});
            if self.has_evicted && member.header["since"].is_string() {
                answer["gap"] = true.into();
            }
            frames.push(Frame::text(format!("{answer}\n")));
        }
        let replay = self.history.iter();
        let replay = replay.filter(|entry| self.ignores_since || !member.has(entry));
        frames.extend(replay.map(|entry| member.frame(entry)));
        frames.extend(member.header["live"].as_str().map(Frame::text));

        let announcement = Message::announcement(member.field("uid"), member.field("channel"));
        self.history.retain(|entry| entry.message != announcement); // J3.6
        self.store(self.name, member.field("uid"), announcement);
        frames
    }

    pub(super) fn join(&mut self, member: &mut Member) -> Judged {
        let frames = self.first_frames(member);
        frames.iter().try_for_each(|it| member.session.send(it))
    }

    /// Forgets the client's messages, as if it had moved to a server that has not received them yet.
    pub(super) fn forget_messages(&mut self) {
        self.history.retain(|entry| entry.sent.is_none());
        self.counts.clear();
    }

    /// Accepts a message of the client, but sends no receipt.
    pub(super) fn accept(&mut self, member: &mut Member, message: Message) -> Entry {
        member.accepted += 1;
        let sent = member.sender().map(|sender| (sender, member.accepted));
        self.counts.extend(sent.clone());
        let entry = self.store(self.name, member.field("uid"), message);
        entry.sent = sent;
        entry.clone()
    }

    /// Accepts a message of the client, and sends a receipt if the session has a token.
    pub(super) fn confirm(&mut self, member: &mut Member, message: Message) -> Judged<Entry> {
        let entry = self.accept(member, message);
        if member.token().is_some() {
            member.session.send(&entry.receipt(member.accepted))?;
        }
        Ok(entry)
    }

    /// Gives the client a line, expects it as the next message, and confirms it.
    pub(super) fn take_line(
        &mut self,
        client: &mut ClientTest,
        member: &mut Member,
        line: &str,
    ) -> Judged<Entry> {
        client.give(line)?;
        member.sends(line)?;
        self.confirm(member, Message::text(line))
    }
}
