//! The report for a terminal.

mod basics;
mod summary;
mod walk;

use std::io::{self, Write};

use super::{Found, Report, Status, count, counted, tally};
use crate::case::{Stop, Verdict};
use crate::clause::Level;
use crate::runner::TOO_LONG;

pub use basics::{write_basics, write_why_only_basics};
pub use summary::write_failure;
pub use walk::{write_step, write_stop};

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

    fn is_verbose(self) -> bool {
        self.detail == Detail::Everything
    }
}

/// How many lines of a transcript are told of a case that is told alone.
const LINES_ALONE: usize = 30;

/// The sign of a status.
fn sign(status: Status) -> &'static str {
    match status {
        Status::Pass => "✓",
        Status::Fail => "✗",
        Status::Inconclusive => "?",
        Status::Skip => "–",
    }
}

/// Writes the report.
///
/// # Errors
/// It cannot be written.
pub fn write(report: &Report, style: Style, out: &mut impl Write) -> io::Result<()> {
    match style.detail {
        Detail::Sections => summary::write_sections(report, style, out)?,
        Detail::Clauses | Detail::Everything => write_clauses(report, style, out)?,
    }
    if !style.is_verbose() {
        summary::write_causes(report, style, out)?;
    }
    write_end(report, style, out)
}

/// A line for each clause, and each case if everything is to be told.
fn write_clauses(report: &Report, style: Style, out: &mut impl Write) -> io::Result<()> {
    let clauses = report.clauses();
    for section in clauses.chunk_by(|one, next| one.clause.section == next.clause.section) {
        writeln!(out, "\n{}", section[0].clause.section)?;
        let is_skipped = |found: &Found<'_>| found.status == Some(Status::Skip);
        if section.iter().all(is_skipped) && !style.is_verbose() {
            writeln!(out, "  {} not tried", style.sign(Status::Skip))?;
            continue;
        }
        for found in section {
            write_found(report, found, style, out)?;
        }
    }
    Ok(())
}

/// One line for a clause, and what there is to be told of its cases.
fn write_found(
    report: &Report,
    found: &Found<'_>,
    style: Style,
    out: &mut impl Write,
) -> io::Result<()> {
    let Some(status) = found.status else {
        return Ok(());
    };
    let of = |status| count(found.verdicts.iter().copied(), status);
    let count = found.verdicts.len();
    let tried = count - of(Status::Skip);
    let mut told = match (status, tried) {
        (Status::Skip, _) => "not tried".to_owned(),
        (Status::Pass, 1) if count == 1 => found.verdicts[0].case.title.clone(),
        (Status::Pass, _) => counted(tried, "case"),
        (Status::Fail | Status::Inconclusive, _) => {
            format!("{} of {tried} passed", of(Status::Pass))
        }
    };
    if tried > 0 && tried < count {
        told.push_str(&format!(", {} not tried", count - tried));
    }
    let (id, level) = (found.clause.id, found.clause.level);
    writeln!(out, "  {} {id:<6} {level:<6} {told}", style.sign(status))?;
    if style.is_verbose() {
        for verdict in &found.verdicts {
            write_verdict(report, verdict, style, out)?;
        }
    }
    Ok(())
}

/// Writes one verdict with what led to it.
fn write_verdict(
    report: &Report,
    verdict: &Verdict,
    style: Style,
    out: &mut impl Write,
) -> io::Result<()> {
    let status = verdict.status();
    let case = &verdict.case;
    writeln!(
        out,
        "      {} {}: {}",
        style.sign(status),
        case.name,
        case.title
    )?;
    match &verdict.result {
        Ok(()) => {}
        Err(Stop::Fail { expected, came }) => {
            if let Some(wrong) = &verdict.case.wrong {
                writeln!(out, "          wrong     {wrong}")?;
            }
            writeln!(out, "          expected  {expected}")?;
            writeln!(out, "          came      {came}")?;
        }
        Err(Stop::Skip(why)) => return writeln!(out, "          skipped: {why}"),
        Err(Stop::Inconclusive(why)) => writeln!(out, "          inconclusive: {why}")?,
    }
    for line in &verdict.transcript {
        writeln!(out, "          {line}")?;
    }
    writeln!(out, "          again: {}", report.command_for(case))
}

/// The counts, and the verdict on all.
///
/// # Errors
/// It cannot be written.
pub fn write_end(report: &Report, style: Style, out: &mut impl Write) -> io::Result<()> {
    writeln!(out)?;
    for level in Level::ALL {
        let parts = Status::ALL.map(|status| (status, report.count(level, status)));
        if parts.iter().all(|(_, count)| *count == 0) {
            continue;
        }
        write!(out, "{level:<7}")?;
        for (status, count) in parts {
            let text = format!("{count} {}", status.word());
            let shown = if count == 0 && status != Status::Pass {
                Status::Skip
            } else {
                status
            };
            write!(out, "  {}", style.paint(shown, &text))?;
        }
        writeln!(out)?;
    }
    let seconds = report.took.as_secs_f32();
    let clauses = counted(report.clauses().len(), "clause");
    let cases = counted(report.verdicts.len(), "case");
    let subject = &report.subject;
    writeln!(out, "{cases} about {clauses} in {seconds:.1} s: {subject}")?;
    write_left_out(&report.verdicts, "", style, out)?;
    if style.is_verbose() {
        write_wrong(report, style, out)?;
    }
    write_outcome(report, style, out)
}

fn write_outcome(report: &Report, style: Style, out: &mut impl Write) -> io::Result<()> {
    writeln!(out)?;
    for (status, line) in report.outcome() {
        writeln!(out, "{} {}", style.sign(status), style.paint(status, &line))?;
    }
    Ok(())
}

/// What was not tried, and why.
fn write_left_out(
    verdicts: &[Verdict],
    indent: &str,
    style: Style,
    out: &mut impl Write,
) -> io::Result<()> {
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
        writeln!(out, "{}", style.paint(Status::Skip, &told))?;
    }
    Ok(())
}

/// The names of what has not passed, once more: they stand far above.
fn write_wrong(report: &Report, style: Style, out: &mut impl Write) -> io::Result<()> {
    for status in [Status::Inconclusive, Status::Fail] {
        let verdicts = report.verdicts.iter();
        for verdict in verdicts.filter(|verdict| verdict.status() == status) {
            let level = verdict.case.clause().level;
            let told = format!("{} {} ({level})", sign(status), verdict.case.name);
            writeln!(out, "{}", style.paint(status, &told))?;
        }
    }
    Ok(())
}
