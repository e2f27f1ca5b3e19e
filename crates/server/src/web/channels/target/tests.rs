//! Paths, names and heads, as people write them and at random.

use data_encoding::BASE64;
use mles_connection::http::parse_head;
use percent_encoding::{NON_ALPHANUMERIC, percent_encode};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};

use super::*;
use crate::web::message::Body;

fn with_head<T>(query: &str, lines: &[u8], check: impl FnOnce(&Head<'_>) -> T) -> Option<T> {
    let start = format!("POST /mles/c?{query} HTTP/1.1\r\nHost: h\r\n");
    let bytes = [start.as_bytes(), lines, b"\r\n"].concat();
    Some(check(&parse_head(&bytes).ok()??.0))
}

fn caller_of(query: &str, lines: &str) -> Result<Caller, u16> {
    let found = with_head(query, lines.as_bytes(), |head| caller(head, "c".into()));
    found.unwrap().map_err(|response| response.status)
}

fn encoded(bytes: &[u8]) -> String {
    percent_encode(bytes, NON_ALPHANUMERIC).to_string()
}

fn target_of(channel: &str, is_messages: bool) -> Target {
    let resource = match is_messages {
        true => Resource::Messages,
        false => Resource::Channel,
    };
    let channel = channel.into();
    Target { channel, resource }
}

/// Q1.1
#[test]
fn paths() {
    for (path, expected) in [
        ("/backups", Ok(("backups", false))),
        ("/photos/", Ok(("photos", false))),
        ("/a%2Fb/messages", Ok(("a/b", true))),
        ("/messages", Ok(("messages", false))),
        ("/messages/messages/", Ok(("messages", true))),
        ("/c++", Ok(("c++", false))),
        ("/100%2525", Ok(("100%25", false))),
        ("/K\u{fc}che", Ok(("K\u{fc}che", false))),
        ("/Ku%CC%88che%20", Ok(("K\u{fc}che", false))),
        ("/", Err(404)),
        ("//messages", Err(404)),
        ("/%20", Err(404)),
        ("/photos/cat.jpg", Err(404)),
        ("/a/messages/b", Err(404)),
        ("/100%", Err(400)),
        ("/%zz", Err(400)),
        ("/K%FCche", Err(400)),
        ("/a%00", Err(400)),
    ] {
        let target = Target::parse(path).map_err(|response| response.status);
        let expected = expected.map(|(channel, is_messages)| target_of(channel, is_messages));
        assert_eq!(target, expected, "{path}");
    }
}

/// Q2.1, Q2.3
#[test]
fn keys_and_names() {
    // The example of RFC 7617.
    let basic = "Authorization: Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==\r\n";
    let behind_login = format!("{basic}Mles-Authorization: Bearer k\r\n");
    for (query, lines, key, name, user) in [
        ("", "", "", "", ""),
        ("key=a+b%2B=&key=other", basic, "a+b+=", "", "Aladdin"),
        ("", &behind_login, "k", "", ""),
        ("key=q", &behind_login, "q", "", ""),
        ("key=", basic, "open sesame", "", "Aladdin"),
        (
            "keys=x&name=Front+Door%2B",
            "authorization: bEARER  k 1\r\n",
            "k 1",
            "Front Door+",
            "",
        ),
        ("", "Authorization: Basic Oms6Mg\r\n", "k:2", "", ""),
        ("", "Authorization: Digest username=\"a\"\r\n", "", "", ""),
    ] {
        let caller = caller_of(query, lines).unwrap();
        let names = [caller.name, caller.user].map(Option::unwrap_or_default);
        assert_eq!(
            (caller.key, names),
            (Key::new(key.as_bytes()), [name.into(), user.into()]),
            "{query} {lines}"
        );
    }
    for name in ["", "a:+b", "a%0Ab", "%FF", &"a".repeat(65)] {
        assert_eq!(caller_of(&format!("name={name}"), ""), Err(400), "{name}");
    }
}

/// Q5.1
#[test]
fn selections() {
    let id = |number| EntryId {
        server: 0x4f1c_09ab_77e2,
        number,
    };
    for (query, expected) in [
        ("", Some((None, vec![], false))),
        ("follow&last=0", Some((Some(0), vec![], true))),
        ("follow=1&since=", Some((None, vec![], true))),
        ("follow=False&followers", Some((None, vec![], false))),
        (
            "since=4f1c09ab77e2.1,4f1c09ab77e2.2%204f1c09ab77e2.3",
            Some((None, vec![id(1), id(2), id(3)], false)),
        ),
        ("last=-1", None),
        ("last", None),
        ("since=10", None),
    ] {
        let selection = with_head(query, b"", |head| Selection::parse(head).ok()).unwrap();
        let expected = expected.map(|(last, since, follows)| Selection {
            start: None,
            stubs: None,
            last,
            since,
            follows,
        });
        assert_eq!(selection, expected, "{query}");
    }
}

/// A refusal is one of the fixed sentences, so it has nothing of the client (X1.2).
fn is_fixed(response: &Response) -> bool {
    let sentences = [NO_CHANNEL, SECOND_PART, BAD_CHANNEL, BAD_NAME, TOO_LONG];
    matches!(&response.body, Body::Bytes(body) if sentences.iter().any(|it| *body == format!("{it}\n")))
}

proptest! {
    #![proptest_config(Config { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

    #[test]
    fn an_encoded_name_is_its_channel(name in "[a-z][ -~\u{e4}\u{4e2d}\u{1f44d}\n]{0,20}[!-~]", end in "(/messages)?/?") {
        let target = Target::parse(&format!("/{}{end}", encoded(name.as_bytes())));
        prop_assert_eq!(target.ok(), Some(target_of(&name, end.len() > 1)));
    }

    #[test]
    fn any_key_arrives_in_query_and_basic(key in vec(any::<u8>(), 1..40)) {
        let basic = BASE64.encode(&[b"x:", &key[..]].concat());
        for (query, lines) in [(format!("key={}", encoded(&key)), String::new()), (String::new(), format!("Authorization: Basic {basic}\r\n"))] {
            prop_assert_eq!(caller_of(&query, &lines).unwrap().key, Key::new(&key));
        }
    }

    /// Q1.1: whatever is accepted, a session could have joined with the same names.
    #[test]
    fn accepted_names_fit_a_header(
        path in "(/|%[0-9a-fA-F]{0,2}|%0[01]|%22|%C3%A4|messages|[a.+ \u{e4}]){0,6}",
        times in prop_oneof![3 => Just(1_usize), 1 => 500..4200_usize],
        query in "(&|=|name=|key=|%[0-9a-f]{0,2}|%01|[a:+]){0,8}",
        authorization in "(Basic |Bearer )?[ -~]{0,12}",
    ) {
        let lines = format!("Authorization: {authorization}\r\n");
        let found = Target::parse(&format!("/{}", path.repeat(times))).and_then(|target| {
            with_head(&query, lines.as_bytes(), |head| caller(head, target.channel)).unwrap()
        });
        match found {
            Ok(caller) => {
                let uid = caller.name.or(caller.user).unwrap_or("http".into());
                let header = header::parse(&header::announcement(&uid, &caller.channel));
                prop_assert_eq!(header.map(|it| (it.uid, it.channel)), Ok((uid, caller.channel)));
            }
            Err(response) => prop_assert!(matches!(response.status, 400 | 404) && is_fixed(&response)),
        }
    }
}
