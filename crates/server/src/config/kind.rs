//! The kinds of settings: how values are written, and which are in range.

use std::ops::RangeInclusive;

use crate::base::units;

/// What the value of a setting is. Texts are what `--help` calls it, and the numbers beside them how many values there
/// can be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Kind {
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
pub enum Unit {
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::units::*;

    type Parsed = Result<u64, String>;

    fn number(text: &str, range: &RangeInclusive<u64>) -> Parsed {
        Unit::Count("N").parse(text, range)
    }

    fn size(text: &str, range: &RangeInclusive<u64>) -> Parsed {
        Unit::Bytes.parse(text, range)
    }

    fn duration(text: &str, range: &RangeInclusive<u64>) -> Parsed {
        Unit::Time.parse(text, range)
    }

    const ALL: RangeInclusive<u64> = 0..=u64::MAX;

    #[test]
    fn sizes() {
        for (bytes, texts) in [
            (0, "0"),
            (7, "7|007|7B|7 bytes"),
            (1 << 10, "1K|1KiB|1 kib|1024"),
            (8 << 20, "8M|8MiB|8 MiB| 8 MiB\t|8388608"),
            (1 << 18, "0.25 m"),
            (3 << 29, "1.5GiB"),
            (3 << 30, "3G|3GiB"),
            (1 << 40, "1TiB"),
        ] {
            for text in texts.split('|') {
                assert_eq!(size(text, &ALL), Ok(bytes), "{text}");
            }
        }
        let wrong = "|MiB|8MB|8kB|10 GB|-1|+1|1_000|1,000|1,5GiB|0x10|1.5|1.500MiB|1.MiB|.5MiB|1.5.5MiB|8MiB 1KiB";
        let right = "give bytes, or a number with KiB, MiB or GiB, such as 8MiB";
        for text in wrong.split('|') {
            let comma = if text.contains(',') {
                ", without a comma"
            } else {
                ""
            };
            let expected = format!("'{text}' is not a size: {right}{comma}");
            assert_eq!(size(text, &ALL), Err(expected));
        }
    }

    #[test]
    fn durations() {
        for (milliseconds, texts) in [
            (0, "0"),
            (250, "0.25"),
            (500, "500ms|0.5s"),
            (10_000, "10|10s|10S|10 sec | 10 seconds"),
            (90_000, "1m30s|1.5m"),
            (120_000, "2m|2 m|2min"),
            (3_660_000, "1 hour 1 min"),
            (86_400_000, "1d|24h"),
        ] {
            for text in texts.split('|') {
                assert_eq!(duration(text, &ALL), Ok(milliseconds), "{text}");
            }
        }
        let wrong = "|s|-1s|+1|5M|1us|ten|1m30|1,5s|1.500s|00:10|1m-1s";
        let right = "give seconds, or a number with ms, s, m or h, such as 10s";
        for text in wrong.split('|') {
            let comma = if text.contains(',') {
                ", without a comma"
            } else {
                ""
            };
            let expected = format!("'{text}' is not a duration: {right}{comma}");
            assert_eq!(duration(text, &ALL), Err(expected));
        }
    }

    #[test]
    fn ranges() {
        assert_eq!(number("7", &(1..=9)), Ok(7));
        assert_eq!(number(" 7 ", &(1..=9)), Ok(7));
        assert_eq!(number("1_000", &(1..=2000)), Ok(1000));
        assert_eq!(Unit::Count("MB").parse("24MB", &(0..=99)), Ok(24));
        for text in ["_1", "1_", "1__0", "", "+7"] {
            let expected = format!("'{text}' is not a whole number: give 0 to 2000");
            assert_eq!(number(text, &(0..=2000)), Err(expected));
        }
        let (sizes, times) = (4 * KIB..=GIB, 10..=3_600_000);
        for (result, text, range) in [
            (number("0", &(1..=9)), "0", "1 to 9"),
            (
                number("99999999999999999999", &(1..=9)),
                "99999999999999999999",
                "1 to 9",
            ),
            (size("1", &sizes), "1", "4KiB to 1GiB"),
            (size("99999999999G", &sizes), "99999999999G", "4KiB to 1GiB"),
            (duration("0", &times), "0", "10ms to 1h"),
            (duration("61m", &times), "61m", "10ms to 1h"),
        ] {
            assert_eq!(result, Err(format!("{text} is out of range: give {range}")));
        }
    }

    #[test]
    fn shown_as_written() {
        for text in ["0", "1", "1000", "1KiB", "1025", "8MiB", "1536MiB", "2GiB"] {
            assert_eq!(size(text, &ALL).map(show_size).as_deref(), Ok(text));
        }
        for text in ["0ms", "10ms", "1500ms", "10s", "90s", "1m", "24h"] {
            assert_eq!(duration(text, &ALL).map(show_duration).as_deref(), Ok(text));
        }
    }
}
