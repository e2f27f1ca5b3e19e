//! Three servers, the database and HAProxy.

use std::process::Command;

use black_box::{Binary, Certificate, Engine, Launch, Process, Server, TempDir, unused_port};

/// Number of the database in [`Cluster::kill`], after the servers.
const DATABASE: usize = 3;

pub(crate) struct Cluster {
    binary: Binary,
    engine: Engine,
    servers: [Option<Server>; 3],
    ports: [u16; 3],
    kills: [u32; 4],
    killed: usize,
    _proxy: Process,
    pub(crate) url: String,
    pub(crate) certificate: Certificate,
    dir: TempDir,
}

impl Cluster {
    pub(crate) fn start(binary: &Binary) -> Self {
        let (certificate, dir) = (Certificate::new(&["localhost"]), TempDir::new());
        let ports = [(); 3].map(|()| unused_port());
        let front = unused_port();
        let config = dir.file("haproxy.cfg", proxy_config(front, &ports));
        let proxy = Command::new("haproxy").args(["-f", &config]).spawn();
        let mut cluster = Self {
            binary: *binary,
            engine: Engine::start(),
            servers: [None, None, None],
            ports,
            kills: [0; 4],
            killed: DATABASE,
            _proxy: Process::of(proxy.expect("haproxy runs")),
            url: format!("wss://localhost:{front}"),
            certificate,
            dir,
        };
        for number in 0..cluster.servers.len() {
            let server = cluster.launch(number);
            server.log().wait_for("linked to peer");
            cluster.servers[number] = Some(server);
        }
        cluster
    }

    fn launch(&self, number: usize) -> Server {
        let port = self.ports[number].to_string();
        let history = self.dir.path().join(format!("history-{number}.db"));
        Launch::new(&self.binary)
            .args(&["--port", &port, "--backbone", self.engine.url()])
            .args(&["--history-file", &history.display().to_string()])
            .args(&self.certificate.put(&self.dir, "server"))
            .line("--trusted-proxy 127.0.0.1 --max-sessions 8000")
            // One process has all clients here, so that their handshakes take longer than elsewhere.
            .line("--filelimit 8000")
            .env("RUST_LOG", "info")
            .start()
    }

    /// Kills a server, or the database, which forgets everything.
    pub(crate) fn kill(&mut self, number: usize) {
        self.kills[number] += 1;
        self.killed = number;
        match self.servers.get_mut(number) {
            Some(server) => *server = None,
            None => self.engine.kill(),
        }
    }

    /// Starts what was killed last.
    pub(crate) fn restart(&mut self) {
        match self.killed {
            DATABASE => self.engine.restart(),
            number => self.servers[number] = Some(self.launch(number)),
        }
    }

    pub(crate) fn kills(&self) -> String {
        let (servers, database) = self.kills.split_at(DATABASE);
        format!("killed servers {servers:?} and database {database:?} times")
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
