//! Both sides of the requests that read and confirm the clock (spec: V8.4).

use std::time::{Duration, Instant};

use mles_sansio::{Event, Node, Now};
use serde::{Deserialize, Serialize};

use super::client::Client;
use super::operator::Operator;
use super::protocol::Request;

/// The start of 2020. The node corrects no dates by an earlier clock (V8.3).
const EARLIEST: Duration = Duration::from_secs(1_577_836_800);
/// The longest wait for the file's earlier writes.
const DISK_TIMEOUT: Duration = Duration::from_secs(10);

/// A server's clock at one moment.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct ClockReading {
    /// In microseconds since 1970.
    pub time: u64,
    /// How far the clock is behind the dates of the history, if the server cannot tell which is wrong.
    pub lag_seconds: Option<u64>,
    /// The latest date that a message can have, if that is ahead of the clock.
    pub date_ahead: Option<u64>,
}

impl ClockReading {
    fn of(node: &Node, now: Now) -> Self {
        Self {
            time: now.unix,
            lag_seconds: node.clock_lag(now).map(|lag| lag.as_secs()),
            date_ahead: Some(node.latest_date()).filter(|date| *date > now.unix),
        }
    }
}

/// Reads the clock of a server.
///
/// # Errors
/// The server is unreachable, or reports an error.
pub fn read_clock(server: &Client, on_wait: impl FnMut()) -> Result<ClockReading, String> {
    server.ask(&Request::Clock, "nothing was changed", on_wait)
}

/// Makes a server trust its clock if that lags. Returns the reading before the change.
///
/// # Errors
/// The server is unreachable, has an unset clock, or has not stored the change.
pub fn trust_clock(server: &Client, on_wait: impl FnMut()) -> Result<ClockReading, String> {
    server.ask(
        &Request::TrustClock,
        "run mles status to see whether the clock still lags",
        on_wait,
    )
}

impl Operator {
    pub(super) fn read_clock(&self) -> Result<ClockReading, String> {
        let reading = self.history.ask(|thread| {
            // An idle node corrects its dates only with its next input.
            thread.step(Event::Timeout.into());
            ClockReading::of(thread.node(), thread.now())
        });
        reading.ok_or_else(|| "the server is stopping".to_owned())
    }

    pub(super) fn trust_clock(&self) -> Result<ClockReading, String> {
        // A file that opens later would bring its uncorrected dates back.
        self.history
            .catch_up(Instant::now() + DISK_TIMEOUT)
            .map_err(|why| format!("nothing was changed, because {why}"))?;

        let confirmation = self.history.confirmation();
        let answer = self.history.ask(move |thread| {
            let reading = ClockReading::of(thread.node(), thread.now());
            if Duration::from_micros(reading.time) < EARLIEST {
                return Err("nothing was changed, because the server's clock shows a year before 2020: set the clock");
            }
            if reading.lag_seconds.is_some() {
                thread.step(confirmation.into());
            }
            Ok((reading, thread.commit()))
        });
        let (reading, commit) = answer.ok_or("the server is stopping")??;
        let Some(lag) = reading.lag_seconds else {
            return Ok(reading);
        };
        tracing::info!(
            "trust-clock: the operator has confirmed a clock that was {lag} s behind the history"
        );
        let is_stored = commit.is_some_and(|commit| commit.recv().is_ok());
        if !is_stored && self.settings.history.file.is_some() {
            return Err("the server has corrected the dates in its memory, but can't write to the history file, so a \
                        restart can undo the correction; its log says why".to_owned());
        }
        Ok(reading)
    }
}
