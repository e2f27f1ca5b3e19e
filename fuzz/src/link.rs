//! A node and its peers: any frames on its links, beside what clients do.

use arbitrary::{Arbitrary, Result, Unstructured};
use mles_sansio::auth::link_auth;
use mles_sansio::unstable::link_frame::{Handshake, Label, LabelFields, LinkFrame};
use mles_sansio::{Config, ConnId, DialFault, Event, Frame, NodeId, PeerId, Seed, Stats, peering};

use crate::node::{List, Name, Newest, Size, Step, one_of};
use crate::runtime::{NONCES, Runtime, START};

/// One run.
#[derive(Arbitrary, Clone, Debug, PartialEq, Eq)]
pub struct Run {
    #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &[1, 2, 64]))]
    links: usize,
    #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &[1, 2, 65_536]))]
    channels: usize,
    #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &[0, 1000, 4 << 20]))]
    link_bytes: u64,
    #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &[1, 2, 256]))]
    origins: usize,
    #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &[0, 2, 200]))]
    history_limit: usize,
    steps: List<LinkStep>,
}

/// One thing that happens.
#[derive(Arbitrary, Clone, Debug, PartialEq, Eq)]
pub(crate) enum LinkStep {
    /// Anything else.
    Client(Step),
    /// A node links itself below this one.
    Below(#[arbitrary(with = node)] NodeId),
    /// A dial ends with a link to a node with these above it.
    Above(
        Peer,
        #[arbitrary(with = node)] NodeId,
        #[arbitrary(with = path)] Vec<NodeId>,
    ),
    /// What may be a node connects.
    Accept,
    /// The node may dial so many peers.
    Peers(#[arbitrary(with = |u: &mut Unstructured<'_>| u.int_in_range(0..=3))] u32),
    /// A dial ends with a connection.
    Connected(Peer),
    /// A dial ends without one.
    Failed(
        Peer,
        #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &FAULTS))] DialFault,
    ),
    /// A frame that links have.
    Frame(Newest, #[arbitrary(with = frame)] LinkFrame),
    /// A message: its header and its payload.
    Message(Newest, #[arbitrary(with = label)] Label, Size),
}

/// An entry of the list of peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Peer(u32);

pub(crate) const FAULTS: [DialFault; 4] = [
    DialFault::Unreachable,
    DialFault::Untrusted,
    DialFault::NotMles,
    DialFault::NoPeering,
];

/// Seconds around the start.
const TIMES: [i64; 7] = [0, 1, 60, -60, 3600, -3600, 36_000];

impl Arbitrary<'_> for Peer {
    fn arbitrary(u: &mut Unstructured<'_>) -> Result<Self> {
        u.int_in_range(0..=2).map(Self)
    }
}

/// One of few nodes, the one under test among them.
fn node(u: &mut Unstructured<'_>) -> Result<NodeId> {
    let own = NodeId::of(&Seed([1; 32]));
    one_of(u, &[NodeId(0xa), NodeId(0xb), NodeId(0xc), own])
}

fn path(u: &mut Unstructured<'_>) -> Result<Vec<NodeId>> {
    let length = u.int_in_range(0..=3)?;
    (0..length).map(|_| node(u)).collect()
}

fn name(u: &mut Unstructured<'_>) -> Result<std::sync::Arc<str>> {
    Name::arbitrary(u).map(|name| name.0.into())
}

fn time(u: &mut Unstructured<'_>) -> Result<u64> {
    let seconds = one_of(u, &TIMES)?;
    Ok(START.saturating_add_signed(seconds * 1_000_000))
}

fn label(u: &mut Unstructured<'_>) -> Result<Label> {
    Ok(Label {
        uid: name(u)?,
        channel: name(u)?,
        origin: node(u)?,
        seq: u.int_in_range(1..=255)?,
        ts: time(u)?,
        ext: LabelFields::default(),
    })
}

fn frame(u: &mut Unstructured<'_>) -> Result<LinkFrame> {
    let uid = node(u)?;
    Ok(match u.int_in_range(0..=6)? {
        0 | 1 => LinkFrame::Handshake(Handshake {
            uid,
            channel: name(u)?,
            // It is wrong for the other names.
            auth: Some(link_auth(&uid.to_string(), "a", None, NONCES)),
            path: path(u)?,
            ts: time(u)?,
            max: one_of(u, &[0, 100, 1 << 20])?,
            probe: u.ratio(1, 8)?,
            ext: Default::default(),
        }),
        2 => LinkFrame::Path {
            uid,
            path: path(u)?,
            turn: u.arbitrary()?,
        },
        3 => LinkFrame::Join {
            uid,
            channel: name(u)?,
            have: (0..u.int_in_range(0..=2)?)
                .map(|_| Ok((node(u)?, u.int_in_range(0..=255)?)))
                .collect::<Result<_>>()?,
            ext: None,
        },
        4 => LinkFrame::Done {
            uid,
            channel: name(u)?,
        },
        5 => LinkFrame::Leave {
            uid,
            channel: name(u)?,
        },
        _ => LinkFrame::Message(label(u)?),
    })
}

/// A good handshake.
pub(crate) fn hello(runtime: &Runtime, uid: NodeId, path: Vec<NodeId>) -> Frame {
    let handshake = Handshake {
        uid,
        channel: "mles".into(),
        auth: Some(link_auth(
            &uid.to_string(),
            "mles",
            runtime.node.config().peering.key.as_ref(),
            NONCES,
        )),
        path,
        ts: runtime.now.unix,
        max: 1 << 20,
        probe: false,
        ext: Default::default(),
    };
    LinkFrame::Handshake(handshake).compose()
}

impl Run {
    /// Runs it. The node checks its own invariants, too, after each event.
    pub fn check(self) {
        self.stats();
    }

    /// The same, and returns the counters of the node at the end.
    pub fn stats(self) -> Stats {
        let mut runtime = Runtime::new(Config {
            history_limit: self.history_limit,
            peering: peering::Config {
                open: true,
                max_payload: 1000,
                links: self.links,
                channels: self.channels,
                link_bytes: self.link_bytes,
                origins: self.origins,
                ..peering::Config::default()
            },
            ..Config::default()
        });
        for step in self.steps.0 {
            step.run(&mut runtime);
        }
        runtime.finish();
        runtime.node.stats()
    }
}

impl LinkStep {
    pub(crate) fn run(self, runtime: &mut Runtime) {
        let id = |Newest(back)| ConnId(runtime.opened.wrapping_sub(back.into()));
        match self {
            Self::Client(step) => step.run(runtime),
            Self::Below(node) => {
                let conn = runtime.accept(true);
                runtime.frame(conn, hello(runtime, node, Vec::new()));
            }
            Self::Above(Peer(peer), node, path) => {
                if let Some(conn) = runtime.connect(PeerId(peer)) {
                    runtime.frame(conn, hello(runtime, node, path));
                }
            }
            Self::Accept => drop(runtime.accept(true)),
            Self::Peers(count) => {
                let peers = (0..count).map(PeerId).collect();
                runtime.handle(Event::Peers { peers });
            }
            Self::Connected(Peer(peer)) => drop(runtime.connect(PeerId(peer))),
            Self::Failed(Peer(peer), why) => runtime.fail(PeerId(peer), why),
            Self::Frame(conn, frame) => runtime.frame(id(conn), frame.compose()),
            Self::Message(conn, label, Size(size)) => {
                let conn = id(conn);
                runtime.frame(conn, LinkFrame::Message(label).compose());
                runtime.frame(conn, Frame::binary(vec![0; size]));
            }
        }
    }
}
