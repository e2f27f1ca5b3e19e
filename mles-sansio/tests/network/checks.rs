//! The properties that hold after all faults have ended.

use std::collections::{BTreeMap, BTreeSet};

use mles_sansio::{Entry, NodeId, Notice, Violation};
use proptest::prelude::*;

use super::Run;

impl Run {
    pub(crate) fn check(&self) -> Result<(), TestCaseError> {
        let (lists, ups) = (&self.world.lists, self.net.upstreams());
        prop_assert!(self.net.is_forest(lists), "P2: {lists:?}: {ups:?}");
        self.check_streams()?;
        self.check_close_codes()?;
        for (number, client) in self.net.clients.iter().enumerate() {
            if client.wire.is_some() && !client.lagging {
                self.check_member(number)?;
            }
        }
        // With little memory the network may forget messages.
        let room = self.world.history_bytes > 1 << 20 && self.world.origins > 100;
        if room { self.check_histories() } else { Ok(()) }
    }

    /// No node closes a link because of a violation.
    fn check_close_codes(&self) -> Result<(), TestCaseError> {
        for (host, notice) in &self.net.notices {
            if let Notice::Violated { violation, .. } = notice {
                let may = matches!(
                    violation,
                    Violation::PeerLoop
                        | Violation::LinkReplaced
                        | Violation::NoAnswer
                        | Violation::PeerClockAhead
                        | Violation::PeerClockBehind
                        | Violation::HeaderTimeout
                        | Violation::TurnTimeout
                        | Violation::Duplicate
                );
                prop_assert!(may, "n{host}: {notice}");
            }
        }
        Ok(())
    }

    /// P1, P5.
    fn check_streams(&self) -> Result<(), TestCaseError> {
        for (number, client) in self.net.clients.iter().enumerate() {
            let mut last: BTreeMap<usize, u32> = BTreeMap::new();
            for text in self.net.received(number) {
                let Some(text) = text.strip_prefix("m ") else {
                    continue;
                };
                let (sender, count) = text.split_once(' ').expect("two numbers");
                let sender: usize = sender.parse().expect("a number");
                let count: u32 = count.trim_end().parse().expect("a number");
                prop_assert!(sender != number, "P1: client {number} gets its own");
                let before = last.insert(sender, count).unwrap_or(0);
                prop_assert!(
                    before < count,
                    "P1, P5: client {number} gets {count} of {sender} after {before}"
                );
                let channel = &self.net.clients[sender].channel;
                prop_assert_eq!(channel, &client.channel, "another channel");
            }
        }
        Ok(())
    }

    /// P3, P4, P6.
    fn check_histories(&self) -> Result<(), TestCaseError> {
        let ups = self.net.upstreams();
        let root = |host: usize| {
            let node = &self.net.hosts[host].node;
            node.path().first().copied().unwrap_or(node.uid())
        };
        let mut homes: BTreeMap<NodeId, usize> = BTreeMap::new();
        for (host, lives) in self.lives.iter().enumerate() {
            for life in 0..=*lives {
                homes.insert(NodeId::of(&Self::seed(&self.world, host, life)), host);
            }
        }
        let parts: BTreeSet<NodeId> = (0..ups.len()).map(root).collect();
        let parts = parts
            .into_iter()
            .flat_map(|part| self.net.accepted.iter().map(move |all| (part, all)));
        for (part, (channel, accepted)) in parts {
            let here = |entry: &Entry| root(homes[&entry.origin]) == part;
            let accepted: BTreeMap<_, &Entry> =
                accepted.iter().filter(|(_, entry)| here(entry)).collect();
            let mut interested: BTreeSet<usize> = BTreeSet::new();
            for client in &self.net.clients {
                if client.channel != *channel || client.wire.is_none() || root(client.host) != part
                {
                    continue;
                }
                // Members on the nodes towards the root are included.
                let mut at = Some(client.host);
                while let Some(host) = at {
                    interested.insert(host);
                    at = ups[host];
                }
            }
            let histories: BTreeMap<usize, Vec<Entry>> = interested
                .iter()
                .map(|host| (*host, self.net.history(*host, channel)))
                .collect();
            let limit = self.world.limits.iter().min().copied().unwrap_or(0);
            let max = self.world.maxes.iter().min().copied().unwrap_or(0);
            // F1.6: such messages wait, and may have displaced others on their own node.
            let latest_right = self.net.now(0).unix + HOUR;
            let has_waiting = accepted.values().any(|entry| entry.ts > latest_right);
            for entry in accepted.values() {
                // Whether it is among the newest of all accepted messages.
                let announces = |entry: &Entry| !entry.frame.payload.starts_with(b"m ");
                let newer = accepted
                    .values()
                    .filter(|other| other.order() > entry.order());
                let newer = newer.filter(|other| announces(other) == announces(entry));
                let (mut count, mut latest) = (0, true);
                for other in newer {
                    count += 1;
                    latest &= other.uid != entry.uid;
                }
                let large = entry.frame.payload.len() as u64 > max;
                if count >= limit || announces(entry) && !latest || large {
                    continue;
                }
                if entry.ts > latest_right - HOUR / 60
                    || has_waiting && (announces(entry) || accepted.len() > limit)
                {
                    continue;
                }
                let same = |other: &Entry| (other.origin, other.seq) == (entry.origin, entry.seq);
                let have = |host: &&usize| histories[host].iter().any(same);
                let count = interested.iter().filter(have).count();
                let alive = self.net.host_of(entry.origin);
                let owed = count > 0 || alive.is_some_and(|host| interested.contains(&host));
                let lacking = interested.iter().find(|host| !have(host));
                prop_assert!(
                    !owed || lacking.is_none(),
                    "P3, P4, P6: {entry} is not on n{} of {interested:?}",
                    lacking.unwrap_or(&9)
                );
            }
        }
        Ok(())
    }

    /// P3: a session received everything that its node has.
    fn check_member(&self, number: usize) -> Result<(), TestCaseError> {
        let client = &self.net.clients[number];
        let received = client.received.iter().map(|frame| &frame.payload[..]);
        let received: BTreeSet<&[u8]> = received.collect();
        for entry in self.net.history(client.host, &client.channel) {
            let text = String::from_utf8_lossy(&entry.frame.payload).into_owned();
            let own = text.starts_with(&format!("m {number} "));
            prop_assert!(
                own || !text.starts_with("m ") || received.contains(&entry.frame.payload[..]),
                "P3: client {number} on n{} lacks {text}",
                client.host
            );
        }
        Ok(())
    }
}

/// In microseconds.
const HOUR: u64 = 60 * 60 * 1_000_000;
