//! Keys and rights (`spec/access.md`). The vectors in `access.json` show who may join.

mod host;
mod introspection;
mod oracle;
mod queue;
mod random_runs;

use std::sync::Arc;

use mles_sansio::access::{Channels, Denial, Rights, Rule, Rules};
use mles_sansio::{Input, Key, Output, Violation, header};
use unicode_normalization::UnicodeNormalization;

use crate::common::{World, frame};

/// An admission or a refusal.
#[derive(Debug, PartialEq)]
pub(crate) struct Decision {
    conn: mles_sansio::ConnId,
    pub(crate) denial: Option<Denial>,
    was_member: bool,
}

/// The outputs of one step, with the decisions apart.
pub(crate) type Outcome = (Vec<Output>, Vec<Decision>);

impl World {
    pub(crate) fn set_rules(&mut self, rules: Vec<Rule>) -> Outcome {
        let rules = Rules::new(rules).with_resemblance(fold);
        self.decide(Input::SetRules(Arc::new(rules)))
    }

    pub(crate) fn decide(&mut self, input: impl Into<Input>) -> Outcome {
        let (mut others, mut decisions) = Outcome::default();
        for output in self.step(input) {
            if let Output::Admitted { conn, .. } = output {
                decisions.push(Decision {
                    conn,
                    denial: None,
                    was_member: false,
                });
                continue;
            }
            if let Output::Close {
                conn,
                why: mles_sansio::CloseReason::Denied(refusal),
            } = &output
            {
                decisions.push(Decision {
                    conn: *conn,
                    denial: Some(refusal.denial),
                    was_member: refusal.was_member,
                });
            }
            others.push(output);
        }
        (others, decisions)
    }

    /// Opens a connection and sends a header for the channel `room`.
    fn join_with(&mut self, conn: u64, uid: &str, secret: &str) -> Outcome {
        self.open(conn);
        let header = header::compose(uid, "room", key(secret).as_ref());
        self.decide(frame(conn, header))
    }
}

/// The function that a server supplies, for the invisible characters that the vectors use.
fn fold(name: &str) -> String {
    let name = name.replace(['\u{7}', '\u{ad}', '\u{200b}', '\u{fe0f}'], "");
    let name: String = name.replace('\u{3164}', " ").nfkc().collect();
    let name = name.to_lowercase().to_uppercase();
    name.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// None for the empty text.
fn key(secret: &str) -> Option<Key> {
    Key::new(secret.as_bytes())
}

/// A rule for all channels.
fn rule(secret: &str, rights: Rights) -> Rule {
    let channels = vec![Channels::Prefix("".into())];
    Rule::new(secret.into(), key(secret), rights, channels)
}

/// Rules that make each check of a header expensive, and apply to nobody.
fn padding(steps: usize) -> Rule {
    let mut padding = rule("padding", Rights::Read);
    padding.channels = vec![Channels::One("unused".into()); 8 * steps];
    padding
}

fn denials(outcome: &Outcome) -> Vec<Option<Denial>> {
    outcome.1.iter().map(|decision| decision.denial).collect()
}

#[test]
fn only_reasons_of_rules_are_shown_to_users() {
    // A4.4, A5.1, A6.1: how each reason begins. A7.1: a client knows them by that.
    for (denial, beginning) in [
        (Denial::NameTaken, "this name belongs to another key"),
        (Denial::Expired, "this key has expired"),
        (Denial::OtherName, "this key is for another name"),
        (Denial::OtherChannel, "this key is not for this channel"),
        (Denial::ReadOnly, "this key may only read"),
        (Denial::WriteOnly, "this key may only write"),
        (Denial::Withdrawn, "this key was withdrawn"),
    ] {
        let reason = denial.reason();
        assert!(reason.starts_with(beginning), "{reason}");
        assert!(Denial::is_reason(reason) && reason.len() <= 123, "{reason}");
    }
    let others = [Denial::NoKey, Denial::UnknownKey].map(Denial::reason);
    let violations = Violation::ALL.map(Violation::reason);
    for reason in others.iter().chain(&violations) {
        assert!(
            !Denial::is_reason(reason) && reason.len() <= 123,
            "{reason}"
        );
    }
}

#[test]
fn a_withdrawn_key_is_the_reason_also_on_an_open_channel() {
    // A6.1: the session loses `write`, and has sent a message.
    let mut world = World::with(|_| {});
    let open = rule("", Rights::Read);
    world.set_rules(vec![open.clone(), rule("x7qd", Rights::Write)]);
    world.join_with(1, "alice", "x7qd");
    world.receive(1, "hi");
    let outcome = world.set_rules(vec![open]);
    assert_eq!(denials(&outcome), [Some(Denial::Withdrawn)]);
}

#[test]
fn a_newcomer_from_before_the_first_rules_has_sent_nothing() {
    // A6.2: it takes the place of its incumbent, and stays although it may only read.
    let mut world = World::with(|_| {});
    world.join_with(1, "alice", "");
    world.receive(1, "hi");
    world.join_with(2, "alice", "");
    let rules = vec![rule("", Rights::Read)];
    let first = world.set_rules(rules.clone());
    assert_eq!(denials(&first), [Some(Denial::ReadOnly), None]);
    assert_eq!(world.set_rules(rules), (vec![], vec![]));
}
