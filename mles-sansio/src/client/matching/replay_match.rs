//! Matching a complete replay against the known messages.
//!
//! The history of a single server is a part of a stream: the known messages in it are contiguous,
//! end with the newest known one, and come first. In a network of servers this holds only roughly.
//! Messages that a server received late are sorted in by time, so new ones may precede known ones,
//! and the order may differ.

use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;

/// The indices of the known messages that the replay contains. Both are ordered, oldest first.
///
/// Equal messages do not tell where they belong. So a message counts as contained if its neighbours
/// are. Proof is a message that occurs once on each side, or a run of messages that does.
pub(crate) fn contained(known: &[u64], replay: &[u64]) -> Vec<usize> {
    let (of_known, of_replay) = (counts(known), counts(replay));
    let is_unique =
        |digest: &u64| of_known.get(digest) == Some(&1) && of_replay.get(digest) == Some(&1);
    // 1: contained, -1: not contained, 0: unclear.
    let evidence = known
        .iter()
        .map(|digest| match of_replay.contains_key(digest) {
            true => i64::from(is_unique(digest)),
            false => -1,
        });
    let mut evidence: Vec<i64> = evidence.collect();
    let mut proved: Vec<bool> = replay.iter().map(is_unique).collect();
    let in_replay = runs(replay);
    for (run, at) in runs(known) {
        if let (Some(at), Some(Some(there))) = (at, in_replay.get(run)) {
            evidence[at..at + RUN].fill(1);
            proved[*there..there + RUN].fill(true);
        }
    }
    let in_order = in_order(known, replay);
    let before = &known[..known.len() - in_order];
    let before = &before[before.len().saturating_sub(REACH)..];
    // Those before them are either evicted, or have moved behind them.
    let moved = before.iter().filter(|digest| is_unique(digest)).count();
    let others = proved[in_order..].iter().filter(|it| **it).count();
    if others <= in_order && 2 * moved <= before.len() {
        return (known.len() - in_order..known.len()).collect();
    }
    let before = evidence_before(&evidence);
    let reversed: Vec<i64> = evidence.iter().rev().copied().collect();
    let after = evidence_before(&reversed).into_iter().rev();
    let sums = before.iter().zip(after).zip(&evidence);
    let sums = sums.map(|((before, after), own)| before + after + own);
    let contained = known
        .iter()
        .zip(sums)
        .map(|(digest, sum)| sum > 0 && of_replay.contains_key(digest));
    let contained: Vec<bool> = contained.collect();
    // A message that has changed places with one that the history has evicted has lost its
    // neighbours. It is contained if it is near those that it has in the replay.
    let places = known.iter().enumerate().filter(|it| is_unique(it.1));
    let places: BTreeMap<u64, usize> = places.map(|(at, digest)| (*digest, at)).collect();
    let places: Vec<_> = replay.iter().map(|it| places.get(it).copied()).collect();
    let mut moved = contained.clone();
    for (there, at) in places.iter().enumerate() {
        let Some(at) = *at else { continue };
        let around = there.saturating_sub(REACH)..places.len().min(there + REACH);
        let near = places[around].iter().flatten();
        let near = near.filter(|place| contained[**place] && at.abs_diff(**place) <= NEAR);
        moved[at] |= near.count() >= 2 * NEIGHBOURS;
    }
    (0..known.len()).filter(|at| moved[*at]).collect()
}

/// The start of each run of [`RUN`] messages; `None` if it occurs more than once. Runs of one or two
/// different messages prove nothing.
fn runs(digests: &[u64]) -> BTreeMap<&[u64], Option<usize>> {
    let mut runs = BTreeMap::new();
    for (at, run) in digests.windows(RUN).enumerate() {
        let second = run.iter().find(|it| **it != run[0]);
        if run.iter().any(|it| *it != run[0] && Some(it) != second) {
            runs.entry(run)
                .and_modify(|start| *start = None)
                .or_insert(Some(at));
        }
    }
    runs
}

/// For each message, the evidence of its nearest neighbours before it. A missing neighbour counts
/// against the message, except at the beginning.
fn evidence_before(evidence: &[i64]) -> Vec<i64> {
    let mut near: Vec<usize> = Vec::new();
    let sum = |(at, own): (usize, &i64)| {
        near.retain(|it| at - it <= REACH);
        let missing = match at < REACH {
            true => 0,
            false => NEIGHBOURS - near.len(),
        };
        let sum = near.iter().map(|it| evidence[*it]).sum::<i64>() - missing as i64;
        if *own != 0 {
            near.insert(0, at);
            near.truncate(NEIGHBOURS);
        }
        sum
    };
    evidence.iter().enumerate().map(sum).collect()
}

/// Which messages of a replay are known. Of equal ones, the older ones are.
pub(crate) fn recognise(known: &[u64], replay: &[u64]) -> Vec<bool> {
    let mut left = counts(known);
    let take = |digest| {
        let count = left.get_mut(digest).filter(|count| **count > 0);
        count.map(|count| *count -= 1).is_some()
    };
    replay.iter().map(take).collect()
}

/// The number of known messages with which the replay begins, in the same order and up to the
/// newest.
fn in_order(known: &[u64], replay: &[u64]) -> usize {
    // Knuth–Morris–Pratt: for each prefix of the replay, the length of its longest proper prefix
    // that is also its suffix.
    let mut repeated = vec![0; replay.len() + 1];
    let step = |repeated: &[usize], mut length: usize, digest: u64| {
        while length > 0 && replay.get(length) != Some(&digest) {
            length = repeated[length];
        }
        length + usize::from(replay.get(length) == Some(&digest))
    };
    for at in 1..replay.len() {
        repeated[at + 1] = step(&repeated, repeated[at], replay[at]);
    }
    let go_on = |length, digest: &u64| step(&repeated, length, *digest);
    known.iter().fold(0, go_on)
}

/// How often each message occurs.
pub(crate) fn counts<'a>(digests: impl IntoIterator<Item = &'a u64>) -> BTreeMap<u64, usize> {
    let mut counts = BTreeMap::new();
    for digest in digests {
        *counts.entry(*digest).or_default() += 1;
    }
    counts
}

/// Length of a run that proves something.
const RUN: usize = 6;

/// Neighbours on each side that decide about a message, and how far away they may be.
const NEIGHBOURS: usize = 3;
const REACH: usize = 12;

/// How far messages change places in a network.
const NEAR: usize = 64;

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::string::String;

    /// The new messages of a replay.
    fn new(known: &str, replay: &str) -> String {
        let digests = |text: &str| text.chars().map(u64::from).collect::<Vec<_>>();
        let (known, digests) = (digests(known), digests(replay));
        let contained: Vec<u64> = contained(&known, &digests)
            .iter()
            .map(|at| known[*at])
            .collect();
        let found = recognise(&contained, &digests);
        let news = replay.chars().zip(found).filter(|(_, known)| !known);
        news.map(|(message, _)| message).collect()
    }

    /// J2.1, L2.7, M3.2: new messages follow the known ones.
    #[test]
    fn of_one_server() {
        for (known, replay, expected) in [
            ("", "abc", "abc"),
            ("abc", "", ""),
            ("abc", "abc", ""),
            ("abc", "cd", "d"),
            ("abc", "xyz", "xyz"),
            // Repeated messages are new again …
            ("abcab", "abcabc", "c"),
            ("okok", "okokok", "ok"),
            ("xok", "xokok", "ok"),
            ("aabab", "babaa", "aa"),
            ("aab", "aabaab", "aab"),
            // … even if older copies are known that the history has evicted.
            ("zzzzzzabczz", "abczzzz", "zz"),
            ("123121312", "1312231", "231"),
            // If the start of the replay is ambiguous, as many messages as possible count as known.
            ("zzzz", "zz", ""),
            ("abab", "abab", ""),
            // Some messages were never stored (M3.8).
            ("axb", "abc", "c"),
            ("abcxdef", "abcdefg", "g"),
        ] {
            assert_eq!(new(known, replay), expected, "{known} {replay}");
        }
    }

    /// After a server lost its history, messages are new even if they equal old ones.
    #[test]
    fn of_a_server_that_began_anew() {
        for (known, replay, expected) in [
            ("abc", "xc", "xc"),
            ("10101010", "x10", "x10"),
            ("hello,bye", "xeb", "xeb"),
            ("1010", "1", "1"),
        ] {
            assert_eq!(new(known, replay), expected, "{known} {replay}");
        }
    }

    /// P4: the server received some messages late from a peer.
    #[test]
    fn of_a_network() {
        for (known, replay, expected) in [
            ("abcd", "axbcd", "x"),
            ("abcd", "abxycdz", "xyz"),
            ("abcd", "xabcdy", "xy"),
            ("abcd", "abdc", ""),
            ("abcdef", "abecfdx", "x"),
            ("abcdefx", "xabcdefg", "g"),
            ("abcdefx", "dxefg", "g"),
            ("abcdef", "badcfeg", "g"),
            // The history no longer has what came late here, but what had come before.
            ("ABCDuvwxyzabcdef", "ABCDabcdefg", "g"),
            // The oldest one that is left has changed places with those that the history has evicted.
            ("abcdefghijklmnopqrstuvwxyz", "cijklmnopqrstuvwxyz!", "!"),
            // What came late is older than all else here.
            ("abcde", "cdeab", ""),
            ("abcde", "cdeabf", "f"),
            // Messages that repeat, two of them in another order.
            ("abodfe", "efo", "o"),
            ("dddfafaf", "dddfaffa", ""),
        ] {
            assert_eq!(new(known, replay), expected, "{known} {replay}");
        }
    }
}
