//! JSON that a few bytes of input make deep. It is written as text, because `serde_json` cannot
//! write repeated names, invalid numbers or very deep values.

use arbitrary::{Arbitrary, Unstructured};

use super::text::{Count, Name, Text, join};
use super::vocabulary;
use crate::node::one_of;

#[derive(Arbitrary, Clone, Debug)]
pub(super) enum Value {
    Literal(#[arbitrary(with = vocabulary::literal)] &'static str),
    String(Escapes, Text),
    Array(Count, Vec<Value>),
    Object(Count, Vec<(Name, Value)>),
    /// A value where this pointer finds it. Each `*` is an array with this many elements.
    At(
        #[arbitrary(with = vocabulary::pointer)] &'static str,
        Count,
        Box<Value>,
    ),
    /// A block of Slack with this type.
    Block(
        #[arbitrary(with = vocabulary::block_type)] &'static str,
        Vec<(Name, Value)>,
    ),
    Nested(Nesting, Box<Value>),
}

/// Layers around a value. Each consists of arrays or objects, and perhaps of a string around those.
/// A parser that reads such a string as JSON may start to count the depth again.
///
/// Coverage does not reward depth, so most of the choices are extreme.
#[derive(Arbitrary, Clone, Debug)]
pub(super) struct Nesting {
    #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &[usize::MAX, usize::MAX, 1, 3]))]
    layers: usize,
    /// Of one layer. `serde_json` stops at 128.
    #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &[126, 120, 100, 12, 1, usize::MAX]))]
    depth: usize,
    /// The only field of each object. Without it, a layer consists of arrays.
    field: Option<Name>,
    /// The field that contains the string.
    string: Option<Name>,
}

/// How a string contains quotation marks and backslashes.
#[derive(Arbitrary, Clone, Copy, Debug)]
pub(super) enum Escapes {
    /// With a backslash. Each nested string doubles the backslashes.
    Short,
    /// With their code. Nested strings grow slowly.
    Unicode,
}

impl Value {
    /// The result has about `room` bytes at most.
    pub(super) fn render(&self, room: usize) -> String {
        match self {
            Self::Literal(text) => (*text).to_owned(),
            Self::String(escapes, text) => escapes.quote_within(&text.render(room), room),
            Self::Array(count, values) => {
                format!("[{}]", join(values, *count, ",", room, Self::render))
            }
            Self::Object(count, list) => format!("{{{}}}", fields(list, *count, room)),
            Self::At(pointer, count, value) => place(value.render(room), pointer, *count, room),
            Self::Block(kind, list) => {
                let comma = if list.is_empty() { "" } else { "," };
                let list = fields(list, Count::ONE, room);
                format!(r#"{{"type":"{kind}"{comma}{list}}}"#)
            }
            Self::Nested(nesting, value) => nesting.wrap(value.render(room), room),
        }
    }
}

/// The content of an object.
pub(super) fn fields(list: &[(Name, Value)], count: Count, room: usize) -> String {
    join(list, count, ",", room, |(name, value), room| {
        key(name) + &value.render(room)
    })
}

fn place(json: String, pointer: &str, count: Count, room: usize) -> String {
    let steps = pointer.trim_start_matches('/').rsplit('/');
    steps.fold(json, |json, step| match step {
        "*" | "0" => format!(
            "[{}]",
            join(&[json], count, ",", room, |json, _| json.clone())
        ),
        name => format!(r#"{{"{name}":{json}}}"#),
    })
}

impl Nesting {
    /// Stops after the last layer that fits.
    fn wrap(&self, mut json: String, room: usize) -> String {
        let (start, end) = match &self.field {
            Some(name) => (format!("{{{}", key(name)), "}"),
            None => ("[".to_owned(), "]"),
        };
        let depth = self
            .depth
            .min(room.saturating_sub(json.len()) / (start.len() + end.len()));

        for _ in 0..self.layers {
            let mut deeper = start.repeat(depth) + &json + &end.repeat(depth);
            if let Some(name) = &self.string {
                deeper = format!("{{{}{}}}", key(name), Escapes::Unicode.quote(&deeper));
            }
            if depth == 0 || deeper.len() > room {
                break;
            }
            json = deeper;
        }
        json
    }
}

/// The start of a field.
fn key(name: &Name) -> String {
    Escapes::Short.quote(name.as_str()) + ":"
}

impl Escapes {
    fn quote(self, text: &str) -> String {
        self.quote_within(text, usize::MAX)
    }

    /// Cuts a text whose escapes make it longer than `room` bytes.
    fn quote_within(self, text: &str, room: usize) -> String {
        let mut string = String::from('"');
        for character in text.chars() {
            match (self, character) {
                _ if string.len() > room => break,
                (Self::Short, '"' | '\\') => string.extend(['\\', character]),
                (_, '"' | '\\' | ..' ') => string += &format!("\\u{:04x}", u32::from(character)),
                _ => string.push(character),
            }
        }
        string + "\""
    }
}
