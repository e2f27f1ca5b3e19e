//! What the tests share: a folder, a server for the domains, and a thread that orders.

use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex, OnceLock};
use std::thread::{self, JoinHandle};
use std::time::{Duration, SystemTime};

use mles_server::acme::{Acme, Challenges, Settings};
use mles_server::tls::{CertificateResolver, Identity, server_config};
use rustls::pki_types::DnsName;
use rustls::{ServerConfig, ServerConnection};

/// A folder that is removed at the end.
pub(crate) struct Folder(PathBuf);

impl Folder {
    pub(crate) fn new() -> Self {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        let next = NEXT.fetch_add(1, Ordering::Relaxed);
        let name = format!("mles-acme-test-{}-{next}", std::process::id());
        let path = std::env::temp_dir().join(name);
        std::fs::create_dir(&path).unwrap();
        Self(path)
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }

    /// All files in it and below, by name.
    pub(crate) fn files(&self) -> Vec<PathBuf> {
        fn all(path: &Path) -> Vec<PathBuf> {
            let entries = std::fs::read_dir(path).unwrap();
            let paths = entries.map(|entry| entry.unwrap().path());
            paths
                .flat_map(|path| {
                    if path.is_dir() {
                        all(&path)
                    } else {
                        vec![path]
                    }
                })
                .collect()
        }
        let mut all = all(&self.0);
        all.sort();
        all
    }
}

/// Why the last order for this name failed, as its file in this folder says.
pub(crate) fn error(cache: &Path, name: &str) -> Option<String> {
    let folder = std::fs::read_dir(cache).ok()?.next()?.ok()?.path();
    let state = std::fs::read(folder.join(format!("{name}.state.json"))).ok()?;
    let state: serde_json::Value = serde_json::from_slice(&state).ok()?;
    Some(state["failure"]["error"].as_str()?.to_owned())
}

impl Drop for Folder {
    fn drop(&mut self) {
        // The test may be panicking.
        drop(std::fs::remove_dir_all(&self.0));
    }
}

/// The log, shown by `cargo test -- --nocapture`.
pub(crate) fn log() {
    static ONCE: OnceLock<()> = OnceLock::new();
    ONCE.get_or_init(|| {
        tracing_subscriber::fmt()
            .with_max_level(tracing_subscriber::filter::LevelFilter::DEBUG)
            .with_test_writer()
            .init();
    });
}

pub(crate) fn settings(domains: &[&str], cache: &Path, directory: String) -> Settings {
    let domains = domains.iter().map(|name| name.to_string());
    Settings {
        domains: domains
            .map(|name| DnsName::try_from(name).unwrap())
            .collect(),
        contacts: vec!["mailto:admin@example.org".into()],
        cache: Some(cache.to_owned()),
        directory,
        trust: Vec::new(),
        profile: None,
        external_account: None,
    }
}

/// The server of the domains, on loopback.
pub(crate) struct Site {
    /// The certificates that it shows.
    pub(crate) shown: Arc<CertificateResolver>,
    challenges: Arc<Mutex<Arc<Challenges>>>,
    pub(crate) tls: SocketAddr,
    pub(crate) http: SocketAddr,
}

impl Site {
    /// `answers_tls`: whether it answers TLS-ALPN-01, as a server behind a CDN does not.
    pub(crate) fn start(answers_tls: bool) -> Self {
        let shown = Arc::new(CertificateResolver::new(Vec::new()));
        let challenges = Arc::new(Mutex::new(Arc::<Challenges>::default()));
        let base = server_config(&shown);
        let known = challenges.clone();
        let tls = serve(move |stream| {
            let config = match answers_tls {
                true => known.lock().unwrap().server_config(&base),
                false => base.clone(),
            };
            handshake(stream, config);
        });
        let known = challenges.clone();
        let http = serve(move |stream| respond(stream, &known.lock().unwrap()));
        Self {
            shown,
            challenges,
            tls,
            http,
        }
    }

    /// Orders in a thread.
    pub(crate) fn run(&self, acme: Acme) -> Running {
        *self.challenges.lock().unwrap() = acme.challenges();
        let shown = self.shown.clone();
        let (ask, asked) = channel();
        let (publish, published) = channel();
        let thread = thread::spawn(move || {
            let publish = |identities: Vec<Identity>| {
                shown.replace_after(0, identities.clone());
                publish.send(identities).unwrap();
            };
            acme.run(publish, &asked);
        });
        Running {
            ask,
            published,
            thread,
        }
    }
}

/// A thread that orders.
pub(crate) struct Running {
    pub(crate) ask: Sender<()>,
    pub(crate) published: Receiver<Vec<Identity>>,
    thread: JoinHandle<()>,
}

impl Running {
    pub(crate) fn next(&self) -> Vec<Identity> {
        self.published
            .recv_timeout(Duration::from_secs(60))
            .unwrap()
    }

    pub(crate) fn stop(self) {
        drop(self.ask);
        self.thread.join().unwrap();
    }
}

/// Serves each connection, one after the other, for as long as the tests run.
pub(crate) fn serve(mut connection: impl FnMut(TcpStream) + Send + 'static) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    thread::spawn(move || {
        for stream in listener.incoming() {
            let stream = stream.unwrap();
            stream
                .set_read_timeout(Some(Duration::from_secs(10)))
                .unwrap();
            connection(stream);
        }
    });
    address
}

fn handshake(mut stream: TcpStream, config: Arc<ServerConfig>) {
    let mut connection = ServerConnection::new(config).unwrap();
    while connection.is_handshaking() && connection.complete_io(&mut stream).is_ok() {}
    // An alert, if it failed.
    drop(connection.write_tls(&mut stream));
}

/// Answers one request.
fn respond(stream: TcpStream, challenges: &Challenges) {
    let mut lines = BufReader::new(&stream).lines().map_while(Result::ok);
    let Some(request) = lines.next() else { return };
    lines.take_while(|line| !line.is_empty()).for_each(drop);
    let path = request.split(' ').nth(1).unwrap();
    let (status, body) = match challenges.http_answer(path) {
        Some(body) => ("200 OK", body),
        None => ("404 Not Found", String::new()),
    };
    let length = body.len();
    let response =
        format!("HTTP/1.1 {status}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n{body}");
    drop((&stream).write_all(response.as_bytes()));
}

pub(crate) fn now() -> SystemTime {
    SystemTime::now()
}
