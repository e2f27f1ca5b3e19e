//! Replaces keys with new keys that have the same permissions and limits.

use mles_common::io::random;
use mles_sansio::Key;
use mles_sansio::access::Rule;

use super::edit::KeyText;

/// A key file in which keys are replaced.
pub struct Replacement {
    /// The new bytes of the file.
    pub content: Vec<u8>,
    /// The lines of each new key.
    pub keys: Vec<Vec<Rule>>,
    /// Whether the old key was already revoked, which has overwritten its expiry date.
    pub was_revoked: bool,
}

impl KeyText<'_> {
    /// Revokes the keys of `who`, and adds a key for each one that is valid at `unix`. `end` is a new expiry date.
    ///
    /// # Errors
    /// One line that says what to do.
    pub fn replace(
        &self,
        who: &str,
        line: Option<usize>,
        end: Option<u64>,
        unix: u64,
    ) -> Result<Replacement, String> {
        let mut selected = self.select_intact(who, line)?;
        selected.retain(|rule| rule.key.is_some());
        let lines_of = |key: Option<Key>| self.rules().filter(move |rule| rule.key == key);
        let mut keys: Vec<Vec<Rule>> = Vec::new();
        for rule in selected.iter().filter(|rule| !rule.is_expired(unix)) {
            if !keys.iter().any(|lines| lines[0].key == rule.key) {
                keys.push(
                    lines_of(rule.key.clone())
                        .filter(|rule| !rule.is_expired(unix))
                        .cloned()
                        .collect(),
                );
            }
        }
        let mut was_revoked = false;
        if keys.is_empty() {
            // Of several expired lines, some may have ended earlier than the key.
            let is_clear =
                |rule: &&&Rule| line.is_some() || lines_of(rule.key.clone()).count() == 1;
            let latest = selected.last().filter(is_clear);
            let mut latest = Rule::clone(latest.ok_or_else(|| {
                format!("{who} has no valid key: to add one, give --channel in place of --replace")
            })?);
            was_revoked = latest.end.take() == Some(0);
            if !was_revoked && end.is_none() {
                return Err(format!(
                    "the key of {who} has expired: add --until with a new expiry date"
                ));
            }
            keys.push(vec![latest]);
        }
        for lines in &mut keys {
            // A rate belongs to the key, even if it stands in an expired line (A8.1).
            let rate = lines_of(lines[0].key.clone()).find_map(|rule| rule.rate);
            let key = distinct_key(self.rules(), self.shared)?;
            for rule in lines {
                (rule.key, rule.rate, rule.end) = (key.clone(), rate, end.or(rule.end));
            }
        }
        let mut edit = self.revocation(who, &selected, &[])?;
        edit.added = keys.concat();
        Ok(Replacement {
            content: self.apply(&edit)?,
            keys,
            was_revoked,
        })
    }
}

/// A new key. A file has an error if one of its keys ends with another, and a random key often ends
/// with a very short one.
///
/// # Errors
/// There is no randomness, or the other keys leave no choice.
pub fn distinct_key<'a>(
    rules: impl Iterator<Item = &'a Rule> + Clone,
    shared: Option<&'a Key>,
) -> Result<Option<Key>, String> {
    let others = rules.filter_map(|rule| rule.key.as_ref()).chain(shared);
    for _ in 0..1000 {
        let key = new_key()?;
        let bytes = key.as_ref().map_or(&[][..], Key::as_bytes);
        if !(others.clone()).any(|other| bytes.ends_with(other.as_bytes())) {
            return Ok(key);
        }
    }
    Err("every new key ends with one of its keys: delete the shortest keys".to_owned())
}

/// 130 random bits.
fn new_key() -> Result<Option<Key>, String> {
    let mut bytes = [0; 26];
    random::fill(&mut bytes).map_err(|error| error.to_string())?;
    let letter = |byte: u8| b"abcdefghijklmnopqrstuvwxyz234567"[usize::from(byte % 32)];
    Ok(Key::new(&bytes.map(letter)))
}
