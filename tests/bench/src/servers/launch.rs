//! The command line and the settings of each server.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::PathBuf;
use std::process::Command;
use std::{fs, io};

use super::process::Process;
use super::{Kind, Server, public_mles, rabbitmq};
use crate::certificate::Certificate;
use crate::load::KEY;
use crate::scenarios::{Case, THREADS};

/// What all servers share.
pub(crate) struct Place {
    /// For settings and logs.
    pub(crate) folder: PathBuf,
    pub(crate) certificate: Certificate,
    /// The core that servers are pinned to.
    pub(crate) core: usize,
}

/// A server that accepts connections. It ends with this value, if it was started for it.
pub(crate) struct Started {
    pub(crate) addresses: Vec<SocketAddr>,
    pub(crate) process_id: Option<u32>,
    _processes: Vec<Process>,
}

impl Server {
    /// Starts the server on a free port.
    pub(crate) fn start(&self, place: &Place, case: Case) -> io::Result<Started> {
        if let Kind::Running(addresses, process_id) = &self.kind {
            return Ok(Started {
                addresses: addresses.clone(),
                process_id: *process_id,
                _processes: vec![],
            });
        }
        let address = free_address()?;
        let folder = place.folder.join(&self.name);
        if folder.exists() {
            fs::remove_dir_all(&folder)?;
        }
        fs::create_dir_all(&folder)?;
        let mut command = Command::new(&self.program);
        // Variables could change settings.
        command.env_clear().env("HOME", &folder);
        command.envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
        let mut processes = vec![];
        let Certificate { chain, key } = &place.certificate;
        match self.kind {
            Kind::Floor { receipts } => {
                command.args(receipts.then_some("--receipts"));
                command.args(["--floor", &address.to_string()]);
                command.args([chain, key]);
            }
            Kind::Mles | Kind::Entries | Kind::Keys | Kind::Everything => {
                let threads = if matches!(case, Case::Node { .. }) {
                    THREADS
                } else {
                    1
                };
                command.args([
                    "--threads",
                    &threads.to_string(),
                    "--listen",
                    &address.to_string(),
                ]);
                if matches!(self.kind, Kind::Keys | Kind::Everything) {
                    fs::write(
                        folder.join("keys"),
                        format!("all {KEY} read+write * rate=none\n"),
                    )?;
                    command.args(["--keys", "keys"]);
                }
                if self.kind == Kind::Everything {
                    command.args(["--keep", "1y", "--history-file", "history.db"]);
                }
                // Clients connect one after the other. The rest of the open files is for sessions.
                command.args(["--filelimit", "256", "--max-sessions", "1000000"]);
                command.arg("--tls-cert").arg(chain);
                command.arg("--tls-key").arg(key);
            }
            Kind::PublicMles => {
                public_mles::prepare(&mut command, address, &place.certificate, &folder)?;
            }
            Kind::Bun => {
                fs::write(folder.join("bun.js"), include_str!("bun.js"))?;
                command.args(["bun.js", &address.port().to_string()]);
                command.args([chain, key]);
                // Bun must not upload crash reports.
                command.env("DO_NOT_TRACK", "1");
            }
            Kind::Nats { .. } | Kind::JetStream => {
                let mut settings = format!(
                    "listen: \"127.0.0.1:-1\"\nmax_connections: 100000\nwebsocket {{\n  listen: \"{address}\"\n  \
                     tls {{ cert_file: {chain:?}, key_file: {key:?} }}\n}}\n",
                );
                if self.kind == Kind::JetStream {
                    // A consumer without flow control needs room for the whole stream.
                    settings += "jetstream { store_dir: \".\" }\nmax_pending: 1GB\n";
                }
                fs::write(folder.join("nats.conf"), settings)?;
                command.args(["-c", "nats.conf"]).env("GOMAXPROCS", "1");
            }
            Kind::Ntfy => {
                // Without an upstream server, it contacts nobody. JSON is valid YAML.
                let settings = serde_json::json!({
                    "listen-http": "127.0.0.1:0",
                    "listen-https": address,
                    "cert-file": chain,
                    "key-file": key,
                    "upstream-base-url": "",
                    "cache-file": "cache.db",
                    "cache-startup-queries": "pragma journal_mode = WAL; pragma synchronous = normal; pragma busy_timeout = 15000;",
                    "visitor-request-limit-exempt-hosts": "127.0.0.1",
                    "log-level": "warn",
                });
                fs::write(folder.join("server.yml"), settings.to_string())?;
                command
                    .args(["serve", "--config", "server.yml"])
                    .env("GOMAXPROCS", "1");
            }
            Kind::Mosquitto { .. } => {
                // It doesn't start without a listener for plain MQTT.
                let plain = free_address()?.port();
                let settings = format!(
                    "listener {plain} 127.0.0.1\nuser root\nallow_anonymous true\nmax_queued_messages 0\nset_tcp_nodelay true\n\
                     listener {} 127.0.0.1\nprotocol websockets\ncertfile {}\nkeyfile {}\n",
                    address.port(),
                    chain.display(),
                    key.display(),
                );
                fs::write(folder.join("mosquitto.conf"), settings)?;
                command.args(["-c", "mosquitto.conf"]);
            }
            Kind::RabbitMq => {
                processes.push(rabbitmq::prepare(&mut command, address, place, &folder)?);
            }
            Kind::Running(..) => {}
        }
        let process = Process::start(command, &self.name, &folder, place.core, address)?;
        let process_id = Some(process.id());
        processes.push(process);
        Ok(Started {
            addresses: vec![address],
            process_id,
            _processes: processes,
        })
    }
}

pub(super) fn free_address() -> io::Result<SocketAddr> {
    TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()
}
