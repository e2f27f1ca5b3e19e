//! Certificates from an authority, and the command lines of the public server.

use std::fs;
use std::path::{Path, PathBuf};

use black_box::{
    Authority, Binary, Client, Crowd, Launch, Pebble, Server, Signal, TempDir, exchange, header,
    heavy, suite, tcp, tls, unused_port,
};
use data_encoding::BASE64URL_NOPAD;
use ring::digest::{SHA256, digest};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use serde_json::Value;

suite! {
    #[ignore = "needs pebble"]
    command_lines_of_the_public_server,
    #[ignore = "needs pebble"]
    a_certificate_by_port_80,
    #[ignore = "needs pebble"]
    the_cache_of_the_public_server,
    #[ignore = "needs pebble"]
    renewal_while_a_thousand_talk,
    an_authority_that_is_away,
    #[ignore = "needs pebble"]
    a_signal_repeats_a_failed_order,
}

/// The examples in the README of the public server.
const COMMANDS: [&str; 5] = [
    "RUST_LOG=debug mles --domains your.domain --cache . --wwwroot static",
    "RUST_LOG=debug mles --domains your.domain --domains www.your.domain --cache . --wwwroot static",
    "RUST_LOG=debug mles --domains your.domain --cache . --wwwroot static --redirect --compression-cache 100",
    "mles --domains your.domain --email admin@your.domain --cache /var/cache/mles --wwwroot /var/www --redirect \
     --compression-cache 100 --limit 500 --filelimit 1024",
    "mles --domains your.domain --email admin@your.domain --cache /var/cache/mles --wwwroot /var/www --redirect \
     --rate-limit 120",
];

/// The same with other options and the short names. Nobody listens where the proxy leads.
const SHORT: &str = "mles -d your.domain -e admin@your.domain -c . -w static -r -P /api=http://127.0.0.1:PORT -l 500 -f 1024 \
                     -C 0 --cors --per-ip-limit 32";

/// What a public server has: the ports 443 and 80, and an authority.
struct Host {
    tls: u16,
    http: u16,
    authority: Authority,
}

impl Host {
    fn new() -> Self {
        Self {
            tls: unused_port(),
            http: unused_port(),
            authority: Authority::new(),
        }
    }

    /// Starts the authority, with these further members of its configuration.
    fn pebble(&self, settings: &str) -> Pebble {
        self.authority.start([self.tls, self.http], settings, &[])
    }

    /// Starts a server with these options, in this folder.
    fn start(&self, binary: &Binary, folder: &TempDir, options: &str) -> Server {
        let ports = format!("--port {} --redirect-port {}", self.tls, self.http);
        let launch = Launch::new(binary).directory(folder.path()).line(options);
        launch.line(&ports).line(&self.authority.options()).start()
    }
}

/// A folder with a site for each of the names, below `root`.
fn sites(root: &str, names: &[&str]) -> TempDir {
    let folder = TempDir::new();
    for name in names {
        fs::create_dir_all(folder.path().join(root).join(name)).unwrap();
        let index = format!("{root}/{name}/index.html");
        folder.file(&index, format!("the site of {name}"));
    }
    folder
}

/// Somebody who trusts the authority gets the site, and talks on a channel.
fn assert_hosts(server: &Server, pebble: &Pebble, name: &str) {
    let config = tls::config_trusting(pebble.root());
    let connect = || tls::connect_to(server.tcp(), &config, name).unwrap();
    let mut stream = connect();
    let response = exchange(&mut stream, name, "GET /");
    assert_eq!(response.status, 200);
    assert_eq!(response.text(), format!("the site of {name}"));
    let [mut alice, mut bob] = [stream, connect()].map(Client::open);
    alice.join("alice", name);
    bob.join("bob", name);
    alice.expect([header("bob", name)]);
    bob.send("hello");
    alice.expect(["hello"]);
}

/// Each gets a certificate, and has the site, the redirect and the channels.
fn command_lines_of_the_public_server(binary: &Binary) {
    let host = Host::new();
    let pebble = host.pebble("");
    let short = SHORT.replace("PORT", &unused_port().to_string());
    for command in COMMANDS.into_iter().chain([&*short]) {
        let words: Vec<_> = command.split(' ').collect();
        let values = |options: [&str; 2]| -> Vec<_> {
            let pairs = words.windows(2).filter(|pair| options.contains(&pair[0]));
            pairs.map(|pair| pair[1]).collect()
        };
        let names = values(["--domains", "-d"]);
        let root = values(["--wwwroot", "-w"])[0];
        let folder = sites(root.trim_start_matches('/'), &names);
        let options = command.replacen("mles ", "", 1);
        let options = options.replace(" /var/", &format!(" {}/var/", folder.path().display()));
        let server = host.start(binary, &folder, &options);
        for name in &names {
            server.log().wait_for(&format!("{name}: new certificate"));
            assert_hosts(&server, &pebble, name);
        }
        if words.contains(&"--redirect") || words.contains(&"-r") {
            let mut stream = tcp::connect(([127, 0, 0, 1], host.http));
            let response = exchange(&mut stream, "your.domain", "GET /a?b=c");
            let location = format!("https://your.domain:{}/a?b=c", host.tls);
            assert_eq!(response.field("Location"), Some(&*location));
        }
        if command == short {
            let response = exchange(&mut server.tls(), "your.domain", "GET /api/");
            assert_eq!(response.status, 502);
        }
        server.stop().assert_code(0);
    }
}

/// The authority reaches another server on port 443, such as that of a CDN.
fn a_certificate_by_port_80(binary: &Binary) {
    let host = Host::new();
    let pebble = host.authority.start([unused_port(), host.http], "", &[]);
    let folder = sites("static", &["your.domain"]);
    let options = "--domains your.domain --wwwroot static --redirect";
    let server = host.start(binary, &folder, options);
    server.log().wait_for("your.domain: new certificate");
    assert_hosts(&server, &pebble, "your.domain");
}

/// The file of this name in the folder or below.
fn find(folder: &Path, name: &str) -> PathBuf {
    let mut folders = vec![folder.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.ends_with(name) {
                return path;
            }
            if path.is_dir() {
                folders.push(path);
            }
        }
    }
    panic!("no {name} in {}", folder.display());
}

/// The name of a file of the public server, which belongs to these domains or contacts.
fn public_name(kind: &str, parts: &[&str], authority: &Authority) -> String {
    let parts: String = parts.iter().map(|part| format!("{part}\0")).collect();
    let hash = digest(&SHA256, (parts + &authority.directory()).as_bytes());
    format!("cached_{kind}_{}", BASE64URL_NOPAD.encode(hash.as_ref()))
}

/// Certificate and account go on.
fn the_cache_of_the_public_server(binary: &Binary) {
    let host = Host::new();
    let pebble = host.pebble("");
    let folder = sites("static", &["your.domain"]);
    let options = "--domains your.domain --email admin@your.domain --wwwroot static";
    let first = host.start(binary, &folder, &format!("{options} --cache first"));
    first.log().wait_for("your.domain: new certificate");
    first.stop().assert_code(0);

    fs::create_dir(folder.path().join("public")).unwrap();
    let kept = fs::read(find(folder.path(), "your.domain.pem")).unwrap();
    let name = public_name("cert", &["your.domain"], &host.authority);
    folder.file(&format!("public/{name}"), &kept);
    let account = fs::read(find(folder.path(), "account.json")).unwrap();
    let account: Value = serde_json::from_slice(&account).unwrap();
    let key = BASE64URL_NOPAD.decode(account["key"].as_str().unwrap().as_bytes());
    let name = public_name("account", &["mailto:admin@your.domain"], &host.authority);
    folder.file(&format!("public/{name}"), key.unwrap());

    let orders = pebble.log().count("/order-plz");
    assert!(orders > 0, "{:#?}", pebble.log().lines());
    let second = host.start(binary, &folder, &format!("{options} --cache public"));
    second
        .log()
        .wait_for("your.domain: certificate valid until");
    second.log().wait_for("continuing with the account");
    // It asks when to renew where it would have ordered.
    second.log().wait_for("your.domain: no renewal information");
    assert_hosts(&second, &pebble, "your.domain");
    let shown = tls::certificate(&second.tls());
    assert_eq!(shown, CertificateDer::from_pem_slice(&kept).unwrap());
    second.stop().assert_code(0);
    assert_eq!(pebble.log().count("/order-plz"), orders);
}

/// Sessions do not notice that the certificate is replaced.
fn renewal_while_a_thousand_talk(binary: &Binary) {
    let _heavy = heavy();
    let host = Host::new();
    let _pebble = host.pebble(r#", "certificateValidityPeriod": 30"#);
    let folder = TempDir::new();
    let server = host.start(binary, &folder, "--domains your.domain");
    let renewed = || server.log().count("your.domain: new certificate");
    server.log().wait_for("your.domain: new certificate");
    let mut crowd = Crowd::default();
    for number in 0..1_000 {
        let channel = format!("c{}", number / 10);
        crowd.join(0, &server, &format!("u{number}"), &channel);
    }
    let before = (renewed(), tls::certificate(&server.tls()));
    crowd.send_at(1_000, |_, sent| sent < 2_000 || renewed() < before.0 + 2);
    assert_ne!(tls::certificate(&server.tls()), before.1);
    crowd.hear_all();
    crowd.assert_accounted();
}

/// The server starts, and says when it tries again.
fn an_authority_that_is_away(binary: &Binary) {
    let authority = Authority::new();
    let options = format!("--domains your.domain {}", authority.options());
    let server = Server::start(binary, &options);
    let line =
        server.wait_for_warning(&["your.domain: certificate missing", "can't reach localhost"]);
    assert!(line.contains("; next try 20"), "{line}");
    server.assert_serves();
}

/// The next try would come much later.
fn a_signal_repeats_a_failed_order(binary: &Binary) {
    let host = Host::new();
    let folder = sites("static", &["your.domain"]);
    let options = "--domains your.domain --cache . --wwwroot static";
    let start = || host.start(binary, &folder, options);
    let server = start();
    server.log().wait_for("certificate missing");
    server.stop().assert_code(0);

    // As if it had failed often, an hour ago.
    let path = find(folder.path(), "your.domain.state.json");
    let mut state: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
    let failure = state["failure"].as_object_mut().unwrap();
    for (key, change) in [("at", -3600), ("retry", 3600)] {
        failure[key] = (failure[key].as_i64().unwrap() + change).into();
    }
    fs::write(&path, state.to_string()).unwrap();

    let pebble = host.pebble("");
    let server = start();
    server.log().wait_for("certificate missing");
    server.signal(Signal::HUP);
    server.log().wait_for("your.domain: new certificate");
    assert_hosts(&server, &pebble, "your.domain");
}
