//! Notifications, with a push service on this machine. The server sends them in order, so a push that must not come
//! would be seen before the next one that must.

use std::fs;
use std::hash::Hasher;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use black_box::{Binary, Client, Launch, Message, Pair, Server, TempDir, pairs, suite, wait_until};
use serde_json::{Value, json};
use siphasher::sip::SipHasher24;

mod lifetime;
pub(crate) mod service;

use service::Service;

suite! {
    a_phone_is_notified_and_an_open_laptop_is_not,
    subscriptions_survive_a_restart,
    a_rolling_update_keeps_push_and_the_control_socket,
    #[ignore = "waits for a fixed timeout: run by .ci/run deep"]
    a_service_that_hangs_leaves_time_for_others,
}

black_box::shared! {
    a_post_notifies,
    what_the_service_answers,
    a_service_that_hangs_delays_no_message,
    only_allowed_and_trusted_services_are_called,
    a_subscription_ends_with_its_key,
    files_that_are_damaged_or_in_use,
    a_file_that_cannot_be_written,
    the_key_is_there_beside_a_site,
}

pairs! {
    a_restarted_server_notifies_of_messages_at_its_peer,
}

/// The key is empty for none.
pub(crate) fn join(
    server: &Server,
    (uid, key): (&str, &str),
    channel: &str,
    push: Value,
) -> Client {
    let mut hasher = SipHasher24::new();
    hasher.write([uid, channel, key].concat().as_bytes());
    let auth = format!("{:x}", hasher.finish());
    let header = json!({"uid": uid, "channel": channel, "auth": auth, "push": push});
    server.join_with(header.to_string())
}

fn subscribe(server: &Server, channel: &str, push: Value) {
    join(server, ("alice", ""), channel, push).leave();
}

fn say(server: &Server, channel: &str, message: impl Into<Message>) {
    let mut bob = server.join("bob", channel);
    bob.send_and_settle(message);
    bob.leave();
}

fn status_of_key(server: &Server) -> u16 {
    black_box::exchange(&mut server.tls(), "localhost", "GET /mles/push-key").status
}

fn file(server: &Server, name: &str) -> PathBuf {
    server.home().path().join("mles").join(name)
}

#[track_caller]
fn wait_for_metric(server: &Server, sample: &str) {
    let metrics = || server.ask_metrics("GET /metrics").text().to_owned();
    wait_until(sample, metrics, |text| {
        text.lines().any(|line| line == sample)
    });
}

#[track_caller]
fn wait_until_stored(server: &Server, device: &str) {
    let read = || fs::read_to_string(file(server, "push.json")).unwrap_or_default();
    wait_until("push.json", read, |text| text.contains(device));
}

/// N1.1, N1.4, N1.5, N1.6, N2.1, N2.4, N3.1
fn a_phone_is_notified_and_an_open_laptop_is_not(binary: &Binary) {
    let service = Service::new();
    let server = service.launch(binary).start();
    let key = server.get("/mles/push-key");
    assert_eq!(
        (key.status, key.field("Cache-Control")),
        (200, Some("no-cache"))
    );
    let hosts = key.field("Mles-Push-Services").unwrap();
    assert!(hosts.contains(", *.push.apple.com, ") && hosts.ends_with(&service.host()));
    for channel in ["garden", "photos", "muted"] {
        subscribe(&server, channel, service.member("phone"));
    }
    let mut none = service.member("phone");
    none["for"] = json!("none");
    subscribe(&server, "muted", none);
    let mut laptop = join(&server, ("alice", ""), "garden", service.member("laptop"));
    laptop.send_and_settle("her own");
    say(&server, "muted", "not heard");

    say(&server, "garden", "bob: \"Grüße\"\n");
    let mut first = service.next();
    first.respond("201 Created", "");
    let content =
        json!({"channel": "garden", "uid": "bob", "text": "bob: \"Grüße\"\n", "count": 1});
    assert_eq!((&*first.device, &first.content), ("phone", &content));
    assert_eq!(first.key, key.text());

    say(&server, "photos", Message::binary(vec![1; 100_000]));
    let mut second = service.next();
    second.respond("201 Created", "");
    assert_eq!(
        second.content,
        json!({"channel": "photos", "uid": "bob", "count": 1})
    );
    assert_ne!(first.topic, second.topic);

    wait_for_metric(&server, "mles_push_attempts_total{result=\"sent\"} 2");
    wait_for_metric(&server, "mles_push_subscriptions 3");
    assert!(!format!("{:?}", laptop.leave()).contains("secret-path"));
    assert_eq!(server.log().count("secret-path"), 0);
    assert_eq!(server.log().count(" WARN "), 0);
    let ended = "1 push subscription ended: the user turned notifications off";
    server.log().wait_for(ended);
}

pub(crate) fn a_post_notifies(binary: &Binary) {
    let service = Service::new();
    let server = service.launch(binary).start();
    subscribe(&server, "alarms", service.member("phone"));
    let head =
        "POST /mles/alarms HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: 9";
    let response = server.request(format!("{head}\r\n\r\ndisk full"));
    assert_eq!(response.status / 100, 2);
    let content = service.accept("phone");
    assert!(content["text"].as_str().unwrap().ends_with("disk full"));
    assert_eq!(
        (&content["uid"], &content["count"]),
        (&json!("http"), &json!(1))
    );
}

pub(crate) fn subscriptions_survive_a_restart(binary: &Binary) {
    let service = Service::new();
    let killed = service.launch(binary).start();
    let (home, key) = (killed.home().clone(), killed.get("/mles/push-key").body);
    subscribe(&killed, "garden", service.member("phone"));
    wait_until_stored(&killed, "phone");
    for name in ["push.key", "push.json"] {
        let mode = file(&killed, name).metadata().unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
    }
    drop(killed);

    // The last change comes within the pause between two writes.
    let stopped = service.launch(binary).home(&home).start();
    subscribe(&stopped, "news", service.member("tablet"));
    wait_until_stored(&stopped, "tablet");
    subscribe(&stopped, "photos", service.member("laptop"));
    stopped.stop().assert_code(0);

    let server = service.launch(binary).home(&home).start();
    assert_eq!(server.get("/mles/push-key").body, key);
    for (channel, device) in [
        ("garden", "phone"),
        ("news", "tablet"),
        ("photos", "laptop"),
    ] {
        say(&server, channel, "hello");
        assert_eq!(service.accept(device)["channel"], channel);
    }
}

/// N3.3, N1.3
fn what_the_service_answers(binary: &Binary) {
    let (service, elsewhere) = (Service::new(), Service::new());
    let server = service.launch(binary).start();
    let answer = |device: &str, status: &str, body: &str| {
        subscribe(&server, device, service.member(device));
        say(&server, device, "hello");
        let mut request = service.next();
        assert_eq!(request.device, device);
        request.respond(status, body);
    };
    subscribe(&server, "another channel", service.member("expired"));
    answer("expired", "410 Gone", "");
    answer("unknown", "404 Not Found", "");
    wait_for_metric(&server, "mles_push_subscriptions 0");

    for device in ["a", "b"] {
        answer(
            device,
            "403 Forbidden",
            "{\"reason\":\n\"BadJwtToken\"} for /secret-path",
        );
    }
    let redirect = format!(
        "307 Temporary Redirect\r\nLocation: https://{}/",
        elsewhere.0.host()
    );
    answer("moved", &redirect, "");
    server.wait_for_warning(&["307"]);
    assert_eq!(
        server
            .log()
            .with(&[" WARN ", "403", "BadJwtToken", "contact https://"])
            .len(),
        1
    );
    assert!(!elsewhere.is_called(false));

    for (device, status) in [
        ("c", "429 Too Many Requests"),
        ("d", "503 Service Unavailable"),
        ("e", "406 Not Acceptable\r\nX-WNS-Status: appthrottled"),
    ] {
        let before = Instant::now();
        answer(device, &format!("{status}\r\nRetry-After: 1"), "");
        assert_eq!(service.accept(device)["text"], "hello");
        assert!(before.elapsed() >= Duration::from_secs(1));
    }
    let wrong_clock = "401 Unauthorized\r\nDate: Sat, 01 Jan 2000 00:00:00 GMT\r\nRetry-After: 1";
    answer("f", wrong_clock, "");
    service.accept("f");
    server.wait_for_warning(&["401", "clock", "tries again"]);
    for (result, count) in [("sent", 4), ("gone", 2), ("retried", 4), ("failed", 3)] {
        wait_for_metric(
            &server,
            &format!("mles_push_attempts_total{{result=\"{result}\"}} {count}"),
        );
    }
    wait_for_metric(&server, "mles_push_subscriptions 7");
    server.wait_for_warning(&["406", "appthrottled", "tries again"]);
    server.log().wait_for("no longer knows the device");
    assert_eq!(server.log().count("secret-path"), 0);
}

fn a_service_that_hangs_delays_no_message(binary: &Binary) {
    let service = Service::new();
    let server = service.launch(binary).start();
    subscribe(&server, "garden", service.member("phone"));
    say(&server, "garden", "hello");
    let _unanswered = service.next();
    server.assert_serves();
    subscribe(&server, "news", service.member("tablet"));
    wait_until_stored(&server, "tablet");
    let ended = server.stop();
    ended.assert_code(0);
    assert!(
        ended
            .stderr
            .concat()
            .contains("1 push notification is lost")
    );
}

fn a_service_that_hangs_leaves_time_for_others(binary: &Binary) {
    let (hanging, working, dir) = (Service::new(), Service::new(), TempDir::new());
    let both = [&hanging, &working]
        .map(|it| &*it.0.certificate.pem)
        .concat();
    let launch = hanging
        .launch(binary)
        .env("SSL_CERT_FILE", &dir.file("both.pem", both));
    let server = launch.args(&["--push-service", &working.0.host()]).start();
    for (channel, service) in [("a", &hanging), ("b", &hanging), ("c", &working)] {
        subscribe(&server, channel, service.member(channel));
        say(&server, channel, "hello");
    }
    let _unanswered = hanging.next();
    working.accept("c");
    server.wait_for_warning(&["no response", "tries again"]);
    assert!(!hanging.is_called(false));
}

/// N1.3
fn only_allowed_and_trusted_services_are_called(binary: &Binary) {
    let (service, unlisted, untrusted) = (Service::new(), Service::new(), Service::new());
    let launch = service.launch(binary);
    let server = launch
        .args(&["--push-service", &untrusted.0.host()])
        .start();
    subscribe(&server, "garden", unlisted.member("phone"));
    let named = [&*unlisted.host(), "--push-service adds one"];
    server.log().wait_for_all(&named);
    subscribe(&server, "garden", untrusted.member("phone"));
    say(&server, "garden", "hello");
    assert!(untrusted.is_called(true));
    assert!(black_box::read_head(&mut untrusted.0.accept()).is_err());
    server.wait_for_warning(&[&untrusted.0.host(), "certificate", "tries again"]);
    assert!(!unlisted.is_called(false));
    wait_for_metric(&server, "mles_push_subscriptions 1");
}

/// N3.2
fn a_subscription_ends_with_its_key(binary: &Binary) {
    let (service, dir) = (Service::new(), TempDir::new());
    let line = |who: &str, rights: &str| format!("{who} {who}-0123456789abcdef {rights} *\n");
    let kept = line("bob", "read+write") + &line("zoe", "read") + &line("sensor", "write");
    let keys = dir.file("keys", kept.clone() + &line("guest", "read"));
    let launch = || service.launch(binary).args(&["--keys", &keys]);
    let enter = |server: &Server, who: &str, push: Value| {
        join(
            server,
            (who, &format!("{who}-0123456789abcdef")),
            "garden",
            push,
        )
    };
    let server = launch().start();
    for who in ["guest", "sensor", "zoe"] {
        enter(&server, who, service.member(who)).leave();
    }
    wait_for_metric(&server, "mles_push_subscriptions 2");
    let home = server.home().clone();
    server.stop().assert_code(0);

    let server = launch().home(&home).start();
    dir.replace("keys", &kept);
    wait_for_metric(&server, "mles_push_subscriptions 1");
    enter(&server, "bob", Value::Null).send_and_settle("hello");
    service.accept("zoe");
    server.wait_for_warning(&["1 push subscription dormant", "key"]);
    let stored = file(&server, "push.json");
    server.stop().assert_code(0);
    assert!(!fs::read_to_string(stored).unwrap().contains("0123456789"));

    dir.replace("keys", kept + &line("guest", "read"));
    let server = launch().home(&home).start();
    server.log().wait_for("1 push subscription resumed");
    enter(&server, "bob", Value::Null).send_and_settle("again");
    service.accept("guest");
    service.accept("zoe");
}

/// N1.5
fn files_that_are_damaged_or_in_use(binary: &Binary) {
    let service = Service::new();
    let first = service.launch(binary).start();
    let home = first.home().clone();
    let without_push = |warning: &[&str]| {
        let server = service.launch(binary).home(&home).start();
        server.wait_for_warning(warning);
        assert_eq!(status_of_key(&server), 404);
        subscribe(&server, "garden", service.member("tablet"));
        server.stop().assert_code(0);
    };
    subscribe(&first, "garden", service.member("phone"));
    without_push(&["another server uses", "XDG_DATA_HOME"]);
    let paths = ["push.key", "push.json"].map(|name| file(&first, name));
    first.stop().assert_code(0);

    for path in &paths {
        let whole = fs::read(path).unwrap();
        fs::write(path, &whole[..100]).unwrap();
        without_push(&[path.to_str().unwrap(), "is damaged"]);
        let check = Launch::new(binary).home(&home).line("--check-config").run();
        let warning = format!("warning: notifications are off: '{}' is", path.display());
        assert!(
            check.stderr.concat().contains(&warning),
            "{:?}",
            check.stderr
        );
        assert_eq!(fs::read(path).unwrap(), whole[..100]);
        fs::write(path, whole).unwrap();
    }
    fs::remove_file(&paths[0]).unwrap();
    let server = service.launch(binary).home(&home).start();
    server.wait_for_warning(&["The key for notifications was lost", "push.key"]);
    wait_for_metric(&server, "mles_push_subscriptions 1");

    let server = Launch::new(binary)
        .without("HOME")
        .without("XDG_DATA_HOME")
        .start();
    assert_eq!(status_of_key(&server), 404);
}

fn a_rolling_update_keeps_push_and_the_control_socket(binary: &Binary) {
    let (service, volume) = (Service::new(), black_box::TempDir::new());
    let socket = volume.path().join("control").display().to_string();
    let launch = || {
        service
            .launch(binary)
            .line(&format!("--keep 1y --control {socket}"))
    };
    let old = launch().start();
    let new = launch().home(old.home()).start_waiting();
    subscribe(&old, "garden", service.member("phone"));
    old.stop().assert_code(0);
    subscribe(&new, "shed", service.member("tablet"));
    black_box::Tool::start(binary, &["who", "--control", &socket], &[])
        .wait()
        .assert_code(0);
    say(&new, "garden", "hello");
    service.accept("phone");
    say(&new, "shed", "hello");
    service.accept("tablet");
}

fn a_file_that_cannot_be_written(binary: &Binary) {
    let service = Service::new();
    let server = service.launch(binary).start();
    fs::create_dir(file(&server, "push.json")).unwrap();
    subscribe(&server, "garden", service.member("phone"));
    server.wait_for_warning(&["can't write", "push.json"]);
    wait_for_metric(&server, "mles_push_file_outdated 1");
    say(&server, "garden", "hello");
    service.accept("phone");
    fs::remove_dir(file(&server, "push.json")).unwrap();
    server.log().wait_for("is up to date again");
    wait_until_stored(&server, "phone");
    assert_eq!(server.log().count(" WARN "), 1);
}

/// N1.5
fn the_key_is_there_beside_a_site(binary: &Binary) {
    let site = TempDir::new();
    site.file("index.html", "a site");
    let server = Server::start(binary, &format!("--wwwroot {}", site.path().display()));
    let key = black_box::exchange(&mut server.tls(), "localhost", "GET /mles/push-key");
    assert_eq!((key.status, key.body.len()), (200, 87));
}

/// N4.1
fn a_restarted_server_notifies_of_messages_at_its_peer(pair: &Pair) {
    let (service, upper) = (Service::new(), super::peering::upper(&pair.0));
    let launch = || service.launch(&pair.1).below(&[&upper]);
    let lower = launch().start();
    subscribe(&lower, "garden", service.member("phone"));
    let home = lower.home().clone();
    lower.stop().assert_code(0);
    say(&upper, "garden", "old");

    let lower = launch().home(&home).start();
    super::peering::linked(&lower, &upper);
    let recovered = || lower.number("link_recovered");
    wait_until("the history, without a member", recovered, |count| {
        *count >= 2
    });
    say(&upper, "garden", "new");
    let content = json!({"channel": "garden", "uid": "bob", "text": "new", "count": 1});
    assert_eq!(service.accept("phone"), content);
}
