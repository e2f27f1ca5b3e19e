//! The key file of `--keys`.

use mles_common::io::migration::convert;
use mles_common::io::text::decode;
use mles_server::keys::{KeyList, Line};

/// A file is rejected with printable errors that reveal no key, or each of its rules survives being written and read again.
pub fn check(file: &[u8]) {
    let text = convert(file).unwrap_or_else(|| decode(file).into_owned());
    match KeyList::parse(file, None) {
        Ok(list) => check_rules(&text, &list),
        Err(errors) => check_errors(&text, &errors),
    }
}

fn check_rules(text: &str, list: &KeyList) {
    assert_eq!(
        list.rules().iter().len(),
        list.lines.len(),
        "each line is a rule"
    );
    for (_, line) in &list.lines {
        let written = line.to_string();
        assert!(!written.contains('\n'), "a rule is one line: {written:?}");
        assert_eq!(Line::parse(&written), Ok(Some(line.clone())), "{written:?}");
    }
    let commented = format!("# A comment\n{text}");
    let commented = KeyList::parse(commented.as_bytes(), None);
    let moved = list
        .lines
        .iter()
        .map(|(number, line)| (number + 1, line.clone()));
    assert_eq!(
        commented.map(|list| list.lines),
        Ok(moved.collect()),
        "a comment changes only the line numbers"
    );
}

/// A3.2
fn check_errors(text: &str, errors: &[String]) {
    assert!(!errors.is_empty(), "a rejection has a reason");
    let is_base32 = |c| matches!(c, 'a'..='z' | '2'..='7');
    let words = text.split(|c| !is_base32(c));
    let keys: Vec<_> = words
        .filter(|word| word.len() == GENERATED_KEY_LENGTH)
        .collect();
    for error in errors {
        assert!(!error.contains(char::is_control), "{error:?}");
        assert!(!keys.iter().any(|key| error.contains(key)), "{error}");
    }
}

/// Characters of a key from `mles invite`.
const GENERATED_KEY_LENGTH: usize = 26;
