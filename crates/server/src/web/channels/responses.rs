//! The memory budget for pages and downloads that clients have yet to read.

use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

use bytes::Bytes;
use mles_common::io::thread::lock;

use crate::base::refusals::Cause;
use crate::web::message::Response;

/// No further large response is made while clients have yet to read this many bytes.
const UNSENT_MAX: u64 = 32 << 20;

/// A response with at most this many bytes of payloads never waits.
pub(super) const SMALL: u64 = 64 << 10;

/// Limit on the requests that wait for room, and on the time that they wait.
const WAITING_MAX: usize = 64;
const WAIT_MAX: Duration = Duration::from_secs(30);

pub(super) const BUSY: &str = "The server is busy with other pages and downloads: try again later.";

#[derive(Debug, Default)]
pub(crate) struct Budget {
    /// With `--memory`, this replaces [`UNSENT_MAX`], and downloads from the history count too.
    pub(crate) limit: Option<u64>,
    shared: Arc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    usage: Mutex<Usage>,
    freed: Condvar,
}

#[derive(Debug, Default)]
struct Usage {
    bytes: u64,
    waiting: usize,
}

/// A response's payloads count in the budget until this is dropped. Only a download has a `body`.
pub(super) struct Counted {
    body: Bytes,
    counted: u64,
    shared: Arc<Shared>,
}

/// Why an attempt has made no response.
#[derive(Debug)]
pub(super) enum Setback {
    NoRoom,
    Refused(Response),
}

impl From<Response> for Setback {
    fn from(response: Response) -> Self {
        Self::Refused(response)
    }
}

impl Budget {
    /// The limit on the payloads of one page, so that several pages fit.
    pub(super) fn page_bytes(&self) -> u64 {
        self.limit.map_or(u64::MAX, |limit| limit / 16)
    }

    /// Repeats an attempt until it finds room. A waiting request therefore keeps no message in memory, and never sends
    /// one that was deleted meanwhile.
    pub(super) fn in_turn<T>(
        &self,
        mut attempt: impl FnMut() -> Result<T, Setback>,
    ) -> Result<T, Response> {
        let deadline = Instant::now() + WAIT_MAX;
        loop {
            match attempt() {
                Ok(response) => return Ok(response),
                Err(Setback::Refused(response)) => return Err(response),
                Err(Setback::NoRoom) if self.wait_for_room(deadline) => {}
                Err(Setback::NoRoom) => {
                    Cause::SlowDownloads.count();
                    return Err(Response::text(503, BUSY).with("Retry-After", "5"));
                }
            }
        }
    }

    /// Returns whether there is room now.
    fn wait_for_room(&self, deadline: Instant) -> bool {
        let mut usage = lock(&self.shared.usage);
        let patience = deadline.saturating_duration_since(Instant::now());
        if usage.waiting >= WAITING_MAX || patience.is_zero() {
            return false;
        }
        usage.waiting += 1;
        let waited = self
            .shared
            .freed
            .wait_timeout_while(usage, patience, |usage| self.is_full(usage));
        let (mut usage, waited) = waited.unwrap_or_else(PoisonError::into_inner);
        usage.waiting -= 1;
        !waited.timed_out()
    }

    fn is_full(&self, usage: &Usage) -> bool {
        usage.bytes >= self.limit.unwrap_or(UNSENT_MAX)
    }

    /// Starts a response with this many bytes of payloads.
    pub(super) fn reserve(&self, payloads: u64) -> Result<Counted, Setback> {
        let mut usage = lock(&self.shared.usage);
        if payloads > SMALL && self.is_full(&usage) {
            return Err(Setback::NoRoom);
        }
        // The default does not grow with `--max-message`, and one slow reader of a video must not block all others.
        let counted = match self.limit {
            Some(_) => payloads,
            None => payloads.min(UNSENT_MAX / 2),
        };
        usage.bytes += counted;
        Ok(Counted {
            body: Bytes::new(),
            counted,
            shared: self.shared.clone(),
        })
    }

    /// Counts a download, which keeps its payload in memory even after the history has evicted it.
    pub(super) fn hold(&self, body: Bytes) -> Result<Bytes, Setback> {
        match self.limit {
            Some(_) => Ok(self.reserve(body.len() as u64)?.attach(body)),
            None => Ok(body),
        }
    }
}

impl Counted {
    /// Keeps counting until the returned body is dropped.
    pub(super) fn attach(mut self, body: Bytes) -> Bytes {
        self.body = body;
        Bytes::from_owner(self)
    }
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.body
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        let mut usage = lock(&self.shared.usage);
        usage.bytes -= self.counted;
        if usage.waiting > 0 {
            self.shared.freed.notify_all();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unread_download_holds_up_only_large_responses() {
        let budget = Budget {
            limit: Some(1 << 20),
            ..Budget::default()
        };
        let hold = |bytes| budget.hold(vec![0; bytes].into());
        let unread = hold(1 << 20).unwrap();
        assert!(hold(100_000).is_err() && hold(1000).is_ok());
        std::thread::scope(|scope| {
            let next = scope.spawn(|| budget.in_turn(|| hold(100_000)).is_ok());
            while lock(&budget.shared.usage).waiting == 0 && !next.is_finished() {
                std::thread::yield_now();
            }
            drop(unread);
            assert!(next.join().unwrap());
        });
    }
}
