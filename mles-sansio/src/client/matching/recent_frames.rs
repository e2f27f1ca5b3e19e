//! The newest frames of a stream, and matching a replay against them frame by frame.
//!
//! A replay is the newest part of a stream whose beginning the client has seen (L2.7), in the same
//! order (J2.1, M3.2). The known frames in it are therefore *contiguous* and end with the newest
//! known frame; everything after them is new. A [`ReplayCursor`] follows this run. While several
//! positions fit, because the stream repeats itself, it follows all of them.
//!
//! A server with peers may have received some messages late and sorted them into its history by
//! time. Then there are new messages within the run, and known ones have changed places.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use core::ops::Range;

use crate::types::Frame;

/// What is needed to recognise a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct RecentFrame {
    /// Digest of type and payload.
    pub(crate) digest: u64,
    /// Whether the history may lack the frame although it has later ones. That holds for
    /// announcements, which are replaced when their uid joins again (J3.6), and for messages that
    /// were skipped.
    pub(crate) may_be_missing: bool,
    /// Whether it is a message that the history may lose before older ones (M3.12).
    pub(crate) is_large: bool,
    /// For own messages: the number of received frames at the time when the server had accepted
    /// this message for certain; `u64::MAX` if that is unknown.
    pub(crate) received_before: u64,
}

impl RecentFrame {
    pub(crate) fn new(digest: u64, frame: &Frame, may_be_missing: bool) -> Self {
        Self {
            digest,
            may_be_missing,
            is_large: frame.payload.len() > LARGE,
            received_before: u64::MAX,
        }
    }
}

/// Size in bytes above which a history may lose a message before older ones. It depends on the
/// server (M3.12).
const LARGE: usize = 512;

/// The frames that a client can recognise in a replay.
#[derive(Clone, Debug, Default)]
pub(crate) struct Seen {
    /// Frames of other members.
    pub(crate) received: RecentFrames,
    /// Own messages that were handed to the runtime, with the numbers of the queue.
    pub(crate) sent: RecentFrames,
}

/// The newest frames of a stream, numbered from its beginning.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecentFrames {
    /// The number of the oldest remembered frame.
    first: u64,
    items: VecDeque<RecentFrame>,
    /// The number of remembered frames per digest. It avoids a search for most frames of a long
    /// replay.
    digests: BTreeMap<u64, u32>,
}

impl RecentFrames {
    /// Adds a frame, and forgets the oldest if there are more than `most`.
    pub(crate) fn push(&mut self, item: RecentFrame, most: usize) {
        self.items.push_back(item);
        *self.digests.entry(item.digest).or_default() += 1;
        while self.items.len() > most
            && let Some(oldest) = self.items.pop_front()
        {
            self.first += 1;
            self.forget(oldest.digest);
        }
    }

    fn forget(&mut self, digest: u64) {
        if let Some(count) = self.digests.get_mut(&digest) {
            *count -= 1;
            if *count == 0 {
                self.digests.remove(&digest);
            }
        }
    }

    /// Forgets the frames from this number on.
    pub(crate) fn truncate(&mut self, end: u64) {
        while self.end() > end.max(self.first)
            && let Some(item) = self.items.pop_back()
        {
            self.forget(item.digest);
        }
    }

    /// Whether there were older frames.
    pub(crate) fn has_forgotten(&self) -> bool {
        self.first > 0
    }

    /// The number of the next frame.
    pub(crate) fn end(&self) -> u64 {
        self.first + self.items.len() as u64
    }

    /// The remembered frames with these numbers, oldest first.
    pub(crate) fn range(&self, numbers: Range<u64>) -> impl Iterator<Item = (u64, &RecentFrame)> {
        let numbers = numbers.start.max(self.first)..numbers.end;
        numbers.map_while(|number| Some((number, self.get(number)?)))
    }

    /// Numbers and digests of the remembered messages, oldest first.
    pub(crate) fn messages(&self) -> impl Iterator<Item = (u64, u64)> {
        let items = (self.first..).zip(&self.items);
        items.filter_map(|(number, item)| (!item.may_be_missing).then_some((number, item.digest)))
    }

    pub(crate) fn contains(&self, digest: u64) -> bool {
        self.digests.contains_key(&digest)
    }

    pub(crate) fn get(&self, number: u64) -> Option<&RecentFrame> {
        let index = usize::try_from(number.checked_sub(self.first)?).ok()?;
        self.items.get(index)
    }

    pub(crate) fn get_mut(&mut self, number: u64) -> Option<&mut RecentFrame> {
        let index = usize::try_from(number.checked_sub(self.first)?).ok()?;
        self.items.get_mut(index)
    }
}

/// The position of a replay in [`RecentFrames`].
#[derive(Clone, Debug)]
pub(crate) struct ReplayCursor {
    /// The end of the known stream when the connection opened.
    end: u64,
    /// The numbers that may be next, ascending. Empty until a frame matched.
    candidates: Vec<u64>,
    /// Number of consecutive matches.
    run_length: u64,
    /// Whether a message matched. An announcement alone proves nothing, as it may be of a new join.
    found_message: bool,
    /// Messages between the matches. Each may still appear once.
    skipped: Vec<u64>,
    /// Whether a new frame followed a match. Announcements after that are of new joins.
    saw_new: bool,
}

impl ReplayCursor {
    pub(crate) fn new(frames: &RecentFrames) -> Self {
        let until = frames.end();
        Self {
            end: until,
            candidates: if until == 0 { [0].into() } else { Vec::new() },
            run_length: 0,
            found_message: false,
            skipped: Vec::new(),
            saw_new: false,
        }
    }

    /// A replay in which all frames from this number on matched.
    pub(crate) fn starting_at(frames: &RecentFrames, number: u64) -> Self {
        Self {
            candidates: [number].into(),
            run_length: 1,
            ..Self::new(frames)
        }
    }

    pub(crate) fn has_match(&self) -> bool {
        self.run_length > 0
    }

    pub(crate) fn has_message_match(&self) -> bool {
        self.found_message
    }

    pub(crate) fn run_length(&self) -> u64 {
        self.run_length
    }

    /// The lowest number that may be next, if any frame matched.
    pub(crate) fn next(&self) -> Option<u64> {
        self.candidates
            .first()
            .copied()
            .filter(|_| self.has_match())
    }

    /// The number that is next, if there is only one possibility.
    pub(crate) fn only(&self) -> Option<u64> {
        self.next().filter(|_| self.candidates.len() == 1)
    }

    /// The end of the known stream when the connection opened.
    pub(crate) fn end(&self) -> u64 {
        self.end
    }

    /// Whether all known frames have matched, except those that may be missing. Then the next frame
    /// may be new.
    pub(crate) fn is_past_known(&self, frames: &RecentFrames) -> bool {
        let over = |&next: &u64| frames.range(next..self.end).all(|it| it.1.may_be_missing);
        self.candidates.last().is_some_and(over)
    }

    /// Matches a frame against the next one in order.
    pub(crate) fn match_next(&mut self, frames: &RecentFrames, digest: u64) -> bool {
        let next: Vec<u64> = self
            .candidates
            .iter()
            .filter_map(|&at| {
                (at..self.end)
                    .map_while(|n| Some((n, frames.get(n)?)))
                    .find(|(_, item)| {
                        item.digest == digest || !(item.may_be_missing || item.is_large)
                    })
                    .filter(|(_, item)| {
                        item.digest == digest && !(item.may_be_missing && self.saw_new)
                    })
                    .map(|(n, _)| n + 1)
            })
            .collect();
        if next.is_empty() {
            return false;
        }
        let over = self.candidates.last() == Some(&self.end);
        self.record_match(frames, &next);
        self.candidates = next;
        // Several candidates may skip to the same frame.
        self.candidates.dedup();
        if over && self.candidates.last() != Some(&self.end) {
            self.candidates.push(self.end);
        }
        self.run_length += 1;
        true
    }

    /// Matches a frame against the skipped ones.
    pub(crate) fn match_skipped(&mut self, frames: &RecentFrames, digest: u64) -> bool {
        if !frames.contains(digest) {
            return false;
        }
        let is_it = |n: &u64| frames.get(*n).is_some_and(|item| item.digest == digest);
        let place = self.skipped.iter().position(is_it);
        if let Some(place) = place {
            self.skipped.remove(place);
        }
        place.is_some()
    }

    /// Matches a frame against all that follow the current position. The frames in between have
    /// another place in the history, were evicted, or were never stored (M3.8).
    pub(crate) fn match_anywhere(
        &mut self,
        frames: &RecentFrames,
        digest: u64,
        fits: impl Fn(&RecentFrame) -> bool,
    ) -> bool {
        if !frames.contains(digest) {
            return false;
        }
        let from = self.candidates.first().copied().unwrap_or(0);
        let ahead = frames.range(from..self.end);
        let found = ahead.filter(|(_, item)| item.digest == digest && fits(item));
        let next: Vec<u64> = found.map(|(number, _)| number + 1).collect();
        if next.is_empty() {
            return false;
        }
        self.record_match(frames, &next);
        if self.has_match() {
            let between = frames.range(from..next[0] - 1);
            let staying = between.filter(|(_, item)| !item.may_be_missing);
            self.skipped.extend(staying.map(|(number, _)| number));
        }
        self.candidates = next;
        self.run_length = 1;
        true
    }

    /// Notes whether the frames before these numbers are messages.
    fn record_match(&mut self, frames: &RecentFrames, next: &[u64]) {
        let item = next.first().and_then(|next| frames.get(next - 1));
        self.found_message |= item.is_some_and(|item| !item.may_be_missing);
    }

    /// Passes a new frame. If nothing has matched yet, the history contains nothing that is known,
    /// unless the new frame is older than all remembered ones.
    pub(crate) fn skip_new(&mut self, frames: &RecentFrames) {
        if self.has_match() {
            self.saw_new = true;
        } else if !self.candidates.is_empty() || frames.first == 0 {
            self.candidates.clear();
            self.candidates.push(self.end);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Upper-case letters are announcements, and the others messages. `#` is a large one.
    fn frames(text: &str, most: usize) -> RecentFrames {
        let mut frames = RecentFrames::default();
        for c in text.chars() {
            let may_be_missing = c.is_ascii_uppercase();
            let received_before = u64::MAX;
            let digest = u64::from(c);
            frames.push(
                RecentFrame {
                    digest,
                    may_be_missing,
                    is_large: c == '#',
                    received_before,
                },
                most,
            );
        }
        frames
    }

    /// The frames of a replay that count as new.
    fn new(known: &str, most: usize, replay: &str) -> alloc::string::String {
        let frames = frames(known, most);
        let mut cursor = ReplayCursor::new(&frames);
        let is_new = |&c: &char| {
            let digest = u64::from(c);
            let known = cursor.match_next(&frames, digest)
                || cursor.match_skipped(&frames, digest)
                || !cursor.is_past_known(&frames)
                    && cursor.match_anywhere(&frames, digest, |_| true);
            if !known {
                cursor.skip_new(&frames);
            }
            !known
        };
        replay.chars().filter(is_new).collect()
    }

    /// J2.1, L2.7, M3.2: new frames follow the known ones.
    #[test]
    fn what_is_behind_the_known_is_new() {
        for (known, replay, expected) in [
            ("", "abc", "abc"),
            ("abc", "", ""),
            ("abc", "abc", ""),
            ("abc", "abcd", "d"),
            ("abc", "cd", "d"),
            ("abc", "xyz", "xyz"),
            // Repeated messages are new again …
            ("abcab", "abcabc", "c"),
            ("okok", "okokok", "ok"),
            ("xok", "xokok", "ok"),
            ("aabab", "babaa", "aa"),
            // … even if older copies are known that the history has evicted.
            ("zzzzzzabczz", "abczzzz", "zz"),
            ("123121312", "1312231", "231"),
            // If the start of the replay is ambiguous, as many frames as possible count as known.
            ("zzzz", "zz", ""),
            ("abab", "abab", ""),
        ] {
            assert_eq!(new(known, 99, replay), expected, "{known} {replay}");
        }
    }

    /// J3.6, J3.7, M3.8: announcements disappear from the middle of the history or precede its
    /// messages, and some messages were never stored.
    #[test]
    fn gaps_in_the_history() {
        for (known, replay, expected) in [
            ("aBc", "acd", "d"),
            ("aBc", "acBd", "Bd"),
            ("aBCDe", "aCef", "f"),
            ("aB", "acB", "cB"),
            ("AxyBzuvw", "ABuvwn", "n"),
            ("axb", "abc", "c"),
            ("axxb", "abc", "c"),
            ("a#ba#b", "aba#bc", "c"), // M3.12
        ] {
            assert_eq!(new(known, 99, replay), expected, "{known} {replay}");
        }
    }

    /// P4: the server received some messages late from a peer.
    #[test]
    fn histories_that_were_merged() {
        for (known, replay, expected) in [
            ("abcd", "axbcd", "x"),
            ("abcd", "abxycdz", "xyz"),
            ("abcd", "abdc", ""),
            ("abcdef", "abecfdx", "x"),
            // An announcement after a new message is of a new join.
            ("abC", "axbC", "xC"),
        ] {
            assert_eq!(new(known, 99, replay), expected, "{known} {replay}");
        }
    }

    #[test]
    fn older_than_what_is_kept() {
        assert_eq!(new("abcdef", 3, "bcdefg"), "bcg", "b and c are forgotten");
        assert_eq!(new("abcdef", 3, "xyz"), "xyz");
    }
}
