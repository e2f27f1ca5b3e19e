//! The examples of `docs/publish.md` and `docs/alerts.md`, with the address of a server and its key.

use std::process::{Command, Stdio};

use black_box::{Binary, Process, Server, Signal, TempDir, suite};
use serde_json::Value;

use super::{Lines, messages, payloads, publish};

suite! {
    #[ignore = "needs curl, jq and Python's requests: run by .ci/run"]
    examples_work,
}

const PAGES: &str = concat!(
    include_str!("../../../../docs/publish.md"),
    include_str!("../../../../docs/alerts.md"),
);
const KEY: &str = "p3vu7kq2p3vu7kq2p3vu";

struct Reader {
    server: Server,
    binary: Binary,
    dir: TempDir,
}

impl Reader {
    /// The text of the page, for this server.
    fn adapt(&self, text: &str) -> String {
        let host = format!("localhost:{}", self.server.address().port());
        text.replace("example.org", &host).replace("YOUR_KEY", KEY)
    }

    /// The blocks of code below a heading.
    fn blocks(&self, heading: &str) -> Vec<String> {
        let section = PAGES.split_once(&format!("# {heading}\n")).unwrap().1;
        let section = section.split("\n##").next().unwrap();
        let blocks = section.split("```").skip(1).step_by(2);
        blocks
            .map(|block| self.adapt(block.split_once('\n').unwrap().1))
            .collect()
    }

    /// The value after this text in the first block below a heading.
    fn value(&self, heading: &str, name: &str) -> String {
        let block = &self.blocks(heading)[0];
        let line = block
            .lines()
            .find_map(|line| line.trim().strip_prefix(name));
        line.unwrap().trim().to_owned()
    }

    fn start(&self, script: &str) -> Process {
        let certificate = self.server.home().path().join("mles/local.pem");
        let python = std::env::var("PYTHON").unwrap_or_else(|_| "python3".to_owned());
        let functions = format!(
            "mles() {{ '{}' \"$@\"; }}; python3() {{ command '{python}' \"$@\"; }}",
            self.binary.path().display()
        );
        // The whole pipeline ends with the shell.
        let script = format!(
            "trap 'trap - TERM; kill 0' TERM; {functions}; set -eo pipefail; {{ {script}\n}} & wait $!"
        );
        let mut command = Command::new("bash");
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        command.args(["-c", &script]).current_dir(self.dir.path());
        for name in ["CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE", "SSL_CERT_FILE"] {
            command.env(name, &certificate);
        }
        command.envs([("KEY", KEY), ("MLES_KEY", KEY), ("no_proxy", "*")]);
        Process::of(
            command
                .stdout(Stdio::piped())
                .stderr(Stdio::piped())
                .spawn()
                .unwrap(),
        )
    }

    #[track_caller]
    fn run(&self, script: &str) -> Vec<String> {
        let ended = self.start(script).wait();
        ended.assert_code(0);
        ended.stdout
    }

    fn newest(&self, channel: &str) -> String {
        payloads(
            &self.server,
            &format!("/mles/{channel}/messages?last=1&key={KEY}"),
        )
        .remove(0)
    }

    /// Sends a body to the address in a service's example, and returns the resulting alert.
    fn alert(&self, service: &str, body: &str) -> String {
        let url = self.blocks(service).remove(0);
        self.run(&format!("curl -fsS -d '{body}' '{}'", url.trim()));
        self.newest("alerts")
    }

    /// Sends what GitHub sends to the address for `jq`, and returns what the pipeline makes of that.
    fn sentence(&self, body: &str) -> Value {
        let blocks = self.blocks("Filter events with jq");
        let url = &blocks[0];
        let path = url[url.find("/mles/").unwrap()..].lines().next().unwrap();
        let mut follower = Lines::open(
            self.server.tls(),
            &format!("/mles/team/messages?follow&last=0&key={KEY}"),
        );
        let pipeline = self.start(&blocks[1]);
        let joined = r#"on "github""#;
        self.server.log().wait_for_all(&["joined: ", joined]);
        for body in [
            "no JSON",
            "7",
            r#"{"zen":"Keep it logically awesome."}"#,
            body,
        ] {
            publish(&self.server, path, body);
        }
        let message = follower.message().unwrap();
        stop(pipeline);
        message["payload"].clone()
    }
}

/// Waits until all programs of a script have ended. They hold its pipes open.
fn stop(mut script: Process) {
    script.signal(Signal::TERM);
    script.wait();
}

fn examples_work(binary: &Binary) {
    let server = Server::start(binary, &format!("MLES_KEY={KEY}"));
    let reader = Reader {
        server,
        binary: *binary,
        dir: TempDir::new(),
    };
    reader.dir.file("cat.jpg", b"\xff\xd8\xff cat");

    reader.run(&reader.blocks("Publish")[0]);
    assert_eq!(reader.newest("backups"), "NAS: disk full");
    assert_eq!(
        messages(&reader.server, &format!("/mles/photos/messages?key={KEY}"))[0]["kind"],
        "binary"
    );
    let [history, _, follow, save] = &reader.blocks("Read")[..] else {
        panic!("four blocks")
    };
    assert_eq!(reader.run(history).last().unwrap(), "NAS: disk full");
    let follower = reader.start(follow);
    follower.stdout().wait_for("disk full");
    publish(&reader.server, &format!("/mles/backups?key={KEY}"), "live");
    follower.stdout().wait_for("live");
    stop(follower);
    reader.run(&format!("{save}cmp cat.jpg newest.jpg"));

    let crontab = &reader.blocks("cron")[0];
    let command = crontab
        .lines()
        .last()
        .unwrap()
        .splitn(6, ' ')
        .last()
        .unwrap();
    assert!(
        !command.replace("\\%", "").contains('%'),
        "cron would cut it there"
    );
    reader.run(
        &command
            .replace("\\%", "%")
            .replace("/usr/local/bin/backup", "false"),
    );
    assert_eq!(reader.newest("backups"), "backup failed (priority high)");

    let command = reader.value("systemd", "ExecStart=");
    reader.run(
        &command
            .replace("%i", "backup.service")
            .replace("%H", "attic")
            .replace("%%", "%"),
    );
    assert_eq!(reader.newest("alerts"), "backup.service failed on attic");

    let [script, follow] = &reader.blocks("Python")[..] else {
        panic!("two blocks")
    };
    reader.dir.file("publish.py", script);
    reader.dir.file("follow.py", follow);
    reader.run("python3 publish.py");
    let follower = reader.start("python3 -u follow.py");
    follower.stdout().wait_for("21.5 °C");
    stop(follower);

    // These services are not run here. The requests are as their manuals describe them.
    let (url, key) = (
        reader.value("Home Assistant", "url:"),
        reader.value("Home Assistant", "authorization:"),
    );
    let body = r#"{"title":"","message":"Water leak","priority":"urgent"}"#;
    reader.run(&format!(
        "curl -fsS -H Authorization:{key} -d '{body}' {url}"
    ));
    assert_eq!(reader.newest("alerts"), "Water leak (priority urgent)");
    let down = r#"{"monitor":{"name":"Shop"},"msg":"timeout"}"#;
    assert_eq!(
        reader.alert("Uptime Kuma", down),
        "**Shop**\ntimeout (priority high)"
    );
    let firing = r#"{"title":"Disk","message":"full","alerts":[{"generatorURL":"https://grafana.example/1"}]}"#;
    assert_eq!(
        reader.alert("Grafana", firing),
        "**Disk**\nfull (link https://grafana.example/1)"
    );
    let issue = r#"{"action":"opened","issue":{"title":"Typo"},"sender":{"login":"alice"},"repository":{"full_name":"a/b"}}"#;
    assert_eq!(reader.alert("GitHub", issue), "**a/b Typo**\nalice opened");
    let push = r#"{"ref":"refs/heads/main","pusher":{"name":"alice"},"repository":{"full_name":"a/b"},"commits":[{},{}]}"#;
    assert_eq!(reader.sentence(push), "alice pushed 2 commits to a/b");
}
