//! Titles, priorities, tags and links in the text of a message (`spec/chat.md`).
//!
//! ```
//! use mles_sansio::alert::{Alert, Fields, Priority};
//!
//! let mut fields = Fields::default();
//! fields.set_title("Smoke alarm");
//! fields.set_priority(Priority::Urgent);
//! let text = fields.compose("Sensor 3");
//! assert_eq!(text, "**Smoke alarm**\nSensor 3 (priority urgent)");
//!
//! let alert = Alert::parse(&text);
//! assert_eq!((alert.title, alert.text), (Some("Smoke alarm"), "Sensor 3"));
//! ```

use core::fmt;

pub(crate) mod caption;
mod fields;
pub(crate) mod references;
pub(crate) mod relation;
pub(crate) mod sequence;

pub(crate) use caption::Captioned;
pub use fields::{Fields, InvalidField};
pub use references::{Reaction, mentions, split_reply};
pub(crate) use references::{first_word, mentioned_words};

/// Limit on a title, in characters.
const TITLE_MAX: usize = 200;

/// Limit on the number of tags, and on the characters of one tag.
const TAGS_MAX: usize = 10;
const TAG_MAX: usize = 32;

/// Limit on a link, in bytes.
const LINK_MAX: usize = 2000;

/// No title with its asterisks, and no value of a marker, has more bytes.
const PART_MAX: usize = LINK_MAX + 1;

/// How important a message is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Priority {
    /// Like `Low`.
    Min = 1,
    /// The message causes no notification, and does not count as unread.
    Low,
    /// An ordinary message.
    #[default]
    Default,
    /// The message causes a notification of its own, at once.
    High,
    /// Like `High`, and the notification stays on the screen.
    Urgent,
}

impl Priority {
    const ALL: [Self; 5] = [
        Self::Min,
        Self::Low,
        Self::Default,
        Self::High,
        Self::Urgent,
    ];

    /// Parses what a user may write: a name in any case, `max`, or a number from 1 to 5.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let text = text.trim();
        let is_meant = |it: &Self| {
            text.eq_ignore_ascii_case(it.name()) || text.as_bytes() == [b'0' + it.number()]
        };
        let alias = text.eq_ignore_ascii_case("max").then_some(Self::Urgent);
        Self::ALL.into_iter().find(is_meant).or(alias)
    }

    /// The name in lower case.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Min => "min",
            Self::Low => "low",
            Self::Default => "default",
            Self::High => "high",
            Self::Urgent => "urgent",
        }
    }

    /// From 1 for `Min` to 5 for `Urgent`.
    #[must_use]
    pub const fn number(self) -> u8 {
        self as u8
    }
}

impl fmt::Display for Priority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The parts of a text. An ordinary text is an alert without a title and markers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Alert<'a> {
    /// The first line, without its asterisks.
    pub title: Option<&'a str>,
    /// The text without the other parts, and without white space at its ends.
    pub text: &'a str,
    /// How important the message is.
    pub priority: Priority,
    /// An HTTP or HTTPS address.
    pub link: Option<&'a str>,
    tags: &'a str,
    /// The id of the message that this alert updates.
    corrected: Option<&'a str>,
}

impl<'a> Alert<'a> {
    /// Reads a text that follows the sender's name. This looks only at the ends of the text.
    #[must_use]
    pub fn parse(text: &'a str) -> Self {
        let correction = references::split_reference(text, " (corrects");
        let update = correction.map(|(rest, id)| Self::parse_parts(rest, Some(id)));
        update
            .filter(|alert| sequence::Version::of(alert).is_some())
            .unwrap_or_else(|| Self::parse_parts(text, None))
    }

    fn parse_parts(text: &'a str, corrected: Option<&'a str>) -> Self {
        let mut rest = text;
        let marked = |name| {
            let mut written = Priority::ALL.into_iter();
            written.find(|it| it.name() == name && *it != Priority::Default)
        };
        let priority = take_marker(&mut rest, " (priority", marked);
        let tags = take_marker(&mut rest, " (tags", |it| are_tags(it).then_some(it));
        let link = take_marker(&mut rest, " (link", |it| is_link(it).then_some(it));
        let start = prefix(rest, PART_MAX);
        let line = start.split_once('\n').map_or(start, |(line, _)| line);
        let title = line.strip_prefix("**").and_then(|it| it.strip_suffix("**"));
        let title = title.filter(|it| is_title(it));
        Self {
            title,
            text: rest[title.map_or(0, |_| line.len())..].trim(),
            priority: priority.unwrap_or_default(),
            link,
            tags: tags.unwrap_or_default(),
            corrected,
        }
    }

    /// The tags, in their order.
    pub fn tags(&self) -> impl Iterator<Item = &'a str> + Clone + use<'a> {
        self.tags.split(',').filter(|tag| !tag.is_empty())
    }

    /// Whether the text has neither a title nor a marker.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn is_plain(&self) -> bool {
        let has_marker = self.link.is_some() || !self.tags.is_empty();
        self.title.is_none() && !has_marker && self.priority == Priority::Default
    }
}

/// The longest start of a text that has at most this many bytes.
///
/// [Unstable](crate::unstable).
#[must_use]
pub fn prefix(text: &str, bytes: usize) -> &str {
    let ends = (0..=bytes.min(text.len())).rev();
    ends.filter_map(|end| text.get(..end)).next().unwrap_or("")
}

/// Splits a text that ends with `)` at its last space. The second part lacks the parenthesis.
fn split_marker(text: &str) -> Option<(&str, &str)> {
    let text = text.strip_suffix(')')?;
    let mut from_end = text.bytes().rev().take(PART_MAX);
    let value = text.len() - from_end.position(|byte| byte == b' ')?;
    Some((&text[..value - 1], &text[value..]))
}

/// Removes a marker from the end of a text, if `parse` accepts its value.
fn take_marker<'a, T>(
    text: &mut &'a str,
    opener: &str,
    parse: impl FnOnce(&'a str) -> Option<T>,
) -> Option<T> {
    let (before, value) = split_marker(text)?;
    let (rest, value) = (before.strip_suffix(opener)?, parse(value)?);
    *text = rest;
    Some(value)
}

fn is_title(text: &str) -> bool {
    let has_length = (1..=TITLE_MAX).contains(&text.chars().count());
    has_length && text.trim() == text && !text.contains("**") && !text.contains(char::is_control)
}

fn are_tags(text: &str) -> bool {
    let is_tag = |tag: &str| {
        let has_length = (1..=TAG_MAX).contains(&tag.chars().count());
        has_length && is_one_word(tag) && !tag.contains(['(', ')'])
    };
    text.split(',').count() <= TAGS_MAX && text.split(',').all(is_tag)
}

fn is_link(text: &str) -> bool {
    let has_scheme = |scheme: &&str| {
        let start = text.get(..scheme.len());
        start.is_some_and(|it| it.eq_ignore_ascii_case(scheme)) && text.len() > scheme.len()
    };
    ["http://", "https://"].iter().any(has_scheme) && text.len() <= LINK_MAX && is_one_word(text)
}

fn is_one_word(text: &str) -> bool {
    !text.contains(|c: char| c.is_whitespace() || c.is_control())
}
