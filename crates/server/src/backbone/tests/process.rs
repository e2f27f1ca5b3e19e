//! An engine for one test.

use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crate::backbone::connection::Connection;
use crate::backbone::resp::{Value, request};
use crate::backbone::{Backbone, Limits};
use crate::peers::backbone_address::EngineAddress;

/// A process that ends with the test.
pub(super) struct Engine {
    process: Child,
    pub(super) port: u16,
    /// For the files that replicas write even if nothing is to be stored. Removed at the end.
    directory: PathBuf,
}

impl Engine {
    /// Starts an engine that stores nothing on disk, and waits until it is ready.
    pub(super) fn start(options: &[&str]) -> Self {
        let port = black_box::unused_port();
        let program = std::env::var("MLES_ENGINE").unwrap_or_else(|_| "redis-server".to_owned());
        let directory = format!("mles-engine-{}-{port}", std::process::id());
        let directory = std::env::temp_dir().join(directory);
        std::fs::create_dir_all(&directory).unwrap();
        let mut command = Command::new(&program);
        command.args([
            "--bind",
            "127.0.0.1",
            "--port",
            &port.to_string(),
            "--save",
            "",
            "--appendonly",
            "no",
        ]);
        command
            .arg("--dir")
            .arg(&directory)
            .args(options)
            .stdout(Stdio::piped())
            .stdin(Stdio::null());
        let mut process = command
            .spawn()
            .unwrap_or_else(|error| panic!("{program}: {error}"));
        let log = BufReader::new(process.stdout.take().unwrap());
        let mut lines = log.lines().map_while(Result::ok);
        let mut output = String::new();
        while !output.contains("eady to accept connections") {
            let Some(line) = lines.next() else {
                panic!("the engine did not start:\n{output}");
            };
            output = output + &line + "\n";
        }
        // It must not fill the pipe.
        std::thread::spawn(move || lines.for_each(drop));
        Self {
            process,
            port,
            directory,
        }
    }

    pub(super) fn address(&self) -> EngineAddress {
        EngineAddress::parse(&format!("redis://127.0.0.1:{}", self.port)).unwrap()
    }

    /// A connection with the protocol that the product uses, and nothing else.
    pub(super) fn connect(&self) -> Connection {
        let backbone = Backbone {
            address: self.address(),
            peer_key: None,
            max_payload: 1 << 20,
            limits: LIMITS,
        };
        backbone
            .connect(|| unreachable!("without TLS"), soon(), &|| false)
            .unwrap()
    }

    /// Sends one command, as an operator would.
    pub(super) fn command(&self, arguments: &[&str]) -> Value {
        let mut connection = self.connect();
        request(&mut connection.output, arguments);
        connection.answer(soon()).unwrap()
    }

    /// Sends a signal to this process.
    pub(super) fn signal(&self, signal: rustix::process::Signal) {
        let id = rustix::process::Pid::from_child(&self.process);
        rustix::process::kill_process(id, signal).unwrap();
    }
}

impl Drop for Engine {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
        // The test may be panicking.
        let _ = std::fs::remove_dir_all(&self.directory);
    }
}

pub(super) const LIMITS: Limits = [200, 1 << 20, 256, 3600];

pub(super) fn soon() -> Instant {
    Instant::now() + Duration::from_secs(10)
}
