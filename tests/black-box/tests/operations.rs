//! The commands for a running server, send rates and restarts.

use std::fs;
use std::net::Shutdown;

use black_box::{Binary, Ended, Launch, Response, Server, TempDir, Tool};
use serde_json::Value;

use crate::keys::key_of;

mod key_changes;
mod moderation;
mod rates;
mod restart;
mod status;
mod waiting;

const ANNA: &str = "key-of-anna-0123456789";
const GUEST: &str = "key-of-guest-9876543210";

/// A server with a configuration file, a key file and a history file. The channel `lobby` is open.
struct Operated {
    binary: Binary,
    server: Server,
    folder: TempDir,
}

impl Operated {
    /// `guest_fields` end the guest's line of the key file.
    fn start(binary: &Binary, settings: &str, guest_fields: &str) -> Self {
        Self::launch(
            binary,
            TempDir::new(),
            Launch::new(binary),
            (settings, guest_fields),
        )
    }

    fn launch(
        binary: &Binary,
        folder: TempDir,
        launch: Launch,
        (settings, guest): (&str, &str),
    ) -> Self {
        let keys = format!(
            "anna {ANNA} read+write *\nguest {GUEST} read+write club {guest}\npublic - read+write lobby\n"
        );
        folder.file("keys", keys);
        let settings = format!("keys = 'keys'\nhistory-file = 'history.db'\n{settings}\n");
        let config = folder.file("mles.toml", settings);
        Self {
            binary: *binary,
            server: launch.args(&["--config", &config]).start(),
            folder,
        }
    }

    fn append(&self, file: &str, line: &str) {
        let text = fs::read_to_string(self.folder.path().join(file)).unwrap();
        self.folder.replace(file, format!("{text}{line}\n"));
    }

    /// Runs a command as the server's user.
    fn run(&self, line: &str) -> Ended {
        let line = format!("{line} --port {}", self.server.address().port());
        let config = self.folder.path().join("mles.toml");
        let variables = [
            ("XDG_DATA_HOME", self.server.home().path().to_str().unwrap()),
            ("MLES_CONFIG", config.to_str().unwrap()),
        ];
        Tool::start(&self.binary, &Vec::from_iter(line.split(' ')), &variables).wait()
    }

    /// The lines of a command that succeeds.
    #[track_caller]
    fn output(&self, line: &str) -> Vec<String> {
        let ended = self.run(line);
        ended.assert_code(0);
        ended.stdout
    }

    /// One field of each row.
    #[track_caller]
    fn column(&self, line: &str, field: &str) -> Vec<Value> {
        let rows = self.output(&format!("{line} --json"));
        let field = |row: &String| serde_json::from_str::<Value>(row).unwrap()[field].clone();
        rows.iter().map(field).collect()
    }

    /// Starts a client command on the channel `club`.
    fn client(&self, key: &str, line: &str) -> Tool {
        let line = format!("{line} {} --insecure --channel club", self.server.url());
        let args = Vec::from_iter(line.split(' '));
        Tool::start(&self.binary, &args, &[("MLES_KEY", key)])
    }

    fn post(&self, key: &str, channel: &str, text: &str) -> Response {
        post(&self.server, key, channel, text)
    }
}

fn post(server: &Server, key: &str, channel: &str, text: &str) -> Response {
    let mut stream = server.tls();
    let request = format!(
        "POST /mles/{channel}?key={key} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{text}",
        text.len()
    );
    let response = black_box::request(&mut stream, request.as_bytes());
    let _ = stream.sock.shutdown(Shutdown::Both);
    response
}
