//! Compares the actions of one line, apart from what the specification leaves open.

use std::collections::{BTreeMap, BTreeSet};

use data_encoding::HEXLOWER_PERMISSIVE;
use serde_json::Value;

use super::Feature;
use super::program::Answer;

/// Limit on a payload that is given by its length. No run has a longer one.
const LENGTH_MAX: u64 = 1 << 16;

#[derive(Debug)]
pub(super) enum Mismatch {
    /// The actions for one connection differ. `index` is the first difference in both lists.
    Actions {
        connection: String,
        expected: Vec<Value>,
        actual: Vec<Value>,
        index: usize,
    },
    /// The port gave no valid answer.
    Failure {
        expected: Vec<Value>,
        problem: String,
    },
}

/// What the other end of a connection can observe.
#[derive(Debug, PartialEq)]
pub(super) enum Effect {
    Message {
        is_binary: bool,
        envelope: Option<Value>,
        payload: Vec<u8>,
    },
    LinkFrame(Value),
    Ping,
    Close(Value),
    Dial,
    Malformed,
}

pub(super) fn compare(
    expected: &[Value],
    actual: Answer,
    features: &[Feature],
) -> Option<Mismatch> {
    let actual = match actual {
        Ok(actions) => by_connection(&actions),
        Err(problem) => {
            let expected = expected.to_vec();
            return Some(Mismatch::Failure { expected, problem });
        }
    };
    let expected = by_connection(expected);
    let has_envelopes = Feature::Entries.is_in(features);
    let connections = BTreeSet::from_iter(expected.keys().chain(actual.keys()));
    connections.into_iter().find_map(|connection| {
        let [expected, actual] =
            [&expected, &actual].map(|all| all.get(connection).cloned().unwrap_or_default());
        let effect_at = |all: &[Value], index| Some(effect(all.get(index)?, has_envelopes));
        let differs = |index: &usize| effect_at(&expected, *index) != effect_at(&actual, *index);
        let index = (0..expected.len().max(actual.len())).find(differs)?;
        Some(Mismatch::Actions {
            connection: connection.clone(),
            expected,
            actual,
            index,
        })
    })
}

/// The order between connections is open. Actions with other verbs are not compared.
fn by_connection(actions: &[Value]) -> BTreeMap<String, Vec<Value>> {
    let mut all: BTreeMap<String, Vec<Value>> = BTreeMap::new();
    for action in actions {
        let mut verbs = ["send", "ping", "close", "dial"].into_iter();
        if let Some(connection) = verbs.find_map(|verb| action.get(verb)) {
            all.entry(connection.to_string())
                .or_default()
                .push(action.clone());
        }
    }
    all.values_mut().for_each(sort_by_channel);
    all
}

/// On a link, the order between channels is open (S1.3). A payload stays behind its header, and no
/// frame moves past one that concerns the whole link.
fn sort_by_channel(actions: &mut Vec<Value>) {
    let (mut section, mut header_channel) = (0, None);
    let place = |action: Value| {
        let frame = &action["frame"];
        let own = frame["channel"]
            .as_str()
            .filter(|_| frame["path"].is_null());
        let channel = header_channel.take().or(own.map(str::to_owned));
        header_channel = channel.clone().filter(|_| frame["node"].is_string());
        section += usize::from(channel.is_none());
        ((section, channel), action)
    };
    let mut placed = Vec::from_iter(actions.drain(..).map(place));
    placed.sort_by(|(a, _), (b, _)| a.cmp(b));
    actions.extend(placed.into_iter().map(|(_, action)| action));
}

pub(super) fn effect(action: &Value, has_envelopes: bool) -> Effect {
    let has = |field| action.get(field).is_some();
    if has("send") && has("frame") {
        Effect::LinkFrame(action["frame"].clone())
    } else if has("send") {
        message(action, has_envelopes).unwrap_or(Effect::Malformed)
    } else if has("close") {
        Effect::Close(action["code"].clone())
    } else if has("ping") {
        Effect::Ping
    } else {
        Effect::Dial
    }
}

fn message(action: &Value, has_envelopes: bool) -> Option<Effect> {
    let mut payload = if let Some(text) = action["text"].as_str() {
        text.as_bytes().to_vec()
    } else if let Some(hex) = action["hex"].as_str() {
        HEXLOWER_PERMISSIVE.decode(hex.as_bytes()).ok()?
    } else {
        vec![b'x'; action["length"].as_u64().filter(|it| *it <= LENGTH_MAX)? as usize]
    };
    let is_binary = match action["kind"].as_str() {
        Some("binary") => true,
        Some("text") => false,
        Some(_) => return None,
        None => action["hex"].is_string(),
    };
    let envelope = has_envelopes.then(|| take_envelope(&mut payload)).flatten();
    Some(Effect::Message {
        is_binary,
        envelope,
        payload,
    })
}

/// An envelope is compared as JSON (E1.4), and without `gap`, for which E2.2 allows two rules.
fn take_envelope(frame: &mut Vec<u8>) -> Option<Value> {
    let end = frame.iter().position(|byte| *byte == b'\n')?;
    let mut envelope: Value = serde_json::from_slice(&frame[..end]).ok()?;
    envelope.as_object_mut()?.remove("gap");
    frame.drain(..=end);
    Some(envelope)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn agree(a: Value, b: Value, features: &[Feature]) -> bool {
        let [a, b] = [a, b].map(|it| serde_json::from_value::<Vec<Value>>(it).unwrap());
        compare(&a, Ok(b), features).is_none()
    }

    #[test]
    fn order_counts_only_within_a_connection() {
        let send = |to, text| json!({"send": to, "text": text});
        let (a1, a2, b) = (send("A", "1"), send("A", "2"), send("B", "1"));
        assert!(agree(json!([a1, a2, b]), json!([b, a1, a2]), &[]));
        assert!(!agree(json!([a1, a2, b]), json!([a2, a1, b]), &[]));
        assert!(!agree(json!([a1]), json!([a1, b]), &[]));
        assert!(!agree(json!([a1, a2]), json!([a1]), &[]));
    }

    #[test]
    fn a_close_is_compared_by_its_code() {
        let close = |code, reason| json!([{"close": "A", "code": code, "reason": reason}]);
        assert!(agree(close(4002, "taken"), close(4002, "in use"), &[]));
        assert!(!agree(close(4002, "taken"), close(4005, "taken"), &[]));
    }

    #[test]
    fn a_payload_is_compared_by_its_type_and_bytes() {
        let short = || json!([{"send": "A", "kind": "binary", "length": 2}]);
        assert!(agree(short(), json!([{"send": "A", "hex": "7878"}]), &[]));
        assert!(!agree(short(), json!([{"send": "A", "text": "xx"}]), &[]));
        assert!(!agree(
            short(),
            json!([{"send": "A", "length": u64::MAX}]),
            &[]
        ));
    }

    #[test]
    fn an_envelope_is_compared_as_json() {
        let send = |text| json!([{"send": "A", "text": text}]);
        let same = |a, b| agree(send(a), send(b), &[Feature::Entries]);
        assert!(same(
            "{\"ts\":1,\"uid\":\"a\"}\nhi",
            "{\"uid\":\"a\", \"ts\":1}\nhi"
        ));
        assert!(same(
            "{\"accepted\":1,\"gap\":true}\n",
            "{\"accepted\":1}\n"
        ));
        assert!(!same("{\"ts\":1}\nhi", "{\"ts\":2}\nhi"));
        assert!(!same("{\"ts\":1}\nhi", "{\"ts\":1}\nho"));
    }

    #[test]
    fn the_channels_of_a_link_may_come_in_any_order() {
        let frame = |frame| json!({"send": "L", "frame": frame});
        let header = frame(json!({"channel": "x", "node": "n"}));
        let payload = json!({"send": "L", "text": "hi"});
        let (done, path) = (frame(json!({"channel": "y"})), frame(json!({"path": []})));
        let same = |other| agree(json!([path, header, payload, done]), other, &[]);
        assert!(same(json!([path, done, header, payload])));
        assert!(!same(json!([path, header, done, payload])));
        assert!(!same(json!([done, path, header, payload])));
    }
}
