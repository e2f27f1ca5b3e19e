//! An admitted connection: a v1 client, or a v1 server with its clients.

use std::fmt::Display;
use std::io::{ErrorKind, Read};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::{Duration, Instant};

use mles_common::io::deadline::DeadlineStream;
use mles_common::io::socket::retry;
use mles_common::io::thread::{self, SERVICE};

use crate::admission::{NAME_MAX, NOT_V1, Opening, Proof};
use crate::history::History;
use crate::names::{Claim, IN_USE};
use crate::session::Session;
use crate::wire::{Decoder, Header, Item, Malformed, Triplet};
use crate::{Gateway, log};

mod publisher;
mod writer;

use publisher::Publisher;

/// Time for the last session of a name to end.
const TURN_TIMEOUT: Duration = Duration::from_secs(5);

/// Bytes of a triplet beside its message, at most.
const OVERHEAD: usize = 2 * NAME_MAX + 128;

/// What the two threads of a connection share.
pub(crate) struct Connection {
    gateway: &'static Gateway,
    socket: TcpStream,
    peer: SocketAddr,
    proof: Proof,
    state: writer::State,
}

impl Connection {
    /// Starts its thread.
    pub(crate) fn start(
        gateway: &'static Gateway,
        (socket, peer): (TcpStream, SocketAddr),
        opening: Opening,
        proof: Proof,
    ) -> Option<Arc<Self>> {
        let claim = gateway
            .names
            .claim(&proof.uid, &proof.channel, Some(proof.cid));
        let connection = Arc::new(Self {
            gateway,
            socket,
            peer,
            proof,
            state: writer::State::default(),
        });
        let claim = claim.map_err(|why| connection.log("refused", why)).ok()?;
        let shared = Arc::clone(&connection);
        let spawned = thread::spawn("v1-read", SERVICE, move || {
            if let Err(why) = shared.serve(claim, opening) {
                shared.log("refused", why);
            }
        });
        spawned.map_err(|why| connection.log("refused", why)).ok()?;
        Some(connection)
    }

    fn log(&self, what: &str, why: impl Display) {
        let (peer, Proof { uid, channel, .. }) = (self.peer, &self.proof);
        log::CLIENTS.write(format_args!("{peer} {uid:?} on {channel:?} {what}: {why}"));
    }

    fn log_dropped(&self, uid: &str, why: &str) {
        self.log(&format!("dropped a frame of {uid:?}"), why);
    }

    /// The error is the reason for a refusal.
    fn serve(self: &Arc<Self>, claim: Claim, mut opening: Opening) -> Result<(), String> {
        let settings = &self.gateway.settings;
        self.read_resync(&mut opening)?;
        let (mut decoder, resync) = (opening.decoder, opening.resync);
        if !claim.wait_for_turn(TURN_TIMEOUT.min(settings.timeout)) {
            return Err(IN_USE.to_owned());
        }
        let mut history = History::default();
        let own = Session::join(settings, claim, Some(&mut history))?;
        let missing = resync.as_ref().filter(|_| settings.resync);
        let missing = missing.map_or_else(Vec::new, |resync| resync.missing_from(&history));
        let replay = history.replay(settings.history, resync.as_ref());
        let how = resync.map_or("", |_| ", after a ResyncMsg");
        self.log(
            "joined",
            format_args!("{} frames of history{how}", replay.len()),
        );
        let (shared, client) = (Arc::clone(self), own.client.clone());
        thread::spawn("v1-write", SERVICE, move || shared.write(&client, replay))
            .map_err(|error| error.to_string())?;
        let mut publisher = Publisher::new(self, own);
        let result = publisher.restore(missing);
        let result = result.and_then(|()| self.forward(&mut decoder, &mut publisher));
        self.close(result.err().as_deref().unwrap_or("the client has left"));
        publisher.leave();
        Ok(())
    }

    /// Reads the ResyncMsg to its end.
    fn read_resync(&self, opening: &mut Opening) -> Result<(), String> {
        let Some(resync) = &mut opening.resync else {
            return Ok(());
        };
        let deadline = Instant::now() + self.gateway.settings.timeout;
        let mut stream = DeadlineStream::new(&self.socket, deadline);
        while let Some(Item::Frame(header, triplet)) =
            self.read(&mut opening.decoder, &mut stream)?
        {
            match self.check(header, triplet) {
                Ok(triplet) => resync.add_own(triplet),
                Err(_) => resync.add_foreign(header),
            }
        }
        DeadlineStream::end(&self.socket).map_err(|error| error.to_string())
    }

    /// Publishes frames until the end of the stream.
    fn forward(&self, decoder: &mut Decoder, publisher: &mut Publisher<'_>) -> Result<(), String> {
        while let Some(Item::Frame(header, triplet)) = self.read(decoder, &self.socket)? {
            match self.check(header, triplet) {
                Ok(triplet) => _ = publisher.publish(&triplet.uid, triplet.message)?,
                Err(why) => self.log("dropped a frame", why),
            }
        }
        Ok(())
    }

    /// The next item, or `None` at the end of the stream.
    fn read(&self, decoder: &mut Decoder, mut stream: impl Read) -> Result<Option<Item>, String> {
        let max_body = self.gateway.settings.max_message + OVERHEAD;
        loop {
            if let Some(item) = decoder.next(max_body).map_err(|Malformed| NOT_V1)? {
                return Ok(Some(item));
            }
            match retry(|| decoder.fill(&mut stream)) {
                Ok(true) => {}
                Ok(false) => return Ok(None),
                // A client that leaves without reading its history resets the connection.
                Err(error) if error.kind() == ErrorKind::ConnectionReset => return Ok(None),
                Err(error) => return Err(error.to_string()),
            }
        }
    }

    fn check(&self, header: Header, triplet: Option<Triplet>) -> Result<Triplet, &'static str> {
        let settings = &self.gateway.settings;
        let triplet = triplet.filter(|it| it.message.len() <= settings.max_message);
        let triplet = triplet.ok_or("it is not a triplet, or larger than --max-message")?;
        self.proof.check(&settings.access, header, &triplet)?;
        Ok(triplet)
    }

    /// Ends both threads. The frames that have arrived are still published. Only the first reason is logged.
    pub(crate) fn close(&self, why: &str) {
        if self.state.close() {
            self.log("closed", why);
            let _ = self.socket.shutdown(Shutdown::Both);
        }
    }
}
