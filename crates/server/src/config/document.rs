//! The configuration file: TOML, one key for each setting, no sections. `DeTable` reports all mistakes at once;
//! deserialization with `serde` would stop at the first.
//!
//! No message shows a value or a source line: it could be a shared key in the wrong place.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use mles_common::io::file::NamedFile;
use mles_common::io::text::check_line;
use toml::de::{DeTable, DeValue, Error};

use super::key_variables::refusal as secret_refusal;
use super::kind::ValueKind;
use super::layer::RawValue;
use super::table;
use super::table::Setting;
use super::typos::{self, ESCAPE, NOT_UTF8};
use crate::base::text_file;

/// A configuration file in its parts.
#[derive(Default)]
pub struct Document {
    path: PathBuf,
    pub(super) text: String,
    /// By key, with their lines.
    entries: BTreeMap<String, (usize, RawValue)>,
    /// By line, one for each: the other mistakes of a line follow from the first.
    mistakes: BTreeMap<usize, String>,
    /// Whether part of it could not be read.
    pub damaged: bool,
}

impl Document {
    /// Reads a configuration file.
    ///
    /// # Errors
    /// One line that says what to do: it can't be read, or is too large to be a configuration.
    pub(super) fn read(file: &NamedFile) -> Result<Document, String> {
        let text = file.read_whole(MAX_FILE, "the configuration file")?;
        Ok(Document::parse(&text, &file.path))
    }

    pub fn parse(bytes: &[u8], path: &Path) -> Document {
        let mut document = Document {
            path: path.to_owned(),
            ..Document::default()
        };
        // Comments may be in another encoding.
        let text = text_file::decode(bytes);
        document.text = text.clone();
        let (table, mut errors) = DeTable::parse_recoverable(&text);
        errors.sort_by_key(|error| error.span().map(|span| span.start));
        for error in &errors {
            document.syntax(&text, table.get_ref(), error);
        }
        for (number, line) in (1..).zip(text.lines()) {
            if let Err(cause) = check_line(line) {
                document.mistakes.insert(number, cause.to_owned());
            }
        }
        for (key, value) in table.get_ref() {
            let (line, key) = (line_at(&text, key.span().start), key.get_ref());
            let [from, to] = [value.span().start, value.span().end].map(|at| line_at(&text, at));
            // What the parser made of an invalid line is not what was meant.
            let mut mistakes = document.mistakes.range(line.min(from)..=line.max(to));
            if mistakes.next().is_some() {
                continue;
            }
            let written = text.get(value.span()).unwrap_or_default();
            if written.contains(char::REPLACEMENT_CHARACTER) {
                document.mistakes.insert(line, NOT_UTF8.to_owned());
                continue;
            }
            let (texts, kind) = texts(value.get_ref());
            // Such as `\b`. Lists can have line ends and tabs.
            let is_code = |c: char| c.is_control() && !matches!(c, '\n' | '\r' | '\t');
            if written.contains('\\') && texts.iter().any(|text| text.contains(is_code)) {
                document.mistakes.insert(line, format!("{key}: {ESCAPE}"));
                continue;
            }
            let raw = RawValue {
                texts: texts.into_iter().map(Into::into).collect(),
                origin: format!("{}:{line}", path.display()),
                kind,
                directory: path.parent().unwrap_or(Path::new("")).to_owned(),
            };
            document.entries.insert(key.to_string(), (line, raw));
        }
        document.damaged = !document.mistakes.is_empty();
        document
    }

    /// Records a syntax error.
    fn syntax(&mut self, text: &str, table: &DeTable<'_>, error: &Error) {
        let span = error.span().unwrap_or_default();
        let line = line_at(text, span.start);
        let start = text[..span.start].rfind('\n').map_or(0, |end| end + 1);
        let written = text[start..].lines().next().unwrap_or_default();
        let ends_key = |c: char| matches!(c, '=' | ':') || c.is_whitespace();
        let mut words = written.trim_start().split(ends_key);
        let key = words.next().unwrap_or_default();
        let setting = table::named(key);
        let message = error.message();
        let mistake = if let Some(refusal) = secret_refusal(key) {
            refusal
        } else if message.starts_with("duplicate key") {
            let key = text.get(span.clone()).unwrap_or_default();
            let mut others = table.iter().map(|(other, _)| other);
            let first = others.find(|other| other.get_ref() == key && other.span() != span);
            let first = first.map_or(line, |first| line_at(text, first.span().start));
            format!("{key}: given twice, first in line {first}: leave one out")
        } else {
            let advice = typos::advice_about_string(written, message);
            let advice = advice.or_else(|| typos::advice(written, span.start - start));
            let what = advice.unwrap_or_else(|| {
                let message = message.trim_end_matches(", expected nothing");
                let what = match message.starts_with("string values must be quoted") {
                    true => "not a value of TOML".to_owned(),
                    false => format!("not TOML ({message})"),
                };
                let example = setting.map_or_else(|| "limit = 200".to_owned(), Setting::line);
                format!("{what}: write KEY = VALUE, such as {example}")
            });
            match setting {
                Some(_) => format!("{key}: {what}"),
                None => what,
            }
        };
        self.mistakes.entry(line).or_insert(mistake);
    }

    pub fn contains(&self, key: &str) -> bool {
        self.entries.contains_key(key)
    }

    /// Takes what was written for a key.
    pub(super) fn take(&mut self, key: &str) -> Option<RawValue> {
        let (line, raw) = self.entries.remove(key)?;
        if raw.kind == ValueKind::Strings && raw.texts.is_empty() {
            let mistake = format!("{key}: an empty array: give at least one, or leave {key} out");
            self.mistakes.insert(line, mistake);
            return None;
        }
        Some(raw)
    }

    /// What is wrong with the file itself, and with the keys that are not settings, by line.
    pub(super) fn mistakes(mut self) -> Vec<String> {
        let others = self.entries.iter();
        let refusals = others.map(|(key, (line, raw))| (*line, refusal(key, raw.kind)));
        self.mistakes.extend(refusals);
        let path = self.path.display();
        let lines = self.mistakes.iter().enumerate().take(MISTAKES_MAX + 1);
        let lines = lines.map(|(number, (line, mistake))| match number {
            MISTAKES_MAX => format!("{path}:{line}: and so on"),
            _ => format!("{path}:{line}: {mistake}"),
        });
        lines.collect()
    }
}

/// Why this entry is not a setting.
fn refusal(key: &str, kind: ValueKind) -> String {
    if let Some(refusal) = secret_refusal(key) {
        return refusal;
    }
    if key == "config" || key == "check-config" {
        return format!("{key}: not a setting of the file, but an option: give --{key}");
    }
    if kind == ValueKind::Other(TABLE) {
        return format!(
            "{key}: there are no sections or dotted keys: write each setting as KEY = VALUE, such as limit = 200"
        );
    }
    // A user may have copied the option or the variable.
    let plain = key
        .trim_start_matches('-')
        .to_ascii_lowercase()
        .replace('_', "-");
    let plain = plain.strip_prefix("mles-").unwrap_or(&plain);
    let likeness = |known: &str| strsim::jaro(known, plain);
    let nearest = table::all()
        .flat_map(Setting::names)
        .max_by(|one, other| likeness(one).total_cmp(&likeness(other)))
        .filter(|known| likeness(known) > 0.7)
        .and_then(table::named);
    match nearest {
        Some(known) => format!("{key}: no such setting; the nearest is {}", known.key),
        None => format!(
            "{key}: no such setting; mles --help lists them, and the key of --limit is limit"
        ),
    }
}

/// A value as an option would give it, and its type.
fn texts(value: &DeValue<'_>) -> (Vec<String>, ValueKind) {
    match value {
        DeValue::String(text) => (vec![text.to_string()], ValueKind::String),
        DeValue::Integer(integer) => {
            // What does not fit is out of every range as it is.
            let digits = integer.as_str().trim_start_matches('+');
            let number = u64::from_str_radix(digits, integer.radix());
            let text = number.map_or_else(|_| digits.to_owned(), |number| number.to_string());
            (vec![text], ValueKind::Integer)
        }
        DeValue::Float(float) => (vec![float.as_str().replace('_', "")], ValueKind::Float),
        DeValue::Boolean(value) => (vec![value.to_string()], ValueKind::Boolean),
        DeValue::Datetime(_) => (Vec::new(), ValueKind::Other("a date")),
        DeValue::Table(_) => (Vec::new(), ValueKind::Other(TABLE)),
        DeValue::Array(values) => {
            let texts = values.iter().map(|value| match value.get_ref() {
                DeValue::String(text) => Ok(text.to_string()),
                DeValue::Integer(_) => Err("an array with an integer"),
                DeValue::Float(_) => Err("an array with a float"),
                DeValue::Boolean(_) => Err("an array with a boolean"),
                DeValue::Datetime(_) => Err("an array with a date"),
                DeValue::Table(_) => Err("an array with a table"),
                DeValue::Array(_) => Err("an array with an array"),
            });
            match texts.collect() {
                Ok(texts) => (texts, ValueKind::Strings),
                Err(name) => (Vec::new(), ValueKind::Other(name)),
            }
        }
    }
}

/// The line of an offset, from 1.
fn line_at(text: &str, offset: usize) -> usize {
    let before = &text.as_bytes()[..offset];
    1 + before.iter().filter(|byte| **byte == b'\n').count()
}

/// The type of a section.
const TABLE: &str = "a table";

/// More mistakes than these are not listed.
const MISTAKES_MAX: usize = 16;

/// Bytes of a configuration file: ten times the example with all its comments, and nothing that takes long to read.
const MAX_FILE: u64 = 1 << 16;

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Document {
        Document::parse(text.as_bytes(), Path::new("m.toml"))
    }

    #[test]
    fn values_as_options_would_say_them() {
        let table: [(&str, &[&str], ValueKind); 12] = [
            ("limit = 5", &["5"], ValueKind::Integer),
            ("limit = 1_000", &["1000"], ValueKind::Integer),
            ("limit = 0xff", &["255"], ValueKind::Integer),
            ("limit = +5", &["5"], ValueKind::Integer),
            ("limit = -5", &["-5"], ValueKind::Integer),
            (
                "limit = 99999999999999999999",
                &["99999999999999999999"],
                ValueKind::Integer,
            ),
            ("limit = \"5\"", &["5"], ValueKind::String),
            ("'limit' = '''5'''", &["5"], ValueKind::String),
            ("limit = [\"a\",\n 'b',\n]", &["a", "b"], ValueKind::Strings),
            ("limit = 1.5", &["1.5"], ValueKind::Float),
            ("limit = true", &["true"], ValueKind::Boolean),
            (
                "limit = ['a', 1]",
                &[],
                ValueKind::Other("an array with an integer"),
            ),
        ];
        for (text, texts, kind) in table {
            let mut document = parse(text);
            let given = document.take("limit").unwrap();
            assert_eq!(
                (given.texts, given.kind),
                (texts.iter().map(Into::into).collect(), kind),
                "{text}"
            );
            assert_eq!(document.mistakes(), Vec::<String>::new());
        }
    }

    /// Common mistakes, each with the advice for it.
    #[test]
    fn what_people_paste() {
        for case in [
            "; the port => a comment begins with #",
            "// port = 5 => a comment begins with #",
            "port = 5 // ours => a comment begins with #",
            "port = 5 ; ours => a comment begins with #",
            "port = 5, limit = 6 => write each setting on a line of its own",
            "limit = 5 port = 6 => write each setting on a line of its own",
            "```toml => a mark of Markdown: delete the line",
            "port = 18600; => leave out the ; at the end",
            "port = 18600, # ours => leave out the , at the end",
            "peer = \"a\"; => leave out the ; at the end",
            "peer = [\"a\"], => leave out the , at the end",
            "open-peering = yes => write true",
            "open-peering = False => write false",
            "key-file = \"C:\\x\" => a \\ in \"…\" begins a code: write the value in '…'",
            "limit = 1 000 => a number has no spaces or commas: write it as 1000 or 1_000",
            "limit = 1,000 => a number has no spaces or commas: write it as 1000 or 1_000",
            "outbox = “32MiB” => the quote “ in column 10 is not one of TOML: write \" in place of it",
            "limit\u{a0}= 5 => a non-ASCII space (U+00A0) in column 6: write a plain one",
            " limit = 5\u{200b} => an invisible character (U+200B) in column 11: delete it",
        ] {
            let (text, expected) = case.split_once(" => ").unwrap();
            let mistakes = parse(&format!("\n{text}\nthreads = 1")).mistakes();
            let first = mistakes[0].strip_prefix("m.toml:2: ").unwrap();
            let what = first.split_once(": ").filter(|(key, _)| text.contains(key));
            assert_eq!(what.map_or(first, |(_, what)| what), expected);
        }
    }

    #[test]
    fn comments_in_an_old_encoding() {
        let text = b"port = 5 # Gr\xfc\xdfe\n# '\xe9t\xe9\nlimit = '6' # \xe9\n";
        let mut document = Document::parse(text, Path::new("m.toml"));
        for (key, text) in [("port", "5"), ("limit", "6")] {
            assert_eq!(document.take(key).unwrap().texts, [text]);
        }
        assert_eq!(document.mistakes(), [""; 0]);
        let value = Document::parse(b"\ntls-cert = '#\xfc'", Path::new("m.toml"));
        assert_eq!(
            value.mistakes(),
            ["m.toml:2: not UTF-8: save the file in that encoding"]
        );
        let below = Document::parse(b"#\xfc\nx", Path::new("m.toml")).mistakes();
        assert!(below[0].starts_with("m.toml:2: "), "{below:?}");
    }

    #[test]
    fn another_file_is_told_of_briefly() {
        let mistakes = parse(&"<p>\n".repeat(1000)).mistakes();
        assert_eq!(
            (mistakes.len(), &*mistakes[16]),
            (17, "m.toml:17: and so on")
        );
    }

    #[test]
    fn a_value_knows_its_line_and_its_directory() {
        let text = "\u{feff}# a comment\r\n\r\nlisten = [\r\n'::1',\r\n]\r\nport = 5\r\n";
        let mut document = Document::parse(text.as_bytes(), Path::new("/etc/m.toml"));
        let listen = document.take("listen").unwrap();
        assert_eq!(
            (&listen.origin[..], listen.directory),
            ("/etc/m.toml:3", "/etc".into())
        );
        assert_eq!(document.take("port").unwrap().origin, "/etc/m.toml:6");
        assert_eq!(document.take("limit"), None);
    }

    #[test]
    fn what_stands_in_whole_lines_survives_the_others() {
        let mut document = parse("limit = 8MiB\nport = 5\noutbox == 3\n");
        assert!(document.damaged);
        assert_eq!(document.take("limit"), None);
        assert_eq!(document.take("outbox"), None);
        assert_eq!(document.take("port").unwrap().texts, ["5"]);
        assert_eq!(document.mistakes().len(), 2);
    }

    /// A file that is cut or has a wrong byte anywhere does not panic, and its mistakes have lines of the file.
    #[test]
    fn damaged_files() {
        let unix = "# limits\nlimit = 5\nlisten = [\"::1\", '127.0.0.1:1']\n[a.b]\nc = { d = 1.5e3 }\nkey = \"\"\"x\ny\"\"\"\n";
        let mut samples: Vec<Vec<u8>> = Vec::new();
        for text in [unix.to_owned(), unix.replace('\n', "\r\n")] {
            let text = text.as_bytes();
            samples.extend((0..text.len()).map(|end| text[..end].to_vec()));
            for at in 0..text.len() {
                for byte in [
                    0, b'\r', b'\n', b'"', b'=', b'[', b']', b'{', b'.', b'#', 0xc3, 0xff,
                ] {
                    let mut sample = text.to_vec();
                    sample[at] = byte;
                    samples.push(sample);
                }
            }
        }
        for sample in samples {
            let lines = 1 + sample.iter().filter(|&&byte| byte == b'\n').count();
            let mut document = Document::parse(&sample, Path::new("m.toml"));
            for setting in table::all() {
                document.take(setting.key);
            }
            for mistake in document.mistakes() {
                let line = mistake.split(':').nth(1).unwrap().parse::<usize>();
                assert!((1..=lines).contains(&line.unwrap()), "{mistake}");
            }
        }
    }
}
