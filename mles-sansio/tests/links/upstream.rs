//! Choice and timing of dials, and the end of links (U1, G1).

use std::time::Duration;

use mles_sansio::{
    CloseReason, ConnId, Ending, Event, NodeId, Notice, Output, Parting, PeerId, Role, Source,
    Violation,
};

use super::frames::{NONCES, handshake, join, path};
use super::harness::{A, B, Linked, SECOND, closes, dialed, unreachable};
use crate::common::{self, open_peering, open_peering_with};

#[test]
fn peers_are_dialed_in_order_with_backoff() {
    // U1.1, U1.2, U1.3: three passes over two unreachable peers, without jitter.
    let mut node = Linked::new(open_peering_with(|it| it.peering.jitter_percent = 0));
    let peers = vec![PeerId(1), PeerId(2)];
    node.event(Event::Peers { peers });
    let mut dials = Vec::new();
    for _ in 0..6 {
        let (at, _) = node.world.node.next_timeout().expect("a dial");
        let wait = at.since(node.world.now.mono);
        let outputs = node.wait(wait);
        let Some(Output::Dial { peer }) = outputs.first() else {
            panic!("{outputs:?}");
        };
        dials.push((peer.0, wait.as_millis()));
        node.event(unreachable(*peer));
    }
    assert_eq!(
        dials,
        [(1, 0), (2, 250), (1, 250), (2, 250), (1, 500), (2, 250)]
    );
}

#[test]
fn the_backoff_continues_while_upstreams_do_not_last() {
    // U1.3
    let mut node = Linked::new(open_peering_with(|config| {
        config.peering.jitter_percent = 0
    }));
    node.link_above(1, A, &[]);
    let peer = PeerId(1);
    for (conn, millis) in [(1, 250), (2, 500), (3, 1000)] {
        node.event(Event::Closed {
            conn: ConnId(conn),
            how: Ending::CloseFrame(1001),
        });
        let dial = Output::Dial { peer };
        assert!(!node.wait(Duration::from_millis(millis - 1)).contains(&dial));
        assert!(node.wait(Duration::from_millis(1)).contains(&dial));
        node.event(dialed(conn + 1, peer));
        node.receive(conn + 1, &handshake(A, &[], node.world.now.unix));
    }
}

#[test]
fn root_changes_increase_the_probe_delay() {
    // G1.1, G1.9: the delay doubles with each change of the root, up to a factor of 128. After 4
    // minutes without a change it starts over.
    let mut config = open_peering();
    config.peering.probe_after_min = SECOND;
    config.peering.probe_after_max = SECOND;
    let mut node = Linked::new(config);
    node.link_above(1, A, &[]);
    let peers = vec![PeerId(1), PeerId(2)];
    node.event(Event::Peers { peers });
    let dials = |outputs: Vec<Output>| outputs.contains(&Output::Dial { peer: PeerId(2) });
    let peer = PeerId(2);
    assert!(
        dials(node.wait(Duration::ZERO)),
        "a new list is tried at once"
    );
    node.event(unreachable(peer));
    let mut waits = Vec::new();
    for root in 0x10..0x1a {
        node.receive(1, &path(A, &[NodeId(root)]));
        let mut wait = 0;
        while !dials(node.wait(SECOND)) {
            wait += 1;
        }
        waits.push(wait + 1);
        node.event(unreachable(peer));
    }
    assert_eq!(waits, [2, 4, 8, 16, 32, 64, 128, 128, 128, 128]);
    node.wait(240 * SECOND);
    node.event(unreachable(peer));
    node.receive(1, &path(A, &[NodeId(0x20)]));
    assert!(dials(node.wait(SECOND)));
}

#[test]
fn dialing_the_current_upstream_replaces_the_link() {
    // G1.3: the upstream uses the new connection as the link (O1.6), so the old one is closed.
    let mut node = Linked::new(open_peering());
    node.link_above(1, A, &[]);
    let peers = vec![PeerId(1), PeerId(2)];
    node.event(Event::Peers { peers });
    // The probe finds another tree. Meanwhile the upstream has taken over that address.
    for (conn, uid) in [(2, B), (3, A)] {
        node.wait(SECOND);
        node.event(dialed(conn, PeerId(2)));
        node.receive(conn, &handshake(uid, &[], node.world.now.unix));
    }
    let links = [1, 3].map(|conn| node.world.node.internals().link(ConnId(conn)));
    assert_eq!(links, [None, Some(A)]);
    assert_eq!(node.world.node.upstream(), Some(A));
}

/// The reported end of a link.
fn parting(outputs: &[Output]) -> (Option<PeerId>, Parting, u64, u64) {
    let told = outputs.iter().find_map(|output| {
        let Output::Notice(Notice::Unlinked {
            peer,
            why,
            received,
            sent,
            ..
        }) = output
        else {
            return None;
        };
        Some((*peer, why.clone(), *received, *sent))
    });
    told.expect("the end of a link")
}

#[test]
fn closed_links_are_reported_with_the_cause() {
    let closed = |code| Event::Closed {
        conn: ConnId(1),
        how: Ending::CloseFrame(code),
    };
    let violation = CloseReason::Violation(Violation::LinkFrame);
    let bad = || common::text(1, "{}");
    for (event, why, shown) in [
        (common::lost(1), Parting::Lost, "the connection was lost"),
        (
            closed(1012),
            Parting::There(1012),
            "closed by the other end with 1012: it is restarting",
        ),
        (
            closed(4444),
            Parting::There(4444),
            "closed by the other end with 4444",
        ),
        (
            bad(),
            Parting::Here(violation),
            "closed here with 4012: a frame that may not be sent here",
        ),
        (
            Event::Peers { peers: Vec::new() },
            Parting::Here(CloseReason::Unneeded),
            "closed here with 1000: not needed any more",
        ),
        (
            Event::Shutdown,
            Parting::Here(CloseReason::Restarting),
            "closed here with 1012: server is restarting: reconnect",
        ),
    ] {
        let mut node = Linked::new(open_peering());
        let linked = node.link_above(1, A, &[]);
        let told = Notice::Linked {
            conn: ConnId(1),
            node: A,
            upstream: true,
            peer: Some(PeerId(1)),
            source: Source(0),
        };
        assert!(linked.contains(&Output::Notice(told)), "{linked:?}");
        node.join(2, "bob", "room");
        node.receive(1, &join(A, "room", &[(A, 1)]));
        let ts = node.world.now.unix;
        node.message(1, A, 1, ts, "one");
        // Bob's announcement was sent, and one message received.
        let outputs = node.event(event);
        assert_eq!(parting(&outputs), (Some(PeerId(1)), why.clone(), 1, 1));
        assert_eq!(why.to_string(), shown);
    }
    // An accepted link has no peer, but a source.
    let mut node = Linked::new(open_peering());
    let opened = Event::Opened {
        conn: ConnId(1),
        role: Role::Peer(NONCES),
        source: Source(7),
    };
    node.event(opened);
    let linked = node.receive(1, &handshake(B, &[], node.world.now.unix));
    let (conn, link) = (ConnId(1), true);
    assert!(linked.contains(&Output::Resume { conn, link }));
    let from = linked.iter().find_map(|output| {
        let Output::Notice(Notice::Linked { peer, source, .. }) = output else {
            return None;
        };
        Some((*peer, *source))
    });
    assert_eq!(from, Some((None, Source(7))));
    assert_eq!(
        parting(&node.event(common::lost(1))),
        (None, Parting::Lost, 0, 0)
    );
}

#[test]
fn a_silent_link_is_pinged_and_closed() {
    // U1.6: a ping every 5 s, whether anything arrives or not. 20 s of silence close the link.
    let mut node = Linked::new(open_peering());
    node.answers = false;
    node.link_below(1, A);
    let conn = ConnId(1);
    let pings = |outputs: &[Output]| {
        let ping = |output: &&Output| **output == Output::Ping { conn };
        outputs.iter().filter(ping).count()
    };
    assert_eq!(pings(&node.wait(19 * SECOND)), 3);
    node.event(Event::Pong { conn });
    assert_eq!(pings(&node.wait(20 * SECOND)), 4);
    assert_eq!(closes(&node.wait(SECOND), 1), Some(4005));
}

#[test]
fn a_peer_that_is_listed_again_while_being_dialed() {
    // U1.5: a peer is removed from the list while it is dialed, and added again before the answer.
    // The answer counts.
    let mut node = Linked::new(open_peering());
    let peer = PeerId(0);
    let peers = |peers: &[PeerId]| Event::Peers {
        peers: peers.to_vec(),
    };
    node.event(peers(&[peer]));
    assert_eq!(node.event(Event::Timeout), [Output::Dial { peer }]);
    assert_eq!(node.event(peers(&[])), []);
    assert_eq!(node.event(peers(&[peer])), []);
    assert_eq!(node.event(Event::Timeout), [], "it is dialed already");
    node.event(unreachable(peer));
    let dials = node.wait(Duration::from_secs(1));
    assert!(dials.contains(&Output::Dial { peer }), "{dials:?}");
}
