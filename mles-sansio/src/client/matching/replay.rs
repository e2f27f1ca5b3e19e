//! Processing the replay after a join.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::ops::Range;
use core::time::Duration;

use super::recent_frames::{RecentFrames, ReplayCursor, Seen};
use super::replay_match;
use crate::client::queue::cost;
use crate::envelope::Envelope;
use crate::types::{Frame, Instant, Name};

/// A replay that may still continue.
#[derive(Clone, Debug)]
pub(crate) struct Replay {
    /// Whether frames are known from earlier connections.
    pub(crate) is_rejoin: bool,
    /// Whether they have to be recognised by their payloads. Otherwise ids do that.
    pub(crate) compares: bool,
    /// What a server with entries has said: whether messages may be missing (E2.2).
    has_gap: bool,
    /// Number of own messages that its answer did not confirm.
    pub(crate) resent: u64,
    /// Matches messages and announcements of others.
    received_cursor: ReplayCursor,
    /// Matches own messages in their order.
    sent_cursor: ReplayCursor,
    /// The numbers of own messages that a complete replay contains, in runs without a gap.
    sent_runs: Vec<Range<u64>>,
    /// The number of the first own message that was unconfirmed when the connection opened.
    first_unconfirmed: u64,
    /// Silence that ends the history, if the server does not mark its end.
    pub(crate) pause: Option<Duration>,
    pub(crate) last_frame_at: Option<Instant>,
    /// When to replace the connection, because receipts wait behind a catch-up.
    pub(crate) reconnect_at: Option<Instant>,
    /// Number of messages so far, known or new.
    pub(crate) messages: u64,
    /// Whether an earlier announcement of the client itself was in it.
    pub(crate) has_own_announcement: bool,
    /// Whether `Resumed` was reported.
    pub(crate) gap_reported: bool,
    /// All frames so far, if the server marks the end: they are matched together, which is more
    /// reliable. `None` if each frame is matched on arrival.
    held_frames: Option<Vec<ReplayedFrame>>,
    /// Cost of `held_frames`, in bytes.
    held_bytes: usize,
}

#[derive(Clone, Debug)]
pub(crate) struct ReplayedFrame {
    pub(crate) frame: Frame,
    pub(crate) digest: u64,
    /// The uid that the frame announces.
    pub(crate) joined: Option<Name>,
    pub(crate) envelope: Option<Envelope>,
}

impl Replay {
    /// `again`: frames are known from earlier connections. `as_whole`: the replay is matched when
    /// its marker arrives. `first_unconfirmed`: the number of an own message.
    pub(crate) fn new(again: bool, as_whole: bool, first_unconfirmed: u64, seen: &Seen) -> Self {
        Self {
            held_frames: (again && as_whole).then(Vec::new),
            held_bytes: 0,
            is_rejoin: again,
            compares: again,
            has_gap: true,
            resent: 0,
            received_cursor: ReplayCursor::new(&seen.received),
            sent_cursor: ReplayCursor::new(&seen.sent),
            sent_runs: Vec::new(),
            first_unconfirmed,
            pause: None,
            last_frame_at: None,
            reconnect_at: None,
            messages: 0,
            has_own_announcement: false,
            gap_reported: false,
        }
    }

    /// Switches the comparison off, because the server leaves out what is known.
    pub(crate) fn rely_on_ids(&mut self) {
        (self.compares, self.held_frames) = (false, None);
    }

    /// Takes note of the answer to `sent` (E3.2).
    pub(crate) fn answer(&mut self, has_gap: bool, resent: u64) {
        (self.has_gap, self.resent) = (has_gap, resent);
    }

    /// Holds a frame until the end of the replay. Returns frames that have to be matched now, one
    /// by one.
    pub(crate) fn hold(&mut self, frame: ReplayedFrame) -> Vec<ReplayedFrame> {
        let Some(held) = &mut self.held_frames else {
            return [frame].into();
        };
        self.held_bytes += cost(&frame.frame);
        held.push(frame);
        if self.held_bytes > HELD_BYTES_MAX {
            self.release()
        } else {
            Vec::new()
        }
    }

    /// Returns the held frames. Later ones are not held.
    pub(crate) fn release(&mut self) -> Vec<ReplayedFrame> {
        self.held_frames.take().unwrap_or_default()
    }

    /// Matches a complete replay. Returns for each frame whether it was known before this
    /// connection.
    pub(crate) fn match_whole(&mut self, replay: &[ReplayedFrame], seen: &Seen) -> Vec<bool> {
        let Seen { received, sent } = seen;
        let is_message = |it: &&ReplayedFrame| {
            it.joined.is_none() && (received.contains(it.digest) || !sent.contains(it.digest))
        };
        let messages = replay.iter().filter(is_message).map(|it| it.digest);
        let messages: Vec<u64> = messages.collect();
        // M3.12: large messages may have left the history before older ones.
        let of_replay: BTreeSet<u64> = messages.iter().copied().collect();
        let is_large = |number| received.get(number).is_some_and(|it| it.is_large);
        let may_be_there =
            |&(number, digest): &(u64, u64)| !is_large(number) || of_replay.contains(&digest);
        let (numbers, digests): (Vec<u64>, Vec<u64>) =
            received.messages().filter(may_be_there).unzip();
        let contained = replay_match::contained(&digests, &messages);
        let repeated: Vec<u64> = contained.iter().map(|at| digests[*at]).collect();
        let mut recognised = replay_match::recognise(&repeated, &messages).into_iter();
        let known = replay
            .iter()
            .map(|it| is_message(&it) && recognised.next() == Some(true));
        let mut known: Vec<bool> = known.collect();
        // What precedes the oldest remembered messages is forgotten, not new.
        if received.has_forgotten() && contained.first().is_some_and(|at| *at < OLDEST) {
            let first = known.iter().position(|known| *known).unwrap_or_default();
            known[..first].fill(true);
        }
        // Announcements after the last known message are of new joins (J3.6), unless they were
        // there before.
        let end = known
            .iter()
            .rposition(|known| *known)
            .map_or(0, |last| last + 1);
        let last = numbers.last().filter(|_| !contained.is_empty());
        let behind = last.map_or(0, |last| last + 1)..received.end();
        let mut news = false;
        for (at, it) in replay.iter().enumerate() {
            let stood = || {
                received
                    .range(behind.clone())
                    .any(|(_, old)| old.digest == it.digest)
            };
            if it.joined.is_some() {
                known[at] = received.contains(it.digest) && (at < end || !news && stood());
            }
            news |= at >= end && !known[at] && it.joined.is_none();
        }
        // An announcement alone proves nothing: after a restart, the same uid may join again.
        if !contained.is_empty() || digests.is_empty() && known.contains(&true) {
            let begin = contained.first().copied().unwrap_or_default();
            let lost = begin.checked_sub(1).and_then(|last| numbers.get(last));
            self.received_cursor =
                ReplayCursor::starting_at(received, lost.map_or(0, |last| last + 1));
        }
        let rest = (0..known.len()).filter(|at| replay[*at].joined.is_none() && !known[*at]);
        let rest: Vec<usize> = rest.collect();
        let digests: Vec<u64> = rest.iter().map(|at| replay[*at].digest).collect();
        let own = self.match_own_messages(&digests, sent);
        for (at, own) in rest.into_iter().zip(own) {
            known[at] = own;
        }
        known
    }

    /// Matches the beginning of a replay. Every frame that looks known counts as known: if it is new,
    /// the next replay has it again.
    pub(crate) fn match_interrupted(&mut self, replay: &[ReplayedFrame], seen: &Seen) -> Vec<bool> {
        let Seen { received, sent } = seen;
        if replay.iter().any(|it| received.contains(it.digest)) {
            self.received_cursor = ReplayCursor::starting_at(received, 0);
        }
        let is_known =
            |it: &ReplayedFrame| received.contains(it.digest) || sent.contains(it.digest);
        replay.iter().map(is_known).collect()
    }

    /// Matches own messages in what a complete replay has besides known messages of others. In a network of
    /// servers some may be missing or have changed places: those count if their text is unique.
    fn match_own_messages(&mut self, replay: &[u64], sent: &RecentFrames) -> Vec<bool> {
        let in_order = replay.iter().map(|digest| self.match_own(*digest, sent));
        let mut known: Vec<bool> = in_order.collect();
        let (Some(next), run_length) = (self.sent_cursor.only(), self.sent_cursor.run_length())
        else {
            return known;
        };
        // The rest was sent on this connection.
        let own = sent
            .messages()
            .take_while(|it| it.0 < self.sent_cursor.end());
        let mut own: Vec<(u64, u64)> = own.collect();
        let matched_end = own.partition_point(|it| it.0 < next);
        let matched = matched_end.saturating_sub(run_length as usize)..matched_end;
        own.drain(..matched.start);
        let matched = matched.len();

        let of_own = replay_match::counts(own.iter().map(|it| &it.1));
        let of_replay = replay_match::counts(replay);
        let is_unique =
            |digest: &u64| of_own.get(digest) == Some(&1) && of_replay.get(digest) == Some(&1);
        let mut follows = false;
        for (at, (number, digest)) in own.iter().enumerate() {
            let contained = at < matched || is_unique(digest);
            match self.sent_runs.last_mut() {
                Some(run) if contained && follows => run.end = number + 1,
                _ if contained => self.sent_runs.push(*number..number + 1),
                _ => {}
            }
            follows = contained;
        }
        // An own message that will be sent again is not in the replay.
        let accepted = self.accepted(self.first_unconfirmed);
        own.retain(|(number, digest)| *number < accepted && is_unique(digest));
        let unique = replay_match::counts(own.iter().map(|it| &it.1));
        for (digest, known) in replay.iter().zip(&mut known) {
            *known |= unique.contains_key(digest);
        }
        known
    }

    /// Matches an own message. One that was accepted long before the current position of the replay
    /// does not count.
    fn match_own(&mut self, digest: u64, sent: &RecentFrames) -> bool {
        let position = self.received_cursor.next().unwrap_or(0);
        self.sent_cursor.match_next(sent, digest)
            || !self.sent_cursor.has_match()
                && self
                    .sent_cursor
                    .match_anywhere(sent, digest, |item| item.received_before >= position)
    }

    /// Matches a single frame. Returns whether it was known before this connection.
    pub(crate) fn match_frame(&mut self, frame: &ReplayedFrame, seen: &Seen) -> bool {
        let Seen { received, sent } = seen;
        let (digest, cursor) = (frame.digest, &mut self.received_cursor);
        let known = cursor.match_next(received, digest)
            || self.sent_cursor.match_next(sent, digest)
            || cursor.match_skipped(received, digest)
            || !cursor.is_past_known(received) && cursor.match_anywhere(received, digest, |_| true)
            || self.match_own(digest, sent);
        // Announcements of current members may be of any time, so they do not show the position.
        if !known && (frame.joined.is_none() || self.received_cursor.has_match()) {
            self.received_cursor.skip_new(received);
        }
        known
    }

    /// The number up to which the server has accepted all own messages, starting at `first`.
    ///
    /// Messages are accepted in order, so one in the history confirms all earlier ones. But another
    /// member may have sent the same text as a single later message, so a gap requires several
    /// matches in a row.
    pub(crate) fn accepted(&self, first: u64) -> u64 {
        let proves = |run: &Range<u64>| run.start <= first || run.end - run.start >= CERTAIN_RUN;
        let last = self.matched_runs().filter(proves).last();
        last.map_or(first, |run| run.end.max(first))
    }

    /// As `accepted`, but a single match is enough.
    pub(crate) fn accepted_in_replay(&self) -> u64 {
        self.matched_runs().last().map_or(0, |run| run.end)
    }

    /// The numbers of own messages that the replay contains, in runs.
    fn matched_runs(&self) -> impl Iterator<Item = Range<u64>> {
        let next = self
            .sent_cursor
            .next()
            .filter(|_| self.sent_runs.is_empty());
        let of_cursor = next.map(|next| next - self.sent_cursor.run_length()..next);
        self.sent_runs.iter().cloned().chain(of_cursor)
    }

    /// Whether known frames are still missing, so that silence does not end the replay.
    pub(crate) fn expects_more(&self, received: &RecentFrames) -> bool {
        self.received_cursor.has_message_match() && !self.received_cursor.is_past_known(received)
    }

    /// Whether messages may be missing between known and new ones. None are if the replay contains
    /// a known frame, or the own announcement and no messages.
    pub(crate) fn gap_possible(&self) -> bool {
        if !self.compares {
            return self.has_gap;
        }
        !(self.received_cursor.has_match() || self.has_own_announcement && self.messages == 0)
    }
}

/// Limit on the cost of held frames, in bytes.
const HELD_BYTES_MAX: usize = 1 << 20;

/// How many of the oldest remembered messages may be missing in a history that reaches further back.
const OLDEST: usize = 16;

/// Number of consecutive own messages that can't be a coincidence.
const CERTAIN_RUN: u64 = 4;
