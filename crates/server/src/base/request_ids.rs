//! The requests that carried an id of their own, so that a repeat publishes nothing (spec: Q3.17).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mles_sansio::feed::Cursor;
use mles_sansio::history::Deletion;
use mles_sansio::publish::{Identity, Published};
use mles_sansio::{EntryId, Name};
use ring::digest::{Context, SHA256};

use crate::Node;

/// For how much running time an id holds.
pub(crate) const LIFETIME: Duration = Duration::from_secs(24 * 60 * 60);

/// The table has room for one id for this many bytes of `--history-bytes`.
const HISTORY_BYTES_PER_ID: u64 = 512;
const CAPACITY_MIN: u64 = 4096;

/// What a client has sent as its id, and a hash of the content that came with it.
#[derive(Clone, Debug)]
pub(crate) struct RequestId {
    pub(crate) id: Vec<u8>,
    pub(crate) content: u128,
}

/// What the answer to a request says about its message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Receipt {
    pub(crate) id: EntryId,
    pub(crate) ts: u64,
    pub(crate) date: u64,
    pub(crate) cursor: Cursor,
    /// Whether the message was meant for the history or the archive.
    pub(crate) is_kept: bool,
}

/// Hashes that identify a request. None of them reveals the client's id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Fingerprint {
    /// Covers the key, the sender, the channel and the id.
    pub(crate) name: u128,
    /// Covers only the label of the key.
    pub(crate) owner: u64,
    /// Covers the id and the content. A deletion of the message removes it.
    pub(crate) content: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct AcceptedRequest {
    pub(crate) fingerprint: Fingerprint,
    pub(crate) channel: Name,
    pub(crate) receipt: Receipt,
    /// Whether an earlier run has accepted it. That run may have lost the message.
    pub(crate) is_restored: bool,
}

#[derive(Debug, Default)]
pub(crate) struct RequestIds {
    by_name: BTreeMap<u128, AcceptedRequest>,
    /// The positions and names of each owner's requests.
    by_owner: BTreeMap<u64, BTreeSet<(u64, u128)>>,
    by_message: BTreeMap<(Name, EntryId), u128>,
    /// The sum of [`AcceptedRequest::weight`].
    weight: u64,
}

impl RequestId {
    pub(crate) fn fingerprint(&self, sender: &Identity, channel: &str) -> Fingerprint {
        // A server without rules has only one key.
        let key = sender.key.as_ref().filter(|_| sender.who.is_some());
        let key = key.map_or(&[][..], |key| key.as_bytes());
        let label = sender.who.as_deref().unwrap_or_default();
        Fingerprint {
            name: hash(&[key, sender.uid.as_bytes(), channel.as_bytes(), &self.id]),
            owner: hash(&[label.as_bytes()]) as u64,
            content: Some(hash(&[&self.id, &self.content.to_be_bytes()]) as u64),
        }
    }
}

impl From<&Published> for Receipt {
    fn from(published: &Published) -> Self {
        Self {
            id: published.id,
            ts: published.ts,
            date: published.date,
            cursor: published.cursor,
            is_kept: published.is_kept,
        }
    }
}

impl AcceptedRequest {
    /// A request counts as several if its channel has a long name.
    fn weight(&self) -> u64 {
        1 + self.channel.len() as u64 / 256
    }

    fn message(&self) -> (Name, EntryId) {
        (self.channel.clone(), self.receipt.id)
    }
}

impl RequestIds {
    pub(crate) fn find(&self, node: &Node, name: u128) -> Option<&AcceptedRequest> {
        let request = self.by_name.get(&name)?;
        (node.internals().age_of(request.receipt.ts) < LIFETIME).then_some(request)
    }

    /// Returns the requests that had to go. In a full table, the owner with the most requests loses its oldest one.
    pub(crate) fn add(&mut self, node: &Node, request: AcceptedRequest) -> Vec<AcceptedRequest> {
        let owner = request.fingerprint.owner;
        let mut removed = Vec::from_iter(self.remove(request.fingerprint.name));
        self.insert(request);

        let capacity = (node.config().history_bytes / HISTORY_BYTES_PER_ID).max(CAPACITY_MIN);
        let is_full = |table: &Self| table.weight > capacity;
        let owners = match is_full(self) {
            true => Vec::from_iter(self.by_owner.keys().copied()),
            false => vec![owner],
        };
        for owner in owners {
            while let Some(name) = self.oldest_of(owner)
                && self.find(node, name).is_none()
            {
                removed.extend(self.remove(name));
            }
        }

        while is_full(self)
            && let Some(busiest) = self.by_owner.values().max_by_key(|names| names.len())
            && let Some(&(_, name)) = busiest.first()
        {
            removed.extend(self.remove(name));
        }
        removed
    }

    pub(crate) fn insert(&mut self, request: AcceptedRequest) {
        let Fingerprint { name, owner, .. } = request.fingerprint;
        self.remove(name);

        let names = self.by_owner.entry(owner).or_default();
        names.insert((request.receipt.ts, name));
        self.by_message.insert(request.message(), name);
        self.weight += request.weight();
        self.by_name.insert(name, request);
    }

    /// Keeps the ids of deleted messages, but nothing that could confirm a guess at their text.
    pub(crate) fn forget_contents(&mut self, deletion: &Deletion) {
        let range = deletion.range;
        let message = |number| {
            (
                deletion.channel.clone(),
                EntryId {
                    server: range.server,
                    number,
                },
            )
        };
        for (_, name) in self
            .by_message
            .range(message(range.low)..=message(range.high))
        {
            if let Some(request) = self.by_name.get_mut(name) {
                request.fingerprint.content = None;
            }
        }
    }

    fn oldest_of(&self, owner: u64) -> Option<u128> {
        Some(self.by_owner.get(&owner)?.first()?.1)
    }

    fn remove(&mut self, name: u128) -> Option<AcceptedRequest> {
        let request = self.by_name.remove(&name)?;
        self.by_message.remove(&request.message());
        self.weight -= request.weight();

        let owner = request.fingerprint.owner;
        let names = self.by_owner.get_mut(&owner)?;
        names.remove(&(request.receipt.ts, name));
        if names.is_empty() {
            self.by_owner.remove(&owner);
        }
        Some(request)
    }
}

/// The first half of the SHA-256 of these parts, each after its length. It is part of the file format.
pub(crate) fn hash(parts: &[&[u8]]) -> u128 {
    let mut context = Context::new(&SHA256);
    for part in parts {
        context.update(&(part.len() as u64).to_be_bytes());
        context.update(part);
    }
    let digest = context.finish();
    u128::from_be_bytes(*digest.as_ref().first_chunk().expect("it has 32 bytes"))
}

#[cfg(test)]
mod tests;
