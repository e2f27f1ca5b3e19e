//! A search prints its row of the table in `README.md`. `table.sh` collects the rows.

use crate::bounds::{Bounds, Networks, Restart, Timeout};

pub(crate) fn row(name: &str, bounds: &Bounds, states: usize) -> String {
    let events = bounds.events;
    let properties = list(&[
        (true, "tree"),
        (bounds.has_members(), "delivery"),
        (events.deletion, "deletion"),
        (bounds.has_archives, "repair"),
    ]);
    let count = bounds.networks.lists().len();
    let networks = match bounds.networks {
        Networks::One(lists) => format!("`{lists:?}`"),
        Networks::All { nodes, peers } => format!("all {count} of {nodes} nodes, peers ≤ {peers}"),
        Networks::Three => format!("all {count} of 3 nodes"),
        Networks::ThreeConnected => format!("all {count} connected of 3 nodes"),
        Networks::Backbones { nodes, databases } => {
            format!("all {count} of {nodes} nodes, peers ≤ 2, databases ≤ {databases}")
        }
    };
    let messages = list(&[(
        bounds.has_members(),
        &format!("{}, window {}", events.messages, bounds.window),
    )]);
    let others = list(&[
        (events.joins > 0, &format!("joins ≤ {}", events.joins)),
        (events.cut, "cut"),
        (events.timeout == Some(Timeout::History), "history timeout"),
        (events.timeout == Some(Timeout::Answer), "answer timeout"),
        (events.timeout == Some(Timeout::Silence), "silence"),
        (events.restart == Some(Restart::WithoutStore), "restart"),
        (
            events.restart == Some(Restart::WithStore),
            "restart with store",
        ),
        (events.restart == Some(Restart::Crash), "crash"),
        (events.restart == Some(Restart::Damage), "damage"),
        (events.deletion, "deletion"),
        (bounds.has_slow_writes, "slow writes"),
    ]);
    let early = events
        .early_timers
        .map_or("any".into(), |count| count.to_string());
    format!("| `{name}` | {properties} | {networks} | {messages} | {others} | {early} | {states} |")
}

fn list(items: &[(bool, &str)]) -> String {
    let present = Vec::from_iter(
        items
            .iter()
            .filter(|(applies, _)| *applies)
            .map(|(_, item)| *item),
    );
    if present.is_empty() {
        "–".into()
    } else {
        present.join(", ")
    }
}
