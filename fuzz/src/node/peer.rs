//! A peer with the extensions for history, prefixes and repair. Its frames are well-formed, but need not be true.

use arbitrary::Arbitrary;
use mles_sansio::history::{Deletion, IdRange, Loss};
use mles_sansio::unstable::history_frame::HistoryFrame;
use mles_sansio::unstable::link_frame::{Label, LabelFields, LinkFrame};
use mles_sansio::unstable::prefix_frame::{PrefixFrame, Prefixes};
use mles_sansio::{ConnId, EntryId, Event, Frame, NodeId, PeerId};
use serde_json::{Value, json};

use super::{Name, Size};
use crate::link::hello;
use crate::runtime::{Runtime, START};

const UID: NodeId = NodeId(0xd << 80);

/// The bounds of a request for all ids (V9.2).
const FIRST: &str = "000000000000.0";
const LAST: &str = "ffffffffffff.9007199254740991";

/// What the peer does.
#[derive(Arbitrary, Clone, Debug, PartialEq, Eq)]
pub(super) enum PeerStep {
    Link {
        is_above: bool,
    },
    /// It has read all that the node has written.
    Read,
    Join(Name),
    Done(Name),
    Message(Name, Message, Size),
    Digest(u8),
    Deletion(Name, Message),
    Lost(Name, Message),
    Want(Option<Name>),
    Found(Name, Option<bool>),
    Offer(Name),
    Names,
    Channels(Option<Name>),
    Compare(Name),
    Compared {
        differs: bool,
    },
    Get {
        channel: Name,
        has: Option<Message>,
        hole: Option<Message>,
    },
    Copies {
        channel: Name,
        message: Option<Message>,
        deleted: Option<Message>,
        hole: Option<Message>,
    },
    Failed,
}

/// One of the peer's first messages.
#[derive(Arbitrary, Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Message(u8);

impl Message {
    fn id(self) -> EntryId {
        EntryId::new(UID, 1 + u64::from(self.0 % 16))
    }

    fn ts(self) -> u64 {
        START + self.id().number
    }

    fn frames(self, channel: Name, size: usize) -> Vec<Frame> {
        let label = Label {
            uid: "b".into(),
            channel: channel.0.into(),
            origin: UID,
            seq: self.id().number,
            ts: self.ts(),
            ext: LabelFields::default(),
        };
        vec![label.compose(), Frame::binary(vec![0; size])]
    }

    fn as_range(self) -> String {
        format!("{}.{}", self.id(), self.id().number)
    }

    fn as_hole(self) -> String {
        format!("{}.{}", self.id(), self.ts())
    }

    fn as_tombstone(self) -> String {
        format!("{}.{}", self.as_range(), self.ts())
    }
}

#[derive(Default)]
pub(super) struct Peer {
    conn: Option<ConnId>,
}

impl Peer {
    pub(super) fn run(&mut self, step: PeerStep, runtime: &mut Runtime) {
        match step {
            PeerStep::Link { is_above: true } => {
                runtime.handle(Event::Peers {
                    peers: vec![PeerId(0)],
                });
                runtime.handle(Event::Timeout);
                self.conn = runtime.connect(PeerId(0));
            }
            PeerStep::Link { is_above: false } => self.conn = Some(runtime.accept(true)),
            _ => {}
        }
        let Some(conn) = self.conn else {
            return;
        };
        if step == PeerStep::Read {
            runtime.handle(Event::Replayed { conn });
        }
        for frame in step.frames(runtime) {
            runtime.frame(conn, frame);
        }
    }
}

impl PeerStep {
    fn frames(self, runtime: &Runtime) -> Vec<Frame> {
        let list = |message: Option<Message>, word: fn(Message) -> String| {
            message.map(word).unwrap_or_default()
        };
        let frame = match self {
            Self::Link { .. } => {
                let mut handshake: serde_json::Value =
                    serde_json::from_slice(&hello(runtime, UID, Vec::new()).payload).expect("JSON");
                handshake["history"] = 1.into();
                handshake["prefixes"] = true.into();
                repair(1, handshake)
            }
            Self::Read => return Vec::new(),
            Self::Join(channel) => LinkFrame::Join {
                uid: UID,
                channel: channel.0.into(),
                have: Default::default(),
                ext: None,
            }
            .compose(),
            Self::Done(channel) => LinkFrame::Done {
                uid: UID,
                channel: channel.0.into(),
            }
            .compose(),
            Self::Message(channel, message, Size(size)) => return message.frames(channel, size),
            Self::Digest(digest) => HistoryFrame::Digest(digest.into()).compose(UID),
            Self::Deletion(channel, newest) => {
                let range = IdRange::new(newest.id().server, 1, newest.id().number);
                HistoryFrame::Deletion(Deletion::new(channel.0.into(), range, newest.ts()))
                    .compose(UID)
            }
            Self::Lost(channel, newest) => HistoryFrame::Lost(vec![Loss::new(
                channel.0.into(),
                UID,
                newest.id().number,
                newest.ts(),
            )])
            .compose(UID),
            Self::Want(prefix) => {
                PrefixFrame::Want(Prefixes::new([prefix.map_or("", |name| name.0).into()]))
                    .compose(UID)
            }
            Self::Found(channel, complete) => PrefixFrame::Found {
                names: vec![channel.0.into()],
                complete,
            }
            .compose(UID),
            Self::Offer(channel) => repair("offer", json!({"channels": [channel.0]})),
            Self::Names => repair("names", json!({"after": ""})),
            Self::Channels(name) => repair(
                "channels",
                json!({"channels": name.map(|name| name.0).as_slice()}),
            ),
            Self::Compare(channel) => {
                request("compare", channel, json!({"digest": "0".repeat(32)}))
            }
            Self::Compared { differs } => {
                repair(if differs { "differs" } else { "same" }, json!({}))
            }
            Self::Get { channel, has, hole } => {
                let (rows, holes) = (list(has, Message::as_range), list(hole, Message::as_hole));
                request(
                    "get",
                    channel,
                    json!({"rows": rows, "stubs": "", "tombstones": "", "holes": holes}),
                )
            }
            Self::Copies {
                channel,
                message,
                deleted,
                hole,
            } => {
                let fields = json!({
                    "last": LAST,
                    "count": u8::from(message.is_some()),
                    "stubs": "",
                    "tombstones": list(deleted, Message::as_tombstone),
                    "holes": list(hole, Message::as_hole),
                });
                let copy = message.map(|message| message.frames(channel, 1));
                return [vec![repair("copies", fields)], copy.unwrap_or_default()].concat();
            }
            Self::Failed => repair("failed", json!({})),
        };
        vec![frame]
    }
}

fn request(kind: &str, channel: Name, mut fields: Value) -> Frame {
    (fields["of"], fields["start"], fields["size"]) = (channel.0.into(), 0.into(), 100.into());
    (fields["after"], fields["last"]) = (FIRST.into(), LAST.into());
    repair(kind, fields)
}

fn repair(kind: impl Into<Value>, mut fields: Value) -> Frame {
    (fields["uid"], fields["peer"]) = (UID.to_string().into(), true.into());
    fields["repair"] = kind.into();
    Frame::text(fields.to_string())
}
