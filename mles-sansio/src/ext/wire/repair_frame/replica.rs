//! Syntax of the further frames on a link to a replica (spec: V10).

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::{channels_field, parse_name, parse_word, parse_words, range, ranges, words};
use crate::ext::wire::prefix_frame::{parse_names, write_names};
use crate::history::IdRange;
use crate::history::protection::{Lack, Profile};
use crate::types::Name;
use crate::types::limits::NUMBER_MAX;
use crate::wire::json::{self, Value};

/// Limit on the characters of a server's name.
const NAME_MAX: usize = 128;

/// Identifies a list of changes (V10.2).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ListId {
    pub(crate) number: u64,
    /// The supplier has recorded every change since the list with this number.
    pub(crate) since: u64,
}

/// A part of a list of changes. A channel without ranges may have changed anywhere.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Changed {
    pub(crate) list: ListId,
    pub(crate) channels: Vec<(Name, Vec<IdRange>)>,
}

/// The state of one end of a link (V10.4).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Report {
    pub(crate) profile: Profile,
    pub(crate) asker: AskerReport,
    pub(crate) supplier: SupplierReport,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct AskerReport {
    /// The number of the last list that is completely stored.
    pub(crate) confirmed: Option<u64>,
    pub(crate) is_failing: bool,
    pub(crate) lacking: u64,
    pub(crate) examples: Vec<(Name, Lack)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct SupplierReport {
    /// All earlier changes are confirmed.
    pub(crate) until: Option<u64>,
    pub(crate) backlog: u64,
}

impl Changed {
    pub(super) fn fields(&self) -> String {
        let ListId { number, since } = self.list;
        let channels = with_details(&self.channels, |list| ranges(list));
        format!(r#","list":{number},"since":{since}{channels}"#)
    }

    pub(super) fn parse(text: &str) -> Option<Self> {
        let [number, since] = json::members(text, ["list", "since"]).ok()?;
        Some(Self {
            list: ListId {
                number: number?.into_number()?,
                since: since?.into_number()?,
            },
            channels: parse_details(text, |list| {
                parse_words(list, |first, [high]| range(first, high))
            })?,
        })
    }
}

impl Report {
    pub(super) fn fields(&self) -> String {
        let Self {
            profile,
            asker,
            supplier,
        } = self;
        let examples = with_details(&asker.examples, |lack| match *lack {
            Lack::Payload { count, id, size } => words([(id, [size, count])].into_iter()),
            Lack::Retention => "retention".into(),
            Lack::Channel => "channel".into(),
        });
        format!(
            r#","name":"{name}","closed":{closed},"limit":{limit},"full":{full},"until":{until},"backlog":{backlog},"confirmed":{confirmed},"failing":{failing},"lacking":{lacking}{examples}"#,
            name = json::escaped(&String::from_iter(
                profile
                    .name
                    .chars()
                    .filter(|letter| *letter != '\0')
                    .take(NAME_MAX)
            )),
            closed = profile.is_closed,
            limit = profile.keep_bytes.min(NUMBER_MAX - 1),
            full = profile.is_full,
            until = supplier.until.unwrap_or(0).min(NUMBER_MAX - 1),
            backlog = supplier.backlog,
            confirmed = asker.confirmed.unwrap_or(0),
            failing = asker.is_failing,
            lacking = asker.lacking,
        )
    }

    pub(super) fn parse(text: &str) -> Option<Self> {
        let [name, closed, limit, full] =
            json::members(text, ["name", "closed", "limit", "full"]).ok()?;
        let [until, backlog] = json::members(text, ["until", "backlog"]).ok()?;
        let [confirmed, failing, lacking] =
            json::members(text, ["confirmed", "failing", "lacking"]).ok()?;
        let unless_zero = |number| (number > 0).then_some(number);
        Some(Self {
            profile: Profile {
                name: parse_name(name).filter(|name| name.chars().count() <= NAME_MAX)?,
                is_closed: flag(closed)?,
                keep_bytes: limit?.into_number()?,
                is_full: flag(full)?,
            },
            supplier: SupplierReport {
                until: unless_zero(until?.into_number()?),
                backlog: backlog?.into_number()?,
            },
            asker: AskerReport {
                confirmed: unless_zero(confirmed?.into_number()?),
                is_failing: flag(failing)?,
                lacking: lacking?.into_number()?,
                examples: parse_details(text, parse_lack)?,
            },
        })
    }
}

fn parse_lack(detail: &str) -> Option<Lack> {
    match detail {
        "retention" => Some(Lack::Retention),
        "channel" => Some(Lack::Channel),
        word => parse_word(word).map(|(id, [size, count])| Lack::Payload { count, id, size }),
    }
}

fn flag(value: Option<Value<'_>>) -> Option<bool> {
    match value? {
        Value::Bool(flag) => Some(flag),
        Value::Text(_) | Value::Other(_) => None,
    }
}

/// The fields `channels` and `details`, which has a string for each channel.
fn with_details<T>(channels: &[(Name, T)], describe: impl Fn(&T) -> String) -> String {
    let names = Vec::from_iter(channels.iter().map(|(name, _)| name.clone()));
    let details = Vec::from_iter(channels.iter().map(|(_, detail)| describe(detail).into()));
    format!(
        r#"{},"details":[{}]"#,
        channels_field(&names),
        write_names(&details)
    )
}

fn parse_details<T>(text: &str, parse: impl Fn(&str) -> Option<T>) -> Option<Vec<(Name, T)>> {
    let [names, details] = json::members(text, ["channels", "details"]).ok()?;
    let names = parse_names(&names?)?;
    let details = parse_names(&details?).filter(|details| details.len() == names.len())?;
    let pairs = names.into_iter().zip(details);
    pairs
        .map(|(name, detail)| Some((name, parse(&detail)?)))
        .collect()
}
