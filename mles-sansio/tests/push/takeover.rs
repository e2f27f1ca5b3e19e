//! Joins during a rolling update (spec: N1.5).

use super::*;

fn successor_of(old: &Host) -> Host {
    let mut world = World::new(Config::default());
    world.now = old.world.now;
    world.advance(SECOND);
    Host::waiting(world)
}

fn off(device: &str) -> Value {
    json!({"endpoint": endpoint(device), "for": "none"})
}

#[test]
fn the_last_choice_of_each_device_applies_after_the_takeover() {
    let mut old = Host::new();
    old.subscribe("alice", "", "phone");
    old.subscribe("carol", "", "muted");
    let mut new = successor_of(&old);
    new.subscribe("carol", "", "muted");
    new.join("carol", "room", "", &off("muted"));
    new.subscribe("dave", "", "added");
    new.join("erin", "room", "", &off("returned"));
    old.wait(MINUTE);
    old.subscribe("erin", "", "returned");
    let mut leaves_room = off("phone");
    leaves_room["left"] = "08635ada1be86447".into(); // Python computed the hash.
    new.join("alice", "hall", "", &leaves_room);
    assert_eq!(new.subscriptions(), NOTHING);

    new.enable(old.file);
    assert_eq!(new.subscriptions(), ["added room", "returned room"]);
}

#[test]
fn a_device_that_has_joined_during_the_wait_is_present() {
    let mut old = Host::new();
    old.subscribe("alice", "", "phone");
    let mut new = successor_of(&old);
    let conn = new.join("alice", "room", "", &member("phone"));
    new.enable(old.file);
    new.input(Input::CancelTakeover);
    new.say("bob", "", "seen");
    new.event(close_frame(conn));
    new.say("bob", "", "unseen");
    assert_eq!(new.take(), ["phone room bob: unseen (1)"]);
}

#[test]
fn a_cancelled_takeover_keeps_no_request() {
    let mut new = successor_of(&Host::new());
    new.subscribe("alice", "", "phone");
    new.input(Input::CancelTakeover);
    new.subscribe("alice", "", "laptop");
    new.enable(Vec::new());
    assert_eq!(new.subscriptions(), NOTHING);
}
