//! Syntax of the frames with which a node learns the names of channels (spec: Z5).

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use crate::ext::wire::history_frame::text_of;
use crate::types::{Frame, Name, NodeId};
use crate::wire::header::HEADER_MAX;
use crate::wire::json::{self, Value};
use crate::wire::link_frame::hex128;

/// Limit on the size of the strings in one frame, in bytes. JSON's escapes make a string at most
/// six times as long, and one name may have [`HEADER_MAX`] bytes by itself.
const NAMES_BYTES: usize = 8 << 10;

/// Starts of channel names. None of them starts with another one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Prefixes(Vec<Name>);

impl Prefixes {
    /// The fewest prefixes that match the same names. If they do not fit into one frame, the empty
    /// prefix replaces them, which matches every name.
    #[must_use]
    pub fn new(prefixes: impl IntoIterator<Item = Name>) -> Self {
        let mut sorted = Vec::from_iter(prefixes);
        sorted.sort_unstable();
        sorted.dedup_by(|later, earlier| later.starts_with(&**earlier));
        match sorted.iter().map(cost).sum::<usize>() <= NAMES_BYTES {
            true => Self(sorted),
            false => Self(vec!["".into()]),
        }
    }

    /// Whether the name starts with one of the prefixes.
    #[must_use]
    pub fn matches(&self, name: &str) -> bool {
        let later = self.0.partition_point(|prefix| **prefix <= *name);
        let candidate = self.0[..later].last();
        candidate.is_some_and(|prefix| name.starts_with(&**prefix))
    }

    /// Whether no name matches.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The prefixes in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = &Name> {
        self.0.iter()
    }
}

/// A frame that only ends with `"prefixes":true` exchange.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum PrefixFrame {
    /// The lower end asks for the channels with these prefixes, in place of any earlier ones (Z5.2).
    Want(Prefixes),
    /// The upper end names matching channels (Z5.3, Z5.4).
    Found {
        /// Use [`PrefixFrame::found`] to keep a frame within its size limit.
        names: Vec<Name>,
        /// Present in the frame that ends the answer to a `want`: whether the list was complete.
        complete: Option<bool>,
    },
}

impl PrefixFrame {
    /// As many frames as these names need. Only the last one has `complete`.
    #[must_use]
    pub fn found(names: impl IntoIterator<Item = Name>, complete: Option<bool>) -> Vec<Self> {
        let (mut frames, mut part, mut bytes) = (Vec::new(), Vec::new(), 0);
        for name in names {
            bytes += cost(&name);
            if bytes > NAMES_BYTES && !part.is_empty() {
                let (names, complete) = (core::mem::take(&mut part), None);
                frames.push(Self::Found { names, complete });
                bytes = cost(&name);
            }
            part.push(name);
        }
        if complete.is_some() || !part.is_empty() {
            let names = part;
            frames.push(Self::Found { names, complete });
        }
        frames
    }

    /// Composes the frame. `uid` is the sender.
    #[must_use]
    pub fn compose(&self, uid: NodeId) -> Frame {
        let (field, names, complete) = match self {
            Self::Want(prefixes) => ("want", &prefixes.0, None),
            Self::Found { names, complete } => ("found", names, *complete),
        };
        let list = write_names(names);
        let complete = complete.map_or(String::new(), |it| format!(r#","complete":{it}"#));
        Frame::text(format!(
            r#"{{"uid":"{uid}","peer":true,"{field}":[{list}]{complete}}}"#
        ))
    }

    /// Parses a frame, and returns it with its sender. `None` if it is invalid or of another kind.
    #[must_use]
    pub fn parse(frame: &Frame) -> Option<(NodeId, Self)> {
        let fields = ["uid", "peer", "want", "found", "complete"];
        let [uid, peer, want, found, complete] = json::members(text_of(frame)?, fields).ok()?;
        let uid = NodeId(hex128(&uid?.into_string()?)?);
        let parsed = match want {
            Some(want) => Self::Want(Prefixes::new(parse_names(&want)?)),
            None => Self::Found {
                names: parse_names(&found?).filter(|it| !it.iter().any(|it| it.is_empty()))?,
                complete: match complete {
                    None => None,
                    Some(Value::Bool(complete)) => Some(complete),
                    Some(Value::Text(_) | Value::Other(_)) => return None,
                },
            },
        };
        (peer? == Value::Bool(true)).then_some((uid, parsed))
    }
}

/// The size of a string in a list, without escapes.
fn cost(name: &Name) -> usize {
    name.len() + 3
}

/// The elements of a JSON array.
pub(super) fn write_names(names: &[Name]) -> String {
    let mut list = String::new();
    for name in names {
        list.push_str(if list.is_empty() { "\"" } else { ",\"" });
        json::escape(name, &mut list);
        list.push('"');
    }
    list
}

pub(super) fn parse_names(list: &Value<'_>) -> Option<Vec<Name>> {
    let Value::Other(array) = list else {
        return None;
    };
    let is_valid = |name: &String| name.len() <= HEADER_MAX && !name.contains('\0');
    let mut names = Vec::new();
    json::array(array, |it| names.push(it.into_string().filter(is_valid))).ok()?;
    names.into_iter().map(|it| it.map(Name::from)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::link_frame::LINK_HEADER_MAX;

    fn prefixes(list: &[&str]) -> Prefixes {
        Prefixes::new(list.iter().map(|it| Name::from(*it)))
    }

    /// Z5.2
    #[test]
    fn a_prefix_covers_longer_ones() {
        let all = prefixes(&["house.a", "cam", "house.", "house.b.", "cam"]);
        assert_eq!(all, prefixes(&["cam", "house."]));
        for name in ["cam", "camera", "house.z"] {
            assert!(all.matches(name), "{name}");
        }
        for name in ["ca", "door", "house", "z"] {
            assert!(!all.matches(name), "{name}");
        }
        let many = (0..2000).map(|number| format!("{number:04}").into());
        assert_eq!(Prefixes::new(many), prefixes(&[""]));
    }

    /// Z5.3
    #[test]
    fn a_long_list_is_split_into_valid_frames() {
        let names: Vec<Name> = (0..500)
            .map(|number| format!("{number}\"{}", "\u{1}".repeat(number)).into())
            .collect();
        let (mut received, mut ends) = (Vec::new(), Vec::new());
        for frame in PrefixFrame::found(names.clone(), Some(true)) {
            let frame = frame.compose(NodeId(7));
            assert!(frame.payload.len() <= LINK_HEADER_MAX);
            let Some((NodeId(7), PrefixFrame::Found { names, complete })) =
                PrefixFrame::parse(&frame)
            else {
                panic!("{frame:?}");
            };
            received.extend(names);
            ends.push(complete);
        }
        assert_eq!(received, names);
        assert_eq!(ends.pop(), Some(Some(true)));
        assert!(!ends.is_empty() && ends.iter().all(Option::is_none));
    }

    /// Z5.3
    #[test]
    fn invalid_lists_are_refused() {
        let parse = |rest: &str| {
            let text = format!(r#"{{"uid":"{}","peer":true,{rest}}}"#, NodeId(7));
            PrefixFrame::parse(&Frame::text(text))
        };
        assert!(parse(r#""want":[""]"#).is_some());
        for wrong in [
            r#""want":"a""#,
            r#""want":[1]"#,
            r#""found":[""]"#,
            r#""found":["\u0000"]"#,
            r#""found":[],"complete":1"#,
            r#""complete":true"#,
        ] {
            assert_eq!(parse(wrong), None, "{wrong}");
        }
    }
}
