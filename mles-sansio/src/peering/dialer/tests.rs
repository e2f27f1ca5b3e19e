use alloc::vec;

use super::*;
use crate::context::Deadline;

const A: PeerId = PeerId(1);
const B: PeerId = PeerId(2);

/// Runs a test with a dialer without jitter, which has just got the peers A and B.
fn with_dialer(test: impl FnOnce(&mut Dialer, &mut Situation)) {
    let mut cx = Situation {
        now: Instant::default(),
        config: &PeeringConfig {
            jitter_percent: 0,
            ..PeeringConfig::default()
        },
        seed: &Seed([1; 32]),
        has_upstream: false,
        upstream_peer: None,
        paused: false,
        wait_max: Duration::MAX,
        out: &mut Sink::default(),
    };
    let mut dialer = Dialer::default();
    dialer.set_peers(vec![A, B]);
    dialer.restart(&mut cx);
    test(&mut dialer, &mut cx);
}

/// Waits for the next dial, which has to go to this peer. Returns the wait in milliseconds.
fn expect_dial(dialer: &mut Dialer, cx: &mut Situation, peer: PeerId) -> u128 {
    let before = cx.now;
    cx.now = cx.out.timers.next().unwrap().0;
    assert_eq!(cx.out.timers.due(cx.now), Some(Deadline::Dial));
    dialer.dial_next_peer(cx);
    assert_eq!(cx.out.take(), [Output::Dial { peer }]);
    cx.now.since(before).as_millis()
}

/// U1.1, U1.3
#[test]
fn the_delay_between_passes_doubles_up_to_30_s() {
    with_dialer(|dialer, cx| {
        for delay in [0, 250, 500, 1000, 2000, 4000, 8000, 16_000, 30_000, 30_000] {
            for (peer, delay) in [(A, delay), (B, 250)] {
                assert_eq!(expect_dial(dialer, cx, peer), delay);
                dialer.handle_dial_failure(cx, peer, DialFault::Unreachable);
            }
        }
    });
}

/// U1.2
#[test]
fn the_peer_after_a_lost_upstream_is_next() {
    with_dialer(|dialer, cx| {
        dialer.upstream_lost(cx, Some(A), cx.now);
        expect_dial(dialer, cx, B);
    });
}

/// G1.1
#[test]
fn with_an_upstream_other_peers_are_only_probed() {
    with_dialer(|dialer, cx| {
        (cx.has_upstream, cx.upstream_peer) = (true, Some(A));
        dialer.root_changed(cx);
        assert!((100..=1000).contains(&expect_dial(dialer, cx, B)));
        assert_eq!(dialer.dial_opened(B), Some(true));
    });
}

/// G1.6
#[test]
fn a_scheduled_probe_waits_for_the_answer_to_a_turn() {
    with_dialer(|dialer, cx| {
        (cx.has_upstream, cx.paused) = (true, true);
        assert_eq!(cx.out.timers.due(cx.now), Some(Deadline::Dial));
        dialer.dial_next_peer(cx);
        assert_eq!(cx.out.take(), []);
        cx.paused = false;
        dialer.schedule_probe(cx);
        expect_dial(dialer, cx, A);
    });
}

/// U1.5
#[test]
fn a_dial_to_a_removed_peer_is_abandoned() {
    with_dialer(|dialer, cx| {
        expect_dial(dialer, cx, A);
        dialer.set_peers(vec![B]);
        dialer.restart(cx);
        assert_eq!(expect_dial(dialer, cx, B), 0);
        assert_eq!(dialer.dial_opened(A), None);
        assert_eq!(dialer.dial_opened(B), Some(false));
    });
}

/// U1.2
#[test]
fn the_delay_grows_while_upstreams_do_not_last() {
    with_dialer(|dialer, cx| {
        for (lasted, delay) in [(1, 250), (1, 500), (29, 1000), (30, 250)] {
            let since = cx.now;
            cx.now = since + Duration::from_secs(lasted);
            dialer.upstream_lost(cx, Some(B), since);
            assert_eq!(expect_dial(dialer, cx, A), delay);
            dialer.dial_succeeded(cx, A);
        }
    });
}

#[test]
fn a_problem_is_reported_once_and_again_after_a_link() {
    with_dialer(|dialer, cx| {
        let trouble = Trouble::Refused(4004);
        let notice = Output::Notice(Notice::PeerTrouble { peer: A, trouble });
        for _ in 0..2 {
            dialer.handle_refusal(cx, A, 4004);
            dialer.handle_refusal(cx, A, 4004);
            assert!(cx.out.queue.drain(..).eq([notice.clone()]));
            dialer.dial_succeeded(cx, A);
        }
    });
}
