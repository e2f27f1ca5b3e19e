//! Changes rules in the text of a key file. Comments, spacing and all other lines stay as they are.

use std::collections::HashMap;
use std::ops::Range;

use mles_common::io::text::is_blank;
use mles_sansio::Key;
use mles_sansio::access::Rule;

use super::line::{is_date, split_at_word};
use super::survey::{FaultyLine, REVOKED, Survey};
use super::{BYTES_MAX, KeyList, LINES_MAX, Line, diagnosis, labels, patterns};
use crate::base::locked_file::READ_MAX;
use crate::base::text_file;

/// The content of a key file, which may have errors.
pub struct KeyText<'a> {
    content: Vec<u8>,
    text: String,
    pub(super) shared: Option<&'a Key>,
    pub(super) lines: Survey,
}

/// Changes of a [`KeyText`].
#[derive(Default)]
pub(super) struct Edit<'a> {
    /// Each rule is revoked, or gets other channels, or other terms.
    pub(super) changed: HashMap<&'a Rule, Rule>,
    /// These lines keep their errors, and stay revoked when the operator fixes them.
    pub(super) revoked_faulty: Vec<&'a FaultyLine>,
    pub(super) added: Vec<Rule>,
}

impl<'a> Edit<'a> {
    pub(super) fn revoke(&mut self, rule: &'a Rule) {
        let mut revoked = rule.clone();
        revoked.end = Some(0);
        self.changed.insert(rule, revoked);
    }

    fn only_revokes(&self) -> bool {
        self.added.is_empty() && self.changed.values().all(|rule| rule.is_expired(0))
    }

    fn revokes(&self, line: &FaultyLine) -> bool {
        !line.is_revoked()
            && self
                .revoked_faulty
                .iter()
                .any(|other| other.words == line.words)
    }
}

impl<'a> KeyText<'a> {
    /// `shared` is the key of the whole server.
    ///
    /// # Errors
    /// The content is not text.
    pub fn new(content: &[u8], shared: Option<&'a Key>) -> Result<Self, String> {
        let text = text_file::decode(content);
        if let Some(error) = diagnosis::of_format(content) {
            return Err(format!("the file {error}"));
        }
        Ok(Self {
            content: content.to_vec(),
            shared,
            lines: Survey::new(&text),
            text,
        })
    }

    /// The errors because of which a server accepts no new access from this file.
    #[must_use]
    pub fn errors(&self) -> Vec<String> {
        let list = KeyList::parse_for_server(&self.content, self.shared);
        list.err().unwrap_or_default()
    }

    /// The lines without errors, with their numbers.
    pub fn numbered_rules(&self) -> impl Iterator<Item = (usize, &Rule)> {
        self.lines
            .rules
            .iter()
            .map(|(number, rule)| (*number, rule))
    }

    /// The lines without errors.
    pub fn rules(&self) -> impl Iterator<Item = &Rule> + Clone {
        self.lines.rules.iter().map(|(_, rule)| rule)
    }

    /// The lines with this label, or only the line with this number.
    pub(super) fn select(
        &self,
        who: &str,
        line: Option<usize>,
    ) -> Result<(Vec<&Rule>, Vec<&FaultyLine>), String> {
        let is_selected =
            |number: usize, label: &str| label == who && line.is_none_or(|line| line == number);
        let rules = self
            .lines
            .rules
            .iter()
            .filter(|(number, rule)| is_selected(*number, &rule.who));
        let rules = Vec::from_iter(rules.map(|(_, rule)| rule));
        let faulty = self
            .lines
            .faulty
            .iter()
            .filter(|(number, line)| is_selected(*number, &line.who()));
        let faulty = Vec::from_iter(faulty.map(|(_, line)| line));
        match line {
            _ if !rules.is_empty() || !faulty.is_empty() => Ok((rules, faulty)),
            Some(line) => Err(format!("line {line} does not begin with '{who}'")),
            None => Err(format!(
                "no line begins with '{who}'; {}",
                labels::suggestion(self.rules(), who).as_deref().unwrap_or(
                    match self.lines.faulty.is_empty() {
                        true => "mles who shows the keys in use",
                        false => "the file has an error, which mles --check-config shows",
                    }
                )
            )),
        }
    }

    /// Like [`Self::select`], for a command that must know everything that the keys allow.
    pub(super) fn select_intact(
        &self,
        who: &str,
        line: Option<usize>,
    ) -> Result<Vec<&Rule>, String> {
        let (rules, selected) = self.select(who, line)?;
        for (number, faulty) in &self.lines.faulty {
            let has_key = rules
                .iter()
                .flat_map(|rule| &rule.key)
                .any(|key| faulty.contains(key));
            if has_key || selected.contains(&faulty) {
                return Err(format!(
                    "line {number} belongs to {who}, and has an error: fix it, or end all access with 'mles revoke {who}'"
                ));
            }
        }
        Ok(rules)
    }

    /// The new content, if a server will read it as intended.
    pub(super) fn apply(&self, edit: &Edit<'_>) -> Result<Vec<u8>, String> {
        let mut lines = Vec::from_iter(self.text.lines().map(str::to_owned));
        for (number, rule) in &self.lines.rules {
            let line = &mut lines[number - 1];
            if let Some(target) = edit.changed.get(rule)
                && let Some(new) = rewrite(line, rule, target)
            {
                *line = new;
            }
        }
        for (number, faulty) in &self.lines.faulty {
            let line = &lines[number - 1];
            let revoked = edit.revokes(faulty).then(|| revoked_forms(line).next());
            if let Some(new) = revoked.flatten() {
                lines[number - 1] = new;
            }
        }
        let content = String::from_iter(lines.into_iter().map(|line| line + "\n"));

        let added = edit
            .added
            .iter()
            .map(|rule| format!("{}\n", Line(rule.clone())));
        let content = text_file::append(&content, &String::from_iter(added));
        let after = Survey::new(&text_file::decode(&content));
        let limit = match edit.only_revokes() {
            true => READ_MAX,
            false => BYTES_MAX.max(self.text.len() as u64),
        };
        if content.len() as u64 > limit || !edit.added.is_empty() && after.rules.len() > LINES_MAX {
            return Err("the file is full: delete lines that are not used".to_owned());
        }
        // Revoking a line repairs it if its error was the date.
        let is_repaired = |number: usize, rule: &Rule| {
            rule.is_expired(0)
                && self
                    .lines
                    .faulty
                    .binary_search_by_key(&number, |(number, _)| *number)
                    .is_ok()
        };
        let found = after
            .rules
            .iter()
            .filter(|(number, rule)| !is_repaired(*number, rule));
        let expected = self
            .rules()
            .map(|rule| edit.changed.get(rule).unwrap_or(rule));
        let is_complete = !after.faulty.iter().any(|(_, line)| edit.revokes(line));
        match is_complete && found.map(|(_, rule)| rule).eq(expected.chain(&edit.added)) {
            true => Ok(content),
            false => Err(format!(
                "the lines have an unusual form: change them in an editor, where the expiry date {REVOKED} revokes a key"
            )),
        }
    }
}

/// A line with other terms is written anew. Otherwise it tries the places where the changed column can be, and lets
/// the parser choose.
fn rewrite(line: &str, rule: &Rule, target: &Rule) -> Option<String> {
    let has_new_date = rule.end != target.end && !target.is_expired(0);
    if has_new_date || (rule.rights, rule.rate) != (target.rights, target.rate) {
        let comment = &line[fields(line).trim_end().len()..];
        return Some(format!("{}{comment}", Line(target.clone())));
    }

    let is_target =
        |line: &String| matches!(Line::parse(line), Ok(Some(Line(rule))) if rule == *target);
    if target.is_expired(0) {
        return revoked_forms(line).find(is_target);
    }
    let list = Vec::from_iter(target.channels.iter().map(patterns::write)).join(",");
    let words = words(fields(line));
    let start = words.get(3)?.start;
    words[3..]
        .iter()
        .map(|last| splice(line, start..last.end, &list))
        .find(is_target)
}

/// The line with [`REVOKED`] in place of each date, and then as an additional field.
fn revoked_forms(line: &str) -> impl Iterator<Item = String> {
    let fields = fields(line);
    let end = split_at_word(fields, "name=").0.trim_end().len();
    let dates = words(fields)
        .into_iter()
        .skip(2)
        .filter(move |word| is_date(&fields[word.clone()]));
    dates.map(|date| splice(line, date, REVOKED)).chain([splice(
        line,
        end..end,
        &format!("  {REVOKED}"),
    )])
}

/// The line without its comment.
fn fields(line: &str) -> &str {
    split_at_word(line, "#").0
}

/// The position of each word.
fn words(text: &str) -> Vec<Range<usize>> {
    let (mut words, mut end) = (Vec::new(), 0);
    for piece in text.split_inclusive(char::is_whitespace) {
        end += piece.len();
        let start = end - piece.trim_start_matches(is_blank).len();
        words.push(start..start + piece.trim_matches(is_blank).len());
    }
    words.retain(|word| !word.is_empty());
    words
}

fn splice(line: &str, range: Range<usize>, new: &str) -> String {
    [&line[..range.start], new, &line[range.end..]].concat()
}
