//! Values that are known only during a play: the strings that begin with `@`.

use std::collections::BTreeMap;

use serde_json::{Value, json};

/// Values by name. A name that has none gets the uid of a new node.
#[derive(Debug)]
pub struct Values {
    named: BTreeMap<String, Value>,
    /// The first half of each new uid.
    random: String,
    nodes: u64,
}

impl Values {
    pub(super) fn new(random: &str) -> Self {
        Self {
            named: BTreeMap::new(),
            random: random.to_owned(),
            nodes: 0,
        }
    }

    /// Gives a name its value.
    pub fn set(&mut self, name: &str, value: Value) {
        self.named.insert(name.to_owned(), value);
    }

    pub(super) fn new_node(&mut self, name: &str) {
        self.nodes += 1;
        self.set(name, json!(format!("{}{:016x}", self.random, self.nodes)));
    }

    /// The value of `@name`.
    pub fn get(&mut self, name: &str) -> Value {
        if !self.named.contains_key(name) {
            self.new_node(name);
        }
        self.named[name].clone()
    }

    /// Replaces each `@…`, also in the names of members. A list within a list is spliced.
    pub fn resolve(&mut self, value: &Value) -> Result<Value, String> {
        if let Some((before, rest)) = value.as_str().and_then(|text| text.split_once("@(")) {
            let (expression, after) = rest.split_once(')').ok_or(format!("{value} lacks a )"))?;
            let inner = self.resolve(&json!(format!("@{expression}")))?;
            let text = |part: Value| part.as_str().map_or_else(|| part.to_string(), Into::into);
            Ok(json!(format!(
                "{before}{}{}",
                text(inner),
                text(self.resolve(&json!(after))?)
            )))
        } else if let Some(expression) = value.as_str().and_then(|text| text.strip_prefix('@')) {
            self.evaluate(expression)
                .ok_or(format!("{value} has no value"))
        } else if let Some(list) = value.as_array() {
            let mut all = Vec::new();
            for element in list {
                let element = self.resolve(element)?;
                all.extend(element.as_array().cloned().unwrap_or(vec![element]));
            }
            Ok(all.into())
        } else if let Some(members) = value.as_object() {
            let member = |(name, value): (&String, _)| {
                let name = self.resolve(&json!(name))?;
                let name = name
                    .as_str()
                    .ok_or(format!("{name} cannot name a member"))?;
                Ok((name.to_owned(), self.resolve(value)?))
            };
            members.iter().map(member).collect()
        } else {
            Ok(value.clone())
        }
    }

    fn evaluate(&mut self, expression: &str) -> Option<Value> {
        if let Some((name, count)) = expression.split_once('*') {
            let node = |nth: u8| self.get(&format!("{name}*{nth}"));
            return Some((0..count.parse().ok()?).map(node).collect());
        }
        let words: Vec<_> = expression.split(' ').collect();
        let value = match words[0].split_once('.') {
            Some((name, "at")) => id(&self.get(name))?,
            Some((name, "server")) => json!(id(&self.get(name))?.as_str()?.split_once('.')?.0),
            Some((name, member)) => self.get(name).get(member)?.clone(),
            None => self.get(words[0]),
        };
        let unit = match words[1..] {
            [] => return Some(value),
            ["+" | "-", _] => 1,
            ["+" | "-", _, "s"] => 1_000_000,
            ["+" | "-", _, "min"] => 60_000_000,
            _ => return None,
        };
        let amount = words[1..3]
            .concat()
            .parse::<i64>()
            .ok()?
            .checked_mul(unit)?;
        Some(value.as_u64()?.checked_add_signed(amount)?.into())
    }
}

/// The id in an envelope, or that of a message on a link (E1.5).
fn id(frame: &Value) -> Option<Value> {
    match frame["node"].as_str() {
        Some(node) => Some(json!(format!("{}.{}", node.get(..12)?, frame["seq"]))),
        None => frame.get("at").cloned(),
    }
}
