//! A Mles server on tokio, with history, entries and keys. README.md explains how to run it.
//!
//! The node makes every decision of the protocol. This file passes inputs to the node and executes
//! its outputs: start at [`Server::step`]. Ids such as L3.2 are clauses of the specification.

use std::cell::RefCell;
use std::collections::{BTreeSet, HashMap, VecDeque};
use std::io::{self, Read, Write};
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use std::{env, fs};

use anyhow::{Context, Result, bail, ensure};
use mles_sansio::access::{Channels, Rights, Rule, Rules};
use mles_sansio::{Config, ConnId, Ending, Event, Fault, Frame, Frames, GroupId};
use mles_sansio::{HEADER_MAX, Input, Key, Kind, Node, Now, Output, Role, Seed, Source};
use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{Notify, watch};
use tokio::task::{JoinSet, LocalSet};
use tokio::time::{Instant, interval, sleep, timeout};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject};
use tokio_rustls::{TlsAcceptor, rustls};
use tungstenite::handshake::{machine::TryParse, server as handshake};
use tungstenite::protocol::frame::coding::{Data, OpCode};
use tungstenite::protocol::frame::{CloseFrame, Frame as WsFrame};
use tungstenite::protocol::{Role as WsRole, WebSocketConfig};
use tungstenite::{Error as WsError, Message, WebSocket};
use unicode_normalization::UnicodeNormalization;

const CONNECTIONS_MAX: usize = 500;
const HTTP_HEAD_MAX: u64 = 16 << 10;
const MESSAGE_MAX: usize = 16 << 20;
const OUTBOX_MAX: usize = 1 << 20;
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

// 1. The duties of a runtime

/// All tasks run on one thread and share this state.
struct Server {
    node: Node,
    started: Instant,
    /// A `watch` channel wakes the connection's task whenever its state changes.
    conns: HashMap<ConnId, watch::Sender<Conn>>,
    members: BTreeSet<(GroupId, ConnId)>,
    /// Tells the main loop that the node's next timeout may have changed.
    stepped: Rc<Notify>,
}

impl Server {
    /// Passes one input to the node, and executes the outputs in order.
    fn step(&mut self, input: impl Into<Input>) {
        let mut overrun = Vec::new();
        for output in self.node.step(self.now(), input).collect::<Vec<_>>() {
            match output {
                Output::Send { conn, frames } => self.queue(conn, &frames, &mut overrun),
                Output::Broadcast {
                    group,
                    except,
                    frames,
                } => {
                    let members = (group, ConnId(0))..=(group, ConnId(u64::MAX));
                    for &(_, conn) in self.members.range(members) {
                        if Some(conn) != except {
                            self.queue(conn, &frames, &mut overrun);
                        }
                    }
                }
                Output::Replay { conn, frames } => self.update(conn, |state| {
                    let jobs = frames.iter().map(|frame| Job::Replay(encode(frame)));
                    state.jobs.extend(jobs);
                    state.jobs.push_back(Job::Report(Event::Replayed { conn }));
                }),
                Output::Join { conn, group } => _ = self.members.insert((group, conn)),
                Output::Leave { conn, group } => _ = self.members.remove(&(group, conn)),
                Output::Resume { conn, .. } => self.update(conn, |state| state.is_resumed = true),
                Output::Ping { conn } => self.update(conn, |state| {
                    state.ping = Some(WsFrame::ping(Vec::new()));
                }),
                Output::Discard { conn } => self.update(conn, |state| {
                    state.jobs = [Job::Report(Event::Drained { conn })].into();
                    state.outbox_bytes = 0;
                }),
                Output::Close { conn, why } => {
                    eprintln!("{conn} closed: {why:?}");
                    self.members.retain(|&(_, member)| member != conn);
                    self.update(conn, |state| {
                        let (code, reason) = (why.code().into(), why.reason().into());
                        let frame = WsFrame::close(Some(CloseFrame { code, reason }));
                        state.jobs.push_back(Job::Close(frame));
                        state.is_closing = true;
                    });
                }
                Output::Admitted { conn, who } => eprintln!("{conn} admitted: {who}"),
                Output::Notice(notice) => eprintln!("{notice}"),
                // Storage, peers, bridges, notifications and HTTP publishing are not enabled.
                _ => unreachable!("an output of a feature that is not enabled"),
            }
        }
        for conn in overrun {
            self.step(Event::Overrun { conn });
        }
        self.stepped.notify_one();
    }

    /// Adds frames to an outbox, or the connection to `overrun` if they do not fit (L3.2, L3.3).
    fn queue(&self, conn: ConnId, frames: &Frames, overrun: &mut Vec<ConnId>) {
        let bytes: usize = frames.iter().map(|frame| encode(frame).len()).sum();
        self.update(conn, |state| {
            if state.is_overrun {
                return;
            }
            if state.outbox_bytes > 0 && state.outbox_bytes + bytes > OUTBOX_MAX {
                state.is_overrun = true;
                return overrun.push(conn);
            }
            state.outbox_bytes += bytes;
            state.jobs.extend(frames.iter().map(encode).map(Job::Send));
        });
    }

    /// Changes the state of a connection, unless the connection has ended.
    fn update(&self, conn: ConnId, change: impl FnOnce(&mut Conn)) {
        if let Some(state) = self.conns.get(&conn) {
            state.send_modify(change);
        }
    }

    fn now(&self) -> Now {
        let mono = mles_sansio::Instant::default() + self.started.elapsed();
        let unix = unix_micros(SystemTime::now());
        Now { mono, unix }
    }
}

/// What the node has asked of one connection.
#[derive(Default)]
struct Conn {
    jobs: VecDeque<Job>,
    /// The size of all [`Job::Send`] frames.
    outbox_bytes: usize,
    ping: Option<WsFrame>,
    pong: Option<WsFrame>,
    is_resumed: bool,
    is_overrun: bool,
    is_closing: bool,
}

enum Job {
    Send(WsFrame),
    /// A frame that does not count towards the limit of the outbox (L3.6).
    Replay(WsFrame),
    Control(WsFrame),
    Close(WsFrame),
    /// Tell the node that the socket has accepted all earlier frames.
    Report(Event),
}

impl Conn {
    /// Pings and pongs overtake the other jobs (L3.5).
    fn next_job(&mut self) -> Option<Job> {
        let control = self.pong.take().or_else(|| self.ping.take());
        let job = control.map(Job::Control).or_else(|| self.jobs.pop_front());
        if let Some(Job::Send(frame)) = &job {
            self.outbox_bytes -= frame.len();
        }
        job
    }
}

/// All recipients share the payload; nothing is copied.
fn encode(frame: &Frame) -> WsFrame {
    let data = match frame.kind {
        Kind::Text => Data::Text,
        Kind::Binary => Data::Binary,
    };
    WsFrame::message(frame.payload.clone(), OpCode::Data(data), true)
}

fn unix_micros(time: SystemTime) -> u64 {
    let since_1970 = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    since_1970.as_micros() as u64
}

// 2. One connection

async fn serve(
    server: &RefCell<Server>,
    conn: ConnId,
    tcp: TcpStream,
    tls: TlsAcceptor,
) -> Result<()> {
    tcp.set_nodelay(true)?;
    let (reader, writer) = tokio::io::split(timeout(HANDSHAKE_TIMEOUT, tls.accept(tcp)).await??);
    let mut reader = tokio::io::BufReader::with_capacity(HEADER_MAX, reader);
    let mut writer = tokio::io::BufWriter::new(writer);
    timeout(HANDSHAKE_TIMEOUT, upgrade(&mut reader, &mut writer)).await??;

    let (state, mut changes) = watch::channel(Conn::default());
    server.borrow_mut().conns.insert(conn, state.clone());
    let (role, source) = (Role::Accepted, Source::default());
    server
        .borrow_mut()
        .step(Event::Opened { conn, role, source });

    let reading = async {
        let last = read(server, conn, &state, &mut reader).await?;
        server.borrow_mut().step(last);
        // Unread input could destroy our close frame (X1.16). Any end of the input will do.
        _ = tokio::io::copy(&mut reader, &mut tokio::io::sink()).await;
        Ok(())
    };
    let close_timeout = async {
        _ = changes.wait_for(|state| state.is_closing).await;
        sleep(CLOSE_TIMEOUT).await; // X1.7
    };
    let result = tokio::select! {
        result = async { tokio::try_join!(reading, write(server, &state, writer)) } => result.map(drop),
        () = close_timeout => Ok(()),
    };

    let mut server = server.borrow_mut();
    server.conns.remove(&conn);
    server.members.retain(|&(_, member)| member != conn);
    if !state.borrow().is_closing {
        let how = Ending::Lost;
        server.step(Event::Closed { conn, how });
    }
    result
}

/// Answers the HTTP request. Fails unless the connection has become a WebSocket.
async fn upgrade(
    reader: impl AsyncBufRead + Unpin,
    mut writer: impl AsyncWrite + Unpin,
) -> Result<()> {
    let (mut reader, mut head) = (reader.take(HTTP_HEAD_MAX), Vec::new());
    while !head.ends_with(b"\r\n\r\n") && reader.read_until(b'\n', &mut head).await? > 0 {}
    let Some(response) = accept(&head) else {
        let refusal = "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\n\
            Connection: close\r\n\r\nOpen a WebSocket with the subprotocol mles-websocket.\n";
        writer.write_all(refusal.as_bytes()).await?;
        writer.shutdown().await?;
        tokio::io::copy(&mut reader.into_inner(), &mut tokio::io::sink()).await?; // X1.16
        bail!("the request is not an upgrade to mles-websocket");
    };
    writer.write_all(&response).await?;
    Ok(writer.flush().await?)
}

/// The response to a valid upgrade request that offers the subprotocol (T2.2).
fn accept(head: &[u8]) -> Option<Vec<u8>> {
    let (_, request) = handshake::Request::try_parse(head).ok()??;
    let offers = request.headers().get_all("Sec-WebSocket-Protocol").iter();
    let mut offers = offers.flat_map(|line| line.as_bytes().split(|&byte| byte == b','));
    offers.find(|offer| offer.trim_ascii() == b"mles-websocket")?;

    let mut response = handshake::create_response(&request).ok()?;
    let headers = response.headers_mut();
    headers.insert("sec-websocket-protocol", "mles-websocket".parse().ok()?);
    headers.insert("mles-live", 1.into()); // J2.8
    headers.insert("mles-entries", 1.into()); // E1.2
    let mut bytes = Vec::new();
    handshake::write_response(&mut bytes, &response).ok()?;
    Some(bytes)
}

/// Reports what arrives. Returns the last event: a close frame or a fault.
async fn read(
    server: &RefCell<Server>,
    conn: ConnId,
    state: &watch::Sender<Conn>,
    mut socket: impl AsyncBufRead + Unpin,
) -> Result<Event> {
    let limit = |config: &mut WebSocketConfig, bytes| {
        (config.max_frame_size, config.max_message_size) = (Some(bytes), Some(bytes));
    };
    let mut config = WebSocketConfig::default().read_buffer_size(HEADER_MAX);
    limit(&mut config, HEADER_MAX);
    let mut parser = WebSocket::from_raw_socket(Received::default(), WsRole::Server, Some(config));
    let mut changes = state.subscribe();
    let fault = |fault| Ok(Event::Faulted { conn, fault });
    let message = |frame| Event::Frame { conn, frame };
    loop {
        let event = match parser.read() {
            Ok(Message::Text(text)) => message(Frame::text(text)),
            Ok(Message::Binary(bytes)) => message(Frame::binary(bytes)),
            Ok(Message::Pong(_)) => Event::Pong { conn },
            Ok(Message::Ping(payload)) => {
                state.send_modify(|state| state.pong = Some(WsFrame::pong(payload)));
                Event::Heard { conn }
            }
            Ok(Message::Close(frame)) => {
                let how = Ending::CloseFrame(frame.map_or(1005, |frame| frame.code.into()));
                return Ok(Event::Closed { conn, how });
            }
            // The parser needs more bytes.
            Err(WsError::Io(_)) => {
                let count = parser.get_mut().0.write(socket.fill_buf().await?)?;
                ensure!(count > 0, "the connection ended without a close frame");
                socket.consume(count);
                Event::Heard { conn }
            }
            Err(WsError::Capacity(_)) => return fault(Fault::TooBig),
            Err(WsError::Utf8(_)) => return fault(Fault::NotUtf8),
            Ok(Message::Frame(_)) | Err(_) => return fault(Fault::Protocol),
        };
        let is_header = matches!(event, Event::Frame { .. }) && !state.borrow().is_resumed;
        server.borrow_mut().step(event);
        if is_header {
            // Process nothing more until the node has decided (H2.3), but notice a disconnect.
            tokio::select! {
                biased;
                _ = changes.wait_for(|state| state.is_resumed || state.is_closing) => {}
                Ok([]) | Err(_) = socket.fill_buf() => bail!("the client left before it joined"),
            }
            if state.borrow().is_resumed {
                parser.set_config(|config| limit(config, MESSAGE_MAX));
            }
        }
        // Let the recipients write, or a burst would overrun even those that read quickly.
        tokio::task::yield_now().await;
    }
}

/// The bytes that tungstenite has not parsed yet. Its automatic pongs and close frames are dropped,
/// because [`write`] sends our own.
#[derive(Default)]
struct Received(VecDeque<u8>);

impl Read for Received {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self.0.read(buffer)? {
            0 => Err(io::ErrorKind::WouldBlock.into()),
            count => Ok(count),
        }
    }
}

impl Write for Received {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Does the jobs of a connection until its close frame is sent.
async fn write(
    server: &RefCell<Server>,
    state: &watch::Sender<Conn>,
    mut socket: impl AsyncWrite + Unpin,
) -> Result<()> {
    let mut changes = state.subscribe();
    loop {
        let mut job = None;
        state.send_if_modified(|state| {
            job = state.next_job();
            false // No other task waits for this change.
        });
        match job {
            None => changes.changed().await?,
            Some(Job::Report(event)) => server.borrow_mut().step(event),
            Some(Job::Send(frame) | Job::Replay(frame) | Job::Control(frame)) => {
                write_frame(&mut socket, frame).await?;
            }
            Some(Job::Close(frame)) => {
                write_frame(&mut socket, frame).await?;
                return Ok(socket.shutdown().await?);
            }
        }
    }
}

async fn write_frame(mut socket: impl AsyncWrite + Unpin, frame: WsFrame) -> Result<()> {
    let mut head = Vec::new();
    (frame.header()).format(frame.payload().len() as u64, &mut head)?;
    socket.write_all(&head).await?;
    socket.write_all(frame.payload()).await?;
    Ok(socket.flush().await?)
}

// 3. Start, timers and shutdown

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    LocalSet::new().run_until(run()).await
}

async fn run() -> Result<()> {
    let tls = load_certificate().context("cannot load MLES_CERT and MLES_CERT_KEY")?;
    let mut seed = Seed([0; 32]);
    getrandom::fill(&mut seed.0)?;
    let keys_path = setting("MLES_KEYS")?;
    let key = setting("MLES_KEY")?.map(|key| Key::new(key.as_bytes()).context("MLES_KEY is empty"));
    let config = Config {
        key: key.transpose()?,
        ..Config::default()
    };
    let stepped = Rc::new(Notify::new());
    let mut server = Server {
        node: Node::new(config, &seed),
        started: Instant::now(),
        conns: HashMap::new(),
        members: BTreeSet::new(),
        stepped: stepped.clone(),
    };
    let mut keys = String::new();
    if let Some(path) = &keys_path {
        keys = fs::read_to_string(path).with_context(|| format!("cannot read {path}"))?;
        set_rules(&mut server, &keys).with_context(|| format!("cannot use {path}"))?;
    }
    let server = Rc::new(RefCell::new(server));

    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let address = setting("MLES_LISTEN")?.unwrap_or("127.0.0.1:8077".into());
    let listener = TcpListener::bind(&address).await;
    let listener = listener.with_context(|| format!("cannot listen on {address}"))?;
    println!("wss://{}", listener.local_addr()?);

    let (mut tasks, mut last_id) = (JoinSet::new(), 0);
    let mut each_second = interval(Duration::from_secs(1));
    loop {
        let (now, due) = (server.borrow().now(), server.borrow().node.next_timeout());
        let wait = due.map_or(Duration::MAX, |(at, _)| at.since(now.mono));
        tokio::select! {
            () = sleep(wait) => server.borrow_mut().step(Event::Timeout),
            () = stepped.notified(), if !wait.is_zero() => {}
            accepted = listener.accept(), if tasks.len() < CONNECTIONS_MAX => match accepted {
                Ok((tcp, _)) => {
                    last_id += 1;
                    let (server, conn, tls) = (server.clone(), ConnId(last_id), tls.clone());
                    tasks.spawn_local(async move {
                        if let Err(error) = serve(&server, conn, tcp, tls).await {
                            eprintln!("{conn} ended: {error}");
                        }
                    });
                }
                Err(error) => {
                    eprintln!("cannot accept a connection: {error}");
                    sleep(Duration::from_millis(100)).await;
                }
            },
            Some(result) = tasks.join_next() => result?,
            _ = each_second.tick() => if let Some(path) = &keys_path
                && let Err(error) = reload_keys(&mut server.borrow_mut(), path, &mut keys)
            {
                eprintln!("cannot use {path}, so the previous keys still work: {error:#}");
            },
            _ = terminate.recv() => break,
            _ = interrupt.recv() => break,
        }
    }
    drop(listener);
    server.borrow_mut().step(Event::Shutdown);
    _ = timeout(CLOSE_TIMEOUT, tasks.join_all()).await;
    Ok(())
}

/// An environment variable. A value that is not UTF-8 is an error, not a missing setting.
fn setting(name: &'static str) -> Result<Option<String>> {
    match env::var(name) {
        Err(env::VarError::NotPresent) => Ok(None),
        value => Ok(value
            .ok()
            .with_context(|| format!("{name} is not UTF-8"))?
            .into()),
    }
}

fn load_certificate() -> Result<TlsAcceptor> {
    let chain = CertificateDer::pem_file_iter(env::var("MLES_CERT")?)?;
    let key = PrivateKeyDer::from_pem_file(env::var("MLES_CERT_KEY")?)?;
    #[expect(deprecated, reason = "ring has no post-quantum key exchange")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = rustls::ServerConfig::builder_with_provider(provider);
    let config = config
        .with_safe_default_protocol_versions()?
        .with_no_client_auth();
    let mut config = config.with_single_cert(chain.collect::<Result<_, _>>()?, key)?;
    config.alpn_protocols = vec![b"http/1.1".into()]; // T1.3
    Ok(Arc::new(config).into())
}

// 4. The key file

/// Applies the file if it differs from `current`.
fn reload_keys(server: &mut Server, path: &str, current: &mut String) -> Result<()> {
    let text = fs::read_to_string(path)?;
    if text != *current {
        set_rules(server, &text)?;
        *current = text;
    }
    Ok(())
}

fn set_rules(server: &mut Server, text: &str) -> Result<()> {
    let mut rules = Vec::new();
    for (line, number) in text.lines().zip(1..) {
        if !line.trim().is_empty() && !line.starts_with('#') {
            rules.push(parse_rule(line).with_context(|| format!("line {number}"))?);
        }
    }
    // Rules replace the shared key, so it needs a rule of its own.
    if let key @ Some(_) = server.node.config().key.clone() {
        let all = vec![Channels::Prefix("".into())];
        rules.push(Rule::new("shared".into(), key, Rights::ReadWrite, all));
    }
    let keys = || rules.iter().flat_map(|rule| &rule.key).map(Key::as_bytes);
    let overlap = keys().any(|a| keys().any(|b| a != b && a.ends_with(b)));
    ensure!(!overlap, "one key ends with another key");
    let rules = Rules::new(rules).with_resemblance(fold);
    server.step(Input::SetRules(Arc::new(rules)));
    Ok(())
}

fn parse_rule(line: &str) -> Result<Rule> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let [who, key, rights, channels, ref options @ ..] = words[..] else {
        bail!("expected LABEL KEY PERMISSIONS CHANNELS");
    };
    let key = Key::new(key.as_bytes()).filter(|_| key != "-");
    let rights = match rights {
        "read" => Rights::Read,
        "write" => Rights::Write,
        "read+write" => Rights::ReadWrite,
        _ => bail!("expected read, write or read+write"),
    };
    let channels = channels
        .split(',')
        .map(|name| match name.strip_suffix('*') {
            Some(prefix) => Channels::Prefix(prefix.into()),
            None => Channels::One(name.into()),
        });
    let mut rule = Rule::new(who.into(), key, rights, channels.collect());
    for option in options {
        if let Some(name) = option.strip_prefix("name=") {
            rule.name = Some(name.into());
        } else {
            let last_second = format!("{option}T23:59:59Z").parse::<jiff::Timestamp>();
            let last_second = last_second.context("expected YYYY-MM-DD or name=NAME")?;
            let end = SystemTime::try_from(last_second)? + Duration::from_secs(1);
            rule.end = Some(unix_micros(end));
        }
    }
    Ok(rule)
}

/// Returns the same text for names that look alike, so that nobody imitates a bound name (A4.3).
fn fold(name: &str) -> String {
    let visible = name.chars().filter_map(|c| match c as u32 {
        _ if c.is_whitespace() => Some(' '),
        0x115f | 0x1160 | 0x2800 | 0x3164 | 0xffa0 => Some(' '),
        0..=0x1f | 0x7f..=0x9f | 0xad | 0x34f | 0x61c | 0x17b4 | 0x17b5 | 0x180b..=0x180f => None,
        0x200b..=0x200f | 0x202a..=0x202e | 0x2060..=0x206f | 0xfe00..=0xfe0f | 0xfeff => None,
        0xfff0..=0xfffc | 0x1bca0..=0x1bca3 | 0x1d173..=0x1d17a | 0xe0000..=0xe0fff => None,
        _ => Some(c),
    });
    let normalized: String = visible.nfkc().collect();
    let upper = normalized.to_lowercase().to_uppercase();
    upper.split_whitespace().collect::<Vec<_>>().join(" ")
}
