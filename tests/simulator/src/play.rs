//! Serves the page on loopback. It keeps no state: each request names a scene and its edits, and gets the whole run.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::path::Path;
use std::sync::Mutex;
use std::time::Duration;

use data_encoding::HEXLOWER;
use serde::Deserialize;
use serde_json::Value;

use crate::machine::lock;
use crate::page;
use crate::plan::{Edit, Properties, Time};
use crate::port::PortSetup;
use crate::scenes::{SCENES, Scene};
use crate::world::{self, Detail};

/// Limit on the head and the body of a request together, in bytes.
const REQUEST_MAX: u64 = 256 << 10;
/// Browsers open up to six connections, and may leave them idle.
const THREADS: usize = 8;
const TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Deserialize)]
struct Script {
    scene: String,
    edits: Vec<TimedEdit>,
}

#[derive(Deserialize)]
struct TimedEdit {
    at: Time,
    action: String,
    target: usize,
    other: usize,
    text: String,
}

impl TimedEdit {
    fn edit(&self) -> Option<Edit<'_>> {
        Some(match self.action.as_str() {
            "add-server" => Edit::AddServer,
            "add-peer" => Edit::AddPeer(self.target, self.other),
            "add-client" => Edit::AddClient(self.target, &self.text),
            "say" => Edit::Say(self.target, &self.text),
            "cut" => Edit::Cut(self.target, self.other),
            "heal" => Edit::Heal(self.target, self.other),
            "crash" => Edit::Crash(self.target),
            "start" => Edit::Start(self.target),
            "wipe" => Edit::Wipe(self.target),
            _ => return None,
        })
    }
}

struct Site<'a> {
    /// It is random, so neither another website nor another user of the machine can send a request.
    path: String,
    port: Option<&'a PortSetup>,
    /// Only one run at a time can use the folder.
    folder: Mutex<&'a Path>,
}

pub(crate) fn serve(tcp_port: u16, port: Option<&PortSetup>, folder: &Path) -> io::Result<()> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, tcp_port))?;
    let mut secret = [0; 16];
    File::open("/dev/urandom")?.read_exact(&mut secret)?;
    let site = Site {
        path: format!("/{}", HEXLOWER.encode(&secret)),
        port,
        folder: Mutex::new(folder),
    };
    println!(
        "Open http://{}{} in a browser. Ctrl-C stops the simulator.",
        listener.local_addr()?,
        site.path
    );
    std::thread::scope(|scope| {
        for _ in 0..THREADS {
            // An error concerns only its own connection.
            scope.spawn(|| {
                listener
                    .incoming()
                    .flatten()
                    .for_each(|stream| _ = site.answer(&stream))
            });
        }
    });
    Ok(())
}

impl Site<'_> {
    fn answer(&self, mut stream: &TcpStream) -> io::Result<()> {
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.set_write_timeout(Some(TIMEOUT))?;
        let mut reader = BufReader::new(stream.take(REQUEST_MAX));
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") && reader.read_until(b'\n', &mut head)? > 0 {}
        let mut fields = [httparse::EMPTY_HEADER; 64];
        let mut request = httparse::Request::new(&mut fields);
        request.parse(&head).map_err(io::Error::other)?;
        let field = |name| {
            let field = request
                .headers
                .iter()
                .find(|field| field.name.eq_ignore_ascii_case(name))?;
            str::from_utf8(field.value).ok()
        };
        let mut body = Vec::new();
        let length = field("content-length").and_then(|length| length.parse().ok());
        reader.take(length.unwrap_or(0)).read_to_end(&mut body)?;

        let is_own =
            field("origin").is_none_or(|origin| origin.strip_prefix("http://") == field("host"));
        let (status, kind, text) = match request
            .method
            .filter(|_| is_own && request.path == Some(&self.path))
        {
            Some("GET") => {
                let run = self
                    .run(&SCENES[0], &[])
                    .expect("only edits can be invalid");
                ("200 OK", "text/html", page::html(&run, &SCENES))
            }
            Some("POST") => match self.run_script(&body) {
                Ok(run) => ("200 OK", "application/json", run.to_string()),
                Err(error) => ("400 Bad Request", "text/plain", error),
            },
            _ => (
                "403 Forbidden",
                "text/plain",
                "Open the address that the simulator has printed.".to_owned(),
            ),
        };
        let response = format!(
            "HTTP/1.1 {status}\r\nContent-Type: {kind}; charset=utf-8\r\nContent-Length: {}\r\n\
             Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\nX-Frame-Options: DENY\r\n\
             Connection: close\r\n\r\n{text}",
            text.len()
        );
        stream.write_all(response.as_bytes())
    }

    fn run_script(&self, body: &[u8]) -> Result<Value, String> {
        let script: Script = serde_json::from_slice(body)
            .map_err(|error| format!("The request is invalid: {error}."))?;
        self.run(
            Scene::named(&script.scene).ok_or("That scene does not exist.")?,
            &script.edits,
        )
    }

    fn run(&self, scene: &Scene, edits: &[TimedEdit]) -> Result<Value, String> {
        let mut plan = scene.plan(self.port);
        for edit in edits {
            plan.edit(edit.at, edit.edit().ok_or("That action does not exist.")?)?;
            plan.setup.properties = Properties::Safety;
        }
        let folder = lock(&self.folder);
        let outcome = world::record(&plan, &folder, Detail::Steps);
        let _ = std::fs::remove_dir_all(*folder); // Ctrl-C would leave it behind.
        Ok(match edits {
            [] => page::describe(scene.title, Some(scene), outcome),
            _ => page::describe("Your own run", None, outcome),
        })
    }
}
