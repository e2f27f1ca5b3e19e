//! What works at all, in plain words.

use std::io::{self, Write};

use super::{LINES_ALONE, Style, write_failure, write_outcome};
use crate::report::{Report, Status, count};

/// Writes a line for each of the basics, and what those have come to that do not work. Gives whether all work that were
/// tried, known failures aside.
///
/// # Errors
/// It cannot be written.
pub fn write_basics(report: &Report, style: Style, out: &mut impl Write) -> io::Result<bool> {
    let found = report.basics();
    let verdicts = || found.iter().map(|(_, verdict)| *verdict);
    let mut topics: Vec<_> = found.iter().map(|(basic, _)| basic.topic).collect();
    topics.dedup();
    let tried = found.len() - count(verdicts(), Status::Skip);
    let right = count(verdicts(), Status::Pass);
    writeln!(out, "Basics: {}: {right} of {tried}", topics.join(", "))?;
    for (basic, verdict) in &found {
        let status = verdict.status();
        let told = match status {
            Status::Pass => basic.works.to_owned(),
            Status::Fail => format!("{} ({})", basic.broken, verdict.case.clause_id()),
            Status::Inconclusive => format!("not yet: {}", basic.works),
            Status::Skip => format!("not tried: {}", basic.works),
        };
        writeln!(out, "  {} {:<8} {told}", style.sign(status), basic.topic)?;
    }
    Ok(verdicts().all(|it| it.status() <= Status::Pass || report.known.excuses(it)))
}

/// Writes why the run ends with the basics, and what to do next.
///
/// # Errors
/// It cannot be written.
pub fn write_why_only_basics(
    report: &Report,
    style: Style,
    out: &mut impl Write,
) -> io::Result<()> {
    // What comes first is often the cause of the others.
    if let Some(cause) = [Status::Fail, Status::Inconclusive]
        .into_iter()
        .find_map(|status| report.causes(status).into_iter().next())
    {
        writeln!(out)?;
        write_failure(report, &cause, LINES_ALONE, style, out)?;
    }
    writeln!(
        out,
        "\nStopped here: most other cases would fail for the same reasons.\n  \
         all cases nevertheless:             {0} --keep-going\n  \
         one thing to do after the other:    {0} --first",
        report.command
    )?;
    write_outcome(report, style, out)
}
