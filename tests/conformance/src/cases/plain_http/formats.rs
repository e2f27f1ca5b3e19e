//! Percent-encoding and times, as addresses and answers contain them.

use std::fmt::Write as _;

/// A day in microseconds.
pub(crate) const DAY: u64 = 86_400_000_000;

/// Percent-encodes a text. A plus sign stays, because it stands for itself in channels and keys.
pub(crate) fn encoded(text: &str) -> String {
    let mut encoded = String::new();
    for byte in text.bytes() {
        match byte.is_ascii_alphanumeric() || b"-._~+".contains(&byte) {
            true => encoded.push(char::from(byte)),
            false => _ = write!(encoded, "%{byte:02X}"),
        }
    }
    encoded
}

/// Undoes percent-encoding once. A malformed escape stays.
pub(crate) fn decoded(text: &str) -> String {
    let mut parts = text.split('%');
    let mut bytes = Vec::from(parts.next().unwrap_or_default());
    for part in parts {
        match part.get(..2).and_then(|it| u8::from_str_radix(it, 16).ok()) {
            Some(byte) => bytes.extend([byte].into_iter().chain(part.bytes().skip(2))),
            None => bytes.extend([b'%'].into_iter().chain(part.bytes())),
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

/// The date in UTC of a Unix time in microseconds.
pub(crate) fn date(ts: u64) -> String {
    let (mut year, mut month, mut days) = (1970_u64, 1, ts / DAY);
    loop {
        let is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
        let length = match month {
            2 => 28 + u64::from(is_leap),
            4 | 6 | 9 | 11 => 30,
            _ => 31,
        };
        if days < length || year > 9999 {
            return format!("{year}-{month:02}-{:02}", days + 1);
        }
        days -= length;
        (year, month) = (year + month / 12, month % 12 + 1);
    }
}

/// A Unix time in microseconds as RFC 3339, in UTC with six decimals.
pub(crate) fn time(ts: u64) -> String {
    let (seconds, micros) = (ts % DAY / 1_000_000, ts % 1_000_000);
    let (hour, minute, second) = (seconds / 3600, seconds / 60 % 60, seconds % 60);
    format!(
        "{}T{hour:02}:{minute:02}:{second:02}.{micros:06}Z",
        date(ts)
    )
}

/// Whether a text is a TIME of Q3.5 that lies within a minute of `ts`.
pub(crate) fn is_time_near(text: &str, ts: u64) -> bool {
    let text = text.to_ascii_uppercase().replace("+00:00", "Z");
    let shape = text.replace(|letter: char| letter.is_ascii_digit(), "0");
    let near = time(ts.saturating_sub(crate::MINUTE))..=time(ts.saturating_add(crate::MINUTE));
    shape == "0000-00-00T00:00:00.000000Z" && near.contains(&text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percent_encoding_is_undone_once() {
        assert_eq!(encoded("a+ä /%41"), "a+%C3%A4%20%2F%2541");
        assert_eq!(decoded("a+%c3%A4%20%2F%2541%x%"), "a+ä /%41%x%");
    }

    #[test]
    fn times_follow_the_calendar() {
        // An example of RFC 3339, and the day that starts 11,016 days after 1970.
        assert_eq!(time(482_196_050_520_000), "1985-04-12T23:20:50.520000Z");
        assert_eq!(date(11_016 * DAY), "2000-02-29");
    }

    #[test]
    fn a_time_needs_six_decimals_and_utc() {
        let is_near = |text| is_time_near(text, 482_196_050_520_000);
        assert!(is_near("1985-04-12T23:20:50.520000Z"));
        assert!(is_near("1985-04-12t23:20:51.000000+00:00"));
        assert!(!is_near("1985-04-12T23:20:50.52Z"));
        assert!(!is_near("1985-04-12T23:20:50.520000+01:00"));
        assert!(!is_near("1985-04-12T22:20:50.520000Z"));
    }
}
