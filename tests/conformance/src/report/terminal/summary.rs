//! The summary: a line for each section, and the first causes of failures.

use std::io::{self, Write};

use super::{Detail, Style};
use crate::case::Stop;
use crate::clause::Level;
use crate::report::{Cause, Report, Status, library};
use crate::{Line, Verdict, Way};

/// How many causes are told with what was sent and what came.
const CAUSES: usize = 5;
/// How many lines of a transcript are told of each of several cases.
const LINES: usize = 12;
/// How long lines of names are, in characters.
const WIDTH: usize = 100;

/// A line with counts for each section.
pub(super) fn write_sections(
    report: &Report,
    style: Style,
    out: &mut impl Write,
) -> io::Result<()> {
    let sections = report.sections();
    for document in sections.chunk_by(|one, next| one.document == next.document) {
        let tried: Vec<_> = document
            .iter()
            .filter(|section| section.is_tried())
            .collect();
        if tried.is_empty() {
            continue;
        }
        let wide = tried
            .iter()
            .map(|section| section.title.chars().count())
            .max();
        let wide = wide.unwrap_or(0).max(34);
        let title = format!("spec/{}", document[0].document);
        let heads = ["pass", "fail", "unclear", "not tried"].map(|head| format!("{head:>10}"));
        writeln!(out, "\n{title:<wide$}  {}", heads.concat())?;
        for section in tried {
            let counts = Status::ALL.map(|status| match section.count(status) {
                0 => style.paint(Status::Skip, &format!("{:>10}", "–")),
                count => style.paint(status, &format!("{count:>10}")),
            });
            writeln!(out, "{:<wide$}  {}", section.title, counts.concat())?;
        }
    }
    Ok(())
}

/// The first causes of failures with all that there is to tell, the others by name.
pub(super) fn write_causes(report: &Report, style: Style, out: &mut impl Write) -> io::Result<()> {
    let failed = report.causes(Status::Fail);
    let mut unclear = report.causes(Status::Inconclusive);
    let count =
        |causes: &[Cause<'_>]| -> usize { causes.iter().map(|cause| 1 + cause.others.len()).sum() };
    let (cases, ways) = (count(&failed), failed.len());
    // Who has chosen cases wants to know all of them.
    let tells_all = style.detail != Detail::Sections;
    let (told, rest) = first_of_clauses(failed, tells_all);
    if !rest.is_empty() {
        let first = told.len();
        writeln!(
            out,
            "\n{cases} cases fail, in {ways} different ways. The first {first}, in the order in which one builds a server:"
        )?;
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
    let lines = match told.len() + told_unclear.len() {
        1 => usize::MAX,
        _ => LINES,
    };
    for cause in told.iter().chain(&told_unclear) {
        writeln!(out)?;
        write_failure(report, cause, lines, style, out)?;
    }
    write_names("Also failed", &rest, out)?;
    let title = "Unclear, mostly because something else fails";
    write_names(title, &rest_unclear, out)?;
    if !rest.is_empty() || !rest_unclear.is_empty() {
        let command = &report.command;
        writeln!(
            out,
            "\nAll of it as a page:        {command} --html report.html\n\
             One thing after the other:  {command} --first"
        )?;
    }
    Ok(())
}

/// The causes to tell, and the others: the first ones, each of another clause, unless all are told.
fn first_of_clauses(causes: Vec<Cause<'_>>, tells_all: bool) -> (Vec<Cause<'_>>, Vec<Cause<'_>>) {
    if tells_all {
        return (causes, Vec::new());
    }
    let (mut first, mut rest) = (Vec::<Cause<'_>>::new(), Vec::new());
    for cause in causes {
        let clause = cause.first.case.clause_id();
        let is_told = first
            .iter()
            .any(|told| told.first.case.clause_id() == clause);
        match first.len() < CAUSES && !is_told {
            true => first.push(cause),
            false => rest.push(cause),
        }
    }
    (first, rest)
}

/// The names of these causes, each with the number of cases that are like it.
fn write_names(title: &str, causes: &[Cause<'_>], out: &mut impl Write) -> io::Result<()> {
    if causes.is_empty() {
        return Ok(());
    }
    writeln!(out, "\n{title}:")?;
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
            writeln!(out, "{line}")?;
            line = String::from(" ");
        }
        line.push_str(&format!(" {name}"));
    }
    writeln!(out, "{line}")
}

/// Writes a case that has not passed: its clause, what was expected, what came, and so many lines of what led to it.
///
/// # Errors
/// It cannot be written.
pub fn write_failure(
    report: &Report,
    cause: &Cause<'_>,
    lines: usize,
    style: Style,
    out: &mut impl Write,
) -> io::Result<()> {
    let verdict = cause.first;
    let (case, clause) = (&verdict.case, verdict.case.clause());
    let status = verdict.status();
    let title = format!("{}: {}", case.name, case.title);
    writeln!(
        out,
        "{} {}",
        style.sign(status),
        style.paint(status, &title)
    )?;
    let level = match clause.level {
        Level::Must => String::new(),
        level @ (Level::Should | Level::May) => format!(" ({level})"),
    };
    writeln!(out, "  {}{level}  {}", clause.id, clause.text)?;
    match &verdict.result {
        Ok(()) => {}
        Err(Stop::Fail { expected, came }) => {
            if let Some(wrong) = &verdict.case.wrong {
                writeln!(out, "  wrong     {wrong}")?;
            }
            writeln!(out, "  expected  {}", shortened(expected))?;
            writeln!(out, "  came      {}", shortened(came))?;
        }
        Err(Stop::Skip(why) | Stop::Inconclusive(why)) => {
            writeln!(out, "  unclear   {}", shortened(why))?;
        }
    }
    write_transcript(verdict, lines, out)?;
    if let Some(habit) = library::habit_behind(verdict) {
        writeln!(
            out,
            "  Is it your WebSocket library? {}",
            sentence(&habit.text)
        )?;
        writeln!(out, "  See {}.", library::WHERE)?;
    }
    if !cause.others.is_empty() {
        let clauses = cause.clauses_of_others();
        let clauses = clauses
            .iter()
            .map(|(clause, count)| format!("{clause} ({count})"));
        let (count, clauses) = (cause.others.len(), clauses.collect::<Vec<_>>().join(", "));
        writeln!(out, "  in the same way {count} more: {clauses}")?;
    }
    writeln!(out, "  again: {}", report.command_for(case))
}

/// A habit of libraries as a sentence.
fn sentence(text: &str) -> String {
    match text.strip_prefix("it ") {
        Some(rest) => format!("Many a library {rest}."),
        None => format!("{text}."),
    }
}

/// A text without its middle, if it is very long.
fn shortened(text: &str) -> String {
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

/// What was sent and what came: so many lines, without the middle if there are more. Upgrades are left out then, if the
/// case is not about HTTP.
fn write_transcript(verdict: &Verdict, most: usize, out: &mut impl Write) -> io::Result<()> {
    let is_about_http = ["T", "X"]
        .iter()
        .any(|letter| verdict.case.name.starts_with(letter));
    let has_upgrades = is_about_http || most == usize::MAX;
    let lines = verdict.transcript.iter();
    let lines: Vec<_> = lines
        .filter(|line| has_upgrades || !is_of_upgrade(line))
        .collect();
    if lines.is_empty() {
        return Ok(());
    }
    writeln!(out, "  seconds   who      > sent by the tester, < received")?;
    // The end says more than the beginning.
    let (begin, end) = match lines.len() <= most {
        true => (lines.len(), lines.len()),
        false => (most / 3, lines.len() - (most - most / 3)),
    };
    for line in &lines[..begin] {
        writeln!(out, "  {line}")?;
    }
    if begin < end {
        writeln!(out, "            … {} lines", end - begin)?;
    }
    for line in &lines[end..] {
        writeln!(out, "  {line}")?;
    }
    Ok(())
}

/// Whether it only tells that a session was opened.
fn is_of_upgrade(line: &Line) -> bool {
    match line.way {
        Way::Sent => line.what.starts_with("GET ") && line.what.contains("Sec-WebSocket-Key"),
        Way::Came => line.what.starts_with("101; "),
        Way::Note => false,
    }
}
