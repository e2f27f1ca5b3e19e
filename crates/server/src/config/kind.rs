//! The kinds of settings: how values are written, and which are in range.

use std::ops::RangeInclusive;

use super::units;

/// What the value of a setting is. Texts are what `--help` calls it, and the numbers beside them how many values there
/// can be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Number(Unit, RangeInclusive<u64>),
    /// True or false.
    Switch,
    /// The name of a file.
    File(usize),
    /// The name of a directory.
    Directory,
    /// A text with a syntax of its own.
    Text(&'static str, usize),
}

/// What a number counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unit {
    /// Things; `--help` calls their number so.
    Count(&'static str),
    Bytes,
    /// Milliseconds.
    Time,
}

/// As many values as users give.
pub(crate) const ANY: usize = usize::MAX;

/// The time to wait for a client: with less nobody could answer, and more would not protect anything.
pub(crate) const TIMEOUT: Kind = Kind::Number(Unit::Time, 10..=3_600_000);

impl Kind {
    /// What `--help` calls a value.
    pub(crate) fn value_name(&self) -> &'static str {
        match self {
            Kind::Number(Unit::Count(name), _) | Kind::Text(name, _) => name,
            Kind::Number(Unit::Bytes, _) => "SIZE",
            Kind::Number(Unit::Time, _) => "TIME",
            Kind::Switch => "BOOL",
            Kind::File(_) => "FILE",
            Kind::Directory => "DIR",
        }
    }

    /// What a value must be, with its article, for an error.
    pub(crate) fn noun(&self) -> &'static str {
        match self {
            Kind::Number(Unit::Count(_), _) => "a whole number",
            Kind::Number(Unit::Bytes, _) => "a size",
            Kind::Number(Unit::Time, _) => "a duration",
            Kind::Switch => "a boolean",
            Kind::File(_) => "the name of a file",
            Kind::Directory => "the name of a directory",
            Kind::Text(..) => "a string",
        }
    }

    /// How many values there can be.
    pub(crate) fn most(&self) -> usize {
        match self {
            Kind::Number(..) | Kind::Switch | Kind::Directory => 1,
            Kind::File(most) | Kind::Text(_, most) => *most,
        }
    }

    /// Whether the configuration file can have a value of that kind for this one.
    pub(crate) fn accepts(&self, written: ValueKind) -> bool {
        match written {
            ValueKind::Untyped | ValueKind::String => true,
            ValueKind::Integer => {
                matches!(self, Kind::Number(..) | Kind::Switch | Kind::Text(..))
            }
            ValueKind::Float => matches!(self, Kind::Number(Unit::Time, _)),
            ValueKind::Boolean => *self == Kind::Switch,
            ValueKind::Strings => self.most() > 1,
            ValueKind::Other(_) => false,
        }
    }
}

impl Unit {
    /// A number as a user would write it.
    pub(crate) fn show(self, number: u64) -> String {
        match self {
            Unit::Count(_) => number.to_string(),
            Unit::Bytes => units::show_size(number),
            Unit::Time => units::show_duration(number),
        }
    }

    /// The smallest and the largest value.
    pub(crate) fn show_range(self, range: &RangeInclusive<u64>) -> String {
        let [low, high] = [range.start(), range.end()].map(|bound| self.show(*bound));
        format!("{low} to {high}")
    }

    /// The number that a user wrote.
    ///
    /// # Errors
    /// What is wrong with it, and what to give.
    pub(crate) fn parse(self, text: &str, range: &RangeInclusive<u64>) -> Result<u64, String> {
        let (text, bounds) = (text.trim(), self.show_range(range));
        let (number, wrong) = match self {
            // The unit may follow the number, as in 24MB.
            Unit::Count(name) => (
                units::number(text.strip_suffix(name).unwrap_or(text).trim_end()),
                format!("a whole number: give {bounds}"),
            ),
            Unit::Bytes => (
                units::bytes(text),
                "a size: give bytes, or a number with KiB, MiB or GiB, such as 8MiB".to_owned(),
            ),
            Unit::Time => (
                units::milliseconds(text),
                "a duration: give seconds, or a number with ms, s, m or h, such as 10s".to_owned(),
            ),
        };
        match number {
            None if text.contains(',') => Err(format!("'{text}' is not {wrong}, without a comma")),
            None => Err(format!("'{text}' is not {wrong}")),
            Some(number) if range.contains(&number) => Ok(number),
            Some(_) => Err(format!("{text} is out of range: give {bounds}")),
        }
    }
}

/// The type of a value in the configuration file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ValueKind {
    /// The text of an option or a variable, which can be of any type.
    Untyped,
    Integer,
    Float,
    String,
    Boolean,
    /// An array of strings.
    Strings,
    /// A type that no setting has, with its article: "a date".
    Other(&'static str),
}

impl ValueKind {
    /// Its name with its article, for an error.
    pub(crate) fn name(self) -> &'static str {
        match self {
            ValueKind::Untyped => "text",
            ValueKind::Integer => "an integer",
            ValueKind::Float => "a float",
            ValueKind::String => "a string",
            ValueKind::Boolean => "a boolean",
            ValueKind::Strings => "an array",
            ValueKind::Other(name) => name,
        }
    }
}
