//! Syntax of the frames with which archives repair each other (spec: V9.2).

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write;

use super::history_frame::text_of;
use super::prefix_frame::{parse_names, write_names};
use crate::history::repair::{Inventory, Span, Wanted};
use crate::history::{IdRange, Position, Retention, Tombstone};
use crate::types::limits::NUMBER_MAX;
use crate::types::{EntryId, Frame, Name, NodeId};
use crate::wire::header::HEADER_MAX;
use crate::wire::json::{self, Value};
use crate::wire::link_frame::hex128;

pub(crate) mod replica;

use replica::{Changed, Report};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RepairFrame {
    /// These channels have changed.
    Offer(Vec<Name>),
    Request(Request),
    /// `is_partial`: the sender has messages that are not in its archive yet.
    Answer {
        answer: Answer,
        is_partial: bool,
        /// How long the sender keeps the channel (V10.5).
        keep: Option<Retention>,
    },
    Report(Box<Report>),
    /// The next frame continues a payload of this size (V10.6).
    Part {
        size: u64,
    },
    /// The parts are the payload of the next message.
    Assemble,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Request {
    /// For the channels after this name.
    Names(Name),
    /// For the changed channels after this name (V10.2).
    Changes(Name),
    Compare(Name, Wanted, u128),
    Get(Name, Wanted, Inventory),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    Channels(Vec<Name>),
    Changed(Changed),
    Same,
    Differs,
    Copies(CopiesHeader),
    Failed,
}

/// The next `count` messages of the link belong to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CopiesHeader {
    pub(crate) last: EntryId,
    pub(crate) count: u64,
    /// The id and the size of each payload that is left out.
    pub(crate) stubs: Vec<(EntryId, u64)>,
    pub(crate) deleted: Vec<Tombstone>,
    pub(crate) holes: Vec<Position>,
    /// The id and the size of each payload that is too large for the asker (V10.5).
    pub(crate) withheld: Vec<(EntryId, u64)>,
}

impl RepairFrame {
    pub(crate) fn compose(&self, uid: NodeId) -> Frame {
        let (kind, fields) = match self {
            Self::Offer(names) => ("offer", channels_field(names)),
            Self::Request(request) => request.fields(),
            Self::Answer {
                answer,
                is_partial,
                keep,
            } => {
                let (kind, mut fields) = answer.fields();
                if *is_partial {
                    fields += r#","partial":true"#;
                }
                if let Some(keep) = keep {
                    _ = write!(fields, r#","keep":"{keep}""#);
                }
                (kind, fields)
            }
            Self::Report(report) => ("report", report.fields()),
            Self::Part { size } => ("part", format!(r#","size":{size}"#)),
            Self::Assemble => ("assemble", String::new()),
        };
        Frame::text(format!(
            r#"{{"uid":"{uid}","peer":true,"repair":"{kind}"{fields}}}"#
        ))
    }

    /// Returns the frame with its sender. `None` if it is invalid or of another kind.
    pub(crate) fn parse(frame: &Frame) -> Option<(NodeId, Self)> {
        let text = text_of(frame)?;
        let fields = [
            "uid", "peer", "repair", "partial", "channels", "after", "keep", "size",
        ];
        let [uid, peer, kind, partial, channels, after, keep, size] =
            json::members(text, fields).ok()?;
        let keep = keep.and_then(|keep| Retention::parse(&keep.into_string()?));
        let channels =
            || parse_names(&channels?).filter(|names| names.iter().all(|name| !name.is_empty()));
        let answer = |answer| Self::Answer {
            answer,
            is_partial: partial == Some(Value::Bool(true)),
            keep,
        };
        let parsed = match &*kind?.into_string()? {
            "offer" => Self::Offer(channels()?),
            "names" => Self::Request(Request::Names(parse_name(after)?)),
            "compare" => Self::Request(parse_compare(text)?),
            "get" => Self::Request(parse_get(text)?),
            "channels" => answer(Answer::Channels(channels()?)),
            "same" => answer(Answer::Same),
            "differs" => answer(Answer::Differs),
            "copies" => answer(Answer::Copies(parse_copies(text)?)),
            "failed" => answer(Answer::Failed),
            "changes" => Self::Request(Request::Changes(parse_name(after)?)),
            "changed" => answer(Answer::Changed(Changed::parse(text)?)),
            "report" => Self::Report(Box::new(Report::parse(text)?)),
            "part" => Self::Part {
                size: size?.into_number()?,
            },
            "assemble" => Self::Assemble,
            _ => return None,
        };
        (peer? == Value::Bool(true)).then_some((NodeId(hex128(&uid?.into_string()?)?), parsed))
    }
}

/// Returns whether the frame is a repair frame, and panics if it does not survive a round trip.
pub fn fuzz(frame: &Frame) -> bool {
    let Some((uid, parsed)) = RepairFrame::parse(frame) else {
        return false;
    };
    assert_eq!(
        RepairFrame::parse(&parsed.compose(uid)),
        Some((uid, parsed))
    );
    true
}

impl Request {
    fn fields(&self) -> (&'static str, String) {
        match self {
            Self::Names(after) => ("names", format!(r#","after":"{}""#, json::escaped(after))),
            Self::Changes(after) => ("changes", format!(r#","after":"{}""#, json::escaped(after))),
            Self::Compare(channel, wanted, digest) => (
                "compare",
                format!(
                    r#"{},"digest":"{digest:032x}""#,
                    wanted_fields(channel, wanted)
                ),
            ),
            Self::Get(channel, wanted, inventory) => {
                let [rows, stubs, deleted] =
                    [&inventory.have, &inventory.stubs, &inventory.deleted]
                        .map(|list| ranges(list));
                let (wanted, holes) = (wanted_fields(channel, wanted), holes(&inventory.holes));
                (
                    "get",
                    format!(
                        r#"{wanted},"rows":"{rows}","stubs":"{stubs}","tombstones":"{deleted}","holes":"{holes}""#
                    ),
                )
            }
        }
    }
}

impl Answer {
    fn fields(&self) -> (&'static str, String) {
        match self {
            Self::Channels(names) => ("channels", channels_field(names)),
            Self::Changed(changed) => ("changed", changed.fields()),
            Self::Same => ("same", String::new()),
            Self::Differs => ("differs", String::new()),
            Self::Failed => ("failed", String::new()),
            Self::Copies(header) => {
                let stubs = sizes(&header.stubs);
                let withheld = match &header.withheld[..] {
                    [] => String::new(),
                    list => format!(r#","withheld":"{}""#, sizes(list)),
                };
                let deleted = words(
                    header
                        .deleted
                        .iter()
                        .map(|Tombstone { range, newest }| (range.first(), [range.high, *newest])),
                );
                let (last, count, holes) = (bound(header.last), header.count, holes(&header.holes));
                (
                    "copies",
                    format!(
                        r#","last":"{last}","count":{count}{withheld},"stubs":"{stubs}","tombstones":"{deleted}","holes":"{holes}""#
                    ),
                )
            }
        }
    }
}

/// V9.4. It contains no times, because two archives may have corrected a wrong clock differently.
pub(crate) fn digest_of(inventory: &Inventory) -> u128 {
    let holes = words(inventory.holes.iter().map(|end| (end.id, [])));
    let lines = [
        ranges(&inventory.have),
        ranges(&inventory.stubs),
        ranges(&inventory.deleted),
        holes,
    ];
    let hash = hmac_sha256::Hash::hash(lines.join("\n").as_bytes());
    u128::from_be_bytes(core::array::from_fn(|index| hash[index]))
}

fn channels_field(names: &[Name]) -> String {
    format!(r#","channels":[{}]"#, write_names(names))
}

fn wanted_fields(
    channel: &str,
    Wanted {
        span,
        start,
        max,
        only_latest,
    }: &Wanted,
) -> String {
    let (channel, after, last) = (json::escaped(channel), bound(span.after), bound(span.last));
    let latest = if *only_latest {
        r#","latest":true"#
    } else {
        ""
    };
    format!(
        r#","of":"{channel}","after":"{after}","last":"{last}","start":{start},"size":{max}{latest}"#
    )
}

fn bound(id: EntryId) -> String {
    words([(id, [])].into_iter())
}

fn ranges(list: &[IdRange]) -> String {
    words(list.iter().map(|range| (range.first(), [range.high])))
}

fn sizes(list: &[(EntryId, u64)]) -> String {
    words(list.iter().map(|(id, size)| (*id, [*size])))
}

fn holes(list: &[Position]) -> String {
    words(list.iter().map(|end| (end.id, [end.ts])))
}

/// Each word is an id, and further numbers after dots.
fn words<const N: usize>(list: impl Iterator<Item = (EntryId, [u64; N])>) -> String {
    let mut text = String::new();
    for (id, numbers) in list {
        _ = write!(text, "{:012x}.{}", id.server, id.number);
        numbers
            .iter()
            .for_each(|number| _ = write!(text, ".{number}"));
        text.push(' ');
    }
    text.pop();
    text
}

fn parse_word<const N: usize>(word: &str) -> Option<(EntryId, [u64; N])> {
    let mut parts = word.split('.');
    let server = parts
        .next()
        .filter(|digits| digits.len() == 12 && !word.contains('+'))?;
    let mut next = || {
        parts
            .next()?
            .parse()
            .ok()
            .filter(|number| *number < NUMBER_MAX)
    };
    let (id, mut numbers) = (
        EntryId {
            server: u64::from_str_radix(server, 16).ok()?,
            number: next()?,
        },
        [0; N],
    );
    for number in &mut numbers {
        *number = next()?;
    }
    parts.next().is_none().then_some((id, numbers))
}

fn parse_list<const N: usize, T>(
    list: Option<Value<'_>>,
    item: impl Fn(EntryId, [u64; N]) -> Option<T>,
) -> Option<Vec<T>> {
    parse_words(&list?.into_string()?, item)
}

/// The ids must rise, and none may have the number 0.
fn parse_words<const N: usize, T>(
    list: &str,
    item: impl Fn(EntryId, [u64; N]) -> Option<T>,
) -> Option<Vec<T>> {
    let mut previous = Span::ALL.after;
    let parse = |word: &str| {
        let (id, numbers) = parse_word(word)?;
        let rises = core::mem::replace(&mut previous, id) < id;
        item(id, numbers).filter(|_| rises && id.number > 0)
    };
    list.split_ascii_whitespace().map(parse).collect()
}

fn parse_bound(value: Option<Value<'_>>) -> Option<EntryId> {
    parse_word(&value?.into_string()?).map(|(id, [])| id)
}

fn range(first: EntryId, high: u64) -> Option<IdRange> {
    (first.number <= high).then(|| IdRange::new(first.server, first.number, high))
}

fn parse_holes(list: Option<Value<'_>>) -> Option<Vec<Position>> {
    parse_list(list, |id, [ts]| Some(Position::new(ts, id)))
}

fn parse_name(value: Option<Value<'_>>) -> Option<Name> {
    value?
        .into_string()
        .filter(|name| name.len() <= HEADER_MAX && !name.contains('\0'))
        .map(Name::from)
}

fn parse_wanted(text: &str) -> Option<(Name, Wanted)> {
    let [channel, after, last, start, max, latest] =
        json::members(text, ["of", "after", "last", "start", "size", "latest"]).ok()?;
    let (channel, span) = (
        parse_name(channel)?,
        Span {
            after: parse_bound(after)?,
            last: parse_bound(last)?,
        },
    );
    let wanted = Wanted {
        span,
        start: start?.into_number()?,
        max: max?.into_number()?,
        only_latest: latest == Some(Value::Bool(true)),
    };
    (!channel.is_empty() && span.after < span.last).then_some((channel, wanted))
}

fn parse_compare(text: &str) -> Option<Request> {
    let ((channel, wanted), [digest]) =
        (parse_wanted(text)?, json::members(text, ["digest"]).ok()?);
    Some(Request::Compare(
        channel,
        wanted,
        hex128(&digest?.into_string()?)?,
    ))
}

fn parse_get(text: &str) -> Option<Request> {
    let (channel, wanted) = parse_wanted(text)?;
    let [rows, stubs, deleted, holes] =
        json::members(text, ["rows", "stubs", "tombstones", "holes"]).ok()?;
    let ranges = |list| parse_list(list, |first, [high]| range(first, high));
    let inventory = Inventory {
        have: ranges(rows)?,
        stubs: ranges(stubs)?,
        deleted: ranges(deleted)?,
        holes: parse_holes(holes)?,
    };
    Some(Request::Get(channel, wanted, inventory))
}

fn parse_copies(text: &str) -> Option<CopiesHeader> {
    let [last, count, stubs, deleted, holes, withheld] = json::members(
        text,
        ["last", "count", "stubs", "tombstones", "holes", "withheld"],
    )
    .ok()?;
    let sizes = |list| parse_list(list, |id, [size]| Some((id, size)));
    Some(CopiesHeader {
        last: parse_bound(last)?,
        count: count?.into_number()?,
        stubs: sizes(stubs)?,
        withheld: withheld.map_or(Some(Vec::new()), |list| sizes(Some(list)))?,
        deleted: parse_list(deleted, |first, [high, newest]| {
            Some(Tombstone::new(range(first, high)?, newest))
        })?,
        holes: parse_holes(holes)?,
    })
}
