//! The lower end of a link, frame by frame.

use std::io::{Read, Write};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use mles_common::websocket::{Incoming, MaskBuffer, Reader, encode_header, put_close, put_ping};
use mles_sansio::unstable::history_frame::HistoryFrame;
use mles_sansio::unstable::link_frame as wire;
use mles_sansio::unstable::link_frame::{Handshake, Label, LabelFields, LinkFrame};
use mles_sansio::{Frame, Name, NodeId};

use super::process::{Engine, LIMITS};
use crate::backbone::Backbone;

/// A server in front of the engine, with one channel.
pub(super) struct Peer {
    id: NodeId,
    stream: UnixStream,
    reader: Reader,
    received: Vec<u8>,
    pub(super) seq: u64,
    /// Whether the handshake of the upper end has `"history":1`.
    pub(super) has_history: bool,
}

/// What the upper end sent.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Received {
    Handshake {
        backbone: NodeId,
    },
    Have(Vec<(NodeId, u64)>),
    Done,
    Message(String),
    History(HistoryFrame),
    Pong,
    /// The close code, or 0 for the end of the stream.
    Closed(u16),
}

pub(super) fn room() -> Name {
    "room".into()
}

pub(super) fn backbone(engine: &Engine) -> Backbone {
    Backbone {
        address: engine.address(),
        peer_key: None,
        max_payload: 16 << 20,
        limits: LIMITS,
    }
}

impl Peer {
    /// Dials and shakes hands.
    pub(super) fn dial(backbone: &Backbone, id: u128) -> Self {
        Self::dial_with(backbone, id, false)
    }

    /// The same for a node that supports deletions and losses.
    pub(super) fn dial_with_history(backbone: &Backbone, id: u128) -> Self {
        Self::dial_with(backbone, id, true)
    }

    fn dial_with(backbone: &Backbone, id: u128, history: bool) -> Self {
        let opened = backbone.open(|| unreachable!("without TLS"), &|| false);
        let (stream, _) = opened.unwrap();
        stream
            .set_read_timeout(Some(Duration::from_secs(30)))
            .unwrap();
        let mut peer = Self {
            id: NodeId(id),
            stream,
            reader: Reader::of_server(32 << 20),
            received: Vec::new(),
            seq: 0,
            has_history: false,
        };
        peer.send(
            LinkFrame::Handshake(Handshake {
                uid: peer.id,
                channel: "mles".into(),
                auth: None,
                path: vec![],
                ts: 1,
                max: 16 << 20,
                probe: false,
                ext: wire::Offers {
                    history,
                    ..Default::default()
                },
            })
            .compose(),
        );
        let Received::Handshake { backbone } = peer.next() else {
            panic!("no handshake");
        };
        assert!(backbone.is_backbone());
        peer
    }

    /// Joins the channel. Returns what the engine has, and the messages.
    pub(super) fn join(&mut self) -> (Vec<(NodeId, u64)>, Vec<String>) {
        self.send_join();
        let Received::Have(have) = self.next() else {
            panic!("no answer to a join");
        };
        let mut messages = Vec::new();
        let mut next = self.next();
        while let Received::Message(text) = next {
            messages.push(text);
            next = self.next();
        }
        assert_eq!(next, Received::Done);
        (have, messages)
    }

    pub(super) fn send_join(&mut self) {
        let (uid, channel, have) = (self.id, room(), vec![]);
        self.send(
            LinkFrame::Join {
                uid,
                channel,
                have,
                ext: None,
            }
            .compose(),
        );
    }

    pub(super) fn send_history(&mut self, frame: &HistoryFrame) {
        self.send(frame.compose(self.id));
    }

    pub(super) fn say(&mut self, text: &str) {
        self.seq += 1;
        self.send(
            LinkFrame::Message(Label {
                uid: "alice".into(),
                channel: room(),
                origin: self.id,
                seq: self.seq,
                ts: self.seq,
                ext: LabelFields::default(),
            })
            .compose(),
        );
        self.send(Frame::text(text.to_owned()));
    }

    pub(super) fn ping(&mut self) {
        let mut bytes = Vec::new();
        put_ping(&mut bytes);
        self.write(&bytes);
    }

    pub(super) fn close(&mut self) {
        let mut bytes = Vec::new();
        put_close(&mut bytes, 1000, "");
        self.write(&bytes);
    }

    fn send(&mut self, frame: Frame) {
        let (header, used) = encode_header(frame.kind, frame.payload.len());
        self.write(&[&header[..used], &frame.payload].concat());
    }

    fn write(&mut self, mut bytes: &[u8]) {
        let mut mask = MaskBuffer::new();
        while !bytes.is_empty() {
            bytes = &bytes[mask.mask(bytes).unwrap()..];
            self.stream.write_all(mask.masked()).unwrap();
            mask.advance(mask.masked().len());
        }
    }

    pub(super) fn next(&mut self) -> Received {
        let frame = match self.incoming() {
            Some(Incoming::Message(frame)) => frame,
            Some(Incoming::Pong) => return Received::Pong,
            Some(Incoming::Close { code }) => return Received::Closed(code.unwrap_or(1005)),
            Some(Incoming::Ping(_)) => panic!("a ping"),
            None => return Received::Closed(0),
        };
        if let Some((_, frame)) = HistoryFrame::parse(&frame) {
            return Received::History(frame);
        }
        self.has_history |= matches!(wire::parse(&frame), Some(LinkFrame::Handshake(handshake)) if handshake.ext.history);
        match wire::parse(&frame) {
            Some(LinkFrame::Handshake(handshake)) => Received::Handshake {
                backbone: handshake.uid,
            },
            Some(LinkFrame::Join { have, .. }) => Received::Have(have),
            Some(LinkFrame::Done { .. }) => Received::Done,
            Some(LinkFrame::Message(_)) => match self.incoming() {
                Some(Incoming::Message(frame)) => {
                    Received::Message(String::from_utf8(frame.payload.to_vec()).unwrap())
                }
                other => panic!("{other:?}"),
            },
            other => panic!("{other:?}"),
        }
    }

    fn incoming(&mut self) -> Option<Incoming> {
        loop {
            let (used, item) = self.reader.read(&mut self.received);
            self.received.drain(..used);
            if let Some(item) = item {
                return Some(item.unwrap());
            }
            let mut buffer = [0; 64 << 10];
            match self
                .stream
                .read(&mut buffer)
                .expect("the upper end is silent")
            {
                0 => return None,
                count => self.received.extend_from_slice(&buffer[..count]),
            }
        }
    }
}
