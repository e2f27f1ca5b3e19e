//! Results as Markdown.

use std::fmt::Write;

use super::{CaseResult, Results, ServerResult};
use crate::stats::Summary;

/// A number with three digits that count.
pub(super) fn short(value: f64) -> String {
    let decimals = match value.abs() {
        100.0.. => 0,
        10.0.. => 1,
        1.0.. => 2,
        _ => 3,
    };
    format!("{value:.decimals$}")
}

/// The median, and the smallest and largest value if there are several.
pub(super) fn spread(summary: Option<Summary>) -> String {
    match summary {
        None => "–".to_owned(),
        Some(all) if all.smallest == all.largest => short(all.median),
        Some(all) => {
            let (smallest, largest) = (short(all.smallest), short(all.largest));
            format!("{} ({smallest}–{largest})", short(all.median))
        }
    }
}

/// All results: for each case a table with a line for each server.
pub(crate) fn markdown(results: &Results) -> String {
    let mut out = String::new();
    let machine = &results.machine;
    let _ = writeln!(
        out,
        "Medians of {} rounds, with the smallest and the largest value. In a disturbed round, others took more than 2 % of \
         the CPU time. {}, Linux {}, key exchange {:?}.",
        results.rounds,
        machine.processor,
        machine.kernel,
        results.key_exchange.group()
    );
    for case in &results.cases {
        let _ = write!(
            out,
            "\n**{}**\n\n| server | ratio | {} | per second | load generator's core | disturbed rounds |\n|---|---|---|---|---|---|\n",
            case.case, case.unit
        );
        for server in &case.servers {
            out += &line(server);
        }
        out += &notes(case);
    }
    out
}

fn line(server: &ServerResult) -> String {
    format!(
        "| {} | {} | {} | {} | {:.0} % | {} |\n",
        server.name,
        spread(server.ratio),
        spread(server.value),
        server
            .per_second
            .map_or("–".to_owned(), |all| format!("{:.0}", all.median)),
        server.generator_share.map_or(0.0, |all| all.median * 100.0),
        server.disturbed,
    )
}

/// What readers have to know about the figures of a case.
fn notes(case: &CaseResult) -> String {
    let mut out = String::new();
    let at_rest = case.servers.iter().filter_map(|server| {
        let megabytes = short(server.resident_at_rest?.median / 1e6);
        Some(format!("{} {megabytes} MB", server.name))
    });
    let at_rest: Vec<_> = at_rest.collect();
    if !at_rest.is_empty() {
        let _ = writeln!(out, "\nResident at rest: {}.", at_rest.join(", "));
    }
    for server in &case.servers {
        let name = &server.name;
        if let Some(error) = &server.error {
            let _ = writeln!(out, "\n{name} has failed: {error}.");
        }
        if server.generator_limits() {
            let _ = writeln!(
                out,
                "\n{name} could do more: the load generator's core was busy and the server's wasn't."
            );
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_three_digits() {
        let all = [0.0934, 1.046, 12.34, 4480.2].map(short);
        assert_eq!(all, ["0.093", "1.05", "12.3", "4480"]);
    }
}
