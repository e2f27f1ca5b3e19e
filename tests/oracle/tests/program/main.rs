//! Tests of `mles-oracle` by itself.
#![cfg(test)]

mod errors;
mod scripts;
mod traces;

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Command, Stdio};

use serde_json::Value;

const PROGRAM: &str = env!("CARGO_BIN_EXE_mles-oracle");

/// Passes the lines to the program, and returns its answers. It sends each line only when the
/// previous one is answered, as an interactive user does.
fn converse(options: &[&str], lines: &[String]) -> Vec<Vec<Value>> {
    let mut command = Command::new(PROGRAM);
    command
        .args(options)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped());
    let mut child = command.spawn().unwrap();
    let mut input = child.stdin.take().unwrap();
    let mut output = BufReader::new(child.stdout.take().unwrap()).lines();
    let answers = Vec::from_iter(lines.iter().map(|line| {
        writeln!(input, "{line}").unwrap();
        let answer = output
            .next()
            .unwrap_or_else(|| panic!("no answer to {line}"));
        serde_json::from_str(&answer.unwrap()).unwrap()
    }));
    drop(input);
    assert!(output.next().is_none());
    assert!(child.wait().unwrap().success());
    answers
}
