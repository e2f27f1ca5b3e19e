//! Finds each `from=` that another line defeats. The earliest value among the rules that apply counts (V4.5).

use std::collections::BTreeMap;

use mles_sansio::Key;
use mles_sansio::access::{Channels, Rule};

use super::fields::hidden_before;
use super::{Line, patterns};

/// A warning for each such line. `unix` is the time in microseconds since 1970.
pub(super) fn warnings(lines: &[(usize, Line)], unix: u64) -> Vec<String> {
    let readers = lines.iter().map(|(number, Line(rule))| (*number, rule));
    let readers = readers.filter(|(_, rule)| rule.rights.may_read() && !rule.is_expired(unix));
    let mut by_key = BTreeMap::<_, Vec<_>>::new();
    for (number, rule) in readers.clone() {
        by_key.entry(key_of(rule)).or_default().push((number, rule));
    }
    let (mut warnings, mut comparisons) = (Vec::new(), 0_usize);
    for (number, rule) in readers.filter(|(_, rule)| hidden_before(rule).is_some()) {
        let open = rule.key.as_ref().and_then(|_| by_key.get(&None));
        let others = by_key.get(&key_of(rule)).into_iter().chain(open).flatten();
        for (other_number, other) in others.filter(|(other, _)| *other != number) {
            let pairs = rule.channels.len().saturating_mul(other.channels.len());
            comparisons = comparisons.saturating_add(pairs);
            if comparisons > COMPARISONS_MAX {
                warnings.push(format!(
                    "line {number}: from= was not checked here and on later lines, because too many lines are open or \
                     share a key"
                ));
                return warnings;
            }
            if hidden_before(other) < hidden_before(rule) && share_a_channel(rule, other) {
                let reader = if other.key.is_some() {
                    "the same key"
                } else {
                    "anyone"
                };
                warnings.push(format!(
                    "line {number}: from= does not hide all older messages, because line {other_number} lets {reader} \
                     read them: give both lines the same from=, or different channels"
                ));
                break;
            }
        }
    }
    warnings
}

fn key_of(rule: &Rule) -> Option<&[u8]> {
    rule.key.as_ref().map(Key::as_bytes)
}

fn share_a_channel(one: &Rule, other: &Rule) -> bool {
    let overlaps = |a: &Channels| other.channels.iter().any(|b| patterns::overlap(a, b));
    one.channels.iter().any(overlaps)
}

/// Limit on compared pairs of patterns, so that a large file can't delay a reload.
const COMPARISONS_MAX: usize = 5_000_000;
