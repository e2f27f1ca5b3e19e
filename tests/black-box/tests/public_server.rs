//! A bridge to the public server, `mles` 2.9.4 as crates.io has it: the program that `MLES_PUBLIC` names.

use std::fs;
use std::io;
use std::net::TcpStream;
use std::process::{Command, Stdio};

use black_box::{
    Binary, Certificate, Client, DEADLINE, Launch, Message, Process, Signal, TempDir, Tls, header,
    suite, tls, unused_port, wait_until,
};

suite! {
    #[ignore = "needs the public server, which takes minutes to build"]
    a_bridge_to_the_public_server,
}

/// The public server, until it is dropped.
struct Public {
    process: Process,
    port: u16,
    files: TempDir,
}

/// It gets certificates over ACME alone, but looks into its cache first: under the hash, in base64, of the domain, a
/// NUL, and the address of Let's Encrypt's directory.
const CACHED: &str = "cached_cert_VK-lYGvOoYu5HvTAehRJeelHMjtQw3LqzEhpKEb7WlM";

impl Public {
    fn start() -> Self {
        let files = TempDir::new();
        let Certificate { pem, key, .. } = Certificate::new(&["localhost"]);
        for folder in ["acme", "www/localhost"] {
            fs::create_dir_all(files.path().join(folder)).unwrap();
        }
        files.file("peer.pem", &pem);
        files.file(&format!("acme/{CACHED}"), format!("{key}{pem}"));
        let port = unused_port();
        let process = Self::launch(&files, port);
        Self {
            process,
            port,
            files,
        }
    }

    fn launch(files: &TempDir, port: u16) -> Process {
        let program = std::env::var_os("MLES_PUBLIC").expect("MLES_PUBLIC names the public server");
        let child = Command::new(program)
            .args("--domains localhost --cache acme --wwwroot www".split(' '))
            .args(["--port", &port.to_string()])
            .current_dir(files.path())
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn();
        let mut process = Process::of(child.unwrap());
        // It says nothing when it listens, and resets who comes before it has its certificate.
        let connect = || {
            assert!(!process.has_ended(), "it has ended");
            Self::connect(port)
        };
        wait_until("it does not listen", connect, Result::is_ok);
        process
    }

    fn connect(port: u16) -> io::Result<Tls> {
        let tcp = TcpStream::connect(("localhost", port))?;
        tcp.set_read_timeout(Some(DEADLINE))?;
        let config = tls::config_of(rustls::ALL_VERSIONS, &["http/1.1"]);
        tls::connect(tcp, &config.into())
    }

    /// A client of its own. Nothing tells when the join is done; no ping is sent, for it would reach everybody.
    fn join(&self, uid: &str, channel: &str) -> Client {
        let mut client = Client::open(Self::connect(self.port).unwrap());
        client.send(header(uid, channel));
        client
    }

    fn bridge(&self, binary: &Binary) -> Launch {
        let url = format!("wss://localhost:{}", self.port);
        let file = self.files.path().join("peer.pem").display().to_string();
        Launch::new(binary).args(&["--bridge", &url, "--peer-ca", &file])
    }
}

/// Everything up to a text, but for announcements.
fn until(client: &mut Client, last: &str) -> Vec<Message> {
    let mut got = Vec::new();
    while got.last() != Some(&Message::text(last)) {
        let message = client.recv();
        let announces = |text: &str| text.starts_with("{\"uid\"");
        if !message.to_text().is_ok_and(announces) {
            got.push(message);
        }
    }
    got
}

/// B1: both directions, history without repeats, and either server lost.
fn a_bridge_to_the_public_server(binary: &Binary) {
    // Build the program first, because the public server would close an idle client during the build.
    let _ = binary.path();
    let mut public = Public::start();
    let mut eve = public.join("eve", "room");
    eve.send("before 1");
    eve.send("before 2");
    let near = public.bridge(binary).start();
    let mut alice = near.join("alice", "room");
    alice.expect([header("eve", "room"), "before 1".into(), "before 2".into()]);
    alice.send("from alice");
    assert_eq!(until(&mut eve, "from alice").len(), 1);
    let bytes = Message::binary(vec![7; 100_000]);
    eve.send(bytes.clone());
    eve.send("from eve");
    assert_eq!(
        until(&mut alice, "from eve"),
        [bytes.clone(), Message::text("from eve")]
    );

    // Our server is lost: the next one has the history from there, and nothing goes back.
    near.signal(Signal::KILL);
    drop((near, alice));
    let near = public.bridge(binary).start();
    let mut bob = near.join("bob", "room");
    let all = [
        Message::text("before 1"),
        Message::text("before 2"),
        Message::text("from alice"),
        bytes,
        Message::text("from eve"),
    ];
    assert_eq!(until(&mut bob, "from eve"), all);
    bob.send("from bob");
    assert_eq!(until(&mut eve, "from bob"), [Message::text("from bob")]);
    eve.send("to bob");
    assert_eq!(until(&mut bob, "to bob"), [Message::text("to bob")]);

    // The public server is lost: what is said meanwhile waits.
    drop(eve);
    public.process.kill();
    near.log().wait_for("is down");
    bob.send("meanwhile");
    // It is there again, with an empty history.
    public.process = Public::launch(&public.files, public.port);
    let mut eve = public.join("eve", "room");
    until(&mut eve, "meanwhile");
    eve.send("welcome back");
    until(&mut bob, "welcome back");
}
