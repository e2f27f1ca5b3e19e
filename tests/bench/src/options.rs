//! The command line.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Parser, ValueEnum};

use crate::certificate::KeyExchange;
use crate::load::Protocol;
use crate::scenarios::{Case, Joins, Traffic};
use crate::servers::{BUN, FLOOR, FLOOR_RECEIPTS, Server, search};

/// Measures the CPU time that publish/subscribe servers need for the same work.
///
/// It starts each server on one core and its clients on another, in turn within each round. Beside them runs a floor: the
/// least that a broadcast over TLS can cost. The figures to compare are the ratios to the floor of the same round.
#[derive(Debug, Parser)]
pub(crate) struct Options {
    /// What to measure. Without a name, everything.
    #[arg(value_enum, value_name = "SCENARIO")]
    pub(crate) scenarios: Vec<Scenario>,

    /// A first impression in less than a minute: only Mles servers, smaller sizes, fewer and shorter rounds. Other options
    /// change that.
    #[arg(long)]
    quick: bool,

    /// Measure only these servers, beside the floor.
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    servers: Vec<String>,

    /// Another build of `mles` to measure. `NAME-all` is the same build with keys, entries and an archive.
    #[arg(long, value_name = "NAME=FILE", value_parser = Server::parse_build)]
    build: Vec<Server>,

    /// A Mles server that runs already. With its process id, its CPU time and memory are measured. Of several with common
    /// channels, they get the clients in turn: `both=127.0.0.1:8077+127.0.0.1:8078`.
    #[arg(long, value_name = "NAME=ADDR:PORT[+...][,PID]", value_parser = Server::parse_running)]
    running: Vec<Server>,

    /// Program of the public Mles server, version 2.9.4. The default is $MLES_PUBLIC. It listens on all addresses of the
    /// machine while it is measured.
    #[arg(long, value_name = "FILE")]
    public: Option<PathBuf>,

    /// Rounds. In each, every server has its turn.
    #[arg(long, value_name = "N", default_value_t = 7)]
    #[arg(default_value_if("quick", "true", "3"))]
    pub(crate) rounds: usize,

    /// Repetitions of a measurement in which other processes or the hypervisor took more than 2 % of the CPU time.
    #[arg(long, value_name = "N", default_value_t = 2)]
    #[arg(default_value_if("quick", "true", "0"))]
    pub(crate) repeat: usize,

    /// Seconds that a measurement takes, beside its preparation.
    #[arg(long, value_name = "S", default_value_t = 1.5)]
    #[arg(default_value_if("quick", "true", "0.25"))]
    pub(crate) seconds: f64,

    /// The key exchange of all TLS handshakes. A server that lacks it fails.
    #[arg(long, value_enum, value_name = "NAME", default_value_t = KeyExchange::X25519)]
    pub(crate) key_exchange: KeyExchange,

    /// Folder for the results.
    #[arg(long, value_name = "DIR", default_value = "target/bench")]
    pub(crate) out: PathBuf,

    #[command(flatten)]
    pub(crate) sizes: Sizes,

    /// Serve as the floor: address, certificate, key.
    #[arg(long, num_args = 3, hide = true)]
    pub(crate) floor: Option<Vec<String>>,

    /// The floor sends receipts.
    #[arg(long, requires = "floor", hide = true)]
    pub(crate) receipts: bool,
}

/// How large the scenarios are.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Sizes")]
pub(crate) struct Sizes {
    /// fanout: members of the channel.
    #[arg(long, value_name = "N", default_value_t = 1000)]
    members: usize,

    /// fanout: bytes of a message. Servers with another protocol get only the first size.
    #[arg(long, value_name = "N", value_delimiter = ',', default_value_if("quick", "true", "64"), default_values_t = [64, 1024, 16384])]
    pub(crate) bytes: Vec<usize>,

    /// fanout: messages in flight. With 1, only the first size is measured.
    #[arg(long, value_name = "N", value_delimiter = ',', default_values_t = [64, 1])]
    in_flight: Vec<usize>,

    /// channels: number of channels, with 4 members each.
    #[arg(long, value_name = "N", default_value_t = 500)]
    channels: usize,

    /// hello: receivers.
    #[arg(long, value_name = "N", default_value_t = 100)]
    receivers: usize,

    /// join: number of joins.
    #[arg(long, value_name = "N", default_value_t = 400)]
    #[arg(default_value_if("quick", "true", "100"))]
    joins: usize,

    /// connect: connections.
    #[arg(long, value_name = "N", default_value_t = 2000)]
    #[arg(default_value_if("quick", "true", "500"))]
    connections: usize,

    /// idle: sessions.
    #[arg(long, value_name = "N", default_value_t = 10_000)]
    #[arg(default_value_if("quick", "true", "2000"))]
    sessions: usize,

    /// catch-up: stored messages.
    #[arg(long, value_name = "N", default_value_t = 1_000_000)]
    #[arg(default_value_if("quick", "true", "50000"))]
    messages: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Scenario {
    /// Messages to all members of one channel
    Fanout,
    /// Messages on many small channels
    Channels,
    /// "Hello World!" to all members of a channel, now and then
    Hello,
    /// Joins of a channel with a history of 200 × 1 KiB
    Join,
    /// TLS handshakes and joins
    Connect,
    /// Memory of idle sessions
    Idle,
    /// Messages that are stored and confirmed
    Store,
    /// A new client gets all stored messages
    CatchUp,
    /// Stored messages over HTTPS
    Post,
    /// Texts to clients that follow a channel over HTTPS
    Follow,
    /// The share of the CPU time that the node's thread needs on many small channels
    Node,
}

impl Options {
    pub(crate) fn time(&self) -> Duration {
        Duration::from_secs_f64(self.seconds)
    }

    /// The floor and all chosen servers. Says on stderr what is missing.
    pub(crate) fn servers(&self) -> io::Result<Vec<Server>> {
        let public = self.public.clone();
        let public = public.or_else(|| std::env::var_os("MLES_PUBLIC").map(PathBuf::from));
        let (mut servers, mut missing) = search(public)?;
        for build in &self.build {
            servers.extend([build.clone(), build.with_everything()]);
        }
        servers.extend(self.running.iter().cloned());
        if self.quick && self.servers.is_empty() {
            servers.retain(|server| {
                server.protocol() == Protocol::Mles
                    && ![BUN, FLOOR_RECEIPTS].contains(&&*server.name)
            });
            missing.retain(|(name, _)| matches!(*name, "mles" | "mles-std" | "public-mles"));
        }
        let wanted =
            |name: &str| self.servers.is_empty() || self.servers.iter().any(|it| it == name);
        for (name, help) in missing.iter().filter(|(name, _)| wanted(name)) {
            eprintln!("not found: {name} ({help})");
        }
        let names: Vec<_> = servers.iter().map(|server| &server.name[..]).collect();
        for name in &self.servers {
            if !names.contains(&&name[..]) && !missing.iter().any(|(known, _)| known == name) {
                let names = names.join(", ");
                let error = format!("no server has the name {name}: there are {names}");
                return Err(io::Error::other(error));
            }
        }
        servers.retain(|server| server.name == FLOOR || wanted(&server.name));
        Ok(servers)
    }

    /// The cases of all chosen scenarios.
    pub(crate) fn cases(&self) -> Vec<Case> {
        let scenarios = match &self.scenarios[..] {
            [] => Scenario::value_variants(),
            chosen => chosen,
        };
        let cases = scenarios.iter().flat_map(|it| self.sizes.cases(*it));
        cases.collect()
    }
}

impl Sizes {
    fn cases(&self, scenario: Scenario) -> Vec<Case> {
        let traffic = |members, bytes, in_flight| Traffic {
            members,
            bytes,
            in_flight,
        };
        vec![match scenario {
            Scenario::Fanout => {
                let case = |bytes, in_flight| Case::Fanout(traffic(self.members, bytes, in_flight));
                // With one message at a time, the system call costs more than the bytes.
                let sizes = |in_flight| {
                    self.bytes
                        .iter()
                        .take(if in_flight == 1 { 1 } else { usize::MAX })
                };
                let cases = |&in_flight| sizes(in_flight).map(move |it| case(*it, in_flight));
                return self.in_flight.iter().flat_map(cases).collect();
            }
            Scenario::Channels => Case::Channels {
                channels: self.channels,
                traffic: traffic(4, 64, 1),
            },
            Scenario::Hello => Case::Hello {
                receivers: self.receivers,
            },
            Scenario::Join => Case::Join(Joins {
                joins: self.joins,
                messages: 200,
                bytes: 1024,
            }),
            Scenario::Connect => Case::Connect {
                connections: self.connections,
            },
            Scenario::Idle => Case::Idle {
                sessions: self.sessions,
            },
            Scenario::Store => Case::Store,
            Scenario::CatchUp => Case::CatchUp {
                messages: self.messages,
            },
            Scenario::Post => return [1, 32].map(|connections| Case::Post { connections }).into(),
            Scenario::Follow => return [1, 64].map(|in_flight| Case::Follow { in_flight }).into(),
            Scenario::Node => Case::Node {
                channels: self.channels,
                traffic: traffic(4, 64, 1),
            },
        }]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_quick_runs_are_small() {
        let sizes = |options: &[&str]| {
            let options = Options::parse_from([&["bench"], options].concat());
            (options.rounds, options.sizes.bytes, options.sizes.sessions)
        };
        assert_eq!(sizes(&[]), (7, vec![64, 1024, 16_384], 10_000));
        assert_eq!(sizes(&["--quick"]), (3, vec![64], 2000));
        assert_eq!(sizes(&["--quick", "--sessions", "9"]).2, 9);
    }
}
