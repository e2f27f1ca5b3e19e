//! Blocks and lists (spec: A9).

use std::time::Duration;

use mles_sansio::ConnId;
use mles_sansio::access::Denial;
use mles_sansio::control::{BLOCKS_MAX, Filter, Input, Output, SendRate};

use super::harness::{HOME, SECOND, Server, per_second, rule, source};

fn filter(change: impl FnOnce(&mut Filter)) -> Filter {
    let mut filter = Filter::default();
    change(&mut filter);
    filter
}

fn guest() -> Filter {
    filter(|it| it.who = Some("guest".into()))
}

fn server() -> Server {
    let mut server = Server::new(SendRate::default());
    server.set_rules(vec![rule("anna", None), rule("guest", None)]);
    server
}

/// A9.1, A9.2
#[test]
fn each_condition_selects_sessions_and_keeps_them_out() {
    let network = (source("192.0.2.0"), source("192.0.2.127"));
    let clients = [
        (("Anna", "room"), "anna", HOME),
        (("Eve", "room"), "guest", "192.0.2.200"),
        (("Eve", "hall"), "anna", "198.51.100.1"),
    ];
    for (filter, expected) in [
        (guest(), [false, true, false]),
        (
            filter(|it| it.uid = Some("Eve".into())),
            [false, true, true],
        ),
        (
            filter(|it| it.channel = Some("room".into())),
            [true, true, false],
        ),
        (
            filter(|it| it.sources = Some(network)),
            [true, false, false],
        ),
        (
            filter(|it| (it.who, it.uid) = (Some("anna".into()), Some("Eve".into()))),
            [false, false, true],
        ),
    ] {
        let mut server = server();
        let join = |server: &mut Server| clients.map(|it| server.join_as(it.0, it.1, it.2));
        let members = join(&mut server);
        server.step(Input::Kick(filter.clone(), 60 * SECOND));
        let count = expected.iter().filter(|it| **it).count() as u64;
        assert_eq!(server.reports, [Output::Kicked(count)]);
        for conns in [members, join(&mut server)] {
            let is_closed = conns.map(|conn| server.closed.get(&conn) == Some(&4004));
            assert_eq!(is_closed, expected, "{filter:?}");
        }
    }
}

/// A9.1, A9.2
#[test]
fn a_block_ends_by_itself() {
    let mut server = server();
    server.step(Input::Kick(guest(), 60 * SECOND));
    server.wait(59 * SECOND);
    assert_eq!(server.post("guest", HOME), Err((Denial::Blocked, SECOND)));
    assert_eq!(server.post("anna", HOME), Ok(()));
    server.wait(SECOND);
    assert_eq!(server.post("guest", HOME), Ok(()));
    assert_eq!(server.world.node.blocks(server.world.now).count(), 0);
}

/// A9.2
#[test]
fn a_blocked_newcomer_neither_probes_nor_replaces_a_member() {
    let mut server = server();
    let member = server.join_as(("Anna", "room"), "anna", HOME);
    let waiting = server.join_as(("Anna", "room"), "guest", HOME);
    server.step(Input::Kick(guest(), 60 * SECOND));
    let late = server.join_as(("Anna", "room"), "guest", HOME);
    server.wait(10 * SECOND);
    assert_eq!(
        Vec::from_iter(server.closed),
        [(waiting, 4004), (late, 4004)]
    );
    assert_eq!(server.pings[&member], 1);
}

#[test]
fn lifting_ends_the_blocks_that_have_its_conditions() {
    let mut server = server();
    let in_room = filter(|it| (it.who, it.channel) = (Some("guest".into()), Some("room".into())));
    let anna = filter(|it| it.who = Some("anna".into()));
    for filter in [&in_room, &anna, &anna] {
        server.step(Input::Kick(filter.clone(), 60 * SECOND));
    }
    server.step(Input::Lift(guest()));
    assert_eq!(server.reports.pop(), Some(Output::Lifted(1)));
    let blocks = Vec::from_iter(server.world.node.blocks(server.world.now));
    assert_eq!(blocks, [(&anna, 60 * SECOND)]);
}

/// A9.1
#[test]
fn a_kick_without_room_for_its_block_does_nothing() {
    let mut server = server();
    let conn = server.join("guest", HOME);
    for number in 0..BLOCKS_MAX {
        let filter = filter(|it| it.uid = Some(number.to_string().into()));
        server.step(Input::Kick(filter, SECOND));
    }
    assert!(!server.reports.contains(&Output::TooManyBlocks));
    server.step(Input::Kick(guest(), SECOND));
    assert_eq!(server.reports.pop(), Some(Output::TooManyBlocks));
    assert!(server.closed.is_empty());
    server.step(Input::Kick(guest(), Duration::ZERO));
    assert_eq!(server.closed[&conn], 4004);
    assert_eq!(server.post("guest", HOME), Ok(()));
}

#[test]
fn the_lists_show_what_each_session_has_sent_and_can_be_continued() {
    let mut server = Server::new(per_second(2));
    server.set_rules(vec![rule("anna", None), rule("guest", None)]);
    let anna = server.join_as(("Anna", "hall"), "anna", HOME);
    server.wait(3 * SECOND);
    let eve = server.join_as(("Eve", "room"), "guest", "2001:db8::7");
    server.send(eve, 5, "spam");
    let (node, now) = (&server.world.node, server.world.now);
    let sessions = node.sessions_after(now, None);
    let rows = sessions.map(|it| {
        (
            it.who,
            it.source,
            it.age,
            it.messages,
            it.bytes,
            it.is_slowed,
        )
    });
    let expected = [
        (Some("anna".into()), source(HOME), 3 * SECOND, 0, 0, false),
        (
            Some("guest".into()),
            source("2001:db8::7"),
            Duration::ZERO,
            2,
            8,
            true,
        ),
    ];
    assert_eq!(Vec::from_iter(rows), expected);
    let later = node.sessions_after(now, Some(ConnId(anna)));
    assert_eq!(Vec::from_iter(later.map(|it| it.uid)), ["Eve".into()]);

    let hall = node.channels_after(None).next().unwrap();
    let later = node.channels_after(Some(hall.group));
    let rows = later.map(|it| (it.name, it.sessions, it.messages, it.bytes));
    assert_eq!(Vec::from_iter(rows), [("room".into(), 1, 2, 8)]);
    let senders = node
        .internals()
        .messages_of("room")
        .map(|(_, who)| who.cloned());
    assert_eq!(Vec::from_iter(senders), vec![Some("guest".into()); 2]);
}
