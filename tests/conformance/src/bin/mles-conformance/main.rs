//! `mles-conformance`: judges an implementation of Mles over the network.

mod files;
mod job;
mod options;
mod progress;
mod selection;
mod started;

use std::io::{self, ErrorKind, Write as _};
use std::process::ExitCode;

use clap::Parser as _;
use mles_conformance::report::why_unjudged;
use mles_conformance::{cases, clause};

use job::Job;
use options::Options;

fn main() -> ExitCode {
    let options = Options::parse();
    let code = if options.list {
        list(&options).map(|()| 0)
    } else if options.random.is_given() {
        options.random.execute(&mut io::stdout())
    } else if options.print_rules {
        print(&cases::rules_to_configure()).map(|()| 0)
    } else {
        judge(&options)
    };
    ExitCode::from(status(code))
}

/// The exit status for a result. An error is printed.
fn status(result: Result<u8, String>) -> u8 {
    result.unwrap_or_else(|error| {
        // The terminal may be gone.
        let _ = writeln!(io::stderr(), "mles-conformance: {error}");
        2
    })
}

fn judge(options: &Options) -> Result<u8, String> {
    if options.has_unused_limits() {
        print(
            "note: --set is ignored here. A program that the tester starts must use the default limits.\n",
        )?;
    }
    options.files.discard_reports()?;
    Job::run(options)
}

fn list(options: &Options) -> Result<(), String> {
    let cases = options.chosen()?;
    let mut text = String::new();
    for clause in clause::all() {
        let of_it = Vec::from_iter(cases.iter().filter(|case| case.clause_id() == clause.id));
        let why = why_unjudged(clause.id);
        if of_it.is_empty() && (!options.only.is_empty() || why.is_none()) {
            continue;
        }
        let mark = clause.provenance().map(|it| format!("({}) ", it.word()));
        let (id, level, mark) = (clause.id, clause.level, mark.unwrap_or_default());
        text += &format!("{id:<6} {level:<6} {mark}{}\n", clause.text);
        for case in of_it {
            text += &format!("         {}: {}\n", case.name, case.title);
        }
        text.extend(why.map(|why| format!("         no case: {why}\n")));
    }
    print(&text)
}

/// Writes to the standard output. Whoever reads it may stop, as `head` does.
fn print(text: &str) -> Result<(), String> {
    let mut out = io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(error.to_string()),
        Ok(()) | Err(_) => Ok(()),
    }
}
