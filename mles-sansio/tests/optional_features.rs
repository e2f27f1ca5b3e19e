//! No client or peer can cause an output of a feature that the runtime has not enabled.
//!
//! Two linked nodes have random features, and their clients ask for all extensions. The link can also make a node
//! believe that its peer supports every extension, so that the peer gets frames that it has not asked for.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use mles_sansio::access::{Channels, Denial, Rights, Rules};
use mles_sansio::control::{Quota, SendRate};
use mles_sansio::history::{
    self, Deletion, Fetch, Fetched, MemoryRows, Progress, Retention, Retentions, StoredState,
};
use mles_sansio::silence::Expectations;
use mles_sansio::{Config, ConnId, Event, Frame, Input, Output, PeerId, Role, Seed, push};

use crate::common::{self, World, open, opened};
use crate::links::frames::NONCES;
use crate::links::harness::dialed;
use crate::recording::inputs::{self, ENDPOINTS};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Feature {
    Keys,
    Store,
    Push,
    Rates,
    Silence,
    History,
    Reports,
    Feeds,
    Repair,
    Dialing,
}

use Feature::*;

const OPTIONAL: [Feature; 9] = [
    Keys, Store, Push, Rates, Silence, History, Reports, Feeds, Repair,
];

const CHANNELS: [&str; 4] = ["room", "shed.*", "room,hall", "_0MiN_3AFxaWxFgmdloFPA"];

/// A header gets each of these groups of fields with its probability, in percent.
const FIELDS: [(&str, u64); 11] = [
    (r#","entries":"k3v9Qm2xTz8LwPa7","sent":0"#, 70),
    (r#","stored":true"#, 50),
    (r#","feed":true,"watch":10000"#, 25),
    (r#","cursor":"000000000000""#, 50),
    (r#","start":1,"since":"4f1c09ab77e2.8","notices":"""#, 30),
    (r#","last":9,"live":"end""#, 20),
    (r#","stubs":1,"live_stubs":true"#, 30),
    (r#","device":"a","person":"0123456789abcdef""#, 20),
    (r#","seen":"","owners":["a"]"#, 5),
    (r#","access":true"#, 20),
    (r#","auth":"0123456789abcdef""#, 5),
];

/// One of these features must be enabled, as the crate's front page and `history::Input` say.
fn features_of(output: &Output) -> &'static [Feature] {
    match output {
        Output::Send { .. }
        | Output::Broadcast { .. }
        | Output::Replay { .. }
        | Output::Join { .. }
        | Output::Leave { .. }
        | Output::Resume { .. }
        | Output::Ping { .. }
        | Output::Discard { .. }
        | Output::Close { .. }
        | Output::Notice(_) => &[],
        Output::Admitted { .. } => &[Keys],
        Output::Store { .. } => &[Store, History],
        Output::Push(_) => &[Push],
        Output::Control(_) => &[Rates],
        Output::Silence(_) => &[Silence],
        Output::History(history::Output::Commit(_)) => &[Reports],
        Output::History(history::Output::Copy(_)) => &[Repair],
        Output::History(history::Output::Fetch(fetch)) if fetch.is_for_names() => &[Repair],
        Output::History(history::Output::Fetch(fetch)) if fetch.is_for_feed() => &[Feeds],
        Output::History(_) => &[History],
        Output::Dial { .. } => &[Dialing],
        Output::DialBridge { .. } | Output::Identified(_) | Output::Published(_) | _ => {
            panic!("no run enables {output:?}")
        }
    }
}

fn configure(config: &mut Config, features: &BTreeSet<Feature>) {
    let all = Channels::Prefix("".into());
    let minute = Duration::from_secs(60);
    if features.contains(&Rates) {
        config.send_rate = SendRate::new(Quota::new(100, minute), None);
    }
    config.expectations = features
        .contains(&Silence)
        .then(|| Expectations::new(vec![(all.clone(), Some(minute))], "alarms".into()));
    config.archive = features.contains(&History).then(|| history::Archive {
        retentions: Arc::new(Retentions::new(vec![(all, Retention::Forever)])),
        reports_storage: features.contains(&Reports),
        serves_feeds: features.contains(&Feeds),
        repair: features
            .contains(&Repair)
            .then_some(history::RepairRole::Replica),
        ..Default::default()
    });
}

/// The input that a feature needs besides its settings and its stored state.
fn enabling(feature: Feature) -> Option<Input> {
    Some(match feature {
        Store | Rates | Silence | History | Reports | Feeds | Repair => return None,
        Keys => Input::SetRules(Arc::new(Rules::new(vec![inputs::rule(
            "",
            Rights::ReadWrite,
            None,
            None,
            None,
        )]))),
        Push => push::Input::Enable {
            services: push::Services::new(vec!["push.example".into()]),
            server_id: 7,
            stored: Vec::new(),
        }
        .into(),
        Dialing => Event::Peers {
            peers: vec![PeerId(0)],
        }
        .into(),
    })
}

struct Runtime {
    world: World,
    features: BTreeSet<Feature>,
    /// The archive of `room`.
    rows: MemoryRows,
    members: Vec<u64>,
}

impl Runtime {
    fn answer(&self, fetch: &Fetch) -> Input {
        let Ok(fetched) = if fetch.is_for_names() {
            let names = fetch.channel.is_empty().then(|| Ok("room".into()));
            mles_sansio::unstable::answer_names(names.into_iter(), fetch, Progress::End)
        } else if &*fetch.channel == "room" && !fetch.is_for_feed() {
            history::answer(&self.rows, fetch, Progress::End)
        } else {
            Ok(Fetched::failed(fetch.id))
        };
        history::Input::Fetched(Box::new(fetched)).into()
    }
}

#[derive(Default)]
struct Run {
    seed: u8,
    draws: u64,
    sides: Vec<Runtime>,
    queue: VecDeque<(usize, Input)>,
    conns: u64,
    /// Both ends of the link have this id.
    link: u64,
    reached: BTreeSet<&'static [Feature]>,
}

impl Run {
    fn draw(&mut self, bound: u64) -> u64 {
        self.draws += 1;
        Seed([self.seed; 32]).block("draw", self.draws) % bound
    }

    fn start_node(&mut self, side: usize) {
        let thirds = self.draw(4);
        let mut features =
            BTreeSet::from_iter(OPTIONAL.into_iter().filter(|_| self.draw(3) < thirds));
        if !features.contains(&History) {
            features.retain(|feature| *feature < History);
        }
        features.extend((side == 0).then_some(Dialing));
        let mut config = Config {
            store_history: features.contains(&Store),
            history_limit: 3,
            history_bytes: 4000 << self.draw(10),
            ..Config::default()
        };
        config.peering.key = inputs::key("peers");
        configure(&mut config, &features);
        self.queue.extend(
            features
                .iter()
                .copied()
                .filter_map(enabling)
                .map(|input| (side, input)),
        );
        let mut world = World::seeded(config, &Seed([side as u8; 32]));
        world.restore_state(StoredState::default(), []);
        self.sides.push(Runtime {
            world,
            features,
            rows: MemoryRows::default(),
            members: Vec::new(),
        });
    }

    fn header(&mut self) -> String {
        let uid = self.draw(9);
        let channel = CHANNELS.get(self.draw(10) as usize).unwrap_or(&"room");
        if uid == 0 {
            return format!(r#"{{"query":"{channel}","auth":"0123456789abcdef"}}"#);
        }
        let fields = FIELDS
            .iter()
            .filter(|(_, percent)| self.draw(100) < *percent);
        let fields = String::from_iter(fields.map(|(text, _)| *text));
        let push = inputs::push_field(ENDPOINTS[self.draw(4) as usize], "", self.draw(4) > 0);
        format!(r#"{{"uid":"u{uid}","channel":"{channel}"{fields}{push}}}"#)
    }

    fn act(&mut self) {
        let side = self.draw(2) as usize;
        let back = self.draw(3) as usize;
        let member = self.sides[side].members.iter().rev().nth(back).copied();
        match (self.draw(16), member) {
            (0..=3, Some(conn)) => self.step(side, common::text(conn, "fire (priority urgent)")),
            (4, Some(conn)) => self.step(side, common::binary(conn, &vec![0; 70_000])),
            (5, Some(conn)) => self.step(side, common::close_frame(conn)),
            (6, _) => (0..2).for_each(|side| self.step(side, common::lost(self.link))),
            (7, Some(conn)) => {
                // The message gets a date that the node has to correct before the link may have it.
                const DAY: u64 = 86_400_000_000;
                self.sides[side].world.now.unix += DAY;
                self.step(side, common::text(conn, "from tomorrow"));
                self.sides[side].world.now.unix -= DAY;
            }
            (8, _) if self.sides[side].features.contains(&History) => {
                let entry = self.sides[side].world.node.history("room").last().cloned();
                if let Some(entry) = entry {
                    self.step(
                        side,
                        history::Input::Erase(Deletion::new(
                            "room".into(),
                            entry.id().into(),
                            entry.ts,
                        )),
                    );
                }
            }
            (9..=11, _) => {
                self.sides
                    .iter_mut()
                    .for_each(|runtime| runtime.world.advance(Duration::from_secs(15)));
                (0..2).for_each(|side| self.step(side, Event::Timeout));
            }
            _ => {
                self.conns += 1;
                let conn = self.conns;
                let header = self.header();
                self.step(side, open(conn));
                self.step(side, common::text(conn, &header));
            }
        }
    }

    fn step(&mut self, side: usize, input: impl Into<Input>) {
        self.queue.push_back((side, input.into()));
        while let Some((side, input)) = self.queue.pop_front() {
            for output in self.sides[side].world.step(input) {
                let needed = features_of(&output);
                let enabled = &self.sides[side].features;
                let is_expected =
                    needed.is_empty() || needed.iter().any(|feature| enabled.contains(feature));
                assert!(
                    is_expected,
                    "seed {}: {output:?} with {enabled:?}",
                    self.seed
                );
                self.reached.insert(needed);
                self.execute(side, output);
            }
        }
    }

    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "other outputs need no answer"
    )]
    fn execute(&mut self, side: usize, output: Output) {
        let runtime = &mut self.sides[side];
        let (to, input) = match output {
            Output::Send { conn, frames } => {
                return frames
                    .iter()
                    .for_each(|frame| self.forward(side, conn, frame));
            }
            Output::Replay { conn, frames } => {
                frames
                    .iter()
                    .for_each(|frame| self.forward(side, conn, frame));
                (side, Event::Replayed { conn }.into())
            }
            Output::Resume { conn, link: false } => return runtime.members.push(conn.0),
            Output::Ping { conn } => (side, Event::Pong { conn }.into()),
            Output::Close { conn, .. } if conn.0 == self.link => {
                (1 - side, common::lost(conn.0).into())
            }
            Output::Dial { peer } => {
                self.conns += 1;
                self.link = self.conns;
                self.queue
                    .push_back((1, opened(self.link, Role::Peer(NONCES)).into()));
                (0, dialed(self.link, peer).into())
            }
            Output::Store {
                channel, record, ..
            } if &*channel == "room" && !record.frame.payload.starts_with(b"{") => {
                return runtime.rows.messages.push(record);
            }
            Output::History(history::Output::Fetch(fetch)) => (side, runtime.answer(&fetch)),
            _ => return,
        };
        self.queue.push_back((to, input));
    }

    fn forward(&mut self, from: usize, conn: ConnId, frame: &Frame) {
        if conn.0 != self.link {
            return;
        }
        let mut frame = frame.clone();
        if let Ok(mut fields) = serde_json::from_slice::<serde_json::Value>(&frame.payload)
            && fields["max"].is_number()
            && self.seed.is_multiple_of(2)
        {
            fields["history"] = 1.into();
            fields["repair"] = 1.into();
            fields["prefixes"] = true.into();
            frame = Frame::text(fields.to_string());
        }
        self.queue
            .push_back((1 - from, Event::Frame { conn, frame }.into()));
    }
}

#[test]
fn a_node_emits_only_the_outputs_of_its_features() {
    let mut reached = BTreeSet::new();
    for seed in 0..128 {
        let mut run = Run {
            seed,
            ..Run::default()
        };
        (0..2).for_each(|side| run.start_node(side));
        run.step(0, Event::Timeout);
        (0..80).for_each(|_| run.act());
        reached.append(&mut run.reached);
    }
    for feature in OPTIONAL {
        assert!(
            reached
                .iter()
                .any(|needed| needed[..].first() == Some(&feature)),
            "no run has used {feature:?}"
        );
    }
}

/// Z1.3
#[test]
fn a_refusal_without_rules_is_one_close_with_its_reason() {
    let mut world = World::new(Config::default());
    let header = r#"{"uid":"mara","channel":"shed.*","feed":true,"watch":1}"#;
    world.step(open(1));
    let outputs = world.step(common::text(1, header));
    let [Output::Close { why, .. }] = &outputs[..] else {
        panic!("{outputs:?}");
    };
    assert_eq!(why.reason(), Denial::NoList.reason());
}
