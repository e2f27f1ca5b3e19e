//! Lists, permissions and limits (spec: Z1).

use mles_sansio::access::{Rights, Rule, Rules};
use mles_sansio::control::{self, Filter};
use mles_sansio::feed::List;
use mles_sansio::{Config, Input, Key, auth};
use serde_json::json;

use super::harness::{MINUTE, Server, config, rule};
use crate::common::{START, World};

fn changed(mut rule: Rule, change: impl FnOnce(&mut Rule)) -> Rule {
    change(&mut rule);
    rule
}

/// The replay of a feed, or its close code.
fn outcome(server: &mut Server, key: &str, list: &str) -> Result<String, u16> {
    let conn = server.feed(key, list, json!({}));
    let code = server.closed.get(&conn).copied();
    code.map_or_else(|| Ok(server.take(conn)), Err)
}

/// Z1.1
#[test]
fn a_list_has_exact_names_and_prefixes_with_escapes() {
    let mut server = Server::new(config(9));
    server.post("a=1 ab=2 a,b=3 a*=4 b=5");
    let too_many = Vec::from_iter((0..65).map(|it| it.to_string())).join(",");
    for (list, expected) in [
        ("a,b", Ok("ok a=1 b=5")),
        ("a,a*,ab", Ok("ok a=1 ab=2 a,b=3 a*=4")),
        ("a%2Cb,a%2a", Ok("ok a,b=3 a*=4")),
        ("a,,b", Err(4000)),
        ("a*b", Err(4000)),
        ("a%", Err(4000)),
        ("a%00", Err(4000)),
        ("%ff", Err(4000)),
        (&too_many, Err(4000)),
    ] {
        let expected = expected.map(str::to_owned);
        assert_eq!(outcome(&mut server, "all", list), expected, "{list}");
    }
    let list = List::parse("a%2Cb,100%25*").unwrap();
    assert_eq!(List::parse(&list.to_string()), Ok(list));
}

/// Z1.2
#[test]
fn the_auth_of_a_channel_opens_no_feed() {
    let mut server = Server::new(config(9));
    let hash = auth::hash("dash", "a,b", Key::new(b"all").as_ref());
    let conn = server.feed("all", "a,b", json!({"auth": format!("{hash:x}")}));
    assert_eq!(server.closed[&conn], 4001);
}

/// Z1.3
#[test]
fn a_feed_is_narrowed_to_the_rules_of_its_key() {
    let mut server = Server::new(config(9));
    server.set_rules(vec![
        rule("house", "house.*,garden"),
        changed(rule("house", "hotel.*"), |it| it.may_list = false),
        changed(rule("reader", "*"), |it| it.may_list = false),
        changed(rule("sensor", "*"), |it| it.rights = Rights::Write),
        changed(rule("old", "*"), |it| it.end = Some(START)),
        changed(rule("anna", "*"), |it| it.name = Some("anna".into())),
    ]);
    server.post("house.a=1 garden=2 hotel.a=3 gate=4");
    for (key, list, expected) in [
        ("house", "*", Ok("ok house.a=1 garden=2")),
        ("house", "h*,hotel.a", Ok("ok house.a=1 hotel.a=3")),
        ("house", "house.a*", Ok("ok house.a=1")),
        ("house", "hotel.*", Err(4001)),
        ("house", "garden,gate", Err(4001)),
        ("reader", "gate,garden", Ok("ok garden=2 gate=4")),
        ("reader", "g*", Err(4001)),
        ("sensor", "gate", Err(4001)),
        ("sensor", "*", Err(4001)),
        ("old", "*", Err(4001)),
        ("anna", "*", Err(4001)),
        ("unknown", "gate", Err(4001)),
    ] {
        let expected = expected.map(str::to_owned);
        assert_eq!(outcome(&mut server, key, list), expected, "{key} {list}");
    }
}

/// Z1.3
#[test]
fn the_shared_key_learns_no_names() {
    let key = Key::new(b"shared");
    let mut server = Server::without_rules(World::new(Config { key, ..config(9) }));
    server.post("a=1");
    assert_eq!(outcome(&mut server, "shared", "a"), Ok("ok a=1".into()));
    assert_eq!(outcome(&mut server, "shared", "a*"), Err(4001));
}

/// Z1.4
#[test]
fn a_feed_follows_the_rules() {
    let mut server = Server::new(config(9));
    let brief = || changed(rule("brief", "*"), |it| it.end = Some(START + 60_000_000));
    let keys = ["same", "narrowed", "revoked"];
    let rules = keys.iter().map(|key| rule(key, "*"));
    server.set_rules(rules.chain([brief()]).collect());
    let [same, narrowed, revoked] = keys.map(|key| server.feed(key, "*", json!({})));
    let expired = server.feed("brief", "*", json!({}));
    server.set_rules(vec![rule("same", "*"), rule("narrowed", "a*"), brief()]);
    assert_eq!(server.closed, [(narrowed, 1012), (revoked, 4001)].into());
    server.wait(MINUTE);
    server.post("b=1");
    assert_eq!(server.closed[&expired], 4001);
    assert_eq!(server.take(expired), "ok");
    assert_eq!(server.take(same), "ok b=1");
}

/// Z1.5
#[test]
fn different_prefixes_are_limited() {
    let mut server = Server::new(config(9));
    let conns = Vec::from_iter((0..257).map(|it| server.feed("all", &format!("{it}*"), json!({}))));
    assert_eq!(server.closed, [(conns[256], 4004)].into());
    assert_eq!(outcome(&mut server, "all", "7*"), Ok("ok".into()));
    assert_eq!(outcome(&mut server, "all", "exact"), Ok("ok".into()));
    server.leave(conns[0]);
    assert_eq!(outcome(&mut server, "all", "256*"), Ok("ok".into()));
}

/// Z1.5
#[test]
fn long_lists_do_not_lock_out_short_ones() {
    let mut server = Server::new(config(9));
    let list = |feed| Vec::from_iter((0..50).map(|it| format!("{feed}.{it}"))).join(",");
    let conns = Vec::from_iter((0..401).map(|it| server.feed("all", &list(it), json!({}))));
    assert_eq!(server.closed, [(conns[400], 4004)].into());
    assert_eq!(outcome(&mut server, "all", "a,b,c,d"), Ok("ok".into()));
}

/// A9.2
#[test]
fn a_kick_ends_a_feed_that_begins_with_an_open_channel() {
    let mut server = Server::new(config(9));
    server.set_rules(vec![rule("", "open"), rule("alice", "secret")]);
    let conn = server.feed("alice", "open,secret", json!({}));
    let mut filter = Filter::default();
    filter.who = Some("alice".into());
    server.step(control::Input::Kick(filter, MINUTE));
    assert_eq!(server.closed[&conn], 4004);
    assert_eq!(outcome(&mut server, "alice", "open,secret"), Err(4004));
}

/// Y3.3
#[test]
fn a_feed_does_not_raise_the_limit_on_private_channels() {
    let mut server = Server::new(config(9));
    let rules = Rules::new(vec![rule("all", "room")]).with_private_channels(1);
    server.step(Input::SetRules(rules.into()));
    let [first, second] = [1, 2].map(|it| format!("_0{it:020}"));
    let conn = server.feed("all", &format!("{first},{second}"), json!({}));
    server.post(&format!("{first}=1 {second}=2 {first}=3"));
    assert_eq!(server.take(conn), format!("ok {first}=1 {first}=3"));
}
