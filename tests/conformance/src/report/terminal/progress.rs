//! What is printed before all cases are tried: the basics, and the steps of `--first`.

use super::summary::shortened;
use super::{Detail, Screen};
use crate::cases::basics::BASICS;
use crate::report::{Cause, Report, STOPPED, Status, count, counted};
use crate::{Case, Stop, Verdict, Walk};

/// How many lines of a transcript are told of a case that is told alone.
const LINES_ALONE: usize = 30;

impl Screen {
    /// A failure in two lines, as soon as it is known. The report has the details.
    pub fn failure_in_brief(&mut self, verdict: &Verdict) {
        if let Err(Stop::Fail { expected, came }) = &verdict.result {
            let (name, level) = (&verdict.case.name, verdict.case.level());
            self.line(format!("failed: {name} ({level})"));
            self.line(format!(
                "  {}; came: {}",
                shortened(expected),
                shortened(came)
            ));
        }
    }

    /// The report of a run that a signal has stopped.
    pub fn interrupted(&mut self, report: &Report) {
        let stopped = Err(Stop::Inconclusive(STOPPED.into()));
        let mut judged = report.clone();
        judged.verdicts.retain(|verdict| verdict.result != stopped);
        self.causes(&judged);
        let (done, all) = (judged.verdicts.len(), report.verdicts.len());
        self.line(format!(
            "\nStopped by a signal, after {done} of {all} cases."
        ));
        self.outcome(report);
    }

    /// A line for each of the basics, unless all of them have passed.
    pub fn basics(&mut self, report: &Report) {
        let found = report.basics();
        let verdicts = || found.iter().map(|(_, verdict)| *verdict);
        let mut topics: Vec<_> = found.iter().map(|(basic, _)| basic.topic).collect();
        topics.dedup();
        let tried = found.len() - count(verdicts(), Status::Skip);
        let right = count(verdicts(), Status::Pass);
        let topics = topics.join(", ");
        let summary = format!("Basics: {topics}: {right} of {tried}");
        if right == found.len() {
            return self.marked(Status::Pass, &summary);
        }
        self.line(summary);
        for (basic, verdict) in &found {
            let status = verdict.status();
            let told = match status {
                Status::Pass => basic.works.to_owned(),
                Status::Fail => format!("{} ({})", basic.broken, verdict.case.clause_id()),
                Status::Inconclusive => format!("not yet: {}", basic.works),
                Status::Skip => format!("not tried: {}", basic.works),
            };
            let sign = self.style.sign(status);
            self.line(format!("  {sign} {:<8} {told}", basic.topic));
        }
    }

    /// Why the run ends with the basics, and what to do next.
    pub fn why_only_basics(&mut self, report: &Report) {
        // What comes first is often the cause of the others.
        let is_basic = |cause: &Cause<'_>| {
            let mut cases = cause.others.iter().chain([&cause.first]);
            cases.any(|verdict| BASICS.iter().any(|basic| basic.case == verdict.case.name))
        };
        let first = |status| report.causes(status).into_iter().find(is_basic);
        if let Some(cause) = first(Status::Fail).or_else(|| first(Status::Inconclusive)) {
            self.failure(report, &cause, LINES_ALONE);
        }
        self.line(format!(
            "\nStopped here: most other cases would fail for the same reasons.\n  \
             all cases nevertheless:             {0} --keep-going\n  \
             one thing to do after the other:    {0} --first",
            report.command
        ));
        self.outcome(report);
    }

    /// A line for a step that was walked. Skipped cases appear only with `--only` or `--verbose`.
    pub fn step(&mut self, number: usize, title: &str, walk: &Walk) {
        let is_empty = count(&walk.verdicts, Status::Skip) == walk.verdicts.len();
        if is_empty && self.style.detail == Detail::Sections {
            return;
        }
        let passed = count(&walk.verdicts, Status::Pass);
        let known = walk.verdicts.len() - passed - count(&walk.verdicts, Status::Skip);
        let (cases, failures) = (counted(passed, "case"), counted(known, "known failure"));
        let status = match passed {
            0 => Status::Skip,
            _ => Status::Pass,
        };
        let (status, told) = match (walk.stopped, known) {
            (Some(nth), _) => (
                walk.verdicts[nth].status(),
                "stopped at the case below".to_owned(),
            ),
            (None, 0) => (status, cases),
            (None, _) => (status, format!("{cases}, {failures}")),
        };
        let sign = self.style.sign(status);
        self.line(format!("{number:>2}. {sign} {title}: {told}"));
        if self.style.detail != Detail::Sections {
            self.left_out(&walk.verdicts, "      ");
        }
    }

    /// The end of a walk that no case has stopped.
    pub fn end_of_walk(&mut self, report: &Report) {
        match count(&report.verdicts, Status::Pass) {
            passed @ 1.. if self.style.detail == Detail::Sections => self.pass(report, passed),
            _ => self.end(report),
        }
    }

    /// The first case that has not passed, and how to go on.
    pub fn stop(&mut self, report: &Report, verdict: &Verdict, next: Option<&Case>) {
        self.failure(report, &Cause::alone(verdict), LINES_ALONE);
        // The outcome counts every failure, so the screen must mention those that it does not show.
        let is_other =
            |other: &&Verdict| other.case.name != verdict.case.name && !report.known.excuses(other);
        let others = count(report.verdicts.iter().filter(is_other), Status::Fail);
        if others > 0 {
            let others = counted(others, "other case");
            self.line(format!(
                "\n{others} of this step failed too, perhaps for the same reason. Fix the case above first."
            ));
        }
        let (first, name) = (format!("{} --first", report.command), &verdict.case.name);
        self.line(format!("\nOnce it passes:      {first}"));
        if let Some(next) = next {
            self.line(format!("Leave it for later:  {first}={}", next.name));
        }
        self.line(format!("Leave it out:        {first} --except {name}"));
        self.outcome(report);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::super::Style;
    use super::*;
    use crate::wire::Trust;
    use crate::{Subject, Target, cases, untried};

    #[test]
    fn a_stop_counts_the_failures_that_it_does_not_show() {
        let target = Target::new("wss://127.0.0.1:1", Trust::Anyone).expect("a URL");
        let subject = Subject::Server(target.into());
        let style = Style {
            colour: false,
            detail: Detail::Everything,
        };
        let screen = |failures| {
            let failed = |case| untried(case, Stop::fail("this", "that"));
            let all = cases::all();
            let verdicts = Vec::from_iter(all.iter().take(failures).map(failed));
            let report = Report::new(&subject, verdicts.clone(), Duration::ZERO);
            Screen::text(style, |screen| screen.stop(&report, &verdicts[0], None))
        };
        assert!(!screen(1).contains("failed too"));
        assert!(screen(3).contains("2 other cases of this step failed too"));
    }
}
