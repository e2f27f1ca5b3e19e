//! Messages that reach the engine late, because their hosts were away from it.

use std::time::Duration;

use super::{LIMITS, hosts};
use crate::engine::Limits;

/// Two hosts without the engine accept two messages each, then a third host with it two more. What
/// does a newcomer get when all are back? Histories keep two messages.
fn newcomer(limits: Limits) -> Vec<String> {
    let mut net = hosts(4, limits);
    let clients = [0, 1, 2].map(|host| net.join(host, &format!("u{host}"), "room"));
    net.settle(1);
    net.engines_are_away = true;
    net.lose_sessions(|host| host < 2);
    for (number, client) in [0, 0, 1, 1, 2, 2].into_iter().enumerate() {
        net.say(clients[client], &format!("{number}"));
        net.settle_for(Duration::from_millis(1));
    }
    net.engines_are_away = false;
    net.settle(60);
    let newcomer = net.join(3, "new", "room");
    net.settle(3);
    let messages = net.messages(newcomer);
    messages[messages.len() - 2..].to_vec()
}

/// P4
#[test]
fn the_engine_keeps_the_newest_messages_and_not_the_last_to_arrive() {
    let limits = Limits {
        entries: 2,
        ..LIMITS
    };
    assert_eq!(newcomer(limits), ["4", "5"]);
    let by_arrival = Limits {
        by_arrival: true,
        ..limits
    };
    assert_eq!(newcomer(by_arrival), ["2", "3"]);
}
