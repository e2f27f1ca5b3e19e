//! Frames of any channel, for tests that decide themselves when a link has written a batch.

use mles_sansio::peering::wire::{self, LinkFrame};
use mles_sansio::{Action, ConnId, Frame, NodeId};

use crate::common::{World, frame, text};

/// Node ids: a peer above, a peer below, and an unknown node.
pub(crate) const ABOVE: u128 = 0xa;
pub(crate) const BELOW: u128 = 0xb;
pub(crate) const OTHER: u128 = 0xc;

pub(crate) fn label(channel: &str, origin: u128, seq: u64, ts: u64) -> Frame {
    let label = wire::Label {
        uid: "eve".into(),
        channel: channel.into(),
        origin: NodeId(origin),
        seq,
        ts,
    };
    LinkFrame::Message(label).compose()
}

pub(crate) fn join(uid: u128, channel: &str, have: &[(u128, u64)]) -> Frame {
    let have = have.iter().map(|(origin, seq)| (NodeId(*origin), *seq));
    let (uid, channel, have) = (NodeId(uid), channel.into(), have.collect());
    LinkFrame::Join { uid, channel, have }.compose()
}

pub(crate) fn done(uid: u128, channel: &str) -> Frame {
    let (uid, channel) = (NodeId(uid), channel.into());
    LinkFrame::Done { uid, channel }.compose()
}

pub(crate) fn leave(uid: u128, channel: &str) -> Frame {
    let (uid, channel) = (NodeId(uid), channel.into());
    LinkFrame::Leave { uid, channel }.compose()
}

pub(crate) fn path(uid: u128, path: &[NodeId], turn: bool) -> Frame {
    let (uid, path) = (NodeId(uid), path.to_vec());
    LinkFrame::Path { uid, path, turn }.compose()
}

/// A message arrives on a link.
pub(crate) fn message(world: &mut World, conn: u64, label: Frame, payload: &str) -> Vec<Action> {
    assert_eq!(world.event(frame(conn, label)), []);
    world.event(text(conn, payload))
}

/// The frames that the actions send on a link.
pub(crate) fn sent_frames(actions: &[Action], conn: u64) -> Vec<Frame> {
    let mut all = Vec::new();
    for action in actions {
        if let Action::Replay { conn: to, frames } = action
            && *to == ConnId(conn)
        {
            all.extend_from_slice(frames);
        }
    }
    all
}
