//! Messages and questions for the user of a command.

use std::io::{self, BufRead, IsTerminal, Read, Write};
use std::process::ExitCode;

use mles_common::io::text::is_display_control;

/// The bytes of an answer that are read.
const ANSWER_MAX: u64 = 4096;

/// Asks before a change that cannot be undone. An error says why there is no confirmation.
pub fn confirm(question: &str) -> Result<(), &'static str> {
    let stdin = io::stdin().lock();
    if !stdin.is_terminal() {
        return Err("there is no terminal to ask for confirmation: add --yes");
    }
    let _ = write!(io::stderr(), "{question} [y/N] ");
    let mut answer = String::new();
    let read = stdin.take(ANSWER_MAX).read_line(&mut answer);
    match read.is_ok() && matches!(&*answer.trim().to_lowercase(), "y" | "yes") {
        true => Ok(()),
        false => Err("you did not confirm"),
    }
}

/// Prints a line to stderr. It may contain names and text from the server, so it is escaped.
pub fn say(line: &str) {
    let _ = writeln!(io::stderr(), "{}", one_line(line));
}

/// Prints the error of a command, if there is one.
pub fn exit_code(outcome: Result<ExitCode, String>) -> ExitCode {
    outcome.unwrap_or_else(|line| {
        say(&format!("error: {line}"));
        ExitCode::FAILURE
    })
}

/// Escapes control characters and direction marks, so that text from others cannot manipulate the terminal.
pub fn escape_controls(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    for c in text.chars() {
        match is_display_control(c) && !matches!(c, '\n' | '\t') {
            true => shown.extend(c.escape_unicode()),
            false => shown.push(c),
        }
    }
    shown
}

/// The same, on one line.
pub fn one_line(text: &str) -> String {
    escape_controls(text).replace('\n', "\\n")
}
