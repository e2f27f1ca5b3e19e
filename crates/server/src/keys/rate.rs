//! The syntax of a send rate, for `rate=` and `--send-rate`: `120/m,256MiB/h`, or `none`.

use std::time::Duration;

use mles_sansio::control::{Quota, SendRate};

use super::line::Mistake;
use crate::base::units;

const FORM: Mistake = "a rate must have a form such as 10/m, 5/2s, 64MiB/h, 120/m,256MiB/h or none";

/// The longest period, in milliseconds.
const PERIOD_MAX: u64 = 366 * 86_400_000;

/// The largest amount.
const AMOUNT_MAX: u64 = 1 << 50;

pub fn parse(text: &str) -> Result<SendRate, Mistake> {
    let mut rate = SendRate::default();
    if ["none", "off"].contains(&&*text.to_ascii_lowercase()) {
        return Ok(rate);
    }
    for part in text.split(',') {
        let (amount, period) = part.split_once('/').ok_or(FORM)?;
        let (amount, period) = (amount.trim(), parse_period(period.trim()).ok_or(FORM)?);
        // `5k` could mean messages or bytes.
        let size = || units::bytes(amount).filter(|_| amount.contains(['B', 'b']));
        let (field, amount) = match units::number(amount) {
            Some(count) => (&mut rate.messages, count),
            None => (&mut rate.bytes, size().ok_or(FORM)?),
        };
        if amount > AMOUNT_MAX || period > PERIOD_MAX {
            return Err("the rate's amount or period is too large: write none for no limit");
        }
        let quota = Quota::new(amount, Duration::from_millis(period));
        let quota = quota.ok_or("a rate can't contain 0: write none for no limit")?;
        if field.replace(quota).is_some() {
            return Err("a rate has at most one limit on messages, and one on bytes");
        }
    }
    Ok(rate)
}

/// In milliseconds. A unit alone stands for one of it.
fn parse_period(text: &str) -> Option<u64> {
    if !text.ends_with(|c: char| c.is_ascii_alphabetic()) {
        return None;
    }
    units::milliseconds(text).or_else(|| units::milliseconds(&format!("1{text}")))
}

/// The form that [`parse`] accepts.
pub(crate) fn write(rate: &SendRate) -> String {
    let messages = rate.messages.map(|it| (it.amount().to_string(), it));
    let bytes = rate.bytes.map(|it| match units::show_size(it.amount()) {
        size if size.ends_with('B') => (size, it),
        size => (size + "B", it),
    });
    let parts = messages.into_iter().chain(bytes).map(|(amount, quota)| {
        let period = match quota.period().as_millis() as u64 {
            1000 => "s".to_owned(),
            60_000 => "m".to_owned(),
            3_600_000 => "h".to_owned(),
            86_400_000 => "d".to_owned(),
            period => units::show_duration(period),
        };
        format!("{amount}/{period}")
    });
    match rate.is_unlimited() {
        true => "none".to_owned(),
        false => Vec::from_iter(parts).join(","),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_limits_messages_bytes_or_both() {
        let quota = |amount, seconds| Quota::new(amount, Duration::from_secs(seconds));
        for (text, messages, bytes) in [
            ("10/m", quota(10, 60), None),
            ("20/2s", quota(20, 2), None),
            ("100B/d", None, quota(100, 86_400)),
            ("120/m,256MiB/h", quota(120, 60), quota(256 << 20, 3600)),
            ("none", None, None),
        ] {
            let rate = SendRate::new(messages, bytes);
            assert_eq!((parse(text), &*write(&rate)), (Ok(rate), text));
        }
        assert_eq!(parse("1 KiB / hour, 5/min"), parse("5/m,1KiB/h"));
    }

    #[test]
    fn an_unclear_rate_is_an_error() {
        let texts = "|10|10/|/m|10/5|0/m|10/0s|-1/m|1.5/m|5k/m|1MB/h|1/M|1/m,2/h|1/m,|1/9999d";
        for text in texts.split('|') {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
