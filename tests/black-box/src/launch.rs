//! Starting a server.

use std::net::Ipv4Addr;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::{Binary, Ended, PEER_KEY, Process, Server, TempDir, fingerprint, tls, unused_port};

/// How a server is to be started.
#[derive(Debug)]
#[must_use]
pub struct Launch {
    binary: Binary,
    command: Command,
    home: Arc<TempDir>,
}

impl Launch {
    /// A start without arguments, with a home directory of its own and an otherwise empty environment.
    /// `BLACK_BOX_THREADS` says how many I/O threads a server that has those gets, instead of one for each core.
    pub fn new(binary: &Binary) -> Self {
        Self::of(binary, Command::new(binary.path()))
    }

    /// The same for a program with this path, such as a script that a test replaces later.
    pub fn at(binary: &Binary, program: &Path) -> Self {
        Self::of(binary, Command::new(program))
    }

    /// The same for a process that may have only so many file descriptors.
    pub fn with_descriptors(binary: &Binary, count: u32) -> Self {
        let mut shell = Command::new("sh");
        shell.args(["-c", "ulimit -n \"$0\" && exec \"$@\"", &count.to_string()]);
        shell.arg(binary.path());
        Self::of(binary, shell)
    }

    /// The same for a process that survives [`Server::fail_writes`].
    pub fn with_fallible_disk(binary: &Binary) -> Self {
        let mut shell = Command::new("sh");
        shell.args(["-c", "trap '' XFSZ && exec \"$0\" \"$@\""]);
        shell.arg(binary.path());
        Self::of(binary, shell)
    }

    /// The same for a process that reads this memory limit from imitated control groups. Needs user namespaces.
    pub fn with_group_limit(binary: &Binary, bytes: u64) -> Self {
        let script = "groups=/sys/fs/cgroup && mount -t tmpfs none $groups && mkdir $groups/memory \
            && echo $0 > $groups/memory.max && echo $0 > $groups/memory/memory.limit_in_bytes && exec \"$@\"";
        let mut shell = Command::new("unshare");
        shell.args(["--map-root-user", "--mount", "sh", "-c", script]);
        shell.arg(bytes.to_string()).arg(binary.path());
        Self::of(binary, shell)
    }

    fn of(binary: &Binary, mut command: Command) -> Self {
        let home = Arc::new(TempDir::new());
        let threads = std::env::var_os("BLACK_BOX_THREADS").filter(|_| binary.has_io_threads());
        command
            .env_clear()
            .env("PATH", std::env::var_os("PATH").unwrap_or_default())
            .envs(HOMES.map(|name| (name, home.path())))
            .env("RUST_LOG", LEVELS)
            .envs(threads.map(|count| ("MLES_THREADS", count)))
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        Self {
            binary: *binary,
            command,
            home,
        }
    }

    /// Adds arguments.
    pub fn args<S: AsRef<str>>(mut self, args: &[S]) -> Self {
        self.command.args(args.iter().map(AsRef::as_ref));
        self
    }

    /// Adds arguments and variables as a shell would have them, but without quotes: `MLES_LIMIT=1 --port 0`.
    pub fn line(self, words: &str) -> Self {
        let add = |launch: Self, word: &str| match word.split_once('=') {
            Some((name, value)) if name.bytes().all(|it| it == b'_' || it.is_ascii_uppercase()) => {
                launch.env(name, value)
            }
            _ => launch.args(&[word]),
        };
        words.split_whitespace().fold(self, add)
    }

    /// Sets an environment variable.
    pub fn env(mut self, name: &str, value: &str) -> Self {
        self.command.env(name, value);
        self
    }

    /// Takes an environment variable out that would be there.
    pub fn without(mut self, name: &str) -> Self {
        self.command.env_remove(name);
        self
    }

    /// Uses this home directory, which outlives the process.
    pub fn home(mut self, home: &Arc<TempDir>) -> Self {
        self.command.envs(HOMES.map(|name| (name, home.path())));
        self.home = home.clone();
        self
    }

    /// Starts the process in this directory.
    pub fn directory(mut self, path: &Path) -> Self {
        self.command.current_dir(path);
        self
    }

    /// Has the server dial these peers, in order, whose certificates it knows by their fingerprints, and take others:
    /// with [`PEER_KEY`].
    pub fn below(self, peers: &[&Server]) -> Self {
        let launch = self.env(PEER_KEY.0, PEER_KEY.1);
        peers.iter().fold(launch, |launch, peer| {
            launch
                .args(&["--peer", &peer.url()])
                .args(&["--peer-fingerprint", &fingerprint(peer)])
        })
    }

    /// Has the process log there, for somebody else to read.
    pub fn log_to(mut self, log: impl Into<Stdio>) -> Self {
        self.command.stderr(log);
        self
    }

    /// Starts a server on a free port and waits until it listens.
    #[must_use]
    pub fn start(self) -> Server {
        listening(self.begin())
    }

    /// Starts a server on a free port, and returns when it waits for the files of another server.
    #[must_use]
    pub fn start_waiting(self) -> Server {
        let port = unused_port();
        let mut server = self.line(&format!("--port {port}")).begin();
        server.wait_for_warning(&["another server uses", "waiting"]);
        server.addresses = vec![(Ipv4Addr::LOCALHOST, port).into()];
        server
    }

    /// Starts a server on a free port. It does not know its addresses before it is [`listening`].
    pub(crate) fn begin(mut self) -> Server {
        let is_port = |arg| arg == "--port" || arg == "-p";
        if !self.command.get_args().any(is_port) {
            self.command.args(["--port", "0"]);
        }
        self.spawn()
    }

    /// Starts a server that is expected to end by itself, and waits for that.
    #[must_use]
    pub fn run(self) -> Ended {
        self.spawn().wait()
    }

    fn spawn(mut self) -> Server {
        raise_descriptors();
        Server {
            binary: self.binary,
            process: Process::of(self.command.spawn().expect("the server's program runs")),
            addresses: Vec::new(),
            config: tls::config(),
            home: self.home,
            allows_errors: false,
        }
    }
}

/// Waits until a server that has been started listens.
pub(crate) fn listening(mut server: Server) -> Server {
    let Some(line) = server.stdout().find(&["mles listens on "]) else {
        panic!("no server: {:#?}", server.wait());
    };
    let (_, list) = line.split_once('(').expect("addresses in parentheses");
    let list = list.trim_end_matches(')').split(", ");
    server.addresses = list.map(|address| address.parse().unwrap()).collect();
    server
}

/// Lets this process have as many connections as the system allows.
fn raise_descriptors() {
    let limit = getrlimit(Resource::Nofile);
    let raised = Rlimit {
        current: limit.maximum,
        ..limit
    };
    // Where it is refused, a test that needs them will say so.
    let _ = setrlimit(Resource::Nofile, raised);
}

/// The variables that name the home directory.
const HOMES: [&str; 2] = ["HOME", "XDG_DATA_HOME"];

/// What the servers log in tests. A target is meant with all that begin like it: `mles_std` too.
const LEVELS: &str = "warn,mles=debug";
