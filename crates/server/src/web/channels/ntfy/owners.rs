//! Keeps a sender from replacing another sender's alert at a subscriber.
//!
//! ntfy's clients know no senders, and any member can write a sequence ID into a text.

use std::collections::VecDeque;
use std::hash::{BuildHasher, RandomState};

use mles_sansio::internal::sequence::substitute;
use serde_json::Value;

/// Limit on the sequences that one subscription remembers.
const SEQUENCES_MAX: usize = 256;

#[derive(Debug, Default)]
pub(super) struct Owners {
    hasher: RandomState,
    /// The hashes of a sequence and of its sender, oldest first.
    known: VecDeque<(u64, u64)>,
}

impl Owners {
    /// Changes the sequence ID of an event if the subscriber has got that ID from another sender.
    pub(super) fn separate(&mut self, event: &mut Value, uid: &str) {
        let id = event
            .get("sequence_id")
            .unwrap_or(&event["id"])
            .as_str()
            .unwrap_or_default();
        let sequence = self.hasher.hash_one((event["topic"].as_str(), id));
        let sender = self.hasher.hash_one(uid);
        match self.known.iter().find(|(known, _)| *known == sequence) {
            Some((_, owner)) if *owner == sender => {}
            Some(_) => event["sequence_id"] = substitute(id, uid).into(),
            None => {
                if self.known.len() == SEQUENCES_MAX {
                    self.known.pop_front();
                }
                self.known.push_back((sequence, sender));
            }
        }
    }
}
