//! `mles-oracle`: reads events from standard input, and prints the actions of the core.

use std::io::{self, BufRead, ErrorKind, Read as _, Write};
use std::process::ExitCode;

use clap::Parser;
use mles_oracle::{Detail, Oracle};

/// Limit on an input line without its line feed, in bytes.
const LINE_MAX: u64 = 4 << 20;

/// Shows what the reference implementation of Mles does, without a network or a clock.
///
/// The first line of standard input is a JSON object with settings, such as {}. Each further line
/// is an event, such as {"opened":"A"}. For each line, the program prints a JSON array of actions.
/// The format is described in spec/oracle.md.
///
/// To get a random run: mles-conformance --generate 1 | mles-oracle
///
/// Exit status: 0 if every line was answered, 2 after an error.
#[derive(Debug, Parser)]
#[command(name = "mles-oracle", version)]
struct Options {
    /// Also print what a port need not reproduce: close reasons, notices, groups and flow control
    #[arg(long)]
    all: bool,
}

#[expect(clippy::print_stderr, reason = "it is an error")]
fn main() -> ExitCode {
    let detail = match Options::parse().all {
        true => Detail::All,
        false => Detail::Required,
    };
    match answer_lines(Oracle::new(detail), io::stdin().lock(), io::stdout().lock()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("mles-oracle: {error}");
            ExitCode::from(2)
        }
    }
}

fn answer_lines(
    mut oracle: Oracle,
    mut input: impl BufRead,
    mut output: impl Write,
) -> Result<(), String> {
    for number in 1_u64.. {
        let at_line = |error: String| format!("line {number}: {error}");
        let Some(line) = read_line(&mut input).map_err(at_line)? else {
            break;
        };
        let answer = oracle.answer(&line).map_err(at_line)?;
        match writeln!(output, "{answer}").and_then(|()| output.flush()) {
            Ok(()) => {}
            // The reader needs no more, as with `head`.
            Err(error) if error.kind() == ErrorKind::BrokenPipe => break,
            Err(error) => return Err(at_line(format!("cannot write the answer: {error}"))),
        }
    }
    Ok(())
}

fn read_line(input: &mut impl BufRead) -> Result<Option<String>, String> {
    let mut line = Vec::new();
    let read = input.take(LINE_MAX + 1).read_until(b'\n', &mut line);
    if read.map_err(|error| format!("cannot be read: {error}"))? == 0 {
        return Ok(None);
    }
    line.pop_if(|last| *last == b'\n');
    if line.len() as u64 > LINE_MAX {
        return Err(format!("longer than {LINE_MAX} bytes"));
    }
    let line = String::from_utf8(line).map_err(|_| "not UTF-8".to_owned())?;
    Ok(Some(line))
}
