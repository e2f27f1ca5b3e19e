//! What is judged: a server, a client, or a server that dials.

use std::fmt;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use crate::{Case, Limits, Target};

/// What is judged.
#[derive(Clone, Debug)]
pub enum Subject {
    /// A server, to which the tester is a client or a peer.
    Server(Arc<Target>),
    /// A client, to which the tester is a server.
    Client(Arc<Program>),
    /// A server that dials: the tester is its peers, and the servers that it is bridged to.
    Dialer(Arc<Program>),
}

impl Subject {
    /// What it is configured to.
    #[must_use]
    pub fn limits(&self) -> &Limits {
        match self {
            Self::Server(target) => &target.limits,
            Self::Client(program) | Self::Dialer(program) => &program.limits,
        }
    }

    /// Whether a case is about subjects of this kind.
    #[must_use]
    pub fn is_judged_by(&self, case: &Case) -> bool {
        case.is_about_clients() == matches!(self, Self::Client(_))
            && case.is_about_dialers() == matches!(self, Self::Dialer(_))
    }

    /// What it is, for a person.
    #[must_use]
    pub fn name(&self) -> &str {
        match self {
            Self::Server(target) => &target.url,
            Self::Client(program) | Self::Dialer(program) => &program.command,
        }
    }
}

/// A client, or a server that dials, as a command that the shell runs.
pub struct Program {
    /// The command.
    pub command: String,
    /// How long what has to happen at once may take.
    pub patience: Duration,
    /// What the tester's server is configured to, as a client may know it: the defaults.
    pub limits: Limits,
    /// The port on which the tester waits for a client; 0 for any.
    pub port: u16,
    /// Gives the address that the client is sent to instead of the tester's: something in between.
    pub via: Option<Via>,
    pub(crate) lacks_bridges: OnceLock<bool>,
}

/// Gives an address at which there is something between a client and this address.
pub type Via = Box<dyn Fn(SocketAddr) -> SocketAddr + Send + Sync>;

impl fmt::Debug for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Program").field(&self.command).finish()
    }
}

impl Program {
    /// What is run by this command.
    #[must_use]
    pub fn new(command: &str) -> Self {
        Self {
            command: command.to_owned(),
            patience: Duration::from_secs(4),
            limits: Limits::default(),
            port: 0,
            via: None,
            lacks_bridges: OnceLock::new(),
        }
    }
}
