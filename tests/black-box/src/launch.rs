//! Starting a server.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::{Binary, Ended, PEER_KEY, Process, Server, TempDir, fingerprint, tls};

/// How a server is to be started.
#[derive(Debug)]
pub struct Launch {
    binary: Binary,
    args: Vec<String>,
    variables: Vec<(String, Option<String>)>,
    home: Option<Arc<TempDir>>,
    directory: Option<PathBuf>,
    descriptors: Option<u32>,
    log: Option<Stdio>,
}

impl Launch {
    /// A start without arguments, with a home directory of its own and an otherwise empty environment.
    /// `BLACK_BOX_THREADS` says how many I/O threads a server that has those gets, instead of one for each core.
    #[must_use]
    pub fn new(binary: &Binary) -> Self {
        Self {
            binary: *binary,
            args: Vec::new(),
            variables: std::env::var("BLACK_BOX_THREADS")
                .map(|count| ("MLES_THREADS".to_owned(), Some(count)))
                .into_iter()
                .filter(|_| binary.has_io_threads())
                .collect(),
            home: None,
            directory: None,
            descriptors: None,
            log: None,
        }
    }

    /// Adds arguments.
    #[must_use]
    pub fn args<S: AsRef<str>>(mut self, args: &[S]) -> Self {
        let args = args.iter().map(|arg| arg.as_ref().to_owned());
        self.args.extend(args);
        self
    }

    /// Adds arguments and variables as a shell would have them, but without quotes: `MLES_LIMIT=1 --port 0`.
    #[must_use]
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
    #[must_use]
    pub fn env(mut self, name: &str, value: &str) -> Self {
        self.variables
            .push((name.to_owned(), Some(value.to_owned())));
        self
    }

    /// Takes an environment variable out that would be there.
    #[must_use]
    pub fn without(mut self, name: &str) -> Self {
        self.variables.push((name.to_owned(), None));
        self
    }

    /// Uses this home directory, which outlives the process.
    #[must_use]
    pub fn home(mut self, home: &Arc<TempDir>) -> Self {
        self.home = Some(home.clone());
        self
    }

    /// Starts the process in this directory.
    #[must_use]
    pub fn directory(mut self, path: &Path) -> Self {
        self.directory = Some(path.to_owned());
        self
    }

    /// Has the server dial these peers, in order, whose certificates it knows by their fingerprints, and take others:
    /// with [`PEER_KEY`].
    #[must_use]
    pub fn below(self, peers: &[&Server]) -> Self {
        let launch = self.env(PEER_KEY.0, PEER_KEY.1);
        peers.iter().fold(launch, |launch, peer| {
            launch
                .args(&["--peer", &peer.url()])
                .args(&["--peer-fingerprint", &fingerprint(peer)])
        })
    }

    /// Lets the process have only so many file descriptors.
    #[must_use]
    pub fn descriptors(mut self, count: u32) -> Self {
        self.descriptors = Some(count);
        self
    }

    /// Has the process log there, for somebody else to read.
    #[must_use]
    pub fn log_to(mut self, log: impl Into<Stdio>) -> Self {
        self.log = Some(log.into());
        self
    }

    /// Starts a server on a free port and waits until it listens.
    #[must_use]
    pub fn start(self) -> Server {
        self.begin().listening()
    }

    /// Starts a server on a free port.
    #[must_use]
    pub fn begin(mut self) -> Starting {
        if !self.args.iter().any(|arg| arg == "--port" || arg == "-p") {
            self.args.splice(0..0, ["--port".into(), "0".into()]);
        }
        Starting(self.spawn())
    }

    /// Starts a server that is expected to end by itself, and waits for that.
    #[must_use]
    pub fn run(self) -> Ended {
        self.spawn().wait()
    }

    fn spawn(self) -> Server {
        raise_descriptors();
        let home = self.home.unwrap_or_else(|| Arc::new(TempDir::new()));
        let mut command = match self.descriptors {
            None => Command::new(self.binary.path()),
            Some(count) => {
                let mut shell = Command::new("sh");
                shell.args(["-c", "ulimit -n \"$0\" && exec \"$@\"", &count.to_string()]);
                shell.arg(self.binary.path());
                shell
            }
        };
        command
            .args(&self.args)
            .env_clear()
            .env("PATH", std::env::var_os("PATH").unwrap_or_default())
            .env("HOME", home.path())
            .env("XDG_DATA_HOME", home.path())
            .env("RUST_LOG", LEVELS);
        if let Some(directory) = &self.directory {
            command.current_dir(directory);
        }
        for (name, value) in &self.variables {
            match value {
                Some(value) => command.env(name, value),
                None => command.env_remove(name),
            };
        }
        let child = command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(self.log.unwrap_or_else(Stdio::piped))
            .spawn()
            .expect("the server's program runs");
        Server {
            binary: self.binary,
            process: Process::of(child),
            addresses: Vec::new(),
            config: tls::config(),
            home,
        }
    }
}

/// A server that has been started, and may not listen yet.
#[derive(Debug)]
pub struct Starting(Server);

impl Starting {
    /// Waits until it listens.
    #[must_use]
    pub fn listening(self) -> Server {
        let Self(mut server) = self;
        let Some(line) = server.stdout().find(&["mles listens on "]) else {
            panic!("no server: {:#?}", server.wait());
        };
        let (_, list) = line.split_once('(').expect("addresses in parentheses");
        let list = list.trim_end_matches(')').split(", ");
        server.addresses = list.map(|address| address.parse().unwrap()).collect();
        server
    }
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

/// What the servers log in tests. A target is meant with all that begin like it: `mles_std` too.
const LEVELS: &str = "warn,mles=debug";
