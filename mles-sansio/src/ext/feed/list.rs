//! The channels that a feed asks for (spec: Z1.1).

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::{self, Write};

use crate::access::{Channels, ReservedName};

const PATTERNS_MAX: usize = 64;

/// From 1 to 64 exact names and prefixes. `Display` writes the form that [`parse`](Self::parse) reads.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct List(Vec<Channels>);

/// Why patterns are not a [`List`]. The text says what is allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum InvalidList {
    /// There are no patterns, or too many.
    Length,
    /// An exact name is empty.
    EmptyName,
    /// A `*` does not end its pattern.
    Star,
    /// A percent sign lacks its digits, or a name is not UTF-8 or contains a zero byte.
    Encoding,
}

impl fmt::Display for InvalidList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Length => "name 1 to 64 channels or prefixes, separated by commas",
            Self::EmptyName => "a channel's name is empty: write a comma in a name as %2C",
            Self::Star => "* may only end a prefix: write a star in a name as %2A",
            Self::Encoding => "write names in UTF-8 without a zero byte, and a percent sign as %25",
        })
    }
}

impl core::error::Error for InvalidList {}

impl List {
    /// A list of these patterns.
    ///
    /// # Errors
    ///
    /// The number of patterns, or a name, is invalid.
    ///
    /// [Unstable](crate::unstable).
    pub fn new(patterns: Vec<Channels>) -> Result<Self, InvalidList> {
        if !(1..=PATTERNS_MAX).contains(&patterns.len()) {
            return Err(InvalidList::Length);
        }
        for pattern in &patterns {
            match pattern {
                Channels::One(name) if name.is_empty() => return Err(InvalidList::EmptyName),
                Channels::One(it) | Channels::Prefix(it) if it.contains('\0') => {
                    return Err(InvalidList::Encoding);
                }
                Channels::One(_) | Channels::Prefix(_) => {}
            }
        }
        Ok(Self(patterns))
    }

    /// Parses patterns with commas between them, such as `house.*,garden`.
    ///
    /// # Errors
    ///
    /// What is wrong with the text.
    pub fn parse(text: &str) -> Result<Self, InvalidList> {
        let pattern = |text: &str| {
            let prefix = text.strip_suffix('*');
            let name = decode(prefix.unwrap_or(text))?.into();
            Ok(match prefix {
                Some(_) => Channels::Prefix(name),
                None => Channels::One(name),
            })
        };
        let patterns = text.split(',').take(PATTERNS_MAX + 1).map(pattern);
        Self::new(patterns.collect::<Result<_, _>>()?)
    }

    /// The patterns, in their order.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn patterns(&self) -> &[Channels] {
        &self.0
    }

    /// Whether a pattern matches this channel.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn matches(&self, channel: &str) -> bool {
        self.0.iter().any(|pattern| pattern.selects(channel))
    }
}

impl Channels {
    /// Whether it matches a channel in a feed or an expectation. There, a prefix does not reveal
    /// private channels.
    pub(crate) fn selects(&self, channel: &str) -> bool {
        match self {
            Self::One(name) => **name == *channel,
            Self::Prefix(prefix) => {
                channel.starts_with(&**prefix) && ReservedName::of(channel).is_none()
            }
        }
    }
}

impl fmt::Display for List {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, pattern) in self.0.iter().enumerate() {
            let (name, end) = match pattern {
                Channels::One(name) => (name, ""),
                Channels::Prefix(prefix) => (prefix, "*"),
            };
            f.write_str(if index == 0 { "" } else { "," })?;
            for c in name.chars() {
                match c {
                    '%' | ',' | '*' => write!(f, "%{:02X}", u32::from(c))?,
                    _ => f.write_char(c)?,
                }
            }
            f.write_str(end)?;
        }
        Ok(())
    }
}

fn decode(text: &str) -> Result<String, InvalidList> {
    let (mut input, mut bytes) = (text.bytes(), Vec::new());
    while let Some(byte) = input.next() {
        let mut digit = || char::from(input.next()?).to_digit(16);
        bytes.push(match byte {
            b'*' => return Err(InvalidList::Star),
            b'%' => match (digit(), digit()) {
                (Some(high), Some(low)) => (high * 16 + low) as u8,
                (None, _) | (_, None) => return Err(InvalidList::Encoding),
            },
            _ => byte,
        });
    }
    String::from_utf8(bytes).map_err(|_| InvalidList::Encoding)
}
