//! Changes single settings in the text of a configuration file, and keeps the rest of the text.
//!
//! A key and its former key find the same line.

use std::ffi::OsStr;
use std::ops::Range;

use serde::{Deserialize, Serialize};
use toml::de::DeTable;

use super::table;

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct SettingsText(pub String);

impl SettingsText {
    pub fn contains(&self, key: &str) -> bool {
        self.span(key).is_some()
    }

    pub fn line(&self, key: &str) -> Option<&str> {
        self.0.get(self.span(key)?)
    }

    /// Replaces or appends a setting. An existing line keeps its name.
    pub fn set(&mut self, key: &str, values: &[impl AsRef<OsStr>]) {
        let values = Vec::from_iter(values.iter().map(|value| quoted(value.as_ref())));
        let found = self.find(key);
        let key = found.as_ref().map_or(key, |(name, _)| name);
        let line = match &values[..] {
            [value] => format!("{key} = {value}"),
            values => format!("{key} = [{}]", values.join(",")),
        };
        match found {
            Some((_, span)) => self.0.replace_range(span, &line),
            None => self.0 += &format!("\n{line}\n"),
        }
    }

    /// Turns a setting into a comment.
    pub fn disable(&mut self, key: &str) {
        if let Some(span) = self.span(key) {
            let comment = format!("# {}", self.0[span.clone()].replace('\n', "\n# "));
            self.0.replace_range(span, &comment);
        }
    }

    fn span(&self, key: &str) -> Option<Range<usize>> {
        Some(self.find(key)?.1)
    }

    /// The name by which the text gives a setting, and the place of that name and its value.
    fn find(&self, key: &str) -> Option<(String, Range<usize>)> {
        let setting = table::named(key)?;
        let (table, _) = DeTable::parse_recoverable(&self.0);
        let (name, value) = table
            .get_ref()
            .iter()
            .find(|(name, _)| setting.has_name(name.get_ref()))?;
        // In a text with errors, a value can lie anywhere.
        let span = name.span().start..value.span().end;
        self.0.get(span.clone())?;
        Some((name.get_ref().to_string(), span))
    }
}

/// A TOML string, without the characters that TOML forbids or that end a line in a file.
fn quoted(value: &OsStr) -> String {
    let escape = |letter: char| match letter {
        '"' | '\\' => format!("\\{letter}"),
        '\0'..='\x1f' | '\x7f'..='\u{9f}' | '\u{2028}' | '\u{2029}' | '\u{feff}' => {
            format!("\\u{:04x}", u32::from(letter))
        }
        _ => letter.to_string(),
    };
    format!(
        "\"{}\"",
        String::from_iter(value.to_string_lossy().chars().map(escape))
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_character_of_a_value_survives_in_a_file() {
        let value = String::from_iter('\0'..='\u{ffff}');
        let mut text = SettingsText::default();
        text.set("alarm-channel", &[&value]);
        let read = crate::base::text_file::decode(text.0.as_bytes());
        let table = DeTable::parse(&read).unwrap();
        let found = table.get_ref().values().next().unwrap().get_ref();
        assert!(found.as_str() == Some(&value));
    }

    #[test]
    fn only_the_named_setting_changes() {
        let mut text = SettingsText(
            "# keys = 1\n'keys' = 'a' # mine\nkeep = [\n '1y',\n]\nlimit = 5".to_owned(),
        );
        text.set("keys", &["b\"c"]);
        text.disable("keep");
        text.disable("port");
        text.set("peer", &["x", "y"]);
        let expected = "# keys = 1\nkeys = \"b\\\"c\" # mine\n# keep = [\n#  '1y',\n# ]\nlimit = 5\npeer = [\"x\",\"y\"]\n";
        assert_eq!(text.0, expected);
    }
}
