//! A Valkey or Redis database.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::process::{Command, Stdio};

use crate::{Certificate, Process, TempDir, unused_port};

/// A database that stores nothing on disk, on a port of its own. `MLES_ENGINE` names its program, which is
/// `redis-server` by default.
#[derive(Debug)]
pub struct Engine {
    url: String,
    options: Vec<String>,
    process: Option<Process>,
}

impl Engine {
    /// Starts one and waits until it is ready.
    #[must_use]
    pub fn start() -> Self {
        let port = unused_port();
        let url = format!("redis://127.0.0.1:{port}");
        Self::of(url, &["--port", &port.to_string()])
    }

    /// The same with TLS alone, and a password.
    #[must_use]
    pub fn with_tls(certificate: &Certificate, dir: &TempDir, password: &str) -> Self {
        let port = unused_port();
        let [_, certificate, _, key] = certificate.put(dir, "engine");
        let options = [
            ["--port", "0"],
            ["--tls-port", &port.to_string()],
            ["--tls-cert-file", &certificate],
            ["--tls-key-file", &key],
            ["--tls-auth-clients", "no"],
            ["--requirepass", password],
        ];
        Self::of(format!("rediss://localhost:{port}"), options.as_flattened())
    }

    fn of(url: String, options: &[&str]) -> Self {
        let mut engine = Self {
            url,
            options: options.iter().map(|option| (*option).to_owned()).collect(),
            process: None,
        };
        engine.restart();
        engine
    }

    /// Starts it on the same port, and empty.
    pub fn restart(&mut self) {
        self.kill();
        let program = std::env::var("MLES_ENGINE").unwrap_or_else(|_| "redis-server".to_owned());
        let mut command = Command::new(&program);
        command.args(["--bind", "127.0.0.1", "--save", ""]);
        command.args(&self.options);
        let spawned = command.stdout(Stdio::piped()).spawn();
        let process = Process::of(spawned.unwrap_or_else(|error| panic!("{program}: {error}")));
        process.stdout().wait_for("eady to accept connections");
        self.process = Some(process);
    }

    /// Ends it without a word.
    pub fn kill(&mut self) {
        self.process = None;
    }

    /// Executes a command as the administrator, and returns the first line of the answer. Not with TLS.
    #[must_use]
    pub fn execute(&self, command: &str) -> String {
        let address = self.url.trim_start_matches("redis://");
        let mut socket = TcpStream::connect(address).unwrap();
        socket
            .write_all(format!("{command}\r\n").as_bytes())
            .unwrap();
        let mut answer = String::new();
        BufReader::new(socket).read_line(&mut answer).unwrap();
        answer.trim_end().to_owned()
    }

    /// Its address, without a password.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }
}
