//! The steps of a server with an archive, peers, bridges, feeds, send rates, blocks and silence alarms.

use std::sync::Arc;
use std::time::Duration;

use arbitrary::{Arbitrary, Unstructured};
use mles_sansio::access::{Channels, Rules};
use mles_sansio::control::{self, Filter, Quota, SendRate};
use mles_sansio::feed::{self, Cursor};
use mles_sansio::history::{
    self, Backlog, Deletion, Loss, Progress, RepairRole, Retention, Retentions,
};
use mles_sansio::silence::{self, Expectations};
use mles_sansio::{Config, Event, Frame, Input, Record};

use super::features::{Caller, FeatureStep, Rule, Secret};
use super::peer::{Peer, PeerStep};
use super::{List, Name, Step, one_of};
use crate::link::{FAULTS, LinkStep};
use crate::recording::inputs::{self, TOKEN};
use crate::runtime::{NAMES, Remote, Runtime, START};

#[derive(Arbitrary, Clone, Debug, PartialEq, Eq)]
pub(super) struct Server {
    #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &RETENTIONS))]
    retention: Retention,
    is_replica: bool,
    has_bridge: bool,
    has_alarms: bool,
    /// Whether the archive and the peer wait for their own steps.
    is_slow: bool,
    steps: List<ServerStep>,
    /// Whether the runtime stores no stamps.
    lacks_stamps: bool,
    report: Option<Report>,
}

/// The store tells the running node that a message is deleted or lost.
#[derive(Arbitrary, Clone, Copy, Debug, PartialEq, Eq)]
struct Report {
    /// This number also selects the message.
    before_step: u8,
    is_deletion: bool,
}

/// One thing that happens.
#[derive(Arbitrary, Clone, Debug, PartialEq, Eq)]
enum ServerStep {
    Base(Step),
    Feature(FeatureStep),
    Link(LinkStep),
    Peer(PeerStep),
    /// A client joins with entries. Each bit of `fields` selects one of [`FIELDS`].
    Join {
        uid: Name,
        channel: Name,
        key: Secret,
        resumes: Option<u8>,
        fields: u8,
    },
    /// A feed of one channel or of all starts, perhaps after an archived message.
    Feed {
        channel: Option<Name>,
        key: Secret,
        last: u8,
        after: Option<u8>,
    },
    /// Rules that may list and moderate, and perhaps hide the first seconds.
    SetRules(Vec<Rule>, Option<u8>),
    /// The archive answers its oldest request.
    Answer(
        #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &[Progress::End, Progress::Behind, Progress::Failed]))]
         Progress,
    ),
    Backlog(
        #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &[Backlog::Low, Backlog::High, Backlog::Full]))]
         Backlog,
    ),
    Delete {
        message: u8,
        caller: Caller,
        has_token: bool,
    },
    Erase {
        message: u8,
    },
    Repair,
    /// The store fails, and the server announces that problem.
    RepairLater,
    /// The last of these steps sets the rate of the whole run.
    SetDefaultRate {
        messages: u8,
        bytes: u8,
        seconds: u8,
    },
    Kick {
        uid: Option<Name>,
        channel: Option<Name>,
        seconds: u8,
    },
    Lift {
        uid: Option<Name>,
    },
    Forget(Name),
    /// A dial of the bridge ends, perhaps with one of [`FAULTS`].
    Bridge(Option<u8>),
    /// Time passes until the next timeout.
    Wait,
    Restart,
}

const RETENTIONS: [Retention; 4] = [
    Retention::Forever,
    Retention::For(Duration::from_secs(60)),
    Retention::Latest,
    Retention::Off,
];

const FIELDS: [&str; 8] = [
    r#","stored":true"#,
    r#","notices":"""#,
    r#","last":3"#,
    r#","start":1"#,
    r#","stubs":100,"live_stubs":true"#,
    r#","device":"a""#,
    r#","person":"0123456789abcdef""#,
    r#","seen":"","owners":["a"]"#,
];

/// Limit on the answers of the archive after one step.
const ANSWERS_MAX: usize = 4;

/// A timer can be set for the end of the clock.
const WAIT_MAX: Duration = Duration::from_secs(100 * 24 * 60 * 60);

impl Server {
    pub(super) fn configure(&self, config: &mut Config) {
        config.peering.key = inputs::key("peers");
        config
            .bridges
            .extend(self.has_bridge.then(|| "bridge".into()));
    }

    /// Turns on the features that the server gets with its restart.
    fn enable_features(&self, config: &mut Config) {
        let all = Channels::Prefix("".into());
        let role = if self.is_replica {
            RepairRole::Replica
        } else {
            RepairRole::Server
        };
        config.archive = Some(history::Archive {
            retentions: Arc::new(Retentions::new(vec![(all.clone(), self.retention)])),
            reports_storage: true,
            serves_feeds: true,
            repair: Some(role),
            ..Default::default()
        });
        if self.has_alarms {
            let rules = [Channels::One(NAMES[0].into()), all]
                .map(|channels| (channels, Some(Duration::from_secs(10))));
            config.expectations = Some(Expectations::new(rules.into(), NAMES[1].into()));
        }
        for step in &self.steps.0 {
            if let ServerStep::SetDefaultRate {
                messages,
                bytes,
                seconds,
            } = *step
            {
                let quota =
                    |amount: u8| Quota::new(amount.into(), Duration::from_secs(seconds.into()));
                config.send_rate = SendRate::new(quota(messages), quota(bytes));
            }
        }
    }

    pub(super) fn run(self, runtime: &mut Runtime) {
        self.enable_features(&mut runtime.node.next_config);
        runtime.archive.is_enabled = true;
        runtime.archive.stores_stamps = !self.lacks_stamps;
        runtime.restart(true);
        let mut peer = Peer::default();
        let count = self.steps.0.len();
        for (index, step) in self.steps.0.into_iter().enumerate() {
            if let Some(report) = self.report
                && index == usize::from(report.before_step) % count
            {
                report.run(runtime);
            }
            step.run(runtime, &mut peer);
            if !self.is_slow {
                for _ in 0..ANSWERS_MAX {
                    if let Some(answer) = runtime.archive.answer(Progress::End) {
                        runtime.handle(answer);
                    }
                }
                peer.run(PeerStep::Read, runtime);
            }
            for deletion in &runtime.archive.deletions {
                let deleted = runtime
                    .node
                    .history(&deletion.channel)
                    .find(|entry| deletion.range.contains(entry.id()));
                assert_eq!(deleted, None, "V3.1: {deletion}");
            }
        }
    }
}

impl Report {
    fn run(self, runtime: &mut Runtime) {
        let Some((channel, record)) = archived(runtime, self.before_step) else {
            return;
        };
        if self.is_deletion {
            let deletion = Deletion::new(channel, record.id().into(), record.ts);
            runtime.archive.delete(&deletion);
            runtime.handle(history::Input::RestoreDeletion(deletion));
        } else {
            let loss = Loss::new(channel, record.origin, record.seq, record.ts);
            runtime.handle(history::Input::RestoreLoss(loss));
        }
    }
}

impl ServerStep {
    fn run(self, runtime: &mut Runtime, peer: &mut Peer) {
        match self {
            Self::Base(step) => step.run(runtime),
            Self::Feature(step) => step.run(runtime),
            Self::Link(step) => step.run(runtime),
            Self::Peer(step) => peer.run(step, runtime),
            Self::Join {
                uid,
                channel,
                key,
                resumes,
                fields,
            } => {
                let mut text = inputs::entries_fields(&runtime.node, resumes.map(u64::from));
                text.extend(
                    (0..FIELDS.len())
                        .filter(|bit| fields >> bit & 1 == 1)
                        .map(|bit| FIELDS[bit]),
                );
                runtime.join(
                    inputs::header(uid.0, channel.0, key.0, &text),
                    Remote::ClientWithEntries,
                );
            }
            Self::Feed {
                channel,
                key,
                last,
                after,
            } => {
                let list = feed::List::parse(channel.map_or("*", |name| name.0)).expect("a list");
                let after = after.and_then(|choice| archived(runtime, choice));
                let cursor =
                    after.map(|(channel, record)| Cursor::of(&channel, record.id(), record.ts));
                let header = mles_sansio::unstable::compose_header(
                    (NAMES[0], inputs::key(key.0).as_ref()),
                    &list,
                    Some(last.into()),
                    cursor,
                );
                runtime.join(header, Remote::Feed);
            }
            Self::SetRules(rules, hidden) => {
                let mut rules =
                    Vec::from_iter(rules.into_iter().map(|rule| rule.build(runtime.now.unix)));
                for rule in &mut rules {
                    (rule.may_list, rule.may_moderate) = (true, true);
                    rule.from = hidden.map(|seconds| START + u64::from(seconds) * 1_000_000);
                }
                runtime.handle(Input::SetRules(Arc::new(Rules::new(rules))));
            }
            Self::Answer(progress) => {
                if let Some(answer) = runtime.archive.answer(progress) {
                    runtime.handle(answer);
                }
            }
            Self::Backlog(level) => runtime.handle(history::Input::Backlog(level)),
            Self::Delete {
                message,
                caller,
                has_token,
            } => {
                if let Some((channel, record)) = archived(runtime, message) {
                    let (mut caller, token) = (caller.build(), has_token.then(|| TOKEN.into()));
                    caller.channel = channel;
                    let mut uploader = caller.clone();
                    uploader.upload =
                        Some(Box::new(mles_sansio::publish::Upload::new(TOKEN, None)));
                    runtime.handle(history::Input::CancelUpload(Box::new(uploader)));
                    runtime.handle(history::Input::Delete {
                        caller,
                        message: record.into(),
                        token,
                    });
                }
            }
            Self::Erase { message } => {
                if let Some((channel, record)) = archived(runtime, message) {
                    runtime.handle(history::Input::Erase(Deletion::new(
                        channel,
                        record.id().into(),
                        record.ts,
                    )));
                }
            }
            Self::Repair => {
                runtime.handle(history::Input::Repair);
                runtime.handle(history::Input::Offer(NAMES[0].into()));
            }
            Self::RepairLater => {
                runtime.handle(history::Input::StoreFailed);
                runtime.handle(history::Input::RepairLater);
                let alert = Frame::text("the disk is full");
                runtime.handle(control::Input::Announce(NAMES[0].into(), alert));
            }
            Self::SetDefaultRate { .. } => {}
            Self::Kick {
                uid,
                channel,
                seconds,
            } => runtime.handle(control::Input::Kick(
                filter(uid, channel),
                Duration::from_secs(seconds.into()),
            )),
            Self::Lift { uid } => runtime.handle(control::Input::Lift(filter(uid, None))),
            Self::Forget(channel) => runtime.handle(silence::Input::Forget(channel.0.into())),
            Self::Bridge(fault) => runtime
                .end_bridge_dial(fault.map(|choice| FAULTS[usize::from(choice) % FAULTS.len()])),
            Self::Wait => {
                if let Some((at, _)) = runtime.node.next_timeout() {
                    let micros = at.as_micros().saturating_sub(runtime.now.mono.as_micros());
                    runtime.sleep(Duration::from_micros(micros).min(WAIT_MAX));
                    runtime.handle(Event::Timeout);
                }
            }
            Self::Restart => runtime.restart(true),
        }
    }
}

fn archived(runtime: &Runtime, choice: u8) -> Option<(mles_sansio::Name, Record)> {
    let index = usize::from(choice).checked_rem(runtime.archive.messages().count())?;
    let (channel, record) = runtime.archive.messages().nth(index)?;
    Some((channel.clone(), record.clone()))
}

fn filter(uid: Option<Name>, channel: Option<Name>) -> Filter {
    let mut filter = Filter::default();
    [filter.uid, filter.channel] = [uid, channel].map(|name| name.map(|name| name.0.into()));
    filter
}
