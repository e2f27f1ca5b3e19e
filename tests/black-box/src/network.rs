//! Servers that are one network.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::{Arc, Mutex};

use socket2::{Domain, Socket, Type};

use crate::launch::listening;
use crate::{Launch, Pair, Server, TempDir, lock, wait_until};

/// The variable with the peer key, and one.
pub const PEER_KEY: (&str, &str) = ("MLES_PEER_KEY", "the servers' secret");

/// The fingerprint of a server in local mode, as it prints it.
#[must_use]
pub fn fingerprint(server: &Server) -> String {
    let lines = server.stdout().lines();
    let line = lines.iter().find(|line| line.starts_with("Fingerprint"));
    line.unwrap().rsplit(' ').next().unwrap().to_owned()
}

/// A port of this machine where nobody listens, and that nobody gets by chance: this process holds it to its end.
/// Servers of a test can listen there all the same, as they reuse addresses.
#[must_use]
pub fn unused_port() -> u16 {
    static HELD: Mutex<Vec<[Socket; 2]>> = Mutex::new(Vec::new());
    let hold = |address: SocketAddr| {
        let socket = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
        socket.set_reuse_address(true)?;
        socket.bind(&address.into()).map(|()| socket)
    };
    loop {
        let v4 = hold((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
        let port = v4.local_addr().unwrap().as_socket().unwrap().port();
        if let Ok(v6) = hold((Ipv6Addr::LOCALHOST, port).into()) {
            lock(&HELD).push([v4, v6]);
            return port;
        }
    }
}

/// Servers on fixed ports that all show the same certificate, so that each can name others that are not there yet,
/// or come back.
#[derive(Debug)]
pub struct Network {
    pair: Pair,
    home: Arc<TempDir>,
    shown: String,
    ports: Vec<u16>,
    peers: Vec<Vec<usize>>,
    nodes: Vec<Option<Server>>,
}

impl Network {
    /// One server for each list, which names its peers in order, of the programs of the pair by turns; none is started.
    fn of(pair: &Pair, peers: &[&[usize]]) -> Self {
        let home = Arc::new(TempDir::new());
        let first = Launch::new(pair.node(0)).home(&home).start();
        let shown = fingerprint(&first);
        drop(first);
        Self {
            pair: *pair,
            home,
            shown,
            ports: peers.iter().map(|_| unused_port()).collect(),
            peers: peers.iter().map(|peers| peers.to_vec()).collect(),
            nodes: peers.iter().map(|_| None).collect(),
        }
    }

    /// The same, all started at the same instant.
    #[must_use]
    pub fn started(pair: &Pair, peers: &[&[usize]]) -> Self {
        let mut network = Self::of(pair, peers);
        let starting: Vec<_> = (0..peers.len())
            .map(|at| network.launch(at).begin())
            .collect();
        network.nodes = starting.into_iter().map(listening).map(Some).collect();
        network
    }

    /// The same, started one after the other: each is linked to the first of its peers, which come before it.
    #[must_use]
    pub fn in_order(pair: &Pair, peers: &[&[usize]]) -> Self {
        let mut network = Self::of(pair, peers);
        for (at, peers) in peers.iter().enumerate() {
            network.start(at);
            if !peers.is_empty() {
                network.wait_for_links(at, 1);
            }
        }
        network
    }

    /// Starts one of them and waits until it listens.
    pub fn start(&mut self, at: usize) {
        self.nodes[at] = Some(self.launch(at).start());
    }

    fn launch(&self, at: usize) -> Launch {
        let launch = Launch::new(self.pair.node(at))
            .args(&["--port", &self.ports[at].to_string()])
            .env(PEER_KEY.0, PEER_KEY.1)
            .home(&self.home);
        let peers = self.peers[at].iter();
        let launch = peers.fold(launch, |launch, peer| {
            launch.line(&format!("--peer wss://localhost:{}", self.ports[*peer]))
        });
        match self.peers[at].is_empty() {
            true => launch,
            false => launch.args(&["--peer-fingerprint", &self.shown]),
        }
    }

    /// One that runs.
    #[must_use]
    pub fn node(&self, at: usize) -> &Server {
        self.nodes[at].as_ref().expect("it runs")
    }

    /// Those that run.
    pub fn running(&self) -> impl Iterator<Item = (usize, &Server)> + Clone {
        let nodes = self.nodes.iter().enumerate();
        nodes.filter_map(|(at, node)| Some((at, node.as_ref()?)))
    }

    /// Ends one without a word.
    pub fn kill(&mut self, at: usize) {
        drop(self.nodes[at].take().expect("it runs"));
    }

    /// Waits until those that run are one tree, as they log it: one link less than there are nodes, and one root.
    pub fn wait_for_one_tree(&self) {
        let logs = || -> Vec<_> { self.running().map(|(_, node)| node.log().lines()).collect() };
        wait_until("not one tree", logs, |lines| {
            let links = lines.iter().map(|lines| links(lines)).sum::<usize>();
            let roots: Vec<_> = lines.iter().map(|lines| root(lines)).collect();
            let mut below = roots.iter().flatten();
            let first = below.next();
            links + 1 == lines.len()
                && roots.iter().flatten().count() == links
                && below.all(|root| Some(root) == first)
        });
    }

    /// How many links this node has dialed in all.
    #[must_use]
    pub fn dialed(&self, at: usize) -> usize {
        self.node(at).log().count(LINKED)
    }

    /// Waits until it has dialed so many.
    pub fn wait_for_links(&self, at: usize, count: usize) {
        self.node(at).log().wait_for_count(count, LINKED);
    }
}

/// Links that the node of this log has dialed, and that stand.
fn links(lines: &[String]) -> usize {
    let count = |part| lines.iter().filter(|line| line.contains(part)).count();
    let ended = lines.iter().filter(|line| line.contains("link to peer"));
    count(LINKED) - ended.filter(|line| line.contains(" closed, node ")).count()
}

/// The root that the node of this log is below.
fn root(lines: &[String]) -> Option<&str> {
    let mut told = lines.iter().rev();
    let (_, told) = told.find_map(|line| line.split_once("root is "))?;
    let (root, hops) = told.split_once(", ")?;
    (!hops.starts_with("this ")).then_some(root)
}

const LINKED: &str = "linked to peer";
