//! The threads that reload the lists of peers from a file and from a web page.

use std::sync::Arc;
use std::time::{Duration, Instant};

use mles_common::dial::connect;
use mles_common::io::deadline::{DeadlineStream, connect_tls};
use mles_common::tls::client_trust::TrustHints;
use rustls::Stream;

use super::fetch;
use super::list::{self, MAX_LIST, PeerSource};
use super::registry::{PeerRegistry, TOO_SLOW};
use crate::base::inbox::Inbox;
use crate::base::periodic;
use crate::base::periodic::{RELOAD_INTERVAL, Trigger};
use crate::peers::config::{NamedUrl, Peering};
use crate::tls::peer_trust::SystemRoots;

/// Sends the list of peers to the node, now and whenever it changes.
pub(crate) fn start(
    peering: &Peering,
    peers: &Arc<PeerRegistry>,
    inbox: &Inbox,
) -> Result<Vec<Trigger>, String> {
    if let Some(event) = peers.initial_peers() {
        inbox.send(event);
    }
    let mut triggers = Vec::new();
    if let Some(file) = peering.file.clone() {
        let (peers, inbox) = (peers.clone(), inbox.clone());
        let check = move |asked| {
            if let Some(event) = peers.update(PeerSource::File, list::read(&file), asked) {
                inbox.send(event);
            }
            RELOAD_INTERVAL
        };
        triggers.push(periodic::start("peers-file", RELOAD_INTERVAL, check)?);
    }
    if let Some(url) = peering.url.clone() {
        let (peers, inbox, interval) = (peers.clone(), inbox.clone(), peering.url_interval);
        let mut failures = 0;
        let update = move |asked| {
            let page = fetch(&peers, &url);
            failures = if page.is_ok() { 0 } else { failures + 1 };
            if let Some(event) = peers.update(PeerSource::Url, page, asked) {
                inbox.send(event);
            }
            pause(failures, interval)
        };
        triggers.push(periodic::start("peers-page", Duration::ZERO, update)?);
    }
    Ok(triggers)
}

/// The pause after so many failed downloads in a row: it starts at one second, and doubles up to `interval`.
fn pause(failures: u32, interval: Duration) -> Duration {
    match failures.checked_sub(1) {
        Some(doublings) => Duration::from_secs(2_u64.saturating_pow(doublings)).min(interval),
        None => interval,
    }
}

/// Downloads the page. The certificates of peers are accepted, too.
fn fetch(peers: &PeerRegistry, url: &NamedUrl) -> Result<Vec<u8>, String> {
    let (address, deadline) = (&url.address, Instant::now() + PAGE_TIMEOUT);
    let page = || {
        let tls = peers.tls(SystemRoots::Always)?;
        let socket = connect(address, deadline, &|| false)?;
        let mut tls = connect_tls(&socket, address, tls, TrustHints::PEERS, deadline)?;
        let mut timed = DeadlineStream::new(&socket, deadline);
        fetch::fetch(Stream::new(&mut tls, &mut timed), address, MAX_LIST)
    };
    page().map_err(|why: String| {
        let is_late = Instant::now() >= deadline;
        let why = if is_late { TOO_SLOW } else { &why };
        format!("{}: '{url}': {why}", url.name)
    })
}

/// For a whole request.
const PAGE_TIMEOUT: Duration = Duration::from_secs(10);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_downloads_back_off() {
        let pauses = (0..7).map(|failures| pause(failures, Duration::from_secs(10)).as_secs());
        assert_eq!(pauses.collect::<Vec<_>>(), [10, 1, 2, 4, 8, 10, 10]);
        assert_eq!(pause(u32::MAX, Duration::MAX).as_secs(), u64::MAX);
    }
}
