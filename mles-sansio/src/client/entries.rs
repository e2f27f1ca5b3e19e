//! What a client keeps for servers with entries (spec: E4): its token, the numbers of its messages,
//! and which entries it has.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::history::History;
use super::{Advance, ClientConfig};
use crate::envelope::Envelope;
use crate::types::{EntryId, Frame, Seed, Sent};
use crate::wire::header::{self, HEADER_MAX};

/// The state under one token.
#[derive(Clone, Debug)]
pub(super) struct Entries {
    pub(super) token: String,
    /// What the queue holds in place of a refused message. It is the same under every token (E5.3).
    pub(super) placeholder: String,
    /// Whether all that the client has received has ids. Otherwise payloads have to be compared.
    pub(super) has_all_ids: bool,
    /// Whether an interrupted replay had a gap that the user was not told of (E2.2).
    pub(super) has_unreported_gap: bool,
    /// The index in the queue of message 1. `None` until that is sent.
    first_index: Option<u64>,
    /// Indexes of messages that were too big, and so have no number. Ascending.
    omitted: VecDeque<u64>,
    /// Covers all that the client has received.
    pub(super) reached: Advance,
    /// The ids that the last header had no room for.
    pub(super) left_out: Vec<EntryId>,
    sent: RecentSent,
}

impl Entries {
    /// With a token that is new for each `generation` (E4.4).
    pub(super) fn new(seed: &Seed, generation: u64, has_all_ids: bool) -> Self {
        let block = |index| seed.block("client token", 2 * generation + index);
        Self {
            token: format!("{:016x}{:016x}", block(0), block(1)),
            placeholder: format!("{:016x}", seed.block("client placeholder", 0)),
            has_all_ids,
            has_unreported_gap: false,
            first_index: None,
            omitted: VecDeque::new(),
            reached: Advance::default(),
            left_out: Vec::new(),
            sent: RecentSent::default(),
        }
    }

    /// Treats everything that `reached` covers as received.
    pub(super) fn start_from(&mut self, reached: Advance) {
        let runs = reached.sent.runs().iter();
        self.sent.recent = runs.map(|run| (run.first, run.last)).collect();
        self.reached = reached;
    }

    /// Adds the members for entries to a header; `None` if they do not fit. `first` is the index of
    /// the first unconfirmed message.
    pub(super) fn header(
        &mut self,
        header: &Frame,
        first: u64,
        is_rejoin: bool,
        history: &History,
        config: &ClientConfig,
    ) -> Option<Frame> {
        let (token, sent) = (&self.token, self.count_before(first));
        let mut members = format!(r#""entries":"{token}","sent":{sent}"#);
        let stored = config.await_stored.then_some(r#","stored":true"#); // V7.1
        let refusals = config
            .skip_rejected
            .then(|| format!(r#","refusals":"{}""#, self.placeholder)); // E5.1
        let wishes = String::from_iter(stored.into_iter().chain(refusals.as_deref()));
        if !self.has_all_ids {
            // The comparison needs the whole replay.
            (self.reached, self.sent) = Default::default();
        } else if is_rejoin {
            // A raised `start` may have more digits.
            let digits = self.reached.start.map_or(0, |_| DIGITS_MAX);
            let fields = history.fields(&self.reached, true).len() + wishes.len() + digits;
            let used = header.payload.len() + members.len() + r#",,"since":"""#.len() + fields;
            let (since, left_out) = self.reached.since(HEADER_MAX.saturating_sub(used));
            self.reached.raise_start_past(&left_out); // V1.5
            self.left_out = left_out;
            members += &format!(r#","since":"{since}""#);
        }
        let fields = history.fields(&self.reached, self.has_all_ids);
        header::with_members(header, &format!("{members}{wishes}{fields}"))
            .or_else(|| header::with_members(header, &members))
    }

    /// Whether messages were sent under this token.
    pub(super) fn has_sent(&self) -> bool {
        self.first_index.is_some()
    }

    /// Notes that the message with this index is sent, or `is_omitted`.
    pub(super) fn number(&mut self, index: u64, is_omitted: bool) {
        self.first_index.get_or_insert(index);
        if is_omitted && let Err(at) = self.omitted.binary_search(&index) {
            self.omitted.insert(at, index);
        }
    }

    /// Forgets omitted messages before this index, which are not sent again.
    pub(super) fn forget_before(&mut self, index: u64) {
        while let Some(first_index) = &mut self.first_index
            && self.omitted.front().is_some_and(|omitted| *omitted < index)
        {
            self.omitted.pop_front();
            *first_index += 1;
        }
    }

    /// How many messages before this index have a number.
    fn count_before(&self, index: u64) -> u64 {
        let omitted = self.omitted.partition_point(|omitted| *omitted < index);
        self.first_index
            .map_or(0, |first| index - first - omitted as u64)
    }

    /// The index after the message with this number, and after omitted ones that follow it.
    pub(super) fn index_after(&self, number: u64) -> u64 {
        let skip = |index, omitted: &u64| index + u64::from(*omitted <= index);
        let index = self.first_index.map(|first| first + number);
        index.map_or(0, |index| self.omitted.iter().fold(index, skip))
    }

    /// The first index from this one on that is not omitted.
    pub(super) fn skip_omitted(&self, index: u64) -> u64 {
        let skip = |index, omitted: &u64| index + u64::from(*omitted == index);
        self.omitted.iter().fold(index, skip)
    }

    /// The first index from this one on that is omitted.
    pub(super) fn next_omitted(&self, index: u64) -> Option<u64> {
        let at = self.omitted.partition_point(|omitted| *omitted < index);
        self.omitted.get(at).copied()
    }

    /// Records an entry or a receipt. Returns whether it is new (E4.1). Without `by_time`, `since`
    /// lists the servers in the order in which they were last heard.
    pub(super) fn record(&mut self, envelope: &Envelope, by_time: bool) -> bool {
        let ts = if by_time { envelope.position } else { 0 };
        self.reached.record(envelope.id, ts)
            && envelope.sent.is_none_or(|sent| self.sent.insert(sent))
    }
}

/// The `sent` of recent entries, as runs of consecutive numbers: from the first to the last number.
/// So a sender that repeats a long series after a crash is recognised.
#[derive(Clone, Debug, Default)]
struct RecentSent {
    recent: BTreeMap<Sent, u64>,
    /// Replaced by `recent` when that is full.
    older: BTreeMap<Sent, u64>,
}

impl RecentSent {
    /// Returns whether it is new.
    fn insert(&mut self, sent: Sent) -> bool {
        let number = sent.number.get();
        let is_in = |runs: &BTreeMap<Sent, u64>| {
            let run = runs.range(..=sent).next_back();
            run.is_some_and(|(first, last)| first.sender == sent.sender && number <= *last)
        };
        // E4.1
        if is_in(&self.recent) || is_in(&self.older) {
            return false;
        }
        match self.recent.range_mut(..=sent).next_back() {
            Some((first, last)) if first.sender == sent.sender && *last + 1 == number => *last += 1,
            Some(_) | None => {
                if self.recent.len() == RUNS {
                    self.older = core::mem::take(&mut self.recent);
                }
                self.recent.insert(sent, number);
            }
        }
        true
    }
}

/// Digits of a whole number below 2^53.
const DIGITS_MAX: usize = 16;

/// Runs of `sent` that are remembered at least.
const RUNS: usize = 1000;
