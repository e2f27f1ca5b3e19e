//! Which channels are kept, and for how long (spec: V4.1).

use alloc::vec::Vec;
use core::fmt;
use core::time::Duration;

use crate::access::{Channels, ReservedName};
use crate::types::micros;

/// How long the archive keeps the messages of a channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Retention {
    /// The channel is not kept, and its archived messages are deleted.
    Off,
    /// Only the newest message is kept, forever.
    Latest,
    /// Messages expire at this age.
    For(Duration),
    /// Messages never expire.
    Forever,
}

const HOUR: u64 = 60 * 60;

/// The units of a duration, in seconds, longest first.
const UNITS: [(char, u64); 4] = [
    ('y', 365 * 24 * HOUR),
    ('w', 7 * 24 * HOUR),
    ('d', 24 * HOUR),
    ('h', HOUR),
];

impl Retention {
    /// Parses `off`, `latest`, `forever`, or a whole number above 0 with `h`, `d`, `w` or `y`.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let duration = |(unit, seconds): (char, u64)| {
            let digits = text.strip_suffix(unit).filter(|it| !it.starts_with('+'))?;
            let count = digits.parse::<u32>().ok().filter(|count| *count > 0)?;
            Some(Self::For(Duration::from_secs(u64::from(count) * seconds)))
        };
        match text {
            "off" => Some(Self::Off),
            "latest" => Some(Self::Latest),
            "forever" => Some(Self::Forever),
            _ => UNITS.into_iter().find_map(duration),
        }
    }

    /// The time before which messages have expired. Both times are in microseconds since 1970.
    #[must_use]
    pub fn expired_before(self, unix: u64) -> u64 {
        match self {
            Self::For(age) => unix.saturating_sub(micros(age)),
            Self::Off | Self::Latest | Self::Forever => 0,
        }
    }

    /// Whether the archive has more messages of the channel than its newest.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn keeps_older(self) -> bool {
        matches!(self, Self::For(_) | Self::Forever)
    }
}

impl fmt::Display for Retention {
    /// The form that [`parse`](Self::parse) accepts, in years, days or hours.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = match self {
            Self::Off => return f.write_str("off"),
            Self::Latest => return f.write_str("latest"),
            Self::Forever => return f.write_str("forever"),
            Self::For(age) => age.as_secs(),
        };
        // Weeks are used only if the number of days is too large for `parse`.
        let needs_weeks = seconds / (24 * HOUR) > u32::MAX.into();
        let fits = |(unit, length): &(char, u64)| {
            (*unit != 'w' || needs_weeks) && seconds.is_multiple_of(*length)
        };
        let (unit, length) = UNITS.into_iter().find(fits).unwrap_or(('h', HOUR));
        write!(f, "{}{unit}", seconds.div_ceil(length))
    }
}

/// The retentions of a server. By default, no channel is kept.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Retentions {
    rules: Vec<(Channels, Retention)>,
    is_remote: bool,
}

impl Retentions {
    /// The longest matching pattern decides. A full name counts as longer than any prefix. Of two
    /// equal patterns, the later one counts.
    #[must_use]
    pub fn new(rules: Vec<(Channels, Retention)>) -> Self {
        Self {
            rules,
            is_remote: false,
        }
    }

    /// The same rules for a server that reads the archive of another server. Its node sends requests
    /// only for clients, and does not stay joined to kept channels.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn into_remote(mut self) -> Self {
        self.is_remote = true;
        self
    }

    /// Whether another server has the archive.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn is_remote(&self) -> bool {
        self.is_remote
    }

    /// The rules, in their original order.
    ///
    /// [Unstable](crate::unstable).
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &(Channels, Retention)> {
        self.rules.iter()
    }

    /// Whether no rule keeps anything.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn keeps_nothing(&self) -> bool {
        self.rules.iter().all(|(_, it)| *it == Retention::Off)
    }

    /// The retention of the rule that matches a channel, which may be [`Retention::Off`].
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn of(&self, channel: &str) -> Option<Retention> {
        if ReservedName::of(channel) == Some(ReservedName::Personal) {
            return None; // Y3.4
        }
        let matching = self.rules.iter().filter_map(|(pattern, retention)| {
            let length = match pattern {
                Channels::One(name) => (**name == *channel).then_some(usize::MAX),
                Channels::Prefix(start) => channel.starts_with(&**start).then_some(start.len()),
            };
            Some((length?, *retention))
        });
        let longest = matching.max_by_key(|(length, _)| *length);
        longest.map(|(_, retention)| retention)
    }

    /// The retention of a channel, if it is kept.
    #[must_use]
    pub fn kept(&self, channel: &str) -> Option<Retention> {
        self.of(channel).filter(|it| *it != Retention::Off)
    }
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString;
    use alloc::vec;

    use super::*;

    /// V4.1
    #[test]
    fn retentions_are_parsed_and_written() {
        let written = |text| Retention::parse(text).map(|it| it.to_string());
        for same in ["off", "latest", "forever", "1y", "7d", "36h", "4294967295w"] {
            assert_eq!(written(same).as_deref(), Some(same));
        }
        assert_eq!(written("2w").as_deref(), Some("14d"));
        for wrong in [
            "",
            "d",
            "0d",
            "+1d",
            "-1d",
            "1m",
            "1.5y",
            "7",
            "9999999999y",
        ] {
            assert_eq!(written(wrong), None, "{wrong}");
        }
    }

    /// V4.1
    #[test]
    fn the_longest_pattern_decides() {
        let rules = Retentions::new(vec![
            (Channels::One("cam.door".into()), Retention::Latest),
            (Channels::Prefix("cam.".into()), Retention::Off),
            (Channels::Prefix("cam.door".into()), Retention::Off),
            (Channels::Prefix("".into()), Retention::Forever),
        ]);
        assert_eq!(rules.kept("family"), Some(Retention::Forever));
        assert_eq!(rules.kept("cam.door"), Some(Retention::Latest));
        assert_eq!(rules.of("cam.yard"), Some(Retention::Off));
        assert_eq!(rules.kept("cam.yard"), None);
        assert_eq!(Retentions::default().of("family"), None);
    }
}
