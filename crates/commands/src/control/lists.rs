//! Prints the lists of `mles who`, `mles channels` and `mles messages`.

use std::cmp::Reverse;
use std::process::ExitCode;

use jiff::Timestamp;
use mles_server::operate::control::{ChannelRow, ClientRow, MessageRow};

use super::output::{NAME_WIDTH, cell, in_units, json, print, size, table};

/// The characters of a message in the table.
const TEXT_WIDTH: usize = 80;

/// The characters of the longest IPv6 address.
const ADDRESS_WIDTH: usize = 45;

pub(crate) fn clients(mut rows: Vec<ClientRow>, is_json: bool) -> Result<ExitCode, String> {
    rows.sort_by_key(|it| Reverse((it.messages, it.bytes)));
    if is_json {
        return print(rows.iter().map(json));
    }
    let now = Timestamp::now();
    let age = |time: &str| {
        let seconds = now.as_second() - time.parse::<Timestamp>().unwrap_or(now).as_second();
        let (count, unit) = in_units(seconds.max(0).cast_unsigned());
        format!("{count}{unit:.1}")
    };
    let rows = rows.iter().map(|it| {
        [
            who(it.who.as_deref()),
            cell(&it.uid, NAME_WIDTH),
            cell(&it.channel, NAME_WIDTH),
            cell(&it.address, ADDRESS_WIDTH),
            cell(&it.via, NAME_WIDTH),
            age(&it.connected),
            it.messages.to_string(),
            size(it.bytes),
            cell(&it.state, NAME_WIDTH),
        ]
    });
    let headings = [
        "WHO",
        "NAME",
        "CHANNEL",
        "ADDRESS",
        "VIA",
        ">AGE",
        ">MESSAGES",
        ">BYTES",
        "STATE",
    ];
    print(table(headings, rows.collect()))
}

pub(crate) fn channels(mut rows: Vec<ChannelRow>, is_json: bool) -> Result<ExitCode, String> {
    rows.sort_by(|one, other| one.channel.cmp(&other.channel));
    if is_json {
        return print(rows.iter().map(json));
    }
    let rows = rows.iter().map(|it| {
        let (sessions, messages) = (it.sessions.to_string(), it.messages.to_string());
        [
            cell(&it.channel, 2 * NAME_WIDTH),
            sessions,
            messages,
            size(it.bytes),
            it.archived
                .map_or("-".to_owned(), |count| count.to_string()),
        ]
    });
    print(table(
        ["CHANNEL", ">SESSIONS", ">MESSAGES", ">BYTES", ">ARCHIVED"],
        rows.collect(),
    ))
}

pub(crate) fn messages(rows: &[MessageRow], is_json: bool) -> Result<ExitCode, String> {
    if is_json {
        return print(rows.iter().map(json));
    }
    let rows = rows.iter().map(|it| {
        let omitted = || format!("({}, {})", it.kind, size(it.size));
        [
            cell(&it.id, NAME_WIDTH),
            cell(&format!("{:.19}Z", it.time), NAME_WIDTH),
            who(it.who.as_deref()),
            cell(&it.uid, NAME_WIDTH),
            cell(
                &it.payload.as_deref().map_or_else(omitted, in_one_line),
                TEXT_WIDTH,
            ),
        ]
    });
    print(table(
        ["ID", "TIME (UTC)", "WHO", "NAME", "TEXT"],
        rows.collect(),
    ))
}

fn in_one_line(text: &str) -> String {
    Vec::from_iter(mles_server::base::alert_text::without_sequence(text).lines()).join(" ")
}

/// It is never cut off, because the operator types it into the next command.
fn who(who: Option<&str>) -> String {
    cell(who.unwrap_or("-"), 2 * NAME_WIDTH)
}
