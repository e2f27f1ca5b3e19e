//! The names by which users and stored files refer to a setting.

use super::{Setting, all};

/// The server's setting that has this key or former key.
pub fn named(name: &str) -> Option<&'static Setting> {
    all().find(|setting| setting.has_name(name))
}

/// The variable for a key or a former key.
pub fn variable(name: &str) -> String {
    format!("MLES_{}", name.to_uppercase().replace('-', "_"))
}

impl Setting {
    /// The key, followed by the former key.
    pub(crate) fn names(&self) -> impl Iterator<Item = &'static str> {
        [self.key].into_iter().chain(self.former_key)
    }

    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.key == name || self.former_key == Some(name)
    }

    /// The name in an inventory, a backup and a replica's copy. Other versions read these, so it never changes.
    pub fn stored_key(&self) -> &'static str {
        self.former_key.unwrap_or(self.key)
    }

    pub fn variable(&self) -> String {
        variable(self.key)
    }
}
