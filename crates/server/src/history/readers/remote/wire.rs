//! The bodies of the requests to an archive server, and of its responses.
//!
//! A number has 8 bytes, most significant first. A string or a list starts with its length, and an optional value is a
//! list with at most one element. A request consists of an HMAC-SHA-256 of the rest, the time, the channel and a
//! [`Query`]. Queries and answers start with a number for their kind. Servers of different versions share an archive, so
//! a change needs a new kind.

use std::num::NonZeroU64;

use bytes::{Buf, Bytes};
use mles_sansio::history::{Archived, Fetch, Position, Stub};
use mles_sansio::unstable::Found;
use mles_sansio::{Entry, EntryId, Frame, Key, Kind, Name, NodeId, Record, Sent};
use ring::hmac;

pub(crate) mod fuzz;

/// The route below `/mles`. A channel has no resource of this name.
pub(crate) const PATH: &str = "/-/archive";

/// Limit on a request, in bytes.
pub(crate) const REQUEST_MAX: u64 = 64 << 10;

/// Limit on the difference between the clocks, as on a link (O1.7). In microseconds.
const SKEW_MAX: u64 = 10 * 60 * 1_000_000;

const TAG_LEN: usize = 32;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Query {
    /// Up to `count` messages before a position and from the time `floor` on, newest first.
    Scan {
        before: Position,
        floor: u64,
        count: u64,
    },
    Find(EntryId),
    /// The same with the payload, even if it is large.
    Load(EntryId),
    Fetch(Box<Fetch>),
    Unseen(Vec<EntryId>),
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    Scanned {
        messages: Vec<Archived>,
        has_more: bool,
        /// The times of all holes of the channel.
        holes: Vec<u64>,
    },
    Found(Found),
    Fetched {
        messages: Vec<Archived>,
        has_more: bool,
        has_hole: bool,
        start: u64,
    },
    Unseen(Vec<EntryId>),
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum BadRequest {
    /// The peer key or the time is wrong.
    Unauthorized,
    Malformed,
}

/// Proves and checks the peer key, which is never sent.
#[derive(Debug)]
pub(crate) struct Signer(hmac::Key);

impl Signer {
    pub(crate) fn new(peer_key: &Key) -> Self {
        let peer_key = hmac::Key::new(hmac::HMAC_SHA256, peer_key.as_bytes());
        let derived = hmac::sign(&peer_key, b"mles archive server");
        Self(hmac::Key::new(hmac::HMAC_SHA256, derived.as_ref()))
    }

    pub(crate) fn request(&self, now: u64, channel: &str, query: &Query) -> Vec<u8> {
        let mut out = Writer::default();
        out.numbers([now]);
        out.bytes(channel.as_bytes());
        out.query(query);
        [hmac::sign(&self.0, &out.0).as_ref(), &out.0].concat()
    }

    pub(crate) fn parse_request(&self, now: u64, body: &[u8]) -> Result<(Name, Query), BadRequest> {
        let signed = body.split_at_checked(TAG_LEN);
        let signed = signed.filter(|(tag, rest)| hmac::verify(&self.0, rest, tag).is_ok());
        let (_, rest) = signed.ok_or(BadRequest::Unauthorized)?;
        let mut input = Reader(Bytes::copy_from_slice(rest));
        if input.number().is_none_or(|it| it.abs_diff(now) > SKEW_MAX) {
            return Err(BadRequest::Unauthorized);
        }
        let channel = input.text().ok_or(BadRequest::Malformed)?;
        let query = input.query(&channel).ok_or(BadRequest::Malformed)?;
        Ok((channel, query))
    }
}

pub(crate) fn compose_answer(answer: &Answer) -> Vec<u8> {
    let mut out = Writer::default();
    match answer {
        Answer::Scanned {
            messages,
            has_more,
            holes,
        } => {
            out.numbers([1, u64::from(*has_more)]);
            out.list(messages, Writer::message);
            out.list(holes, |out, ts| out.numbers([*ts]));
        }
        Answer::Found(Found::Message(message)) => {
            out.numbers([2]);
            out.message(message);
        }
        Answer::Found(Found::Gone { ts }) => out.numbers([3, *ts]),
        Answer::Found(Found::Unknown) => out.numbers([4]),
        Answer::Fetched {
            messages,
            has_more,
            has_hole,
            start,
        } => {
            out.numbers([5, u64::from(*has_more), u64::from(*has_hole), *start]);
            out.list(messages, Writer::message);
        }
        Answer::Unseen(ids) => {
            out.numbers([6]);
            out.list(ids, Writer::id);
        }
    }
    // Mles 0.6.0 ignores what follows an answer.
    let messages: &[Archived] = match answer {
        Answer::Scanned { messages, .. } | Answer::Fetched { messages, .. } => messages,
        Answer::Found(Found::Message(message)) => std::slice::from_ref(message),
        Answer::Found(_) | Answer::Unseen(_) => &[],
    };
    if messages
        .iter()
        .any(|message| message.record.other_date.is_some())
    {
        for message in messages {
            out.numbers([message.record.other_date.map_or(0, NonZeroU64::get)]);
        }
    }
    out.0
}

pub(crate) fn parse_answer(body: Bytes) -> Option<Answer> {
    let mut input = Reader(body);
    let mut answer = match input.number()? {
        1 => Answer::Scanned {
            has_more: input.flag()?,
            messages: input.list(Reader::message)?,
            holes: input.list(Reader::number)?,
        },
        2 => Answer::Found(Found::Message(Box::new(input.message()?))),
        3 => Answer::Found(Found::Gone {
            ts: input.number()?,
        }),
        4 => Answer::Found(Found::Unknown),
        5 => Answer::Fetched {
            has_more: input.flag()?,
            has_hole: input.flag()?,
            start: input.number()?,
            messages: input.list(Reader::message)?,
        },
        6 => Answer::Unseen(input.list(Reader::id)?),
        _ => return None,
    };
    let messages: &mut [Archived] = match &mut answer {
        Answer::Scanned { messages, .. } | Answer::Fetched { messages, .. } => messages,
        Answer::Found(Found::Message(message)) => std::slice::from_mut(message),
        Answer::Found(_) | Answer::Unseen(_) => &mut [],
    };
    for message in messages {
        message.record.other_date = input.number().and_then(NonZeroU64::new);
    }
    Some(answer)
}

#[derive(Default)]
struct Writer(Vec<u8>);

impl Writer {
    fn numbers<const N: usize>(&mut self, numbers: [u64; N]) {
        self.0.extend(numbers.map(u64::to_be_bytes).as_flattened());
    }

    fn bytes(&mut self, bytes: &[u8]) {
        self.numbers([bytes.len() as u64]);
        self.0.extend_from_slice(bytes);
    }

    fn list<T>(&mut self, items: &[T], write: impl Fn(&mut Self, &T)) {
        self.numbers([items.len() as u64]);
        items.iter().for_each(|item| write(self, item));
    }

    fn id(&mut self, id: &EntryId) {
        self.numbers([id.server, id.number]);
    }

    fn query(&mut self, query: &Query) {
        match query {
            Query::Scan {
                before,
                floor,
                count,
            } => {
                self.numbers([1, before.ts]);
                self.id(&before.id);
                self.numbers([*floor, *count]);
            }
            Query::Find(id) => self.numbers([2, id.server, id.number]),
            Query::Load(id) => self.numbers([3, id.server, id.number]),
            Query::Fetch(it) => {
                self.numbers([4, it.start, it.expired_before, u64::from(it.is_first)]);
                self.list(&it.since, Self::id);
                self.list(it.unknown_id.as_slice(), Self::id);
                for optional in [it.last, it.stubs] {
                    self.list(optional.as_slice(), |out, it| out.numbers([*it]));
                }
            }
            Query::Unseen(ids) => {
                self.numbers([5]);
                self.list(ids, Self::id);
            }
        }
    }

    fn message(&mut self, message: &Archived) {
        let record = &message.record;
        let (origin, is_text) = (record.origin.0, record.frame.kind == Kind::Text);
        self.numbers([(origin >> 64) as u64, origin as u64, record.seq, record.ts]);
        self.bytes(record.uid.as_bytes());
        self.numbers([u64::from(is_text)]);
        self.bytes(&record.frame.payload);
        let sent = record.sent.map(|it| it.to_string());
        self.bytes(sent.unwrap_or_default().as_bytes());
        self.list(message.stub.as_slice(), |out, it| {
            out.numbers([it.size, u64::from(it.is_expired)]);
        });
        self.numbers([u64::from(message.follows_hole)]);
    }
}

struct Reader(Bytes);

impl Reader {
    fn number(&mut self) -> Option<u64> {
        self.0.try_get_u64().ok()
    }

    fn flag(&mut self) -> Option<bool> {
        Some(self.number()? != 0)
    }

    fn bytes(&mut self) -> Option<Bytes> {
        let length = usize::try_from(self.number()?).ok()?;
        (length <= self.0.len()).then(|| self.0.split_to(length))
    }

    fn text(&mut self) -> Option<Name> {
        Some(str::from_utf8(&self.bytes()?).ok()?.into())
    }

    /// Each element consumes input, so a wrong length ends at the end of the body.
    fn list<T>(&mut self, read: impl Fn(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        (0..self.number()?).map(|_| read(self)).collect()
    }

    fn id(&mut self) -> Option<EntryId> {
        let (server, number) = (self.number()?, self.number()?);
        Some(EntryId { server, number })
    }

    fn query(&mut self, channel: &Name) -> Option<Query> {
        Some(match self.number()? {
            1 => Query::Scan {
                before: Position::new(self.number()?, self.id()?),
                floor: self.number()?,
                count: self.number()?,
            },
            2 => Query::Find(self.id()?),
            3 => Query::Load(self.id()?),
            4 => {
                let mut fetch = Fetch::new(channel.clone());
                (fetch.start, fetch.expired_before) = (self.number()?, self.number()?);
                (fetch.is_first, fetch.since) = (self.flag()?, self.list(Self::id)?);
                fetch.unknown_id = self.list(Self::id)?.pop();
                fetch.last = self.list(Self::number)?.pop();
                fetch.stubs = self.list(Self::number)?.pop();
                Query::Fetch(Box::new(fetch))
            }
            5 => Query::Unseen(self.list(Self::id)?),
            _ => return None,
        })
    }

    fn message(&mut self) -> Option<Archived> {
        let entry = Entry {
            origin: NodeId(u128::from(self.number()?) << 64 | u128::from(self.number()?)),
            seq: self.number()?,
            ts: self.number()?,
            uid: self.text()?,
            frame: self.frame()?,
        };
        let sent = Sent::parse(&self.text()?);
        let mut message = Archived::from(Record {
            entry,
            sent,
            stamp: 0,
            other_date: None,
        });
        let stub = |input: &mut Self| Some(Stub::new(input.number()?, input.flag()?));
        message.stub = self.list(stub)?.pop();
        message.follows_hole = self.flag()?;
        Some(message)
    }

    /// A text that is not UTF-8 would break the connections of its recipients.
    fn frame(&mut self) -> Option<Frame> {
        let (is_text, payload) = (self.flag()?, self.bytes()?);
        match is_text {
            true => str::from_utf8(&payload)
                .is_ok()
                .then(|| Frame::text(payload)),
            false => Some(Frame::binary(payload)),
        }
    }
}

#[cfg(test)]
mod tests;
