//! Private channels with the commands, the library and the Python example (`spec/private.md`).

use std::process::{Command, Stdio};

use black_box::{
    Binary, Client, Ended, Engine, Message, Process, SMOL, Server, TempDir, Tool, header, suite,
};
use mles_client::{Error, Event, MessageAge, Options, Secret, Trust, Update, blocking};
use serde_json::Value;

suite! {
    nothing_readable_is_left,
    #[ignore = "needs redis-server: run by .ci/run"]
    nothing_readable_is_in_the_database,
    #[ignore = "needs Python's websockets and cryptography: run by .ci/run"]
    python_and_rust_read_each_other,
}

/// A private channel on a server.
struct Channel {
    binary: Binary,
    url: String,
    link: String,
    secret: Secret,
}

impl Channel {
    fn new(binary: &Binary, server: &Server, address: &str) -> Self {
        let ended = Tool::start(binary, &["secret", address, "--title", "rose garden"], &[]).wait();
        ended.assert_code(0);
        let link = ended.stdout[0].clone();
        let text = link
            .split_once("/mles/#secret=")
            .unwrap()
            .1
            .split('&')
            .next()
            .unwrap();
        let secret = Secret::parse(&text.replace("%2D", "-").replace("%5F", "_")).unwrap();
        assert!(ended.stderr.last().unwrap().ends_with(&*secret.channel()));
        Self {
            binary: *binary,
            url: server.url(),
            link,
            secret,
        }
    }

    /// A new channel whose link contains the key and the name of an invitation.
    fn for_invitation(binary: &Binary, server: &Server, invitation: &str) -> Self {
        let channel = Self::new(binary, server, &server.url());
        let file = server.home().file("garden.link", &channel.link);
        let ended =
            Tool::start(binary, &["secret", invitation, "--secret-file", &file], &[]).wait();
        ended.assert_code(0);
        assert!(ended.stderr.concat().contains("also contains the key"));
        Self {
            link: ended.stdout[0].clone(),
            ..channel
        }
    }

    /// `line` is a command and its options.
    fn start(&self, line: &str) -> Tool {
        let mut args: Vec<_> = line.split(' ').collect();
        args.splice(1..1, [&*self.url, "--insecure"]);
        Tool::start(&self.binary, &args, &[("MLES_SECRET", &self.link)])
    }

    #[track_caller]
    fn run(&self, line: &str) -> Ended {
        let ended = self.start(line).wait();
        ended.assert_code(0);
        ended
    }

    /// A member without the secret, such as the server's owner.
    fn intruder(&self, server: &Server, uid: &str) -> Client {
        server.join(uid, &self.secret.channel())
    }

    /// Two people and a program talk. Returns what must not be found anywhere.
    fn talk(&self) -> Vec<String> {
        let mut listener = self.start("sub --name Rosalind --json --count 4");
        let mut talk = self.start("talk --name Bartholomew");
        talk.stderr()
            .wait_for("Bartholomew on the private channel rose garden");
        listener
            .stdout()
            .wait_for(r#""kind":"joined","uid":"Bartholomew""#);
        self.run("pub --name thermometer marmalade");
        self.run("pub --name thermometer --binary saxophone");
        talk.write("pineapple\nxylophone\n");
        talk.stdout().wait_for("saxophone");
        talk.wait().assert_code(0);
        let lines = listener.wait().stdout.into_iter();
        let lines = lines.map(|line| serde_json::from_str::<Value>(&line).unwrap());
        let lines: Vec<_> = lines.filter(|line| line["kind"] != "joined").collect();
        let senders: Vec<_> = lines
            .iter()
            .map(|line| line["uid"].as_str().unwrap())
            .collect();
        assert_eq!(
            senders,
            ["thermometer", "thermometer", "Bartholomew", "Bartholomew"]
        );
        assert_eq!(
            [&lines[0]["payload"], &lines[1]["base64"]],
            ["marmalade", "c2F4b3Bob25l"]
        );
        assert_eq!(lines[0]["id"].as_str().unwrap().len(), 32);
        let words =
            "Rosalind Bartholomew thermometer marmalade saxophone pineapple xylophone garden";
        words
            .split(' ')
            .map(str::to_owned)
            .chain([self.secret.reveal()])
            .collect()
    }
}

#[track_caller]
fn assert_unreadable(channel: &Channel, bytes: &[u8], words: &[String]) {
    let has = |word: &str| {
        bytes
            .windows(word.len())
            .any(|part| part == word.as_bytes())
    };
    assert!(
        has(&channel.secret.channel()),
        "it is the right place to look"
    );
    assert_eq!(words.iter().find(|word| has(word)), None);
}

fn nothing_readable_is_left(binary: &Binary) {
    let dir = TempDir::new();
    let line = format!(
        "RUST_LOG=trace --history-file {}/history.db",
        dir.path().display()
    );
    let server = Server::start(binary, &line);
    let channel = Channel::new(binary, &server, &server.url());
    let words = channel.talk();
    let changed = server.get(&format!("/mles/%23secret={}", channel.secret.reveal()));
    assert!(changed.status == 404 && changed.text().contains("changed on its way")); // D2.3
    let http = server.request(format!(
        "GET /mles/{}/messages HTTP/1.0\r\n\r\n",
        channel.secret.channel()
    ));
    assert_eq!(http.text().matches(r#""kind":"binary""#).count(), 4);
    let successor = server.successor().line(&line);
    assert_unreadable(&channel, server.stop().stderr.concat().as_bytes(), &words);
    let files = std::fs::read_dir(dir.path()).unwrap();
    let files: Vec<_> = files
        .map(|file| std::fs::read(file.unwrap().path()).unwrap())
        .collect();
    assert_unreadable(&channel, &files.concat(), &words);
    let _server = successor.start();
    assert_eq!(
        channel.run("sub --history").stdout,
        ["marmalade", "saxophone", "pineapple", "xylophone"]
    );
}

fn nothing_readable_is_in_the_database(binary: &Binary) {
    let engine = Engine::start();
    let port = engine
        .url()
        .rsplit(':')
        .next()
        .unwrap()
        .trim_end_matches('/');
    let mut monitor = Command::new("redis-cli");
    monitor.args(["-p", port, "monitor"]).stdout(Stdio::piped());
    let monitor = Process::of(monitor.spawn().unwrap());
    monitor.stdout().wait_for("OK");
    let line = format!("--backbone {}", engine.url());
    let [first, second] = [(); 2].map(|()| Server::start(binary, &line));
    let mut channel = Channel::new(binary, &first, &first.url());
    let words = channel.talk();
    channel.url = second.url();
    assert_eq!(channel.run("sub --count 4").stdout.len(), 4);
    assert_unreadable(
        &channel,
        monitor.stdout().lines().concat().as_bytes(),
        &words,
    );
}

fn python_and_rust_read_each_other(binary: &Binary) {
    let server = Server::start(binary, "");
    let channel = Channel::new(binary, &server, &server.url());
    let mut python = Command::new(std::env::var_os("PYTHON").unwrap_or_else(|| "python3".into()));
    python
        .args([
            concat!(
                env!("CARGO_MANIFEST_DIR"),
                "/../../spec/examples/private.py"
            ),
            &server.url(),
            "Zoë",
        ])
        .env("MLES_SECRET", channel.secret.reveal())
        .env("SSL_CERT_FILE", server.home().path().join("mles/local.pem"));
    let mut python = Process::of(
        python
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap(),
    );
    python.write("Grüße\n");
    assert_eq!(channel.run("sub --count 1").stdout, ["Zoë: Grüße"]);
    channel.run("pub --name bob --names hi");
    python.stdout().wait_for("bob\tbob: hi");
}

/// D3.1, D4.1, D4.2, D4.3, D4.4, D4.5. The owner of a second server plays what the first one has recorded.
#[test]
fn what_a_server_changes_is_noticed_or_harmless() {
    let (first, second) = (Server::start(&SMOL, ""), Server::start(&SMOL, ""));
    let mut channel = Channel::new(&SMOL, &first, &first.url());
    let mut recorder = channel.intruder(&first, "owner");
    let mut sender = channel.start("pub --name alice --lines");
    sender.write("lock\nunlock\nthree\nfour\nlast\n");
    let frames = std::iter::repeat_with(|| recorder.recv()).filter(Message::is_binary);
    let [lock, unlock, _, four, last] = &frames.take(5).collect::<Vec<_>>()[..] else {
        panic!("five")
    };
    let mut forged = unlock.clone().into_data().to_vec();
    forged[60] ^= 1;

    channel.url = second.url();
    let options = Options::private("door", channel.secret.clone()).trust(Trust::Anyone);
    let door = blocking::Client::connect(&channel.url, options).unwrap();
    let mut live = channel.start("sub --live --count 4");
    while !matches!(door.next_update().unwrap(), Update::Joined(_)) {}
    let mut owner = channel.intruder(&second, "mallory");
    let texts = [
        Message::text("alice: we have moved"),
        Message::text(header("alice", &channel.secret.channel())),
    ];
    owner.send_all(texts.into_iter().chain([forged.into()]));
    owner.send_all([unlock, lock, unlock, four, four, last].map(Message::clone));
    let mut seen = Vec::new();
    while seen.len() < 5 {
        match door.next_update().unwrap() {
            Update::Message(message) => {
                assert_eq!(message.sender.as_deref(), Some("alice"));
                seen.push((
                    message.text().unwrap().to_owned(),
                    message.age == MessageAge::Live,
                ));
            }
            Update::Status(Event::Resumed { gap_possible }) => {
                seen.push(("gap".to_owned(), gap_possible))
            }
            update => assert!(
                matches!(update, Update::Status(Event::CaughtUp { .. })),
                "{update:?}"
            ),
        }
    }
    let expected = [
        ("unlock", true),
        ("lock", false),
        ("gap", true),
        ("four", true),
        ("last", true),
    ];
    assert_eq!(
        seen,
        expected.map(|(text, is_live)| (text.to_owned(), is_live))
    );
    let noticed = door.irregularities();
    assert_eq!(
        (noticed.unreadable, noticed.missing, noticed.late),
        (3, 1, 1)
    );

    door.send("done").unwrap();
    let ended = live.wait();
    assert_eq!(ended.stdout, ["unlock", "four", "last", "done"]);
    for note in ["could not be read", "--live has left out", "may be missing"] {
        assert!(ended.stderr.concat().contains(note), "{ended:?}");
    }
    assert!(!ended.stderr.concat().contains("moved"));
}

/// D1.7
#[test]
fn keys_and_private_channels() {
    let dir = TempDir::new();
    let key = "p3vup3vup3vup3vup3vu";
    let keys = dir.file("keys", format!("alice {key} read+write * name=Alice\n"));
    let server = Server::start(&SMOL, &format!("--keys {keys}"));
    let invitation = format!("{}/mles/#channel=garden&key={key}&name=Alice", server.url());
    let channel = Channel::for_invitation(&SMOL, &server, &invitation);
    channel.run("pub hi");
    let options = Options::from_link(&channel.link, "unused").unwrap();
    let client = blocking::Client::connect(&channel.link, options.trust(Trust::Anyone)).unwrap();
    let message = client.next_message().unwrap();
    assert_eq!(
        (message.text(), message.sender.as_deref()),
        (Some("hi"), Some("Alice"))
    );
    assert_eq!(client.irregularities().unreadable, 0);
}

/// D1.7: only the name of the link is sent as it is.
#[test]
fn another_name_than_the_bound_one_is_sealed() {
    let key = "p3vup3vup3vup3vup3vu";
    let dir = TempDir::new();
    let keys = dir.file("keys", format!("anybody {key} read+write *\n"));
    let server = Server::start(&SMOL, &format!("--keys {keys}"));
    let invitation = format!("{}/mles/#key={key}&name=Alice", server.url());
    let channel = Channel::for_invitation(&SMOL, &server, &invitation);
    channel.run("pub --name Rosalind hi");
    channel.run("pub hi");
    let args = ["sub", &channel.url, "--insecure", "--history", "--json"];
    let name = format!("--channel={}", channel.secret.channel());
    let seen = Tool::start(&SMOL, &[&args[..], &[&name]].concat(), &[("MLES_KEY", key)]).wait();
    let seen = seen.stdout.concat();
    assert!(
        seen.contains("Alice") && !seen.contains("Rosalind"),
        "{seen}"
    );
}

/// D2.2, D2.4
#[test]
fn nothing_falls_back_to_plain_text() {
    let server = Server::start(&SMOL, "");
    let channel = Channel::new(&SMOL, &server, &server.url());
    let (url, link, secret) = (&*channel.url, &*channel.link, channel.secret.reveal());
    let file = server
        .home()
        .file("secret", format!("\u{feff}\r\n{link}\r\n"));
    let (both, changed) = (format!("{link}&channel=a"), link.replace('#', "%23"));
    let sentence = format!("Join #garden: {link}.");
    for (args, variable, part) in [
        (
            vec![url, "--channel", "garden"],
            Some(link),
            "both a secret and a channel",
        ),
        (
            vec![url, "--channel", "garden"],
            Some(""),
            "MLES_SECRET is empty",
        ),
        (vec![url], Some(&secret[..42]), "damaged"),
        (vec![url], Some(&both), "both a secret and a channel"),
        (vec![url, "--secret-file", &file], Some(link), "keep one"),
        (vec![link, "--channel", "garden"], None, "other users"),
        (vec![url, "--secret-file", &secret], None, "other users"),
        (vec![url, "--channel", &changed], None, "changed on its way"),
        (vec![url, "--channel", &sentence], None, "other users"),
        (vec![&both], None, "both a secret and a channel"),
        (
            vec![&changed, "--channel", "garden"],
            None,
            "changed on its way",
        ),
    ] {
        let mut args = [&["pub", "--insecure", "-m", "hi"], &args[..]].concat();
        // A secret may begin with a hyphen.
        let joined = format!("--secret-file={secret}");
        if args.last() == Some(&&*secret) {
            args.splice(args.len() - 2.., [&*joined]);
        }
        let variables = Vec::from_iter(variable.map(|value| ("MLES_SECRET", value)));
        let ended = Tool::start(&SMOL, &args, &variables).wait();
        let said = ended.stderr.concat();
        assert!(
            !ended.status.success() && said.contains(part) && !said.contains(&secret[..42]),
            "{args:?}: {said}"
        );
    }
    let bare = format!("--timeout={secret}");
    for args in [
        &["history", link][..],
        &["invite", "bob", "--channel", link],
        &[link],
        &["pub", url, "-c", "garden", "hi", &bare],
        &["sub", "-c", "garden", "--", &secret],
        &["sub", url, "-c", "garden", "--", &secret],
    ] {
        let ended = Tool::start(&SMOL, args, &[]).wait();
        ended.assert_code(2);
        assert!(!ended.stderr.concat().contains(&secret[..42]), "{args:?}");
    }
    let as_key = Tool::start(
        &SMOL,
        &["pub", url, "--insecure", "-c", "garden", "hi"],
        &[("MLES_KEY", link)],
    )
    .wait();
    as_key.assert_error("MLES_SECRET");
    let plain = blocking::Client::connect(link, Options::new("alice", "garden"));
    assert!(matches!(plain, Err(Error::Invalid(_))));
    assert_eq!(server.number("joins"), 0);
    let args = ["pub", url, "--insecure", "--secret-file", &file, "hi"];
    Tool::start(&SMOL, &args, &[]).wait().assert_code(0);
    assert_eq!(channel.run("sub --history").stdout, ["hi"]);
}

/// D2.4
#[test]
fn a_secret_is_refused_as_the_name_of_a_channel() {
    let server = Server::start(&SMOL, "");
    let (url, secret) = (server.url(), Secret::generate().unwrap().reveal());
    let channel = format!("--channel={secret}");
    let link = format!("{url}/mles/#channel={secret}&");
    let feed = format!("--feed=garden,{secret}");
    for args in [
        &["talk", &url, &channel][..],
        &["pub", &url, &channel, "hi"],
        &["pub", &link, "hi"],
        &["sub", &url, &channel, "--history"],
        &["sub", &url, &feed, "--history"],
    ] {
        let ended = Tool::start(&SMOL, &[args, &["--insecure"]].concat(), &[]).wait();
        ended.assert_code(2);
        let said = ended.stderr.concat();
        assert!(
            said.contains("MLES_SECRET") && !said.contains(&secret),
            "{said}"
        );
    }
    assert_eq!(server.number("joins"), 0);

    let ordinary = "house-garden-greenhouse-temperature-sensors";
    assert!(Secret::parse(ordinary).is_some());
    let args = ["pub", &url, "--insecure", "--channel", ordinary, "hi"];
    Tool::start(&SMOL, &args, &[]).wait().assert_code(0);
}

#[test]
fn the_link_of_a_new_channel_inherits_nothing_from_an_invitation() {
    let invitation = "https://h/mles/#channel=a&more=b&key=p3vup3vup3vup3vup3vu&name=Alice&read";
    let ended = Tool::start(&SMOL, &["secret", invitation], &[]).wait();
    ended.assert_code(0);
    let (page, fields) = ended.stdout[0].split_once("#secret=").unwrap();
    assert_eq!(page, "https://h/mles/");
    assert!(!fields.trim_end_matches('&').contains('&'), "{fields}");
    assert!(ended.stderr.concat().contains("contains no key"));
}
