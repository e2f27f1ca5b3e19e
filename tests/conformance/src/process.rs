//! A program that the tester runs, and the sockets on which the tester plays servers for it.

use std::fmt::Display;
use std::io::{BufRead as _, BufReader, Read};
use std::net::TcpListener;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustls::{ServerConfig, ServerConnection};

use crate::case::{Judged, Stop, holds};
use crate::connection::Connection;
use crate::group::Group;
use crate::server_test::random_digits;
use crate::session::Session;
use crate::subject::Program;
use crate::transcript::{Transcript, Way, shown};
use crate::wire::{self, Request, Response, Stream, certificate, complete, server_config};

/// The process of one test case. Dropping it kills the process.
#[derive(Debug)]
pub(crate) struct Process {
    pub(crate) program: Arc<Program>,
    pub(crate) transcript: Transcript,
    /// The file with the tester's certificate, once the process is started.
    pub(crate) ca: PathBuf,
    pub(crate) child: Option<Group>,
    /// Each with the name of its connections in the transcript.
    listeners: Vec<(String, TcpListener)>,
    /// The certificate that the process is told to trust, in PEM.
    pub(crate) trusted: String,
    has_connected: AtomicBool,
}

/// A connection of the process, and the request on it.
#[derive(Debug)]
pub struct Dial {
    /// At which of the addresses that it was told, counted from 0.
    pub which: usize,
    /// When it came.
    pub at: Instant,
    /// What it asks for.
    pub request: Request,
    /// The body, if the request declares its length.
    pub(crate) body: Vec<u8>,
    pub(crate) connection: Connection,
}

/// A connection of the process before TLS.
#[derive(Debug)]
pub(crate) struct Accepted {
    which: usize,
    pub(crate) at: Instant,
    pub(crate) connection: Connection,
}

/// Makes an error of the tester's own machine a verdict.
pub(crate) fn broken<E: Display>(what: &str) -> impl Fn(E) -> Stop {
    move |error| Stop::Inconclusive(format!("{what}: {error}"))
}

impl Process {
    pub(crate) fn new(program: Arc<Program>) -> Self {
        Self {
            program,
            transcript: Transcript::new(),
            ca: std::env::temp_dir().join(format!("mles-conformance-{}.pem", random_digits())),
            child: None,
            listeners: Vec::new(),
            trusted: certificate(),
            has_connected: AtomicBool::new(false),
        }
    }

    /// Kills the shell, and what it has started.
    pub(crate) fn kill(&mut self) {
        self.child = None;
    }

    pub(crate) fn has_exited(&mut self) -> bool {
        let status = self.child.as_mut().map(|child| child.leader.try_wait());
        matches!(status, Some(Ok(Some(_))))
    }

    pub(crate) fn has_connected(&self) -> bool {
        self.has_connected.load(Relaxed)
    }

    /// The file for the peers of a server.
    pub(crate) fn peers_file(&self) -> PathBuf {
        self.ca.with_extension("peers")
    }

    /// The file for the rules of a server.
    pub(crate) fn keys_file(&self) -> PathBuf {
        self.ca.with_extension("keys")
    }

    /// Listens on this port, or on any for 0, and gives the URL for the process.
    pub(crate) fn listen(&mut self, who: String, port: u16) -> Judged<String> {
        let tcp =
            TcpListener::bind(("127.0.0.1", port)).map_err(broken("no address to listen on"))?;
        let mut address = tcp.local_addr().map_err(broken("no address"))?;
        if let Some(via) = &self.program.via {
            address = via(address);
        }
        self.listeners.push((who, tcp));
        Ok(format!("wss://localhost:{}", address.port()))
    }

    /// Runs the command with these variables, and `MLES_KEY` if there is a key. Gives the lines that it prints.
    pub(crate) fn start(
        &mut self,
        what: &str,
        variables: &[(&str, &str)],
        key: Option<&str>,
        stdin: Stdio,
    ) -> Judged<Receiver<String>> {
        std::fs::write(&self.ca, &self.trusted).map_err(broken(&self.ca.to_string_lossy()))?;
        let mut command = Command::new("sh");
        command.args(["-c", &self.program.command]);
        command
            .stdin(stdin)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .env_remove("MLES_KEY")
            .env_remove("MLES_KEYS")
            .env_remove("MLES_SECRET");
        let mut told = format!("starts the {what} with");
        for (name, value) in variables
            .iter()
            .copied()
            .chain(key.map(|key| ("MLES_KEY", key)))
        {
            told.push_str(&format!(" {name}={value:?}"));
            command.env(name, value);
        }
        self.transcript.add("judge", Way::Note, told);
        let mut child =
            Group::spawn(&mut command).map_err(broken(&format!("the {what} cannot be started")))?;
        let (sender, lines) = channel();
        if let Some(out) = child.leader.stdout.take() {
            let send = move |line: &[u8]| _ = sender.send(String::from_utf8_lossy(line).into());
            each_line(out, "stdout", &self.transcript, send);
        }
        if let Some(err) = child.leader.stderr.take() {
            each_line(err, "stderr", &self.transcript, |_| {});
        }
        self.child = Some(child);
        Ok(lines)
    }

    /// The next connection, or none in this time.
    pub(crate) fn accept(&self, within: Duration) -> Judged<Option<Accepted>> {
        let wait = Timespec::try_from(within).map_err(broken("poll"))?;
        let mut polled = Vec::from_iter(
            self.listeners
                .iter()
                .map(|(_, tcp)| PollFd::new(tcp, PollFlags::IN)),
        );
        poll(&mut polled, Some(&wait)).map_err(broken("poll"))?;
        let at = Instant::now();
        let Some(which) = polled.iter().position(|fd| !fd.revents().is_empty()) else {
            return Ok(None);
        };
        let (who, listener) = &self.listeners[which];
        let (tcp, _) = listener.accept().map_err(broken("accept"))?;
        self.has_connected.store(true, Relaxed);
        let _ = tcp.set_nodelay(true);
        self.transcript.add(who, Way::Note, "a new connection");
        let connection = Connection {
            who: who.clone(),
            stream: Stream::plain(tcp),
            transcript: self.transcript.clone(),
            patience: self.program.patience,
            sent: Arc::default(),
        };
        Ok(Some(Accepted {
            which,
            at,
            connection,
        }))
    }

    /// The next connection, which has to come in this time.
    pub(crate) fn connects(&self, within: Duration, expected: &str) -> Judged<Accepted> {
        let came = format!("it did not within {:.1} s", within.as_secs_f32());
        self.accept(within)?.ok_or(Stop::fail(expected, came))
    }

    /// Drops each connection that comes in this time, and counts them.
    pub(crate) fn tries(&self, time: Duration) -> Judged<usize> {
        let deadline = Instant::now() + time;
        let mut tries = 0;
        while Instant::now() < deadline {
            let left = deadline.saturating_duration_since(Instant::now());
            tries += usize::from(self.accept(left)?.is_some());
        }
        self.transcript
            .add("", Way::Note, format!("{tries} tries in {time:?}"));
        Ok(tries)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
        let _ = std::fs::remove_file(&self.ca);
        let _ = std::fs::remove_file(self.keys_file());
        let _ = std::fs::remove_file(self.peers_file());
    }
}

impl Accepted {
    /// Waits for the first bytes, and leaves them unread.
    pub(crate) fn begins_with_tls(&self) -> Judged {
        const HANDSHAKE_RECORD: u8 = 0x16;
        let (tcp, mut first) = (self.connection.stream.tcp(), [0; 64]);
        tcp.set_read_timeout(Some(self.connection.patience))
            .map_err(broken("no timeout"))?;
        let came = match tcp.peek(&mut first).unwrap_or(0) {
            0 => "it says nothing".to_owned(),
            count => shown(&first[..count]),
        };
        holds(first[0] == HANDSHAKE_RECORD, "the client speaks TLS", came)
    }

    /// Completes the TLS handshake.
    pub(crate) fn shake(self) -> Judged<Self> {
        let config = server_config(rustls::ALL_VERSIONS, &["http/1.1"]);
        self.shake_with(config.map_err(broken("TLS"))?)
    }

    pub(crate) fn shake_with(mut self, config: ServerConfig) -> Judged<Self> {
        let tls = ServerConnection::new(config.into());
        let tcp = self.connection.stream.into_tcp();
        self.connection.stream = Stream::tls(tcp, tls.map_err(broken("TLS"))?);
        let expected = format!("{} speaks TLS", self.connection.who);
        let shaken = self.connection.stream.shake(self.connection.patience);
        shaken.map_err(|end| Stop::fail(expected, end.to_string()))?;
        Ok(self)
    }

    /// Reads the request, behind the TLS handshake.
    pub(crate) fn request(mut self) -> Judged<Dial> {
        let (request, body) = request(&mut self.connection)?;
        Ok(Dial {
            which: self.which,
            at: self.at,
            request,
            body,
            connection: self.connection,
        })
    }
}

impl Dial {
    /// The nonce in the request, if there is one field of the name.
    #[must_use]
    pub fn nonce(&self) -> Option<&str> {
        let mut all = self.request.all("Mles-Nonce");
        all.next().filter(|_| all.next().is_none())
    }

    /// Whether a field of the request lists this token, in upper or lower case.
    pub(crate) fn lists(&self, name: &str, token: &str) -> Judged {
        let lines: Vec<_> = self.request.all(name).collect();
        let mut tokens = lines.iter().flat_map(|line| line.split(','));
        let is_listed = tokens.any(|came| came.trim().eq_ignore_ascii_case(token));
        holds(is_listed, format!("{name}: {token}"), format!("{lines:?}"))
    }

    /// Whether the request asks for a WebSocket of version 13 over HTTP/1.1.
    pub(crate) fn asks_for_a_websocket(&self) -> Judged {
        self.lists("Upgrade", "websocket")?;
        self.lists("Connection", "Upgrade")?;
        self.lists("Sec-WebSocket-Version", "13")?;
        let came = format!("{} … {}", self.request.method, self.request.version);
        holds(came == "GET … HTTP/1.1", "GET … HTTP/1.1", came)
    }

    /// Answers with 101 and this nonce, if there is one.
    pub(crate) fn upgrade(mut self, nonce: Option<&str>, channel: &str) -> Judged<Session> {
        let (mut response, mut told) = (Response::upgraded(&self.request), "101".to_owned());
        if let Some(nonce) = nonce {
            response = response.with("Mles-Nonce", nonce);
            told.push_str(&format!("; Mles-Nonce: {nonce}"));
        }
        self.connection.send(&response.encode(), &told)?;
        Ok(self.session(channel))
    }

    /// The session of a request that has been answered with 101.
    pub(crate) fn session(self, channel: &str) -> Session {
        Session::new(self.connection, &[], false, channel).hearing_announcements()
    }

    /// Answers as a server that has no room for another session.
    pub(crate) fn no_room(mut self) -> Judged {
        let response = Response::refusal(503, "The server has no room.\n").with("Retry-After", "1");
        self.connection
            .send(&response.encode(), "503; Retry-After: 1")?;
        self.connection.stream.finish();
        Ok(())
    }
}

fn each_line(
    out: impl Read + Send + 'static,
    who: &'static str,
    transcript: &Transcript,
    then: impl Fn(&[u8]) + Send + 'static,
) {
    let transcript = transcript.clone();
    thread::spawn(move || {
        // Split at line feeds alone: a message may hold anything else.
        for line in BufReader::new(out).split(b'\n').map_while(Result::ok) {
            transcript.add(who, Way::Came, shown(&line));
            then(&line);
        }
    });
}

/// The declared length of a request's body, up to the limit of what the tester reads.
fn body_length(head: &[u8]) -> usize {
    const BODY_MAX: usize = 1 << 16;
    let declared =
        |(request, _): (Request, _)| request.all("Content-Length").next()?.trim().parse().ok();
    let length = Request::parse(head).ok().flatten().and_then(declared);
    length.unwrap_or(0).min(BODY_MAX)
}

/// The request on a connection that the tester has accepted, and its body.
fn request(connection: &mut Connection) -> Judged<(Request, Vec<u8>)> {
    let deadline = Instant::now() + connection.patience;
    let (mut bytes, mut buffer) = (Vec::new(), [0; 4096]);
    while complete(&bytes).is_none_or(|head| bytes.len() - head < body_length(&bytes)) {
        let left = deadline.saturating_duration_since(Instant::now());
        match connection.stream.read(&mut buffer, left) {
            wire::Read::Bytes(count) => bytes.extend(&buffer[..count]),
            wire::Read::Nothing if !left.is_zero() => {}
            wire::Read::Nothing => return Err(Stop::fail("a request", shown(&bytes))),
            wire::Read::End(end) => return Err(Stop::fail("a request", end.to_string())),
        }
    }
    let body = bytes.split_off(complete(&bytes).unwrap_or(0));
    let head = String::from_utf8_lossy(&bytes);
    let told = head.trim_end().replace("\r\n", "; ");
    connection.transcript.add(&connection.who, Way::Came, told);
    match Request::parse(&bytes) {
        Ok(Some((request, _))) => Ok((request, body)),
        _ => Err(Stop::fail("a request in HTTP/1.1", shown(&bytes))),
    }
}
