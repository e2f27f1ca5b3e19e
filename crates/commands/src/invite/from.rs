//! The option `--from` of `mles invite` and `mles grant`.

use jiff::Timestamp;
use mles_common::io::text::unquoted;
use mles_server::base::time;
use mles_server::operate::control::{Client, Location};

use crate::control::output::duration;

/// The time that `--from` names, in microseconds since 1970.
pub(crate) fn parse(text: &str, now: Timestamp) -> Result<u64, &'static str> {
    // Beside `--until 14d`, an age could be taken for a time in the future, and would reveal old messages.
    let from = time::Parser::for_command(now).absolute(unquoted(text));
    from.and_then(|from| from.as_microsecond().try_into().ok()).ok_or(
        "--from: give now, a date such as 2026-12-26, or a time such as 2026-12-26T18:00:00Z, from 1970 on",
    )
}

/// Moves `--from now` past all messages of a running server, and leaves any other time as it is.
/// Messages can be dated after `now` if the clock was set back, or if a peer's clock is ahead.
pub(crate) fn settle(from: u64, now: Timestamp, server: &Location) -> Result<u64, String> {
    if from != time::micros(now) {
        return Ok(from);
    }

    let servers = Client::find_all(server);
    servers.iter().try_fold(from, after_messages)
}

fn after_messages(from: u64, server: &Client) -> Result<u64, String> {
    let reading = server.clock().map_err(|why| format!("--from now: {why}"))?;
    if let Some(lag) = reading.lag_seconds {
        return Err(format!(
            "--from now: the server's clock is {} behind the dates of its history, so the key could read older \
             messages: if the clock is wrong, set it; if it is right, run 'mles trust-clock'",
            duration(lag)
        ));
    }
    Ok(reading.date_ahead.map_or(from, |date| from.max(date + 1)))
}
