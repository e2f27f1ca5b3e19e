//! The file of keys and `mles invite`, as a host and those who are invited use them.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use black_box::{Binary, Ended, Launch, Server, Signal, TempDir, Terminal, Tool, header, suite};
use mles_client::{Error, Event, Options, Rights, Trust, Update, blocking};

mod introspection;
mod many;

suite! {
    five_people,
}

black_box::shared! {
    wrong_uses_say_what_to_do,
    a_mistake_in_the_file_opens_nothing,
    the_library_takes_a_link,
    invite_keeps_the_file_whole,
    a_bound_name_cannot_be_imitated,
    a_date_after_a_name_ends_the_key,
    likely_errors_get_warnings,
}

/// A server with a file of keys.
struct Host {
    binary: Binary,
    server: Server,
    dir: TempDir,
    keys: String,
}

impl Host {
    fn start(binary: &Binary, lines: &str, more: &str) -> Self {
        let dir = TempDir::new();
        let keys = dir.file("keys", lines);
        let line = format!("RUST_LOG=info --keys {keys} --metrics 127.0.0.1:0 {more}");
        Self {
            binary: *binary,
            server: Server::start(binary, &line),
            dir,
            keys,
        }
    }

    /// Returns the link.
    fn invite(&self, options: &str) -> String {
        let (keys, url) = (&self.keys, self.server.url());
        let ended = run(
            &self.binary,
            &format!("invite {options} --keys {keys} --url {url}"),
        );
        ended.assert_code(0);
        let who = options.split(' ').next().unwrap();
        self.server
            .log()
            .wait_for(&format!("keys reloaded: added {who}"));
        let [link] = ended.stdout.try_into().unwrap();
        let curl = format!(
            "{}/mles/garden?key={}' | grep -qx 200",
            url.replace("wss", "https"),
            key_of(&link)
        );
        let has_curl = ended.stderr.iter().any(|line| line.ends_with(&curl));
        assert!(
            has_curl || !options.contains("garden --write"),
            "{:?}",
            ended.stderr
        );
        link
    }

    fn edit(&self, change: impl FnOnce(&str) -> String) {
        let text = fs::read_to_string(&self.keys).unwrap();
        self.dir.replace("keys", change(&text));
    }

    fn client(&self, line: &str) -> Ended {
        run(&self.binary, &format!("{line} --insecure"))
    }

    fn talk(&self, link: &str) -> Terminal {
        let args = ["talk", link, "--insecure"];
        Terminal::start(env!("CARGO_BIN_EXE_foreground"), &self.binary, &args)
    }

    fn metrics(&self) -> String {
        self.server.ask_metrics("GET /metrics").text().to_owned()
    }
}

fn run(binary: &Binary, line: &str) -> Ended {
    Tool::start(binary, &line.split(' ').collect::<Vec<_>>(), &[]).wait()
}

pub(crate) fn key_of(link: &str) -> &str {
    link.split("key=")
        .nth(1)
        .unwrap()
        .split('&')
        .next()
        .unwrap()
}

/// A6.1, A7.1: an owner with two devices, a guest who is put out while writing, a display and a thermometer.
fn five_people(binary: &Binary) {
    let host = Host::start(binary, "#\n", "");
    let links = [
        "owner --channel garden,* --name Zoë",
        "guest --channel garden --until 7d --free-names",
        "hall --channel garden --read",
        "thermometer --channel garden --write",
    ];
    let links = links.map(|options| host.invite(options));
    let path = links[1]
        .split('#')
        .next()
        .unwrap()
        .splitn(4, '/')
        .last()
        .unwrap();
    assert!(
        host.server
            .get(&format!("/{path}"))
            .text()
            .contains("app.js")
    );
    let [mut owner, mut guest, hall] = [0, 1, 2].map(|index| host.talk(&links[index]));
    owner.screen().wait_for("You are Zoë on garden");
    host.talk(&links[0])
        .screen()
        .wait_for("You are Zoë on garden");
    hall.screen().wait_for("You may only read here");
    guest.screen().wait_for_all(&["You are carla", "on garden"]);
    guest.type_in("hello\r");
    host.client(&format!("pub {} 21.5", links[3]))
        .assert_code(0);
    for terminal in [&owner, &hall] {
        terminal.screen().wait_for(": hello");
        terminal.screen().wait_for("21.5");
    }

    guest.type_in("half a sen");
    host.edit(|text| text.replace("\nguest", "\n# guest"));
    guest
        .screen()
        .wait_for("this key was withdrawn: ask for a new invitation");
    guest.expect_exit(1);
    owner.type_in("alone again\r");
    hall.screen().wait_for("Zoë: alone again");

    let log = host.server.log();
    log.wait_for("admitted 127.0.0.1: thermometer");
    log.wait_for("keys reloaded: removed guest");
    log.wait_for("closed 127.0.0.1: the key of guest was withdrawn");
    let metrics = host.metrics();
    for sample in [
        "mles_keys 3",
        r#"mles_key_joins_total{who="owner"} 2"#,
        r#"mles_key_refusals_total{who="guest"} 1"#,
    ] {
        assert!(metrics.lines().any(|line| line == sample), "{sample}");
    }
    let all = log.lines().concat() + &metrics;
    assert!(
        !links.iter().any(|link| all.contains(key_of(link))),
        "{all}"
    );
}

/// A4.4, A5.1. Only guesses have the code at the end of their line, which fail2ban counts.
fn wrong_uses_say_what_to_do(binary: &Binary) {
    let lines = "guest guest-0123456789 read+write garden\nold old-0123456789a read garden 2020-01-31\n\
         hall hall-0123456789a read garden\nt t-0123456789abc write garden name=t\nall - read news";
    let host = Host::start(binary, lines, "MLES_KEY=shared");
    let link = |key: &str| format!("{}#channel=garden&key={key}", host.server.url());
    let [guest, old, hall, t] = [
        "guest-0123456789",
        "old-0123456789a",
        "hall-0123456789a",
        "t-0123456789abc",
    ]
    .map(link);
    let (shared, unknown, cut) = (link("shared"), link("x"), link("").replace("&key=", ""));
    for (command, told, logged) in [
        (
            format!("pub {guest} -c bank x"),
            "not for this channel",
            "the key of guest is not for this channel",
        ),
        (
            format!("sub {old}"),
            "has expired: ask for a new invitation",
            "the key of old has expired",
        ),
        (
            format!("pub {hall} x"),
            "may only read",
            "the key of hall may only read",
        ),
        (
            format!("sub {t} -u t"),
            "may only write",
            "admitted 127.0.0.1: t",
        ),
        (
            format!("pub {t} -u bob x"),
            "for another name",
            "the key of t is for another name",
        ),
        (
            format!("pub {shared} -u t-2 x"),
            "choose another name",
            "belongs to another key",
        ),
        (
            format!("sub {unknown}"),
            "copy all of the link",
            "wrong key (4001)",
        ),
        (format!("sub {cut}"), "put it in quotes", "no key (4001)"),
    ] {
        let ended = host.client(&command);
        ended.assert_code(1);
        assert!(ended.stderr.concat().contains(told), "{command}: {ended:?}");
        assert!(host.server.log().wait_for(logged).ends_with(logged));
    }
    assert_eq!(host.server.log().count("(4001)"), 2);
    host.client(&format!("pub {shared} -c news today"))
        .assert_code(0);
    let news = host.client(&format!("sub {} -c news --history", host.server.url()));
    assert_eq!(news.stdout, ["today"]);
    let health = host.server.get("/healthz");
    let fields = ["Mles-Key", "Mles-Keys"].map(|name| health.field(name));
    assert_eq!(fields, [Some("required"), Some("1")]);
}

fn a_mistake_in_the_file_opens_nothing(binary: &Binary) {
    let host = Host::start(binary, "all - read+write news\n", "");
    let (mut alice, mut bob) = host.server.join_two("news");
    host.edit(|_| "all SECRET news\n".to_owned());
    let warning = host
        .server
        .wait_for_warning(&["line 1", "the previous keys stay in use"]);
    assert!(!warning.contains("SECRET"), "{warning}");
    assert!(host.metrics().contains("\nmles_keys_outdated 1\n"));
    host.server.assert_refuses(header("eve", "garden"), 4001);
    alice.send("still here");
    bob.expect(["still here"]);

    let start = |line: &str| Launch::new(binary).line(line).args(&[&host.keys]).run();
    start("--keys").assert_error("line 1: a line needs four columns");
    start("--check-config --keys").assert_code(2);
    host.edit(|_| "all - read+write other\n".to_owned());
    start("--key-file").assert_error("give it to the server as --keys");
    let explained = "keys: line 1, all: anyone, without a key, may read and write on 'other'";
    assert!(
        start("--check-config --keys")
            .stdout
            .contains(&explained.to_owned())
    );
    host.server.signal(Signal::HUP);
    alice.expect_close(4001);
}

fn the_library_takes_a_link(binary: &Binary) {
    let host = Host::start(binary, "#\n", "");
    let link = host.invite("hall --channel garden --read --name Hall");
    let options = Options::from_link(&link, "unused").unwrap();
    let client = blocking::Client::connect(&link, options.trust(Trust::Anyone)).unwrap();
    while !matches!(
        client.next_update(),
        Some(Update::Status(Event::CaughtUp { .. }))
    ) {}
    assert_eq!((&*client.name(), client.rights()), ("Hall", Rights::Read));
    client.send("x").unwrap();
    let Err(Error::Refused { code: 4001, text }) = client.close() else {
        panic!("not refused");
    };
    assert!(text.starts_with("this key may only read"), "{text}");
    let plain = link.replace("https:", "http:");
    let error = blocking::Client::start(&plain, Options::new("u", "c")).unwrap_err();
    assert!(!error.to_string().contains(key_of(&link)), "{error}");
}

fn invite_keeps_the_file_whole(binary: &Binary) {
    let dir = TempDir::new();
    let config = dir.file("mles.toml", "domains = 'example.org'\n");
    let invite = || run(binary, &format!("invite bob -c a --config {config}"));
    assert!(invite().stderr[0].contains("add the line keys = \"keys\" to"));
    dir.file("mles.toml", "domains = 'example.org'\nkeys = 'keys'");
    let (link, path) = (invite().stdout.concat(), dir.path().join("keys"));
    assert!(
        link.starts_with("https://example.org/mles/#channel=a&key="),
        "{link}"
    );
    assert_eq!(key_of(&link).len(), 26);
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o77, 0);

    dir.file("keys", "a - read b\r\n# no line end");
    let link = invite().stdout.concat();
    let text = fs::read_to_string(&path).unwrap();
    let added = text.strip_prefix("a - read b\n# no line end\n").unwrap();
    let columns: Vec<_> = added.split_whitespace().collect();
    assert_eq!(
        columns,
        ["bob", key_of(&link), "read+write", "a", "name=bob"]
    );

    let full = fs::File::create("/dev/full").unwrap().into();
    let args = ["invite", "eve", "-c", "a", "--config", &config];
    let ended = Tool::with_stdout(binary, &args, &[], full).wait();
    ended.assert_error("nobody was invited");
    assert_eq!(fs::read_to_string(&path).unwrap(), text);
    for line in [link.clone(), format!("sub {link} {link}")] {
        let error = run(binary, &line).stderr.concat();
        assert!(
            error.starts_with("error: ") && !error.contains(key_of(&link)),
            "{error}"
        );
    }

    dir.file("keys", "a b\n");
    invite().assert_error("line 1");
    assert_eq!(fs::read(&path).unwrap(), b"a b\n");
}

/// A4.3
fn a_bound_name_cannot_be_imitated(binary: &Binary) {
    let lines = "zoe zoe-0123456789 read+write * name=Zoë\nall - read+write c\n";
    let host = Host::start(binary, lines, "");
    for uid in ["Zoë ", "ZOË", "Z\u{200b}oë-2", "Zoe\u{308}", "wss://"] {
        host.server.assert_refuses(header(uid, "c"), 4001);
    }
    let post = |name: &str| {
        let head = format!(
            "POST /mles/c?name={name} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: 2"
        );
        host.server.request(format!("{head}\r\n\r\nhi")).status
    };
    assert_eq!([post("Z%E2%80%8Bo%C3%AB"), post("Zoe")], [403, 200]);
}

/// The other lines stay in use, both at a reload and at a start.
fn a_date_after_a_name_ends_the_key(binary: &Binary) {
    let lines = "all - read+write news\nbob bob-0123456789 read+write garden name=Bob";
    let running = Host::start(binary, lines, "");
    let dated = format!("{lines} 1 Jan 2020\n");
    running.edit(|_| dated.clone());
    running.server.log().wait_for("keys reloaded: changed bob");
    for host in [running, Host::start(binary, &dated, "")] {
        host.server
            .wait_for_warning(&["line 2", "this line is disabled"]);
        let link = format!("{}#channel=garden&key=bob-0123456789", host.server.url());
        host.client(&format!("pub {link} -u Bob x"))
            .assert_error("has expired");
        drop(host.server.join("alice", "news"));
        run(binary, &format!("--check-config --keys {}", host.keys)).assert_code(2);
    }
}

fn likely_errors_get_warnings(binary: &Binary) {
    let (lines, peers) = (
        "a key-of-the-peers read c\n",
        "MLES_PEER_KEY=key-of-the-peers",
    );
    let host = Host::start(binary, lines, peers);
    host.server
        .wait_for_warning(&["line 1", "is also the peer key"]);
    host.edit(|text| format!("#\n{text}"));
    host.server
        .wait_for_warning(&["line 2", "is also the peer key"]);
    let check = format!("{peers} --check-config --keys {}", host.keys);
    let warnings = Launch::new(binary).line(&check).run().stderr.concat();
    assert!(warnings.contains("is also the peer key"), "{warnings}");

    let invite = format!("invite bob -c house/# --keys {} --url h", host.keys);
    let notes = run(binary, &invite).stderr.concat();
    assert!(
        notes.contains("line 3: a channel looks like a pattern"),
        "{notes}"
    );
}
