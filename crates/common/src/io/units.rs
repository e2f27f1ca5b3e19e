//! Parses and shows numbers, sizes and durations as users write them.

/// Bytes in a KiB.
pub const KIB: u64 = 1 << 10;
/// Bytes in a MiB.
pub const MIB: u64 = 1 << 20;
/// Bytes in a GiB.
pub const GIB: u64 = 1 << 30;

/// A whole number, which may be grouped as in the configuration file: 1_000.
#[must_use]
pub fn number(text: &str) -> Option<u64> {
    let is_grouped = text.split('_').all(|part| digits(part).is_some());
    digits(&text.replace('_', "")).filter(|_| is_grouped)
}

/// A number of bytes, with or without a unit, which is a power of 1024. MB is refused: it can mean a million bytes.
#[must_use]
pub fn bytes(text: &str) -> Option<u64> {
    let (amount, unit) = split(text);
    match &*unit.to_ascii_lowercase() {
        "" | "b" | "byte" | "bytes" => digits(amount),
        "k" | "kib" => times(amount, KIB),
        "m" | "mib" => times(amount, MIB),
        "g" | "gib" => times(amount, GIB),
        "t" | "tib" => times(amount, 1024 * GIB),
        _ => None,
    }
}

/// A duration in milliseconds: seconds, or numbers with units, such as 1m30s.
#[must_use]
pub fn milliseconds(text: &str) -> Option<u64> {
    let (mut amount, mut rest) = split(text);
    if rest.is_empty() {
        return times(amount, 1_000);
    }
    let mut sum = 0_u64;
    loop {
        let end = rest.find(|c: char| !c.is_ascii_alphabetic());
        let (unit, after) = rest.split_at(end.unwrap_or(rest.len()));
        let unit = match &*unit.to_ascii_lowercase() {
            // A month in systemd.
            _ if unit == "M" => return None,
            "ms" | "msec" | "millisecond" | "milliseconds" => 1,
            "s" | "sec" | "secs" | "second" | "seconds" => 1_000,
            "m" | "min" | "mins" | "minute" | "minutes" => 60_000,
            "h" | "hr" | "hrs" | "hour" | "hours" => 3_600_000,
            "d" | "day" | "days" => 86_400_000,
            _ => return None,
        };
        sum = sum.saturating_add(times(amount, unit)?);
        if after.is_empty() {
            return Some(sum);
        }
        (amount, rest) = split(after.trim_start());
    }
}

/// A size in the largest unit that divides it.
#[must_use]
pub fn show_size(bytes: u64) -> String {
    show(bytes, [(GIB, "GiB"), (MIB, "MiB"), (KIB, "KiB")], "")
}

/// So many milliseconds in the largest unit that divides them.
#[must_use]
pub fn show_duration(milliseconds: u64) -> String {
    let units = [(3_600_000, "h"), (60_000, "m"), (1_000, "s")];
    show(milliseconds, units, "ms")
}

/// A number in the first of these units that divides it, else in the smallest one.
fn show(number: u64, units: [(u64, &str); 3], smallest: &str) -> String {
    let mut units = units.into_iter();
    let unit = units.find(|(unit, _)| number >= *unit && number.is_multiple_of(*unit));
    let (unit, name) = unit.unwrap_or((1, smallest));
    format!("{}{name}", number / unit)
}

/// A size for people, rounded down in the largest unit in which it is at least 10.
#[must_use]
pub fn rough_size(bytes: u64) -> String {
    let units = [(GIB, "GiB"), (MIB, "MiB"), (KIB, "KiB")];
    let unit = units.into_iter().find(|(unit, _)| bytes >= 10 * unit);
    let (unit, name) = unit.unwrap_or((1, "B"));
    format!("{} {name}", bytes / unit)
}

/// The leading number, and the rest without spaces before it.
fn split(text: &str) -> (&str, &str) {
    let end = text.find(|c: char| !c.is_ascii_digit() && c != '.');
    let (number, rest) = text.split_at(end.unwrap_or(text.len()));
    (number, rest.trim_start())
}

/// The number times the unit, rounded down. A fraction has one or two digits: with three, the point could separate
/// thousands.
fn times(number: &str, unit: u64) -> Option<u64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, "0"));
    let hundredths = match fraction.len() {
        1 => digits(fraction)? * 10,
        2 => digits(fraction)?,
        _ => return None,
    };
    // No unit is so large that this overflows.
    let part = unit * hundredths / 100;
    Some(digits(whole)?.saturating_mul(unit).saturating_add(part))
}

/// A number of digits only: `parse` alone accepts a `+`. One that does not fit becomes `u64::MAX`, which is out of range.
fn digits(text: &str) -> Option<u64> {
    (!text.is_empty() && text.bytes().all(|b| b.is_ascii_digit()))
        .then(|| text.parse().unwrap_or(u64::MAX))
}
