//! Messages of clients without a session, such as those of plain HTTP (`spec/http.md`).
//!
//! ```
//! use mles_sansio::publish::Caller;
//! use mles_sansio::{Config, Frame, Input, Instant, Node, Now, Output, Seed};
//!
//! let mut node = Node::new(Config::default(), &Seed([7; 32]));
//! let now = Now { mono: Instant::default(), unix: 1_766_556_000_000_000 };
//! let (caller, frame) = (Caller::new("backups".into()), Frame::text("done"));
//! let mut id = None;
//! for output in node.step(now, Input::Publish { caller, frame }) {
//!     if let Output::Published(result) = output {
//!         id = Some(result.unwrap().id);
//!     }
//! }
//!
//! let entry = node.history("backups").next().unwrap();
//! assert_eq!((&*entry.uid, Some(entry.id())), ("http", id));
//! ```

use alloc::boxed::Box;
use alloc::string::String;
use core::num::NonZeroU64;
use core::time::Duration;

use crate::access::{Denial, Floor, Refusal, Rights, Rules};
use crate::control::buckets::Terms;
use crate::envelope;
use crate::feed::{List, Scope};
use crate::types::{EntryId, Key, Name, Sent, Source};

/// A client without a session. Its names must be valid in a header (H1.4, H1.9, H2.1).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Caller {
    /// Where it publishes or reads.
    pub channel: Name,
    /// What it has sent as its key.
    pub key: Option<Key>,
    /// The uid of its messages, which the node announces to the members (Q3.3).
    pub name: Option<Name>,
    /// The uid if `name` is missing and the key is bound to no name, such as an HTTP user name.
    pub user: Option<Name>,
    /// Its address, for [send rates and blocks](crate::control).
    pub source: Source,
    /// With a list, [`Input::Identify`](crate::Input::Identify) checks whether the caller may open that
    /// [feed](crate::feed), and ignores `channel`. Such a caller cannot publish.
    pub feed: Option<List>,
    /// Makes the node accept the caller's message at most once.
    pub upload: Option<Box<Upload>>,
    /// Whether it is the runtime itself, to which no key, rule, rate or block applies.
    pub is_host: bool,
    /// How long it can wait for its send rate. If its turn comes that soon, it gets [`Denial::Queued`].
    pub patience: Duration,
    /// Set it after that wait. Its next message then has to wait only for the rate of bytes.
    pub has_waited: bool,
}

/// Identifies a message that a member sends beside its session (Q6).
///
/// [Unstable](crate::unstable).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Upload {
    /// What the message gets as its `sent`.
    pub sent: Sent,
    /// The session with this `device` gets a stub of the message.
    pub device: Option<String>,
}

impl Upload {
    /// The upload with this token.
    #[must_use]
    pub fn new(token: &str, device: Option<String>) -> Self {
        let (sender, number) = (envelope::sender(token), NonZeroU64::MIN);
        Self {
            sent: Sent { sender, number },
            device,
        }
    }
}

/// What has become of a message that a member sends beside its session.
///
/// [Unstable](crate::unstable).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum UploadState {
    /// The node would accept the message.
    Open,
    /// The node has accepted the message.
    Accepted,
    /// The node will not accept the message.
    Cancelled,
}

impl UploadState {
    /// The state as Q6.2 spells it.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Accepted => "accepted",
            Self::Cancelled => "cancelled",
        }
    }
}

/// What a caller may do (Q2).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Identity {
    /// The sender of its messages.
    pub uid: Name,
    /// Its key, if the node has that one.
    pub key: Option<Key>,
    /// Of the rule that admits it, if the node has rules.
    pub who: Option<Name>,
    /// Whether it may delete the messages of others (V3.2).
    pub may_moderate: bool,
    /// It may not read the messages before this position (V4.5).
    pub from: u64,
    pub(crate) from_date: u64,
    pub(crate) terms: Terms,
}

/// An accepted message.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Published {
    /// The id of its entry.
    pub id: EntryId,
    /// The position of its entry.
    pub ts: u64,
    /// The date of its entry, in microseconds since 1970.
    pub date: u64,
    /// Where a feed resumes after it.
    pub cursor: crate::feed::Cursor,
    /// Whether the window has it. It may be too large for that (M3.7, M3.8).
    pub is_kept: bool,
    /// Who has sent it.
    pub sender: Identity,
}

/// Why a caller is turned away.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rejection {
    /// Its key does not allow it, or it has to [wait](Refusal::retry_after).
    Denied(Refusal),
    /// The node is shutting down.
    ShuttingDown,
}

impl Identity {
    pub(crate) fn floor(&self) -> Floor {
        Floor {
            position: self.from,
            date: self.from_date,
        }
    }

    /// The node itself, as the sender of a message.
    pub(crate) fn of_node(uid: Name) -> Self {
        Self {
            uid,
            key: None,
            who: None,
            may_moderate: false,
            from: 0,
            from_date: 0,
            terms: Terms::default(),
        }
    }

    /// Its key, and what the rules say about its limits.
    pub(crate) fn terms(&self) -> (Option<&Key>, &Terms) {
        (self.key.as_ref(), &self.terms)
    }
}

impl Caller {
    /// Without a key and a name.
    #[must_use]
    pub fn new(channel: Name) -> Self {
        Self {
            channel,
            key: None,
            name: None,
            user: None,
            source: Source::default(),
            feed: None,
            upload: None,
            is_host: false,
            patience: Duration::ZERO,
            has_waited: false,
        }
    }

    /// The caller for a request about `channel`, on which the permissions for a feed have no bearing.
    pub(crate) fn without_feed(&self) -> Self {
        let feed = None;
        Self {
            feed,
            ..self.clone()
        }
    }

    /// On a node with one shared key, or none.
    pub(crate) fn identify_by_key(&self, shared: Option<&Key>) -> Result<Identity, Refusal> {
        let denial = match (shared, &self.key) {
            (None, _) => None, // Q2.2
            (Some(_), None) => Some(Denial::NoKey),
            (Some(shared), Some(key)) => {
                (shared.digest() != key.digest()).then_some(Denial::UnknownKey) // Q2.1
            }
        };
        if let Some(denial) = denial {
            return Err(Refusal::new(denial, None));
        }
        let name = self.name.as_ref().or(self.user.as_ref());
        Ok(Identity {
            uid: name.cloned().unwrap_or_else(|| DEFAULT_UID.into()), // Q2.3
            key: shared.cloned(),
            who: None,
            may_moderate: false,
            from: 0,
            from_date: 0,
            terms: Terms::default(),
        })
    }

    /// On a node with rules. `unix` is the time in microseconds since 1970.
    pub(crate) fn identify_by_rules(
        &self,
        rules: &Rules,
        needs: Rights,
        unix: u64,
    ) -> Result<Identity, Refusal> {
        let key = self.key.as_ref().and_then(|key| rules.known_key(key));
        let decide = |uid: &Name| match rules.decide(key, uid, &self.channel, unix) {
            Ok(grant) => Ok((uid.clone(), grant)),
            Err(refusal) => Err(self.blame_key(refusal)),
        };
        let own = key.into_iter().flat_map(|key| rules.of_key(key));
        let mut own =
            own.filter(|rule| rules.covers(rule, &self.channel) && !rule.is_expired(unix));
        let bound = own.clone().find_map(|rule| rule.name.as_ref());
        // Q2.3
        let (uid, grant) = match self.name.as_ref().or(bound).or(self.user.as_ref()) {
            Some(uid) => decide(uid)?,
            None => match own
                .clone()
                .find(|rule| !rule.is_shared)
                .map(|rule| decide(&rule.who))
            {
                Some(Ok(granted)) => granted,
                Some(Err(_)) | None => decide(&DEFAULT_UID.into())?,
            },
        };
        let denial = match (grant.rights, needs) {
            (Rights::Read, Rights::Write | Rights::ReadWrite) => Denial::ReadOnly,
            (Rights::Write, Rights::Read | Rights::ReadWrite) => Denial::WriteOnly,
            (Rights::Read | Rights::Write | Rights::ReadWrite, _) => {
                return Ok(Identity {
                    uid,
                    key: key.cloned(),
                    who: Some(grant.who),
                    may_moderate: grant.may_moderate,
                    from: grant.from,
                    from_date: grant.from_date,
                    terms: grant.terms,
                });
            }
        };
        // Q2.1: the channel may be open for the other right, which says nothing about this one.
        let denial = match key {
            None if self.key.is_none() => Denial::NoKey,
            None => Denial::UnknownKey,
            Some(key) if rules.of_key(key).iter().all(|it| it.is_expired(unix)) => Denial::Expired,
            Some(_) if own.clone().next().is_none() => Denial::OtherChannel,
            Some(_) if own.any(|it| it.rights == needs || it.rights == Rights::ReadWrite) => {
                Denial::OtherName
            }
            Some(_) => denial,
        };
        let who = key
            .and_then(|key| rules.of_key(key).first())
            .map(|it| it.who.clone());
        Err(Refusal::new(denial, who))
    }

    /// The reader of a feed, and what it may read (Z1.3).
    pub(crate) fn identify_feed(
        &self,
        rules: Option<&Rules>,
        shared_key: Option<&Key>,
        list: &List,
        unix: u64,
    ) -> Result<(Identity, Scope), Refusal> {
        let Some(rules) = rules else {
            let identity = self.identify_by_key(shared_key)?;
            let scope = Scope::without_rules(list).map_err(|denial| Refusal::new(denial, None))?;
            return Ok((identity, scope));
        };
        let key = self.key.as_ref().and_then(|key| rules.known_key(key));
        let own = key.into_iter().flat_map(|key| rules.of_key(key));
        let bound = own
            .filter(|it| !it.is_expired(unix))
            .find_map(|it| it.name.as_ref());
        let uid = self.name.as_ref().or(bound).cloned();
        let uid = uid.unwrap_or_else(|| DEFAULT_UID.into());
        let decided = rules.decide_feed(key, &uid, list, unix);
        let (grant, scope) = decided.map_err(|refusal| self.blame_key(refusal))?;
        let identity = Identity {
            uid,
            key: key.cloned(),
            who: Some(grant.who),
            may_moderate: false,
            from: 0,
            from_date: 0,
            terms: grant.terms,
        };
        Ok((identity, scope))
    }

    /// The rules see no key if the caller has sent one that they do not have.
    fn blame_key(&self, mut refusal: Refusal) -> Refusal {
        if refusal.denial == Denial::NoKey && self.key.is_some() {
            refusal.denial = Denial::UnknownKey;
        }
        refusal
    }
}

/// The sender of a message if nothing else names one.
const DEFAULT_UID: &str = "http";
