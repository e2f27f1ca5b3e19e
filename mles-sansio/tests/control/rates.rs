//! Send rates (spec: A8).

use std::net::Ipv4Addr;

use mles_sansio::access::Denial;
use mles_sansio::control::{Output, Quota, SendRate};

use super::harness::{HOME, SECOND, Server, per_second, rule, source};
use crate::common::lost;

/// A8.1, A8.2
#[test]
fn a_burst_passes_and_the_rest_follows_at_the_rate() {
    let mut server = Server::new(per_second(10));
    let conn = server.join("", HOME);
    assert_eq!(server.send(conn, 45, "x"), 10);
    assert_eq!(server.wait(SECOND / 2), 5);
    assert_eq!(server.wait(3 * SECOND), 30);
    server.wait(20 * SECOND);
    assert_eq!(
        server.send(conn, 45, "x"),
        10,
        "a bucket holds no more than the amount"
    );
    assert!(server.closed.is_empty());
}

/// A8.1
#[test]
fn a_message_above_the_burst_passes_and_is_paid_for_afterwards() {
    let mut server = Server::new(SendRate::new(None, Quota::new(100, SECOND)));
    let conn = server.join("", HOME);
    assert_eq!(server.send(conn, 2, &"x".repeat(500)), 1);
    assert_eq!(server.wait(4 * SECOND), 0);
    assert_eq!(server.wait(SECOND / 100), 1);
}

/// A8.1
#[test]
fn reconnecting_gains_nothing() {
    let mut server = Server::new(per_second(2));
    let first = server.join("", HOME);
    assert_eq!(server.send(first, 2, "x"), 2);
    server.step(lost(first));
    let second = server.join("", HOME);
    assert_eq!(server.send(second, 1, "x"), 0);
    assert_eq!(server.wait(SECOND / 2), 1);
}

/// A8.1, A8.4
#[test]
fn who_shares_a_bucket() {
    let mut shared = rule("shared", None);
    shared.is_shared = true;
    for (first, second, is_shared) in [
        (("anna", HOME), ("anna", "192.0.2.2"), true),
        (("anna", HOME), ("bob", HOME), false),
        (("shared", HOME), ("shared", HOME), true),
        (("shared", HOME), ("shared", "192.0.2.2"), false),
        (("", HOME), ("", HOME), true),
        (("", HOME), ("", "192.0.2.2"), false),
        (("", "2001:db8::1"), ("", "2001:db8::ffff:2"), true),
        (("", "2001:db8::1"), ("", "2001:db8:0:1::1"), false),
    ] {
        let mut server = Server::new(per_second(1));
        let [anna, bob, open] = ["anna", "bob", "open"].map(|name| rule(name, None));
        server.set_rules(vec![anna, bob, open, shared.clone()]);
        let conn = server.join(first.0, first.1);
        assert_eq!(server.send(conn, 1, "x"), 1);
        let refusal = is_shared.then_some((Denial::RateExceeded, SECOND));
        assert_eq!(
            server.post(second.0, second.1).err(),
            refusal,
            "{first:?} {second:?}"
        );
    }
}

/// A8.1
#[test]
fn the_rate_of_a_rule_replaces_the_default() {
    let mut server = Server::new(per_second(1));
    let mut other_line = rule("anna", Some(per_second(3)));
    other_line.channels.clear();
    let bridge = rule("bridge", Some(SendRate::default()));
    let open = rule("open", Some(per_second(2)));
    server.set_rules(vec![
        rule("anna", None),
        other_line,
        bridge,
        open,
        rule("bob", None),
    ]);
    for (key, burst) in [("anna", 3), ("bridge", 50), ("", 2), ("bob", 1)] {
        let conn = server.join(key, HOME);
        assert_eq!(server.send(conn, 50, "x"), burst, "{key}");
    }
}

/// A8.1
#[test]
fn a_changed_rate_applies_to_open_sessions() {
    let mut server = Server::new(SendRate::default());
    server.set_rules(vec![rule("anna", None)]);
    let conn = server.join("anna", HOME);
    let limited = || vec![rule("anna", Some(per_second(2)))];
    server.set_rules(limited());
    assert_eq!(server.send(conn, 9, "x"), 2);
    server.set_rules(limited());
    assert_eq!(server.unread(conn), 7, "a reload alone refills nothing");
    server.set_rules(vec![rule("anna", None)]);
    assert_eq!(server.unread(conn), 0);
}

/// A8.2
#[test]
fn sessions_with_one_bucket_take_turns() {
    let mut server = Server::new(per_second(10));
    let conns = [(); 3].map(|()| server.join("", HOME));
    let at_once: u64 = conns.iter().map(|it| server.send(*it, 1000, "x")).sum();
    assert_eq!(at_once, 12);
    let before = conns.map(|conn| server.unread(conn));
    assert_eq!(server.wait(30 * SECOND), 300);
    assert_eq!(conns.map(|conn| server.unread(conn) + 100), before);
}

/// A8.3
#[test]
fn a_hold_is_no_silence() {
    let mut server = Server::new(SendRate::new(Quota::new(1, 600 * SECOND), None));
    let conn = server.join_as(("anna", "room"), "", HOME);
    server.send(conn, 1, "x");
    server.wait(240 * SECOND);
    assert_eq!(server.pings[&conn], 10);
    let newcomer = server.join_as(("anna", "room"), "", HOME);
    server.wait(360 * SECOND);
    assert_eq!(Vec::from_iter(server.closed.clone()), [(newcomer, 4002)]);
    server.wait(95 * SECOND);
    assert!(
        !server.closed.contains_key(&conn),
        "the silence counts from the end of the hold"
    );
    server.wait(30 * SECOND);
    assert_eq!(server.closed[&conn], 4005);
}

/// A8.4
#[test]
fn a_refused_request_costs_nothing_and_is_not_stored() {
    let mut server = Server::new(per_second(2));
    assert_eq!([server.post("", HOME), server.post("", HOME)], [Ok(()); 2]);
    for _ in 0..5 {
        assert_eq!(
            server.post("", HOME),
            Err((Denial::RateExceeded, SECOND / 2))
        );
    }
    server.wait(SECOND / 2);
    assert_eq!(server.post("", HOME), Ok(()));
    assert_eq!(server.world.node.history("room").count(), 3);
}

/// A8.7
#[test]
fn patient_requests_get_their_turns_in_order_and_pay_once() {
    let mut server = Server::new(per_second(1));
    let mut caller = mles_sansio::publish::Caller::new("room".into());
    caller.patience = 2 * SECOND;
    assert_eq!(
        [(); 4].map(|()| server.post_as(caller.clone())),
        [
            Ok(()),
            Err((Denial::Queued, SECOND)),
            Err((Denial::Queued, 2 * SECOND)),
            Err((Denial::RateExceeded, 3 * SECOND))
        ]
    );

    caller.has_waited = true;
    for _ in 0..2 {
        server.wait(SECOND);
        assert_eq!(server.post_as(caller.clone()), Ok(()));
    }
    caller.has_waited = false;
    assert_eq!(server.post_as(caller), Err((Denial::Queued, SECOND)));
}

/// A8.7
#[test]
fn a_request_that_has_waited_still_keeps_to_the_rate_of_bytes() {
    let mut server = Server::new(SendRate::new(None, Quota::new(1, SECOND)));
    let mut caller = mles_sansio::publish::Caller::new("room".into());
    caller.has_waited = true;
    assert_eq!(server.post_as(caller.clone()), Ok(()));
    assert!(matches!(
        server.post_as(caller),
        Err((Denial::RateExceeded, _))
    ));
}

#[test]
fn a_slowed_sender_is_reported_once_a_minute_and_listed_while_it_lasts() {
    let mut server = Server::new(per_second(1));
    server.set_rules(vec![rule("anna", None)]);
    let conn = server.join("anna", HOME);
    server.send(conn, 100, "x");
    server.wait(90 * SECOND);
    let (who, source) = (Some("anna".into()), source(HOME));
    assert_eq!(server.reports, vec![Output::Slowed { who, source }; 2]);
    let slowed = |it: &Server| {
        let senders = it.world.node.internals().slowed_senders(it.world.now);
        Vec::from_iter(senders.map(|it| it.duration))
    };
    assert_eq!(slowed(&server), [90 * SECOND]);
    server.wait(30 * SECOND);
    assert_eq!(slowed(&server), []);
}

#[test]
fn addresses_above_the_limit_share_a_bucket_until_others_are_full_again() {
    let mut server = Server::new(per_second(1));
    let address = |number: u32| Ipv4Addr::from_bits(number).to_string();
    for number in 0..=65_536 {
        assert_eq!(server.post("", &address(number)), Ok(()));
    }
    assert!(server.post("", &address(70_000)).is_err());
    server.wait(10 * SECOND);
    for number in 70_000..70_003 {
        assert_eq!(server.post("", &address(number)), Ok(()));
    }
}
