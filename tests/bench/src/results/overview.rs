//! All cases in one table, and in one small chart.

use std::fmt::Write;

use super::chart::{STYLE, escape};
use super::table::{short, spread};
use super::{CaseResult, Results, ServerResult};
use crate::servers::{CONFIRMING, FORWARDING};

/// Two bars of the chart: one of our servers, and the best of the others that promise as much.
struct Comparison {
    ours: &'static str,
    label: &'static str,
    others: &'static [&'static str],
}

const COMPARISONS: [Comparison; 2] = [
    Comparison {
        ours: "mles",
        label: "mles, defaults",
        others: &FORWARDING,
    },
    Comparison {
        ours: "mles-all",
        label: "mles, everything on",
        others: &CONFIRMING,
    },
];

const WIDTH: usize = 880;
/// Width of the workloads' names, and of the longer bar.
const NAMES: usize = 390;
const BARS: f64 = 300.0;
/// Height of a bar with its margin, and of the space between two workloads.
const LINE: usize = 18;
const GAP: usize = 10;

/// A row for each case, and a column for each server. A cell has the ratio to the case's reference, or else the value.
pub(crate) fn markdown(results: &Results) -> String {
    let mut names: Vec<&str> = Vec::new();
    for case in &results.cases {
        let others = case.servers.iter().map(|it| &*it.name);
        for name in others.filter(|it| Some(*it) != case.case.reference()) {
            names.extend((!names.contains(&name)).then_some(name));
        }
    }
    let (columns, rule) = (names.join(" | "), "---|".repeat(names.len()));
    let mut out = format!("| workload | unit | {columns} |\n|---|---|{rule}\n");
    for case in &results.cases {
        let reference = case.case.reference().and_then(|name| case.server(name));
        let unit = match reference.and_then(|it| Some((&it.name, it.value?))) {
            Some((name, value)) => format!("× {name}: {} {}", short(value.median), case.unit),
            None => case.unit.to_owned(),
        };
        let cell = |name: &&str| spread(case.server(name).and_then(|it| it.ratio.or(it.value)));
        let cells = Vec::from_iter(names.iter().map(cell)).join(" | ");
        let _ = writeln!(out, "| {} | {unit} | {cells} |", case.case);
    }
    out
}

/// The bars of all [`COMPARISONS`] that were measured, on one scale for each case.
pub(crate) fn svg(results: &Results) -> String {
    let (mut rows, mut top) = (String::new(), 8);
    for case in &results.cases {
        let pairs = COMPARISONS
            .iter()
            .filter_map(|comparison| case.rivals(comparison));
        let bars: Vec<_> = pairs.flatten().collect();
        let Some(longest) = bars.iter().map(|(_, value)| *value).reduce(f64::max) else {
            continue;
        };
        let (title, unit) = (escape(&case.case.to_string()), case.unit);
        let (first, second) = (top + 13, top + 31);
        let _ = write!(
            rows,
            r#"<text class="title" y="{first}">{title}</text><text class="unit" y="{second}">{unit}</text>"#
        );
        for ((name, value), class) in bars.into_iter().zip(["bar", "floor"].iter().cycle()) {
            let width = (value / longest * BARS).max(1.0);
            let (x, baseline, value) = (NAMES as f64 + width + 6.0, top + 13, short(value));
            let _ = writeln!(
                rows,
                r#"<rect class="{class}" x="{NAMES}" y="{top}" width="{width:.1}" height="16"/><text x="{x:.1}" y="{baseline}">{value} {}</text>"#,
                escape(name)
            );
            top += LINE;
        }
        top += GAP;
    }
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {top}\" width=\"{WIDTH}\" height=\"{top}\" \
         role=\"img\" aria-label=\"Mles compared with the best other server\">\n<style>{STYLE}</style>\n{rows}</svg>\n"
    )
}

impl CaseResult {
    fn server(&self, name: &str) -> Option<&ServerResult> {
        self.servers.iter().find(|it| it.name == name)
    }

    /// The labels and medians of our server and of the best other one.
    fn rivals(&self, comparison: &Comparison) -> Option<[(&str, f64); 2]> {
        let is_other = |server: &&ServerResult| comparison.others.contains(&&*server.name);
        let others = self.servers.iter().filter(is_other);
        let others = others.filter_map(|it| Some((&*it.name, it.value?.median)));
        let best = others.min_by(|a, b| a.1.total_cmp(&b.1))?;
        let ours = self.server(comparison.ours)?.value?.median;
        Some([(comparison.label, ours), best])
    }
}
