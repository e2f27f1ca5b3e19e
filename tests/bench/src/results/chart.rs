//! Results as an SVG with bars: a panel for each case, whose longest bar fills it.

use std::fmt::Write;

use super::table::short;
use super::{CaseResult, Results};

const WIDTH: f64 = 760.0;
/// Width of the servers' names.
const NAMES: f64 = 130.0;
/// Width of the longest bar; the rest is for its value.
const BARS: f64 = 460.0;
const LINE: f64 = 22.0;
const TITLE: f64 = 46.0;

/// Text and lines are readable on light and on dark pages.
pub(super) const STYLE: &str = "text{font:13px system-ui,sans-serif;fill:#24292f}.title{font-weight:600}.unit{fill:#57606a}\
    .bar{fill:#4c8dd6}.floor{fill:#8c959f}.spread{stroke:#24292f;stroke-width:1.5}\
    @media(prefers-color-scheme:dark){text{fill:#e6edf3}.unit{fill:#9da7b1}.spread{stroke:#e6edf3}}";

pub(crate) fn svg(results: &Results) -> String {
    let mut panels = String::new();
    let mut top = 0.0;
    for case in &results.cases {
        top += panel(&mut panels, case, top);
    }
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {top}\" width=\"{WIDTH}\" height=\"{top}\" \
         role=\"img\" aria-label=\"Benchmark results\">\n<style>{STYLE}</style>\n{panels}</svg>\n"
    )
}

/// Appends a panel, and returns its height.
fn panel(out: &mut String, case: &CaseResult, top: f64) -> f64 {
    let title = escape(&case.case.to_string());
    let _ = writeln!(
        out,
        "<text x=\"0\" y=\"{}\"><tspan class=\"title\">{title}</tspan><tspan class=\"unit\" dx=\"8\">{}</tspan></text>",
        top + 32.0,
        case.unit
    );
    let values = || {
        case.servers
            .iter()
            .filter_map(|server| Some((server, server.value?)))
    };
    let longest = values()
        .map(|(_, value)| value.largest)
        .fold(f64::MIN_POSITIVE, f64::max);
    let mut y = top + TITLE;
    for (server, value) in values() {
        let x = |value: f64| NAMES + (value / longest).max(0.0) * BARS;
        let (end, smallest, largest) = (x(value.median), x(value.smallest), x(value.largest));
        let class = if server.is_floor() { "floor" } else { "bar" };
        let ratio = match server.ratio.zip(case.case.reference()) {
            Some((ratio, reference)) if server.name != reference => {
                format!(" ({} × {reference})", short(ratio.median))
            }
            _ => String::new(),
        };
        let _ = writeln!(
            out,
            "<text x=\"{}\" y=\"{}\" text-anchor=\"end\">{}</text>\
             <rect class=\"{class}\" x=\"{NAMES}\" y=\"{y}\" width=\"{:.1}\" height=\"{}\"/>\
             <path class=\"spread\" d=\"M{smallest:.1} {middle}H{largest:.1}\"/>\
             <text x=\"{:.1}\" y=\"{}\">{}{ratio}</text>",
            NAMES - 8.0,
            y + 13.0,
            escape(&server.name),
            end - NAMES,
            LINE - 5.0,
            largest + 6.0,
            y + 13.0,
            short(value.median),
            middle = y + (LINE - 5.0) / 2.0,
        );
        y += LINE;
    }
    y - top
}

pub(super) fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;")
}
