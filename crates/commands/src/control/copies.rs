//! The lines of `mles status` that say what a dead disk would cost.

use mles_server::replicas::status::{CopyStatus, CoverageStatus};

use super::output::counted;

/// Each line has a label and a text.
pub(super) fn lines(copy: &CopyStatus) -> Vec<(&'static str, String)> {
    let label = match &*copy.role {
        "replica" => "Replica",
        "upstream" => "Upstream",
        _ => "Peer",
    };
    let mut heading = copy.name.clone();
    if !copy.name.starts_with(&copy.address) {
        heading += &format!(" at {}", copy.address);
    }
    if !copy.is_linked {
        heading += &format!(", last seen {}", time(&copy.seen));
    }
    let Some((there, here)) = copy.there.as_ref().zip(copy.here.as_ref()) else {
        return vec![(label, format!("{heading}; unknown which messages it has"))];
    };
    vec![
        (label, heading),
        ("  its copy", coverage(there, "our", copy.is_linked)),
        ("  our copy", coverage(here, "its", copy.is_linked)),
    ]
}

fn coverage(coverage: &CoverageStatus, whose: &str, is_linked: bool) -> String {
    let Some(until) = &coverage.until else {
        return "not confirmed yet".to_owned();
    };
    let mut text = format!("has {whose} whole archive up to {}", time(until));
    if coverage.lacking > 0 {
        text += &format!(", except in {}", counted(coverage.lacking, "channel"));
    }
    if coverage.is_full {
        text += ", except what exceeds keep-bytes";
    }
    if coverage.backlog > 0 {
        text += &format!("; still copying {}", counted(coverage.backlog, "channel"));
    } else if is_linked {
        text += "; nothing left to copy";
    }
    text
}

/// An age would mislead if the two servers' clocks differ.
fn time(rfc_3339: &str) -> String {
    format!("{:.19} UTC", rfc_3339.replace('T', " "))
}
