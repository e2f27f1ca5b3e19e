//! The text of a position.

use mles_sansio::client::Position;

#[test]
fn the_text_keeps_its_order_and_loses_unknown_fields() {
    let known = r#""channel":"a\"b","since":"000000000002.5 000000000009.1 000000000001.7""#;
    for (rest, expected) in [
        (
            r#","new":[{}],"notices":"5be1","start":3"#,
            r#","start":3,"notices":"5be1""#,
        ),
        (r#","start":null"#, r#","notices":"""#),
        ("", r#","notices":"""#),
    ] {
        let position = Position::parse(&format!("{{{known}{rest}}}\n")).unwrap();
        assert_eq!(position.channel(), "a\"b");
        assert_eq!(position.to_string(), format!("{{{known}{expected}}}"));
    }
}

#[test]
fn a_damaged_text_is_no_position() {
    let padding = " ".repeat(Position::TEXT_MAX);
    for text in [
        "",
        r#"{"channel":"c","since":"""#,
        r#"{"channel":"c"}"#,
        r#"{"since":""}"#,
        r#"{"channel":"c","since":"000000000001.1 0000"}"#,
        r#"{"channel":"c","since":"","start":"5"}"#,
        r#"{"channel":"c","since":"","start":9007199254740992}"#,
        r#"{"channel":"c","since":"","notices":"\""}"#,
        &format!(r#"{{"channel":"c","since":""}}{padding}"#),
    ] {
        assert_eq!(Position::parse(text), None, "{text}");
    }
}

#[test]
fn the_text_keeps_the_first_200_valid_runs() {
    let text = |sent: &str| format!(r#"{{"channel":"c","since":"","notices":"","sent":"{sent}"}}"#);
    let runs = Vec::from_iter((1..=201).map(|sender| format!("{sender:016x}.2-5")));
    let invalid = ["1", "0-1", "3-2", "1-+2", "1-9007199254740992"];
    let invalid = invalid
        .map(|numbers| format!("ffffffffffffffff.{numbers} "))
        .concat();
    let position = Position::parse(&text(&(invalid + &runs.join(" ")))).unwrap();
    assert_eq!(position.to_string(), text(&runs[..200].join(" ")));
}
