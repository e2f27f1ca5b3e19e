//! When a node compares or offers a channel (spec: V9.3, V9.9).

use super::*;

/// V9.3, V9.9
#[test]
fn only_a_replica_copies_an_unused_channel_from_above() {
    for (is_replica, expected) in [(false, "names"), (true, "get")] {
        let mut server = Server::kept(9);
        server.enable_repair(is_replica);
        let peer = server.link_above(B);
        assert_eq!(
            server.envelopes_with(peer.conn, "want").len(),
            usize::from(is_replica)
        );
        assert_eq!(list_room(&mut server, peer)["repair"], expected);
    }
}

/// V9.10
#[test]
fn reconnects_share_one_comparison_and_a_day_brings_the_next() {
    let mut server = archive(&[1], &[]);
    let finish_round = |server: &mut Server, peer| {
        let has_begun = sent(server, peer)["repair"] == "names";
        if has_begun {
            server.tell(peer, json!({"repair": "channels", "channels": []}));
        }
        usize::from(has_begun)
    };
    let mut rounds = 0;
    for _ in 0..10 {
        let peer = server.link(B, true);
        server.wait(2 * SECOND);
        rounds += finish_round(&mut server, peer);
        server.step(Event::Closed {
            conn: ConnId(peer.conn),
            how: Ending::Lost,
        });
    }
    assert_eq!(rounds, 1);
    let peer = server.link(B, true);
    for (pause, expected) in [(60 * SECOND, 1), (23 * HOUR, 0), (HOUR, 1)] {
        server.wait(pause);
        assert_eq!(finish_round(&mut server, peer), expected);
    }
}

/// V9.2, V9.10
#[test]
fn a_failed_or_partial_answer_is_no_complete_comparison() {
    for (answer, is_complete) in [
        (json!({"repair": "same"}), true),
        (json!({"repair": "same", "partial": true}), false),
        (json!({"repair": "failed"}), false),
    ] {
        let mut server = archive(&[1], &[]);
        let peer = server.link(B, true);
        list_room(&mut server, peer);
        server.tell(peer, answer);
        exchange(
            &mut server,
            peer,
            json!({"repair": "channels", "channels": []}),
        );
        let status = server.world.node.internals().repairs().next().unwrap();
        assert_eq!(
            (status.compared_at.is_some(), status.is_incomplete),
            (is_complete, !is_complete)
        );
        server.wait(60 * SECOND);
        assert_eq!(sent(&mut server, peer).is_null(), is_complete);
    }
}

/// V9.11
#[test]
fn a_copy_from_one_peer_starts_a_comparison_with_another() {
    let mut server = archive(&[1], &[]);
    let other = server.link(C, true);
    server.wait(SECOND);
    server.tell(other, json!({"repair": "channels", "channels": []}));
    server.wait(SECOND);
    assert!(server.envelopes_with(other.conn, "digest").is_empty());
    supply(&mut server, &record(A, 2, 2));
    server.wait(2 * SECOND);
    assert_eq!(server.envelope_with(other.conn, "digest")["of"], ROOM);
}

/// V9.11
#[test]
fn a_hole_that_two_peers_fill_and_restore_starts_only_one_comparison() {
    // The archive doubts 4 because of its unknown loss, or because it has no later message.
    for (rows, loss) in [(&[2, 5][..], Some(START + 4)), (&[2], None)] {
        let mut server = archive(rows, &[]);
        server.store.unknown_loss = loss;
        let (filler, restorer) = (server.link(C, true), server.link(B, true));
        server.wait(SECOND);
        for peer in [filler, restorer] {
            let answer = json!({"repair": "channels", "channels": []});
            exchange(&mut server, peer, answer);
        }
        // If the server compares the channel, the peer lists these holes.
        let answer = |server: &mut Server, peer: Peer, holes: &str| {
            server.wait(2 * SECOND);
            let frames = server.take_frames(peer.conn);
            let has_compared = frames.iter().any(|it| split(it).0["repair"] == "compare");
            if has_compared {
                server.tell(peer, json!({"repair": "differs"}));
                server.tell(peer, copies(0, "", holes));
            }
            let has_hole = server.store.holes.iter().any(|hole| hole.seq == 4);
            (has_compared, has_hole)
        };
        server.tell(restorer, json!({"repair": "offer", "channels": [ROOM]}));
        for expected in [(true, false), (false, true)] {
            assert_eq!(answer(&mut server, restorer, &hole(4)), (true, true));
            assert_eq!(answer(&mut server, filler, ""), expected, "{loss:?}");
        }

        // After a loss in the own archive, the hole counts as new.
        server.store.holes.clear();
        server.step(Input::Repair);
        server.wait(2 * SECOND);
        for peer in [filler, restorer] {
            let answer = json!({"repair": "channels", "channels": []});
            exchange(&mut server, peer, answer);
        }
        server.tell(restorer, json!({"repair": "offer", "channels": [ROOM]}));
        assert_eq!(answer(&mut server, restorer, &hole(4)), (true, true));
        assert_eq!(answer(&mut server, filler, ""), (true, false));
    }
}

/// V9.11
#[test]
fn a_new_hole_starts_a_comparison_of_its_channel() {
    let mut server = archive(&[1], &[]);
    let (other, peer) = (server.link(C, true), server.joined_link(B));
    server.wait(SECOND);
    server.tell(other, json!({"repair": "channels", "channels": []}));
    server.wait(2 * SECOND);
    assert!(server.envelopes_with(other.conn, "digest").is_empty());
    server.report_lost(peer, &record(A, 2, 2));
    server.wait(2 * SECOND);
    assert_eq!(server.envelope_with(other.conn, "digest")["of"], ROOM);
}

/// V9.12
#[test]
fn a_message_that_was_reported_as_lost_is_offered_to_its_sender() {
    let mut server = archive(&[], &[]);
    let (peer, late) = (server.joined_link(B), record(A, 1, 1));
    let has_offered = |server: &mut Server| {
        server.wait(2 * SECOND);
        let frames = server.envelopes_with(peer.conn, "repair");
        frames.iter().any(|fields| fields["repair"] == "offer")
    };
    server.forward(peer, &record(B, 1, 1));
    server.report_lost(peer, &late);
    assert!(!has_offered(&mut server));
    server.forward(peer, &late);
    assert!(has_offered(&mut server));
}

/// V9.12
#[test]
fn an_offer_is_repeated_once_the_peer_has_begun_to_compare_all_channels() {
    let mut server = archive(&[], &[]);
    let peer = server.link(B, true);
    let offers_next_message = |server: &mut Server| {
        server.take(peer.conn);
        server.post("m");
        sent(server, peer)["repair"] == "offer"
    };
    assert!(offers_next_message(&mut server));
    for (after, is_repeated) in [("later", false), ("", true)] {
        server.tell(peer, json!({"repair": "names", "after": after}));
        assert_eq!(offers_next_message(&mut server), is_repeated);
    }
}

/// V9.3
#[test]
fn an_upper_end_copies_a_channel_that_it_has_never_used() {
    let mut server = archive(&[], &[]);
    let peer = server.link(B, true);
    assert_eq!(list_room(&mut server, peer)["repair"], "get");
}

/// V9.10, V9.12
#[test]
fn an_archive_that_is_usable_again_offers_the_channels_that_differ() {
    let mut server = archive(&[1], &[]);
    let peer = server.link(B, true);
    let offers_after_difference = |server: &mut Server| {
        server.tell(peer, json!({"repair": "differs"}));
        let frames = server.envelopes_with(peer.conn, "repair");
        server.tell(peer, copies(0, "", ""));
        frames.iter().any(|fields| fields["repair"] == "offer")
    };
    let end_of_list = json!({"repair": "channels", "channels": []});
    server.step(Input::Repair);
    // The first round is incomplete, so the node repeats it.
    list_room(&mut server, peer);
    server.tell(peer, json!({"repair": "failed"}));
    exchange(&mut server, peer, end_of_list.clone());
    server.wait(60 * SECOND);
    assert_eq!(list_room(&mut server, peer)["repair"], "compare");
    assert!(offers_after_difference(&mut server));
    server.tell(peer, end_of_list);
    // Two archives that always differ must not answer each other's offers with further offers.
    assert_eq!(exchange(&mut server, peer, get("", ""))["repair"], "copies");
    server.tell(peer, json!({"repair": "offer", "channels": [ROOM]}));
    server.wait(9 * SECOND);
    assert_eq!(sent(&mut server, peer)["repair"], "compare");
    assert!(!offers_after_difference(&mut server));
}
