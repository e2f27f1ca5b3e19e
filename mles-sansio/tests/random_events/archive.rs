//! The inputs of `spec/history.md`, and a runtime's archive that answers the node's requests.

use std::sync::Arc;
use std::time::Duration;

use mles_sansio::access::Channels;
use mles_sansio::history::{
    Archived, Backlog, Deletion, Fetch, Fetched, Input, Loss, Output, Progress, Retention,
    Retentions, StoredState,
};
use mles_sansio::{Name, Record};

use super::Life;
use crate::recording::inputs::TOKEN;

/// Every input of the module `history`, and its outputs that need no link.
pub(super) const KINDS: [&str; 13] = [
    "history RestoreDeletion",
    "history RestoreLoss",
    "history Delete",
    "history Erase",
    "history Fetched",
    "history Backlog",
    "history Deleted",
    "history Fetch",
    "history Answer",
    "history Answer NotAuthor",
    "history Evicted",
    "history Pause",
    "history Unpause",
];

/// Header fields that choose the start of a replay, or ask for notices.
pub(super) const FIELDS: [&str; 5] = [
    r#","last":0"#,
    r#","last":3,"notices":"""#,
    r#","start":1,"notices":"outdated""#,
    r#","stubs":100"#,
    r#","notices":"""#,
];

/// Limit on the messages in one answer.
const PAGE: usize = 2;

#[derive(Default)]
pub(super) struct Archive {
    /// That of all channels. `None` if the runtime does not send `Enable`.
    retention: Option<Retention>,
    records: Vec<(Name, Record)>,
    deletions: Vec<Deletion>,
    /// Unanswered requests.
    fetches: Vec<Fetch>,
}

impl Archive {
    pub(super) fn is_used(&self) -> bool {
        self.retention.is_some_and(|it| it != Retention::Off)
    }

    pub(super) fn store(&mut self, channel: Name, record: Record) {
        if !mles_sansio::header::announces(&record.frame, &record.uid, &channel) {
            self.records.push((channel, record));
        }
    }

    /// Drops the requests of the former node. Returns the state for the next one.
    pub(super) fn restart(&mut self, losses: Vec<Loss>) -> StoredState {
        self.fetches.clear();
        StoredState {
            deletions: self.deletions.clone(),
            losses,
            ..StoredState::default()
        }
    }

    /// The answer includes deleted messages, as if the deletion had not reached the archive yet.
    fn answer(&self, fetch: &Fetch, at_end: Progress) -> Fetched {
        let is_wanted = |(channel, record): &&(Name, Record)| {
            let id = record.id();
            let mut since = fetch.since.iter();
            *channel == fetch.channel
                && record.ts >= fetch.start.max(fetch.expired_before)
                && !since.any(|it| it.server == id.server && it.number >= id.number)
        };
        let mut wanted: Vec<_> = self.records.iter().filter(is_wanted).collect();
        let last = fetch.last.map_or(usize::MAX, |it| it as usize);
        let last = last.min(if fetch.is_refill() { PAGE } else { usize::MAX });
        wanted.drain(..wanted.len().saturating_sub(last));
        let has_more = wanted.len() > PAGE;
        let mut fetched = Fetched::new(fetch, if has_more { Progress::More } else { at_end });
        let page = wanted.into_iter().take(PAGE);
        fetched.messages = page.map(|(_, it)| Archived::from(it.clone())).collect();
        fetched
    }
}

impl Life<'_> {
    pub(super) fn choose_archive(&mut self) -> Option<mles_sansio::history::Archive> {
        self.archive.retention = self.pick(&[
            None,
            Some(Retention::Off),
            Some(Retention::Off),
            Some(Retention::Latest),
            Some(Retention::For(Duration::from_secs(60))),
            Some(Retention::Forever),
        ]);
        let retentions =
            Retentions::new(vec![(Channels::Prefix("".into()), self.archive.retention?)]);
        Some(mles_sansio::history::Archive {
            retentions: Arc::new(retentions),
            ..Default::default()
        })
    }

    pub(super) fn history_step(&mut self) {
        let kind = self.byte() % 8;
        if self.archive.retention.is_none() {
            return;
        }
        let input = match kind {
            0 => Some(Input::Backlog(self.pick(&[
                Backlog::Low,
                Backlog::High,
                Backlog::Full,
            ]))),
            1 => self
                .pick_message()
                .map(|(channel, it)| Input::Erase(Deletion::new(channel, it.id().into(), it.ts))),
            2 | 3 => self.deletion_request(),
            _ => self.fetched(),
        };
        if let Some(input) = input {
            self.handle(input);
        }
    }

    /// An archived message. Half of the time it is one that names its sender, if there is any.
    fn pick_message(&mut self) -> Option<(Name, Record)> {
        let choice = usize::from(self.byte());
        let mut newest = self.archive.records.iter().rev();
        let named = newest.clone().find(|(_, it)| it.sent.is_some());
        let named = named.filter(|_| choice % 2 == 0);
        named.or_else(|| newest.nth(choice / 2 % 4)).cloned()
    }

    fn deletion_request(&mut self) -> Option<Input> {
        let (channel, message) = self.pick_message()?;
        let mut caller = self.caller();
        caller.channel = channel;
        Some(Input::Delete {
            caller,
            message: Box::new(message),
            token: self.pick(&[Some(TOKEN), Some("b"), None]).map(Into::into),
        })
    }

    fn fetched(&mut self) -> Option<Input> {
        let index = usize::from(self.byte()).checked_rem(self.archive.fetches.len())?;
        let fetch = self.archive.fetches.remove(index);
        let at_end = self.rarely(&[Progress::Behind, Progress::Failed]);
        let mut fetched = self.archive.answer(&fetch, at_end.unwrap_or(Progress::End));
        fetched.has_hole = self.byte() % 4 == 3;
        Some(Input::Fetched(Box::new(fetched)))
    }

    pub(super) fn execute_history(&mut self, output: Output) {
        assert!(self.archive.retention.is_some(), "{output:?}");
        match output {
            Output::Deleted(deletion) => self.archive.deletions.push(*deletion),
            Output::Fetch(fetch) => {
                assert!(self.archive.is_used(), "{fetch:?}");
                self.archive.fetches.push(*fetch);
            }
            Output::Pause(conn) | Output::Unpause(conn) => {
                assert!(self.archive.is_used() && self.open.contains_key(&conn.0)); // V4.7
            }
            Output::Answer(_) | Output::Evicted(_) => {}
            Output::Hole { .. } | _ => panic!("unexpected: {output:?}"),
        }
    }

    /// V3.1: no deleted message returns to a window, whether by a restart or from the archive.
    pub(super) fn check_deletions(&self) {
        for deletion in &self.archive.deletions {
            let mut window = self.node.history(&deletion.channel);
            let deleted = window.find(|it| deletion.range.contains(it.id()));
            assert_eq!(deleted, None, "{deletion}");
        }
    }
}
