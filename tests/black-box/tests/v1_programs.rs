//! The published programs of Mles v1, `mles` and `mles-client` 1.1.6, in the folder that `MLES_V1_PROGRAMS` names.
//!
//! Their port is fixed, so each has a network namespace. The test has one, too, with the server, the gateway and a browser.

use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use black_box::{Binary, Browser, Process, Server, Signal, Tab, suite, wait_until};
use serde_json::json;

use crate::v1::support::{Gateway, KEY};

suite! {
    #![ignore = "needs root, iproute2, chromium-driver and the programs of Mles v1: run by .ci/run deep"]
    old_programs_chat_with_the_page,
}

/// Runs the current test again in a network namespace, unless it is in one already. Returns whether it is.
fn is_isolated() -> bool {
    const INSIDE: &str = "BLACK_BOX_IN_NAMESPACE";
    if std::env::var_os(INSIDE).is_some() {
        run(Command::new("ip").args(["link", "set", "lo", "up"]));
        return true;
    }
    let test = std::thread::current().name().unwrap().to_owned();
    let mut command = Command::new("unshare");
    command.arg("--net").arg(std::env::current_exe().unwrap());
    let output = run(command
        .args(["--ignored", "--exact", &test])
        .env(INSIDE, ""));
    assert!(output.contains(" 1 passed"), "{output}");
    false
}

/// Returns its stdout.
fn run(command: &mut Command) -> String {
    let output = command.output().expect("the program is installed");
    let [out, errors] = [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it));
    assert!(output.status.success(), "{command:?}: {out}{errors}");
    out.into_owned()
}

fn spawn(command: &mut Command) -> Child {
    let command = command.stdin(Stdio::piped()).stdout(Stdio::piped());
    command.stderr(Stdio::piped()).spawn().unwrap()
}

/// A network namespace, which lasts as long as a process in it.
struct Host {
    keeper: Process,
    /// The address of the host that it is linked to.
    upstream: String,
}

impl Host {
    /// With a link to `upper` or to the test's namespace, in the network 10.77.`number`.0/24.
    fn new(number: u8, upper: Option<&Self>) -> Self {
        let script = ["--net", "sh", "-c", "echo ready; exec cat"];
        let keeper = Process::of(spawn(Command::new("unshare").args(script)));
        keeper.stdout().wait_for("ready");
        let (id, upstream) = (keeper.id(), format!("10.77.{number}.1"));
        let host = Self { keeper, upstream };
        // An IPv6 address would appear a moment later. Chromium then aborts its requests, because the network has changed.
        let up = |end| {
            format!(
                "ip address add 10.77.{number}.{end}/24 dev v{number}; ip link set v{number} addrgenmode none; \
                 ip link set v{number} up"
            )
        };
        let link = format!("ip link add v{number} type veth peer name v{number} netns {id}");
        let mut shell = upper.map_or_else(|| Command::new("sh"), |it| it.command("sh"));
        run(shell.args(["-ec", &format!("{link}; {}", up(1))]));
        run(host.command("sh").args(["-ec", &up(2)]));
        host
    }

    fn command(&self, program: impl Into<PathBuf>) -> Command {
        let mut command = Command::new("nsenter");
        command.args(["--net", "--target", &self.keeper.id().to_string()]);
        command.arg(program.into());
        command
    }

    /// Starts an old program, which connects upstream.
    fn start(&self, name: &str) -> Process {
        let folder = std::env::var_os("MLES_V1_PROGRAMS").expect("MLES_V1_PROGRAMS is set");
        let mut command = self.command(PathBuf::from(folder).join(name));
        Process::of(spawn(command.arg(&self.upstream).env("MLES_KEY", KEY)))
    }

    fn join(&self, uid: &str) -> Process {
        let mut client = self.start("mles-client");
        for (question, answer) in [("User name?", uid), ("Channel?", "lobby")] {
            client.stdout().wait_for(question);
            client.write(format!("{answer}\n"));
        }
        client.stdout().wait_for("Welcome");
        client
    }
}

/// The messages that a client has printed, up to this one.
fn printed(client: &Process, last: &str) -> Vec<String> {
    client.stdout().wait_for(last);
    let lines = client.stdout().lines().into_iter();
    lines.filter(|line| line.contains(':')).collect()
}

/// Waits until the page shows exactly these messages.
#[track_caller]
fn expect_shown(page: &Tab, messages: &[String]) {
    let script = "[...document.querySelectorAll('.message')].map((it) => \
        `${it.querySelector('.name').textContent}:${it.querySelector('.text').textContent.trim()}`)";
    wait_until(
        "the page",
        || page.value(script),
        |it| *it == json!(messages),
    );
}

fn old_programs_chat_with_the_page(binary: &Binary) {
    if !is_isolated() {
        return;
    }
    let (direct, lower) = (Host::new(1, None), Host::new(2, None));
    let below = Host::new(3, Some(&lower));
    let server = Server::start(binary, "");
    let page = Browser::start().open();
    let port = server.address().port();
    page.go(&format!("https://localhost:{port}/#channel=lobby"));
    page.wait_for("document.getElementById('join-title').innerText === 'Join lobby'");
    page.type_into("#name", "bob\u{e007}");
    page.wait_for("document.body.dataset.status === 'joined'");
    let say = |text: &str| page.type_into("#say", &format!("{text}\u{e007}"));

    // What everybody has said, as a v1 client prints it.
    let mut said = Vec::new();
    for (round, signal) in (1..).zip([Signal::KILL, Signal::TERM, Signal::TERM]) {
        said.push(format!("bob:before round {round}"));
        say(&format!("before round {round}"));
        expect_shown(&page, &said);

        // Neither program of 1.1.6 connects a second time, so they are started again with the gateway.
        let mut gateway = Gateway::start(&server, "--listen 0.0.0.0:8077");
        let old_server = lower.start("mles");
        old_server.stdout().wait_for("Listening on");
        let mut clients =
            [("alice", &direct), ("carol", &below), ("dave", &below)].map(|(uid, host)| {
                let client = host.join(uid);
                assert_eq!(printed(&client, said.last().unwrap()), said, "{uid}");
                (uid, client)
            });
        let history = said.len();
        for (uid, client) in &mut clients {
            said.push(format!("{uid}:round {round}"));
            client.write(format!("round {round}\n"));
            expect_shown(&page, &said);
        }
        said.push(format!("bob:round {round}"));
        say(&format!("round {round}"));
        for (number, (uid, client)) in clients.iter().enumerate() {
            let mut expected = said.clone();
            expected.remove(history + number);
            assert_eq!(printed(client, said.last().unwrap()), expected, "{uid}");
        }
        gateway.process.signal(signal);
        gateway.process.wait();
    }
    assert_eq!(server.history("lobby").len(), said.len());
}
