//! The harness of a server's test cases: connections, sessions, and a channel for each case.

mod conditions;
mod members;

pub(crate) use conditions::{NO_PEERS, skip_if};

use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use ring::rand::{SecureRandom as _, SystemRandom};
use rustls::{ClientConfig, ClientConnection};
use serde_json::json;
use socket2::SockRef;

use crate::case::{Case, Isolation, Judged, Stop, holds};
use crate::connection::Connection;
use crate::session::Session;
use crate::throttle::Meter;
use crate::transcript::{Transcript, Way};
use crate::wire::{End, Request, Response, Stream};
use crate::{Limits, Target};

/// The connections and the channel of one test case for a server.
#[derive(Debug)]
pub struct ServerTest {
    target: Arc<Target>,
    transcript: Transcript,
    /// The case's own channel, which nobody else is on.
    pub channel: String,
    markers: u32,
    /// The bytes that the case has sent. Its reference count also counts the connections.
    sent: Arc<AtomicUsize>,
    connections_most: usize,
    /// Whether other cases run at the same time.
    is_shared: bool,
    /// Whether the case may displace the histories of other channels.
    is_disruptive: bool,
    /// The likely bug, if it depends on how the case has failed.
    pub(crate) diagnosis: Option<String>,
}

impl ServerTest {
    pub(crate) fn new(target: Arc<Target>, case: &Case) -> Self {
        Self {
            target,
            transcript: Transcript::new(),
            channel: format!("conformance {} {}", case.clause_id(), random_digits()),
            markers: 0,
            sent: Arc::default(),
            connections_most: (case.connections)(),
            is_shared: case.isolation == Isolation::Any,
            is_disruptive: case.isolation == Isolation::Disruptive,
            diagnosis: None,
        }
    }

    pub(crate) fn transcript(&self) -> &Transcript {
        &self.transcript
    }

    /// Displaces the large messages in the channel of a case. Otherwise the cases would reach the
    /// total byte limit together, and the server could evict from any channel (M3.7).
    pub(crate) fn sweep(&mut self) -> Judged {
        const LARGE: usize = 256 << 10;
        const MESSAGES_MAX: u64 = 1000;
        let count = self.limits().limit;
        if self.sent.load(Ordering::Relaxed) < LARGE || count > MESSAGES_MAX {
            return Ok(());
        }

        let transcript = std::mem::replace(&mut self.transcript, Transcript::new());
        let joined = self.join("sweeper");
        self.transcript = transcript;
        let mut sweeper = joined?;
        (0..count).try_for_each(|_| sweeper.say("."))?;
        sweeper.leave();
        Ok(())
    }

    /// What happens is told there from now on.
    pub(crate) fn tells(&mut self, transcript: &Transcript) {
        self.transcript = transcript.clone();
    }

    /// The server.
    #[must_use]
    pub fn target(&self) -> &Target {
        &self.target
    }

    pub(crate) fn shared_target(&self) -> Arc<Target> {
        self.target.clone()
    }

    /// Names the likely bug behind the failure that follows.
    pub(crate) fn diagnose(&mut self, wrong: &str) {
        self.diagnosis = Some(wrong.to_owned());
    }

    /// What it is configured to.
    #[must_use]
    pub fn limits(&self) -> &Limits {
        &self.target.limits
    }

    /// How long what has to happen at once may take.
    #[must_use]
    pub fn patience(&self) -> Duration {
        self.target.patience
    }

    /// Adds a line to the transcript.
    pub fn note(&self, what: impl Into<String>) {
        self.transcript.add("", Way::Note, what);
    }

    /// A channel that nobody is on.
    #[must_use]
    pub fn another_channel(&self) -> String {
        format!("conformance {}", random_digits())
    }

    /// The header of this uid on the case's channel.
    #[must_use]
    pub fn header(&self, uid: &str) -> String {
        self.header_on(uid, &self.channel)
    }

    /// The header of this uid on this channel, with `auth` if the server has a key.
    #[must_use]
    pub fn header_on(&self, uid: &str, channel: &str) -> String {
        let auth = self
            .target
            .key
            .as_ref()
            .map(|_| format!("{:016x}", self.target.hash(uid, channel)));
        header(uid, channel, auth.as_deref())
    }

    /// A TCP connection.
    ///
    /// # Errors
    /// The server takes none.
    pub fn tcp(&self, who: &str) -> Judged<Connection> {
        let tcp = self.target.connect().map_err(Stop::Inconclusive)?;
        self.on(who, tcp)
    }

    /// A connection over this TCP connection.
    ///
    /// # Errors
    /// The case has said that it needs fewer.
    pub fn on(&self, who: &str, tcp: TcpStream) -> Judged<Connection> {
        if Arc::strong_count(&self.sent) > self.connections_most {
            let message = "the case opens more connections than it said; the tester is wrong";
            return Err(Stop::Inconclusive(message.into()));
        }
        Ok(Connection {
            who: who.to_owned(),
            stream: Stream::plain(tcp),
            transcript: self.transcript.clone(),
            patience: self.patience(),
            sent: self.sent.clone(),
        })
    }

    /// A connection with TLS.
    pub fn tls(&self, who: &str) -> Judged<Connection> {
        self.secured(self.tcp(who)?)
    }

    pub(crate) fn secured(&self, connection: Connection) -> Judged<Connection> {
        if self.target.is_plain() {
            return Ok(connection);
        }
        let shaken = self.shake(connection, self.target.tls.clone())?;
        shaken.map_err(|end| Stop::Inconclusive(format!("TLS: {end}")))
    }

    /// TLS with this configuration on a connection, or how it ended.
    ///
    /// # Errors
    /// The server's name is no name for TLS.
    pub fn shake(
        &self,
        connection: Connection,
        config: Arc<ClientConfig>,
    ) -> Judged<Result<Connection, End>> {
        let tls = ClientConnection::new(config, self.target.name.clone());
        let tls = tls.map_err(|error| Stop::Inconclusive(format!("TLS: {error}")))?;
        let mut stream = Stream::tls(connection.stream.into_tcp(), tls);
        if let Err(end) = stream.shake(self.patience()) {
            let what = format!("TLS handshake: {end}");
            self.transcript.add(&connection.who, Way::Note, what);
            return Ok(Err(end));
        }
        Ok(Ok(Connection {
            stream,
            ..connection
        }))
    }

    /// The request that opens a session.
    #[must_use]
    pub fn upgrade_request(&self) -> Request {
        Request::upgrade(&self.target.host).at(&self.target.path)
    }

    /// A request that opens none.
    #[must_use]
    pub fn plain_request(&self) -> Request {
        Request::plain(&self.target.host)
    }

    /// Sends a request for an upgrade, which has to be answered with 101. Gives the session and the response.
    pub fn upgrade(
        &self,
        mut connection: Connection,
        request: &Request,
    ) -> Judged<(Session, Response)> {
        let response = connection.request(request)?;
        self.has_room(&response)?;
        let came = format!("{} {}", response.status, response.text().trim());
        holds(response.status == 101, "an upgrade: 101", came)?;
        Ok((self.session(connection, request, &response)?, response))
    }

    /// The session on a connection whose request was answered with 101.
    pub(crate) fn session(
        &self,
        connection: Connection,
        request: &Request,
        response: &Response,
    ) -> Judged<Session> {
        self.headers_have_time()?;
        if let Some(why) = response.why_not_upgraded(request) {
            return Err(Stop::fail("an upgrade as in RFC 6455", why));
        }
        let mut session = Session::new(connection, &response.body, true, &self.channel);
        session.dead_after = Some(self.limits().ping_interval * 4);
        session.meter = self.target.throttle().cloned().map(Meter::new);
        Ok(session)
    }

    /// A session that has sent no header.
    pub fn open(&self, who: &str) -> Judged<Session> {
        self.open_on(self.tcp(who)?)
    }

    fn open_on(&self, connection: Connection) -> Judged<Session> {
        let upgraded = self.upgrade(self.secured(connection)?, &self.upgrade_request());
        Ok(upgraded.map_err(Stop::on_the_way)?.0)
    }

    /// Like [`Self::join`], with a receive buffer of 256 KiB: so what it does not read soon waits on the server, and what
    /// it does read comes in reasonable time.
    pub fn join_slim(&self, uid: &str) -> Judged<Session> {
        let connection = self.tcp(uid)?;
        let narrowed = SockRef::from(connection.stream.tcp()).set_recv_buffer_size(1 << 18);
        narrowed.map_err(|error| Stop::Inconclusive(error.to_string()))?;
        self.join_over(connection, uid, &self.channel)
    }

    /// Like [`Self::join`], with a socket that takes little that nobody reads.
    pub fn join_narrow(&self, uid: &str) -> Judged<Session> {
        let tcp = self.target.connect_narrow().map_err(Stop::Inconclusive)?;
        self.join_over(self.on(uid, tcp)?, uid, &self.channel)
    }

    /// How long so many bytes may take.
    #[must_use]
    pub fn time_for(&self, bytes: u64) -> Duration {
        const A_SECOND: u64 = 2 << 20;
        self.patience() + Duration::from_millis(bytes * 1000 / A_SECOND)
    }

    /// A session that has sent its header on the case's channel. Whether it has joined is not known yet.
    pub fn join(&self, uid: &str) -> Judged<Session> {
        self.join_on(uid, &self.channel)
    }

    /// The same on another channel.
    pub fn join_on(&self, uid: &str, channel: &str) -> Judged<Session> {
        self.join_over(self.tcp(uid)?, uid, channel)
    }

    /// The same under this name in the transcript.
    pub fn join_as(&self, who: &str, uid: &str) -> Judged<Session> {
        self.join_over(self.tcp(who)?, uid, &self.channel)
    }

    /// The same over this TCP connection.
    pub(crate) fn join_over(
        &self,
        connection: Connection,
        uid: &str,
        channel: &str,
    ) -> Judged<Session> {
        self.members_live()?;
        let mut session = self.open_on(connection)?;
        session.is_on(channel);
        session.say(&self.header_on(uid, channel))?;
        Ok(session)
    }
}

/// A header of these names with this auth.
pub(crate) fn header(uid: &str, channel: &str, auth: Option<&str>) -> String {
    let auth = auth
        .map(|auth| format!(r#","auth":{}"#, json!(auth)))
        .unwrap_or_default();
    format!(
        r#"{{"uid":{},"channel":{}{auth}}}"#,
        json!(uid),
        json!(channel)
    )
}

/// Does this to all of them at the same time, each in a thread.
pub(crate) fn at_once<T: Send, R: Send>(
    all: impl IntoIterator<Item = T>,
    work: impl Fn(T) -> Judged<R> + Sync,
) -> Judged<Vec<R>> {
    let results: Vec<_> = thread::scope(|scope| {
        let threads = Vec::from_iter(all.into_iter().map(|one| scope.spawn(|| work(one))));
        threads.into_iter().map(|thread| thread.join()).collect()
    });
    let panicked = |_| {
        Err(Stop::Inconclusive(
            "a thread of the tester has panicked".into(),
        ))
    };
    results
        .into_iter()
        .map(|result| result.unwrap_or_else(panicked))
        .collect()
}

/// Sixteen hexadecimal digits that nobody else has drawn.
#[must_use]
pub fn random_digits() -> String {
    let mut bytes = [0; 8];
    // Without randomness there is no TLS either.
    let _ = SystemRandom::new().fill(&mut bytes);
    data_encoding::HEXLOWER.encode(&bytes)
}

/// Whether something that began then has lasted as long as it has to: not less than `least`, and not longer than the
/// server may be late.
pub fn lasted(
    began: Instant,
    ended: Instant,
    time: Duration,
    patience: Duration,
    what: &str,
) -> Judged {
    let took = ended.saturating_duration_since(began);
    // Clocks differ a little, and timers are not exact.
    let least = time
        .saturating_sub(time / 10)
        .saturating_sub(Duration::from_millis(20));
    let most = time + time / 4 + patience;
    let expected = format!("{what} after {:.1} s", time.as_secs_f32());
    holds(
        (least..=most).contains(&took),
        expected,
        format!("after {:.1} s", took.as_secs_f32()),
    )
}
