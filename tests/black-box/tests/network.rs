//! Networks of servers, also while servers are killed: each client hears each other once, nothing is lost among
//! the others, and the histories are the same everywhere.

use std::time::Instant;

use black_box::{Crowd, DEADLINE, Network, Pair, heavy, pairs};

pairs! {
    a_ring_of_three,
    two_trees_become_one,
    root_comes_back,
    middle_is_killed_under_load,
    #[ignore = "slow: run by .ci/run deep"]
    servers_in_the_middle_come_and_go,
}

/// R1.2, R1.3: a ring is cut once, and nothing is lost or repeated by that.
fn a_ring_of_three(pair: &Pair) {
    talk_everywhere(pair, &[&[1], &[2], &[0]]);
}

/// G1.1, G1.2: a server that names two others, which know nothing of each other, makes one tree of all.
fn two_trees_become_one(pair: &Pair) {
    talk_everywhere(pair, &[&[], &[], &[0, 1]]);
}

/// On each server, two clients on each of four channels; each sends while the tree may still be in the making.
fn talk_everywhere(pair: &Pair, peers: &[&[usize]]) {
    let network = Network::started(pair, peers);
    let mut crowd = Crowd::default();
    let nodes: Vec<_> = (0..peers.len()).collect();
    for name in ["one", "another"] {
        crowd.join_each(&network, name, &nodes, 4);
    }
    crowd.send_each(10);
    network.wait_for_one_tree();
    crowd.meet();
    crowd.send_each(10);
    crowd.hear_all();
    let members = (2 * peers.len()) as u64;
    assert_eq!(crowd.assert_accounted(), 4 * members * (members - 1) * 20);
    let histories = crowd.compare_histories(network.running());
    for history in histories.values() {
        // Announcements, messages, and the last one.
        assert_eq!(history.len() as u64, members * 21 + 1);
    }
    crowd.assert_accounted();
}

/// P6, C1.3, U1.2: the root is killed and comes back empty. What those below it send meanwhile, and before, is in
/// its history again, and nobody below gets anything twice.
fn root_comes_back(pair: &Pair) {
    let mut network = Network::started(pair, &[&[], &[0], &[0]]);
    network.wait_for_one_tree();
    let mut crowd = Crowd::default();
    crowd.join_each(&network, "on", &[0, 1, 2], 4);
    crowd.meet();
    crowd.send_each(10);
    crowd.hear_all();
    network.kill(0);
    crowd.forget(0);
    crowd.send_each(10);
    network.start(0);
    for below in [1, 2] {
        network.wait_for_links(below, 2);
    }
    // Who is there at once gets what is there, and the rest when it comes.
    crowd.join_each(&network, "watcher", &[0], 4);
    crowd.hear_all();
    crowd.assert_accounted();
    let histories = crowd.compare_histories(network.running());
    for (channel, history) in histories {
        // Of three there are an announcement and ten messages; of two of them ten more; the watcher; the last one.
        let count = 3 * 11 + 2 * 10 + 1 + 1;
        assert_eq!(history.len(), count, "{channel}: {history:#?}");
    }
    crowd.assert_accounted();
}

/// S1.3, S1.5, U1.2: a server in the middle is killed while hundreds of messages a second go over it, and the one
/// below it goes to its second peer. What clients of the others send is received by each other client of them once,
/// and what one of them has of those whose server is gone, all have.
fn middle_is_killed_under_load(pair: &Pair) {
    let _heavy = heavy();
    let mut network = Network::in_order(pair, &[&[], &[0], &[1, 0], &[2]]);
    let mut crowd = Crowd::default();
    crowd.join_each(&network, "on", &[0, 2], 20);
    crowd.join_each(&network, "on", &[1, 3], 3);
    crowd.meet();
    let mut killed = None;
    let mut back = None;
    crowd.send_at(500, |crowd, sent| {
        if sent >= 500 && killed.is_none() {
            network.kill(1);
            killed = Some(Instant::now());
            crowd.forget(1);
        }
        if let Some(killed) = killed {
            assert!(Instant::now() < killed + DEADLINE, "no link");
        }
        if back.is_none() && network.dialed(2) >= 2 {
            back = Some(sent);
        }
        back.is_none_or(|back| sent < back + 500)
    });
    crowd.hear_all();
    crowd.assert_accounted();
    crowd.compare_histories(network.running());
    crowd.assert_accounted();
}

/// U1.2, G1.1, P3: two servers connect two others, and are killed in turns while messages go over them; each is back
/// before the other goes. What the clients at the ends send is received at the other end once and in order.
fn servers_in_the_middle_come_and_go(pair: &Pair) {
    let mut network = Network::started(pair, &[&[2, 3], &[3, 2], &[3], &[2]]);
    network.wait_for_one_tree();
    let mut crowd = Crowd::default();
    crowd.join_each(&network, "on", &[0, 1], 10);
    crowd.meet();
    for round in 0..6 {
        let gone = 2 + round % 2;
        crowd.send_at(200, |_, sent| sent < 50);
        network.kill(gone);
        // While they look for another way, and on it.
        crowd.send_at(200, |_, sent| sent < 200);
        crowd.hear_all();
        crowd.assert_accounted();
        network.start(gone);
        crowd.send_at(200, |_, sent| sent < 50);
        network.wait_for_one_tree();
    }
    crowd.hear_all();
    crowd.assert_accounted();
    crowd.compare_histories(network.running());
    crowd.assert_accounted();
}
