//! Which channel loses entries when all histories together are too large (M3.5, M3.7, L3.9).

use std::ops::Range;
use std::time::Duration;

use mles_sansio::auth::link_auth;
use mles_sansio::unstable::link_frame::{Handshake, LinkFrame};
use mles_sansio::{ConnId, Event, NodeId, Nonces, Notice, Output, PeerId, Role, Source, history};

use crate::common::{World, announcement, binary, frame, header, lost, replayed};
use crate::recording::{Recorder, inputs};

const BUDGET: u64 = 100_000;
const QUARTER: u64 = BUDGET / 4;

/// The highest cost of an entry that is no bulk (M3.12).
const SHARE: u64 = 1000;
const LIMIT: usize = 20;

/// The members of the channels that use up the rest of the budget.
const FILLERS: Range<u64> = 1000..1005;

/// A node whose idlest channel is `family`, with an announcement and three messages.
fn with_family() -> World {
    let mut world = empty();
    talk(&mut world, 0, "family", &[SHARE; 3]);
    world
}

fn empty() -> World {
    World::with(|config| {
        config.history_bytes = BUDGET;
        config.history_limit = LIMIT;
        config.history_channel_bytes = SHARE * 2 * LIMIT as u64;
    })
}

/// A message of this cost (M3.5).
fn message(conn: u64, cost: u64) -> Event {
    binary(conn, &vec![0; usize::try_from(cost - 1 - 64).unwrap()])
}

/// A member joins a little later, and sends messages of these costs.
fn talk(world: &mut World, conn: u64, channel: &str, costs: &[u64]) {
    world.advance(Duration::from_millis(1));
    world.enter(conn, "a", channel);
    for cost in costs {
        world.step(message(conn, *cost));
    }
}

/// Makes a channel held: `conn + 1` takes no replay, while `conn` sends the second list of costs.
fn hold(world: &mut World, conn: u64, channel: &str, [before, after]: [&[u64]; 2]) {
    talk(world, conn, channel, before);
    world.join(conn + 1, "slow", channel);
    for cost in after {
        world.step(message(conn, *cost));
    }
}

fn total(world: &World) -> u64 {
    world.node.stats().history_bytes
}

/// Uses up the budget exactly, with small messages on further channels.
fn fill(world: &mut World) {
    for conn in FILLERS {
        talk(world, conn, &format!("filler {conn}"), &[]);
    }
    let room = BUDGET - total(world);
    let count = room.div_ceil(SHARE);
    for (nth, conn) in (0..count).zip(FILLERS.cycle()) {
        world.step(message(conn, room * (nth + 1) / count - room * nth / count));
    }
    assert_eq!(total(world), BUDGET);
}

/// Exceeds the budget by less than an announcement costs. Returns the sessions that lag then.
fn exceed(world: &mut World) -> Vec<u64> {
    fill(world);
    let outputs = world.step(message(FILLERS.start, 65));
    assert!(total(world) <= BUDGET);
    lagging(&outputs)
}

fn lagging(outputs: &[Output]) -> Vec<u64> {
    let conn = |output: &Output| {
        let Output::Notice(Notice::Lagging { conn, .. }) = output else {
            return None;
        };
        Some(conn.0)
    };
    outputs.iter().filter_map(conn).collect()
}

/// The number of entries of each channel.
fn entries<const N: usize>(world: &World, channels: [&str; N]) -> [usize; N] {
    channels.map(|channel| world.node.history(channel).count())
}

#[test]
fn photos_on_many_channels_do_not_evict_a_conversation() {
    let mut world = with_family();
    for conn in 1..=30 {
        talk(&mut world, conn, &format!("photos {conn}"), &[10_000; 3]);
        assert!(total(&world) <= BUDGET);
    }
    assert_eq!(entries(&world, ["family"]), [4]);
}

#[test]
fn the_channel_with_most_bulk_loses_only_if_bulk_exceeds_a_quarter() {
    for (excess, expected) in [(0, [3, 2, 2, 2]), (1, [4, 2, 1, 2])] {
        let mut world = with_family();
        talk(&mut world, 1, "p", &[5000]);
        talk(&mut world, 2, "q", &[QUARTER - 10_000 + excess]);
        talk(&mut world, 3, "r", &[5000]);
        assert_eq!(exceed(&mut world), [0; 0]);
        assert_eq!(entries(&world, ["family", "p", "q", "r"]), expected);
    }
}

#[test]
fn the_active_channel_keeps_its_bulk_up_to_an_eighth() {
    for (excess, expected) in [(0, [2, 1, 2]), (1, [2, 2, 1])] {
        let mut world = with_family();
        talk(&mut world, 1, "p", &[7000]);
        talk(&mut world, 2, "q", &[8000]);
        talk(&mut world, 3, "active", &[QUARTER / 2 + excess]);
        assert_eq!(exceed(&mut world), [0; 0]);
        assert_eq!(entries(&world, ["p", "q", "active"]), expected);
    }
}

#[test]
fn many_tiny_channels_of_a_name_group_evict_only_each_other() {
    let mut world = with_family();
    talk(&mut world, 1, "house", &[100]);
    talk(&mut world, 2, "houses.1", &[100]);
    for conn in 100..400 {
        talk(&mut world, conn, &format!("house.{conn}.state"), &[100]);
        world.step(lost(conn));
        assert!(total(&world) <= BUDGET);
    }
    assert_eq!(entries(&world, ["family", "house", "houses.1"]), [4, 2, 2]);
    let ends = ["house.100.state", "house.399.state"];
    assert_eq!(entries(&world, ends), [0, 2]);
}

#[test]
fn a_name_group_loses_only_if_it_exceeds_a_quarter() {
    for (excess, expected) in [(0, [3, 13, 12]), (1, [4, 12, 12])] {
        let mut world = with_family();
        let others = total(&world);
        talk(&mut world, 1, "house.a", &[SHARE; 12]);
        talk(&mut world, 2, "house.b", &[SHARE; 10]);
        let rest = QUARTER - (total(&world) - others);
        world.step(message(2, rest + excess));
        assert_eq!(exceed(&mut world), [0; 0]);
        assert_eq!(entries(&world, ["family", "house.a", "house.b"]), expected);
    }
}

#[test]
fn the_name_group_that_costs_most_loses_from_its_idlest_channel() {
    let channels = ["a.1", "a.2", "b.1", "b.2"];
    for (counts, expected) in [
        ([13, 13, 16, 16], [14, 14, 17, 16]),
        ([16, 16, 13, 13], [17, 16, 14, 14]),
    ] {
        let mut world = with_family();
        for (conn, (channel, count)) in (1..).zip(channels.into_iter().zip(counts)) {
            talk(
                &mut world,
                conn,
                channel,
                &vec![SHARE; count - conn as usize % 2],
            );
        }
        // The first channel of each group is active again.
        world.advance(Duration::from_millis(1));
        for conn in [1, 3] {
            world.step(message(conn, SHARE));
        }
        assert_eq!(exceed(&mut world), [0; 0]);
        assert_eq!(entries(&world, channels), expected);
    }
}

#[test]
fn a_replay_ends_for_other_channels_only_if_bulk_exceeds_a_quarter() {
    let mut world = with_family();
    hold(&mut world, 1, "chat", [&[100; LIMIT], &[100]]);
    let mut with_photos = world.clone();
    assert_eq!(exceed(&mut world), [0; 0]);
    assert_eq!(entries(&world, ["family"]), [3]);

    hold(&mut with_photos, 3, "photos", [&[30_000], &[30_000]]);
    assert_eq!(exceed(&mut with_photos), [4]);
    assert_eq!(entries(&with_photos, ["family", "photos"]), [4, 3]);
}

#[test]
fn bulk_that_is_not_held_is_evicted_before_a_replay_ends() {
    let mut world = with_family();
    hold(&mut world, 1, "photos", [&[30_000], &[30_000]]);
    talk(&mut world, 3, "one photo", &[5000]);
    assert_eq!(exceed(&mut world), [0; 0]);
    assert_eq!(entries(&world, ["family", "one photo"]), [4, 1]);
}

#[test]
fn a_replay_ends_if_it_holds_a_name_group_that_exceeds_a_quarter() {
    let mut world = with_family();
    hold(&mut world, 1, "chat", [&[100; LIMIT], &[100]]);
    hold(&mut world, 3, "house.a", [&[SHARE; LIMIT], &[SHARE; 5]]);
    assert_eq!(exceed(&mut world), [4]);
    assert_eq!(entries(&world, ["family", "house.a"]), [4, LIMIT + 2]);
}

#[test]
fn the_first_replay_ends_first_if_all_channels_are_held() {
    let mut world = empty();
    hold(&mut world, 1, "chat", [&[SHARE; LIMIT], &[SHARE]]);
    hold(&mut world, 3, "photos", [&[30_000], &[30_000, 9000]]);
    let outputs = (0..LIMIT).flat_map(|_| world.step(message(1, SHARE)));
    assert_eq!(lagging(&Vec::from_iter(outputs)), [2]);
}

/// J3.5
#[test]
fn a_replay_does_not_end_in_the_step_that_starts_it() {
    let mut world = with_family();
    talk(&mut world, 1, "photos", &[30_000]);
    fill(&mut world);
    world.open(2);
    assert_eq!(lagging(&world.step(header(2, "b", "photos"))), [0; 0]);
    assert!(total(&world) <= BUDGET);
    assert_eq!(lagging(&world.step(replayed(2))), [0; 0]);
}

#[test]
fn a_channel_with_subscriptions_costs_nothing_once_it_has_no_entries() {
    let cost = |channel: &str| {
        let entry = announcement("a", channel).len() + 1 + 64;
        (1024 + channel.len() + entry) as u64
    };
    let mut world = World::with(|config| config.history_bytes = 2000);
    world.step(Recorder::new(world.node.config().clone()).enable_push());
    world.open(1);
    let push = inputs::push_field(inputs::ENDPOINTS[0], "", true);
    world.step(frame(1, inputs::header("a", "alarm", "", &push)));
    world.step(lost(1));
    assert_eq!(total(&world), cost("alarm"));

    talk(&mut world, 2, "family", &[]);
    assert_eq!(entries(&world, ["alarm", "family"]), [0, 1]);
    assert_eq!(world.node.stats().channels, 2);
    assert_eq!(total(&world), cost("family"));

    // A channel with only a member still costs.
    talk(&mut world, 3, "other", &[]);
    assert_eq!(total(&world), (2 * 1024 + "familyother".len()) as u64);
}

#[test]
fn evicted_messages_are_reported_once_an_hour() {
    let mut world = empty();
    world.configure(|config| config.archive = Some(history::Archive::default()));
    talk(&mut world, 0, "family", &[SHARE; LIMIT]);
    fill(&mut world);
    let report = Output::History(history::Output::Evicted("family".into()));
    let (moment, hour) = (Duration::from_micros(1), Duration::from_secs(3600));
    // The first entry that leaves is the announcement.
    for (span, cost, is_reported) in [
        (moment, 65, false),
        (moment, SHARE, true),
        (moment, SHARE, false),
        (hour - 2 * moment, SHARE, false),
        (moment, SHARE, true),
    ] {
        world.advance(span);
        let [before] = entries(&world, ["family"]);
        let outputs = world.step(message(FILLERS.start, cost));
        assert_eq!(entries(&world, ["family"]), [before - 1]);
        assert_eq!(outputs.contains(&report), is_reported, "{before}");
    }
}

/// M3.7
#[test]
fn joining_an_upstream_evicts_without_waiting_for_another_event() {
    let filled = |budget| {
        let mut world =
            World::with(|config| (config.history_bytes, config.peering.open) = (budget, true));
        talk(&mut world, 0, "family", &[SHARE; 3]);
        world
    };
    let budget = filled(BUDGET).node.stats().history_bytes;
    let mut world = filled(budget);
    let (peer, uid, nonces) = (
        PeerId(0),
        NodeId(7),
        Nonces {
            dialer: 1,
            acceptor: 2,
        },
    );
    world.step(Event::Peers { peers: vec![peer] });
    world.step(Event::Timeout);
    world.step(Event::Opened {
        conn: ConnId(1),
        role: Role::Dialed { peer, nonces },
        source: Source(0),
    });
    let reply = Handshake {
        uid,
        channel: "mles".into(),
        auth: Some(link_auth(&uid.to_string(), "mles", None, nonces)),
        path: Vec::new(),
        ts: world.now.unix,
        max: BUDGET,
        probe: false,
        ext: Default::default(),
    };
    world.step(frame(1, LinkFrame::Handshake(reply).compose()));
    assert_eq!(world.node.upstream(), Some(uid));
    if world.advance_to_timer(world.now.mono) {
        world.step(Event::Timeout);
    }
    assert!(world.node.stats().history_bytes <= budget);
}
