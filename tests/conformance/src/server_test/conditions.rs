//! Conditions on which a case goes on: what the server is said to be, and configured to.

use std::time::Duration;

use super::ServerTest;
use crate::case::{Judged, Stop};
use crate::wire::Response;

/// Why what is about links is skipped.
pub(crate) const NO_PEERS: &str =
    "the case needs a server that accepts peers (--peer-key-file, --peering)";

/// Skips the case if this is so.
pub(crate) fn skip_if(is_so: bool, why: impl Into<String>) -> Judged {
    match is_so {
        true => Err(Stop::Skip(why.into())),
        false => Ok(()),
    }
}

impl ServerTest {
    /// The key of the server's clients. Without one the case is skipped.
    pub fn key(&self) -> Judged<String> {
        let key = self.target.key.clone();
        key.ok_or_else(|| {
            Stop::Skip("the server has no key, or it was not given (--key-file)".into())
        })
    }

    /// The key of the server's peers, or the empty text. If it takes no peers, the case is skipped.
    pub fn peer_key(&self) -> Judged<String> {
        let key = self.target.peer_key.clone();
        key.ok_or_else(|| Stop::Skip(NO_PEERS.into()))
    }

    /// Skips the case unless the server says that it has entries (E1.2).
    pub(crate) fn has_entries(&self) -> Judged {
        let upgraded = self.upgrade(self.tls("asker")?, &self.upgrade_request());
        let (_, response) = upgraded.map_err(Stop::on_the_way)?;
        let why =
            "the server lacks entries, an optional extension: its upgrade has no Mles-Entries: 1";
        skip_if(response.all("Mles-Entries").all(|it| it.trim() != "1"), why)
    }

    /// Skips the case if a server that takes few sessions answers that it is full.
    pub(crate) fn has_room(&self, response: &Response) -> Judged {
        let why = "the server has as many sessions as it takes (max-sessions)";
        let is_full = response.status == 503 && self.limits().takes_few_sessions();
        skip_if(is_full, why)
    }

    /// Skips the case unless the send rate allows these messages, which no session counts.
    pub(crate) fn may_send(&self, messages: u32, bytes: usize) -> Judged {
        self.target
            .throttle()
            .map_or(Ok(()), |throttle| throttle.charge(messages, bytes))
    }

    /// The bytes of history that a channel of the case can rely on.
    pub(crate) fn history_bytes(&self) -> u64 {
        let limits = self.limits();
        // Other cases may fill the rest meanwhile (M3.7).
        let share = if self.is_shared { 8 } else { 2 };
        limits
            .history_channel_bytes
            .min(limits.history_bytes / share)
    }

    /// Skips the case if the server may evict so many bytes of large entries from the newest
    /// channel, because earlier cases have filled the other histories (M3.7, step 1).
    pub(crate) fn keeps_bulk(&self, bytes: u64) -> Judged {
        let why = "the case needs more than an eighth of history-bytes for one channel (M3.7)";
        skip_if(
            !self.is_disruptive && bytes > self.limits().history_bytes / 8,
            why,
        )
    }

    /// Goes on only if a channel's history keeps so many small messages, and so many bytes.
    pub fn keeps(&self, messages: u64, bytes: u64) -> Judged {
        // What an entry costs besides (M3.5).
        let fits =
            self.limits().limit >= messages && self.history_bytes() >= bytes + messages * 256;
        let why = format!(
            "the histories of the server keep less than {messages} messages of {bytes} bytes together"
        );
        skip_if(!fits, why)
    }

    /// Goes on only if a member is there for long enough that the tester can attend to several.
    pub(crate) fn members_live(&self) -> Judged {
        const LEAST: Duration = Duration::from_millis(250);
        let interval = self.limits().ping_interval;
        let why = format!(
            "the server closes silent members after {} ms (ping-interval), which is too soon for this case",
            (interval * 4).as_millis()
        );
        skip_if(interval < LEAST, why)
    }

    /// Goes on only if there is time to take a replay of so many bytes, at a rate that is usual.
    pub fn replays_have_time(&self, bytes: u64) -> Judged {
        const A_MILLISECOND: u64 = 8 << 10;
        let millis = self.limits().replay_timeout.as_millis();
        let why = format!("replay-timeout is {millis} ms, too short to read {bytes} bytes");
        skip_if(millis < u128::from(bytes / A_MILLISECOND), why)
    }

    /// Goes on only if there is time to send a header.
    pub(super) fn headers_have_time(&self) -> Judged {
        const LEAST: u128 = 500;
        let millis = self.limits().header_timeout.as_millis();
        let why = format!(
            "a header has {millis} ms (header-timeout), too little for the tester to do something else meanwhile"
        );
        skip_if(millis < LEAST, why)
    }

    /// Whether what is said may be gone before somebody who joins meanwhile is a member: so little is kept, or so little
    /// of all channels together that what others say displaces it.
    pub(crate) fn keeps_little(&self) -> bool {
        const A_CHANNEL: u64 = 4096;
        const ALL: u64 = 4 << 20;
        let limits = self.limits();
        limits.limit == 0 || limits.history_channel_bytes < A_CHANNEL || limits.history_bytes < ALL
    }
}
