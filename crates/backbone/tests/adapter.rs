//! The adapter between a node's frames and requests to the engine.

use mles_backbone::{Action, Adapter, Event, Losses, Opening, Snapshot, Support};
use mles_sansio::unstable::link_frame as wire;
use mles_sansio::unstable::link_frame::{Handshake, Label, LabelFields, LinkFrame};
use mles_sansio::{CloseReason, Entry, Frame, Frames, Name, NodeId, Nonces, Violation};

const NODE: NodeId = NodeId(1);
const OTHER: NodeId = NodeId(2);

fn room() -> Name {
    "room".into()
}

fn adapter() -> Adapter {
    Adapter::new(Opening {
        backbone: NodeId::backbone(7),
        peer_key: None,
        nonces: Nonces {
            dialer: 1,
            acceptor: 2,
        },
        clock: 1_000,
        max_payload: 100,
        support: Support::Messages,
    })
}

fn handshake(probe: bool) -> Event {
    let handshake = Handshake {
        uid: NODE,
        channel: "mles".into(),
        auth: None,
        path: vec![],
        ts: 1_000,
        max: 10,
        probe,
        ext: Default::default(),
    };
    Event::Frame(LinkFrame::Handshake(handshake).compose())
}

fn join() -> Event {
    let (uid, channel, have) = (NODE, room(), vec![(NODE, 3)]);
    Event::Frame(
        LinkFrame::Join {
            uid,
            channel,
            have,
            ext: None,
        }
        .compose(),
    )
}

fn entry(origin: NodeId, seq: u64, text: &'static str) -> Entry {
    Entry {
        origin,
        seq,
        ts: seq,
        uid: "alice".into(),
        frame: Frame::text(text),
    }
}

fn read(entries: Vec<Entry>, count: u64) -> Event {
    let have = vec![(OTHER, 2)];
    Event::Read {
        channel: room(),
        snapshot: Snapshot {
            have,
            entries,
            count,
            ..Snapshot::default()
        },
        losses: Losses::default(),
    }
}

fn published(count: u64, entry: Entry) -> Event {
    let channel = room();
    Event::Published {
        channel,
        count,
        entry,
        sent: None,
        date: None,
    }
}

/// What the node is sent: the text of payloads, and what the other frames are.
fn sent(actions: &[Action]) -> Vec<String> {
    let frames = actions.iter().filter_map(|action| {
        let Action::Send(frames) = action else {
            return None;
        };
        Some(match frames {
            Frames::Pair(_, payload) => String::from_utf8_lossy(&payload.payload).into_owned(),
            Frames::One(frame) => match wire::parse(frame) {
                Some(LinkFrame::Join { .. }) => "have".into(),
                Some(LinkFrame::Done { .. }) => "done".into(),
                other => format!("{other:?}"),
            },
        })
    });
    frames.collect()
}

/// A link with a joined channel to which five messages were added.
fn joined() -> Adapter {
    let mut adapter = adapter();
    adapter.handle(handshake(false));
    adapter.handle(join());
    adapter.handle(read(vec![], 5));
    adapter
}

#[test]
fn a_probe_gets_the_reply_and_no_link() {
    let actions = adapter().handle(handshake(true));
    let [Action::Send(Frames::One(frame)), Action::Close(why)] = &actions[..] else {
        panic!("{actions:?}");
    };
    assert_eq!(*why, CloseReason::Unneeded);
    let Some(LinkFrame::Handshake(reply)) = wire::parse(frame) else {
        panic!("{frame:?}");
    };
    assert!(reply.uid.is_backbone() && reply.path.is_empty());
    assert_eq!((reply.ts, reply.max), (1_000, 100));
}

#[test]
fn a_join_subscribes_reads_and_is_answered() {
    let mut adapter = adapter();
    adapter.handle(handshake(false));
    let (channel, have) = (room(), vec![(NODE, 3)]);
    let subscribe = Action::Subscribe { channel: room() };
    assert_eq!(
        adapter.handle(join()),
        [subscribe, Action::Read { channel, have }]
    );
    // It is in the answer to come.
    assert_eq!(adapter.handle(published(1, entry(OTHER, 1, "one"))), []);
    let long = entry(OTHER, 2, "longer than the node takes");
    let entries = vec![entry(NODE, 4, "own"), entry(OTHER, 1, "one"), long];
    assert_eq!(
        sent(&adapter.handle(read(entries, 3))),
        ["have", "one", "done"]
    );
}

#[test]
fn messages_go_both_ways() {
    let mut adapter = joined();
    let live = adapter.handle(published(6, entry(OTHER, 3, "three")));
    assert_eq!(sent(&live), ["three"]);
    assert_eq!(adapter.handle(published(7, entry(NODE, 4, "own"))), []);
    let label = LinkFrame::Message(Label {
        uid: "alice".into(),
        channel: room(),
        origin: NODE,
        seq: 5,
        ts: 5,
        ext: LabelFields::default(),
    });
    assert_eq!(adapter.handle(Event::Frame(label.compose())), []);
    let entry = entry(NODE, 5, "five");
    let (channel, announces) = (room(), false);
    let add = Action::Add {
        channel,
        entry: entry.clone(),
        announces,
        sent: None,
        date: None,
    };
    assert_eq!(adapter.handle(Event::Frame(entry.frame)), [add]);
}

#[test]
fn whatever_is_in_doubt_closes_the_link() {
    let restarting = [Action::Close(CloseReason::Restarting)];
    let three = || entry(OTHER, 3, "three");
    let counts = |count| Event::Checked {
        counts: vec![(room(), count)],
        reports: vec![],
        deletions: 0,
    };
    for doubt in [
        published(7, three()),
        published(5, three()),
        counts(6),
        counts(4),
        Event::Lost,
    ] {
        let mut adapter = joined();
        assert_eq!(adapter.handle(doubt.clone()), restarting, "{doubt:?}");
        assert_eq!(adapter.handle(doubt), [], "it has ended");
    }
    let turn = LinkFrame::Path {
        uid: NODE,
        path: vec![],
        turn: true,
    };
    let fault = Action::Close(CloseReason::Violation(Violation::LinkFrame));
    assert_eq!(joined().handle(Event::Frame(turn.compose())), [fault]);
}

#[test]
fn pings_reach_the_engine_and_check_all_channels_in_turn() {
    let mut adapter = adapter();
    adapter.handle(handshake(false));
    let names: Vec<Name> = (10..24).map(|n| format!("c{n}").into()).collect();
    for channel in names.clone() {
        let (uid, have) = (NODE, vec![]);
        adapter.handle(Event::Frame(
            LinkFrame::Join {
                uid,
                channel,
                have,
                ext: None,
            }
            .compose(),
        ));
    }
    let mut checked = Vec::new();
    for _ in 0..6 {
        let actions = adapter.handle(Event::Ping);
        let [Action::Check { channels }] = &actions[..] else {
            panic!("{actions:?}");
        };
        checked.extend(channels.iter().cloned());
        assert_eq!(
            adapter.handle(Event::Checked {
                counts: vec![],
                reports: vec![],
                deletions: 0
            }),
            [Action::Pong]
        );
    }
    checked.dedup();
    assert_eq!(checked, names);
}
