//! Selects messages by a filter, and turns them into deletions.

use std::collections::{BTreeMap, BTreeSet};

use mles_sansio::history::{Deletion, IdRange};
use mles_sansio::unstable::{Reference, person};
use mles_sansio::{EntryId, Kind, Name, Record, Sent, header};

use crate::Node;

/// Limit on the channels, and on the senders, that a [`Count`] names.
pub(crate) const NAMES_MAX: usize = 20;

/// Selects messages. A message must match every field that is present.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Filter {
    /// The first column of the key file.
    pub(crate) who: Option<String>,
    /// The sender's name.
    pub(crate) name: Option<String>,
    pub(crate) channel: Option<String>,
    pub(crate) id: Option<EntryId>,
    /// Also selects the later versions of the message `id` by this sender.
    pub(crate) editor: Option<Name>,
    /// The earliest date, in microseconds since 1970.
    pub(crate) since: Option<u64>,
    /// The highest position.
    pub(crate) until: Option<u64>,
    /// Messages of exactly this date stay.
    pub(crate) before: Option<u64>,
    /// Also selects the joins in the file.
    pub(crate) includes_joins: bool,
}

impl Filter {
    /// The channel, if the filter selects all of its messages. A confirmed deletion always has `until`.
    pub(crate) fn whole_channel(&self) -> Option<&str> {
        self.channel
            .as_deref()
            .filter(|_| self.selects_oldest() && self.before.is_none())
    }

    /// Whether it is the filter of `mles erase --rewrite-only`, which selects nothing.
    pub(crate) fn only_rewrites(&self) -> bool {
        self.before == Some(0)
    }

    /// The latest date that it selects.
    pub(crate) fn latest(&self) -> u64 {
        self.before
            .map_or(u64::MAX, |before| before.saturating_sub(1))
    }

    pub(crate) fn matches(&self, it: &Candidate<'_>) -> bool {
        self.channel
            .as_deref()
            .is_none_or(|channel| *channel == **it.channel)
            && self.who.as_deref().is_none_or(|who| Some(who) == it.who)
            && self.name.as_deref().is_none_or(|name| name == it.uid)
            && self.id.is_none_or(|id| {
                id == it.id
                    || self.editor.as_ref().is_some_and(|editor| {
                        it.is_version_of(id) && person(it.uid) == person(editor)
                    })
            })
            && (self.since.unwrap_or(0)..=self.latest()).contains(&it.date)
            && self.until.is_none_or(|until| it.ts <= until)
    }

    /// Whether it selects one message with all its versions, whatever their keys and dates are.
    pub(crate) fn is_whole_message(&self) -> bool {
        let has_date = self.since.is_some() || self.before.is_some();
        self.id.is_some() && self.who.is_none() && self.name.is_none() && !has_date
    }

    /// Whether it selects all messages of a channel up to some time.
    pub(crate) fn selects_oldest(&self) -> bool {
        self.who.is_none() && self.name.is_none() && self.id.is_none() && self.since.is_none()
    }
}

/// The messages that a filter selects.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Count {
    pub(crate) messages: u64,
    pub(crate) channels: u64,
    /// The first channels in alphabetical order.
    pub(crate) names: Vec<String>,
    /// Senders of messages that may belong to [`Filter::who`], but have no label here.
    pub(crate) unlabelled: Vec<String>,
    /// The position of the newest one. As [`Filter::until`], it keeps later messages out of a confirmed deletion.
    pub(crate) newest: u64,
}

/// A message that a filter may select.
#[derive(Debug)]
pub(crate) struct Candidate<'a> {
    pub(crate) channel: &'a Name,
    pub(crate) id: EntryId,
    pub(crate) ts: u64,
    pub(crate) date: u64,
    pub(crate) uid: &'a str,
    pub(crate) who: Option<&'a str>,
    pub(crate) sent: Option<Sent>,
    pub(crate) is_file: bool,
    pub(crate) reference: Option<Reference>,
}

impl<'a> Candidate<'a> {
    pub(crate) fn of(channel: &'a Name, record: &'a Record, who: Option<&'a str>) -> Self {
        Self {
            channel,
            id: record.id(),
            ts: record.ts,
            date: record.date(),
            uid: &record.uid,
            who,
            sent: record.sent,
            is_file: record.frame.kind == Kind::Binary,
            reference: Reference::of(&record.uid, &record.frame),
        }
    }

    fn is_version_of(&self, id: EntryId) -> bool {
        self.reference
            .is_some_and(|claim| claim.is_version() && claim.target == id)
    }
}

/// Missing messages whose senders are unknown. Another archive may have them.
#[derive(Debug)]
pub(crate) struct UnknownHole {
    pub(crate) channel: Name,
    pub(crate) end: EntryId,
}

/// The message that a filter names by its id.
#[derive(Debug)]
pub(crate) struct Named {
    pub(crate) uid: Name,
    pub(crate) is_file: bool,
    pub(crate) reference: Option<Reference>,
}

/// Selected messages, as runs of consecutive ids. Each message counts once, wherever it was found.
#[derive(Debug, Default)]
pub(crate) struct Selection {
    runs: BTreeMap<Name, BTreeMap<EntryId, Deletion>>,
    pub(crate) named: Option<Named>,
    pub(crate) holes: Vec<UnknownHole>,
    /// The senders of the corrections that name that message.
    pub(crate) editors: BTreeSet<Name>,
    /// See [`Count::unlabelled`].
    unlabelled: BTreeSet<String>,
    /// The lowest number of each channel and server that is too new. After a wrong clock, older ones can follow it.
    spared: BTreeMap<(Name, u64), u64>,
}

impl Selection {
    pub(crate) fn of_window(node: &Node, filter: &Filter) -> Self {
        let mut selection = Self::default();
        for (at, channel, record) in node.records_after(None) {
            let is_wanted = filter.channel.as_deref().is_none_or(|it| *it == **channel);
            if is_wanted && !header::announces(&record.frame, &record.uid, channel) {
                let who = filter.who.as_ref().and_then(|_| node.internals().who(at));
                selection.add(filter, &Candidate::of(channel, record, who.map(|it| &**it)));
            }
        }
        selection
    }

    pub(crate) fn add(&mut self, filter: &Filter, it: &Candidate<'_>) {
        if filter.id.is_some_and(|id| it.is_version_of(id)) {
            self.editors.insert(it.uid.into());
        }
        if !filter.matches(it) {
            let who = it.who.or(filter.who.as_deref());
            if self.unlabelled.len() < NAMES_MAX && filter.matches(&Candidate { who, ..*it }) {
                self.unlabelled.insert(it.uid.to_owned());
            }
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
            self.named = Some(Named {
                uid: it.uid.into(),
                is_file: it.is_file,
                reference: it.reference,
            });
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

    pub(crate) fn count(&self) -> Count {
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
            unlabelled: self.unlabelled.iter().cloned().collect(),
            newest: runs().map(|run| run.newest).max().unwrap_or(0),
        }
    }

    /// Joins runs that touch. For the oldest messages, one range for each server also covers its announcements.
    pub(crate) fn into_deletions(self, filter: &Filter) -> Vec<Deletion> {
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
                if let Some(editor) = filter.editor.as_ref().filter(|_| filter.is_whole_message()) {
                    run.set_author(editor);
                }
                run.range.low = if is_whole { 1 } else { run.range.low };
                deletions.push(run);
            }
        }
        deletions
    }
}
