//! Peers that mean harm, or are broken: the members of the server talk on, and what it holds for the peers is bounded.

use black_box::{Binary, Launch, Message, Peer, Talk, heavy, nonce, suite};

suite! {
    #[ignore = "slow: run by .ci/run deep"]
    a_flood_of_joins,
    #[ignore = "slow: run by .ci/run deep"]
    a_flood_of_leaves,
    a_flood_of_paths,
    a_peer_that_hears_nothing,
}

const MIB: u64 = 1 << 20;

/// Two who talk on a server that takes peers.
fn talk(binary: &Binary) -> Talk {
    Talk::on(Launch::new(binary).below(&[]).start())
}

/// C1.8, M3.7: on one link so many channels can be joined, and no more. An empty one that is joined on a link takes
/// 1.5 KiB at most, all maps that know it taken together: 96 MiB for all of them. Without the bound there would be
/// no end to that.
fn a_flood_of_joins(binary: &Binary) {
    const CHANNELS: usize = 65_536;
    const BATCH: usize = 1_000;
    let _heavy = heavy();
    // With the default budget, its limit comes first (M3.5).
    let launch = Launch::new(binary).line("--history-bytes 128MiB");
    let mut talk = Talk::on(launch.below(&[]).start());
    let mut peer = Peer::link(talk.server.tls());
    let (mut joined, mut refused) = (0, 0);
    for batch in 0..(CHANNELS + BATCH).div_ceil(BATCH) {
        for number in 0..BATCH {
            peer.send_join(&format!("{batch}-{number}"));
        }
        while joined + refused < (batch + 1) * BATCH {
            let heard = peer.hear();
            refused += usize::from(heard["peer"] == false);
            joined += usize::from(!heard["done"].is_null());
        }
        talk.round();
    }
    assert_eq!(joined, CHANNELS);
    // One that is joined already may be joined again, and one that is left makes room for another.
    peer.join("0-0");
    peer.send_leave("0-0");
    peer.join("one more");
    talk.end_of_links(112 * MIB);
}

/// C1.7: leaves, of what is joined and of what is not.
fn a_flood_of_leaves(binary: &Binary) {
    let _heavy = heavy();
    let mut talk = talk(binary);
    let mut peer = Peer::link(talk.server.tls());
    for round in 0..20 {
        for number in 0..1_000 {
            let channel = format!("{round}-{number}");
            if number % 4 == 0 {
                peer.send_join(&channel);
            }
            peer.send_leave(&channel);
            peer.send_leave(&channel);
        }
        // Replies to joins that were left at once may be there or not.
        let _ = peer.client.recv_until_settled();
        talk.round();
    }
    // Nothing of all that is held.
    talk.end_of_links(16 * MIB);
}

/// R1.4, G1.1: an upstream whose path changes all the time, each with another root.
fn a_flood_of_paths(binary: &Binary) {
    let mut talk = talk(binary);
    let mut peer = Peer::above(&talk.server);
    for number in 0..5_000 {
        let path: Vec<String> = (0..number % 60).map(|_| nonce()).collect();
        peer.say(serde_json::json!({"peer": true, "path": path}));
        if number % 1_000 == 0 {
            talk.round();
        }
    }
    talk.end_of_links(8 * MIB);
}

/// S1.3, S1.6, section 10: what a link that does not read is to get is taken from the history; what leaves that is
/// kept up to 4 MiB, and then left out.
fn a_peer_that_hears_nothing(binary: &Binary) {
    let _heavy = heavy();
    let mut talk = talk(binary);
    let mut peer = Peer::link(talk.server.narrow_tls());
    peer.join("talk");
    let large = Message::binary(vec![7; 64 << 10]);
    for _ in 0..800 {
        // On a busy machine this loop takes longer than a link may be silent (U1.6).
        peer.client.send(Message::Pong("".into()));
        talk.alice.send(large.clone());
        talk.bob.expect([large.clone()]);
    }
    talk.round();
    // It may read on where it was, and has what there is: headers and payloads.
    let got = peer.client.recv_until("pong 1").len();
    assert!(got < 2 * 400, "{got}");
    // Of 50 MiB: 8 MiB of history, 4 MiB that are kept, and some of what is under way.
    talk.end_of_links(24 * MIB);
}
