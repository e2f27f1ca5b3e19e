//! Asks the operator before a change that cannot be undone.

use std::io::{self, BufRead, IsTerminal, Read, Write};

/// The bytes of an answer that are read.
const ANSWER_MAX: u64 = 4096;

/// An error says why there is no confirmation.
pub(crate) fn confirm(question: &str) -> Result<(), &'static str> {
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
