//! Silence alarms: a message when a channel has had none for too long, and one when it is back.
//!
//! [`Config::expectations`](crate::Config::expectations) names the channels, and the node's first
//! step starts their watches.
//!
//! The node publishes both messages itself, as the sender `mles`. A runtime with a store keeps what
//! [`Output`] reports, and passes it to [`Node::restore`](crate::Node::restore). A restart then
//! neither repeats an alarm nor forgets its recovery.

use alloc::vec::Vec;
use core::time::Duration;

use crate::access::Channels;
use crate::types::{EntryId, Name};

/// Limit on the watched channels of a node.
pub const WATCHES_MAX: usize = 10_000;

/// Which channels must have regular messages.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Expectations {
    /// Patterns with the longest silence that they allow. `None` exempts the matching channels.
    pub rules: Vec<(Channels, Option<Duration>)>,
    /// The channel that gets the alarms. It is never watched.
    pub alarm_channel: Name,
}

impl Expectations {
    /// Expectations with these rules.
    #[must_use]
    pub fn new(rules: Vec<(Channels, Option<Duration>)>, alarm_channel: Name) -> Self {
        Self {
            rules,
            alarm_channel,
        }
    }

    /// The longest silence that a channel may have. An exact name takes precedence over any prefix,
    /// and a longer prefix over a shorter one.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn of(&self, channel: &str) -> Option<Duration> {
        self.rule_for(channel)?.1
    }

    pub(crate) fn rule_for(&self, channel: &str) -> Option<&(Channels, Option<Duration>)> {
        let matching = self.rules.iter().filter(|(it, _)| it.selects(channel));
        let rule = matching.max_by_key(|(pattern, _)| match pattern {
            Channels::One(_) => usize::MAX,
            Channels::Prefix(prefix) => prefix.len(),
        });
        rule.filter(|_| *channel != *self.alarm_channel)
    }
}

/// The content of [`Input::Silence`](crate::Input::Silence).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Input {
    /// End the watch of a channel that a prefix has matched, until its next message.
    Forget(Name),
}

/// The content of [`Output::Silence`](crate::Output::Silence).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Output {
    /// Store this state, in place of the channel's earlier one.
    Watching(Watch),
    /// Delete the state of this channel.
    Forgotten(Name),
    /// A channel is not watched, because of [`WATCHES_MAX`]. This comes at most once an hour.
    TooMany,
}

/// The state of a watched channel.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Watch {
    /// The channel.
    pub channel: Name,
    /// If its alarm is raised: the time of its last message, in microseconds since 1970.
    pub silent_since: Option<u64>,
    /// If its alarm is raised: the id of the alert that the recovery resolves.
    pub alarm: Option<EntryId>,
}

impl Watch {
    /// The state with these fields.
    #[must_use]
    pub fn new(channel: Name, silent_since: Option<u64>) -> Self {
        Self {
            channel,
            silent_since,
            alarm: None,
        }
    }
}
