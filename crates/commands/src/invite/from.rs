//! The option `--from` of `mles invite` and `mles grant`.

use jiff::Timestamp;
use mles_common::io::text::unquoted;
use mles_server::base::terminal::say;
use mles_server::base::time;
use mles_server::operate::control::{Client, Location};
use mles_server::settings::Settings;

/// The time that `--from` names, in microseconds since 1970.
pub(crate) fn parse(text: &str, now: Timestamp) -> Result<u64, &'static str> {
    // Beside `--until 14d`, an age could be taken for a time in the future, and would reveal old messages.
    let from = time::Parser::for_command(now).absolute(unquoted(text));
    from.and_then(|from| from.as_microsecond().try_into().ok()).ok_or(
        "--from: give now, a date such as 2026-12-26, or a time such as 2026-12-26T18:00:00Z, from 1970 on",
    )
}

/// Turns `--from now` into the position after which the key reads. Any other time stays a date, and so does
/// `now` if there is neither a server nor a history file.
pub(crate) fn take_position(
    from: &mut Option<u64>,
    now: Timestamp,
    server: &Location,
    settings: &Settings,
) -> Result<Option<u64>, String> {
    let Some(now) = from.filter(|from| *from == time::micros(now)) else {
        return Ok(None);
    };
    let failed = |why: String| format!("--from now: {why}");

    let mut highest = 0;
    let servers = Client::find_all(server);
    for server in &servers {
        highest = server.counter().map_err(failed)?.max(highest);
        warn_of_missing_peers(server);
    }
    if servers.is_empty() {
        highest = highest_stored(settings).map_err(failed)?;
    }

    // The clock alone is no position, because the counter may be ahead of it.
    Ok(from.take_if(|_| highest > 0).map(|_| highest.max(now)))
}

/// The highest position in the history file, or 0 without one.
#[cfg(feature = "history")]
fn highest_stored(settings: &Settings) -> Result<u64, String> {
    let file = settings.history.file.as_ref();
    file.map_or(Ok(0), |file| {
        mles_server::history::contents::highest_position(file)
    })
}

#[cfg(not(feature = "history"))]
fn highest_stored(_: &Settings) -> Result<u64, String> {
    Ok(0)
}

/// Only a link tells a server how far the counter of its peer has got.
fn warn_of_missing_peers(server: &Client) {
    let problems = server
        .status()
        .map(|status| status.problems)
        .unwrap_or_default();
    let is_missing_peer = |code: &str| ["peer_unreachable", "replica_away"].contains(&code);
    for problem in problems
        .iter()
        .filter(|problem| is_missing_peer(&problem.code))
    {
        say(&format!(
            "warning: {} If a clock is wrong, or once was, the key may get messages that such a server has accepted \
             before now.",
            problem.text
        ));
    }
}
