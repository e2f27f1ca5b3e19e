//! The servers that are compared.

mod launch;
mod process;
mod public_mles;
mod rabbitmq;

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::load::Protocol;
use crate::scenarios::Case;
pub(crate) use launch::Place;

/// The name of the floor.
pub(crate) const FLOOR: &str = "floor";
pub(crate) const FLOOR_RECEIPTS: &str = "floor-receipts";
pub(crate) const BUN: &str = "bun";
pub(crate) const JETSTREAM: &str = "nats-jetstream";
pub(crate) const NTFY: &str = "ntfy";
const NATS_RECEIPTS: &str = "nats-receipts";
const MOSQUITTO_RECEIPTS: &str = "mosquitto-receipts";

/// The servers of other projects that confirm each message, as `mles-all` does.
pub(crate) const CONFIRMING: [&str; 4] = [NATS_RECEIPTS, MOSQUITTO_RECEIPTS, JETSTREAM, NTFY];

/// The servers of other projects that only pass messages on, as `mles` does by default.
pub(crate) const FORWARDING: [&str; 4] = [BUN, "nats-server", "mosquitto", "rabbitmq-server"];

/// It precedes the search path, because RabbitMQ's program of the same name in /usr/sbin would change the user.
const RABBITMQ_FOLDER: &str = "/usr/lib/rabbitmq/bin";

/// Folders with servers that are not in everybody's search path.
const SYSTEM_FOLDERS: [&str; 2] = ["/usr/local/sbin", "/usr/sbin"];

/// How a server is started.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Kind {
    Floor {
        receipts: bool,
    },
    Mles,
    /// The same, and its clients ask for entries.
    Entries,
    /// The same with a key file.
    Keys,
    /// The same with an archive.
    Everything,
    /// The public server of the same name.
    PublicMles,
    /// Bun with the script `servers/bun.js`, which serves Mles clients.
    Bun,
    Nats {
        receipts: bool,
    },
    JetStream,
    Ntfy,
    Mosquitto {
        receipts: bool,
    },
    RabbitMq,
    /// It runs already, or several with common channels do. The process id may be unknown.
    Running(Vec<SocketAddr>, Option<u32>),
}

/// A server that can be measured.
#[derive(Clone, Debug)]
pub(crate) struct Server {
    pub(crate) name: String,
    /// Empty if it runs already.
    program: PathBuf,
    kind: Kind,
}

/// The rest of the limit: for connections during their handshake, logs and the like.
const OTHER_FILES: u64 = 400;

/// The name of a server that was not found, and how to get it.
type Missing = (&'static str, String);

impl Server {
    fn new(name: &str, program: PathBuf, kind: Kind) -> Self {
        Self {
            name: name.to_owned(),
            program,
            kind,
        }
    }

    /// Parses `NAME=ADDRESS:PORT` or `NAME=ADDRESS:PORT,PID`, with a `+` between several addresses.
    pub(crate) fn parse_running(text: &str) -> Result<Self, String> {
        let expected = "expected NAME=ADDR:PORT[,PID]";
        let (name, place) = text.split_once('=').ok_or(expected)?;
        let (addresses, id) = place.split_once(',').unzip();
        let id = id.map(|id| id.parse().map_err(|_| format!("{id} is not a process id")));
        let id = id.transpose()?;
        let addresses = addresses.unwrap_or(place).split('+').map(|address| {
            let parsed = address.parse();
            parsed.map_err(|_| format!("{address} is not an IP address with a port"))
        });
        let kind = Kind::Running(addresses.collect::<Result<_, _>>()?, id);
        Ok(Self::new(name, PathBuf::new(), kind))
    }

    /// Parses `NAME=FILE`, another build of `mles`.
    pub(crate) fn parse_build(text: &str) -> Result<Self, String> {
        let (name, file) = text.split_once('=').ok_or("expected NAME=FILE")?;
        let file = Path::new(file)
            .canonicalize()
            .map_err(|error| format!("{file}: {error}"))?;
        Ok(Self::new(name, file, Kind::Mles))
    }

    /// The same build of `mles`, with keys, entries and an archive.
    pub(crate) fn with_everything(&self) -> Self {
        let name = format!("{}-all", self.name);
        Self::new(&name, self.program.clone(), Kind::Everything)
    }

    /// Whether it can do the work of a case.
    pub(crate) fn supports(&self, case: Case) -> bool {
        let is_ours = matches!(
            self.kind,
            Kind::Mles | Kind::Entries | Kind::Keys | Kind::Everything
        );
        let stores = self.kind == Kind::Everything;
        match case {
            Case::Join(_) => is_ours || matches!(self.kind, Kind::PublicMles | Kind::Running(..)),
            Case::Store | Case::CatchUp { .. } => stores || self.kind == Kind::JetStream,
            Case::Post { .. } => stores || self.kind == Kind::Ntfy,
            Case::Follow { .. } => self.kind == Kind::Mles,
            Case::Node { .. } => is_ours && !self.program.ends_with("mles-std"),
            Case::Fanout(_)
            | Case::Channels { .. }
            | Case::Hello { .. }
            | Case::Connect { .. }
            | Case::Idle { .. } => !matches!(self.kind, Kind::JetStream | Kind::Ntfy),
        }
    }

    pub(crate) fn speaks_mles(&self) -> bool {
        matches!(
            self.protocol(),
            Protocol::Mles | Protocol::Entries | Protocol::Keys
        )
    }

    /// About how long its start takes.
    pub(crate) fn startup(&self) -> Duration {
        if self.kind == Kind::RabbitMq {
            return Duration::from_secs(10);
        }
        Duration::from_millis(200)
    }

    /// The limit that it needs for this many connections.
    pub(crate) fn open_files(&self, connections: usize) -> u64 {
        let connections = connections as u64;
        let own = match self.kind == Kind::RabbitMq {
            true => connections / 8, // It keeps a tenth for its database.
            false => 0,
        };
        connections + own + OTHER_FILES
    }

    pub(crate) fn protocol(&self) -> Protocol {
        match self.kind {
            Kind::Floor { .. } | Kind::Mles | Kind::PublicMles | Kind::Bun | Kind::Running(..) => {
                Protocol::Mles
            }
            Kind::Entries => Protocol::Entries,
            Kind::Keys | Kind::Everything => Protocol::Keys,
            Kind::Ntfy => Protocol::Ntfy,
            Kind::Nats { receipts } => Protocol::Nats { receipts },
            Kind::JetStream => Protocol::Nats { receipts: false },
            Kind::Mosquitto { receipts } => Protocol::Mqtt { receipts },
            Kind::RabbitMq => Protocol::Mqtt { receipts: false },
        }
    }
}

/// The servers on this machine, the floor first, and those that are missing. `public` is the program of the public Mles server.
pub(crate) fn search(public: Option<PathBuf>) -> io::Result<(Vec<Server>, Vec<Missing>)> {
    let this = std::env::current_exe()?;
    let floor = |name, receipts| Server::new(name, this.clone(), Kind::Floor { receipts });
    let mut servers = vec![floor(FLOOR, false), floor(FLOOR_RECEIPTS, true)];
    let mut missing = vec![];
    let mut add = |name, program, kind, help| match program {
        Some(program) => servers.push(Server::new(name, program, kind)),
        None => missing.push((name, help)),
    };
    for (file, package, [with_entries, with_keys, with_everything]) in [
        (
            "mles",
            "runtime-smol",
            ["mles-entries", "mles-keys", "mles-all"],
        ),
        (
            "mles-std",
            "runtime-std",
            ["mles-std-entries", "mles-std-keys", "mles-std-all"],
        ),
    ] {
        let program = Some(this.with_file_name(file)).filter(|program| program.exists());
        let help = format!("cargo build --profile dist -p {package}");
        add(file, program.clone(), Kind::Mles, help.clone());
        add(with_entries, program.clone(), Kind::Entries, help.clone());
        add(with_keys, program.clone(), Kind::Keys, help.clone());
        add(with_everything, program, Kind::Everything, help);
    }
    let public = public.and_then(|program| program.canonicalize().ok());
    let help = "cargo install mles --version 2.9.4 --root DIR, then --public DIR/bin/mles";
    add("public-mles", public, Kind::PublicMles, help.to_owned());
    for (name, program, kind) in [
        ("nats-server", "nats-server", Kind::Nats { receipts: false }),
        (NATS_RECEIPTS, "nats-server", Kind::Nats { receipts: true }),
        (
            "mosquitto",
            "mosquitto",
            Kind::Mosquitto { receipts: false },
        ),
        (
            MOSQUITTO_RECEIPTS,
            "mosquitto",
            Kind::Mosquitto { receipts: true },
        ),
        ("rabbitmq-server", "rabbitmq-server", Kind::RabbitMq),
        (JETSTREAM, "nats-server", Kind::JetStream),
    ] {
        add(
            name,
            in_search_path(program),
            kind,
            format!("apt install {program}"),
        );
    }
    let help = "install ntfy 2.21 or later in the search path".to_owned();
    add(NTFY, in_search_path(NTFY), Kind::Ntfy, help);
    let help = "npm install --global bun".to_owned();
    add(BUN, in_search_path(BUN), Kind::Bun, help);
    Ok((servers, missing))
}

fn in_search_path(program: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::iter::once(PathBuf::from(RABBITMQ_FOLDER))
        .chain(std::env::split_paths(&path))
        .chain(SYSTEM_FOLDERS.map(PathBuf::from))
        .map(|folder| folder.join(program))
        .find(|file| file.is_file())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_running_server_has_an_address_and_perhaps_a_process() {
        let server = Server::parse_running("old=127.0.0.1:8077,42").unwrap();
        let [address, other] = ["127.0.0.1:8077", "127.0.0.1:8078"].map(|it| it.parse().unwrap());
        assert_eq!(server.name, "old");
        assert_eq!(server.kind, Kind::Running(vec![address], Some(42)));
        let server = Server::parse_running("two=127.0.0.1:8077+127.0.0.1:8078").unwrap();
        assert_eq!(server.kind, Kind::Running(vec![address, other], None));
        for wrong in ["old", "old=localhost", "old=127.0.0.1:8077,me"] {
            assert!(Server::parse_running(wrong).is_err(), "{wrong}");
        }
    }
}
