//! Vectors for rules: whom a node admits, and with which rights.

use mles_sansio::access::{Channels, Denial, Rights, Rule};
use mles_sansio::envelope::{self, Enveloped};
use mles_sansio::{Frame, Name};
use serde_json::{Value, json};

use super::{each, key, number, same, text};
use crate::common::{self, World, closing};
use crate::links::harness::sent_to;

fn rule(given: &Value) -> Rule {
    let names = |member| given[member].as_array().into_iter().flatten().map(text);
    let rights = match Vec::from_iter(names("rights"))[..] {
        ["read"] => Rights::Read,
        ["write"] => Rights::Write,
        _ => Rights::ReadWrite,
    };
    let channels = names("channels").map(Name::from).map(Channels::One);
    let prefixes = names("prefixes").map(Name::from).map(Channels::Prefix);
    let channels = channels.chain(prefixes).collect();
    let mut rule = Rule::new("who".into(), key(&given["key"]), rights, channels);
    rule.end = given["end"].as_u64();
    rule.name = given["name"].as_str().map(Name::from);
    rule
}

#[test]
fn access() {
    each("access.json", 50, |case| {
        let (input, expect) = (&case["input"], &case["expect"]);
        let mut world = World::with(|_| {});
        world.now.unix = number(&input["time"]);
        world.set_rules(
            input["rules"]
                .as_array()
                .unwrap()
                .iter()
                .map(rule)
                .collect(),
        );
        // The answer to a token shows the rights (A5.3).
        let mut header = json!({
            "uid": input["uid"], "channel": input["channel"], "entries": "k3v9Qm2xTz8LwPa7", "sent": 0,
        });
        if !input["auth"].is_null() {
            header["auth"] = input["auth"].clone();
        }
        world.open(1);
        let (actions, decisions) = world.decide(common::text(1, &header.to_string()));
        let answer = sent_to(&actions, 1).pop().map(Frame::text);
        let got = if let Some(why) = closing(&actions, 1) {
            let denial = decisions.first().and_then(|decision| decision.denial);
            let reason = denial.map_or(why.reason(), |denial| denial.reason());
            let beginning = reason.split(':').next();
            json!({"code": why.code(), "reason": beginning.filter(|it| Denial::is_reason(it))})
        } else if let Some(Enveloped::Answer { rights, .. }) = envelope::split(&answer.unwrap()) {
            json!({"rights": Vec::from_iter(rights.to_string().split('+'))})
        } else {
            Value::Null
        };
        same("admission", &got, expect)
    });
}
