//! Three servers, the archive server, the database and HAProxy.

use std::process::Command;

use black_box::{
    Binary, Certificate, Engine, Launch, PEER_KEY, Process, Server, Signal, TempDir, unused_port,
};

/// The numbers of the processes that can be killed. The servers behind HAProxy come first.
pub(crate) const ARCHIVE: usize = 3;
const DATABASE: usize = 4;
pub(crate) const PROCESSES: usize = 5;

/// The names and keys of the people on each channel.
pub(crate) const PEOPLE: [(&str, &str); 3] = [
    ("alice", "cp22plyqf3gpexdflp4ytx5eub"),
    ("bob", "xm7v36kcyvdxud7dfs7cjl2ofd"),
    ("carol", "2afiwat5xve2vgzhbt2hftvj2v"),
];
pub(crate) const MODERATOR_KEY: &str = "kq3v7xw2m5rap3vux7qdkfm2ab";

const LINKED: &str = "linked to peer";

pub(crate) struct Cluster {
    binary: Binary,
    engine: Engine,
    servers: [Option<Server>; 4],
    ports: [u16; 4],
    kills: [u32; PROCESSES],
    rolling_restarts: u32,
    _proxy: Process,
    pub(crate) url: String,
    pub(crate) certificate: Certificate,
    dir: TempDir,
}

impl Cluster {
    pub(crate) fn start(binary: &Binary) -> Self {
        let (certificate, dir) = (Certificate::new(&["localhost"]), TempDir::new());
        let ports = [(); 4].map(|()| unused_port());
        let front = unused_port();
        let config = dir.file("haproxy.cfg", proxy_config(front, &ports[..ARCHIVE]));
        let proxy = Command::new("haproxy").args(["-f", &config]).spawn();
        let people =
            PEOPLE.map(|(name, key)| format!("{name} {key} read+write * name={name} rate=none\n"));
        let moderator = format!("moderator {MODERATOR_KEY} read+write+moderate *\n");
        dir.replace("keys", people.concat() + &moderator);
        let mut cluster = Self {
            binary: *binary,
            engine: Engine::start(),
            servers: Default::default(),
            ports,
            kills: [0; PROCESSES],
            rolling_restarts: 0,
            _proxy: Process::of(proxy.expect("haproxy runs")),
            url: format!("wss://localhost:{front}"),
            certificate,
            dir,
        };
        for number in 0..cluster.servers.len() {
            cluster.restart(number);
        }
        cluster
    }

    pub(crate) fn server(&self, number: usize) -> &Server {
        self.servers[number].as_ref().unwrap()
    }

    fn launch(&self, number: usize) -> Server {
        let (port, folder) = (self.ports[number], self.dir.path().display());
        let archive = format!(
            "--archive-server https://localhost:{} --peer-fingerprint {} --trusted-proxy 127.0.0.1",
            self.ports[ARCHIVE],
            self.certificate.fingerprint()
        );
        Launch::new(&self.binary)
            .line(&format!("--port {port} --backbone {}", self.engine.url()))
            .line(&format!(
                "--history-file {folder}/history-{number}.db --keys {folder}/keys"
            ))
            .args(&self.certificate.put(&self.dir, "server"))
            // A window lasts for a minute, so that most messages are only in the archive.
            .line("--keep 1y --limit 36 --max-sessions 8000")
            .line(if number == ARCHIVE { "" } else { &archive })
            // One process has all clients here, so that their handshakes take longer than elsewhere.
            .line("--filelimit 8000")
            .env(PEER_KEY.0, PEER_KEY.1)
            .env("RUST_LOG", "info")
            .start()
    }

    /// Kills a server, or the database, which forgets everything.
    pub(crate) fn kill(&mut self, number: usize) {
        self.kills[number] += 1;
        match self.servers.get_mut(number) {
            Some(server) => *server = None,
            None => self.engine.kill(),
        }
    }

    pub(crate) fn restart(&mut self, number: usize) {
        if number == DATABASE {
            return self.engine.restart();
        }
        let server = self.launch(number);
        server.log().wait_for(LINKED);
        self.servers[number] = Some(server);
    }

    /// Restarts each server as an upgrade does.
    pub(crate) fn restart_in_turn(&mut self) {
        self.rolling_restarts += 1;
        for server in self.servers.iter().flatten() {
            let links = server.log().count(LINKED);
            server.signal(Signal::USR2);
            server.log().wait_for_count(links + 1, LINKED);
        }
    }

    /// The number of kills and rolling restarts.
    pub(crate) fn faults(&self) -> u32 {
        self.kills.iter().sum::<u32>() + self.rolling_restarts
    }

    pub(crate) fn failures(&self) -> String {
        let (servers, restarts) = (&self.kills[..ARCHIVE], self.rolling_restarts);
        let (archive, database) = (self.kills[ARCHIVE], self.kills[DATABASE]);
        format!(
            "kills: servers {servers:?}, archive server {archive}, database {database}; {restarts} rolling restarts"
        )
    }
}

/// As in `docs/scaling.md`, with checks that are quick enough for frequent kills.
fn proxy_config(front: u16, ports: &[u16]) -> String {
    let mut config = format!(
        "global\n    maxconn 8000\n\
         defaults\n    mode tcp\n    timeout connect 5s\n    timeout client 5m\n    timeout server 5m\n\
         frontend mles\n    bind 127.0.0.1:{front}\n    default_backend mles\n\
         backend mles\n    balance leastconn\n    option httpchk GET /healthz\n    option redispatch 1\n    \
         default-server check inter 500ms fall 1 rise 1 check-ssl verify none send-proxy-v2 check-send-proxy\n"
    );
    for port in ports {
        config += &format!("    server s{port} 127.0.0.1:{port}\n");
    }
    config
}
