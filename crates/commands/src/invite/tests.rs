//! The options of `mles invite`.

use super::*;

#[test]
fn last_days() {
    let now: Timestamp = "2027-02-26T23:59:59Z".parse().unwrap();
    let last_day = |text| {
        let end = end(text, now);
        end.map(|end| keys::last_day(end).to_string())
    };
    for (text, day) in [
        ("0d", "2027-02-26"),
        ("7d", "2027-03-05"),
        ("7D", "2027-03-05"),
        ("7 days", "2027-03-05"),
        ("24h", "2027-02-27"),
        ("6 Months", "2027-08-26"),
        ("1y", "2028-02-26"),
        ("2w", "2027-03-12"),
        ("2027-02-26", "2027-02-26"),
    ] {
        assert_eq!(last_day(text).as_deref(), Ok(day), "{text}");
    }
    for text in [
        "2027-02-25",
        "2027-02-30",
        "7",
        "-1d",
        "1/2/27",
        "2027-3-1",
        "friday",
        "1m",
        "9000y",
        "99999999999d",
    ] {
        assert!(last_day(text).is_err(), "{text}");
    }
}

#[test]
fn the_address_comes_from_the_settings() {
    let page = |options: &str| {
        let args = ["mles"].into_iter().chain(options.split_whitespace());
        let config = Settings::load(args.map(Into::into), &|_| None);
        crate::shared::links::page_of(&config.unwrap())
    };
    for (options, expected) in [
        ("", "https://localhost:8077/mles/"),
        (
            "--domains example.org --cache c",
            "https://example.org/mles/",
        ),
        (
            "--tls-self-signed 192.168.1.20 --port 9",
            "https://192.168.1.20:9/mles/",
        ),
    ] {
        assert_eq!(page(options).as_deref(), Ok(expected));
    }
    for options in [
        "--listen-plain 127.0.0.1:8080",
        "--port 0",
        "--tls-cert a --tls-key b",
    ] {
        assert!(
            page(options).unwrap_err().contains("add --url"),
            "{options}"
        );
    }
    assert_eq!(page_at("example.org").unwrap(), "https://example.org/mles/");
    assert_eq!(page_at("wss://h:1/chat/#x").unwrap(), "https://h:1/chat/");
    assert_eq!(page_at("https://h/mles").unwrap(), "https://h/mles/");
    assert_eq!(page_at("h/chat.html").unwrap(), "https://h/chat.html");
}

#[test]
fn a_link_omits_only_names_that_look_random() {
    for (channel, is_omitted) in [
        ("home-server-monitoring", false),
        ("Home_Server_Monitoring", false),
        ("eXpk4SRHMC3MpZezSP3R2A", true),
        ("_0me-server-monitoring", true),
    ] {
        assert_eq!(is_omitted_from_links(channel), is_omitted, "{channel}");
    }
}

#[test]
fn moderate_and_from() {
    // 2027-02-01T00:00:00Z, by `date -ud 2027-02-01 +%s`.
    let february = 1_801_440_000_000_000_u64;
    let now = "2027-02-01T00:00:00.5Z".parse().unwrap();
    let rule = |options: &str| {
        let line = format!("bob -c a {options}");
        let given: Invite = arguments::parse(line.split(' ').map(Into::into)).unwrap();
        given.rule(now).map(|rule| (rule.may_moderate, rule.from))
    };
    assert_eq!(rule("--read"), Ok((false, None)));
    assert_eq!(rule("--moderate --read"), Ok((true, None)));
    assert_eq!(rule("--from now"), Ok((false, Some(february + 500_000))));
    assert_eq!(
        rule("--from 2027-02-01 --until 2027-02-01"),
        Ok((false, Some(february)))
    );
    for (options, expected) in [
        ("--moderate --write", "--moderate needs a key that may read"),
        ("--from now --write", "--from needs a key that may read"),
        ("--until 30min", "--until: give a date"),
        ("--from 7d", "--from: give now"),
        ("--from 2027-02-02 --until 2027-02-01", "--from is after"),
    ] {
        assert!(
            rule(options).unwrap_err().starts_with(expected),
            "{options}"
        );
    }
}

#[test]
fn the_label_is_the_name_unless_names_are_free() {
    let name = |line: &str| {
        let given: Invite = arguments::parse(line.split(' ').map(Into::into)).ok()?;
        Some(given.rule(Timestamp::now()).unwrap().name)
    };
    for options in ["-c a", "-c a --read", "-c a --write"] {
        assert_eq!(name(&format!("bob {options}")), Some(Some("bob".into())));
        assert_eq!(name(&format!("bob {options} --free-names")), Some(None));
    }
    assert_eq!(name("bob -c a --name Rob"), Some(Some("Rob".into())));
    for options in ["-c a --name Rob", "--replace", "--show"] {
        assert_eq!(name(&format!("bob {options} --free-names")), None);
    }
}

#[test]
fn channel_names() {
    let load = |options: &str| {
        let line = format!("mles invite bob --keys k --url h {options}");
        let invitation = super::load(crate::table::arguments_of(&line), &|_| None);
        invitation.map(|command| command.invitation.line.0)
    };
    for name in [
        "-FeDzAAAAAAAAAAAAAAAAA",
        "-ceDzAAAAAAAAAAAAAAAAA",
        "--eDzAAAAAAAAAAAAAAAAA",
        "-x",
    ] {
        for option in ["-c", "--channel"] {
            let rule = load(&format!("{option} {name} --read")).unwrap();
            assert_eq!(rule.channels, [Channels::One(name.into())]);
            assert_eq!(rule.rights, Rights::Read);
        }
    }
    // A missing value must not turn the next option into a name.
    for options in ["-c --read", "-c -u Bob", "-c --until=7d"] {
        assert_eq!(load(options).unwrap_err().code, 2, "{options}");
    }
    let rule = load("-c '*' -c book%20club,a%2A --name 'Bob'").unwrap();
    let [club, star] = ["book club", "a*"].map(|name| Channels::One(name.into()));
    assert_eq!(rule.channels, [Channels::Prefix("".into()), club, star]);
    assert_eq!(rule.name.as_deref(), Some("Bob"));
}
