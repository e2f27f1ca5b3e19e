//! Texts and lists that a few bytes of input make long.

use arbitrary::Arbitrary;

use super::json::Value;
use super::vocabulary;

/// A number of repetitions.
#[derive(Arbitrary, Clone, Copy, Debug)]
pub(super) struct Count(#[arbitrary(with = vocabulary::count)] pub(super) usize);

impl Count {
    pub(super) const ONE: Self = Self(1);
}

/// The name of a field.
#[derive(Arbitrary, Clone, Debug)]
pub(super) enum Name {
    Ntfy(#[arbitrary(with = vocabulary::ntfy_field)] &'static str),
    Webhook(#[arbitrary(with = vocabulary::webhook_field)] &'static str),
    Library(#[arbitrary(with = vocabulary::library_field)] &'static str),
    Other(String),
}

impl Name {
    pub(super) fn as_str(&self) -> &str {
        match self {
            Self::Ntfy(name) | Self::Webhook(name) | Self::Library(name) => name,
            Self::Other(name) => name,
        }
    }
}

#[derive(Arbitrary, Clone, Debug)]
pub(super) enum Text {
    Word(#[arbitrary(with = vocabulary::word)] &'static str),
    Markup(#[arbitrary(with = vocabulary::markup)] &'static str),
    Pointer(#[arbitrary(with = vocabulary::pointer)] &'static str),
    /// One step of a pointer.
    Step(Name),
    Other(String),
    Json(Box<Value>),
    Joined(
        #[arbitrary(with = vocabulary::separator)] &'static str,
        Count,
        Vec<Text>,
    ),
}

impl Text {
    /// The result has about `room` bytes at most.
    pub(super) fn render(&self, room: usize) -> String {
        match self {
            Self::Word(text) | Self::Markup(text) | Self::Pointer(text) => (*text).to_owned(),
            Self::Step(name) => format!("/{}", name.as_str()),
            Self::Other(text) => text.clone(),
            Self::Json(value) => value.render(room),
            Self::Joined(separator, count, texts) => {
                join(texts, *count, separator, room, Self::render)
            }
        }
    }
}

/// Joins the elements, and repeats the whole list as often as it fits into `room` bytes.
pub(super) fn join<T>(
    elements: &[T],
    count: Count,
    separator: &str,
    room: usize,
    render: impl Fn(&T, usize) -> String,
) -> String {
    let mut list = String::new();
    for element in elements {
        list += &render(element, room.saturating_sub(list.len()));
        list += separator;
    }

    let fitting = room / list.len().max(1);
    let mut list = list.repeat(count.0.min(fitting).max(1));
    list.truncate(list.len().saturating_sub(separator.len()));
    list
}
