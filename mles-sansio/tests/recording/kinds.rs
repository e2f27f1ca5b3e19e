//! Tells which kinds of inputs and outputs a set of runs has not reached.

use std::collections::BTreeSet;
use std::fmt::Debug;

use mles_sansio::publish::Rejection;
use mles_sansio::{Input, Output, history, push};

use super::Step;

/// Every kind of input, and the outputs of the optional features.
const REQUIRED: [&str; 39] = [
    "Event",
    "Restore",
    "SetRules",
    "Identify",
    "Publish",
    "Enable",
    "Enable with subscriptions",
    "Delivered",
    "Gone",
    "Store",
    "Store with sent",
    "Restore with sent",
    "Broadcast of a published message",
    "Notify of a published message",
    "Identified",
    "Identified Denied",
    "Published",
    "Published Denied",
    "Published ShuttingDown",
    "admitted",
    "refused NoKey",
    "refused Expired",
    "refused NameTaken",
    "refused OtherName",
    "refused OtherChannel",
    "revoked Expired",
    "revoked ReadOnly",
    "revoked WriteOnly",
    "revoked Withdrawn",
    "Subscribed",
    "Renewed",
    "Expiring",
    "Dormant",
    "Resumed",
    "Ended Gone",
    "Ended TurnedOff",
    "Notify",
    "Notify with rules",
    "UnknownService",
];

/// The required kinds that none of the runs contains.
pub(crate) fn unreached(runs: impl Iterator<Item = Vec<Step>>) -> Vec<&'static str> {
    let reached = reached(runs);
    let required = REQUIRED.into_iter();
    required.filter(|it| !reached.contains(*it)).collect()
}

/// The kinds of all inputs and outputs of the runs.
pub(crate) fn reached(runs: impl Iterator<Item = Vec<Step>>) -> BTreeSet<String> {
    let mut reached = BTreeSet::new();
    for steps in runs {
        let mut has_rules = false;
        for Step { input, outputs, .. } in &steps {
            has_rules |= matches!(input, Input::SetRules(_));
            reached.insert(input_kind(input));
            for kind in outputs.iter().map(output_kind) {
                if matches!(input, Input::Publish { .. }) {
                    reached.insert(format!("{kind} of a published message"));
                }
                reached.extend(has_rules.then(|| format!("{kind} with rules")));
                reached.insert(kind);
            }
        }
    }
    reached
}

fn input_kind(input: &Input) -> String {
    if matches!(input, Input::Push(push::Input::Enable { stored, .. }) if !stored.is_empty()) {
        "Enable with subscriptions".into()
    } else if matches!(input, Input::Restore { record, .. } if record.sent.is_some()) {
        "Restore with sent".into()
    } else if let Input::History(input) = input {
        format!("history {}", variant(input))
    } else if let Input::Control(input) = input {
        format!("control {}", variant(input))
    } else if let Input::Push(input) = input {
        variant(input)
    } else {
        variant(input)
    }
}

fn output_kind(output: &Output) -> String {
    let rejected = |why: &Rejection| format!("{} {}", variant(output), variant(why));
    if let Output::Identified(Err(why)) | Output::Published(Err(why)) = output {
        rejected(why)
    } else if matches!(output, Output::Store { record, .. } if record.sent.is_some()) {
        "Store with sent".into()
    } else if let Output::Admitted { .. } = output {
        "admitted".into()
    } else if let Output::Close {
        why: mles_sansio::CloseReason::Denied(refusal),
        ..
    } = output
    {
        let what = if refusal.was_member {
            "revoked"
        } else {
            "refused"
        };
        format!("{what} {:?}", refusal.denial)
    } else if let Output::Push(push::Output::Ended(_, cause)) = output {
        format!("Ended {cause:?}")
    } else if let Output::History(history::Output::Answer(Err(why))) = output {
        format!("history Answer {}", variant(why))
    } else if let Output::History(output) = output {
        format!("history {}", variant(output))
    } else if let Output::Control(output) = output {
        format!("control {}", variant(output))
    } else if let Output::Push(output) = output {
        variant(output)
    } else {
        variant(output)
    }
}

/// The name of an enum's variant.
fn variant(value: &impl Debug) -> String {
    let text = format!("{value:?}");
    text.chars().take_while(char::is_ascii_alphabetic).collect()
}
