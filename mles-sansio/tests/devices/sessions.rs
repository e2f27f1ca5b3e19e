//! Sessions that share a uid, and reports (spec: Y1, Y2).

use std::time::Duration;

use mles_sansio::access::Rules;
use mles_sansio::client::{Client, ClientConfig, ClientInput, ClientOutput, Device};
use mles_sansio::{Config, ConnId, Now, Seed};
use serde_json::{Value, json};

use super::{Server, room};
use crate::common::{close_frame, heard, open_peering, pong, text};
use crate::links::harness::A;

const BOB: (&str, &str, &str) = ("Bob", "room", "bob");
const KIM: (&str, &str, &str) = ("Kim", "room", "guest");
const PERSON: &str = "0123456789abcdef";
const PROBE: Duration = Duration::from_secs(5);

fn server() -> Server {
    Server::new(
        Config::default(),
        Rules::new(vec![room("bob"), room("guest")]),
    )
}

fn device(id: &str) -> Value {
    json!({"device": id, "person": PERSON})
}

/// Y1.1, Y1.2
#[test]
fn only_devices_of_one_person_coexist() {
    let with = |mut fields: Value, name: &str, value: Value| {
        fields[name] = value;
        fields
    };
    let long = "x".repeat(65);
    for (who, second, expected) in [
        (KIM, device("b"), true),
        (KIM, device(&long[1..]), true),
        (KIM, device("a"), false),
        (KIM, device(""), false),
        (KIM, device(&long), false),
        (KIM, json!({"device": "b"}), false),
        (KIM, json!({"person": PERSON}), false),
        (
            KIM,
            with(device("b"), "person", json!("fedcba9876543210")),
            false,
        ),
        (KIM, with(device("b"), "entries", json!("first")), false),
        (KIM, with(device("b"), "entries", json!("second")), true),
        (BOB, json!({"device": "b"}), true),
        (BOB, json!({"device": 2}), false),
        (BOB, json!({}), false),
    ] {
        let mut server = server();
        let first = server.join(who, with(device("a"), "entries", json!("first")));
        let conn = server.join(who, second.clone());
        assert_eq!(server.is_member(conn), expected, "{second}");
        server.step(pong(first));
        assert_eq!(
            server.close_code(conn),
            (!expected).then_some(4002),
            "{second}"
        );
    }
}

/// Y1.3
#[test]
fn a_newcomer_replaces_devices_only_if_all_are_dead() {
    for is_one_alive in [false, true] {
        let mut server = server();
        let devices = ["a", "b"].map(|id| server.join(BOB, device(id)));
        let plain = server.join(BOB, json!({}));
        assert_eq!(server.pinged, devices);
        // J1.7 holds for each incumbent.
        let rival = server.join(BOB, device("b"));
        assert_eq!(server.close_code(rival), Some(4002));
        if is_one_alive {
            server.step(heard(devices[1]));
        }
        server.wait(PROBE);
        assert_eq!(server.is_member(plain), !is_one_alive);
        assert_eq!(devices.map(|it| server.is_member(it)), [is_one_alive; 2]);
    }
}

/// Y1.3
#[test]
fn an_incumbent_that_has_left_does_not_count_as_alive() {
    let mut server = server();
    let [leaving, _dead] = ["a", "b"].map(|id| server.join(BOB, device(id)));
    let plain = server.join(BOB, json!({}));
    server.step(text(leaving, "bye"));
    server.step(close_frame(leaving));
    assert!(!server.is_member(plain));
    server.wait(PROBE);
    assert!(server.is_member(plain));
}

/// Y1.4
#[test]
fn a_new_device_turns_a_waiting_stranger_away() {
    let mut server = server();
    let [_phone, _tablet] = ["a", "b"].map(|id| server.join(KIM, device(id)));
    let stranger = server.join(KIM, json!({"device": "x"}));
    server.join(KIM, device("c"));
    assert_eq!(server.close_code(stranger), Some(4002));
    // A device that reconnects keeps waiting for its own earlier session.
    let phone_again = server.join(KIM, device("a"));
    server.join(KIM, device("d"));
    server.wait(PROBE);
    assert!(server.is_member(phone_again));
}

/// Y1.5
#[test]
fn a_tenth_device_replaces_the_longest_silent_one() {
    let mut server = server();
    let nine = Vec::from_iter((0..9).map(|id| server.join(BOB, device(&id.to_string()))));
    server.wait(Duration::from_secs(1));
    for conn in nine.iter().filter(|it| **it != nine[4]) {
        server.step(heard(*conn));
    }
    let tenth = server.join(BOB, device("9"));
    assert_eq!(server.pinged, [nine[4]]);
    server.wait(PROBE);
    assert!(server.is_member(tenth));
    assert_eq!(server.groups.len(), 9);
}

/// Y1.6, Y1.7
#[test]
fn devices_are_separate_members_even_while_they_wait_for_history() {
    for has_upstream in [false, true] {
        let mut server = Server::new(open_peering(), Rules::new(vec![room("guest")]));
        if has_upstream {
            server.world.link_above(1000, A, &[]);
        }
        let laptop = server.join(KIM, device("a"));
        let phone = server.join(
            KIM,
            json!({"device": "b", "person": PERSON, "entries": "t", "sent": 0}),
        );
        assert_eq!(server.is_member(laptop), !has_upstream);
        server.step(text(laptop, "from the laptop"));
        server.step(text(phone, "from the phone"));
        server.wait(PROBE);
        let counts = |conn| {
            [
                "from the laptop",
                "from the phone",
                r#""accepted":1"#,
                PERSON,
            ]
            .map(|it| server.count(conn, it))
        };
        assert_eq!(
            (counts(laptop), counts(phone)),
            ([0, 1, 0, 0], [1, 0, 1, 0])
        );
    }
}

/// Y2.1, Y2.3
#[test]
fn a_report_learns_owners_and_gets_no_messages() {
    let mut server = server();
    let bob = server.join(BOB, json!({}));
    let mut ask = |uids: Value| {
        server.join(
            KIM,
            json!({"watch": 0, "entries": "t", "sent": 0, "owners": uids}),
        )
    };
    let report = ask(json!(["Bob-2", "Kim", "Bob", "Bob-2"]));
    let ignored = [ask(json!(vec!["Bob"; 51])), ask(json!(["Bob", 1]))];
    server.step(text(bob, "hello"));
    assert_eq!(
        server.count(report, r#""owners":{"Bob-2":"Bob","Bob":"Bob"}}"#),
        1
    );
    assert_eq!(server.count(report, "hello"), 0);
    assert_eq!(ignored.map(|it| server.count(it, "owners")), [0, 0]);
}

/// Y1.1, Y1.7
#[test]
fn the_client_sends_its_device() {
    assert_eq!(
        (Device::new("", None), Device::new("a", Some("short"))),
        (None, None)
    );
    let device = Device::new("a\"b", Some(PERSON)).unwrap();
    assert!(!format!("{device:?}").contains(PERSON));
    let config = ClientConfig {
        device: Some(device),
        ..ClientConfig::new("Kim", "room")
    };
    let mut client = Client::new(config, &Seed([1; 32])).unwrap();
    let opened = ClientInput::Opened {
        conn: ConnId(0),
        features: None,
    };
    let mut outputs = Vec::new();
    for input in [ClientInput::Timeout, opened] {
        outputs.extend(client.step(Now::default(), input));
    }
    let expected = json!({"uid": "Kim", "channel": "room", "device": "a\"b", "person": PERSON});
    let is_header = |it: &ClientOutput| matches!(it, ClientOutput::Send { frame, .. } if serde_json::from_slice::<Value>(&frame.payload).unwrap() == expected);
    assert!(outputs.iter().any(is_header), "{outputs:?}");
}
