//! A server that runs.

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;

use rustix::process::{Pid, Resource, Rlimit, Signal, getrlimit, prlimit};
use rustls::ClientConfig;

use crate::{
    Binary, Client, Ended, Launch, Log, Message, Process, Response, TempDir, Tls, header, request,
    tcp, tls, wait_until,
};

/// A server that runs. Dropping it ends it, and fails the test if it has logged an error or a panic.
#[derive(Debug)]
pub struct Server {
    pub(crate) binary: Binary,
    pub(crate) process: Process,
    pub(crate) addresses: Vec<SocketAddr>,
    pub(crate) config: Arc<ClientConfig>,
    pub(crate) home: Arc<TempDir>,
    pub(crate) allows_errors: bool,
}

impl Server {
    /// Starts a server on a free port, with the arguments and variables of this line ([`Launch::line`]).
    #[must_use]
    pub fn start(binary: &Binary, line: &str) -> Self {
        Launch::new(binary).line(line).start()
    }

    /// How to start its successor: the same program, home directory and port.
    pub fn successor(&self) -> Launch {
        let launch = Launch::new(&self.binary).home(&self.home);
        launch.line(&format!("--port {}", self.address().port()))
    }

    /// How clients and peers name it.
    #[must_use]
    pub fn url(&self) -> String {
        format!("wss://localhost:{}", self.address().port())
    }

    /// The first address it listens on; with `--port 0`, of the port it really has.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.addresses[0]
    }

    /// All addresses it listens on.
    #[must_use]
    pub fn addresses(&self) -> &[SocketAddr] {
        &self.addresses
    }

    /// What it writes to stdout.
    #[must_use]
    pub fn stdout(&self) -> &Log {
        self.process.stdout()
    }

    /// What it logs.
    #[must_use]
    pub fn log(&self) -> &Log {
        self.process.stderr()
    }

    /// Waits for a warning that holds all of these texts, and gives it.
    #[track_caller]
    pub fn wait_for_warning(&self, parts: &[&str]) -> String {
        self.log().wait_for_all(&[&[" WARN "], parts].concat())
    }

    /// Its home directory.
    #[must_use]
    pub fn home(&self) -> &Arc<TempDir> {
        &self.home
    }

    /// A plain TCP connection.
    #[must_use]
    pub fn tcp(&self) -> TcpStream {
        tcp::connect(self.address())
    }

    /// A TLS connection whose end here holds only so much unread, so that the server notices soon
    /// when nobody reads.
    #[must_use]
    pub fn narrow_tls(&self) -> Tls {
        let address = self.address();
        let domain = socket2::Domain::for_address(address);
        let socket = socket2::Socket::new(domain, socket2::Type::STREAM, None).unwrap();
        socket.set_recv_buffer_size(NARROW).unwrap();
        socket.connect(&address.into()).unwrap();
        tls::connect(tcp::prepared(socket.into()), &self.config).expect("TLS handshake")
    }

    /// A TLS connection.
    #[must_use]
    pub fn tls(&self) -> Tls {
        tls::connect(self.tcp(), &self.config).expect("TLS handshake")
    }

    /// A WebSocket, before its header.
    #[must_use]
    pub fn open(&self) -> Client {
        Client::open(self.tls())
    }

    /// A member: its join is over, and what it got until then waits to be received.
    #[must_use]
    pub fn join(&self, uid: &str, channel: &str) -> Client {
        self.join_with(header(uid, channel))
    }

    /// The same with this header.
    #[must_use]
    pub fn join_with(&self, header: impl Into<Message>) -> Client {
        let mut client = self.open();
        client.send_and_settle(header);
        client
    }

    /// Who sends this as the first message is refused with this code.
    pub fn assert_refuses(&self, first: impl Into<Message>, code: u16) {
        let mut client = self.open();
        client.send(first);
        client.expect_close(code);
    }

    /// What a newcomer gets of a channel's history, without announcements. A binary message is `[2 bytes]`.
    #[must_use]
    pub fn history(&self, channel: &str) -> Vec<String> {
        let mut reader = self.open();
        // The mark of J2.7 ends the replay. Like announcements, it starts with a brace.
        reader.send(header("reader", channel).replacen('{', r#"{"live":"{end}","#, 1));
        let messages = reader.recv_until("{end}");
        reader.leave();
        let texts = messages.iter().map(|message| match message {
            Message::Text(text) => text.to_string(),
            binary => format!("[{} bytes]", binary.len()),
        });
        texts.filter(|text| !text.starts_with('{')).collect()
    }

    /// A member on a connection whose end here holds only little unread.
    #[must_use]
    pub fn join_narrow(&self, uid: &str, channel: &str) -> Client {
        let mut client = Client::open(self.narrow_tls());
        client.join(uid, channel);
        client
    }

    /// Returns a member whose socket is full, so that it can't take a close frame. A shutdown waits for this member
    /// until it is dropped, or for the server's `--stop-timeout`.
    #[must_use]
    pub fn delay_shutdown(&self) -> Client {
        let stalled = self.join_narrow("stalled", "delay");
        let mut sender = self.join("sender", "delay");
        sender.send(Message::binary(vec![0; 16 << 20]));
        sender.leave();
        stalled
    }

    /// Alice and bob, who know of each other and have nothing more to receive.
    #[must_use]
    pub fn join_two(&self, channel: &str) -> (Client, Client) {
        self.join_across(self, channel)
    }

    /// The same with bob at another server.
    #[must_use]
    pub fn join_across(&self, other: &Self, channel: &str) -> (Client, Client) {
        let mut alice = self.join("alice", channel);
        let mut bob = other.join("bob", channel);
        alice.expect([header("bob", channel)]);
        bob.expect([header("alice", channel)]);
        (alice, bob)
    }

    /// Members with numbers for names, who know of each other and have nothing more to receive.
    #[must_use]
    pub fn join_many(&self, count: usize, channel: &str) -> Vec<Client> {
        let join = |number: usize| self.join(&number.to_string(), channel);
        let mut members: Vec<_> = (0..count).map(join).collect();
        for member in &mut members {
            member.recv_until_settled();
        }
        members
    }

    /// Its answer to a request, over TLS.
    pub fn request(&self, text: impl AsRef<[u8]>) -> Response {
        request(self.tls(), text.as_ref())
    }

    /// Its answer to a request for this path, over TLS.
    pub fn get(&self, path: &str) -> Response {
        self.request(format!(
            "GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
        ))
    }

    /// Where it serves metrics.
    #[must_use]
    pub fn metrics_address(&self) -> SocketAddr {
        let line = self.log().wait_for("metrics are at http://");
        let (_, rest) = line.split_once("http://").unwrap();
        rest.strip_suffix("/metrics").unwrap().parse().unwrap()
    }

    /// Its answer there to a request such as `GET /metrics`.
    pub fn ask_metrics(&self, line: &str) -> Response {
        let text = format!("{line} HTTP/1.1\r\nHost: localhost\r\n\r\n");
        request(tcp::connect(self.metrics_address()), text.as_bytes())
    }

    /// Resident memory in bytes, now or at its peak.
    #[must_use]
    pub fn memory(&self, peak: bool) -> u64 {
        let name = if peak { "VmHWM:" } else { "VmRSS:" };
        let status = format!("/proc/{}/status", self.id());
        let text = std::fs::read_to_string(status).unwrap();
        let line = text.lines().find_map(|line| line.strip_prefix(name));
        let kib = line.unwrap().trim().trim_end_matches(" kB");
        kib.parse::<u64>().unwrap() * 1024
    }

    /// How many threads the process has now, but for those that smol reads files with, which come and go.
    #[must_use]
    pub fn threads(&self) -> usize {
        self.thread_names().values().sum()
    }

    /// Waits until the process has this many threads.
    pub fn wait_for_threads(&self, count: usize, when: &str) {
        let what = format!("{when}: not {count} threads");
        let are_so_many = |names: &BTreeMap<_, _>| names.values().sum::<usize>() == count;
        wait_until(&what, || self.thread_names(), are_so_many);
    }

    /// What the threads are called, and how many are called so.
    fn thread_names(&self) -> BTreeMap<String, usize> {
        let mut names = BTreeMap::new();
        let tasks = std::fs::read_dir(format!("/proc/{}/task", self.id())).unwrap();
        for task in tasks {
            // One may end meanwhile.
            let name = std::fs::read_to_string(task.unwrap().path().join("comm"));
            let name = name.unwrap_or_default().trim_end().to_owned();
            if !name.is_empty() && !name.starts_with("blocking-") {
                *names.entry(name).or_default() += 1;
            }
        }
        names
    }

    /// One of the numbers that the server logs when it is asked for them.
    #[must_use]
    pub fn number(&self, name: &str) -> u64 {
        const STATS: &str = "stats uptime_seconds=";
        let before = self.log().count(STATS);
        self.signal(Signal::USR1);
        self.log().wait_for_count(before + 1, STATS);
        let line = self.log().with(&[STATS]).pop().unwrap();
        let mut pairs = line.split(' ').filter_map(|word| word.split_once('='));
        let found = pairs.find(|(key, _)| *key == name);
        let (_, value) = found.unwrap_or_else(|| panic!("{name} in {line}"));
        value.parse().unwrap()
    }

    /// Waits until one of these numbers is this.
    pub fn wait_for_number(&self, name: &str, wished: u64, when: &str) {
        let what = format!("{when}: {name}");
        wait_until(&what, || self.number(name), |number| *number == wished);
    }

    /// Nothing has been logged above debug level but where the certificate is, which node it is, and who was refused.
    pub fn assert_quiet(&self) {
        let usual = [
            " DEBUG ",
            " INFO made a certificate",
            " INFO this is node",
            " INFO refused ",
            " INFO omitted ",
            " connections refused: ",
        ];
        let is_loud = |line: &&String| !usual.iter().any(|part| line.contains(part));
        let lines = self.log().lines();
        let loud: Vec<_> = lines.iter().filter(is_loud).collect();
        assert!(loud.is_empty(), "{loud:#?}");
    }

    /// Lets the running process have this many file descriptors more than it has open, or as many as before.
    pub fn spare_descriptors(&self, spare: Option<u64>) {
        let before = getrlimit(Resource::Nofile);
        let open = std::fs::read_dir(format!("/proc/{}/fd", self.id())).unwrap();
        let limit = Rlimit {
            current: spare.map_or(before.current, |spare| Some(open.count() as u64 + spare)),
            maximum: before.maximum,
        };
        let pid = Pid::from_child(&self.process.child);
        prlimit(Some(pid), Resource::Nofile, limit).unwrap();
    }

    /// Makes every write to a file fail, as on a full disk. It requires [`Launch::with_fallible_disk`].
    pub fn fail_writes(&self) {
        let limit = Rlimit {
            current: Some(0),
            maximum: Some(0),
        };
        let pid = Pid::from_child(&self.process.child);
        prlimit(Some(pid), Resource::Fsize, limit).unwrap();
    }

    /// Whether two members of a fresh channel can talk: the server lives and serves.
    pub fn assert_serves(&self) {
        let mut alice = self.join("alice", "a channel to check");
        let mut bob = self.join("bob", "a channel to check");
        bob.send("still there?");
        alice.recv_until("still there?");
    }

    /// Sends the process a signal.
    pub fn signal(&self, signal: Signal) {
        self.process.signal(signal);
    }

    /// The number of the process.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.process.child.id()
    }

    /// Waits for the process to end by itself.
    pub fn wait(&mut self) -> Ended {
        self.process.wait()
    }

    /// Kills the process, and accepts the errors that it has logged.
    pub fn expect_errors(mut self) {
        self.process.kill();
        self.log().wait_for_end();
        assert_eq!(self.log().count("panicked at"), 0);
        self.allows_errors = true;
    }

    /// Asks the process to end, waits for that, and checks what it left behind.
    pub fn stop(mut self) -> Ended {
        self.signal(Signal::TERM);
        self.wait()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.process.kill();
        if std::thread::panicking() || self.allows_errors {
            return;
        }
        self.log().wait_for_end();
        let bad = [" ERROR ", "panicked at"].map(|part| self.log().with(&[part]));
        let bad = bad.concat();
        assert!(bad.is_empty(), "the server logged {bad:#?}");
    }
}

/// Bytes that [`Server::narrow_tls`] takes without anybody reading them.
const NARROW: usize = 8 * 1024;
