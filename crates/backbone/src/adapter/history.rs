//! Carries deletions and losses between the node and the engine (spec: G2.5 to G2.9).

use mles_sansio::history::{Deletion, Loss};
use mles_sansio::unstable::history_frame::HistoryFrame;
use mles_sansio::unstable::prefix_frame::PrefixFrame;
use mles_sansio::{CloseReason, Frame, NodeId, Violation};

use super::{Adapter, Joined, close};
use crate::Action;

/// The comparison of the two deletion logs (V5.2). Either digest can be known first.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) enum Comparison {
    Pending,
    /// The digest of the engine's log, which the node was sent.
    Own(u64),
    /// The node's digest. `None` if its first frame was something else.
    Node(Option<u64>),
    Done,
}

impl Adapter {
    pub(super) fn handle_history_frame(&mut self, node: NodeId, frame: &Frame) -> Vec<Action> {
        if let Some(names) = &mut self.names
            && let Some((uid, PrefixFrame::Want(prefixes))) = PrefixFrame::parse(frame)
            && uid == node
        {
            return names.handle_want(prefixes);
        }
        let parsed = HistoryFrame::parse(frame).filter(|(uid, _)| *uid == node);
        let request = match parsed.map(|(_, frame)| frame) {
            Some(HistoryFrame::Digest(digest)) => return self.handle_digest(Some(digest)),
            Some(HistoryFrame::Deletion(deletion)) => {
                self.log.add(&deletion).then_some(Action::Delete(deletion))
            }
            Some(HistoryFrame::Lost(losses)) => {
                let channel = losses.first().map(|loss| loss.channel.clone());
                // C1.6: the node reports the losses again when it joins.
                let channel = channel.filter(|channel| self.is_live(channel));
                let by = node;
                channel.map(|channel| Action::Report {
                    channel,
                    by,
                    losses,
                })
            }
            Some(_) | None => return close(CloseReason::Violation(Violation::LinkFrame)),
        };
        Vec::from_iter(request)
    }

    /// Handles the node's digest, or its absence. Only the first call has an effect.
    pub(super) fn handle_digest(&mut self, digest: Option<u64>) -> Vec<Action> {
        match self.comparison {
            Comparison::Pending => self.comparison = Comparison::Node(digest),
            Comparison::Own(own) => return self.compare(own, digest),
            Comparison::Node(_) | Comparison::Done => {}
        }
        Vec::new()
    }

    pub(super) fn handle_log(&mut self, count: u64, log: &[Deletion]) -> Vec<Action> {
        self.deletions = Some(count);
        for deletion in log {
            self.log.add(deletion);
        }
        let own = self.log.digest();
        let mut actions = Vec::from_iter(self.send_history(&HistoryFrame::Digest(own)));
        if let Comparison::Node(digest) = self.comparison {
            actions.extend(self.compare(own, digest));
        } else {
            self.comparison = Comparison::Own(own);
        }
        actions
    }

    /// Sends the whole log if the digests differ (V5.2).
    fn compare(&mut self, own: u64, node: Option<u64>) -> Vec<Action> {
        self.comparison = Comparison::Done;
        if node == Some(own) {
            return Vec::new();
        }
        let frames = self.log.records().cloned().map(HistoryFrame::Deletion);
        frames
            .filter_map(|frame| self.send_history(&frame))
            .collect()
    }

    pub(super) fn handle_deleted(&mut self, count: u64, deletion: Deletion) -> Vec<Action> {
        let Some(known) = &mut self.deletions else {
            return Vec::new(); // The record is in the log that the engine is about to send.
        };
        *known += 1;
        if *known != count {
            return close(CloseReason::Restarting); // G2.7
        }
        if !self.log.add(&deletion) {
            return Vec::new();
        }
        Vec::from_iter(self.send_history(&HistoryFrame::Deletion(deletion)))
    }

    pub(super) fn handle_reported(&mut self, count: u64, by: NodeId, loss: Loss) -> Vec<Action> {
        let (Some(Joined::Live { reports: known, .. }), Some(node)) =
            (self.channels.get_mut(&loss.channel), self.node)
        else {
            return Vec::new();
        };
        *known += 1;
        if *known != count {
            return close(CloseReason::Restarting); // G2.7
        }
        if by == node.id || loss.origin == node.id {
            return Vec::new();
        }
        Vec::from_iter(self.send_history(&HistoryFrame::Lost(vec![loss])))
    }

    /// Sends a frame, if the node understands it (V5.1).
    pub(super) fn send_history(&self, frame: &HistoryFrame) -> Option<Action> {
        let send = || Action::Send(frame.compose(self.opening.backbone).into());
        self.is_history_agreed.then(send)
    }
}
