//! Describes the first difference between a port and the reference.

use clap::ValueEnum as _;
use serde_json::Value;

use super::comparison::Mismatch;
use super::{Options, clauses};
use crate::clause::{self, Clause};

/// How many earlier events the report shows.
const CONTEXT: usize = 5;

/// How many actions it shows on each side of the first difference.
const ACTIONS_AROUND: usize = 4;

/// Limit on a line of the report, in characters.
const LINE_MAX: usize = 400;

#[derive(Debug)]
pub(super) struct Difference {
    /// The run, up to the line whose answers differ.
    pub(super) inputs: Vec<String>,
    pub(super) mismatch: Mismatch,
    /// The end of the port's standard error.
    pub(super) errors: Vec<String>,
}

impl Difference {
    pub(super) fn report(&self, options: &Options, port: &str, seed: u64) -> String {
        let line = self.inputs.len();
        let place = format!("at line {line} of the run with seed {seed}");
        let mut sections = vec![
            match &self.mismatch {
                Mismatch::Actions { .. } => format!("The port differs from the reference {place}."),
                Mismatch::Failure { problem, .. } => {
                    format!("The port {problem}\nThat happened {place}.")
                }
            },
            section(
                "Input (the settings, and the last events):",
                self.last_inputs(),
            ),
        ];
        match &self.mismatch {
            Mismatch::Actions {
                connection,
                expected,
                actual,
                index,
            } => {
                let connection = printable(connection);
                for (who, all) in [("reference", expected), ("port", actual)] {
                    let title = format!("Actions of the {who} for {connection}:");
                    sections.push(section(&title, actions(all, Some(*index))));
                }
                sections.extend(self.clauses([expected.get(*index), actual.get(*index)]));
            }
            Mismatch::Failure { expected, .. } => {
                sections.push(section(
                    "Actions of the reference:",
                    actions(expected, None),
                ));
                sections.extend(self.clauses([expected.first(), None]));
            }
        }
        if !self.errors.is_empty() {
            sections.push(section(
                "The end of the port's standard error:",
                self.errors.clone(),
            ));
        }
        sections.push(section(
            "To repeat this run:",
            commands(options, port, seed, line - 1),
        ));
        sections.join("\n\n")
    }

    fn clauses(&self, actions: [Option<&Value>; 2]) -> Option<String> {
        let ids = clauses::of_difference(&self.inputs, actions);
        let line = |clause: &Clause| format!("{:<6} {}", clause.id, printable(&clause.text));
        let lines = Vec::from_iter(ids.into_iter().filter_map(clause::find).map(line));
        (!lines.is_empty()).then(|| section("The clauses that govern these actions:", lines))
    }

    fn last_inputs(&self) -> Vec<String> {
        let (last, earlier) = (self.inputs.len() - 1, &self.inputs[..self.inputs.len() - 1]);
        let restart = earlier
            .iter()
            .rposition(|it| it.starts_with("{\"restarts\""));
        let settings = restart.unwrap_or(0);
        let events = last.saturating_sub(CONTEXT).max(settings + 1)..=last;
        let numbered =
            |index: usize| format!("{:>5}  {}", index + 1, printable(&self.inputs[index]));
        Vec::from_iter([settings].into_iter().chain(events).map(numbered))
    }
}

fn section(title: &str, lines: Vec<String>) -> String {
    format!("{title}\n  {}", lines.join("\n  "))
}

/// The actions around the first difference, which `>` marks.
fn actions(all: &[Value], marked: Option<usize>) -> Vec<String> {
    let middle = marked.unwrap_or(0);
    let shown = middle.saturating_sub(ACTIONS_AROUND)..all.len().min(middle + ACTIONS_AROUND + 1);
    let mut lines =
        Vec::from_iter((shown.start > 0).then(|| format!("  ({} earlier)", shown.start)));
    for index in shown.clone() {
        let mark = if Some(index) == marked { '>' } else { ' ' };
        lines.push(format!("{mark} {}", printable(&all[index].to_string())));
    }
    if shown.end < all.len() {
        lines.push(format!("  ({} more)", all.len() - shown.end));
    } else if middle == all.len() {
        lines.push(
            if all.is_empty() {
                "> (none)"
            } else {
                "> (no more)"
            }
            .to_owned(),
        );
    }
    lines
}

fn commands(options: &Options, port: &str, seed: u64, steps: usize) -> Vec<String> {
    let features = options.with.iter().filter_map(|it| it.to_possible_value());
    let with = String::from_iter(features.map(|it| format!(" --with {}", it.get_name())));
    let oracle = options
        .oracle
        .iter()
        .map(|it| quoted(&it.to_string_lossy()));
    let oracle = String::from_iter(oracle.map(|file| format!(" --oracle {file}")));
    let (port, run) = (quoted(port), format!("--steps {steps}{with}"));
    vec![
        format!("mles-conformance --compare {port} --seed {seed} --runs 1 {run}{oracle}"),
        format!("mles-conformance --generate {seed} {run} > run.jsonl"),
    ]
}

fn quoted(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// Text of another program, shortened, and without characters that control a terminal.
pub(super) fn printable(text: &str) -> String {
    let mut shown = String::new();
    for letter in text.chars().take(LINE_MAX) {
        match letter {
            '"' | '\'' | '\\' => shown.push(letter),
            _ => shown.extend(letter.escape_debug()),
        }
    }
    shown.extend(text.chars().nth(LINE_MAX).map(|_| '…'));
    shown
}
