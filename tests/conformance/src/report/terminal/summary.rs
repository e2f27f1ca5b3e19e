//! The summary: a line for each section, and the first causes of failures.

use super::{Detail, Screen};
use crate::case::Stop;
use crate::clause::Level;
use crate::report::{Cause, Report, Status, library, tally};
use crate::{Line, Verdict, Way};

/// How many causes are told with what was sent and what came.
const CAUSES: usize = 5;
/// How many lines of a transcript are told of each of several cases.
const LINES: usize = 12;
/// The whole transcript of a single failure is shown, unless it is longer than this.
const LINES_MAX: usize = 150;
/// How long lines of names are, in characters.
const WIDTH: usize = 100;

impl Screen {
    /// A line with counts for each section.
    pub(super) fn sections(&mut self, report: &Report) {
        let sections = report.sections();
        for document in sections.chunk_by(|one, next| one.document == next.document) {
            let tried = Vec::from_iter(document.iter().filter(|it| it.is_tried()));
            let Some(wide) = tried.iter().map(|it| it.title.chars().count()).max() else {
                continue;
            };
            let wide = wide.max(34);
            let title = format!("spec/{}", document[0].document);
            let heads = ["pass", "fail", "unclear", "not tried"].map(|head| format!("{head:>10}"));
            self.line(format!("\n{title:<wide$}  {}", heads.concat()));
            for section in tried {
                let counts = Status::ALL.map(|status| match section.count(status) {
                    0 => self.style.paint(Status::Skip, &format!("{:>10}", "–")),
                    count => self.style.paint(status, &format!("{count:>10}")),
                });
                self.line(format!("{:<wide$}  {}", section.title, counts.concat()));
            }
        }
    }

    /// The first causes of failures with all that there is to tell, the others by name.
    pub(super) fn causes(&mut self, report: &Report) {
        let failed = report.causes(Status::Fail);
        let mut unclear = report.causes(Status::Inconclusive);
        let count = |causes: &[Cause<'_>]| -> usize {
            causes.iter().map(|cause| 1 + cause.others.len()).sum()
        };
        let (cases, ways) = (count(&failed), failed.len());
        // Who has chosen cases wants to know all of them.
        let tells_all = self.style.detail != Detail::Sections;
        let (told, rest) = first_of_clauses(failed, tells_all);
        if !rest.is_empty() {
            let first = told.len();
            self.line(format!(
                "\n{cases} cases fail, in {ways} different ways. The first {first}, in the order in which one builds a server:"
            ));
        }
        // What is unclear is told if nothing else is. Among chosen cases, its cause may be none of those that fail.
        let (told_unclear, rest_unclear) = match told.is_empty() {
            true => first_of_clauses(unclear, tells_all),
            false if tells_all => {
                unclear.sort_by_key(|cause| cause.others.len());
                (Vec::from_iter(unclear.pop()), unclear)
            }
            false => (Vec::new(), unclear),
        };
        let lines = match (&*told, &*told_unclear) {
            ([only], []) | ([], [only]) if only.first.transcript.len() <= LINES_MAX => usize::MAX,
            _ => LINES,
        };
        for cause in told.iter().chain(&told_unclear) {
            self.failure(report, cause, lines);
        }
        for same in rest.chunk_by(|one, next| one.first.effect() == next.first.effect()) {
            self.names(
                &format!("Also failed, which {}", same[0].first.effect()),
                same,
            );
        }
        let title = "Unclear, mostly because something else fails";
        self.names(title, &rest_unclear);
        if !rest.is_empty() || !rest_unclear.is_empty() {
            let command = &report.command;
            self.line(format!(
                "\nAll of it as a page:        {command} --html report.html\n\
                 One thing after the other:  {command} --first"
            ));
        }
    }

    /// The names of these causes, each with the number of cases that are like it.
    fn names(&mut self, title: &str, causes: &[Cause<'_>]) {
        if causes.is_empty() {
            return;
        }
        self.line(format!("\n{title}:"));
        let names = causes.iter().map(|cause| {
            let name = &cause.first.case.name;
            match cause.others.len() {
                0 => name.clone(),
                count => format!("{name} (+{count})"),
            }
        });
        let mut line = String::from(" ");
        for name in names {
            if line.len() + name.len() > WIDTH {
                self.line(std::mem::replace(&mut line, " ".into()));
            }
            line.push_str(&format!(" {name}"));
        }
        self.line(line);
    }

    /// A case that has not passed: its clause, what was expected, what came, and so many lines of what led to it.
    pub(super) fn failure(&mut self, report: &Report, cause: &Cause<'_>, lines: usize) {
        let verdict = cause.first;
        let (case, clause) = (&verdict.case, verdict.case.clause());
        self.line("");
        self.marked(verdict.status(), &format!("{}: {}", case.name, case.title));
        let level = match case.level() {
            Level::Must => String::new(),
            level @ (Level::Should | Level::May) => format!(" ({level})"),
        };
        let mark = clause.provenance().map(|it| format!(" ({})", it.word()));
        let (id, mark) = (clause.id, mark.unwrap_or_default());
        self.line(format!("  {id}{level}{mark}  {}", clause.text));
        match &verdict.result {
            Ok(()) => {}
            Err(Stop::Fail { expected, came }) => {
                if let Some(wrong) = &verdict.case.wrong {
                    self.line(format!("  likely    {wrong}"));
                }
                self.line(format!("  expected  {}", shortened(expected)));
                self.line(format!("  came      {}", shortened(came)));
            }
            Err(Stop::Skip(why) | Stop::Inconclusive(why)) => {
                self.line(format!("  unclear   {}", shortened(why)));
            }
        }
        self.line(format!("  effect    {}", verdict.effect()));
        self.transcript(verdict, lines);
        if let Some(habit) = library::habit_behind(verdict) {
            let habit = &habit.text;
            self.line(format!("  Is it your WebSocket library? {habit}."));
            self.line(format!("  See {}.", library::WHERE));
        }
        if !cause.others.is_empty() {
            let clauses = tally(cause.others.iter().map(|it| it.case.clause_id())).into_iter();
            let clauses = clauses.map(|(clause, count)| format!("{clause} ({count})"));
            let (count, clauses) = (cause.others.len(), clauses.collect::<Vec<_>>().join(", "));
            self.line(format!("  in the same way {count} more: {clauses}"));
        }
        self.line(format!("  again: {}", report.command_for(case)));
    }

    /// What was sent and what came: so many lines, without the middle if there are more. Upgrades are left out then, if the
    /// case is not about HTTP.
    fn transcript(&mut self, verdict: &Verdict, most: usize) {
        let is_about_http = verdict.case.name.starts_with(['T', 'X', 'Q']);
        let has_upgrades = is_about_http || most == usize::MAX;
        let is_told = |line: &&Line| has_upgrades || !is_of_upgrade(line);
        let lines: Vec<_> = verdict.transcript.iter().filter(is_told).collect();
        if lines.is_empty() {
            return;
        }
        self.line("  seconds   who      > sent by the tester, < received");
        // The end says more than the beginning.
        let (begin, end) = match lines.len() <= most {
            true => (lines.len(), lines.len()),
            false => (most / 3, lines.len() - (most - most / 3)),
        };
        for line in &lines[..begin] {
            self.line(format!("  {line}"));
        }
        if begin < end {
            self.line(format!("            … {} lines", end - begin));
        }
        for line in &lines[end..] {
            self.line(format!("  {line}"));
        }
    }
}

/// The causes to tell, and the others: the first ones, each of another clause, unless all are told.
fn first_of_clauses(causes: Vec<Cause<'_>>, tells_all: bool) -> (Vec<Cause<'_>>, Vec<Cause<'_>>) {
    if tells_all {
        return (causes, Vec::new());
    }
    let (mut first, mut rest) = (Vec::<Cause<'_>>::new(), Vec::new());
    for cause in causes {
        let clause = cause.first.case.clause_id();
        let is_told = first.iter().any(|it| it.first.case.clause_id() == clause);
        match first.len() < CAUSES && !is_told {
            true => first.push(cause),
            false => rest.push(cause),
        }
    }
    (first, rest)
}

/// A text without its middle, if it is very long.
pub(super) fn shortened(text: &str) -> String {
    const MOST: usize = 300;
    const END: usize = 60;
    let count = text.chars().count();
    if count <= MOST {
        return text.to_owned();
    }
    let begin: String = text.chars().take(MOST - END).collect();
    let end: String = text.chars().skip(count - END).collect();
    format!("{begin} … {end}")
}

/// Whether it only tells that a session was opened.
fn is_of_upgrade(line: &Line) -> bool {
    match line.way {
        Way::Sent => line.what.starts_with("GET ") && line.what.contains("Sec-WebSocket-Key"),
        Way::Came => line.what.starts_with("101; "),
        Way::Note => false,
    }
}
