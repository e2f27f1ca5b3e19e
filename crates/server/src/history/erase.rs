//! Finds and deletes the messages that the operator selects with `mles erase`.

use std::collections::BTreeMap;
use std::time::Duration;

use mles_sansio::history::{Deletion, IdRange};
use mles_sansio::{EntryId, Event, Kind, Name, Record, Sent, header};

use crate::Node;
use crate::history::progress::{OnProgress, Progress};
use crate::history::recorder::HOUR;
use crate::history::shared::History;

/// Deletions that the node applies at once.
const PART: usize = 500;

/// Limit on the channels that a [`Count`] names.
const NAMES_MAX: usize = 20;

/// How long the history file may take for one commit.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(60);

/// How often the command looks at the writer's progress, and after how many looks without any it stops waiting.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const IDLE_POLLS_MAX: u32 = 300;

pub(super) const SEARCHING: &str = "Finding messages";
pub(super) const REMOVING: &str = "Removing messages from the file";
pub(super) const REWRITING: &str = "Rewriting the file";

const PAUSED: &str = "the disk is full or slow, or another program is reading the file; the server removes the \
                      remaining messages from the file as soon as it can";
const STOPPING: &str = "the server is stopping";
const NOT_WRITABLE: &str = "the server can't write to the history file, or the disk is too slow; if the disk is \
                            full, free about 32 MiB, and repeat the command";

/// Selects messages. A message must match every field that is present.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Filter {
    /// The first column of the key file.
    pub(crate) who: Option<String>,
    /// The sender's name.
    pub(crate) name: Option<String>,
    pub(crate) channel: Option<String>,
    pub(crate) id: Option<EntryId>,
    /// Also selects the edits of the message `id` by this sender, which contain its text.
    pub(crate) editor: Option<Name>,
    /// The earliest and the latest time, in microseconds since 1970.
    pub(crate) since: Option<u64>,
    pub(crate) until: Option<u64>,
    /// The operator's own limit. Messages of exactly this time stay.
    pub(crate) before: Option<u64>,
    /// Also selects the joins in the file.
    pub(crate) includes_joins: bool,
}

/// The messages that a filter selects.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Count {
    pub(crate) messages: u64,
    pub(crate) channels: u64,
    /// The first channels in alphabetical order.
    pub(crate) names: Vec<String>,
    /// The time of the newest one. As [`Filter::until`], it keeps later messages out of a confirmed deletion.
    pub(crate) newest: u64,
}

/// The result of a deletion that the node has applied.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Erased {
    pub(crate) count: Count,
    /// An error says why the history file does not have the deletion yet.
    pub(crate) stored: Result<(), String>,
    /// An error says why deleted text may remain in unused parts of the file.
    pub(crate) overwritten: Result<(), String>,
}

/// Any thread but the node's may use it. Both methods block, and an error is one sentence for the operator.
#[derive(Clone, Debug, Default)]
pub(crate) struct Eraser(pub(crate) History);

impl Eraser {
    pub(crate) fn count(&self, filter: &Filter) -> Result<Count, String> {
        let (selection, _) = self.select(filter)?;
        // A confirmed deletion ends at the newest counted message. It would spare uncounted ones, and still succeed.
        match selection.has_doubtful_dates {
            true => Err(NOT_WRITABLE.to_owned()),
            false => Ok(selection.count()),
        }
    }

    /// With `rewrites`, its time depends on the size of the history file, and can be minutes.
    pub(crate) fn erase(
        &self,
        filter: &Filter,
        rewrites: bool,
        progress: OnProgress<'_>,
    ) -> Result<Erased, String> {
        progress(Progress::begin(SEARCHING));
        let (selection, is_complete) = self.select(filter)?;
        let count = selection.count();
        let mut stored = if is_complete {
            Ok(())
        } else {
            Err(NOT_WRITABLE.to_owned())
        };
        if let Some(channel) = filter.whole_channel() {
            self.0
                .inbox
                .send(mles_sansio::silence::Input::Forget(channel.into()));
        }
        let deletions = selection.into_deletions(filter);
        for (index, part) in deletions.chunks(PART).enumerate() {
            progress(Progress::part(
                "Deleting messages",
                (index * PART) as u64,
                deletions.len() as u64,
            ));
            let commit = self.0.erase(part.to_vec()).ok_or(STOPPING)?;
            if stored.is_ok()
                && commit.is_some_and(|it| self.0.machine.receive(&it, COMMIT_TIMEOUT).is_err())
            {
                stored = Err(NOT_WRITABLE.to_owned());
            }
        }
        let overwritten = stored
            .clone()
            .and_then(|()| self.overwrite(rewrites, progress));
        Ok(Erased {
            count,
            stored,
            overwritten,
        })
    }

    /// Waits until the writer has removed the rows of all deleted messages.
    fn overwrite(&self, rewrites: bool, progress: OnProgress<'_>) -> Result<(), String> {
        let (Some((queue, reader)), machine) = (&self.0.file, &self.0.machine) else {
            return Ok(());
        };
        let remaining = || reader.remaining_deleted().map_err(|why| why.to_string());
        let total = remaining()?;
        let (mut left, mut idle_polls) = (total, 0);
        while left > 0 {
            if idle_polls == IDLE_POLLS_MAX {
                return Err(PAUSED.to_owned());
            }
            progress(Progress::part(REMOVING, total.saturating_sub(left), total));
            machine.sleep(POLL_INTERVAL);
            let earlier = std::mem::replace(&mut left, remaining()?);
            idle_polls = if left == earlier { idle_polls + 1 } else { 0 };
        }
        if !rewrites {
            return Ok(());
        }
        progress(Progress::begin(REWRITING));
        machine
            .receive(&queue.vacuum(), Duration::MAX)
            .map_err(|_| STOPPING)?
    }

    /// Also returns whether the selection is complete. It is not while messages wait for the archive.
    fn select(&self, filter: &Filter) -> Result<(Selection, bool), String> {
        let (selection, is_complete) = self.search(filter)?;
        match selection.author {
            None => Ok((selection, is_complete)),
            editor => self.search(&Filter {
                editor,
                ..filter.clone()
            }),
        }
    }

    fn search(&self, filter: &Filter) -> Result<(Selection, bool), String> {
        let is_archived = |channel: &str| self.0.retentions.kept(channel).is_some();
        if self.0.remote.is_some() && filter.channel.as_deref().is_none_or(is_archived) {
            return Err(
                "this server has no archive of its own: run the command on the archive server"
                    .to_owned(),
            );
        }
        let copy = filter.clone();
        let selection = self.0.ask(move |thread| {
            thread.step(Event::Timeout.into()); // It corrects dates if the clock has been set.
            Selection::of_window(thread.node(), &copy)
        });
        let mut selection = selection.ok_or(STOPPING)?;
        let mut is_complete = true;
        if let Some((queue, reader)) = &self.0.file {
            let commits = queue.commit_all(|_| true);
            is_complete = commits
                .iter()
                .all(|it| self.0.machine.receive(it, COMMIT_TIMEOUT).is_ok());
            // A file that can't be written may lack a correction of its dates, so old messages would look recent.
            let latest_right = match is_complete || filter.since.is_none() {
                true => u64::MAX,
                false => self.0.machine.unix() + HOUR,
            };
            let found = reader.select(filter, &mut |message| {
                if message.ts <= latest_right {
                    selection.add(filter, &message);
                } else {
                    selection.has_doubtful_dates = true;
                }
            });
            found.map_err(|why| format!("the server can't read the history file: {why}"))?;
        }
        Ok((selection, is_complete))
    }
}

/// A message that a filter may select.
#[derive(Debug)]
pub(crate) struct Candidate<'a> {
    pub(crate) channel: &'a Name,
    pub(crate) id: EntryId,
    pub(crate) ts: u64,
    pub(crate) uid: &'a str,
    pub(crate) who: Option<&'a str>,
    pub(crate) sent: Option<Sent>,
    /// The end of its text. A filter without an editor does not look at it.
    pub(crate) text_end: &'a [u8],
}

impl<'a> Candidate<'a> {
    pub(crate) fn of(channel: &'a Name, record: &'a Record, who: Option<&'a str>) -> Self {
        Self {
            channel,
            id: record.id(),
            ts: record.ts,
            uid: &record.uid,
            who,
            sent: record.sent,
            text_end: match record.frame.kind {
                Kind::Text => &record.frame.payload,
                Kind::Binary => &[],
            },
        }
    }

    /// See `spec/chat.md`. A user's second session has a name such as `alice-2`.
    fn is_edit(&self, id: EntryId, editor: &str) -> bool {
        fn person(uid: &str) -> &[u8] {
            match uid.as_bytes() {
                [person @ .., b'-', b'2'..=b'9'] | person => person,
            }
        }
        person(self.uid) == person(editor)
            && self
                .text_end
                .ends_with(format!(" (corrects {id})").as_bytes())
    }
}

impl Filter {
    /// The channel, if the filter selects all of its messages. A confirmed deletion always has `until`.
    fn whole_channel(&self) -> Option<&str> {
        self.channel
            .as_deref()
            .filter(|_| self.selects_oldest() && self.before.is_none())
    }

    /// The latest time that it selects.
    pub(super) fn latest(&self) -> u64 {
        let before = self.before.map(|before| before.saturating_sub(1));
        before
            .into_iter()
            .chain(self.until)
            .min()
            .unwrap_or(u64::MAX)
    }

    pub(super) fn matches(&self, it: &Candidate<'_>) -> bool {
        self.channel
            .as_deref()
            .is_none_or(|channel| *channel == **it.channel)
            && self.who.as_deref().is_none_or(|who| Some(who) == it.who)
            && self.name.as_deref().is_none_or(|name| name == it.uid)
            && self.id.is_none_or(|id| {
                id == it.id
                    || self
                        .editor
                        .as_ref()
                        .is_some_and(|editor| it.is_edit(id, editor))
            })
            && (self.since.unwrap_or(0)..=self.latest()).contains(&it.ts)
    }

    /// Whether it selects all messages of a channel up to some time.
    pub(super) fn selects_oldest(&self) -> bool {
        self.who.is_none() && self.name.is_none() && self.id.is_none() && self.since.is_none()
    }
}

/// Selected messages, as runs of consecutive ids. Each message counts once, wherever it was found.
#[derive(Debug, Default)]
pub(crate) struct Selection {
    runs: BTreeMap<Name, BTreeMap<EntryId, Deletion>>,
    /// The sender of the message that the filter names by its id.
    author: Option<Name>,
    /// The lowest number of each channel and server that is too new. After a wrong clock, older ones can follow it.
    spared: BTreeMap<(Name, u64), u64>,
    /// Whether messages were left out, because the file may lack a correction of their dates.
    has_doubtful_dates: bool,
}

impl Selection {
    pub(crate) fn of_window(node: &Node, filter: &Filter) -> Self {
        let mut selection = Self::default();
        for (at, channel, record) in node.records_after(None) {
            let is_wanted = filter.channel.as_deref().is_none_or(|it| *it == **channel);
            if is_wanted && !header::announces(&record.frame, &record.uid, channel) {
                let who = filter.who.as_ref().and_then(|_| node.who(at));
                selection.add(filter, &Candidate::of(channel, record, who.map(|it| &**it)));
            }
        }
        selection
    }

    pub(super) fn add(&mut self, filter: &Filter, it: &Candidate<'_>) {
        if !filter.matches(it) {
            if filter.selects_oldest() {
                let spared = self
                    .spared
                    .entry((it.channel.clone(), it.id.server))
                    .or_insert(u64::MAX);
                *spared = it.id.number.min(*spared);
            }
            return;
        }
        if filter.id == Some(it.id) {
            self.author = Some(it.uid.into());
        }
        let runs = self.runs.entry(it.channel.clone()).or_default();
        let earlier = runs
            .range(..=it.id)
            .next_back()
            .map(|(start, run)| (*start, run.range));
        let touches =
            |range: &IdRange| range.server == it.id.server && range.high + 1 >= it.id.number;
        let start = earlier
            .filter(|(_, range)| touches(range))
            .map_or(it.id, |(start, _)| start);
        let new = || Deletion::new(it.channel.clone(), it.id.into(), it.ts);
        let run = runs.entry(start).or_insert_with(new);
        run.range.high = run.range.high.max(it.id.number);
        run.newest = run.newest.max(it.ts);
        it.sent.into_iter().for_each(|sent| run.add_sent(sent));
    }

    pub(super) fn count(&self) -> Count {
        let runs = || self.runs.values().flat_map(BTreeMap::values);
        Count {
            messages: runs().map(|run| run.range.high - run.range.low + 1).sum(),
            channels: self.runs.len() as u64,
            names: self
                .runs
                .keys()
                .take(NAMES_MAX)
                .map(ToString::to_string)
                .collect(),
            newest: runs().map(|run| run.newest).max().unwrap_or(0),
        }
    }

    /// Joins runs that touch. For the oldest messages, one range for each server also covers its announcements.
    pub(super) fn into_deletions(self, filter: &Filter) -> Vec<Deletion> {
        let mut deletions = Vec::<Deletion>::new();
        for mut run in self.runs.into_values().flat_map(BTreeMap::into_values) {
            let spared = self.spared.get(&(run.channel.clone(), run.range.server));
            let is_whole =
                filter.selects_oldest() && spared.is_none_or(|spared| run.range.low <= *spared);
            let continues = |last: &&mut Deletion| {
                let touches = is_whole || last.range.high + 1 == run.range.low;
                last.channel == run.channel && last.range.server == run.range.server && touches
            };
            if let Some(last) = deletions.last_mut().filter(continues) {
                (last.range.high, last.newest) = (run.range.high, run.newest.max(last.newest));
                run.sent.into_iter().for_each(|sent| last.add_sent(sent));
            } else {
                run.range.low = if is_whole { 1 } else { run.range.low };
                deletions.push(run);
            }
        }
        deletions
    }
}
