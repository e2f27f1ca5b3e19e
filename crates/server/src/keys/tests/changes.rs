//! Granting, replacing and revoking, and what a file with an error changes.

use super::*;
use crate::keys::edit::KeyText;
use crate::keys::grant::{Grant, Granted};

const PRIVATE: &str = "_0AAAAAAAAAAAAAAAAAAAA";

fn key_text(text: &str) -> KeyText<'_> {
    KeyText::new(text.as_bytes(), None).unwrap()
}

fn for_bob(channel: &str) -> Grant {
    Grant {
        labels: vec!["bob".into()],
        line: None,
        from: None,
        may_list: false,
        channels: vec![patterns::parse(channel).unwrap()],
        after: None,
    }
}

fn outcome(result: Result<Granted, String>) -> String {
    result.map_or_else(
        |why| why,
        |granted| String::from_utf8(granted.content).unwrap(),
    )
}

fn allows(rules: &Rules, key: &str, uid: &str, channel: &str) -> bool {
    rules
        .decide(Key::new(key.as_bytes()).as_ref(), uid, channel, FEBRUARY)
        .is_ok()
}

/// The rules of a server that has read each text in turn.
fn after_reloads(texts: &[&str]) -> Rules {
    let dir = TestDir::new();
    let file = NamedFile::new("--keys", dir.file("keys", texts[0]));
    let (mut watch, _) = KeysWatch::new(&file, None, None).unwrap();
    watch.allow_private_channels(1);
    for text in &texts[1..] {
        fs::write(&file.path, text).unwrap();
        watch.check(true);
    }
    Rules::clone(&watch.rules)
}

#[test]
fn a_grant_changes_only_the_channels_of_valid_keys() {
    for (before, after) in [
        (
            "\u{feff}bob\tk\tread\ta, b  name=a # a\r\n",
            "bob\tk\tread\ta,b,x  name=a # a",
        ),
        ("bob k read *", "bob k read *,x"),
        ("bob k read a\nbob k read x", "bob k read a\nbob k read x"),
        (
            "bob j read a 2020-01-01\nbob - read a\nbob k read a",
            "bob j read a 2020-01-01\nbob - read a\nbob k read a,x",
        ),
    ] {
        assert_eq!(
            outcome(key_text(before).grant(&for_bob("x"), FEBRUARY)),
            format!("{after}\n")
        );
    }
    let unclear = key_text("bob k read a\nbob k write b").grant(&for_bob("x"), FEBRUARY);
    assert!(outcome(unclear).ends_with("choose one with --line"));
}

#[test]
fn list_is_granted_only_for_the_given_channels() {
    let mut grant = for_bob("x*");
    grant.may_list = true;
    let granted = |before: &str, grant: &Grant| outcome(key_text(before).grant(grant, FEBRUARY));
    let words = |text: &str| Vec::from_iter(text.split_whitespace()).join(" ");

    let first = "bob k read a*,x* from=2020-01-01 name=Bob";
    let after = granted(first, &grant);
    assert_eq!(
        words(&after),
        format!("{first} bob k read+list x* from=2020-01-01 name=Bob")
    );
    assert_eq!(granted(&after, &grant), after);
    assert!(granted(&after, &for_bob("y")).starts_with("bob k read a*,x*,y "));
    assert_eq!(
        granted("bob k read+list a", &grant),
        "bob k read+list a,x*\n"
    );
    assert!(granted("bob k write a", &grant).contains("is write-only"));
}

#[test]
fn a_removal_reaches_every_line_of_the_key_or_says_why_not() {
    for (before, expected) in [
        (
            "bob k read a,x\ntv k read x",
            "bob k read a\ntv k read x  1969-12-31",
        ),
        ("bob k read x", "no channel left"),
        ("bob k read a", "no valid key of bob lists 'x'"),
        ("bob k read *", "the key allows '*'"),
        ("bob k read a,x\ntv k raed x", "line 2 belongs to bob"),
    ] {
        let found = outcome(key_text(before).take_away(&for_bob("x"), FEBRUARY));
        assert!(found.contains(expected), "{before}: {found}");
    }
    let open = key_text("bob k read a,x\nall - read x").take_away(&for_bob("x"), FEBRUARY);
    assert!(open.unwrap().remaining[0].ends_with("opens 'x' to anyone"));
}

#[test]
fn a_removed_private_channel_stays_restricted() {
    let before = format!("bob k read+write a,{PRIVATE}");
    let after = outcome(key_text(&before).take_away(&for_bob(PRIVATE), FEBRUARY));
    assert!(!allows(&after_reloads(&[&after]), "k", "Bob", PRIVATE));
}

#[test]
fn each_replaced_key_keeps_its_own_permissions_and_rate() {
    let before = "bob j read a\ntv j write b\nbob j read c 2020-01-01 rate=1/m\nbob k read d";
    let replaced = key_text(before)
        .replace("bob", None, None, FEBRUARY)
        .unwrap();
    let explain =
        |lines: &Vec<Rule>| Vec::from_iter(lines.iter().map(|rule| Line(rule.clone()).explain(0)));
    assert_eq!(
        Vec::from_iter(replaced.keys.iter().map(explain)),
        [
            vec![
                "bob: may only read on 'a'; send rate 1/m",
                "tv: may only write on 'b'; send rate 1/m"
            ],
            vec!["bob: may only read on 'd'"],
        ]
    );
    let list = KeyList::parse(&replaced.content, None).unwrap();
    assert!(list.lines[..4].iter().all(|(_, line)| line.0.is_expired(0)));
}

#[test]
fn a_label_becomes_a_name_only_if_nobody_has_it() {
    let rule = |line: &str| Line::parse(line).unwrap().unwrap().0;
    for (label, other, error) in [
        ("bob", "bobby k read a name=Bobby", None),
        ("bob", "bob - read a", None),
        ("bob", "bob k read a 1969-12-31", None),
        ("bob-10", "x k read a name=bob", None),
        ("bob", "Bob k read a", Some("has the label Bob")),
        ("bob", "bob k read a name=Rob", Some("--name Rob for")),
        ("bob", "x k read a name=Bob", Some("--name Bob for")),
        ("bob-2", "x k read a name=Bob", Some("has the name 'Bob'")),
        ("bob", "x k read a 1969-12-31 name=bob", Some("reserved")),
        ("HTTP", "x k read a", Some("add --name NAME")),
        ("wss://host", "x k read a", Some("add --name NAME")),
    ] {
        let rules = [rule(other), rule(&format!("{label} new read a"))];
        let found = crate::keys::labels::check_as_name(&rules[1], rules.iter(), FEBRUARY).err();
        let is_expected = match (&found, error) {
            (Some(found), Some(error)) => found.contains(error),
            (found, error) => found.as_deref() == error,
        };
        assert!(is_expected, "{label}, {other}: {found:?}");
    }
}

#[test]
fn a_new_key_does_not_end_with_a_short_old_key() {
    let before = String::from_iter(('a'..='z').map(|key| format!("bob {key} read a\n")));
    let replaced = key_text(&before).replace("bob", None, None, FEBRUARY);
    assert_eq!(KeyList::parse(&replaced.unwrap().content, None).err(), None);
}

#[test]
fn an_expired_key_is_replaced_only_with_a_new_date() {
    let expired = key_text("bob k read a 2020-01-01");
    assert!(expired.replace("bob", None, None, FEBRUARY).is_err());
    let end = Some(FEBRUARY + DAY_MICROS);
    assert_eq!(
        expired.replace("bob", None, end, FEBRUARY).unwrap().keys[0][0].end,
        end
    );
    let revoked = key_text("bob k read a 1969-12-31").replace("bob", None, None, FEBRUARY);
    assert!(revoked.unwrap().was_revoked);
}

#[test]
fn a_faulty_line_is_revoked_and_stays_so_when_it_is_fixed() {
    let valid = "bob k read a 2030-01-31 name=Bob";
    for (right, wrong) in [("read", "raed"), ("01-31", "02-31"), (" k ", " \"k\" ")] {
        let faulty = valid.replace(right, wrong);
        let revoked =
            String::from_utf8(key_text(&faulty).revoke("bob", None).unwrap().content).unwrap();
        let texts = [valid, &faulty, &revoked, &revoked.replace(wrong, right)];
        let works = [2, 3, 4].map(|count| allows(&after_reloads(&texts[..count]), "k", "Bob", "a"));
        assert_eq!(works, [true, false, false], "{faulty}");
    }
}

#[test]
fn a_typo_does_not_spare_a_deleted_line_with_the_same_label() {
    for (deleted, kept) in [
        ("bob k read a", "bob k read b"),
        ("bob - read a", "bob k read b"),
        ("all - read a", "all - read b"),
    ] {
        let rules = after_reloads(&[&format!("{deleted}\n{kept}"), &kept.replace("read", "raed")]);
        assert!(!allows(&rules, "k", "Bob", "a"), "{deleted}");
    }
}

fn files() -> impl Strategy<Value = String> {
    let line = "(b k1|e k2|e k3) (read|write|read\\+write|read\\+moderate) (a|a,b|a\\*|\\*|ab,b|_0A{20})\
        ( 2020-01-01| from=2026-01-01)?( name=Bob| name=Eve)?|all - read (a|b)";
    proptest::collection::vec(line, 1..5).prop_map(|lines| lines.join("\n"))
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: proptest::test_runner::RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::with_cases(1000)
    })]

    #[test]
    fn a_faulty_file_adds_no_access_and_keeps_no_deleted_access(old in files(), new in files()) {
        let narrowed = after_reloads(&[&old, &format!("{new}\ntypo")]);
        let [old, new] = [old, new].map(|text| after_reloads(&[&text]));
        for key in ["k1", "k2", "k3", ""].map(|key| Key::new(key.as_bytes())) {
            for uid in ["Bob", "Eve", "Carol"] {
                for channel in ["a", "ab", "b", "c", PRIVATE] {
                    let decide = |rules: &Rules| rules.decide(key.as_ref(), uid, channel, FEBRUARY).ok();
                    let Some(found) = decide(&narrowed) else { continue };
                    // New bindings and new restrictions of private channels wait for a valid file.
                    let new = Some(&new).filter(|_| uid == "Carol" && channel != PRIVATE);
                    for limit in [&old].into_iter().chain(new) {
                        let limit = decide(limit).expect("access was added or kept");
                        prop_assert!(limit.rights == found.rights || limit.rights == Rights::ReadWrite);
                        prop_assert!(limit.may_moderate || !found.may_moderate);
                        prop_assert!(limit.from <= found.from || !found.rights.may_read());
                    }
                }
            }
        }
    }
}
