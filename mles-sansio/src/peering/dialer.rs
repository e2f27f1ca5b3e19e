//! Choice and timing of dials: one peer at a time, in order, with backoff (spec: U1, G1.1).

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};
use core::time::Duration;

use crate::api::{DialFault, Notice, Output, PeeringConfig, Trouble};
use crate::context::{Deadline, Sink};
use crate::types::{Instant, PeerId, Seed};

/// Looks for an upstream, and for other trees to merge with.
#[derive(Clone, Debug, Default)]
pub(super) struct Dialer {
    /// Number of random values drawn from the seed.
    draws: u64,
    /// The configured peers, in order of preference.
    peers: Vec<PeerId>,
    /// Index of the next peer to dial.
    next: usize,
    state: State,
    /// Delay before the next pass over the list; zero before the first pass.
    backoff: Duration,
    /// Delay after the loss of an upstream that did not last long.
    reconnect_backoff: Duration,
    /// Shortest and longest delay between a change of the root and the next probe (G1.1). `None`
    /// before the first change.
    probe_delay: Option<(Duration, Duration)>,
    root_changed_at: Instant,
    /// Peers that were found in the same tree, and when they may be probed again (G1.1).
    same_tree: BTreeMap<PeerId, Instant>,
    /// The last reported problem of each peer.
    troubles: BTreeMap<PeerId, Trouble>,
    /// Abandoned dials that the runtime has not answered yet.
    abandoned_dials: Vec<PeerId>,
}

/// All that the dialer knows of the node, and where its dials and timers go.
pub(super) struct Situation<'a> {
    pub(super) now: Instant,
    pub(super) config: &'a PeeringConfig,
    pub(super) seed: &'a Seed,
    pub(super) has_upstream: bool,
    /// The upstream's entry in the list, if this node dialed it.
    pub(super) upstream_peer: Option<PeerId>,
    /// Whether no dial may be scheduled.
    pub(super) paused: bool,
    /// Limit on the wait after the last peer of the list.
    pub(super) wait_max: Duration,
    pub(super) out: &'a mut Sink,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum State {
    /// No peer to dial.
    #[default]
    Idle,
    /// The next dial is due at this instant.
    Waiting(Instant),
    /// The runtime is dialing. With `probe`, only the reply is wanted.
    Dialing { peer: PeerId, probe: bool },
    /// The reply to the handshake has not arrived.
    Handshaking,
}

impl Dialer {
    /// Replaces the list of peers (U1.1, U1.5).
    pub(super) fn set_peers(&mut self, peers: Vec<PeerId>) {
        self.troubles.retain(|peer, _| peers.contains(peer));
        self.same_tree.retain(|peer, _| peers.contains(peer));
        self.peers = peers;
        self.next = 0;
        if let State::Dialing { peer, .. } = self.state
            && !self.peers.contains(&peer)
        {
            self.abandoned_dials.push(peer);
            self.state = State::Idle;
        }
    }

    /// Dials as soon as possible, without backoff.
    pub(super) fn restart(&mut self, cx: &mut Situation) {
        self.backoff = Duration::ZERO;
        self.schedule_dial(cx, Duration::ZERO);
    }

    /// Schedules the next dial, unless one is in progress or no peer is left.
    fn schedule_dial(&mut self, cx: &mut Situation, wait: Duration) {
        match self.state {
            State::Dialing { .. } | State::Handshaking => return,
            State::Waiting(at) => cx.out.timers.disarm(at, Deadline::Dial),
            State::Idle => {}
        }
        self.state = State::Idle;
        // Not before a peer may be dialed.
        let peers = self.peers.iter();
        let allowed = peers.filter_map(|peer| self.dial_allowed_at(cx, *peer));
        if let Some(first) = allowed.min().filter(|_| !cx.paused) {
            let at = (cx.now + wait).max(first);
            cx.out.timers.arm(at, Deadline::Dial);
            self.state = State::Waiting(at);
        }
    }

    /// When a peer may be dialed; `None` for the current upstream.
    fn dial_allowed_at(&self, cx: &Situation, peer: PeerId) -> Option<Instant> {
        if !cx.has_upstream {
            return Some(Instant::default());
        }
        let until = self.same_tree.get(&peer).copied();
        (cx.upstream_peer != Some(peer)).then(|| until.unwrap_or_default())
    }

    fn is_due(&self, cx: &Situation, peer: PeerId) -> bool {
        matches!(self.dial_allowed_at(cx, peer), Some(from) if from <= cx.now)
    }

    /// A peer is in the same tree. It is not probed again for a while (G1.10).
    pub(super) fn mark_same_tree(&mut self, cx: &mut Situation, peer: PeerId) {
        // Soon after a change another one is likely, so the pause is short.
        let since = cx.now.since(self.root_changed_at);
        let wait = self.with_jitter(cx, since.min(cx.config.probe_rest));
        if !wait.is_zero() && cx.has_upstream {
            self.same_tree.insert(peer, cx.now + wait); // G1.1
        }
    }

    pub(super) fn dial_next_peer(&mut self, cx: &mut Situation) {
        let probe = cx.has_upstream;
        let count = self.peers.len();
        let mut indexes = (0..count).map(|step| (self.next + step) % count);
        // G1.6: a turn may have begun since this dial was scheduled.
        let Some(at) = indexes.find(|at| !cx.paused && self.is_due(cx, self.peers[*at])) else {
            self.state = State::Idle;
            return self.schedule_dial(cx, Duration::ZERO);
        };
        self.next = at;
        let peer = self.peers[at];
        self.state = State::Dialing { peer, probe };
        // If the peer was removed from the list and added again, the runtime may still be dialing
        // it.
        if !self.take_abandoned(peer) {
            cx.out.emit(Output::Dial { peer });
        }
    }

    /// A dial succeeded. Returns whether it is only a probe; `None` if the connection is not
    /// wanted.
    pub(super) fn dial_opened(&mut self, peer: PeerId) -> Option<bool> {
        let is_abandoned = self.take_abandoned(peer);
        let State::Dialing { peer: asked, probe } = self.state else {
            return None;
        };
        if is_abandoned || asked != peer {
            return None;
        }
        self.state = State::Handshaking;
        Some(probe)
    }

    pub(super) fn handle_dial_failure(&mut self, cx: &mut Situation, peer: PeerId, why: DialFault) {
        if self.take_abandoned(peer) {
            return;
        }
        match self.state {
            State::Dialing { peer: asked, .. } if asked == peer => {
                self.report(cx.out, peer, Trouble::Dial(why));
                self.continue_after_failure(cx);
            }
            State::Dialing { .. } | State::Idle | State::Waiting(_) | State::Handshaking => {
                cx.out.report_breach("a dial is answered once");
            }
        }
    }

    /// Reports a problem with a peer, if it differs from the last one reported.
    pub(super) fn report(&mut self, out: &mut Sink, peer: PeerId, trouble: Trouble) {
        if self.troubles.insert(peer, trouble) != Some(trouble) {
            out.notice(Notice::PeerTrouble { peer, trouble });
        }
    }

    /// A peer closed the connection during the handshake.
    pub(super) fn handle_refusal(&mut self, cx: &mut Situation, peer: PeerId, code: u16) {
        match code {
            1000 => {}                             // The end of a probe.
            4010 => self.mark_same_tree(cx, peer), // The peer is below this node.
            _ => self.report(cx.out, peer, Trouble::Refused(code)),
        }
    }

    /// A dial or its handshake ended without a link: continues with the next peer. After the last
    /// one, the delay doubles (U1.3).
    pub(super) fn continue_after_failure(&mut self, cx: &mut Situation) {
        self.state = State::Idle;
        let (min, max) = (cx.config.backoff_min, cx.config.backoff_max);
        self.next += 1;
        self.backoff = self.backoff.max(min);
        let mut wait = min;
        let mut left = self.peers.iter().skip(self.next);
        if !left.any(|peer| self.is_due(cx, *peer)) {
            self.next = 0;
            wait = self.backoff.min(cx.wait_max);
            self.backoff = (self.backoff * 2).min(max);
        }
        let wait = self.with_jitter(cx, wait);
        self.schedule_dial(cx, wait);
    }

    fn with_jitter(&mut self, cx: &Situation, wait: Duration) -> Duration {
        let off = wait * cx.config.jitter_percent / 100;
        self.random_between(cx, wait.saturating_sub(off), wait + off)
    }

    /// A probe found another tree: dials the same peer again, for a link (G1.2).
    pub(super) fn dial_other_tree(&mut self, cx: &mut Situation, peer: PeerId) {
        match self.state {
            State::Waiting(at) => cx.out.timers.disarm(at, Deadline::Dial),
            State::Idle => {}
            State::Dialing { .. } | State::Handshaking => return,
        }
        let probe = false;
        self.state = State::Dialing { peer, probe };
        cx.out.emit(Output::Dial { peer });
    }

    /// Whether a peer is still in the list (U1.5).
    pub(super) fn is_listed(&self, peer: PeerId) -> bool {
        self.peers.contains(&peer)
    }

    /// A dialed connection became a link.
    pub(super) fn dial_succeeded(&mut self, cx: &mut Situation, peer: PeerId) {
        self.troubles.remove(&peer);
        self.state = State::Idle;
        self.next = 0;
        self.schedule_probe(cx);
    }

    /// The root changed. The more often this happens, the longer the delay before probes: in large
    /// trees, nodes report an outdated root for a while, and a merge based on that causes further
    /// changes (G1.9).
    pub(super) fn root_changed(&mut self, cx: &mut Situation) {
        let first = (cx.config.probe_after_min, cx.config.probe_after_max);
        let calm = cx.now.since(self.root_changed_at) >= ROOT_STABLE_AFTER;
        self.root_changed_at = cx.now;
        self.same_tree.clear(); // G1.1
        self.probe_delay = Some(match self.probe_delay {
            // G1.1: the delay grows while the root keeps changing.
            Some((min, max)) if !calm => {
                let grow = |delay: Duration, first| (delay * 2).min(first * PROBE_DELAY_FACTOR_MAX);
                (grow(min, first.0), grow(max, first.1))
            }
            Some(_) | None => first,
        });
        self.schedule_probe(cx);
    }

    /// Schedules a probe, because other peers may be in another tree now (G1.1).
    pub(super) fn schedule_probe(&mut self, cx: &mut Situation) {
        let (min, max) = self.probe_delay(cx);
        if cx.has_upstream {
            let wait = self.random_between(cx, min, max);
            self.backoff = Duration::ZERO;
            self.schedule_dial(cx, wait);
        }
    }

    /// This node cut a ring. The nodes of the ring do not know that yet, so an immediate dial could
    /// close the next one: waits as long as before a probe (G1.1).
    pub(super) fn postpone_dial(&mut self, cx: &mut Situation) {
        let (min, max) = self.probe_delay(cx);
        let wait = self.random_between(cx, min, max);
        if let State::Waiting(at) = self.state {
            self.schedule_dial(cx, wait.max(at.since(cx.now)));
        }
    }

    fn probe_delay(&self, cx: &Situation) -> (Duration, Duration) {
        let first = (cx.config.probe_after_min, cx.config.probe_after_max);
        self.probe_delay.unwrap_or(first)
    }

    /// The upstream was lost. The peer after it in the list is next (U1.2). The backoff continues
    /// if the upstream did not last long.
    pub(super) fn upstream_lost(
        &mut self,
        cx: &mut Situation,
        peer: Option<PeerId>,
        since: Instant,
    ) {
        let (min, max) = (cx.config.backoff_min, cx.config.backoff_max);
        let at = peer.and_then(|peer| self.peers.iter().position(|known| *known == peer));
        self.next = at.map_or(0, |at| (at + 1) % self.peers.len().max(1));
        let wait = match cx.now.since(since) < max {
            true => self.reconnect_backoff.max(min),
            false => min,
        };
        self.reconnect_backoff = (wait * 2).min(max); // U1.3
        self.backoff = Duration::ZERO;
        let wait = self.with_jitter(cx, wait);
        self.schedule_dial(cx, wait);
    }

    /// A random duration in this range, evenly distributed.
    fn random_between(&mut self, cx: &Situation, least: Duration, most: Duration) -> Duration {
        let span = most.saturating_sub(least);
        if span.is_zero() {
            return least;
        }
        let block = cx.seed.block("jitter", self.draws);
        self.draws += 1;
        // 32 random bits are enough, and the product can't overflow.
        least + span.mul_f64((block >> 32) as f64 / (1_u64 << 32) as f64)
    }

    /// Whether the runtime answers an abandoned dial with this, or is still busy with one.
    fn take_abandoned(&mut self, peer: PeerId) -> bool {
        let at = self.abandoned_dials.iter().position(|it| *it == peer);
        at.map(|at| self.abandoned_dials.remove(at)).is_some()
    }

    /// Whether the dial timer is armed.
    #[cfg(debug_assertions)]
    pub(super) fn is_waiting(&self) -> bool {
        matches!(self.state, State::Waiting(_))
    }

    pub(super) fn hash<H: Hasher>(&self, now: Instant, state: &mut H) {
        (&self.peers, self.next, self.backoff, self.reconnect_backoff).hash(state);
        (self.draws, &self.abandoned_dials, self.probe_delay).hash(state);
        for (peer, until) in &self.same_tree {
            (peer, until.micros_since(now)).hash(state);
        }
        if self.probe_delay.is_some() {
            let calm = now.since(self.root_changed_at).min(ROOT_STABLE_AFTER);
            calm.hash(state);
        }
        match self.state {
            State::Idle => (0, 0).hash(state),
            State::Waiting(at) => (1, at.micros_since(now)).hash(state),
            State::Dialing { peer, probe } => (2, peer, probe).hash(state),
            State::Handshaking => 3.hash(state),
        }
    }
}

/// A root that lasted this long ends the growth of the probe delay (G1.9).
const ROOT_STABLE_AFTER: Duration = Duration::from_secs(4 * 60);

/// Limit on the growth of the probe delay (G1.9).
const PROBE_DELAY_FACTOR_MAX: u32 = 128;

#[cfg(test)]
mod tests;
