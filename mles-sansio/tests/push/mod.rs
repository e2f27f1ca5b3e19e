//! Notifications (`spec/push.md`).

mod alerts;
mod lifetime;
mod limits;
mod random_runs;
mod seen;
mod servers;

use std::sync::Arc;
use std::time::Duration;

use mles_sansio::access::{Channels, Rights, Rule, Rules};
use mles_sansio::push::{Cause, Input, Output, Services, Stored, Subscription};
use mles_sansio::{Config, Event, Key, auth};
use serde_json::{Value, json};

use crate::common::{World, announcement, binary, close_frame, open, replayed, text, text_of};

const SERVER_ID: u64 = 7;

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);
const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// A node with push, and what a runtime keeps of its outputs.
struct Host {
    world: World,
    /// The active subscriptions.
    stored: Vec<Arc<Subscription>>,
    /// All subscriptions with their dates.
    file: Vec<Stored>,
    /// The outputs that an operator would see in the log, such as `phone room Ended(Gone)`.
    log: Vec<String>,
    /// Such as `phone room bob: hello (1)`.
    notified: Vec<String>,
    /// The outputs of the last step.
    last: Vec<Output>,
    conns: u64,
}

impl Host {
    fn new() -> Self {
        Self::restored(World::new(Config::default()), Vec::new())
    }

    fn restored(world: World, stored: Vec<Arc<Subscription>>) -> Self {
        Self::with_file(world, stored.into_iter().map(Into::into).collect())
    }

    fn with_file(world: World, file: Vec<Stored>) -> Self {
        let mut host = Self {
            world,
            stored: Vec::new(),
            file: file.clone(),
            log: Vec::new(),
            notified: Vec::new(),
            last: Vec::new(),
            conns: 100,
        };
        host.input(Input::Enable {
            services: Services::new(vec!["push.example".into()]),
            server_id: SERVER_ID,
            stored: file,
        });
        host
    }

    fn input(&mut self, input: impl Into<mles_sansio::Input>) {
        self.last = push_step(&mut self.world, input);
        for output in self.last.clone() {
            self.execute(&output);
        }
    }

    fn execute(&mut self, output: &Output) {
        let (stored, line) = match output {
            Output::Subscribed(it) | Output::Renewed(it) => (it.clone(), None),
            Output::Expiring(it) => (it.clone(), Some("Expiring".to_owned())),
            Output::Resumed(it) => (it.clone(), Some("Resumed".to_owned())),
            Output::Dormant(it, why) => (it.clone(), Some(format!("Dormant({why:?})"))),
            Output::Ended(it, why) => (it.clone().into(), Some(format!("Ended({why:?})"))),
            Output::Notify(it) => {
                let (to, latest) = (name(&it.subscription), &it.latest);
                let text = latest.text.as_deref().unwrap_or("[binary]");
                let line = format!("{to} {}: {text} ({})", latest.uid, it.count);
                return self.notified.push(line);
            }
            Output::UnknownService(_) => return self.notified.push("unknown service".into()),
            _ => panic!("unexpected: {output:?}"),
        };
        let it = &stored.subscription;
        let device = name(it);
        self.log.extend(line.map(|it| format!("{device} {it}")));
        self.stored
            .retain(|old| old.endpoint != it.endpoint || old.channel != it.channel);
        if !matches!(output, Output::Ended(..) | Output::Dormant(..)) {
            self.stored.push(it.clone());
        }
        self.file.retain(|it| name(&it.subscription) != device);
        if !matches!(output, Output::Ended(..)) {
            self.file.push(stored);
        }
    }

    fn event(&mut self, event: Event) {
        self.input(event);
    }

    fn set_rules(&mut self, rules: Vec<Rule>) {
        self.input(mles_sansio::Input::SetRules(Arc::new(Rules::new(rules))));
    }

    fn wait(&mut self, span: Duration) {
        let until = self.world.now.mono + span;
        while self.world.advance_to_timer(until) {
            self.event(Event::Timeout);
        }
    }

    /// Returns the connection. The key is empty for none.
    fn join(&mut self, uid: &str, channel: &str, key: &str, push: &Value) -> u64 {
        self.conns += 1;
        let hash = auth::hash(uid, channel, Key::new(key.as_bytes()).as_ref());
        let auth = format!("{hash:x}");
        let header = json!({"uid": uid, "channel": channel, "auth": auth, "push": push});
        self.event(open(self.conns));
        self.event(text(self.conns, &header.to_string()));
        self.event(replayed(self.conns));
        self.conns
    }

    /// Joins `room` with a device, and leaves.
    fn subscribe(&mut self, uid: &str, key: &str, device: &str) {
        let conn = self.join(uid, "room", key, &member(device));
        self.event(close_frame(conn));
    }

    /// Joins `room` without a device, sends a message, and leaves.
    fn say(&mut self, uid: &str, key: &str, message: &str) {
        let conn = self.join(uid, "room", key, &Value::Null);
        self.event(text(conn, message));
        self.event(close_frame(conn));
    }

    fn take(&mut self) -> Vec<String> {
        self.notified.sort();
        std::mem::take(&mut self.notified)
    }

    fn take_log(&mut self) -> Vec<String> {
        std::mem::take(&mut self.log)
    }

    /// Such as `phone room`.
    fn subscriptions(&self) -> Vec<String> {
        let mut names: Vec<_> = self.stored.iter().map(|it| name(it)).collect();
        names.sort();
        names
    }
}

/// Makes a step, and returns only the outputs that concern push.
fn push_step(world: &mut World, input: impl Into<mles_sansio::Input>) -> Vec<Output> {
    let of_push = |output| {
        let mles_sansio::Output::Push(output) = output else {
            return None;
        };
        Some(output)
    };
    world.step(input).into_iter().filter_map(of_push).collect()
}

fn endpoint(device: &str) -> String {
    format!("https://push.example/{device}")
}

fn name(it: &Subscription) -> String {
    format!("{} {}", it.endpoint.rsplit('/').next().unwrap(), it.channel)
}

/// The member `push` of a device.
fn member(device: &str) -> Value {
    let (p256dh, auth) = ("B".repeat(87), "A".repeat(22));
    json!({"endpoint": endpoint(device), "p256dh": p256dh, "auth": auth, "for": "all"})
}

fn rule(key: &str, rights: Rights) -> Rule {
    let channels = vec![Channels::Prefix("".into())];
    Rule::new(key.into(), Key::new(key.as_bytes()), rights, channels)
}

const NOTHING: [&str; 0] = [];

#[test]
fn a_phone_is_notified_at_once_and_then_each_minute() {
    // N1.1, N2.1, N2.2
    let mut host = Host::new();
    host.subscribe("alice", "", "phone");
    host.say("bob", "", "one");
    assert_eq!(host.take(), ["phone room bob: one (1)"]);
    host.say("bob", "", "two");
    host.say("carol", "", "three");
    host.say("alice-2", "", "her own");
    host.wait(MINUTE - SECOND);
    assert_eq!(host.take(), NOTHING);
    host.wait(SECOND);
    assert_eq!(host.take(), ["phone room carol: three (3)"]);
    host.wait(DAY);
    assert_eq!(host.take(), NOTHING);
    host.subscribe("alice", "", "phone");
    host.say("bob", "", "four");
    assert_eq!(host.take(), ["phone room bob: four (1)"]);
}

#[test]
fn a_follow_up_comes_within_an_hour_and_before_the_next_visit() {
    let mut host = Host::new();
    host.subscribe("alice", "", "phone");
    for (minutes, has_visited, expected) in [
        (0, false, false),
        (59, false, true),
        (60, false, false),
        (1, true, false),
    ] {
        host.wait(minutes * MINUTE);
        if has_visited {
            host.subscribe("alice", "", "phone");
        }
        let bob = host.join("bob", "room", "", &Value::Null);
        host.event(text(bob, "hello"));
        let outputs = &host.last[..];
        assert!(matches!(outputs, [Output::Notify(it)] if it.is_follow_up == expected));
        host.event(close_frame(bob));
    }
}

#[test]
fn a_silent_session_is_told_what_it_missed() {
    // N2.3: K1.2 ends the session after 96 s.
    let mut host = Host::new();
    let phone = host.join("alice", "room", "", &member("phone"));
    host.say("bob", "", "seen");
    host.event(crate::common::pong(phone));
    host.say("bob", "", "missed");
    host.wait(95 * SECOND);
    assert_eq!(host.take(), NOTHING);
    host.wait(SECOND);
    assert_eq!(host.take(), ["phone room bob: missed (1)"]);
}

#[test]
fn a_device_that_replaces_its_silent_session_is_not_notified() {
    // N2.3, J1.5
    let mut host = Host::new();
    host.join("alice", "room", "", &member("phone"));
    host.say("bob", "", "in the replay");
    host.join("alice", "room", "", &member("phone"));
    host.wait(DAY);
    assert_eq!(host.take(), NOTHING);
}

#[test]
fn a_notification_has_the_start_of_a_text() {
    // N2.4
    let mut host = Host::new();
    host.subscribe("alice", "", "phone");
    for (first, letter) in [("a", "b"), ("a", "🌻"), ("🌻", "🌻")] {
        host.say("bob", "", &format!("{first}{}", letter.repeat(1000)));
        let start = format!("bob: {first}{} (", letter.repeat(199));
        assert!(host.take()[0].contains(&start));
        host.wait(MINUTE);
    }
    let bob = host.join("bob", "room", "", &Value::Null);
    host.event(binary(bob, b"text"));
    assert_eq!(host.take(), ["phone room bob: [binary] (4)"]);
}

#[test]
fn a_member_of_another_form_is_ignored() {
    // N1.2
    let with = |name: &str, value: Value| {
        let mut member = member("phone");
        member[name] = value;
        member
    };
    for push in [
        json!(true),
        json!("all"),
        json!([member("phone")]),
        json!({}),
        with("for", json!("mentions")),
        with("for", Value::Null),
        with("endpoint", json!(1)),
        with("p256dh", json!("B".repeat(86))),
        with("p256dh", json!("+".repeat(87))),
        with("auth", json!("A".repeat(23))),
    ] {
        let mut host = Host::new();
        host.join("alice", "room", "", &push);
        assert_eq!(host.world.node.stats().sessions, 1, "{push}");
        assert_eq!(host.subscriptions(), NOTHING, "{push}");
    }
    let mut host = Host::new();
    host.join(
        "alice",
        "room",
        "",
        &with("auth", json!("A".repeat(22) + "==")),
    );
    assert_eq!(*host.stored[0].auth, "A".repeat(22));
}

#[test]
fn a_node_without_push_ignores_the_member() {
    let mut host = Host::new();
    host.world = World::new(Config::default());
    host.subscribe("alice", "", "phone");
    host.say("bob", "", "hello");
    assert_eq!((host.subscriptions(), host.take()), (vec![], vec![]));
}

#[test]
fn the_member_stays_secret() {
    // N1.4
    let mut host = Host::new();
    host.subscribe("alice", "", "phone");
    let history = host.world.kept("room");
    assert_eq!(text_of(&history[0].1), announcement("alice", "room"));
    let shown = format!("{:?} {:?}", host.stored, host.world.node);
    assert!(!shown.contains("/phone") && !shown.contains("AAAA"));
}

#[test]
fn only_known_services_are_allowed() {
    // N1.3
    let services = Services::new(vec!["push.example".into(), "localhost:8443".into()]);
    for endpoint in [
        "https://fcm.googleapis.com/fcm/send/a:b-c_d",
        "https://fcm.googleapis.com:443/wp/a",
        "https://jmt17.google.com/fcm/send/a",
        "https://updates.push.services.mozilla.com/wpush/v2/a",
        "https://web.push.apple.com/a",
        "https://wns2-par02p.notify.windows.com/w/?token=a%2b",
        "https://push.example/a",
        "https://localhost:8443/",
    ] {
        assert!(services.allows(endpoint), "{endpoint}");
    }
    for endpoint in [
        "",
        "http://web.push.apple.com/a",
        "https://web.push.apple.com",
        "https://web.push.apple.com:8443/a",
        "https://web.push.apple.com.other.example/a",
        "https://web.push.apple.com@other.example/a",
        "https://other.example#.push.apple.com/a",
        "https://other.example?.push.apple.com/a",
        "https://other.example\\.push.apple.com/a",
        "https://other.example/.push.apple.com/a",
        "https://webpush.apple.com/a",
        "https://.push.apple.com/a",
        "https://web.push.apple.com/a\r\nHost: other.example",
        "https://web.push.apple.com/a b",
        "https://script.google.com/a",
        "https://jmt+1.google.com/a",
        "https://storage.googleapis.com/a",
        "https://a.push.example/a",
        "https://push.example:8443/a",
        "https://localhost/a",
        "https://127.0.0.1:8443/a",
    ] {
        assert!(!services.allows(endpoint), "{endpoint}");
    }
    let mut host = Host::new();
    let mut push = member("phone");
    push["endpoint"] = json!("https://me:secret@other.example:8443?phone");
    host.world.open(1);
    let header = json!({"uid": "alice", "channel": "room", "push": push});
    host.event(text(1, &header.to_string()));
    let named = Output::UnknownService("other.example:8443".into());
    assert_eq!(host.last, [named]);
    assert_eq!(host.take(), ["unknown service"]);
    assert_eq!(host.subscriptions(), NOTHING);
}

fn enable(services: Services, stored: Vec<Arc<Subscription>>) -> Input {
    let stored = stored.into_iter().map(Into::into).collect();
    Input::Enable {
        services,
        server_id: 1,
        stored,
    }
}
