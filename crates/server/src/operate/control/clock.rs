//! What a server says about its counter, its clock and the clocks of its peers (spec: V8).

use mles_sansio::unstable::TimeNote;
use mles_sansio::{Node, Now};

use super::operator::Operator;
use crate::base::problem::Code;

const MINUTE: u64 = 60_000_000;

/// The start of 2020. An earlier clock has not been set (V8.3).
const EARLIEST: u64 = 1_577_836_800_000_000;

/// Two right clocks differ by less.
const SKEW_MAX: u64 = 10 * MINUTE;

impl Operator {
    pub(super) fn counter(&self) -> Result<u64, String> {
        if !self.history.knows_all_positions() {
            let why = "the server could not read its whole history file; fix the cause that 'mles status' names, \
                       or give a date";
            return Err(why.to_owned());
        }
        let counter = self
            .history
            .ask(|thread| thread.node().counter(thread.now()));
        counter.ok_or_else(|| "the server is stopping".to_owned())
    }
}

pub(super) fn problems(node: &Node, now: Now) -> Vec<(Code, String)> {
    let mut problems = Vec::new();
    if !(EARLIEST..TimeNote::LATEST).contains(&now.unix) {
        let text = "The clock shows a year before 2020 or after 2099, so the server has to estimate the date. Set the clock.";
        problems.push((Code::ClockBehind, text.to_owned()));
    }

    for peer in node.internals().peer_clocks() {
        let (node, minutes) = (peer.node, peer.lead.unsigned_abs() / MINUTE);
        if peer.lead.unsigned_abs() > SKEW_MAX {
            let side = if peer.lead > 0 { "ahead of" } else { "behind" };
            let text = format!(
                "The clock of the peer {node} is {minutes} minutes {side} this server's clock, so the messages of one \
                 of them get wrong dates. Set the wrong clock."
            );
            problems.push((Code::PeerClock, text));
        }
        if !peer.delay.is_zero() {
            let text = format!(
                "New messages reach the peer {node} only after {} hours, because some clock was once ahead. Upgrade \
                 that peer to Mles 0.7.0, and link it with a peer key.",
                peer.delay.as_secs().div_ceil(60 * 60)
            );
            problems.push((Code::PeerDelayed, text));
        }
    }
    problems
}
