//! Feeds and silence alarms in a network (spec: Z5, G2.10).

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use mles_sansio::access::Rules;
use mles_sansio::history::{self, Retention, Retentions};
use mles_sansio::publish::Caller;
use mles_sansio::silence::Expectations;
use mles_sansio::{Config, Frame, Input, Key, Output, auth};
use proptest::collection::vec;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::harness::{MINUTE, config, pattern, rule};
use crate::backbone::LIMITS;
use crate::common::text_of;
use crate::net::Net;
use crate::net::backbone::FIRST;
use crate::search;

const PRIVATE: &str = "_0aaaaaaaaaaaaaaaaaaaa";

/// A network in which each host dials its entry of `above`. Hosts in `older` lack the extensions.
fn network(above: &[Option<usize>], older: &[usize]) -> Net {
    network_with(above, older, |_, _| ())
}

/// Host 1 is below host 0, and both have these settings.
fn pair(change: impl Fn(&mut Config)) -> Net {
    network_with(&TREE[..2], &[], |_, config| change(config))
}

fn network_with(
    above: &[Option<usize>],
    older: &[usize],
    change: impl Fn(usize, &mut Config),
) -> Net {
    let mut config: Config = config(50);
    config.peering.key = Key::new(b"peers");
    config.peering.backoff_max = Duration::from_secs(2);
    let mut net = Net::of((0..above.len()).map(|host| {
        let archive = (!older.contains(&host)).then(history::Archive::default);
        let mut config = Config {
            archive,
            ..config.clone()
        };
        change(host, &mut config);
        config
    }));
    net.outputs = Some(Vec::new());
    net.add_engine(crate::engine::Limits {
        entries: 50,
        ..LIMITS
    });
    for (host, above) in above.iter().enumerate() {
        let rules = Rules::new(vec![rule("all", &format!("*,{PRIVATE}"))]);
        net.step(host, Input::SetRules(Arc::new(rules)));
        net.peers(host, above.as_slice());
    }
    net.settle(1);
    net
}

/// Publishes a word such as `a=1`.
fn post(net: &mut Net, host: usize, word: &str) {
    net.time += 1000;
    let (channel, payload) = word.split_once('=').unwrap();
    let (mut caller, frame) = (Caller::new(channel.into()), Frame::from(payload));
    caller.key = Key::new(b"all");
    net.step(host, Input::Publish { caller, frame });
}

fn feed(net: &mut Net, host: usize, list: &str) -> usize {
    let hash = auth::hash("dash\0", list, Key::new(b"all").as_ref());
    let auth = format!("{hash:x}");
    let header = json!({"uid": "dash", "channel": list, "feed": true, "watch": 100, "auth": auth});
    net.join_with(host, "dash", list, header.to_string().into())
}

/// A word for each frame that a feed has received.
fn words(net: &Net, feed: usize) -> Vec<String> {
    let word = |frame: &Frame| {
        let text = text_of(frame);
        let (line, payload) = text.split_once('\n').unwrap();
        let envelope: Value = serde_json::from_str(line).unwrap();
        match envelope["channel"].as_str() {
            _ if envelope["gap"] == true => "gap".to_owned(),
            Some(channel) => format!("{channel}={payload}"),
            None => "ok".to_owned(),
        }
    };
    net.clients[feed].received.iter().map(word).collect()
}

fn links(net: &Net) -> Vec<u64> {
    let hosts = net.hosts.iter();
    hosts.map(|it| it.node.stats().links_opened).collect()
}

/// Host 0 is the root. Host 2 is below host 1, and host 3 is in another branch.
const TREE: [Option<usize>; 4] = [None, Some(0), Some(1), Some(0)];

/// The same with a shared database in place of the link to host 0.
const WITH_DATABASE: [Option<usize>; 4] = [Some(FIRST), Some(FIRST), Some(1), Some(FIRST)];

#[test]
fn a_feed_sees_the_channels_of_another_branch() {
    // Z5.2, Z5.3, Z5.4, Z5.5, G2.10
    for above in [TREE, WITH_DATABASE] {
        let mut net = network(&above, &[]);
        for word in ["house.a=1", "garden=1", &format!("{PRIVATE}=1")] {
            post(&mut net, 3, word);
        }
        net.settle(1);
        let dashboard = feed(&mut net, 2, "house.*,_*");
        net.settle(0);
        assert_eq!(words(&net, dashboard), ["ok", "house.a=1"]);
        for word in [
            "house.b=1",
            "house.b=2",
            "garden=2",
            &format!("{PRIVATE}=2"),
        ] {
            post(&mut net, 3, word);
        }
        net.settle(0);
        assert_eq!(words(&net, dashboard)[2..], ["house.b=1", "house.b=2"]);
        for other in ["garden", PRIVATE] {
            assert_eq!(net.history(1, other), []);
        }
    }
}

#[test]
fn an_older_peer_keeps_its_link_and_causes_a_gap() {
    // Z5.1, Z5.6: host 1 has the extension, and passes on that its list is incomplete.
    for older in [0, 1] {
        let mut net = network(&TREE, &[older]);
        let opened = links(&net);
        let dashboard = feed(&mut net, 2, "house.*");
        net.settle(0);
        assert_eq!(words(&net, dashboard), ["gap"]);
        net.settle(30);
        assert_eq!(links(&net), opened);
    }
}

#[test]
fn a_refused_channel_causes_a_gap_for_each_feed() {
    // Z5.3
    let mut net = pair(|config| config.peering.channels = 1);
    post(&mut net, 0, "house.a=1");
    post(&mut net, 0, "house.b=1");
    for _ in 0..2 {
        let dashboard = feed(&mut net, 1, "house.*");
        net.settle(0);
        assert_eq!(words(&net, dashboard), ["gap", "house.a=1"]);
    }
}

#[test]
fn an_older_peer_below_hides_nothing() {
    let mut net = network(&TREE, &[3]);
    let dashboard = feed(&mut net, 2, "house.*");
    net.settle(0);
    post(&mut net, 3, "house.a=1");
    net.settle(0);
    assert_eq!(words(&net, dashboard), ["ok", "house.a=1"]);
}

#[test]
fn a_channel_stays_joined_while_a_prefix_needs_it() {
    // Z5.5
    for (stays_open, expected) in [(true, 2), (false, 1)] {
        let mut net = network(&TREE[..2], &[]);
        let dashboard = feed(&mut net, 1, "house.*");
        post(&mut net, 0, "house.a=1");
        net.settle(1);
        if !stays_open {
            net.part(dashboard);
        }
        net.settle(15 * 60);
        let resyncs = net.hosts[1].node.stats().link_resyncs;
        post(&mut net, 0, "house.a=2");
        net.settle(0);
        assert_eq!(net.history(1, "house.a").len(), expected);
        assert_eq!(net.hosts[1].node.stats().link_resyncs, resyncs);
    }
}

#[test]
fn a_prefix_does_not_keep_a_dead_channel() {
    // Z5.5, L1.3
    let mut net = pair(|config| config.history_expiry = 20 * MINUTE);
    feed(&mut net, 1, "house.*");
    post(&mut net, 0, "house.a=1");
    net.settle(19 * 60);
    assert_eq!(net.history(1, "house.a").len(), 1);
    net.settle(2 * 60);
    assert_eq!(net.hosts[1].node.stats().channels, 0);
}

#[test]
fn an_archive_gets_every_channel_of_a_shared_database() {
    // G2.10: host 1 reads the archive of host 0.
    let keeps_all = Retentions::new(vec![(pattern("*"), Retention::Forever)]);
    let mut net = network_with(&[Some(FIRST); 3], &[], |host, config| {
        config.archive.get_or_insert_default().retentions = Arc::new(match host {
            0 => keeps_all.clone(),
            _ => keeps_all.clone().into_remote(),
        });
    });
    for channel in ["family", PRIVATE] {
        post(&mut net, 2, &format!("{channel}=1"));
        net.settle(0);
        let counts = [0, 1].map(|host| net.history(host, channel).len());
        assert_eq!(counts, [1, 0]);
    }
}

/// A network whose host 2 expects a message on `house.*` every 20 minutes, and has seen one from host 3.
fn watching_network() -> Net {
    let rules = vec![(pattern("house.*"), Some(20 * MINUTE))];
    let expectations = Expectations::new(rules, "alarms".into());
    let mut net = network_with(&TREE, &[], |host, config| {
        config.expectations = (host == 2).then(|| expectations.clone())
    });
    post(&mut net, 3, "house.pump=1");
    net.settle(0);
    net
}

/// The alarms that any host has raised.
fn alarms(net: &Net) -> Vec<String> {
    let outputs = net.outputs.iter().flatten();
    let own = outputs.filter_map(|(host, output)| {
        let Output::Store { record, .. } = output else {
            return None;
        };
        let is_alarm = &*record.uid == "mles" && record.origin == net.uid(*host);
        is_alarm.then(|| text_of(&record.frame))
    });
    own.collect()
}

#[test]
fn one_server_raises_the_alarm_for_a_sender_on_another() {
    let mut net = watching_network();
    net.settle(19 * 60);
    assert_eq!(alarms(&net), [""; 0]);
    net.settle(2 * 60);
    post(&mut net, 3, "house.pump=2");
    net.settle(1);
    let alarms = alarms(&net);
    assert!(alarms[0].contains("house.pump is silent") && !alarms[0].contains("link"));
    assert!(alarms[1].contains("house.pump is back") && alarms.len() == 2);
}

#[test]
fn a_lost_link_delays_an_alarm_by_an_hour_at_most() {
    // The alarm is due after 20 minutes. Each break lets senders reconnect for 10 minutes.
    for (breaks, minutes) in [(2, 26), (20, 80)] {
        let mut net = watching_network();
        for minute in 1..minutes {
            net.settle(60);
            if minute % 8 == 0 && minute / 8 <= breaks {
                net.partition(|a, b| a != 2 && b != 2);
            }
        }
        assert_eq!(alarms(&net), [""; 0]);
        net.settle(2 * 60);
        assert!(alarms(&net)[0].contains("A link to another server was lost"));
    }
}

#[derive(Clone, Copy, Debug)]
enum Step {
    Post(usize, usize),
    Open(usize, usize),
    Close(usize),
    /// The links of this host break.
    Break(usize),
    Deliver(usize),
    Settle,
}

#[test]
fn every_feed_sees_every_matching_channel() {
    const LISTS: [&str; 4] = ["a*", "ab*", "ab*,b*", "*"];
    const NAMES: [&str; 4] = ["a", "ab", "abc", "b"];
    let step = prop_oneof![
        6 => (0..5_usize, 0..4_usize).prop_map(|(host, name)| Step::Post(host, name)),
        3 => (0..5_usize, 0..4_usize).prop_map(|(host, list)| Step::Open(host, list)),
        1 => (0..9_usize).prop_map(Step::Close),
        1 => (0..5_usize).prop_map(Step::Break),
        4 => (1..20_usize).prop_map(Step::Deliver),
        1 => Just(Step::Settle),
    ];
    let runs = (vec(0..6_usize, 5), any::<bool>(), vec(step, 0..40));
    search::random((60, 3000), runs, |(choices, has_database, steps)| {
        let above = choices.iter().enumerate().map(|(host, choice)| match host {
            _ if has_database && (host == 0 || *choice < 3) => Some(FIRST),
            0 => None,
            _ => Some(choice % host),
        });
        let mut net = network(&Vec::from_iter(above), &[]);
        let (mut feeds, mut posted) = (Vec::new(), Vec::new());
        for step in steps {
            match step {
                Step::Post(host, name) => {
                    posted.push(format!("{}={}", NAMES[name], posted.len()));
                    post(&mut net, host, &posted[posted.len() - 1]);
                }
                Step::Open(host, list) => feeds.push((feed(&mut net, host, LISTS[list]), list)),
                Step::Close(at) if at < feeds.len() => net.part(feeds.remove(at).0),
                Step::Close(_) => {}
                Step::Break(host) => {
                    net.lose_sessions(|it| it == host);
                    net.partition(|a, b| a != host && b != host);
                }
                Step::Deliver(count) => {
                    for at in 0..count {
                        let ready = net.deliverable();
                        if let Some((wire, end)) = ready.get(at * count % ready.len().max(1)) {
                            net.deliver(*wire, *end);
                        }
                    }
                }
                Step::Settle => net.settle(1),
            }
        }
        net.settle(10);
        for (client, list) in feeds {
            let prefixes = || LISTS[list].split(',').map(|it| it.trim_end_matches('*'));
            let matches = |word: &&String| prefixes().any(|it| word.starts_with(it));
            let expected = BTreeSet::from_iter(posted.iter().filter(matches));
            let received = words(&net, client);
            let messages = Vec::from_iter(received.iter().filter(|it| it.contains('=')));
            assert_eq!(messages.len(), expected.len(), "{received:?}");
            assert_eq!(BTreeSet::from_iter(messages), expected);
        }
        Ok(())
    });
}
