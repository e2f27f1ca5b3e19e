//! The channels that a feed may read: its list after the check of its permissions (spec: Z1.3).

use alloc::vec::Vec;

use super::List;
use crate::Arc;
use crate::access::{Channels, Denial, Floor};
use crate::types::{Name, Record};

/// Patterns, each with the floor below which messages are hidden (V4.5). They are sorted, so that
/// feeds that read the same have equal scopes.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Scope(Arc<[(Channels, Floor)]>);

impl Scope {
    pub(crate) fn new(mut patterns: Vec<(Channels, Floor)>) -> Self {
        patterns.sort_unstable();
        patterns.dedup_by(|later, earlier| later.0 == earlier.0);
        Self(patterns.into())
    }

    /// The scope on a node without rules, where no key may learn the names of channels.
    pub(crate) fn without_rules(list: &List) -> Result<Self, Denial> {
        let patterns = list
            .patterns()
            .iter()
            .map(|it| (it.clone(), Floor::default()));
        let scope = Self::new(patterns.collect());
        // Z1.3
        if scope.has_prefix() {
            return Err(Denial::NoList);
        }
        Ok(scope)
    }

    pub(crate) fn patterns(&self) -> impl Iterator<Item = &(Channels, Floor)> {
        self.0.iter()
    }

    pub(crate) fn exact_names(&self) -> impl Iterator<Item = &Name> {
        self.0.iter().filter_map(|(pattern, _)| match pattern {
            Channels::One(name) => Some(name),
            Channels::Prefix(_) => None,
        })
    }

    pub(crate) fn has_prefix(&self) -> bool {
        matches!(self.0.last(), Some((Channels::Prefix(_), _)))
    }

    /// If the scope has this channel: the position before which its messages are hidden.
    pub(crate) fn hidden_before(&self, channel: &str) -> Option<u64> {
        self.floor(channel).map(|floor| floor.position)
    }

    pub(crate) fn admits(&self, channel: &str, record: &Record) -> bool {
        self.floor(channel)
            .is_some_and(|floor| floor.admits(record))
    }

    pub(crate) fn floor(&self, channel: &str) -> Option<Floor> {
        let matching = self.0.iter().filter(|(it, _)| it.selects(channel));
        matching.map(|(_, from)| *from).min()
    }
}
