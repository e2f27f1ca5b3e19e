//! One thing to do after the other (`--first`).

use std::io::{self, Write};

use super::{LINES_ALONE, Style, write_failure, write_left_out, write_outcome};
use crate::report::{Cause, Report, Status, count, counted};
use crate::{Case, Verdict, Walk};

/// Writes a line for a step that was walked.
///
/// # Errors
/// It cannot be written.
pub fn write_step(
    number: usize,
    title: &str,
    walk: &Walk,
    style: Style,
    out: &mut impl Write,
) -> io::Result<()> {
    let passed = count(&walk.verdicts, Status::Pass);
    let known = walk.verdicts.len() - passed - count(&walk.verdicts, Status::Skip);
    let (cases, failures) = (counted(passed, "case"), counted(known, "known failure"));
    let status = if passed > 0 {
        Status::Pass
    } else {
        Status::Skip
    };
    let (status, told) = match (walk.stopped, known) {
        (Some(nth), _) => (walk.verdicts[nth].status(), "here it stops".to_owned()),
        (None, 0) => (status, cases),
        (None, _) => (status, format!("{cases}, {failures}")),
    };
    writeln!(out, "{number:>2}. {} {title}: {told}", style.sign(status))?;
    write_left_out(&walk.verdicts, "      ", style, out)
}

/// Writes the first case that has not passed, and how to go on.
///
/// # Errors
/// It cannot be written.
pub fn write_stop(
    report: &Report,
    verdict: &Verdict,
    next: Option<&Case>,
    style: Style,
    out: &mut impl Write,
) -> io::Result<()> {
    let cause = Cause {
        first: verdict,
        others: Vec::new(),
    };
    writeln!(out)?;
    write_failure(report, &cause, LINES_ALONE, style, out)?;
    let (first, name) = (format!("{} --first", report.command), &verdict.case.name);
    writeln!(out, "\nOnce it passes:      {first}")?;
    if let Some(next) = next {
        writeln!(out, "Leave it for later:  {first}={}", next.name)?;
    }
    writeln!(out, "Leave it out:        {first} --except {name}")?;
    write_outcome(report, style, out)
}
