//! The record of a run, which is all that the page knows. `page/trace.js` declares the same types.

use std::collections::BTreeMap;
use std::fmt::Debug;

use serde::Serialize;

use crate::plan::Time;
pub(crate) use meaning::Meaning;
pub(crate) use tap::Tap;

pub(crate) mod clauses;
mod meaning;
pub(crate) mod plain;
mod tap;

/// A recording ends after this many moments.
pub(crate) const MOMENTS_MAX: usize = 20_000;
/// Longer frames, inputs and outputs are cut, in characters.
const TEXT_MAX: usize = 1000;

#[derive(Default, Serialize)]
pub(crate) struct Trace {
    pub(crate) moments: Vec<Moment>,
    pub(crate) flights: Vec<Flight>,
}

/// One event of the world, and its direct effects.
#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Moment {
    pub(crate) at: Time,
    pub(crate) title: String,
    /// Whether the plan has caused it.
    pub(crate) is_planned: bool,
    /// Whether it concerns only frames that are details.
    pub(crate) is_detail: bool,
    pub(crate) clause: Option<&'static str>,
    /// The flight that arrives.
    pub(crate) flight: Option<usize>,
    pub(crate) calls: Vec<Call>,
    /// The actors that have changed, by keys such as `Server 0` and `Member 2`.
    pub(crate) changes: BTreeMap<String, Actor>,
}

/// One step of a state machine.
#[derive(Serialize)]
pub(crate) struct Call {
    pub(crate) actor: String,
    pub(crate) input: String,
    pub(crate) outputs: Vec<String>,
}

impl Call {
    pub(crate) fn new(
        actor: &str,
        input: impl Debug,
        outputs: impl IntoIterator<Item: Debug>,
    ) -> Self {
        Self {
            actor: actor.to_owned(),
            input: shorten(&plain::describe(input)),
            outputs: outputs
                .into_iter()
                .map(|output| shorten(&plain::describe(output)))
                .collect(),
        }
    }
}

/// A frame on its way.
#[derive(Serialize)]
pub(crate) struct Flight {
    pub(crate) from: String,
    pub(crate) to: String,
    /// The moment in which it leaves, and the one in which it arrives or is lost.
    pub(crate) sent: usize,
    pub(crate) ended: Option<usize>,
    pub(crate) bytes: String,
    #[serde(flatten)]
    pub(crate) meaning: Meaning,
}

/// A server or a client. Other actors appear as their keys.
#[derive(Clone, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Actor {
    pub(crate) name: String,
    pub(crate) index: usize,
    /// The server of a client.
    pub(crate) home: Option<String>,
    pub(crate) is_up: bool,
    pub(crate) is_root: bool,
    pub(crate) note: String,
    pub(crate) upstream: Option<String>,
    pub(crate) peers: Vec<String>,
    pub(crate) connected: Vec<String>,
    pub(crate) unreachable: Vec<String>,
    /// What the list of messages is, its length, and its last items.
    pub(crate) heading: &'static str,
    pub(crate) count: usize,
    pub(crate) messages: Vec<Message>,
}

#[derive(Clone, PartialEq, Serialize)]
pub(crate) struct Message {
    pub(crate) number: usize,
    pub(crate) text: String,
}

impl Message {
    /// The text is what follows the number, or else the number.
    pub(crate) fn of(payload: &[u8]) -> Option<Self> {
        let number = crate::ledger::number_in(payload)?;
        let whole = payload.utf8_chunks().next()?.valid().trim_ascii_end();
        let text = shorten(whole.split_once(' ').map_or(whole, |(_, text)| text));
        Some(Self { number, text })
    }
}

pub(crate) fn shorten(text: &str) -> String {
    match text.char_indices().nth(TEXT_MAX) {
        Some((end, _)) => format!("{}… ({} bytes in all)", text[..end].trim_end(), text.len()),
        None => text.to_owned(),
    }
}
