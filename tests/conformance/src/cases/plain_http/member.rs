//! A WebSocket client with entries, which shows the sender, time and id of each message.

use std::fmt;
use std::time::Instant;

use serde_json::{Value, json};

use super::call::object_in;
use crate::case::{Judged, Stop, holds};
use crate::server_test::{ServerTest, random_digits};
use crate::session::{Message, Session, listed};
use crate::wire::Frame;

/// A frame with an envelope (E1.3): an entry, a receipt, a notice, or the answer of E3.2.
#[derive(Clone, Debug)]
pub(crate) struct Enveloped {
    pub(crate) envelope: Value,
    /// The type of the frame, and the payload after the envelope.
    pub(crate) message: Message,
}

impl Enveloped {
    fn parse(mut message: Message) -> Judged<Self> {
        let end = message.payload.iter().position(|byte| *byte == b'\n');
        let end = end.ok_or_else(|| Stop::fail("a frame with an envelope", message.to_string()))?;
        let envelope = object_in(&message.payload[..end])?;
        message.payload.drain(..=end);
        Ok(Self { envelope, message })
    }

    pub(crate) fn id(&self) -> &str {
        self.envelope["at"].as_str().unwrap_or_default()
    }

    pub(crate) fn ts(&self) -> u64 {
        self.envelope["position"].as_u64().unwrap_or(self.date()) // V8.2
    }

    pub(crate) fn date(&self) -> u64 {
        self.envelope["ts"].as_u64().unwrap_or_default()
    }

    pub(crate) fn is_notice(&self) -> bool {
        self.envelope.get("at").is_none() && self.envelope.get("accepted").is_none()
    }

    fn is_receipt(&self) -> bool {
        self.envelope.get("at").is_some() && self.envelope.get("accepted").is_some()
    }

    fn is_message_on(&self, channel: &str) -> bool {
        self.envelope.get("at").is_some() && !self.message.announces_on(channel)
    }
}

impl fmt::Display for Enveloped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.message.payload.is_empty() {
            true => self.envelope.fmt(f),
            false => write!(f, "{} {}", self.envelope, self.message),
        }
    }
}

/// A session that has received its replay.
#[derive(Debug)]
pub(crate) struct Member {
    pub(crate) session: Session,
    pub(crate) token: String,
    /// The answer of E3.2, or null if there was none.
    pub(crate) answer: Value,
    /// The other frames before the end of the replay.
    pub(crate) replay: Vec<Enveloped>,
    /// The header fields that the case chose, for failure messages.
    fields: Value,
}

/// Adds the fields of an object to the text of another object, except those that are null.
pub(crate) fn with_fields(object: &str, fields: &Value) -> String {
    let fields = fields.as_object().into_iter().flatten();
    let fields = fields.filter(|(_, value)| !value.is_null());
    let fields = String::from_iter(fields.map(|(name, value)| format!(",\"{name}\":{value}")));
    format!("{}{fields}}}", object.strip_suffix('}').unwrap_or(object))
}

impl Member {
    /// Joins the channel of the case, on the way to what the case checks.
    pub(crate) fn join(test: &ServerTest, uid: &str) -> Judged<Self> {
        Self::with(test, uid, json!({})).map_err(Stop::on_the_way)
    }

    /// Joins the channel of the case with these further header fields.
    pub(crate) fn with(test: &ServerTest, uid: &str, fields: Value) -> Judged<Self> {
        Self::on(test, uid, &test.channel, fields)
    }

    /// Joins a channel. The case is skipped if the server does not have entries.
    pub(crate) fn on(test: &ServerTest, uid: &str, channel: &str, fields: Value) -> Judged<Self> {
        let upgraded = test.upgrade(test.tls(uid)?, &test.upgrade_request());
        let (mut session, response) = upgraded.map_err(Stop::on_the_way)?;
        if !response.lists("Mles-Entries", "1") {
            test.has_entries()?;
        }
        session.is_on(channel);
        test.members_live()?;
        Self::over(session, &test.header_on(uid, channel), fields)
    }

    /// Sends a header on an open session, and reads the replay.
    pub(crate) fn over(mut session: Session, header: &str, fields: Value) -> Judged<Self> {
        let mark = format!("end of the replay {}", random_digits());
        let mut all = json!({"entries": random_digits(), "live": mark, "sent": 0});
        for (name, value) in fields.as_object().into_iter().flatten() {
            all[name] = value.clone();
        }
        let token = all["entries"].as_str().unwrap_or_default().to_owned();
        session.say(&with_fields(header, &all))?;
        session.hears(&token)?;
        let frames = session.until(&mark)?.into_iter().map(Enveloped::parse);
        let mut replay = frames.collect::<Judged<Vec<_>>>()?;
        let answer = match replay.first() {
            Some(first) if first.id().is_empty() && !first.is_notice() => replay.remove(0).envelope,
            Some(_) | None => Value::Null,
        };
        Ok(Self {
            session,
            token,
            answer,
            replay,
            fields,
        })
    }

    /// Waits for the next frame, of any kind.
    pub(crate) fn next(&mut self, expected: &str) -> Judged<Enveloped> {
        Enveloped::parse(self.session.message(expected)?)
    }

    /// Waits for the first frame that matches, and skips the others.
    pub(crate) fn next_that(
        &mut self,
        expected: &str,
        matches: impl Fn(&Enveloped) -> bool,
    ) -> Judged<Enveloped> {
        let deadline = Instant::now() + self.session.patience();
        loop {
            let frame = self.next(expected)?;
            if matches(&frame) {
                return Ok(frame);
            }
            let expected = format!("{} receives {expected}", self.session.who());
            holds(Instant::now() < deadline, expected, "only other frames")?;
        }
    }

    /// Checks the next live message, and returns it. Announcements and notices are skipped.
    pub(crate) fn receives(&mut self, message: &Message) -> Judged<Enveloped> {
        let channel = self.session.channel.clone();
        let entry = self.next_that(&message.to_string(), |it| it.is_message_on(&channel))?;
        let expected = format!("{} receives {message}", self.session.who());
        holds(entry.message.equals(message), expected, entry.to_string()).map(|()| entry)
    }

    /// Sends messages on the way to what the case checks, and returns their receipts.
    pub(crate) fn sends(&mut self, frames: &[Frame]) -> Judged<Vec<Enveloped>> {
        /// So few receipts fit into any outbox.
        const BATCH: usize = 20;
        let mut receipts = Vec::new();
        for batch in frames.chunks(BATCH) {
            let sent = self.session.send_together(batch);
            sent.map_err(Stop::on_the_way)?;
            for _ in batch {
                let receipt = self.next_that("a receipt", Enveloped::is_receipt);
                receipts.push(receipt.map_err(Stop::on_the_way)?);
            }
        }
        Ok(receipts)
    }

    /// Sends these texts, and returns their receipts.
    pub(crate) fn says(&mut self, texts: &[impl AsRef<str>]) -> Judged<Vec<Enveloped>> {
        let frames = texts.iter().map(|text| Frame::text(text.as_ref()));
        self.sends(&Vec::from_iter(frames))
    }

    /// Returns all that the server has queued for the member, by waiting for a receipt.
    pub(crate) fn pending(&mut self) -> Judged<Vec<Enveloped>> {
        self.session.say("marker")?;
        let deadline = Instant::now() + self.session.patience();
        let mut before = Vec::new();
        while Instant::now() < deadline {
            match self.next("a receipt").map_err(Stop::on_the_way)? {
                frame if frame.is_receipt() => return Ok(before),
                frame => before.push(frame),
            }
        }
        Err(Stop::fail("a receipt", listed(&before)).on_the_way())
    }

    /// The messages of the replay.
    pub(crate) fn messages(&self) -> Vec<&Enveloped> {
        let is_message = |it: &&Enveloped| it.is_message_on(&self.session.channel);
        self.replay.iter().filter(is_message).collect()
    }

    /// Checks that the messages of the replay are exactly these texts.
    pub(crate) fn has_replayed(&self, texts: &[impl AsRef<str>]) -> Judged {
        let texts = Vec::from_iter(texts.iter().map(|it| Message::text(it.as_ref())));
        let came = Vec::from_iter(self.messages().into_iter().map(|it| &it.message));
        let are_equal =
            came.len() == texts.len() && came.iter().zip(&texts).all(|(a, b)| a.equals(b));
        let expected = format!("the replay for {self} contains {}", listed(&texts));
        holds(are_equal, expected, listed(&came))
    }
}

/// Shows the uid, and the header fields that the case chose.
impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.fields == json!({}) {
            true => f.write_str(self.session.who()),
            false => write!(f, "{} with {}", self.session.who(), self.fields),
        }
    }
}

/// The texts `message 1` to `message COUNT`.
pub(crate) fn numbered(count: u64) -> Vec<String> {
    Vec::from_iter((1..=count).map(|number| format!("message {number}")))
}

/// Messages that alice has sent on the channel of the case. She is still a member.
#[derive(Debug)]
pub(crate) struct Conversation {
    pub(crate) alice: Member,
    pub(crate) texts: Vec<String>,
    pub(crate) receipts: Vec<Enveloped>,
}

impl Conversation {
    /// Sends so many messages. The case is skipped unless the history keeps all of them.
    pub(crate) fn of(test: &ServerTest, count: u64) -> Judged<Self> {
        super::has_history(test, count, count * 16)?;
        Self::of_any_length(test, count)
    }

    /// Sends so many messages, even if the history evicts some.
    pub(crate) fn of_any_length(test: &ServerTest, count: u64) -> Judged<Self> {
        let (mut alice, texts) = (Member::join(test, "alice")?, numbered(count));
        let receipts = alice.says(&texts)?;
        Ok(Self {
            alice,
            texts,
            receipts,
        })
    }
}
