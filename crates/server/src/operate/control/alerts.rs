//! Publishes the lasting problems of `mles status` as alerts on the channel of `problem-channel`.
//!
//! The alerts themselves are the only stored state, so this needs no disk. Other keys may read the channel, so an
//! alert contains only fixed texts.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use data_encoding::HEXLOWER;
use mles_sansio::alert::{Alert, Fields, Priority};
use mles_sansio::control::{self, SERVER_UID};
use mles_sansio::internal::sequence::{State, Version};
use mles_sansio::{Entry, EntryId, Frame, Name};
use tracker::{Change, Tracker};

use super::operator::Operator;
use crate::base::periodic;
use crate::base::periodic::Trigger;
use crate::settings::Settings;
use crate::tls::self_signed::host_name;

mod titles;
mod tracker;

/// Lets the server restore its history first.
const FIRST_PAUSE: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_secs(20);

struct Reporter {
    operator: Arc<Operator>,
    channel: Name,
    server: String,
    started: Instant,
    tracker: Tracker,
}

/// Starts the thread, if the server has the setting.
pub(crate) fn start(operator: &Arc<Operator>) -> Result<Option<Trigger>, String> {
    let Some(channel) = operator.settings.problem_channel.clone() else {
        return Ok(None);
    };
    let mut reporter = Reporter {
        operator: operator.clone(),
        channel,
        server: server_tag(&operator.settings),
        started: Instant::now(),
        tracker: Tracker::default(),
    };

    let check = move |_| {
        if let Err(why) = reporter.check() {
            tracing::debug!("--problem-channel: {why}");
        }
        PAUSE
    };
    periodic::start("problems", FIRST_PAUSE, check).map(Some)
}

/// Tells apart the servers that share a channel. It stays the same across restarts.
pub(super) fn server_tag(settings: &Settings) -> String {
    // A lone server also recognizes its alerts after a move.
    if !settings.peering.is_on() {
        return "server".to_owned();
    }

    let machine = std::fs::read("/etc/machine-id").unwrap_or_default();
    let history_file = settings.history.file.as_ref();
    let history_file = history_file.and_then(|file| std::path::absolute(file).ok());
    let addresses = settings.listen.addresses();

    let description = format!(
        "{machine:?} {:?} {history_file:?} {addresses:?}",
        host_name()
    );
    let digest = ring::digest::digest(&ring::digest::SHA256, description.as_bytes());
    HEXLOWER.encode(&digest.as_ref()[..3])
}

impl Reporter {
    fn check(&mut self) -> Result<(), String> {
        let problems = self.operator.status().problems;
        let topics = problems.iter().map(titles::topic);
        let topics = BTreeSet::from_iter(topics);

        let now = self.started.elapsed().as_secs().cast_signed();
        self.recall_earlier_runs(now)?;
        for change in self.tracker.changes(now, &topics) {
            let first = self.publish(&change)?;
            self.tracker.record(now, change, first);
        }
        Ok(())
    }

    /// A peer or a slow disk can supply these alerts long after the start.
    fn recall_earlier_runs(&mut self, now: i64) -> Result<(), String> {
        let channel = self.channel.clone();
        let (entries, unix) = self.operator.node.inspect(move |node, now| {
            let own = node
                .history(&channel)
                .filter(|entry| &*entry.uid == SERVER_UID);
            (Vec::from_iter(own.cloned()), now.unix)
        })?;

        for entry in entries.iter().rev() {
            if let Some((topic, first)) = self.read(entry) {
                let age = unix.saturating_sub(entry.ts) / 1_000_000;
                self.tracker.recall(&topic, first, now - age.cast_signed());
            }
        }
        Ok(())
    }

    /// The topic of an alert of this server, and its first message if it is open.
    fn read(&self, entry: &Entry) -> Option<(String, Option<EntryId>)> {
        let alert = Alert::parse(str::from_utf8(&entry.frame.payload).ok()?);
        let version = Version::of(&alert)?;
        let topic = version.id.strip_prefix(&self.server)?.strip_prefix('-')?;

        // A member can use the server's name, but must not suppress an alert with a silent one.
        let is_open = version.state == State::Open && alert.priority == Priority::High;
        let first = is_open.then(|| version.first.unwrap_or(entry.id()));
        Some((topic.to_owned(), first))
    }

    /// Returns the first message of the alert.
    fn publish(&self, change: &Change) -> Result<EntryId, String> {
        // Clients hide the updates of a deleted message.
        let (channel, first) = (self.channel.clone(), change.first);
        let first = self.operator.node.inspect(move |node, _| {
            first.filter(|first| node.deletion_of(&channel, *first).is_none())
        })?;

        let frame = Frame::text(self.compose(change, first));
        let input = control::Input::Announce(self.channel.clone(), frame);
        match self.operator.node.step(input)? {
            control::Output::Announced(Some(id)) => Ok(first.unwrap_or(id)),
            control::Output::Announced(None) | _ => Err("the server is stopping".to_owned()),
        }
    }

    fn compose(&self, change: &Change, first: Option<EntryId>) -> String {
        let (state, priority, tag, text) = match change.is_resolved {
            true => (
                State::Resolved,
                Priority::Low,
                "white_check_mark",
                "This problem has ended.",
            ),
            false => (
                State::Open,
                Priority::High,
                "warning",
                "Run `mles status` on the server to see what to do.",
            ),
        };
        let mut version = Version::new(&format!("{}-{}", self.server, change.topic), state);
        (version.first, version.is_calmed) = (first, change.is_resolved && first.is_some());

        let mut title = titles::title(&change.topic).to_owned();
        if self.operator.settings.peering.is_on() {
            title += &format!(" (server {})", self.server);
        }

        let mut fields = Fields::default();
        fields.set_title(&title);
        fields.set_priority(priority);
        fields.set_tags(tag).expect("the tag is valid");
        version.add_tags(&mut fields);
        fields.compose(text) + &version.reference()
    }
}
