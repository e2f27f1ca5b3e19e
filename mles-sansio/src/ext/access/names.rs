//! The names that rules are bound to: which one owns a uid, and which ones a uid resembles.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};

use crate::types::Name;

/// The bound names of all rules.
#[derive(Clone, Debug, Default)]
pub(super) struct BoundNames {
    names: BTreeSet<Name>,
    /// Maps names that resemble each other to the same text.
    fold: Option<fn(&str) -> String>,
    /// The names by the result of `fold`.
    folded: BTreeMap<String, Vec<Name>>,
}

impl BoundNames {
    pub(super) fn new(names: BTreeSet<Name>) -> Self {
        Self {
            names,
            ..Self::default()
        }
    }

    pub(super) fn set_fold(&mut self, fold: fn(&str) -> String) {
        self.fold = Some(fold);
        self.folded.clear();
        for name in &self.names {
            let similar = self.folded.entry(fold(name)).or_default();
            similar.push(name.clone());
        }
    }

    /// The name that equals the uid, or else the name that the uid is a variant of.
    pub(super) fn owner(&self, uid: &str) -> Option<&Name> {
        let exact = self.names.get(uid);
        exact.or_else(|| self.names.get(without_number(uid)?))
    }

    /// Whether readers could take a uid without an owner for a name that fails `is_own`.
    pub(super) fn is_imitation(&self, uid: &str, is_own: impl Fn(&Name) -> bool) -> bool {
        let Some(fold) = self.fold.filter(|_| !self.names.is_empty()) else {
            return false;
        };
        let folded = fold(uid);
        let forms = [Some(&*folded), without_number(&folded)];
        let similar = forms.iter().filter_map(|form| self.folded.get((*form)?));
        let resembles_another = similar.flatten().any(|name| !is_own(name));
        // Clients show the name inside a message from such a uid as its sender (spec/chat.md).
        let is_bridge = uid.starts_with("wss://");
        resembles_another || is_bridge // A4.3
    }
}

/// Function pointers have no reliable identity, so only the results of `fold` are compared.
impl PartialEq for BoundNames {
    fn eq(&self, other: &Self) -> bool {
        (&self.names, &self.folded) == (&other.names, &other.folded)
    }
}

impl Eq for BoundNames {}

impl Hash for BoundNames {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (&self.names, &self.folded).hash(state);
    }
}

/// The uid without its suffix `-2` to `-9`, if it has one.
fn without_number(uid: &str) -> Option<&str> {
    uid.strip_suffix(|c| matches!(c, '2'..='9'))?
        .strip_suffix('-')
}
