//! Reads the bodies of requests within the limits for messages (spec: Q3.1).

use std::collections::HashMap;
use std::io::{ErrorKind, Read};
use std::net::{Shutdown, TcpStream};
use std::sync::{Arc, Mutex};

use mles_common::io::thread::lock;
use mles_connection::admission::Accepted;
use mles_connection::http::Head;
use mles_connection::outbound::SessionLimits;
use mles_connection::reassembly::ReassemblyBudget;
use mles_sansio::ConnId;
use mles_server::config::Config;

use crate::message::Response;

/// The bodies that are arriving.
pub(super) struct Uploads {
    max_message: u64,
    large: Mutex<LargeUploads>,
}

/// Those above [`SMALL`]. They share a budget, as the incomplete messages of sessions do (M4.6).
struct LargeUploads {
    budget: ReassemblyBudget,
    /// An evicted one is removed here.
    sockets: HashMap<ConnId, Arc<TcpStream>>,
}

/// Whether the client should learn of a refusal before it sends its body.
pub(super) fn is_worth_a_check(head: &Head<'_>) -> bool {
    let is_small = head.content_length().is_some_and(|it| it <= SMALL);
    !is_small || head.lists("expect", "100-continue")
}

impl Uploads {
    pub(super) fn new(config: &Config) -> Self {
        let budget = ReassemblyBudget::new(SessionLimits::from(config).budget);
        let sockets = HashMap::new();
        Self {
            max_message: config.max_message as u64,
            large: Mutex::new(LargeUploads { budget, sockets }),
        }
    }

    pub(super) fn check_head(&self, head: &Head<'_>) -> Result<(), Response> {
        let mut codings = head.elements("content-encoding");
        if codings.any(|coding| !coding.is_empty() && !coding.eq_ignore_ascii_case(b"identity")) {
            return Err(Response::text(
                415,
                "Send the body as it is, without a Content-Encoding.",
            ));
        }
        self.check_length(head.content_length().unwrap_or(0))
    }

    pub(super) fn check_length(&self, length: u64) -> Result<(), Response> {
        let most = self.max_message;
        if length <= most {
            return Ok(());
        }
        let sentence = format!("Send a smaller message: this server takes at most {most} bytes.");
        Err(Response::text(413, &sentence))
    }

    /// Reads a body to its end. Memory grows with what arrives, not with what is announced.
    pub(super) fn read(&self, body: &mut dyn Read, client: &Accepted) -> Result<Vec<u8>, Response> {
        let mut bytes = Vec::new();
        if !read_piece(body, &mut bytes, SMALL + 1)? {
            let conn = ConnId(client.connection.get().id);
            lock(&self.large)
                .sockets
                .insert(conn, client.stream.clone());
            let read = self.read_large(body, &mut bytes, conn);
            let mut large = lock(&self.large);
            large.budget.forget(conn);
            if large.sockets.remove(&conn).is_none() {
                let sentence =
                    "Too many large messages are arriving at once: try again in ten seconds.";
                return Err(Response::text(503, sentence).with("Retry-After", "10"));
            }
            read?;
        }
        if bytes.is_empty() {
            let sentence = "The message is empty: send it as the body, as curl -d TEXT does.";
            return Err(Response::text(400, sentence));
        }
        bytes.shrink_to_fit(); // The history keeps it.
        Ok(bytes)
    }

    fn read_large(
        &self,
        body: &mut dyn Read,
        bytes: &mut Vec<u8>,
        conn: ConnId,
    ) -> Result<(), Response> {
        loop {
            self.check_length(bytes.len() as u64)?;
            let mut large = lock(&self.large);
            for evicted in large.budget.set_size(conn, bytes.len(), false) {
                // Its thread sees the end of the stream, and can still answer.
                let socket = large.sockets.remove(&evicted);
                socket.map(|socket| socket.shutdown(Shutdown::Read));
            }
            let is_evicted = !large.sockets.contains_key(&conn);
            drop(large);
            if is_evicted || read_piece(body, bytes, PIECE)? {
                return Ok(());
            }
        }
    }
}

/// Appends up to `most` bytes. Returns whether the body has ended before that.
fn read_piece(body: &mut dyn Read, bytes: &mut Vec<u8>, most: u64) -> Result<bool, Response> {
    match body.take(most).read_to_end(bytes) {
        Ok(count) => Ok((count as u64) < most),
        Err(error) if error.kind() == ErrorKind::TimedOut => Err(Response::text(
            408,
            "The request body did not arrive in time.",
        )),
        Err(_) => Err(Response::text(
            400,
            "The request body is incomplete, or not valid HTTP/1.1.",
        )),
    }
}

/// Bytes of a body that need no place in the budget: `--filelimit` bounds the number of connections.
const SMALL: u64 = 16 * 1024;

/// Bytes between two updates of the budget.
const PIECE: u64 = 64 * 1024;
