//! The report for a terminal.

mod progress;
mod summary;

use super::{Found, Report, Status, count, counted, tally};
use crate::case::{Stop, Verdict};
use crate::cases::order::Goal;
use crate::clause::Level;
use crate::runner::TOO_LONG;

/// How much is told.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Detail {
    /// A line for each section of the specification, and the first causes of failures.
    Sections,
    /// The same with a line for each clause.
    Clauses,
    /// Every case, with its transcript.
    Everything,
}

/// How it is written.
#[derive(Clone, Copy, Debug)]
pub struct Style {
    /// With colours.
    pub colour: bool,
    /// How much is told.
    pub detail: Detail,
}

impl Style {
    fn paint(self, status: Status, text: &str) -> String {
        let code = match status {
            Status::Pass => "32",
            Status::Fail => "1;31",
            Status::Inconclusive => "33",
            Status::Skip => "2",
        };
        match self.colour {
            true => format!("\x1b[{code}m{text}\x1b[0m"),
            false => text.to_owned(),
        }
    }

    fn sign(self, status: Status) -> String {
        self.paint(status, sign(status))
    }
}

/// The sign of a status.
fn sign(status: Status) -> &'static str {
    match status {
        Status::Pass => "✓",
        Status::Fail => "✗",
        Status::Inconclusive => "?",
        Status::Skip => "–",
    }
}

/// Text for a terminal, to which the methods append.
#[derive(Debug)]
pub struct Screen {
    style: Style,
    text: String,
}

impl Screen {
    /// What `write` appends.
    pub fn text(style: Style, write: impl FnOnce(&mut Self)) -> String {
        let text = String::new();
        let mut screen = Self { style, text };
        write(&mut screen);
        screen.text
    }

    fn line(&mut self, line: impl AsRef<str>) {
        self.text.extend([line.as_ref(), "\n"]);
    }

    /// A line in the colour of a status, behind its sign.
    fn marked(&mut self, status: Status, line: &str) {
        let (sign, line) = (self.style.sign(status), self.style.paint(status, line));
        self.line(format!("{sign} {line}"));
    }

    fn is_verbose(&self) -> bool {
        self.style.detail == Detail::Everything
    }

    /// The whole report.
    pub fn report(&mut self, report: &Report) {
        let passed = count(&report.verdicts, Status::Pass);
        let skipped = count(&report.verdicts, Status::Skip);
        let is_pass = passed > 0 && passed + skipped == report.verdicts.len();
        if is_pass && self.style.detail == Detail::Sections {
            return self.pass(report, passed);
        }
        match self.style.detail {
            Detail::Sections => self.sections(report),
            Detail::Clauses | Detail::Everything => self.clauses(report),
        }
        if !self.is_verbose() {
            self.causes(report);
        }
        self.end(report);
    }

    /// A run without a failure, in a few lines.
    fn pass(&mut self, report: &Report, passed: usize) {
        let (seconds, subject) = (report.took.as_secs_f32(), &report.subject);
        let passed = counted(passed, "case");
        self.marked(
            Status::Pass,
            &format!("{passed} passed in {seconds:.1} s: {subject}"),
        );
        // Without a verdict, the reasons are what the user needs.
        let verdicts = [
            report.reached_original(),
            report.reached(Goal::Interoperable),
        ];
        let lacks_life =
            |it: &Verdict| it.case.name == crate::cases::life::LIFE && it.status() == Status::Skip;
        if !verdicts.contains(&Status::Pass)
            || report.is_limited_by_a_rate()
            || report.verdicts.iter().any(lacks_life)
        {
            self.left_out(&report.verdicts, "");
        }
        self.outcome(report);
    }

    /// A line for each clause, and each case if everything is to be told.
    fn clauses(&mut self, report: &Report) {
        for section in report.sections() {
            self.line(format!("\n{}", section.title));
            if !section.is_tried() && !self.is_verbose() {
                self.line(format!("  {} not tried", self.style.sign(Status::Skip)));
                continue;
            }
            for found in section.clauses {
                self.clause(found);
                if self.is_verbose() {
                    found.verdicts.iter().for_each(|it| self.case(report, it));
                }
            }
        }
    }

    fn clause(&mut self, found: Found<'_>) {
        let all = found.verdicts.len();
        let tried = all - count(found.verdicts, Status::Skip);
        let mut told = match found.status {
            Status::Skip => "not tried".to_owned(),
            Status::Pass if all == 1 => found.verdicts[0].case.title.clone(),
            Status::Pass => counted(tried, "case"),
            Status::Fail | Status::Inconclusive => {
                format!("{} of {tried} passed", count(found.verdicts, Status::Pass))
            }
        };
        if tried > 0 && tried < all {
            told += &format!(", {} not tried", all - tried);
        }
        let (id, level, sign) = (
            found.clause.id,
            found.clause.level,
            self.style.sign(found.status),
        );
        self.line(format!("  {sign} {id:<6} {level:<6} {told}"));
    }

    /// One verdict with what led to it.
    fn case(&mut self, report: &Report, verdict: &Verdict) {
        let (sign, case) = (self.style.sign(verdict.status()), &verdict.case);
        self.line(format!("      {sign} {}: {}", case.name, case.title));
        match &verdict.result {
            Ok(()) => {}
            Err(Stop::Fail { expected, came }) => {
                if let Some(wrong) = &case.wrong {
                    self.line(format!("          likely    {wrong}"));
                }
                self.line(format!("          expected  {expected}"));
                self.line(format!("          came      {came}"));
            }
            Err(Stop::Skip(why)) => return self.line(format!("          skipped: {why}")),
            Err(Stop::Inconclusive(why)) => self.line(format!("          inconclusive: {why}")),
        }
        for line in &verdict.transcript {
            self.line(format!("          {line}"));
        }
        self.line(format!("          again: {}", report.command_for(case)));
    }

    /// The counts, and the verdict on all.
    pub fn end(&mut self, report: &Report) {
        self.line("");
        for level in Level::ALL {
            let counts = Status::ALL.map(|status| (status, report.count(level, status)));
            let parts = counts.map(|(status, count)| {
                let is_dim = count == 0 && status != Status::Pass;
                let shown = if is_dim { Status::Skip } else { status };
                self.style
                    .paint(shown, &format!("{count} {}", status.word()))
            });
            if counts.iter().any(|(_, count)| *count > 0) {
                self.line(format!("{level:<7}  {}", parts.join("  ")));
            }
        }
        let (seconds, subject) = (report.took.as_secs_f32(), &report.subject);
        let clauses = counted(report.clauses().len(), "clause");
        let cases = counted(report.verdicts.len(), "case");
        self.line(format!(
            "{cases} about {clauses} in {seconds:.1} s: {subject}"
        ));
        self.left_out(&report.verdicts, "");
        if self.is_verbose() {
            self.not_passed(report);
        }
        self.outcome(report);
    }

    fn outcome(&mut self, report: &Report) {
        self.line("");
        for (status, line) in report.outcome() {
            self.marked(status, &line);
        }
    }

    /// What was not tried, and why.
    fn left_out(&mut self, verdicts: &[Verdict], indent: &str) {
        let mut reasons = tally(verdicts.iter().filter_map(|verdict| match &verdict.result {
            // How long each of them takes, only the page says.
            Err(Stop::Skip(why)) if why.ends_with(TOO_LONG) => {
                Some("it takes longer than 30 s, and --slow was not given")
            }
            Err(Stop::Skip(why)) => Some(why),
            _ => None,
        }));
        reasons.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        for (why, count) in reasons {
            let told = format!("{indent}not tried: {count:>3}: {why}");
            self.line(self.style.paint(Status::Skip, &told));
        }
    }

    /// The names of what has not passed, once more: they stand far above.
    fn not_passed(&mut self, report: &Report) {
        for status in [Status::Inconclusive, Status::Fail] {
            for verdict in report.verdicts.iter().filter(|it| it.status() == status) {
                let level = verdict.case.level();
                let told = format!("{} {} ({level})", sign(status), verdict.case.name);
                self.line(self.style.paint(status, &told));
            }
        }
    }
}
