//! The traces of `spec/vectors` and the example of `spec/oracle.md` give their expected actions.

use serde_json::{Value, json};

use crate::converse;

/// The order between connections is open.
fn sorted(mut actions: Vec<Value>) -> Vec<Value> {
    for action in &mut actions {
        action.as_object_mut().unwrap().remove("clause");
    }
    actions.sort_by_key(|action| {
        let mut verbs = ["send", "ping", "close"].into_iter();
        let connection = verbs.find_map(|verb| action[verb].as_str().map(str::to_owned));
        (connection, action["dial"].to_string())
    });
    actions
}

#[test]
fn every_trace_gives_its_expected_actions() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../spec/vectors/traces");
    let files = Vec::from_iter(std::fs::read_dir(folder).unwrap());
    assert!(files.len() >= 30, "only {} traces", files.len());
    for file in files {
        let trace: Value =
            serde_json::from_slice(&std::fs::read(file.unwrap().path()).unwrap()).unwrap();
        for (node, settings) in trace["nodes"].as_object().unwrap() {
            let steps = trace["steps"].as_array().unwrap().iter();
            let steps = Vec::from_iter(steps.filter(|step| step["node"] == json!(node)));
            let events = steps.iter().map(|step| &step["event"]);
            let lines = Vec::from_iter([settings].into_iter().chain(events).map(Value::to_string));
            for (step, answer) in steps.iter().zip(converse(&[], &lines).into_iter().skip(1)) {
                let expected = step["expect"].as_array().unwrap().clone();
                assert_eq!(sorted(answer), sorted(expected), "{}: {step}", trace["id"]);
            }
        }
    }
}

#[test]
fn the_example_of_the_manual_is_right() {
    let page = include_str!("../../../../spec/oracle.md");
    let marked = |mark| page.lines().filter_map(move |line| line.strip_prefix(mark));
    let inputs = Vec::from_iter(marked("> ").map(str::to_owned));
    let answers = marked("< ").map(|line| serde_json::from_str::<Vec<Value>>(line).unwrap());
    assert!(inputs.len() > 1);
    assert_eq!(converse(&[], &inputs), Vec::from_iter(answers));
}
