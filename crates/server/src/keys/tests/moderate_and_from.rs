//! The permission `moderate` and the field `from=`.

use super::*;
use crate::keys::line::FROM_IN_NAME;

/// 2027-01-31T00:00:00Z
const LAST_OF_JANUARY: u64 = FEBRUARY - DAY_MICROS;

const HOUR: u64 = DAY_MICROS / 24;

fn rule(line: &str) -> Rule {
    Line::parse(line).unwrap().unwrap().0
}

/// The warnings for a file in which `K` and `L` stand for two keys.
fn warnings_of(text: &str) -> Vec<String> {
    let text = text
        .replace('K', "the-first-key")
        .replace('L', "the-second-key");
    let list = KeyList::parse(text.as_bytes(), None).unwrap();
    list.warnings(&NamedFile::new("--keys", "k"))
}

#[test]
fn permissions_may_stand_in_any_order() {
    for (column, rights, may_moderate) in [
        ("read+write+moderate", Rights::ReadWrite, true),
        ("Moderate+write+read", Rights::ReadWrite, true),
        ("moderate+read", Rights::Read, true),
        ("write+read", Rights::ReadWrite, false),
    ] {
        let rule = rule(&format!("a key {column} x"));
        assert_eq!((rule.rights, rule.may_moderate), (rights, may_moderate));
    }
    let list = KeyList::parse(SAMPLE.as_bytes(), Key::new(b"shared").as_ref()).unwrap();
    let is_unchanged = |rule: &Rule| !rule.may_moderate && rule.from.is_none();
    assert!(list.rules().iter().all(is_unchanged));
}

#[test]
fn fields_may_stand_in_any_order_and_after_the_name() {
    for fields in [
        "E F N",
        "F E N",
        "E N F",
        "F N E",
        "N E F",
        "N F E",
        "N \u{200b}F\tE # note",
    ] {
        let fields = fields
            .replace('E', "2027-01-31")
            .replace('F', "From=2027-01-31");
        for name in ["name=Bob Miller", "name=\"Bob Miller\""] {
            let rule = rule(&format!("a key read x {}", fields.replace('N', name)));
            let expected = (Some(FEBRUARY), Some(LAST_OF_JANUARY), Some("Bob Miller"));
            assert_eq!(
                (rule.end, rule.from, rule.name.as_deref()),
                expected,
                "{fields}"
            );
        }
    }
}

#[test]
fn from_is_a_date_or_a_time_and_never_the_expiry_date() {
    for (time, expected) in [
        ("2027-02-01", FEBRUARY),
        ("2027-02-01T00:00:00Z", FEBRUARY),
        ("2027-02-01t03:00:00.25z", FEBRUARY + 3 * HOUR + 250_000),
        ("2027-02-01T00:00:00+02:00", FEBRUARY - 2 * HOUR),
        ("1970-01-01", 0),
    ] {
        for name in ["", "name=Bob"] {
            let rule = rule(&format!("a key read x {name} from={time}"));
            assert_eq!((rule.from, rule.end), (Some(expected), None), "{time}");
        }
    }
    let quoted = rule("a key read x name=\"Bob from=2027-02-01\"");
    let expected = (None, Some("Bob from=2027-02-01"));
    assert_eq!((quoted.from, quoted.name.as_deref()), expected);
}

#[test]
fn errors_name_the_line_and_the_remedy() {
    for (rest, expected) in [
        ("SECRET moderate x", "moderate needs read"),
        ("SECRET write+moderate x", "moderate needs read"),
        ("SECRET read+read x", "repeats a permission"),
        ("SECRET read+ x", "the third column"),
        ("SECRET read+admin x", "the third column"),
        ("SECRET write+list x", "list needs read"),
        ("- read+moderate x", "can't have moderate"),
        ("SECRET read x rate=10", "a rate must have a form"),
        ("SECRET read x rate=1/m rate=2/m", "rate= is given twice"),
        ("SECRET read x,rate=1/m", "rate= is among the channels"),
        ("SECRET read x name=Bob rate=10", "the name contains rate="),
        ("SECRET read x from=now", "from= must be a date"),
        ("SECRET read x from= 2027-01-31", "from= must be a date"),
        ("SECRET read x from=2027-02-30", "from= must be a date"),
        ("SECRET read x from=31.1.2027", "from= must be a date"),
        ("SECRET read x from=2027-01-31T18:00:00", "with its offset"),
        ("SECRET read x from=2027-01-31 18:00", "with its offset"),
        ("SECRET read x from=1969-12-31", "before 1970"),
        ("SECRET read x from=2027-01-01 from=2027-01-01", "twice"),
        (
            "SECRET read x 2027-01-31 from=2027-01-01 2027-01-31",
            "may follow the date",
        ),
        (
            "SECRET read x from=2027-01-01 31.1.2027",
            "the form 2027-01-31",
        ),
        ("SECRET read x,from=2027-01-31", "without a comma"),
        (
            "SECRET read x, from=2027-01-31T18:00:00Z",
            "without a comma",
        ),
    ] {
        let errors = KeyList::parse(format!("#\na {rest}\n").as_bytes(), None).unwrap_err();
        let [error] = &errors[..] else {
            panic!("{rest}: {errors:?}");
        };
        let is_clear = error.starts_with("line 2: ") && error.contains(expected);
        assert!(is_clear && !error.contains("SECRET"), "{rest}: {error}");
    }
}

/// Released servers loaded these lines, so the other lines of the file must keep working.
#[test]
fn an_invalid_from_after_a_name_disables_its_line() {
    for rest in [
        "name=Bob from=now",
        "name=Bob from=31.1.2027",
        "name=Bob from= 2027-01-31",
        "name=Bob from=2027-01-31 phone",
        "from=2020-01-01 name=Bob from=2027-01-31",
    ] {
        let text = format!("bob key-of-robert read a {rest}\neve key-of-evelyn read a\n");
        let errors = KeyList::parse(text.as_bytes(), None).unwrap_err();
        assert_eq!(errors, [format!("line 1: {FROM_IN_NAME}")], "{rest}");
        let list = KeyList::parse_for_server(text.as_bytes(), None).unwrap();
        let [(_, Line(bob)), (_, Line(eve))] = &list.lines[..] else {
            panic!("{rest}");
        };
        assert!(bob.is_expired(0) && !eve.is_expired(FEBRUARY), "{rest}");
        assert_eq!(bob.name.as_deref(), Some("Bob"), "{rest}");
    }
}

#[test]
fn both_are_explained_and_written_before_the_name() {
    let text = "a key read+moderate x name=Bob from=2027-01-31T20:00:00+02:00 2027-05-01";
    let expected = "a: may read on 'x', as 'Bob', until the end of 2027-05-01 (UTC); may delete the messages of \
                    others; can't read messages from before 2027-01-31T18:00:00Z (UTC)";
    assert_eq!(explained(text, 0), [expected]);
    let written = Line(rule(text)).to_string();
    let expected = "a key read+moderate x 2027-05-01 from=2027-01-31T18:00:00Z name=Bob";
    assert!(
        written.split_whitespace().eq(expected.split(' ')),
        "{written}"
    );
    let written = Line(rule("a key read x from=2027-01-31T00:00:00Z")).to_string();
    assert!(written.ends_with(" from=2027-01-31"), "{written}");
}

/// V4.5
#[test]
fn a_line_that_defeats_from_causes_a_warning() {
    let with = |other| warnings_of(&format!("a K read x,house.* from=2020-06-01\nb {other}\n"));
    for (other, reader) in [
        ("- read x", "anyone"),
        ("- read house.door from=2020-01-01", "anyone"),
        ("K read+write *", "the same key"),
        ("K read y,house.cellar.*", "the same key"),
    ] {
        let expected = format!(
            "line 1: from= does not hide all older messages, because line 2 lets {reader} read"
        );
        let found = with(other);
        assert!(
            matches!(&found[..], [it] if it.contains(&expected)),
            "{other}: {found:?}"
        );
    }
    for other in [
        "L read x",
        "- write x",
        "- read x2,house",
        "- read x 2020-01-01",
        "- read x from=2020-07-01",
        "K read x from=2020-06-01",
    ] {
        assert_eq!(with(other), [""; 0], "{other}");
    }
}

#[test]
fn the_search_for_such_lines_is_limited() {
    let channels = |start: &str| start.to_owned() + &format!(",{start}").repeat(2300);
    let text = format!(
        "a K read {} from=2020-06-01\nb - read {}",
        channels("x"),
        channels("y")
    );
    assert!(
        warnings_of(&text)
            .concat()
            .contains("from= was not checked")
    );
}

#[test]
fn a_misplaced_from_causes_a_warning() {
    for (line, expected) in [
        ("a K write x from=2020-06-01", "does not allow reading"),
        ("a K read x # phone from=2020-06-01", "in the comment"),
        ("a K read x,from=now", "begins with from="),
    ] {
        let found = warnings_of(line);
        assert!(
            matches!(&found[..], [it] if it.contains(expected)),
            "{line}: {found:?}"
        );
    }
}

/// A8.1
#[test]
fn a_rate_may_stand_before_or_after_the_name_and_belongs_to_the_key() {
    let written = "bob            k1  read+write  club  2027-01-31  rate=10/m  name=Bob B";
    for line in [
        written,
        "bob k1 read+write club name=Bob B RATE=10/min 2027-01-31",
    ] {
        assert_eq!(Line::parse(line).unwrap().unwrap().to_string(), written);
    }
    let parse = |text: &str| KeyList::parse(text.as_bytes(), None).map(drop);
    assert_eq!(
        parse("a k1 write x rate=1/m\na k1 write y\nb - write z rate=2/m"),
        Ok(())
    );
    let errors = parse("a k1 write x rate=1/m\na k1 write y rate=2/m").unwrap_err();
    assert!(errors[0].starts_with("line 2: the key has another rate in line 1"));
}
