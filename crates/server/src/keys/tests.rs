use std::fs;

use proptest::prelude::*;

use super::*;
use crate::test_dir::TestDir;

/// Every later version has to read this file, and give it the same meaning.
const SAMPLE: &str = include_str!("sample.txt");

/// 2027-02-01T00:00:00Z, by `date -ud 2027-02-01 +%s`.
const FEBRUARY: u64 = 1_801_440_000_000_000;

fn explained(text: &str, unix: u64) -> Vec<String> {
    let list = KeyList::parse(text.as_bytes(), None).unwrap();
    let lines = list.lines.iter().map(|(_, line)| line.explain(unix));
    lines.collect()
}

#[test]
fn the_sample_means_what_it_says() {
    let expected = [
        "family: may read and write on all channels",
        "alice: may read and write on all channels, as 'Alice Miller'",
        "guest: may read and write on 'garden', 'book club', until the end of 2027-01-31 (UTC)",
        "wall-display: may only read on 'garden', 'news', 'café'",
        "thermometer: may only write on channels that begin with 'house.', as 'thermometer'",
        "public: everybody, without a key, may only read on 'news'",
    ];
    assert_eq!(explained(SAMPLE, FEBRUARY - 1), expected);
    assert!(explained(SAMPLE, FEBRUARY)[2].ends_with("(UTC): expired"));
}

#[test]
fn files_as_people_save_them() {
    let dir = TestDir::new();
    let lines = |bytes: Vec<u8>| {
        let file = NamedFile::new("--keys", dir.file("keys", bytes));
        KeyList::read(&file, None).unwrap().lines
    };
    let utf16 = format!("\u{feff}{SAMPLE}").replace('\n', "\r\n");
    let texts = [
        SAMPLE.replace('\n', "\r\n"),
        SAMPLE.replace('\n', "\r"),
        SAMPLE.replace("  ", "\t"),
        SAMPLE.replace("  ", "\u{a0}\u{200b} "),
        SAMPLE.replace('\n', " \u{200b}\n  "),
        SAMPLE.replace('é', "e\u{301}"),
        SAMPLE.replace(',', " , "),
        SAMPLE.replace("read", "Read").replace("name=", "Name= "),
        SAMPLE.replace("Alice Miller", "“Alice Miller”"),
        format!("\u{feff}{}", SAMPLE.trim_end()),
    ];
    let latin1_comment = [SAMPLE.as_bytes(), b"# f\xfcr Oma\n"].concat();
    let utf16 = utf16.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for saved in texts
        .map(String::into_bytes)
        .into_iter()
        .chain([utf16, latin1_comment])
    {
        let shown = String::from_utf8_lossy(&saved).into_owned();
        assert_eq!(lines(saved), lines(SAMPLE.into()), "{shown}");
    }
}

/// None of these may be taken for a line that allows more, and no mistake shows the key.
#[test]
fn mistakes_name_the_line_and_the_remedy() {
    let long = format!("guest SECRET{} read garden", "x".repeat(251));
    for (line, expected) in [
        ("SECRET", "four columns"),
        ("guest SECRET read", "four columns"),
        ("guest SECRET read ,", "four columns"),
        ("guest SECRET read name=x", "four columns"),
        ("guest SECRET read #garden", "four columns"),
        ("guest,SECRET,read,garden", "four columns"),
        (
            "aunt mary SECRET read garden",
            "who and key are one word each",
        ),
        ("guest read SECRET garden", "the third column"),
        ("guest SECRET rw garden", "read, write or read+write"),
        ("guest \"SECRET\" read garden", "in quotes"),
        ("guest SECRET read '*'", "in quotes"),
        ("guest SECRET… read garden", "from a manual"),
        ("guest – read garden", "write the hyphen"),
        (&long, "256 bytes"),
        ("guest SECRET read book club", "%20"),
        ("guest SECRET read ga*den", "%2A"),
        ("guest SECRET read 100%ff", "%25"),
        ("guest SECRET read garden, 2027-01-31", "without a comma"),
        ("guest SECRET read 2027-01-31", "among the channels"),
        ("guest SECRET read garden 31.1.2027", "the form 2027-01-31"),
        (
            "guest SECRET read garden until=2027-01-31",
            "the form 2027-01-31",
        ),
        ("guest SECRET read garden 2027-02-29", "not in the calendar"),
        (
            "guest SECRET read garden 2027-01-31 18:00",
            "only name= may follow the date",
        ),
        (
            "guest SECRET read garden name=Bob 2027-1-31",
            "a date in it",
        ),
        (
            "guest SECRET read garden name=Bob until=2027-01-31",
            "a date in it",
        ),
        (
            "guest SECRET read garden 2028-01-31 name=Bob 2027-01-31",
            "one last day",
        ),
        ("guest SECRET read garden,31.1.2027", "without a comma"),
        ("guest SECRET read garden,name=Bob", "without a comma"),
        ("guest SECRET read garden #news 2027-01-31", "%23"),
        ("guest KEY read garden", "from a manual"),
        (
            "p3vu7kq2fd5ysm6hxoa4rjwzbe guest read garden",
            "who comes first",
        ),
        (
            "a SECRET read a name=Ab p3vu7kq2fd5ysm6hxoa4rjwzbe read b",
            "a new line",
        ),
        ("guest SECRET read garden name=", "name= is empty"),
        ("guest SECRET read garden name = Bob", "name= may follow"),
        ("guest - read garden name=Bob", "give it a key"),
        ("guest SECRET read garden\0\0", "after a crash"),
        ("a\\b SECRET read garden", "who must be one word"),
    ] {
        let mistakes = KeyList::parse(format!("#\n{line}\n").as_bytes(), None).unwrap_err();
        let [mistake] = &mistakes[..] else {
            panic!("{line}: {mistakes:?}");
        };
        assert!(mistake.starts_with("line 2: "), "{line}: {mistake}");
        assert!(
            mistake.contains(expected) && !mistake.contains("SECRET"),
            "{line}: {mistake}"
        );
    }
}

#[test]
fn ways_to_end_a_key() {
    let text =
        "//a key read x\n ; b key read x\nc key read 1.2.3 name=C D  2027-01-31 # since 1.1.2026";
    let expected =
        "c: may only read on '1.2.3', as 'C D', until the end of 2027-01-31 (UTC): expired";
    assert_eq!(explained(text, FEBRUARY), [expected]);
}

#[test]
fn mistakes_of_a_whole_file() {
    let mistakes = |text: &str, shared: &str| {
        let list = KeyList::parse(text.as_bytes(), Key::new(shared.as_bytes()).as_ref());
        list.err().unwrap_or_default().join("\n")
    };
    assert!(mistakes(" \r\n", "").starts_with("is empty"));
    assert_eq!(mistakes("# nobody yet", ""), "");
    assert_eq!(
        mistakes("a key read x\nb key write y\nc keys read x", ""),
        ""
    );
    let ends = mistakes("a key read x\nb key read y\nc monkey read x", "");
    assert!(
        ends.starts_with("the key of line 3 ends with the key of line "),
        "{ends}"
    );
    let ends = mistakes("a key read x", "my key");
    assert!(
        ends.starts_with("the shared key ends with the key of line 1"),
        "{ends}"
    );
    let lines = |count| "a - read x\n".repeat(count);
    assert_eq!(mistakes(&lines(LINES_MAX), ""), "");
    assert!(mistakes(&lines(LINES_MAX + 1), "").starts_with("has more than 50000"));
    assert_eq!(mistakes(&"x\n".repeat(1000), "").lines().count(), 21);
}

#[test]
fn warnings() {
    let of = |text: &str| {
        let list = KeyList::parse(text.as_bytes(), Key::new(b"the-shared-key").as_ref());
        list.unwrap()
            .warnings(&NamedFile::new("--keys", "k"))
            .join("\n")
    };
    assert_eq!(of(SAMPLE), "");
    assert!(of("a 1234 read x").starts_with("--keys: 'k', line 1: the key is short"));
    assert!(of("a the-shared-key read x").contains("is also the shared key"));
    assert!(of("a - read *").contains("all channels are open"));
}

/// A file that is being written is not used, a file with a mistake neither, and an appended line at once.
#[test]
fn reloading() {
    let dir = TestDir::new();
    let file = NamedFile::new("--keys", dir.file("keys", "a key-a read x\n"));
    let (keys, _) = WatchedKeys::new(&file, None).unwrap();
    let mut watch = keys.take_watch().unwrap();
    assert!(keys.take_changed().is_some());
    let mut check = |text: Option<&str>, asked| {
        if let Some(text) = text {
            fs::write(&file.path, text).unwrap();
        }
        let changed = watch
            .check(&keys, asked)
            .then(|| keys.take_changed().unwrap());
        changed.map(|rules| rules.iter().map(|rule| &*rule.who).collect::<String>())
    };
    let rules = |who: &str| Some(who.to_owned());
    assert_eq!([check(None, false), check(None, false)], [None, None]);
    assert_eq!(
        check(Some("a key-a read x\nb key-b read x\n"), false),
        rules("ab")
    );
    assert_eq!(check(Some("b key-b read x"), false), None);
    assert_eq!(check(Some("b key-b read x 2027-01-31\n"), false), None);
    assert_eq!([check(None, false), check(None, false)], [rules("b"), None]);
    for wrong in ["", "b key-b\n"] {
        assert_eq!(
            [check(Some(wrong), false), check(None, false)],
            [None, None]
        );
        assert!(keys.usage().is_outdated);
    }
    fs::remove_file(&file.path).unwrap();
    assert_eq!(check(None, true), None);
    assert_eq!(check(Some("c key-c read x"), true), rules("c"));
    assert!(!keys.usage().is_outdated);
}

fn names() -> impl Strategy<Value = String> {
    let part = r#"[a*,%#=" \t\n\r'“é\u{301}\u{200b}\u{85}\u{feff}\u{fffd}]|name=|until=|2027-01-31|1\.2\.27|%41"#;
    proptest::collection::vec(part, 1..5).prop_map(|parts| parts.concat())
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: proptest::test_runner::RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::with_cases(2000)
    })]

    /// Whatever is given to `mles invite` stays the name that it is.
    #[test]
    fn a_written_line_is_read_as_it_was(one in names(), prefix in names(), name in names(), day in 1..100_000_u64) {
        let channels = vec![Channels::One(one.into()), Channels::Prefix(prefix.into())];
        let mut rule = Rule::new("who".into(), Key::new(b"key"), Rights::Write, channels);
        (rule.name, rule.end) = (Some(name.into()), Some(day * DAY_MICROS));
        let line = Line(rule);
        let text = line.to_string();
        let list = KeyList::parse(&mles_common::io::text::decode(text.as_bytes()), None);
        prop_assert_eq!(list.map(|list| list.lines), Ok(vec![(1, line)]), "{}", text);
    }
}
