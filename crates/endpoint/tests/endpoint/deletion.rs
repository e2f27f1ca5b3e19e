//! Deletions pass through an endpoint, and outlast it.

use mles_endpoint::Limits;
use mles_sansio::history;
use mles_sansio::{Frame, Output};

use crate::host::{Host, link, peering, settle_all};

fn new_host() -> Host {
    Host::new(peering(), Limits::default())
}

fn erase_first_message(host: &mut Host) {
    let mut history = host.endpoint.node().history("lobby");
    let first = history
        .find(|record| record.frame == Frame::text("4711"))
        .unwrap();
    let id = first.id();
    drop(history);
    assert!(host.endpoint.delete("lobby", id));
}

fn say_two_things(host: &mut Host) {
    let alice = host.join("alice");
    alice.send(&Frame::text("4711"));
    alice.send(&Frame::text("oops"));
    host.settle();
}

fn assert_only_the_second_message(mut hosts: [&mut Host; 2]) {
    let readers = [hosts[0].join("dave"), hosts[1].join("eve")];
    settle_all(&mut hosts);
    for mut reader in readers {
        assert_eq!(reader.receive(), [Frame::text("oops")]);
    }
}

#[test]
fn a_deletion_reaches_the_peer_behind_an_endpoint() {
    let [mut left, mut hub, mut right] = [(); 3].map(|()| new_host());
    link(&mut left, &mut hub);
    link(&mut right, &mut hub);
    let mut bob = right.join("bob");
    say_two_things(&mut left);
    settle_all(&mut [&mut left, &mut hub, &mut right]);
    assert_eq!(bob.receive().len(), 2);

    erase_first_message(&mut left);
    settle_all(&mut [&mut left, &mut hub, &mut right]);
    for host in [&mut hub, &mut right] {
        assert_eq!(host.join("carol").receive(), [Frame::text("oops")]);
        let is_deleted =
            |output: &Output| matches!(output, Output::History(history::Output::Deleted(_)));
        assert!(host.outputs.iter().any(is_deleted));
    }
}

#[test]
fn a_saved_deletion_reaches_a_peer_that_was_away() {
    let [mut away, mut hub] = [(); 2].map(|()| new_host());
    link(&mut away, &mut hub);
    say_two_things(&mut away);
    settle_all(&mut [&mut away, &mut hub]);
    let with_the_message = away.endpoint.save();
    drop(away);
    erase_first_message(&mut hub);
    let saved = hub.endpoint.save();
    assert!(!saved.windows(4).any(|part| part == b"4711"));

    let [mut away, mut hub] = [(); 2].map(|()| new_host());
    hub.endpoint.restore(&saved).unwrap();
    away.endpoint.restore(&with_the_message).unwrap();
    link(&mut away, &mut hub);
    assert_only_the_second_message([&mut hub, &mut away]);
}

#[test]
fn after_a_kill_between_two_saves_a_peer_repeats_the_deletion() {
    let [mut peer, mut hub] = [(); 2].map(|()| new_host());
    link(&mut peer, &mut hub);
    say_two_things(&mut peer);
    settle_all(&mut [&mut peer, &mut hub]);
    let earlier = hub.endpoint.save();
    erase_first_message(&mut peer);
    settle_all(&mut [&mut peer, &mut hub]);

    hub = new_host();
    hub.endpoint.restore(&earlier).unwrap();
    assert_eq!(hub.join("carol").receive().len(), 2);
    peer.settle();
    link(&mut hub, &mut peer);
    assert_only_the_second_message([&mut hub, &mut peer]);
}
