//! Writes an alert.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::{self, Write};

use super::{Priority, TAG_MAX, TAGS_MAX, TITLE_MAX, is_link, prefix};

/// The start of each marker in `spec/chat.md`, up to the space before its value.
const OPENERS: [&str; 7] = [
    "(link",
    "(tags",
    "(priority",
    "(replies to",
    "(corrects",
    "(takes back",
    "(reacts to",
];

/// Limit on the text of a caption, in bytes.
const CAPTION_TEXT_MAX: usize = 4096;

/// The title, priority, tags and link for a message. Each value is valid.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Fields {
    title: String,
    pub(super) priority: Priority,
    /// Separated by commas.
    pub(super) tags: String,
    link: String,
}

/// A value that an alert cannot contain. The text says what is allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum InvalidField {
    /// A tag contains a control character.
    Tags,
    /// The link is not an HTTP or HTTPS address.
    Link,
}

impl fmt::Display for InvalidField {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Tags => "separate tags with commas, and use no control characters",
            Self::Link => {
                "use an http:// or https:// address of at most 2,000 bytes, without spaces"
            }
        })
    }
}

impl core::error::Error for InvalidField {}

impl Fields {
    /// Sets the title, which becomes one line of at most 200 characters. An empty title removes it.
    pub fn set_title(&mut self, title: &str) {
        let is_space = |c: char| c.is_whitespace() || c.is_control();
        let mut line = Vec::new();
        for c in title.trim_start_matches(is_space).chars().take(TITLE_MAX) {
            if c == '*' && line.last() == Some(&'*') {
                line.push(' ');
            }
            line.push(if c.is_control() { ' ' } else { c });
        }
        let line: String = line.into_iter().take(TITLE_MAX).collect();
        self.title = line.trim_end().into();
    }

    /// Sets the priority.
    pub fn set_priority(&mut self, priority: Priority) {
        self.priority = priority;
    }

    /// Sets the tags from a list with commas. It keeps 10 tags of 32 characters, and replaces their
    /// spaces and parentheses with `_`.
    ///
    /// # Errors
    ///
    /// A tag contains a control character. The tags then stay as they are.
    pub fn set_tags(&mut self, list: &str) -> Result<(), InvalidField> {
        let tags = list.split(',').map(str::trim).filter(|it| !it.is_empty());
        let clean = |c: char| match c.is_whitespace() || matches!(c, '(' | ')') {
            true => '_',
            false => c,
        };
        let clean = |tag: &str| tag.chars().take(TAG_MAX).map(clean).collect::<String>();
        let tags = tags.take(TAGS_MAX).map(clean).collect::<Vec<_>>().join(",");
        if tags.contains(char::is_control) {
            return Err(InvalidField::Tags);
        }
        self.tags = tags;
        Ok(())
    }

    /// Sets the link. An empty link removes it.
    ///
    /// # Errors
    ///
    /// The link is invalid. The earlier link then stays.
    pub fn set_link(&mut self, link: &str) -> Result<(), InvalidField> {
        if !link.is_empty() && !is_link(link) {
            return Err(InvalidField::Link);
        }
        self.link = link.into();
        Ok(())
    }

    /// Whether no field is set.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether there is a title.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn has_title(&self) -> bool {
        !self.title.is_empty()
    }

    /// The alert with this text. Nothing in the text can pass for a title or a marker.
    #[must_use]
    pub fn compose(&self, text: &str) -> String {
        let (before, after) = self.around(text);
        [&before, text, &after].concat()
    }

    /// What [`compose`](Self::compose) puts before and after a text, for a text that is too large to copy.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn around(&self, text: &str) -> (String, String) {
        let (mut before, mut after) = (String::new(), String::new());
        if self.has_title() {
            let end = if text.is_empty() { "" } else { "\n" };
            _ = write!(before, "**{}**{end}", self.title);
        }
        before.extend(resembles_title(text).then_some(' '));
        after.extend(resembles_marker(text).then_some(' '));
        let has_priority = self.priority != Priority::Default;
        let priority = if has_priority {
            self.priority.name()
        } else {
            ""
        };
        let markers = [
            ("link", &*self.link),
            ("tags", &*self.tags),
            ("priority", priority),
        ];
        for (name, value) in markers.into_iter().filter(|(_, it)| !it.is_empty()) {
            _ = write!(after, " ({name} {value})");
        }
        (before, after)
    }

    /// The alert as the caption of a file, whose text has at most 4,096 bytes.
    #[must_use]
    pub fn compose_caption(&self, text: &str) -> String {
        self.compose(&prefix(text, CAPTION_TEXT_MAX).replace('\0', " "))
    }
}

fn resembles_title(text: &str) -> bool {
    let line = text.split_once('\n').map_or(text, |(line, _)| line);
    line.ends_with("**") && (line.starts_with("**") || line.contains(": **"))
}

fn resembles_marker(text: &str) -> bool {
    let before = text.strip_suffix(')').and_then(|it| it.rsplit_once(' '));
    before.is_some_and(|(before, _)| OPENERS.iter().any(|it| before.ends_with(it)))
}
