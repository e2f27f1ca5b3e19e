//! The harness of test cases for a server that dials: its process, and fake peers and bridged servers.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::process::Stdio;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;
use socket2::{Domain, Socket, Type};

use crate::case::{Case, Judged, Stop, holds};
use crate::cases::access::replace_file;
use crate::link::{Heard, Link, random_uid};
pub use crate::process::Dial;
use crate::process::{Process, broken};
use crate::server_test::{ServerTest, random_digits};
use crate::session::Session;
use crate::subject::Program;
use crate::transcript::Transcript;
use crate::wire::Trust;
use crate::{Target, header_of};

/// The key that the server shares with the tester.
pub const PEER_KEY: &str = "the key of the tester's network";

/// The process and the fake servers of one test case for a server that dials.
#[derive(Debug)]
pub struct DialerTest {
    pub(crate) process: Process,
    case: Case,
    /// The URLs in the server's lists, peers first.
    pub(crate) urls: Vec<String>,
    /// The uids of the tester as each of the peers.
    pub(crate) uids: Vec<String>,
    /// The channel that the case is on.
    pub channel: String,
    /// The key of the server's clients, if it is to have one.
    pub key: Option<String>,
    /// Whether the server is told the file of keys.
    pub(crate) has_rules: bool,
    /// Whether the server gets its peers in a file instead of `MLES_PEER`.
    pub(crate) has_peers_file: bool,
    /// Further environment variables of the server.
    pub(crate) variables: BTreeMap<&'static str, String>,
}

impl DialerTest {
    pub(crate) fn new(program: Arc<Program>, case: &Case) -> Self {
        Self {
            process: Process::new(program),
            case: case.clone(),
            urls: Vec::new(),
            uids: Vec::new(),
            channel: format!("conformance {} {}", case.clause_id(), random_digits()),
            key: None,
            has_rules: false,
            has_peers_file: false,
            variables: BTreeMap::new(),
        }
    }

    pub(crate) fn transcript(&self) -> &Transcript {
        &self.process.transcript
    }

    /// How long what has to happen at once may take.
    #[must_use]
    pub fn patience(&self) -> Duration {
        self.process.program.patience
    }

    /// Starts the server with so many peers, and servers to be bridged to; these are counted behind the peers. Gives the
    /// harness for its clients, and for peers that dial it.
    pub fn start(&mut self, peers: usize, bridges: usize) -> Judged<ServerTest> {
        self.uids = (0..peers).map(|_| random_uid()).collect();
        for which in 0..peers + bridges {
            let url = self.process.listen(self.who(which), 0)?;
            self.urls.push(url);
        }
        self.launch(free_address().map_err(broken("no address for it"))?)
    }

    /// Kills the server, and starts it with the same variables. If the server outlives its command,
    /// as a container does, the second one gets another address.
    pub(crate) fn restart(&mut self, test: &ServerTest) -> Judged<ServerTest> {
        self.process.kill();
        let mut address = test.target().addresses[0];
        let deadline = Instant::now() + self.patience();
        while TcpStream::connect_timeout(&address, self.patience()).is_ok() {
            if Instant::now() > deadline {
                address = free_address().map_err(broken("no address for it"))?;
            }
            thread::sleep(Duration::from_millis(20));
        }
        self.launch(address)
    }

    /// Bridges are optional. A server lacks them if it runs, but never dials a bridge for a member.
    pub(crate) fn unless_it_lacks_bridges(self, result: Judged) -> Judged {
        let has_bridge = self.urls.len() > self.uids.len();
        let Self { process, case, .. } = self;
        let program = process.program.clone();
        drop(process);

        // `None` if the trial has failed for another reason.
        let try_bridge = || {
            let mut trial = Self::new(program.clone(), &case);
            let Ok(test) = trial.start(0, 1) else {
                let refuses_bridge = trial.process.has_exited()
                    && Self::new(program.clone(), &case).start(0, 0).is_ok();
                return refuses_bridge.then_some(true);
            };
            let _member = test.join("alice").ok()?;
            Some(trial.process.accept(2 * trial.patience()).ok()?.is_none())
        };
        let lacks_bridges = || {
            let known = &program.lacks_bridges;
            let lacks = known.get().copied().or_else(try_bridge);
            lacks.is_some_and(|lacks| *known.get_or_init(|| lacks))
        };
        if has_bridge && result.is_err() && lacks_bridges() {
            return Err(Stop::Skip(
                "the server does not have bridges: it does not dial MLES_BRIDGE".into(),
            ));
        }
        result
    }

    fn launch(&mut self, address: SocketAddr) -> Judged<ServerTest> {
        let peers = self.uids.len();
        let mut listed = &self.urls[..peers];
        if self.has_peers_file {
            let file = self.process.peers_file();
            replace_file(&file, &(listed.join("\n") + "\n"))?;
            self.variables
                .insert("MLES_PEERS_FILE", file.display().to_string());
            listed = &[];
        }
        let variables: [(&str, &str); 5] = [
            ("MLES_LISTEN", &*address.to_string()),
            ("MLES_PEER", &listed.join(",")),
            ("MLES_BRIDGE", &self.urls[peers..].join(",")),
            ("MLES_PEER_KEY", PEER_KEY),
            ("MLES_PEER_CA", &self.process.ca.display().to_string()),
        ];
        let file = self.process.keys_file().display().to_string();
        let keys = self.has_rules.then_some(("MLES_KEYS", &*file));
        let mut variables = [&variables[..], keys.as_slice()].concat();
        variables.extend(self.variables.iter().map(|(name, value)| (*name, &**value)));
        self.process
            .start("server", &variables, self.key.as_deref(), Stdio::null())?;
        self.wait_for(address)?;
        // The cases about rules test the connections of clients, so those take the detour.
        let via = self.process.program.via.as_ref().filter(|_| self.has_rules);
        let url = format!("wss://{}", via.map_or(address, |via| via(address)));
        let mut target = Target::new(&url, Trust::Anyone).map_err(Stop::Inconclusive)?;
        target.key.clone_from(&self.key);
        target.peer_key = Some(PEER_KEY.into());
        target.patience = self.patience();
        let mut test = ServerTest::new(Arc::new(target), &self.case);
        test.tells(self.transcript());
        test.channel.clone_from(&self.channel);
        Ok(test)
    }

    /// The name of an entry of the lists in the transcript.
    fn who(&self, which: usize) -> String {
        match which.checked_sub(self.uids.len()) {
            None => format!("peer {which}"),
            Some(bridge) => format!("other {bridge}"),
        }
    }

    /// Waits until the server takes connections.
    fn wait_for(&mut self, address: SocketAddr) -> Judged {
        const LONGEST: Duration = Duration::from_secs(10);
        let deadline = Instant::now() + LONGEST;
        while TcpStream::connect_timeout(&address, Duration::from_secs(1)).is_err() {
            let ended = self.process.child.as_mut().map(|it| it.leader.try_wait());
            if let Some(Ok(Some(status))) = ended {
                return Err(Stop::Inconclusive(format!(
                    "the server has ended: {status}"
                )));
            }
            if Instant::now() > deadline {
                let why = format!("the server does not listen on {address} (MLES_LISTEN)");
                return Err(Stop::Inconclusive(why));
            }
            thread::sleep(Duration::from_millis(20));
        }
        Ok(())
    }

    /// The server opens no connection in this time.
    pub(crate) fn undialed(&self, time: Duration, expected: &str) -> Judged {
        self.process.accept(time)?.map_or(Ok(()), |accepted| {
            let came = format!("the server dials {}", accepted.connection.who);
            Err(Stop::fail(expected, came))
        })
    }

    /// The next dial.
    pub fn dial(&self, within: Duration) -> Judged<Dial> {
        let accepted = self.process.connects(within, "the server dials")?;
        accepted.shake().map_err(Stop::on_the_way)?.request()
    }

    /// The next dial is to this one.
    pub fn dial_to(&self, which: usize, within: Duration) -> Judged<Dial> {
        let dial = self.dial(within)?;
        let expected = format!("the server dials {}", self.who(which));
        let came = format!("it dials {}", dial.connection.who);
        holds(dial.which == which, expected, came).map(|()| dial)
    }

    /// Upgrades the connection as a server that takes peers.
    pub fn upgrade(&self, dial: Dial) -> Judged<Link> {
        let nonces = [dial.nonce().unwrap_or_default().to_owned(), random_uid()];
        let uid = self.uids.get(dial.which).cloned().unwrap_or_default();
        let session = dial.upgrade(Some(&nonces[1]), &self.channel)?;
        let mut link = Link::new(session, nonces, PEER_KEY.into(), &self.channel);
        link.uid = uid;
        Ok(link)
    }

    /// Upgrades the connection, and takes the handshake, on the way to something else.
    pub fn greeted(&self, dial: Dial) -> Judged<(Link, Heard)> {
        let mut link = self.upgrade(dial).map_err(Stop::on_the_way)?;
        let heard = link.greeted("a handshake").map_err(Stop::on_the_way)?;
        Ok((link, heard))
    }

    /// The connection to the first peer of a server that has just been started, behind its handshake.
    pub fn greeting(&self) -> Judged<Link> {
        let dial = self.dial_to(0, self.patience()).map_err(Stop::on_the_way)?;
        Ok(self.greeted(dial)?.0)
    }

    /// Upgrades the connection as a server that knows no peering, and takes the header.
    pub fn bridge(&self, dial: Dial) -> Judged<(Session, Value)> {
        let mut session = dial.upgrade(None, &self.channel)?;
        let header = header_of(&session.message("a header")?)?;
        session.hears_announcements = false;
        Ok((session, header))
    }
}

/// An address that nobody listens on. Systems give ports this low to no outgoing connection, so that it stays free until
/// the server listens there.
pub(crate) fn free_address() -> std::io::Result<SocketAddr> {
    const FIRST: u64 = 10_000;
    const COUNT: u64 = 20_000;
    const TRIES: u32 = 100;
    let mut tries = 0;
    loop {
        let port = FIRST + u64::from_str_radix(&random_digits(), 16).unwrap_or_default() % COUNT;
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port as u16));
        // It does not listen: a process that is being started may have inherited it, and hold it for a while. A server
        // can listen there all the same, since this is set.
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
        socket.set_reuse_address(true)?;
        tries += 1;
        match socket.bind(&address.into()) {
            Ok(()) => return Ok(address),
            Err(error) if error.kind() != ErrorKind::AddrInUse || tries == TRIES => {
                return Err(error);
            }
            Err(_) => {}
        }
    }
}
