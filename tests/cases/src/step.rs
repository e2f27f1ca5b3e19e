//! Steps, events and actions.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value;

use crate::scope::Scope;
use crate::{links, schema};

/// Events, and the actions of the server that must follow them.
#[derive(Clone, Debug)]
pub struct Step {
    /// Its number in the file, from 1; `2.1` is the first step of the group that is step 2.
    pub number: String,
    /// What the player does.
    pub events: Vec<Item>,
    /// What the player then waits for, in this order.
    pub expect: Vec<Item>,
    /// The other members of the step, such as `setup` and `after`.
    pub options: Item,
}

/// An object whose members have the types that the schema gives them.
#[derive(Clone, Debug)]
pub struct Item {
    /// The member that says which event or action this is.
    pub verb: String,
    /// The value of that member: the name of a connection.
    pub who: String,
    /// The whole object.
    pub members: Value,
}

#[expect(missing_docs, reason = "most return the member with the given name")]
impl Item {
    pub fn new(verb: &str, members: Value) -> Self {
        Self {
            verb: verb.to_owned(),
            who: members[verb].as_str().unwrap_or_default().to_owned(),
            members,
        }
    }

    pub fn text(&self, name: &str) -> Option<&str> {
        self.members[name].as_str()
    }

    pub fn texts(&self, name: &str) -> Vec<&str> {
        let list = self.members[name].as_array().into_iter().flatten();
        list.filter_map(Value::as_str).collect()
    }

    pub fn number(&self, name: &str) -> Option<u64> {
        self.members[name].as_u64()
    }

    /// A number in a narrower type. The schema has the maximum.
    pub fn small<T: TryFrom<u64>>(&self, name: &str) -> Option<T> {
        self.number(name)?.try_into().ok()
    }

    pub fn millis(&self, name: &str) -> Option<Duration> {
        self.number(name).map(Duration::from_millis)
    }

    pub fn flag(&self, name: &str) -> Option<bool> {
        self.members[name].as_bool()
    }

    pub fn is(&self, name: &str) -> bool {
        self.members[name] == true
    }

    pub fn is_text(&self) -> bool {
        self.members["kind"] != "binary"
    }

    pub fn has_payload(&self) -> bool {
        ["text", "hex", "length"]
            .iter()
            .any(|name| self.members.get(name).is_some())
    }

    /// `text`, then `hex`, then the last byte (or `x`) up to `length`.
    pub fn payload(&self) -> Vec<u8> {
        let mut bytes = Vec::from(self.text("text").unwrap_or_default());
        let hex = self.text("hex").unwrap_or_default();
        let byte = |at| u8::from_str_radix(hex.get(at..at + 2)?, 16).ok();
        bytes.extend((0..hex.len()).step_by(2).filter_map(byte));
        let missing = self
            .small("length")
            .unwrap_or(0_usize)
            .saturating_sub(bytes.len());
        bytes.extend(vec![*bytes.last().unwrap_or(&b'x'); missing]);
        bytes
    }

    /// The entry of `without` that these bytes contain, in upper or lower case.
    pub fn forbidden_in(&self, bytes: &[u8]) -> Option<&str> {
        let contains = |part: &&str| {
            let text = String::from_utf8_lossy(bytes).to_lowercase();
            text.contains(&part.to_lowercase())
        };
        self.texts("without").into_iter().find(contains)
    }
}

/// The steps of a list. `group` is the prefix of their numbers.
pub(crate) fn expand(scope: &Scope, steps: &Value, group: &str) -> Result<Vec<Step>, String> {
    if !steps.is_array() {
        return Err(format!("step {group}1: \"steps\" must be a list"));
    }
    let mut all = Vec::new();
    for (number, source) in (1..).zip(list(scope, steps)?) {
        let number = format!("{group}{number}");
        let located = |error| format!("step {number}: {error}");
        for scope in scope.repetitions(&source).map_err(located)? {
            if scope.unmet(&source["needs"]).map_err(located)?.is_some() {
                continue;
            }
            if let Some(steps) = source.get("steps") {
                let members = scope.members(&source, &["steps"]).map_err(located)?;
                schema::check("case_group", &members).map_err(located)?;
                all.extend(expand(&scope, steps, &format!("{number}."))?);
            } else {
                all.push(step(&scope, &source, &number).map_err(located)?);
            }
        }
    }
    Ok(all)
}

fn step(scope: &Scope, source: &Value, number: &str) -> Result<Step, String> {
    let options = scope.members(source, &["event", "expect"])?;
    schema::check("case_step", &options)?;
    Ok(Step {
        number: number.to_owned(),
        events: items(scope, &source["event"], "case_events")?,
        expect: items(scope, &source["expect"], "case_actions")?,
        options: Item::new("", options),
    })
}

fn items(scope: &Scope, source: &Value, definition: &str) -> Result<Vec<Item>, String> {
    let mut items = Vec::new();
    for source in list(scope, source)? {
        for scope in scope.repetitions(&source)? {
            let members = scope.members(&source, &[])?;
            let item = Item::new(schema::verb(definition, &members)?, members);
            items.extend(links::spell_out(item, &scope.server.random));
        }
    }
    Ok(items)
}

/// One object or a list of them. A variable in the place of an object stands for one or a list, too.
fn list(scope: &Scope, source: &Value) -> Result<Vec<Value>, String> {
    let elements = |value: &Value| match value.as_array() {
        Some(list) => list.clone(),
        None => Vec::from_iter((!value.is_null()).then(|| value.clone())),
    };
    let mut all = Vec::new();
    for element in elements(source) {
        match element.is_string() {
            true => all.extend(elements(&scope.fill(&element)?)),
            false => all.push(element),
        }
    }
    Ok(all)
}

/// The verbs that open the connection that they name.
const OPENING: &[&str] = &[
    "opened", "join", "request", "connects", "dial", "probed", "feed", "query", "call", "device",
];

/// How many connections the steps name. It is an error to use a name that no earlier event has opened.
pub fn connections(steps: &[Step]) -> Result<usize, String> {
    let mut open = BTreeSet::new();
    for step in steps {
        for item in step.events.iter().chain(&step.expect) {
            open.extend(item.texts("members"));
            if OPENING.contains(&&*item.verb) {
                open.insert(&item.who);
            }
            let mut used = [&*item.verb, "from", "by"]
                .into_iter()
                .filter_map(|name| item.text(name));
            if let Some(name) = used.find(|name| !open.contains(name)) {
                return Err(format!(
                    "step {}: no event has opened {name:?}",
                    step.number
                ));
            }
        }
    }
    Ok(open.len())
}
