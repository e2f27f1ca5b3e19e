//! Sessions whose rules change (spec: A6).

use mles_sansio::access::Rights;
use serde_json::json;

use super::harness::{Server, rule};

fn grant(server: &mut Server, rights: Rights) {
    let others = rule("all", Rights::ReadWrite, |_| ());
    server.set_rules(vec![rule("key", rights, |_| ()), others]);
}

/// A6.1, A6.2
#[test]
fn a_session_ends_if_it_loses_read_or_gains_a_right() {
    for (before, after, code) in [
        (Rights::Write, Rights::Write, None),
        (Rights::ReadWrite, Rights::Write, Some(4001)),
        (Rights::Write, Rights::ReadWrite, Some(1012)),
        (Rights::Read, Rights::ReadWrite, Some(1012)),
    ] {
        let mut server = Server::new(9);
        grant(&mut server, before);
        let conn = server.join(json!({"key": "key"}));
        grant(&mut server, after);
        let closed = server.closed.get(&conn).copied();
        assert_eq!(closed, code, "from {before:?} to {after:?}");
    }
}

/// A6.2
#[test]
fn a_newcomer_that_gains_a_right_keeps_waiting() {
    let mut server = Server::new(9);
    grant(&mut server, Rights::Write);
    let incumbent = server.join(json!({"uid": "bob", "key": "all"}));
    server.stalled.insert(incumbent);
    let newcomer = server.join(json!({"uid": "bob", "key": "key", "entries": "other"}));
    grant(&mut server, Rights::ReadWrite);
    assert_eq!(server.take(newcomer), "");
    assert_eq!(server.closed.get(&newcomer), None);
}
