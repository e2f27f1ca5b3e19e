//! Adds deletions and losses to the events and actions of the basic adapter.

use std::collections::BTreeMap;

use mles_sansio::history::wire::{HistoryFrame, has_history, with_history};
use mles_sansio::history::{Deletion, Loss};
use mles_sansio::peering::prefixes::{PrefixFrame, has_prefixes, with_prefixes};
use mles_sansio::peering::wire;
use mles_sansio::{Closing, Entry, Frame, Frames, Name, NodeId, Sent, Violation};

use super::log::Log;
use super::names::Names;
use super::{Action, Event, Losses, losses};
use crate::{Action as BasicAction, Event as BasicEvent, Opening, SentById, Snapshot};

/// Limit on the losses in one frame, which keeps the frame below 64 KiB (F1.1).
const LOSSES_PER_FRAME: usize = 256;

/// The upper end of a link, with deletions and losses.
#[derive(Clone, Debug, Hash)]
pub struct Adapter {
    basic: crate::Adapter,
    backbone: NodeId,
    /// Whether the engine supports the requests of this module.
    is_enabled: bool,
    /// Whether both handshakes have `"history":1`. Any other node only gets no deleted messages.
    is_agreed: bool,
    /// Whether the engine keeps a list of its channels.
    has_list: bool,
    /// Present if both handshakes have `"prefixes":true`.
    names: Option<Names>,
    log: Log,
    /// The number of deletions that have arrived here. `None` until the engine has sent its log.
    deletions: Option<u64>,
    comparison: Comparison,
    channels: BTreeMap<Name, Joined>,
    closed: bool,
}

/// The comparison of the two deletion logs (V5.2). Either digest can be known first.
#[derive(Clone, Copy, Debug, Hash)]
enum Comparison {
    Pending,
    /// The digest of the engine's log, which the node was sent.
    Own(u64),
    /// The node's digest. `None` if its first frame was something else.
    Node(Option<u64>),
    Done,
}

#[derive(Clone, Debug, Hash)]
enum Joined {
    /// The engine has not answered yet. The node has these sequence numbers.
    Reading(Vec<(NodeId, u64)>),
    /// The number of reported losses that have arrived here.
    Live(u64),
}

impl Adapter {
    /// An adapter for a new connection to an engine that supports deletions and losses.
    #[must_use]
    pub fn new(opening: Opening) -> Self {
        Self {
            is_enabled: true,
            ..Self::disabled(opening)
        }
    }

    /// An adapter for any other engine. It does exactly what the basic adapter does.
    #[must_use]
    pub fn disabled(opening: Opening) -> Self {
        Self {
            backbone: opening.backbone,
            basic: crate::Adapter::new(opening),
            is_enabled: false,
            is_agreed: false,
            has_list: false,
            names: None,
            log: Log::default(),
            deletions: None,
            comparison: Comparison::Pending,
            channels: BTreeMap::new(),
            closed: false,
        }
    }

    /// The same adapter for an engine that also keeps a list of its channels.
    #[must_use]
    pub fn with_prefixes(mut self) -> Self {
        self.has_list = true;
        self
    }

    /// Handles one event, as [`handle_with_sent`](crate::Adapter::handle_with_sent) does.
    pub fn handle(&mut self, event: Event, sent: &SentById) -> (Vec<Action>, Option<Sent>) {
        if self.closed {
            return (Vec::new(), None);
        }
        let actions = match event {
            Event::Basic(BasicEvent::Frame(frame)) if self.basic.awaits_payload() => {
                return self.handle_payload(frame);
            }
            Event::Basic(BasicEvent::Frame(frame)) => self.handle_header(&frame),
            Event::Basic(BasicEvent::Read { channel, snapshot }) => {
                self.handle_read(channel, snapshot, Losses::default(), sent)
            }
            Event::Read {
                channel,
                snapshot,
                losses,
            } => self.handle_read(channel, snapshot, losses, sent),
            Event::Basic(BasicEvent::Published {
                channel,
                count,
                entry,
            }) => self.handle_published(channel, count, entry, sent),
            Event::Basic(event) => self.pass(event, sent),
            Event::Checked {
                counts,
                reports,
                deletions,
            } if self.agrees_with(&reports, deletions) => {
                self.pass(BasicEvent::Checked { counts }, sent)
            }
            Event::Checked { .. } => close(Closing::Restarting),
            Event::Deletions { count, log } => self.handle_log(count, &log),
            Event::Deleted { count, deletion } => self.handle_deleted(count, deletion),
            Event::Reported { count, by, loss } => self.handle_reported(count, by, loss),
            Event::Channels { names, cursor } => {
                let asked = self.names.as_ref();
                asked.map_or(Vec::new(), |it| it.handle_list(names, cursor))
            }
            Event::Active(channel) => {
                let asked = self.names.as_ref();
                let asked = asked.filter(|_| !self.channels.contains_key(&channel));
                asked.map_or(Vec::new(), |it| it.announce(vec![channel], None))
            }
        };
        self.closed = is_closing(&actions);
        (actions, None)
    }

    /// Lets the basic adapter handle an event.
    fn pass(&mut self, event: BasicEvent, sent: &SentById) -> Vec<Action> {
        let (actions, _) = self.basic.handle_with_sent(event, sent);
        actions.into_iter().map(Action::Basic).collect()
    }

    /// The node may send a message before it learns that the message is deleted.
    fn handle_payload(&mut self, frame: Frame) -> (Vec<Action>, Option<Sent>) {
        let event = BasicEvent::Frame(frame);
        let (mut actions, sent) = self.basic.handle_with_sent(event, &SentById::new());
        actions.retain(|action| {
            !matches!(action, BasicAction::Add { channel, entry, .. }
                if self.log.find(channel, entry.id()).is_some())
        });
        (actions.into_iter().map(Action::Basic).collect(), sent)
    }

    fn handle_header(&mut self, frame: &Frame) -> Vec<Action> {
        let Some(node) = self.basic.node() else {
            return self.handle_handshake(frame);
        };
        let parsed = wire::parse_with_sent(frame);
        if parsed.is_none() && self.is_agreed {
            return self.handle_history_frame(node.id, frame);
        }
        let mut actions = self.handle_digest(None);
        for action in self.basic.handle_header(parsed) {
            if let BasicAction::Read { channel, have } = &action {
                let joined = Joined::Reading(have.clone());
                self.channels.insert(channel.clone(), joined);
            } else if let BasicAction::Unsubscribe { channel } = &action {
                self.channels.remove(channel);
            }
            actions.push(Action::Basic(action));
        }
        actions
    }

    fn handle_handshake(&mut self, frame: &Frame) -> Vec<Action> {
        let mut actions = self.pass(BasicEvent::Frame(frame.clone()), &SentById::new());
        self.is_agreed = self.is_enabled && has_history(frame);
        if self.is_agreed
            && let Some(Action::Basic(BasicAction::Send(Frames::One(reply)))) = actions.first_mut()
        {
            *reply = with_history(reply);
            if self.has_list && has_prefixes(frame) {
                *reply = with_prefixes(reply);
                self.names = Some(Names::new(self.backbone));
            }
        }
        if self.is_enabled && !is_closing(&actions) {
            // The engine answers in order, so the log arrives before any channel does.
            actions.push(Action::ReadDeletions);
        }
        actions
    }

    fn handle_history_frame(&mut self, node: NodeId, frame: &Frame) -> Vec<Action> {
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
            Some(_) | None => return close(Closing::Violation(Violation::LinkFrame)),
        };
        Vec::from_iter(request)
    }

    /// Handles the node's digest, or its absence. Only the first call has an effect.
    fn handle_digest(&mut self, digest: Option<u64>) -> Vec<Action> {
        match self.comparison {
            Comparison::Pending => self.comparison = Comparison::Node(digest),
            Comparison::Own(own) => return self.compare(own, digest),
            Comparison::Node(_) | Comparison::Done => {}
        }
        Vec::new()
    }

    fn handle_log(&mut self, count: u64, log: &[Deletion]) -> Vec<Action> {
        self.deletions = Some(count);
        for deletion in log {
            self.log.add(deletion);
        }
        let own = self.log.digest();
        let mut actions = Vec::from_iter(self.send(&HistoryFrame::Digest(own)));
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
        frames.filter_map(|frame| self.send(&frame)).collect()
    }

    fn handle_deleted(&mut self, count: u64, deletion: Deletion) -> Vec<Action> {
        let Some(known) = &mut self.deletions else {
            return Vec::new(); // The record is in the log that the engine is about to send.
        };
        *known += 1;
        if *known != count {
            return close(Closing::Restarting); // G2.7
        }
        if !self.log.add(&deletion) {
            return Vec::new();
        }
        Vec::from_iter(self.send(&HistoryFrame::Deletion(deletion)))
    }

    fn handle_reported(&mut self, count: u64, by: NodeId, loss: Loss) -> Vec<Action> {
        let (Some(Joined::Live(known)), Some(node)) =
            (self.channels.get_mut(&loss.channel), self.basic.node())
        else {
            return Vec::new();
        };
        *known += 1;
        if *known != count {
            return close(Closing::Restarting); // G2.7
        }
        if by == node.id || loss.origin == node.id {
            return Vec::new();
        }
        Vec::from_iter(self.send(&HistoryFrame::Lost(vec![loss])))
    }

    /// Answers a join without deleted messages, and with losses before the messages (V5.3).
    fn handle_read(
        &mut self,
        channel: Name,
        mut snapshot: Snapshot,
        lost: Losses,
        sent: &SentById,
    ) -> Vec<Action> {
        let (Some(joined), Some(node)) = (self.channels.get_mut(&channel), self.basic.node())
        else {
            return Vec::new();
        };
        let have = match std::mem::replace(joined, Joined::Live(lost.reports)) {
            Joined::Reading(have) => have,
            // The node joined twice (C1.9), and the first answer has told it all losses up to these.
            Joined::Live(_) => snapshot.have.clone(),
        };
        let possible = losses::possible(&snapshot, &lost, &self.log);
        let is_kept = |entry: &Entry| self.log.find(&channel, entry.id()).is_none();
        snapshot.entries.retain(is_kept);
        let entries = snapshot.entries.iter();
        let too_large = entries.filter_map(|entry| losses::too_large(node, &channel, entry));
        let all = lost.recorded.into_iter().chain(possible).chain(too_large);
        let lacking = losses::above(&have, node, all);

        // G2.6: the snapshot may omit what the node has, so only the engine can find all matches.
        let ranges = self.log.ranges(&channel);
        let erase = (snapshot.count > 0 && !ranges.is_empty()).then(|| Action::Erase {
            channel: channel.clone(),
            ranges,
        });
        let mut answer = self
            .pass(BasicEvent::Read { channel, snapshot }, sent)
            .into_iter();
        let reply = answer.next();
        let frames = lacking.chunks(LOSSES_PER_FRAME);
        let frames = frames.filter_map(|part| self.send(&HistoryFrame::Lost(part.to_vec())));
        let actions = reply.into_iter().chain(frames).chain(answer);
        actions.chain(erase).collect()
    }

    fn handle_published(
        &mut self,
        channel: Name,
        count: u64,
        entry: Entry,
        sent: &SentById,
    ) -> Vec<Action> {
        let erase = self.log.find(&channel, entry.id()).map(|range| {
            let (channel, ranges) = (channel.clone(), vec![range]);
            Action::Erase { channel, ranges }
        });
        let node = self.basic.node();
        let loss = node.and_then(|node| losses::too_large(node, &channel, &entry));
        let loss = loss.filter(|_| self.is_live(&channel));
        let event = BasicEvent::Published {
            channel,
            count,
            entry,
        };
        let actions = self.pass(event, sent);
        match (erase, loss) {
            _ if is_closing(&actions) => actions,
            (Some(erase), _) => vec![erase], // G2.6
            (None, Some(loss)) => Vec::from_iter(self.send(&HistoryFrame::Lost(vec![loss]))),
            (None, None) => actions,
        }
    }

    /// Whether all deletions and reports that the engine has counted have arrived here (G2.7).
    fn agrees_with(&self, reports: &[(Name, u64)], deletions: u64) -> bool {
        let differs = |(channel, count): &(Name, u64)| matches!(self.channels.get(channel), Some(Joined::Live(known)) if known != count);
        self.deletions.is_none_or(|known| known == deletions) && !reports.iter().any(differs)
    }

    fn is_live(&self, channel: &str) -> bool {
        matches!(self.channels.get(channel), Some(Joined::Live(_)))
    }

    /// Sends a frame, if the node understands it (V5.1).
    fn send(&self, frame: &HistoryFrame) -> Option<Action> {
        let send = || Action::Basic(BasicAction::Send(frame.compose(self.backbone).into()));
        self.is_agreed.then(send)
    }
}

fn close(why: Closing) -> Vec<Action> {
    vec![Action::Basic(BasicAction::Close(why))]
}

fn is_closing(actions: &[Action]) -> bool {
    matches!(actions.last(), Some(Action::Basic(BasicAction::Close(_))))
}
