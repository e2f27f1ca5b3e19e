//! One run: which cases are tried when, and what is printed meanwhile.

use std::io::{self, IsTerminal};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Instant;

use mles_conformance::cases::basics::BASICS;
use mles_conformance::cases::order::{self, STEPS};
use mles_conformance::cases::{admission, connection_limit, original, send_rate};
use mles_conformance::report::terminal::{Screen, Style};
use mles_conformance::report::{NOT_REACHED, Report, STOPPED, Status};
use mles_conformance::{
    Case, Group, Isolation, Known, Run, Stop, Subject, Verdict, cases, run, run_step, untried,
};
use signal_hook::consts::{SIGHUP, SIGINT, SIGQUIT, SIGTERM};
use signal_hook::iterator::Signals;

use crate::files::Files;
use crate::options::Options;
use crate::selection::no_such_case;
use crate::started::{STEP, Started};
use crate::{print, progress};

/// So many cases may fit into a send rate. A longer run looks for a send rate before it begins.
const FEW_CASES: usize = 10;

/// The exit status of a run that has not judged everything.
const UNCLEAR: u8 = 3;

pub(crate) struct Job {
    subject: Subject,
    known: Known,
    style: Style,
    command: String,
    began: Instant,
    /// Whether the user has been told that the server is slow.
    is_slow: AtomicBool,
    /// The verdicts so far. The end of the run or a signal takes them, and then writes the reports.
    finished: Mutex<Option<Vec<Verdict>>>,
    /// The server of `--start`.
    server: Mutex<Option<Started>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Job {
    /// Judges as the options say, prints the report, writes the files, and returns the exit status.
    pub(crate) fn run(options: &Options) -> Result<u8, String> {
        let (known, subject, cases) = (options.known()?, options.subject()?, options.chosen()?);
        let job = Arc::new(Self {
            subject,
            known,
            style: options.style(),
            command: options.again(),
            began: Instant::now(),
            is_slow: AtomicBool::new(false),
            finished: Mutex::new(Some(Vec::new())),
            server: Mutex::new(None),
        });
        job.clone()
            .report_on_signal(cases.clone(), options.files.clone())?;
        let report = job.judge(cases, options);

        // A signal that arrives from now on finds nothing to report, and lets the run end.
        lock(&job.finished).take();
        lock(&job.server).take();
        let report = report?;
        options.files.write_reports(&report)?;
        options.files.write_known_failures(&report)?;
        Ok(report.exit_code())
    }

    fn judge(&self, cases: Vec<Case>, options: &Options) -> Result<Report, String> {
        if let Subject::Server(target) = &self.subject {
            if let Some(command) = &options.start {
                *lock(&self.server) = Some(Started::new(command, target)?);
                while !lock(&self.server)
                    .as_mut()
                    .map_or(Ok(true), |it| it.listens(target))?
                {
                    thread::sleep(STEP);
                }
            }
            target.check()?;
        }
        let mut how = options.how(&self.subject);
        if options.connections.is_none() && cases.len() > FEW_CASES {
            adapt(&mut how, &self.subject)?;
        }
        match &options.first {
            Some(from) => self.walk(cases, from, how, options),
            None => self.judge_all(cases, how, options),
        }
    }

    /// On a signal, reports the results so far and exits. The other cases are unclear.
    fn report_on_signal(self: Arc<Self>, mut cases: Vec<Case>, files: Files) -> Result<(), String> {
        // `nohup` redirects stdin and stderr, and its command must survive a hang-up.
        let has_terminal = io::stdin().is_terminal() || io::stderr().is_terminal();
        let hang_up = has_terminal.then_some(SIGHUP);
        let signals = Signals::new([SIGINT, SIGQUIT, SIGTERM].into_iter().chain(hang_up));
        let mut signals = signals.map_err(|error| format!("signals: {error}"))?;
        thread::spawn(move || {
            signals.forever().next();
            thread::spawn(move || {
                // A closing terminal can send two hang-ups.
                signals.forever().find(|signal| *signal != SIGHUP);
                Group::kill_all_and_exit(UNCLEAR)
            });
            // The lock stays taken, so the run cannot end meanwhile.
            let mut finished = lock(&self.finished);
            let Some(mut verdicts) = finished.take() else {
                return;
            };
            cases.retain(|case| verdicts.iter().all(|it| it.case.name != case.name));
            let stopped = |case| untried(case, Stop::Inconclusive(STOPPED.into()));
            verdicts.extend(cases.iter().map(stopped));

            let report = self.report(verdicts);
            let written = files.write_reports(&report);
            let _ = self.tell(|screen| screen.interrupted(&report));
            lock(&self.server).take();
            // An incomplete run is no success, even if only known failures and SHOULDs are missing.
            let code = Some(report.exit_code()).filter(|code| *code != 0);
            Group::kill_all_and_exit(crate::status(written.map(|()| code.unwrap_or(UNCLEAR))))
        });
        Ok(())
    }

    /// Keeps a verdict for the report after a signal.
    fn keep(&self, verdict: &Verdict) {
        if let Some(finished) = &mut *lock(&self.finished) {
            finished.push(verdict.clone());
        }
    }

    /// Keeps a verdict, and prints it at once if it is a new failure.
    fn record(&self, verdict: &Verdict) {
        self.keep(verdict);
        if verdict.status() == Status::Fail && !self.known.excuses(verdict) {
            progress::clear();
            // The report meets the same error again.
            let _ = self.tell(|screen| screen.failure_in_brief(verdict));
        }
    }

    fn report(&self, verdicts: Vec<Verdict>) -> Report {
        let mut report = Report::new(&self.subject, verdicts, self.began.elapsed());
        report.command.clone_from(&self.command);
        report.known = self.known.clone();
        report
    }

    fn tell(&self, write: impl FnOnce(&mut Screen)) -> Result<(), String> {
        print(&Screen::text(self.style, write))
    }

    /// Tries all cases, the basics first. If these fail, the others are tried only if they are asked for.
    fn judge_all(&self, cases: Vec<Case>, how: Run, options: &Options) -> Result<Report, String> {
        let is_basic = |case: &Case| BASICS.iter().any(|basic| basic.case == case.name);
        let is_first = |case: &Case| options.begins_with_basics() && is_basic(case);
        let (basics, mut rest): (Vec<_>, _) = cases.into_iter().partition(is_first);
        // The basics take seconds, and have a summary of their own.
        let mut verdicts = self.judge_some(&basics, how, Self::keep)?;
        if !basics.is_empty() {
            let report = self.report(verdicts.clone());
            self.tell(|screen| screen.basics(&report))?;
            let works = |it: &Verdict| it.status() <= Status::Pass || self.known.excuses(it);
            if !verdicts.iter().all(works) && !options.goes_on() {
                // This verdict needs less than the basics do.
                rest.retain(original::includes);
                if verdicts
                    .iter()
                    .any(|verdict| verdict.status() == Status::Pass)
                {
                    verdicts.extend(self.judge_some(&rest, how, Self::record)?);
                }
                let report = self.report(verdicts);
                self.tell(|screen| screen.why_only_basics(&report))?;
                return Ok(report);
            }
        }
        if rest.len() > FEW_CASES {
            self.check_send_rate()?;
        }
        verdicts.extend(self.judge_some(&rest, how, Self::record)?);
        let report = self.report(verdicts);
        self.tell(|screen| screen.report(&report))?;
        Ok(report)
    }

    /// Tries these cases, and shows how far it is.
    fn judge_some(
        &self,
        cases: &[Case],
        how: Run,
        told: fn(&Self, &Verdict),
    ) -> Result<Vec<Verdict>, String> {
        let (done, failed) = (AtomicUsize::new(0), AtomicUsize::new(0));
        let state = || {
            let (done, failed) = (done.load(Relaxed), failed.load(Relaxed));
            format!("{done} of {} cases, {failed} failed", cases.len())
        };
        let mut verdicts = Vec::new();
        progress::shown(state, || {
            run(&self.subject, cases, how, |verdict| {
                done.fetch_add(1, Relaxed);
                failed.fetch_add(usize::from(verdict.status() == Status::Fail), Relaxed);
                told(self, &verdict);
                verdicts.push(verdict);
            });
        });
        self.rule_out_settings(&verdicts)?;
        Ok(verdicts)
    }

    /// Ends the run if a case has not passed, and a missing key or a send rate is the cause.
    fn rule_out_settings(&self, verdicts: &[Verdict]) -> Result<(), String> {
        let is_bad =
            |verdict: &&Verdict| verdict.status() > Status::Pass && !self.known.excuses(verdict);
        let bad = Vec::from_iter(verdicts.iter().filter(is_bad));
        if bad.is_empty() {
            return Ok(());
        }
        // For a case about keys, a refusal is the result.
        if bad.iter().any(|verdict| !verdict.case.is_named_by("A")) {
            admission::check(&self.subject)?;
        }
        self.check_send_rate()
    }

    fn check_send_rate(&self) -> Result<(), String> {
        if let Some(note) = send_rate::check(&self.subject)?
            && !self.is_slow.swap(true, Relaxed)
        {
            print(&format!("note: {note}\n"))?;
        }
        Ok(())
    }

    /// Tries the cases in the order in which one builds a server, from this one on, up to the first that fails.
    fn walk(
        &self,
        cases: Vec<Case>,
        from: &str,
        how: Run,
        options: &Options,
    ) -> Result<Report, String> {
        let mut cases = order::ordered(cases);
        let mut ahead = cases[beginning(&cases, from, options)?..].to_vec();
        if matches!(&self.subject, Subject::Server(target) if target.shutdown.is_some()) {
            // The steps about links and entries need a server that still runs.
            ahead.sort_by_key(|case| case.isolation == Isolation::Last);
        }
        let mut verdicts = Vec::new();
        let mut stopped = None;
        for of_step in ahead.chunk_by(|one, next| step(one) == step(next)) {
            let number = step(&of_step[0]);
            let walked = progress::shown(
                || format!("step {} is running", number + 1),
                || {
                    run_step(&self.subject, of_step, how, &self.known, |it| {
                        self.record(it)
                    })
                },
            );
            self.rule_out_settings(&walked.verdicts)?;
            let title = STEPS.get(number).map_or("", |step| step.title);
            self.tell(|screen| screen.step(number + 1, title, &walked))?;
            stopped = walked.stopped.map(|nth| walked.verdicts[nth].clone());
            verdicts.extend(walked.verdicts);
            if stopped.is_some() {
                break;
            }
        }
        cases.retain(|case| verdicts.iter().all(|it| it.case.name != case.name));
        let not_reached = |case| untried(case, Stop::Skip(NOT_REACHED.into()));
        verdicts.extend(cases.iter().map(not_reached));
        let report = self.report(verdicts);
        match stopped {
            Some(verdict) => {
                let mut behind = ahead.iter().skip_while(|it| it.name != verdict.case.name);
                self.tell(|screen| screen.stop(&report, &verdict, behind.nth(1)))?;
            }
            None => self.tell(|screen| screen.end_of_walk(&report))?,
        }
        Ok(report)
    }
}

/// Lowers the number of connections if the server has a limit.
fn adapt(how: &mut Run, subject: &Subject) -> Result<(), String> {
    let wanted = subject.limits().connections(how.connections);
    let Some(limit) = connection_limit::find(subject, wanted) else {
        return Ok(());
    };
    // A connection that is being closed still counts.
    how.connections = limit / 2;
    print(&format!(
        "note: the server accepts only {limit} connections at a time, so the tester uses {} (--connections)\n",
        how.connections
    ))
}

/// The index of a case's step.
fn step(case: &Case) -> usize {
    order::place(case).map_or(STEPS.len(), |(step, _)| step)
}

/// The index of the case with which `--first=FROM` begins.
fn beginning(cases: &[Case], from: &str, options: &Options) -> Result<usize, String> {
    let named = STEPS.iter().position(|step| step.name == from);
    if let Some(number) = named.map(|index| index + 1).or(from.parse().ok()) {
        let is_in_step = |case: &Case| step(case) + 1 == number;
        let mut elsewhere = order::ordered(options.unavailable());
        elsewhere.retain(|case| is_in_step(case) && options.goal.needs(case));
        if !cases.iter().any(is_in_step) && !elsewhere.is_empty() {
            return Err(no_such_case("--first=", from, &elsewhere));
        }
        let begin = cases.iter().position(|case| step(case) + 1 >= number);
        return begin.ok_or_else(|| match number > STEPS.len() {
            true => format!("--first={from}: there are {} steps", STEPS.len()),
            false => format!("--first={from}: the other options leave no case from this step on"),
        });
    }
    let meant = cases::meant_by(cases, from);
    let place = |first: &Case| cases.iter().position(|case| case.name == first.name);
    let elsewhere = || cases::meant_by(&options.unavailable(), from);
    let begin = meant.first().and_then(place);
    begin.ok_or_else(|| no_such_case("--first=", from, &elsewhere()))
}
