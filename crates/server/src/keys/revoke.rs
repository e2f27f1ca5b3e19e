//! Expires keys in the text of a key file, and changes nothing else.

use mles_common::io::text;
use mles_sansio::Key;
use mles_sansio::access::Rule;

use super::line::{last_day, split_at_word};
use super::{KeyList, Line};

/// This date holds even if the machine starts with an old clock. The line still reserves its name.
const EXPIRY: &str = "1969-12-31";

/// A key file in which keys are revoked.
#[derive(Debug)]
#[non_exhaustive]
pub struct Revocation {
    /// The new bytes of the file, in its encoding.
    pub content: Vec<u8>,
    /// The number of each line with one of the keys, and its first column.
    pub lines: Vec<(usize, String)>,
}

impl Revocation {
    /// Expires the lines of `who`, or only the line with this number, and all other lines with the same keys. `list`
    /// is the result of parsing `content` with the `shared` key.
    ///
    /// # Errors
    /// One line that says what to do.
    pub fn new(
        content: &[u8],
        (list, shared): (&KeyList, Option<&Key>),
        who: &str,
        line: Option<usize>,
    ) -> Result<Self, String> {
        let selected = list.lines.iter().filter(|(number, Line(rule))| {
            *rule.who == *who && line.is_none_or(|line| line == *number)
        });
        let selected: Vec<&Rule> = selected.map(|(_, Line(rule))| rule).collect();
        if selected.is_empty() {
            return Err(match line {
                Some(line) => format!("line {line} does not begin with '{who}'"),
                None => format!("no line begins with '{who}'; mles who shows the keys in use"),
            });
        }
        if shared.is_some() && selected.iter().any(|rule| rule.key.as_ref() == shared) {
            return Err(format!(
                "the key of '{who}' is also the shared key, which would stay valid: change the shared key"
            ));
        }
        let is_revoked = |rule: &Rule| {
            let has_same_key = |it: &&Rule| it.key.is_some() && it.key == rule.key;
            selected.iter().any(|it| *it == rule || has_same_key(it))
        };
        let content = map_lines(content, |line| {
            let rule = parse(line).filter(is_revoked)?;
            expire(line, &rule)
        });
        let mut expected = list.lines.clone();
        let mut lines = Vec::new();
        for (number, Line(rule)) in expected.iter_mut().filter(|(_, it)| is_revoked(&it.0)) {
            rule.end = Some(0);
            lines.push((*number, rule.who.to_string()));
        }
        match KeyList::parse(&text::decode(&content), shared) {
            Ok(changed) if changed.lines == expected => Ok(Self { content, lines }),
            Ok(_) | Err(_) => Err(format!(
                "the lines have an unusual form: set the expiry date of line {} to {EXPIRY} in an editor",
                lines[0].0
            )),
        }
    }
}

/// Replaces the lines for which `change` returns a new line.
fn map_lines(content: &[u8], change: impl Fn(&[u8]) -> Option<Vec<u8>>) -> Vec<u8> {
    let map = |bytes: &[u8]| -> Vec<u8> {
        let lines = bytes.split_inclusive(|byte| b"\r\n".contains(byte));
        let lines = lines.flat_map(|line| change(line).unwrap_or_else(|| line.to_vec()));
        lines.collect()
    };
    if !text::is_utf16(content) {
        return map(content);
    }
    let is_big_endian = matches!(content, [0xfe | 0, ..]);
    let order = |unit: u16| {
        if is_big_endian {
            unit.swap_bytes()
        } else {
            unit
        }
    };
    let units = content.chunks_exact(2);
    let units = units.map(|pair| order(u16::from_le_bytes([pair[0], pair[1]])));
    let mapped = map(String::from_utf16_lossy(&Vec::from_iter(units)).as_bytes());
    let mapped = String::from_utf8_lossy(&mapped);
    let units = mapped.encode_utf16();
    units.flat_map(|unit| order(unit).to_le_bytes()).collect()
}

fn parse(line: &[u8]) -> Option<Rule> {
    let line = String::from_utf8_lossy(line).replace('\u{feff}', "");
    Some(Line::parse(&line).ok()??.0)
}

/// The line of this rule with [`EXPIRY`] as its expiry date.
fn expire(line: &[u8], rule: &Rule) -> Option<Vec<u8>> {
    // Only a comment can be in another encoding.
    let text = line.utf8_chunks().next()?.valid();
    let (fields, _) = split_at_word(text, "#");
    let replace = |start, end, new: &str| [&line[..start], new.as_bytes(), &line[end..]].concat();
    let candidates = match rule.end.map(|end| last_day(end).to_string()) {
        Some(date) => {
            let places = fields.match_indices(&date);
            Vec::from_iter(places.map(|(at, _)| replace(at, at + date.len(), EXPIRY)))
        }
        None => {
            let end = split_at_word(fields, "name=").0.trim_end().len();
            vec![replace(end, end, &format!("  {EXPIRY}"))]
        }
    };
    let mut expected = rule.clone();
    expected.end = Some(0);
    let is_right = |line: &Vec<u8>| parse(line).as_ref() == Some(&expected);
    candidates.into_iter().find(is_right)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn revoke(content: &[u8], line: Option<usize>) -> Result<Vec<u8>, String> {
        let list = KeyList::parse(&text::decode(content), None).unwrap();
        Revocation::new(content, (&list, None), "bob", line).map(|it| it.content)
    }

    #[test]
    fn only_the_expiry_date_changes() {
        for (before, after) in [
            ("bob k1 read a", "bob k1 read a  1969-12-31"),
            ("bob k1 read a  # x\n", "bob k1 read a  1969-12-31  # x\n"),
            (
                "\u{feff}bob k1 read a rate=1/m name=Bob B\r\n",
                "\u{feff}bob k1 read a rate=1/m  1969-12-31 name=Bob B\r\n",
            ),
            (
                "bob k1 read a from=2027-01-31 name=Bob 2027-01-31 # 2027-01-31",
                "bob k1 read a from=2027-01-31 name=Bob 1969-12-31 # 2027-01-31",
            ),
            (
                "eve k2 read a\rtv k1 read b\rbob k1 read a 1969-12-31\r",
                "eve k2 read a\rtv k1 read b  1969-12-31\rbob k1 read a 1969-12-31\r",
            ),
            (
                "bob - read a\nall - read b\n",
                "bob - read a  1969-12-31\nall - read b\n",
            ),
        ] {
            assert_eq!(revoke(before.as_bytes(), None).unwrap(), after.as_bytes());
        }
    }

    #[test]
    fn the_encoding_stays() {
        let (before, after) = (
            "\u{feff}bob k1 read ä\n",
            "\u{feff}bob k1 read ä  1969-12-31\n",
        );
        for bytes in [u16::to_le_bytes, u16::to_be_bytes] {
            let encode = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(bytes));
            assert_eq!(revoke(&encode(before), None).unwrap(), encode(after));
        }
        let latin1 = revoke(b"bob k1 read a # K\xf6ln\n", None).unwrap();
        assert_eq!(latin1, b"bob k1 read a  1969-12-31 # K\xf6ln\n");
    }

    #[test]
    fn a_line_number_selects_one_key() {
        let file = b"bob k1 read a\nbob k2 read a\neve k3 read a\n";
        let expected = b"bob k1 read a\nbob k2 read a  1969-12-31\neve k3 read a\n";
        assert_eq!(revoke(file, Some(2)).unwrap(), expected);
        assert!(revoke(file, Some(3)).unwrap_err().contains("line 3"));
    }
}
