//! The settings of silence alarms: `--expect` and `--alarm-channel`.
//!
//! The node watches the channels and publishes the alarms. The history file stores their state.

use std::time::Duration;

use mles_common::io::text::is_blank;
use mles_common::link::visible;
use mles_sansio::access::Channels;
use mles_sansio::silence::Expectations;
use mles_sansio::{HEADER_MAX, Name};

use crate::config::check::Check;
use crate::keys::patterns;
use crate::settings::Settings;

type Rule = (Channels, Option<Duration>);

const DAY: u64 = 24 * 60 * 60;

/// In seconds, largest first.
const UNITS: [(char, u64); 4] = [('d', DAY), ('h', 3600), ('m', 60), ('s', 1)];

impl Check {
    pub(crate) fn expectations(&mut self) -> Option<Expectations> {
        let rules = self.list("expect", parse_rule, write_rule);
        let channel = self.text("alarm-channel", parse_channel, ToString::to_string);
        let what = "a channel for its alarms: add --alarm-channel alarms, for example";
        self.needs("expect", "alarm-channel", what);
        let what = "channels to watch: add --expect 'house.*=10m', for example";
        self.needs("alarm-channel", "expect", what);
        for (at, rule) in rules.iter().enumerate() {
            if let Some(other) = rules[..at]
                .iter()
                .find(|it| it.0 == rule.0 && it.1 != rule.1)
            {
                let [first, second] = [other, rule].map(write_rule);
                let what = format!(
                    "'{first}' and '{second}' apply to the same channels: remove one of them"
                );
                self.refuse("expect", what);
            }
            if matches!(rule, (Channels::One(name), Some(_)) if Some(name) == channel.as_ref()) {
                let what = "the alarm channel cannot be watched: choose another --alarm-channel";
                self.refuse("expect", what);
            }
        }
        Some(Expectations::new(rules, channel?))
    }
}

fn parse_rule(text: &str) -> Result<Rule, String> {
    let parse = || {
        let form = "give a pattern and a time, such as 'house.*=10m' or jobs.backup=25h";
        let parts = text
            .rsplit_once('=')
            .filter(|(it, _)| !it.trim_matches(is_blank).is_empty());
        let (pattern, time) = parts.ok_or(form)?;
        let time = parse_time(&time.trim_matches(is_blank).to_ascii_lowercase())?;
        Ok((patterns::parse_in_rule(pattern)?, time))
    };
    parse().map_err(|why: &str| format!("'{text}': {why}"))
}

fn parse_time(text: &str) -> Result<Option<Duration>, &'static str> {
    if text == "off" {
        return Ok(None);
    }
    let is_valid =
        |time: &Duration| (1..=90 * DAY).contains(&time.as_secs()) && time.subsec_nanos() == 0;
    let why = "give a time from 1s to 90d, such as 30s, 10m, 25h or 7d, or off";
    crate::base::time::duration(text)
        .filter(is_valid)
        .map(Some)
        .ok_or(why)
}

pub(crate) fn parse_channel(text: &str) -> Result<Name, String> {
    let name = visible(text);
    match name.is_empty() || name.contains(['\0', '*']) || name.len() > HEADER_MAX / 2 {
        true => Err("give the name of one channel, such as alarms".to_owned()),
        false => Ok(name.into()),
    }
}

fn write_time(time: Duration) -> String {
    let seconds = time.as_secs();
    let unit = UNITS.iter().find(|(_, it)| seconds.is_multiple_of(*it));
    let (letter, unit) = unit.copied().unwrap_or(('s', 1));
    format!("{}{letter}", seconds / unit)
}

fn write_rule((pattern, time): &Rule) -> String {
    let time = time.map_or_else(|| "off".to_owned(), write_time);
    format!("{}={time}", patterns::write(pattern))
}

/// The lines for `--check-config`.
pub(crate) fn explain(expectations: &Expectations) -> impl Iterator<Item = String> {
    expectations.rules.iter().map(|(pattern, time)| {
        let effect = time.map_or_else(
            || "not watched".to_owned(),
            |time| {
                let (time, channel) = (write_time(time), &expectations.alarm_channel);
                format!("alarm on '{channel}' after {time} without a message")
            },
        );
        format!("expect: {}: {effect}", patterns::describe(pattern))
    })
}

/// Settings with which an alarm may be missing.
pub(crate) fn warnings(settings: &Settings) -> Vec<String> {
    let Some(Expectations { rules, .. }) = &settings.expectations else {
        return Vec::new();
    };
    let is_watched_prefix = |it: &Rule| matches!(it, (Channels::Prefix(_), Some(_)));
    let config = &settings;
    let found = [
        config.history.file.is_none().then_some(
            "--expect: without a history file, a restart forgets the raised alarms, and the channels that a prefix \
             has matched; add --history-file",
        ),
        (config.peering.trusts() && rules.iter().any(is_watched_prefix)).then_some(
            "--expect: a server with an upstream or a shared database knows only the channels that are used on it, \
             so a prefix can miss channels; name each channel, or use --expect on the root server",
        ),
    ];
    found.into_iter().flatten().map(str::to_owned).collect()
}
