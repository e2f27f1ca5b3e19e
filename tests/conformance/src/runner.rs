//! Running cases side by side.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{Mutex, PoisonError, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use crate::case::{Case, Isolation, Judged, Procedure, Stop, Verdict};
use crate::cases::needs::{is_needed, needed_by};
use crate::report::Status;
use crate::server_test::NO_PEERS;
use crate::{ClientTest, DialerTest, Known, ServerTest, Subject};

/// How cases are to be run.
#[derive(Clone, Copy, Debug)]
pub struct Run {
    /// How many connections the tester has at most at a time.
    pub connections: usize,
    /// Cases that last longer are skipped.
    pub longest: Option<Duration>,
    /// Whether cases are run that disturb the server's other users, and shut it down if it is known how.
    pub disruptive: bool,
}

/// A case that lasts this long mostly waits for a timer.
const WAITING: Duration = Duration::from_secs(8);

/// The other cases need at least so many connections beside those of the waiting ones.
const SPARE: usize = 16;

/// What has failed so far, and what it came to: cases that need it are not tried.
type Failed = Mutex<BTreeMap<String, String>>;

/// Runs these cases, and hands each verdict over as it is there.
pub fn run(subject: &Subject, cases: &[Case], how: Run, mut told: impl FnMut(Verdict)) {
    let (mut crowd, mut others) = (Vec::new(), Vec::new());
    let failed = Failed::default();
    for case in cases {
        if let Some(why) = why_not(case, subject, how) {
            told(untried(case, Stop::Skip(why)));
        } else if case.isolation == Isolation::Any {
            crowd.push(case);
        } else {
            others.push(case);
        }
    }
    // What others need comes before them. Of the rest, what lasts longest begins first.
    let needs = |case: &Case| needed_by(case).count();
    let lasts = |case: &Case| (case.lasts)(subject.limits());
    crowd.sort_by_cached_key(|case| (needs(case), Reverse(lasts(case))));
    others.sort_by_key(|case| (case.isolation, !is_needed(case)));
    let connections = subject.limits().connections(how.connections);
    let judge = |case: &Case| judge(subject, case, &failed);
    let mut tell = |verdict| {
        told(verdict);
        true
    };

    // The cases that mostly wait may go on while others run alone, so that a run is short.
    let is_waiting = |case: &&Case| lasts(case) >= WAITING;
    let is_alone = |case: &&Case| case.isolation == Isolation::Alone;
    let (alone, last): (Vec<_>, Vec<_>) = others.into_iter().partition(is_alone);
    let waiting = Vec::from_iter(crowd.iter().copied().filter(is_waiting));
    let held: usize = waiting.iter().map(|case| (case.connections)()).sum();
    match subject {
        // A link would hear of the channels of the waiting cases.
        Subject::Server(target) if target.peer_key.is_none() && held + SPARE <= connections => {
            crowd.retain(|case| !is_waiting(case));
            let (done, verdicts) = mpsc::channel();
            let (waiting, crowd, alone) = (&waiting, &crowd, &alone);
            thread::scope(|scope| {
                let waited = done.clone();
                scope.spawn(move || {
                    side_by_side(waiting, held, judge, |verdict| waited.send(verdict).is_ok());
                });
                scope.spawn(move || {
                    let send = |verdict| done.send(verdict).is_ok();
                    side_by_side(crowd, connections - held, judge, send);
                    let _floor = target.floor.lock();
                    side_by_side(alone, 1, judge, send);
                });
                for verdict in verdicts {
                    tell(verdict);
                }
            });
        }
        Subject::Server(_) | Subject::Client(_) | Subject::Dialer(_) => {
            side_by_side(&crowd, connections, judge, &mut tell);
            side_by_side(&alone, 1, judge, &mut tell);
        }
    }
    side_by_side(&last, 1, judge, tell);
}

/// Runs a case, unless one has failed that it needs: then it gets no further than that one did.
fn judge(subject: &Subject, case: &Case, failed: &Failed) -> Verdict {
    let lock = || failed.lock().unwrap_or_else(PoisonError::into_inner);
    let needed = needed_by(case).find_map(|needed| {
        let came = lock().get(needed)?.clone();
        Some(format!("did not get as far: {needed} fails: {came}"))
    });
    if let Some(why) = needed {
        return untried(case, Stop::Inconclusive(why));
    }
    let verdict = run_one(subject, case);
    if let Err(Stop::Fail { expected, came }) = &verdict.result {
        let came = format!("expected {expected}; came: {came}");
        lock().insert(case.name.clone(), came);
    }
    verdict
}

/// What was found of cases that were run one step after the other.
#[derive(Debug)]
pub struct Walk {
    /// The verdicts.
    pub verdicts: Vec<Verdict>,
    /// Which of them ends it, if one does.
    pub stopped: Option<usize>,
}

/// Runs the cases of a step, the quick ones first, and stops soon after the first that fails. If none fails, what cannot be
/// said of a server stops it too. Known failures do not stop it. `told` gets each verdict at once.
pub fn run_step(
    subject: &Subject,
    cases: &[Case],
    how: Run,
    known: &Known,
    told: impl Fn(&Verdict),
) -> Walk {
    const QUICK: Duration = Duration::from_secs(1);
    let connections = subject.limits().connections(how.connections);
    let mut verdicts = Vec::new();
    let mut groups = [const { Vec::new() }; 3];
    for case in cases {
        let is_quick = (case.lasts)(subject.limits()) <= QUICK;
        match why_not(case, subject, how) {
            Some(why) => verdicts.push(untried(case, Stop::Skip(why))),
            None if case.isolation != Isolation::Any => groups[1].push(case),
            None => groups[if is_quick { 0 } else { 2 }].push(case),
        }
    }
    let is = |status, verdict: &Verdict| verdict.status() == status && !known.excuses(verdict);
    let fails = |verdict: &Verdict| is(Status::Fail, verdict);
    for (group, connections) in groups.iter().zip([connections, 1, connections]) {
        let judge = |case: &Case| run_one(subject, case);
        side_by_side(group, connections, judge, |verdict| {
            told(&verdict);
            let goes_on = !fails(&verdict);
            verdicts.push(verdict);
            goes_on
        });
        let place =
            |verdict: &Verdict| cases.iter().position(|case| case.name == verdict.case.name);
        verdicts.sort_by_cached_key(place);
        if verdicts.iter().any(fails) {
            break;
        }
    }
    let first = |status| verdicts.iter().position(|verdict| is(status, verdict));
    let stopped = first(Status::Fail).or_else(|| first(Status::Inconclusive));
    Walk { verdicts, stopped }
}

/// Runs cases, with so many connections at a time, for as long as who is told of them wants more.
fn side_by_side(
    cases: &[&Case],
    connections: usize,
    judge: impl Fn(&Case) -> Verdict + Sync,
    mut told: impl FnMut(Verdict) -> bool,
) {
    let (done, verdicts) = mpsc::channel();
    let mut waiting = cases.iter().peekable();
    let wanted = |case: &Case| (case.connections)().min(connections);
    let (mut free, mut running, mut goes_on) = (connections, 0, true);
    thread::scope(|scope| {
        loop {
            while let Some(case) = waiting.next_if(|case| goes_on && wanted(case) <= free) {
                (free, running) = (free - wanted(case), running + 1);
                scope.spawn(|| {
                    done.send(catch_unwind(AssertUnwindSafe(|| judge(case))))
                        .is_ok()
                });
            }
            let Some(Ok(result)) = (running > 0).then(|| verdicts.recv()) else {
                return;
            };
            let verdict = result.unwrap_or_else(|panic| resume_unwind(panic));
            (free, running) = (free + wanted(&verdict.case), running - 1);
            goes_on &= told(verdict);
        }
    });
}

/// With fewer connections that are not sessions yet, a case displaces its own.
const FEW: u64 = 8;

/// Behind how long a case takes, that is skipped for it.
pub(crate) const TOO_LONG: &str = ", and --slow was not given";

const ABOUT_TLS: [&str; 8] = [
    "T1.1",
    "T1.2",
    "T1.3",
    "T1.4",
    "X1.13",
    "X1.14",
    "X1.16/plain-http",
    "L2.7/key-update",
];

fn why_not(case: &Case, subject: &Subject, how: Run) -> Option<String> {
    let lasts = (case.lasts)(subject.limits());
    if how.longest.is_some_and(|longest| lasts > longest) {
        let seconds = lasts.as_secs_f32();
        return Some(format!("it takes {seconds:.0} s{TOO_LONG}"));
    }
    let (takes_peers, can_shut_down) = match subject {
        Subject::Server(target) => (target.peer_key.is_some(), target.shutdown.is_some()),
        Subject::Client(_) | Subject::Dialer(_) => (true, true),
    };
    if case.needs_peers() && !takes_peers {
        return Some(NO_PEERS.to_owned());
    }
    let is_plain = matches!(subject, Subject::Server(target) if target.is_plain());
    if is_plain && ABOUT_TLS.iter().any(|which| case.is_named_by(which)) {
        return Some("the case is about TLS, and the URL begins with ws://".to_owned());
    }
    let (limits, sessions) = (subject.limits(), (case.connections)() as u64);
    let is_usual = case.isolation <= Isolation::Quiet;
    let why = if is_usual && limits.max_pending.is_some_and(|limit| limit < FEW) {
        "the server allows too few connections before the upgrade (max-pending-connections)"
    } else if is_usual && limits.max_sessions.is_some_and(|most| sessions > most) {
        &format!(
            "it may have {sessions} sessions at a time, more than the server takes (max-sessions)"
        )
    } else if case.isolation == Isolation::Disruptive && !how.disruptive {
        "it disturbs the server's other users, and --disruptive was not given"
    } else if case.isolation == Isolation::Last && !can_shut_down {
        "the case needs --shutdown-command"
    } else {
        return None;
    };
    Some(why.to_owned())
}

/// The verdict on a case that was not run.
#[must_use]
pub fn untried(case: &Case, why: Stop) -> Verdict {
    Verdict {
        case: case.clone(),
        result: Err(why),
        transcript: Vec::new(),
        took: Duration::ZERO,
    }
}

/// Runs one case.
pub fn run_one(subject: &Subject, case: &Case) -> Verdict {
    let began = Instant::now();
    let mut diagnosis = None;
    let (result, transcript) = match (subject, case.procedure()) {
        (Subject::Server(target), Procedure::Server(procedure)) => {
            let mut test = ServerTest::new(target.clone(), case);
            let result = match target.throttle() {
                Some(throttle) => throttle.run(|| caught(|| procedure(&mut test))),
                None => caught(|| procedure(&mut test)),
            };
            let transcript = test.transcript().clone();
            diagnosis = test.diagnosis.take();
            if result.is_ok() && target.throttle().is_none() {
                // The case has passed, whatever happens now.
                let _ = test.sweep();
            }
            (result, transcript)
        }
        (Subject::Client(program), Procedure::Client(procedure)) => {
            let mut client = ClientTest::new(program.clone(), case);
            let result = caught(|| procedure(&mut client));
            (result, client.transcript().clone())
        }
        (Subject::Dialer(program), Procedure::Dialer(procedure)) => {
            let mut dialer = DialerTest::new(program.clone(), case);
            let result = caught(|| procedure(&mut dialer));
            let transcript = dialer.transcript().clone();
            (dialer.unless_it_lacks_bridges(result), transcript)
        }
        _ => {
            let why = "it is about another kind of subject";
            return untried(case, Stop::Skip(why.into()));
        }
    };
    let mut case = case.clone();
    case.wrong = diagnosis.or(case.wrong);
    Verdict {
        case,
        result,
        transcript: transcript.lines(),
        took: began.elapsed(),
    }
}

/// What the procedure gives, also if the tester is at fault.
fn caught(procedure: impl FnOnce() -> Judged) -> Judged {
    let why = "the tester has panicked; please report what it printed";
    catch_unwind(AssertUnwindSafe(procedure)).unwrap_or(Err(Stop::Inconclusive(why.into())))
}
