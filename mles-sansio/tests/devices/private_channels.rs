//! Channels with reserved names (spec: Y3).

use std::time::Duration;

use mles_sansio::access::{Channels, Denial, ReservedName, Rights, Rules};
use mles_sansio::history::{Retention, Retentions};
use mles_sansio::publish::{Caller, Rejection};
use mles_sansio::{CloseReason, Config, Frame, Input, Key, Output};
use serde_json::json;

use super::{Server, room, rule};
use crate::common::{close_frame, text};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);
const PERSONAL: &str = "~AAAAAAAAAAAAAAAAAAAAAA";

fn shared(number: u32) -> String {
    format!("_0{number:020}")
}

fn server(config: Config, limit: u32) -> Server {
    let rules = Rules::new(vec![room("bob"), room("guest")]);
    Server::new(config, rules.with_private_channels(limit))
}

impl Server {
    /// Publishes without a session.
    fn post(&mut self, key: &str, channel: &str, payload: &str) -> Result<(), Denial> {
        let mut caller = Caller::new(channel.into());
        caller.key = Key::new(key.as_bytes());
        let frame = Frame::text(payload.to_owned());
        match self.step(Input::Publish { caller, frame }).pop() {
            Some(Output::Published(Ok(_))) => Ok(()),
            Some(Output::Published(Err(Rejection::Denied(it)))) => Err(it.denial),
            other => panic!("{other:?}"),
        }
    }
}

/// Y3.1
#[test]
fn reserved_names_have_an_exact_form() {
    assert_eq!(ReservedName::of(PERSONAL), Some(ReservedName::Personal));
    assert_eq!(
        ReservedName::of("_0az-_AZ09az-_AZ09az-_"),
        Some(ReservedName::Shared)
    );
    let too_long = format!("{PERSONAL}A");
    for name in [
        "~bob",
        &too_long,
        "board-meeting-planning",
        "_0az.-AZ09az-_AZ09az-_",
    ] {
        assert_eq!(ReservedName::of(name), None, "{name}");
    }
}

/// Y3.2, Y3.4
#[test]
fn keys_that_read_and_write_cover_unlisted_private_channels() {
    let mut moderator = room("moderator");
    (moderator.may_moderate, moderator.from) = (true, Some(7));
    let rules = Rules::new(vec![
        moderator,
        rule("display", Rights::Read, Channels::One("room".into())),
        rule("", Rights::ReadWrite, Channels::One("open".into())),
        rule("board", Rights::ReadWrite, Channels::One(shared(1).into())),
    ]);
    let decide = |rules: &Rules, key: &str, channel: &str| {
        let grant = rules.decide(Key::new(key.as_bytes()).as_ref(), "Kim", channel, 0);
        grant.ok().map(|it| (it.may_moderate, it.from))
    };
    assert_eq!(decide(&rules, "moderator", &shared(0)), None);
    let rules = rules.with_private_channels(1);
    assert_eq!(decide(&rules, "moderator", &shared(0)), Some((false, 7)));
    assert_eq!(decide(&rules, "moderator", PERSONAL), Some((false, 0)));
    assert_eq!(decide(&rules, "moderator", "room"), Some((true, 7)));
    assert_eq!(decide(&rules, "moderator", &shared(1)), None);
    assert_eq!(decide(&rules, "board", &shared(1)), Some((false, 0)));
    assert_eq!(decide(&rules, "display", &shared(0)), None);
    assert_eq!(decide(&rules, "", &shared(0)), None);
}

/// Y3.3
#[test]
fn sessions_and_requests_share_the_limit_until_a_channel_expires() {
    let mut server = server(Config::default(), 2);
    let conn = server.join(("Bob", &shared(0), "bob"), json!({}));
    server.step(close_frame(conn));
    assert_eq!(server.post("bob", &shared(1), "a"), Ok(()));
    assert_eq!(
        server.post("bob", &shared(2), "a"),
        Err(Denial::TooManyChannels)
    );
    let conn = server.join(("Bob", &shared(2), "bob"), json!({}));
    assert!(
        matches!(&server.closed[&conn], CloseReason::Denied(refusal) if refusal.denial == Denial::TooManyChannels)
    );
    // Existing channels, ordinary channels and other keys are not affected.
    assert_eq!(server.post("guest", &shared(2), "a"), Ok(()));
    assert_eq!(server.post("bob", &shared(2), "a"), Ok(()));
    assert_eq!(server.post("bob", "room", "a"), Ok(()));
    server.wait(31 * DAY);
    assert_eq!(server.post("bob", &shared(3), "a"), Ok(()));
}

/// Y3.3
#[test]
fn a_key_whose_own_rule_covers_a_channel_has_no_limit() {
    let all = rule("guest", Rights::ReadWrite, Channels::Prefix("".into()));
    let rules = Rules::new(vec![room("guest"), all]).with_private_channels(1);
    let mut server = Server::new(Config::default(), rules);
    for number in 0..3 {
        assert_eq!(server.post("guest", &shared(number), "a"), Ok(()));
    }
}

/// Y3.4
#[test]
fn a_personal_channel_is_small_and_lasts_long() {
    let mut server = server(Config::default(), 1);
    let conn = server.join(("Bob", PERSONAL, "bob"), json!({}));
    for number in 0..20 {
        server.step(text(conn, &number.to_string()));
    }
    server.step(text(conn, &"x".repeat(512 << 10)));
    server.step(close_frame(conn));
    server.wait(399 * DAY);
    let messages = server.world.node.internals().messages_of(PERSONAL);
    let mut kept = Vec::from_iter(messages.map(|(it, _)| crate::common::text_of(&it.frame)));
    kept.sort();
    assert_eq!(kept, Vec::from_iter((12..20).map(|it| it.to_string())));
    server.wait(2 * DAY);
    assert_eq!(server.world.kept(PERSONAL), []);

    let all = Retentions::new(vec![(Channels::Prefix("".into()), Retention::Forever)]);
    assert_eq!(
        (all.kept(PERSONAL), all.kept("~bob")),
        (None, Some(Retention::Forever))
    );
}

/// Y3.5
#[test]
fn private_channels_do_not_displace_the_others() {
    let config = Config {
        history_bytes: 256 << 10,
        ..Config::default()
    };
    let mut server = server(config, 1000);
    server.post("bob", "room", "old").unwrap();
    for number in 0..300 {
        server
            .post("guest", &shared(number), &"x".repeat(1000))
            .unwrap();
    }
    assert_eq!(server.world.kept("room").len(), 1);
    assert_eq!(server.world.kept(&shared(0)), []);
}
