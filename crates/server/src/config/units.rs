//! Numbers, sizes and durations as users write them.

pub(crate) use mles_common::io::units::{
    GIB, KIB, MIB, bytes, milliseconds, number, show_duration, show_size,
};

/// True or false.
pub(crate) fn boolean(text: &str) -> Option<bool> {
    match &*text.to_ascii_lowercase() {
        "true" | "yes" | "on" | "1" => Some(true),
        "false" | "no" | "off" | "0" => Some(false),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::ops::RangeInclusive;

    use super::*;
    use crate::config::kind::Unit;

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
