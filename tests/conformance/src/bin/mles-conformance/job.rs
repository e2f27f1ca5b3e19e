//! One run: which cases are tried when, and what is printed meanwhile.

use std::io::{self, IsTerminal as _, Write as _};
use std::time::Instant;

use mles_conformance::cases::basics::BASICS;
use mles_conformance::cases::order::{self, STEPS};
use mles_conformance::report::terminal::{Screen, Style};
use mles_conformance::report::{NOT_REACHED, Report, Status};
use mles_conformance::{
    Case, Isolation, Known, Run, Stop, Subject, Verdict, cases, run, run_step, untried,
};

use crate::options::{Options, no_such_case};
use crate::print;

pub(crate) struct Job {
    subject: Subject,
    how: Run,
    known: Known,
    style: Style,
    command: String,
    began: Instant,
}

impl Job {
    /// Judges as the options say, and prints the report.
    pub(crate) fn run(options: &Options) -> Result<Report, String> {
        let (known, subject, cases) = (options.known()?, options.subject()?, options.chosen()?);
        let job = Self {
            how: options.how(&subject),
            subject,
            known,
            style: options.style(),
            command: options.again(),
            began: Instant::now(),
        };
        match &options.first {
            Some(from) => job.walk(cases, from),
            None => job.judge_all(cases, options),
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
    fn judge_all(&self, cases: Vec<Case>, options: &Options) -> Result<Report, String> {
        let is_basic = |case: &Case| BASICS.iter().any(|basic| basic.case == case.name);
        let is_first = |case: &Case| options.begins_with_basics() && is_basic(case);
        let (basics, rest): (Vec<_>, _) = cases.into_iter().partition(is_first);
        let mut verdicts = self.judge_some(&basics);
        if !basics.is_empty() {
            let report = self.report(verdicts.clone());
            self.tell(|screen| screen.basics(&report))?;
            let works = |it: &Verdict| it.status() <= Status::Pass || self.known.excuses(it);
            if !verdicts.iter().all(works) && !options.goes_on() {
                self.tell(|screen| screen.why_only_basics(&report))?;
                return Ok(report);
            }
        }
        verdicts.extend(self.judge_some(&rest));
        let report = self.report(verdicts);
        self.tell(|screen| screen.report(&report))?;
        Ok(report)
    }

    /// Tries these cases, and shows on a terminal how far it is.
    fn judge_some(&self, cases: &[Case]) -> Vec<Verdict> {
        let is_shown = io::stderr().is_terminal();
        let (mut verdicts, mut failed) = (Vec::new(), 0);
        run(&self.subject, cases, self.how, |verdict| {
            failed += usize::from(verdict.status() == Status::Fail);
            verdicts.push(verdict);
            if is_shown {
                let (done, count) = (verdicts.len(), cases.len());
                let _ = write!(io::stderr(), "\r{done} of {count} cases, {failed} failed ");
            }
        });
        if is_shown {
            let _ = write!(io::stderr(), "\r\x1b[K");
        }
        verdicts
    }

    /// Tries the cases in the order in which one builds a server, from this one on, up to the first that fails.
    fn walk(&self, cases: Vec<Case>, from: &str) -> Result<Report, String> {
        let mut cases = order::ordered(cases);
        let mut ahead = cases[beginning(&cases, from)?..].to_vec();
        if matches!(&self.subject, Subject::Server(target) if target.shutdown.is_some()) {
            // The steps about links and entries need a server that still runs.
            ahead.sort_by_key(|case| case.isolation == Isolation::Last);
        }
        let mut verdicts = Vec::new();
        let mut stopped = None;
        for of_step in ahead.chunk_by(|one, next| step(one) == step(next)) {
            let number = step(&of_step[0]);
            let walked = run_step(&self.subject, of_step, self.how, &self.known);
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
            None => self.tell(|screen| screen.end(&report))?,
        }
        Ok(report)
    }
}

/// The index of a case's step.
fn step(case: &Case) -> usize {
    order::place(case).map_or(STEPS.len(), |(step, _)| step)
}

/// The index of the case with which `--first=FROM` begins.
fn beginning(cases: &[Case], from: &str) -> Result<usize, String> {
    let named = STEPS.iter().position(|step| step.name == from);
    if let Some(number) = named.map(|index| index + 1).or(from.parse().ok()) {
        let begin = cases.iter().position(|case| step(case) + 1 >= number);
        return begin.ok_or_else(|| format!("--first={from}: there are {} steps", STEPS.len()));
    }
    let meant = cases::meant_by(cases, from);
    let place = |first: &Case| cases.iter().position(|case| case.name == first.name);
    let begin = meant.first().and_then(place);
    begin.ok_or_else(|| no_such_case("--first=", from))
}
