use std::fs;

use mles_sansio::access::Denial;
use proptest::prelude::*;

use super::line::DATE_IN_NAME;
use super::*;
use crate::test_dir::TestDir;

mod changes;
mod moderate_and_from;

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
        "public: anyone, without a key, may only read on 'news'",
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
        ("guest,SECRET,read,garden", "separated by commas"),
        ("guest, SECRET, read, garden", "separated by commas"),
        (",,,", "separated by commas"),
        (
            "\"guest\";\"SECRET\";\"read\";\"a,b\"",
            "separated by semicolons",
        ),
        ("| guest | SECRET | read | garden |", "separated by | signs"),
        ("Who\tKey\tRights\tChannels", "is a heading"),
        ("who;key;permissions;channels", "is a heading"),
        ("Our family and its devices", "a title or a heading"),
        ("guest SECRET read garden 3 Feb 2027", "the form 2027-01-31"),
        (
            "guest SECRET read garden Feb 3, 2027",
            "the form 2027-01-31",
        ),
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
            "only from=, rate= and name= may follow the date",
        ),
        (
            "guest SECRET read garden name=Bob 2027-1-31",
            "contains a date",
        ),
        (
            "guest SECRET read garden name=Bob until=2027-01-31",
            "contains a date",
        ),
        (
            "guest SECRET read garden 2028-01-31 name=Bob 2027-01-31",
            "one expiry date",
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
fn a_comment_never_hides_the_lines_after_it() {
    for end in ["\r", "\0"] {
        let error = KeyList::parse(
            format!("a - read x\n# note{end}b - read y\n").as_bytes(),
            None,
        )
        .unwrap_err()
        .concat();
        assert!(error.starts_with("line 2: "), "{error}");
    }
    for end in ["\r\n", "\u{85}", "\u{2028}", "\u{2029}"] {
        let text = format!("a - read x\n# note{end}b - read y\n");
        assert_eq!(
            KeyList::parse(text.as_bytes(), None).unwrap().lines.len(),
            2
        );
    }
}

#[test]
fn the_warnings_of_other_lines_do_not_displace_that_of_the_last_line() {
    let short_keys = String::from_iter((10..50).map(|n| format!("user{n} key{n} read x\n")));
    let text = short_keys
        + "a p3vu7kq2fd5ysm6hxoa4rjwzbe read x name=Alice\n\
           b q3vu7kq2fd5ysm6hxoa4rjwzbf read x name=alice\n";
    let list = KeyList::parse(text.as_bytes(), None).unwrap();
    let warnings = list.warnings_of_last_line(&NamedFile::new("--keys", "k"));
    assert!(
        matches!(&warnings[..], [only] if only.contains("line 42: the name looks the same as the name in line 41")),
        "{warnings:?}"
    );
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

    let key = "p3vu7kq2fd5ysm6hxoa4rjwzbe";
    for (rest, expected) in [
        ("K read garden;news", "separate channels with commas"),
        ("K read [garden,news]", "brackets or quotes"),
        ("K read garden,'news'", "brackets or quotes"),
        ("K read house/#", "only a final * is a wildcard"),
        ("K read house/+/door", "only a final * is a wildcard"),
        ("K read https://example.org/mles/garden", "is a link"),
        ("K read garden, 2020-01-01.", "looks like a date"),
        ("https://h/#channel=a&key=K read a", "parts of a link"),
        ("K&read read a", "parts of a link"),
        ("K. read a", "extra characters"),
        ("K read a name=Bob Jan 2020", "contains a year"),
        ("K read a name=Bob2020-01-01", "contains a year"),
        ("K read a name=Bob\this old phone", "include a note"),
        ("K read a name=Bob  his old phone", "include a note"),
        ("K read a name=\"Bob\" phone", "include a note"),
        ("K read a name=Bob\u{a0}Miller", "an unusual space"),
        ("K read a name=Bob // phone", "include a note"),
        ("K read a name=Bob room=10", "include a note"),
        (
            "K read a name=Bob\nb K read a name=B%E2%80%8Bob",
            "name in line 1",
        ),
    ] {
        let found = of(&format!("a {}\n", rest.replace('K', key)));
        let is_one = found.lines().count() == 1 && !found.contains(key);
        assert!(is_one && found.contains(expected), "{rest}: {found}");
    }
    for rest in [
        "a%3Bb,c++,room(2),house%2F%23,2027",
        "a name=\"Class of 2020\"",
        "a name='Party  on 1 May 2027' 2027-05-02",
        "a name=O'Brien 2",
        "a name=Room 1 2 3",
        "a name=sensor 10.1.1.20",
    ] {
        assert_eq!(of(&format!("a {key} read {rest}")), "", "{rest}");
    }
}

/// A running server ends the key, keeps the name reserved, and applies the other lines.
#[test]
fn a_date_in_a_name_disables_its_line() {
    let dates = "2020-01-01.|2020-01-01;|(2020-01-01)|2020-01-01T00:00:00Z|01-Jan-20|1 Jan 2020|1. 1. 2020|\
         2020–01–01|January 1st, 2020|1/1/20.|31.1.2020|2020-01-01 18:00";
    for date in dates.split('|') {
        let text = format!("bob key-of-robert read a name=Bob {date}\neve key-of-evelyn read a\n");
        let errors = KeyList::parse(text.as_bytes(), None).unwrap_err();
        assert_eq!(errors, [format!("line 1: {DATE_IN_NAME}")], "{date}");

        let dir = TestDir::new();
        let file = NamedFile::new("--keys", dir.file("keys", text));
        let (keys, warnings) = KeysWatch::new(&file, None, None).unwrap();
        assert_eq!(warnings, about(&file, errors), "{date}");
        let rules = keys.rules;
        let denial = |key: &[u8], uid| {
            let decided = rules.decide(Key::new(key).as_ref(), uid, "a", FEBRUARY);
            decided.err().map(|refusal| refusal.denial)
        };
        assert_eq!(denial(b"key-of-robert", "Bob"), Some(Denial::Expired));
        assert_eq!(
            denial(b"key-of-evelyn", "Bob"),
            Some(Denial::NameTaken),
            "{date}"
        );
        assert_eq!(denial(b"key-of-evelyn", "Eve"), None);
    }
}

#[test]
fn files_of_office_programs() {
    let errors = KeyList::parse(b"PK\x03\x04\x14\0\0\0", None).unwrap_err();
    assert!(errors[0].starts_with("is a spreadsheet"), "{errors:?}");
    // Mac Roman, in which 8E is an e with an acute accent.
    let list = KeyList::parse(b"# who key caf\x8e\ra key read x\r", None).unwrap();
    assert_eq!(list.lines.len(), 1);
    let errors = KeyList::parse(b"# who key\ra key read caf\x8e\r", None).unwrap_err();
    assert!(errors[0].starts_with("line 2: it is not in UTF-8"));
}

/// A file that is being written is not used, a file with a mistake neither, and an appended line at once.
#[test]
fn reloading() {
    let dir = TestDir::new();
    let file = NamedFile::new("--keys", dir.file("keys", "a key-a read x\n"));
    let (mut watch, _) = KeysWatch::new(&file, None, None).unwrap();
    let keys = watch.counters.clone();
    let mut check = |text: Option<&str>, asked| {
        if let Some(text) = text {
            fs::write(&file.path, text).unwrap();
        }
        let changed = watch.check(asked);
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
    let part = r#"[a*,%#=" \t\n\r'“é\u{301}\u{200b}\u{85}\u{feff}\u{fffd}]|name=|until=| from=|2027-01-31|1\.2\.27|%41| 1 May 2020| 2020"#;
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
    fn a_written_line_is_read_as_it_was(one in names(), prefix in names(), name in names(), day in 1..100_000_u64, from in proptest::option::of(0..u64::pow(10, 16)), may_moderate in any::<bool>()) {
        let channels = vec![Channels::One(one.into()), Channels::Prefix(prefix.into())];
        let mut rule = Rule::new("who".into(), Key::new(b"key"), Rights::ReadWrite, channels);
        (rule.from, rule.may_moderate) = (from, may_moderate);
        (rule.name, rule.end) = (Some(name.into()), Some(day * DAY_MICROS));
        let line = Line(rule);
        let text = line.to_string();
        let list = KeyList::parse(text.as_bytes(), None);
        let doubts = list.iter().flat_map(|list| &list.doubts);
        prop_assert_eq!(doubts.filter(|(_, it)| it.starts_with("the name")).count(), 0, "{}", text);
        prop_assert_eq!(list.map(|list| list.lines), Ok(vec![(1, line)]), "{}", text);
    }
}
