//! Publishes the lasting problems of `mles status` as alerts on the channel of `problem-channel`.
//!
//! `tracker` has the rules, and `memory` stores their state. Other keys may read the channel, so an alert contains only
//! fixed texts.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use mles_sansio::alert::{Alert, Fields, Priority};
use mles_sansio::control::{self, SERVER_UID};
use mles_sansio::unstable::sequence::{State, Version};
use mles_sansio::{EntryId, Frame, Name};

use super::operator::Operator;
use crate::base::periodic::{self, Trigger};
use crate::base::problem::Code;
pub(crate) use memory::Alerts;
use tracker::{Card, Change};

mod memory;
pub(super) mod tracker;

/// Lets the server restore its history first.
const FIRST_PAUSE: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_secs(20);

/// A crash loses at most this much of the time for which a subject has been bad.
const SAVE_INTERVAL: Duration = Duration::from_secs(5 * 60);

struct Reporter {
    operator: Arc<Operator>,
    channel: Name,
    /// The tracker has been told of the time up to here.
    counted: Instant,
    next_save: Instant,
}

/// Starts the thread, if the server has the setting.
pub(crate) fn start(operator: &Arc<Operator>) -> Result<Option<Trigger>, String> {
    let Some(channel) = operator.settings.problem_channel.clone() else {
        return Ok(None);
    };
    let mut reporter = Reporter {
        operator: operator.clone(),
        channel,
        counted: Instant::now(),
        next_save: Instant::now(),
    };

    let check = move |_| {
        if let Err(why) = reporter.check() {
            tracing::debug!("--problem-channel: {why}");
        }
        PAUSE
    };
    periodic::start("problems", FIRST_PAUSE, check).map(Some)
}

impl Reporter {
    fn check(&mut self) -> Result<(), String> {
        let (_, findings) = self.operator.diagnose();
        let seconds = self.counted.elapsed().as_secs();
        self.counted += Duration::from_secs(seconds);
        let alerts = &self.operator.alerts;
        // Time counts even while the node does not answer.
        let is_adopted = !alerts.is_incomplete || self.adopt_open_alerts().is_ok();
        alerts.note(
            Some(&*self.channel).filter(|_| is_adopted),
            &self.operator.meter.sources.push,
        );

        for change in alerts.track(|tracker| tracker.observe(seconds, &findings)) {
            let card = self.publish(&change)?;
            alerts.track(|tracker| tracker.record(&change, card));
            self.next_save = self.counted;
        }
        if self.next_save <= self.counted {
            self.next_save = self.counted + SAVE_INTERVAL;
            alerts.save();
        }
        Ok(())
    }

    /// Finds the open alerts on the channel. A peer or a slow disk can supply them long after the start.
    fn adopt_open_alerts(&self) -> Result<(), String> {
        let channel = self.channel.clone();
        let (records, unix) = self.operator.node.inspect(move |node, now| {
            let own = node.history(&channel).filter(|it| &*it.uid == SERVER_UID);
            (Vec::from_iter(own.cloned()), now.unix)
        })?;

        let (alerts, mut seen) = (&self.operator.alerts, BTreeSet::new());
        for record in records.iter().rev() {
            let alert = Alert::parse(str::from_utf8(&record.frame.payload).unwrap_or_default());
            let Some(version) = Version::of(&alert).filter(|it| seen.insert(it.id.clone())) else {
                continue;
            };
            // The name is that of a subject, or that of a problem.
            let name = version.id.strip_prefix(&format!("{}-", alerts.tag));
            let codes = Code::all()
                .filter(|it| name == Some(it.name()) || name == Some(it.subject().name()));
            let cause = codes.max_by_key(|it| {
                alert
                    .title
                    .is_some_and(|title| title.starts_with(it.title()))
            });
            if let Some(cause) = cause.filter(|_| version.state == State::Open) {
                let first = version.first.unwrap_or(record.id()).to_string();
                // A member can use the server's name, but must not suppress an alert with a silent one.
                let age = (alert.priority == Priority::High)
                    .then(|| unix.saturating_sub(record.date()) / 1_000_000);
                alerts.track(|tracker| {
                    tracker.adopt(
                        cause,
                        Card {
                            id: version.id,
                            first,
                        },
                        age,
                    )
                });
            }
        }
        Ok(())
    }

    fn publish(&self, change: &Change) -> Result<Card, String> {
        // Clients hide the updates of a deleted message.
        let channel = self.channel.clone();
        let first = change
            .card
            .as_ref()
            .and_then(|it| EntryId::parse(&it.first));
        let first = self.operator.node.inspect(move |node, _| {
            first.filter(|first| node.deletion_of(&channel, *first).is_none())
        })?;

        let new_id = || format!("{}-{}", self.operator.alerts.tag, change.subject.name());
        let id = change.card.as_ref().map_or_else(new_id, |it| it.id.clone());
        let frame = Frame::text(self.compose(change, &id, first));
        let input = control::Input::Announce(self.channel.clone(), frame);
        match self.operator.node.step(input)? {
            control::Output::Announced(Some(new)) => Ok(Card {
                id,
                first: first.unwrap_or(new).to_string(),
            }),
            control::Output::Announced(None) | _ => Err("the server is stopping".to_owned()),
        }
    }

    fn compose(&self, change: &Change, id: &str, first: Option<EntryId>) -> String {
        let (state, title, tag, text) = match change.cause {
            Some(cause) => (
                State::Open,
                cause.title(),
                "warning",
                "Run `mles status` on the server to see what to do.",
            ),
            None => (
                State::Resolved,
                change.subject.all_clear(),
                "white_check_mark",
                "This problem has ended.",
            ),
        };
        let mut version = Version::new(id, state);
        (version.first, version.is_calmed) = (first, change.is_calmed && first.is_some());

        let mut fields = Fields::default();
        match self.operator.settings.peering.is_on() {
            true => fields.set_title(&format!("{title} (server {})", self.operator.alerts.tag)),
            false => fields.set_title(title),
        };
        fields.set_priority(if change.is_loud {
            Priority::High
        } else {
            Priority::Low
        });
        fields.set_tags(tag).expect("the tag is valid");
        version.add_tags(&mut fields);
        fields.compose(text) + &version.reference()
    }
}
