//! Checks the outputs that must come together in one step.

use mles_sansio::{CloseReason, Config, Input, Notice, Output, history};

use super::Step;

pub(super) fn check(step: &Step, config: &Config) {
    let count = |is_it: fn(&Output) -> bool| step.outputs.iter().filter(|it| is_it(it)).count();
    assert_eq!(
        count(|it| matches!(it, Output::Identified(_))),
        usize::from(matches!(step.input, Input::Identify { .. })),
        "one answer to each `Identify`"
    );
    assert_eq!(
        count(|it| matches!(it, Output::Published(_))),
        usize::from(matches!(step.input, Input::Publish { .. })),
        "one answer to each `Publish`"
    );
    let is_delete = matches!(step.input, Input::History(history::Input::Delete { .. }));
    assert_eq!(
        count(|it| matches!(it, Output::History(history::Output::Answer(_)))),
        usize::from(is_delete),
        "one answer to each `Delete`"
    );
    check_stored_first(step, config);
    check_refusals(&step.outputs);
}

/// An accepted message is stored once, before the answer. A rejected message is not stored.
fn check_stored_first(step: &Step, config: &Config) {
    let Input::Publish { caller, frame } = &step.input else {
        return;
    };
    let mut stored = Vec::new();
    let mut is_answered = false;
    for output in &step.outputs {
        if let Output::Store {
            channel, record, ..
        } = output
            && record.frame == *frame
        {
            assert!(!is_answered, "the answer comes after the `Store`");
            stored.push((channel, &record.uid, record.id(), record.ts));
        } else if let Output::Published(result) = output {
            let accepted = result.as_ref().ok().filter(|_| config.store_history);
            let expected = accepted.map(|it| (&caller.channel, &it.sender.uid, it.id, it.ts));
            assert_eq!(stored, Vec::from_iter(expected));
            is_answered = true;
        }
    }
}

/// A refusal is not also reported as a violation.
fn check_refusals(outputs: &[Output]) {
    let has_violated = |own| {
        outputs.iter().any(|output| matches!(output, Output::Notice(Notice::Violated { conn, .. }) if *conn == own))
    };
    for output in outputs {
        if let Output::Close {
            conn,
            why: CloseReason::Denied(_),
        } = output
        {
            assert!(!has_violated(*conn), "{outputs:?}");
        }
    }
}
