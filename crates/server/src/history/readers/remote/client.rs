//! The HTTPS connections to the archive server.

use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

use mles_common::io::address::Address;
use mles_common::io::clock::Clock;
use mles_common::io::thread::lock;
use mles_sansio::Key;

use super::wire::{self, Answer, PATH, Query, Signer};
use crate::history::base::unavailable::Unavailable;
use crate::peers::https::{self, Connection, Limits};
use crate::peers::registry::PeerRegistry;
use crate::tls::peer_trust::SystemRoots;

/// Limit on the queries that run at the same time. Each answer may be as large as a message.
const CONNECTIONS: usize = 4;

/// Limit on the requests that wait for a connection.
const WAITING_MAX: usize = 64;

/// For the wait for a connection, and again for the query.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Limit on an answer: the largest `--max-message`, with room for the other fields.
const ANSWER_MAX: usize = (1 << 30) + (1 << 20);

/// Sessions wait this long for a server that does not answer (V4.3). Failures that are further apart are two outages.
pub(super) const OUTAGE_MAX: Duration = Duration::from_secs(600);

/// A time in which no query was answered.
#[derive(Clone, Copy, Debug)]
pub(super) struct Outage {
    pub(super) since: Instant,
    /// The end of a pause that is as long as the last query took.
    pub(super) retry_at: Instant,
}

#[derive(Debug)]
pub(super) struct Client {
    pub address: Address,
    signer: Signer,
    peers: Arc<PeerRegistry>,
    pool: Mutex<Pool>,
    returned: Condvar,
}

#[derive(Debug, Default)]
struct Pool {
    idle: Vec<Connection>,
    busy: usize,
    waiting: usize,
    outage: Option<Outage>,
}

impl Client {
    pub(super) fn new(address: &Address, key: &Key, peers: Arc<PeerRegistry>) -> Self {
        Self {
            address: address.clone(),
            signer: Signer::new(key),
            peers,
            pool: Mutex::default(),
            returned: Condvar::new(),
        }
    }

    pub(super) fn ask(&self, channel: &str, query: &Query) -> Result<Answer, Unavailable> {
        let idle = self.borrow()?;
        let request = self.signer.request(Clock::new().now().unix, channel, query);
        let began = Instant::now();
        let deadline = began + TIMEOUT;
        // The server may have closed an idle connection. A query changes nothing, so it can be repeated.
        let reused = idle.and_then(|it| exchange(it, &request, deadline).ok());
        let result = reused.map_or_else(|| exchange(self.dial(deadline)?, &request, deadline), Ok);
        let mut pool = lock(&self.pool);
        pool.busy -= 1;
        let is_down = result
            .as_ref()
            .is_err_and(|why| !WRONG_SETUP.contains(&why.as_str()));
        let ongoing = pool
            .outage
            .filter(|outage| began < outage.retry_at + OUTAGE_MAX);
        pool.outage = is_down.then(|| Outage {
            since: ongoing.map_or(began, |outage| outage.since),
            retry_at: Instant::now() + began.elapsed(),
        });
        self.returned.notify_one();
        let answer = result.and_then(|(connection, body)| {
            pool.idle.push(connection);
            drop(pool);
            wire::parse_answer(body.into()).ok_or_else(|| OTHER_VERSION.to_owned())
        });
        let address = &self.address;
        answer.map_err(|why| Unavailable::Failed(format!("--archive-server {address}: {why}")))
    }

    pub(super) fn outage(&self) -> Option<Outage> {
        lock(&self.pool).outage
    }

    /// Waits for a turn. Returns a connection if one is open already.
    fn borrow(&self) -> Result<Option<Connection>, Unavailable> {
        let mut pool = lock(&self.pool);
        if pool.waiting >= WAITING_MAX {
            return Err(Unavailable::Busy);
        }
        pool.waiting += 1;
        let is_taken = |pool: &mut Pool| pool.busy == CONNECTIONS;
        let waited = self.returned.wait_timeout_while(pool, TIMEOUT, is_taken);
        let (mut pool, waited) = waited.unwrap_or_else(PoisonError::into_inner);
        pool.waiting -= 1;
        if waited.timed_out() {
            return Err(Unavailable::Busy);
        }
        pool.busy += 1;
        Ok(pool.idle.pop())
    }

    fn dial(&self, deadline: Instant) -> Result<Connection, String> {
        let config = self.peers.tls(SystemRoots::Fallback)?;
        let socket = https::dial(&self.address, deadline)?;
        Connection::new(socket, &self.address, config, deadline)
    }
}

/// Sends a request, and returns the connection with the body of the response.
fn exchange(
    mut connection: Connection,
    request: &[u8],
    deadline: Instant,
) -> Result<(Connection, Vec<u8>), String> {
    let limits = Limits {
        deadline,
        body_time: Duration::ZERO,
        body_bytes: ANSWER_MAX,
    };
    match connection.post(&format!("/mles{PATH}"), request, &limits)? {
        Ok(body) => Ok((connection, body)),
        Err(400) => Err(OTHER_VERSION.to_owned()),
        Err(403) => Err(REFUSED.to_owned()),
        Err(404) => Err(NO_ARCHIVE.to_owned()),
        Err(status) => Err(format!("it answers with HTTP {status}")),
    }
}

/// The errors that waiting does not fix.
const WRONG_SETUP: [&str; 3] = [OTHER_VERSION, REFUSED, NO_ARCHIVE];
const OTHER_VERSION: &str = "it speaks another version of the protocol: upgrade both servers";
const REFUSED: &str =
    "it refuses the request: give both servers the same peer key, and check their clocks";
const NO_ARCHIVE: &str = "it has no archive of this channel: upgrade it, and give it the same --keep \
    and no --archive-server";
