//! The upper end of the link between a node and the backbone.

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};

use mles_sansio::unstable::history_frame::HistoryFrame;
use mles_sansio::unstable::link_frame as wire;
use mles_sansio::unstable::link_frame::{
    Counter, Handshake, Label, LabelFields, LinkFrame, Offers,
};
use mles_sansio::{CloseReason, Entry, Frame, Frames, Name, NodeId, Sent, Violation, auth, header};

use crate::log::Log;
use crate::names::Names;
use crate::{Action, Event, Losses, Opening, Snapshot, Support, losses};

mod history;

use history::Comparison;

/// The channel name in the handshake. It joins nothing (O1.2).
const CHANNEL: &str = "mles";

/// After this number of pings, each channel was checked. With a ping every 5 s that takes 30 s.
const PINGS_PER_CHECK: usize = 6;

/// Limit on the losses in one frame, which keeps the frame below 64 KiB (F1.1).
const LOSSES_PER_FRAME: usize = 256;

/// The upper end of a link whose lower end is the node of this server.
#[derive(Clone, Debug, Hash)]
pub struct Adapter {
    opening: Opening,
    /// The lower end, once its handshake has arrived.
    node: Option<Node>,
    /// The joined channels.
    channels: BTreeMap<Name, Joined>,
    /// The header of a message whose payload is the next frame.
    awaited_payload: Option<Label>,
    /// The channel that was checked last.
    checked: Option<Name>,
    closed: bool,

    // Extensions
    /// Whether both handshakes have `"history":1`. Any other node only gets no deleted messages.
    is_history_agreed: bool,
    /// The counter and the clock that the node has last shared. The engine's clock decides nothing then.
    counter: Option<u64>,
    node_clock: u64,
    /// Present if both handshakes have `"prefixes":true`.
    names: Option<Names>,
    log: Log,
    /// The number of deletions that have arrived here. `None` until the engine has sent its log.
    deletions: Option<u64>,
    comparison: Comparison,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Node {
    pub(crate) id: NodeId,
    pub(crate) max_payload: u64,
}

#[derive(Clone, Debug, Hash)]
enum Joined {
    /// The engine has not answered yet. Messages that are published meanwhile are in its answer.
    /// The node has these sequence numbers.
    Reading(Vec<(NodeId, u64)>),
    /// The numbers of messages ever added and of losses ever reported, as far as they have arrived
    /// here.
    Live { count: u64, reports: u64 },
}

impl Adapter {
    /// An adapter for a new connection to the engine.
    #[must_use]
    pub fn new(opening: Opening) -> Self {
        Self {
            opening,
            node: None,
            channels: BTreeMap::new(),
            awaited_payload: None,
            checked: None,
            closed: false,
            is_history_agreed: false,
            counter: None,
            node_clock: 0,
            names: None,
            log: Log::default(),
            deletions: None,
            comparison: Comparison::Pending,
        }
    }

    /// Handles one event and returns the resulting actions. After [`Action::Close`] there are none.
    pub fn handle(&mut self, event: Event) -> Vec<Action> {
        if self.closed {
            return Vec::new();
        }
        let actions = match event {
            Event::Frame(frame) => self.handle_frame(frame),
            Event::Ping => {
                let channels = self.next_to_check();
                vec![Action::Check { channels }]
            }
            Event::Read {
                channel,
                snapshot,
                losses,
            } => self.handle_read(channel, snapshot, losses),
            Event::Published {
                channel,
                count,
                entry,
                sent,
                date,
            } => Vec::from_iter(self.handle_published(channel, count, &entry, (sent, date))),
            Event::Counter(counter) => vec![send(&LinkFrame::Ext(Counter {
                uid: self.opening.backbone,
                counter,
                ts: self.node_clock,
            }))],
            Event::Checked {
                counts,
                reports,
                deletions,
            } if self.agrees_with(&counts, &reports, deletions) => vec![Action::Pong],
            Event::Checked { .. } | Event::Lost => close(CloseReason::Restarting),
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
        self.closed = matches!(actions.last(), Some(Action::Close(_)));
        actions
    }

    fn handle_frame(&mut self, frame: Frame) -> Vec<Action> {
        if let Some(label) = self.awaited_payload.take() {
            return Vec::from_iter(self.add(label, frame)); // F1.3
        }
        match (wire::parse(&frame), self.node) {
            (Some(LinkFrame::Handshake(handshake)), None) => self.handle_handshake(&handshake),
            (_, None) => close(CloseReason::Violation(Violation::LinkFrame)),
            (None, Some(node)) if self.is_history_agreed => {
                self.handle_history_frame(node.id, &frame)
            }
            (Some(LinkFrame::Ext(Counter { counter, ts, .. })), Some(_))
                if self.counter.is_some() =>
            {
                self.node_clock = ts;
                vec![Action::ShareCounter(counter)]
            }
            (parsed, Some(_)) => {
                let mut actions = self.handle_digest(None);
                actions.extend(self.handle_header(parsed));
                actions
            }
        }
    }

    fn handle_handshake(&mut self, handshake: &Handshake) -> Vec<Action> {
        let support = self.opening.support;
        self.is_history_agreed = support >= Support::History && handshake.ext.history;
        let has_names =
            self.is_history_agreed && support >= Support::Names && handshake.ext.prefixes;
        self.counter = handshake.ext.counter.filter(|_| support >= Support::Names);
        self.node_clock = handshake.ts;
        self.names = has_names.then(|| Names::new(self.opening.backbone));

        let reply = send(&LinkFrame::Handshake(self.own_handshake()));
        if handshake.probe {
            return vec![reply, Action::Close(CloseReason::Unneeded)]; // O1.10
        }
        self.node = Some(Node {
            id: handshake.uid,
            max_payload: handshake.max,
        });
        // The engine answers in order, so the log arrives before any channel does.
        let read_log = (support >= Support::History).then_some(Action::ReadDeletions);
        let share = self.counter.map(Action::ShareCounter);
        [reply].into_iter().chain(read_log).chain(share).collect()
    }

    /// Handles a frame of an open link that is not a payload. `None` stands for an invalid frame.
    fn handle_header(&mut self, frame: Option<LinkFrame>) -> Vec<Action> {
        match frame {
            Some(LinkFrame::Message(label)) => {
                self.awaited_payload = Some(label);
                Vec::new()
            }
            Some(LinkFrame::Join { channel, have, .. }) => {
                self.channels
                    .insert(channel.clone(), Joined::Reading(have.clone()));
                // The subscription comes first, so that no message is missed between the two.
                let subscribe = Action::Subscribe {
                    channel: channel.clone(),
                };
                vec![subscribe, Action::Read { channel, have }]
            }
            Some(LinkFrame::Leave { channel, .. }) => {
                let joined = self.channels.remove(&channel);
                Vec::from_iter(joined.map(|_| Action::Unsubscribe { channel }))
            }
            // G2.3: a backbone can't be turned, so `path` is a violation, too.
            _ => close(CloseReason::Violation(Violation::LinkFrame)),
        }
    }

    fn own_handshake(&self) -> Handshake {
        let opening = &self.opening;
        let uid = opening.backbone.to_string();
        let key = opening.peer_key.as_ref();
        Handshake {
            uid: opening.backbone,
            channel: CHANNEL.into(),
            auth: Some(auth::link_auth(&uid, CHANNEL, key, opening.nonces)),
            path: Vec::new(),
            ts: self.counter.map_or(opening.clock, |_| self.node_clock),
            max: opening.max_payload,
            probe: false,
            ext: Offers {
                history: self.is_history_agreed,
                prefixes: self.names.is_some(),
                counter: self.counter,
                ..Offers::default()
            },
        }
    }

    /// The node sent a message. Without an answer of the engine the channel is not joined (C1.6).
    fn add(&self, label: Label, frame: Frame) -> Option<Action> {
        let Label {
            uid,
            channel,
            origin,
            seq,
            ts,
            ext: LabelFields { date, sent },
        } = label;
        let entry = Entry {
            origin,
            seq,
            ts,
            uid,
            frame,
        };
        // The node may send a message before it learns that the message is deleted.
        let is_wanted = self.is_live(&channel) && self.log.find(&channel, entry.id()).is_none();
        is_wanted.then(|| Action::Add {
            announces: header::announces(&entry.frame, &entry.uid, &channel),
            channel,
            entry,
            sent,
            date,
        })
    }

    /// Answers a join: what the engine has, the losses and then the messages that the node lacks,
    /// and `done` (C1.5, S3.1, V5.3).
    fn handle_read(&mut self, channel: Name, mut snapshot: Snapshot, lost: Losses) -> Vec<Action> {
        let (Some(joined), Some(node)) = (self.channels.get_mut(&channel), self.node) else {
            return Vec::new();
        };
        let live = Joined::Live {
            count: snapshot.count,
            reports: lost.reports,
        };
        let have = match std::mem::replace(joined, live) {
            Joined::Reading(have) => have,
            // The node joined twice (C1.9), and the first answer has told it all losses up to these.
            Joined::Live { .. } => snapshot.have.clone(),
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

        let uid = self.opening.backbone;
        let mut actions = vec![send(&LinkFrame::Join {
            uid,
            channel: channel.clone(),
            have: snapshot.have,
            ext: None,
        })];
        for part in lacking.chunks(LOSSES_PER_FRAME) {
            actions.extend(self.send_history(&HistoryFrame::Lost(part.to_vec())));
        }
        for entry in &snapshot.entries {
            let sent = snapshot.sent.get(&entry.id()).copied();
            actions.extend(self.forward(
                &channel,
                entry,
                (sent, snapshot.dates.get(&entry.id()).copied()),
            ));
        }
        actions.push(send(&LinkFrame::Done { uid, channel }));
        actions.extend(erase);
        actions
    }

    fn handle_published(
        &mut self,
        channel: Name,
        count: u64,
        entry: &Entry,
        extras: Extras,
    ) -> Option<Action> {
        if let Some(Joined::Live { count: known, .. }) = self.channels.get_mut(&channel) {
            *known += 1;
            if *known != count {
                // A message is missing, here or in the engine.
                return Some(Action::Close(CloseReason::Restarting));
            }
        }
        if let Some(range) = self.log.find(&channel, entry.id()) {
            let ranges = vec![range];
            return Some(Action::Erase { channel, ranges }); // G2.6
        }
        let node = self.node.filter(|_| self.is_live(&channel))?;
        match losses::too_large(node, &channel, entry) {
            Some(loss) => self.send_history(&HistoryFrame::Lost(vec![loss])),
            None => self.forward(&channel, entry, extras),
        }
    }

    /// Sends a message to the node, unless the node accepted it itself, or does not take one of its
    /// size (F1.5).
    fn forward(&self, channel: &Name, entry: &Entry, (sent, date): Extras) -> Option<Action> {
        let node = self.node?;
        if entry.origin == node.id || entry.frame.payload.len() as u64 > node.max_payload {
            return None;
        }
        let label = Label {
            uid: entry.uid.clone(),
            channel: channel.clone(),
            origin: entry.origin,
            seq: entry.seq,
            ts: entry.ts,
            ext: LabelFields { date, sent },
        };
        let frames = Frames::Pair(label.compose(), entry.frame.clone());
        Some(Action::Send(frames))
    }

    /// The channels to check with this ping.
    fn next_to_check(&mut self) -> Vec<Name> {
        let most = self.channels.len().div_ceil(PINGS_PER_CHECK);
        let from = self.checked.take().map_or(Unbounded, Excluded);
        let next = self.channels.range((from, Unbounded)).take(most);
        let next: Vec<Name> = next.map(|(name, _)| name.clone()).collect();
        self.checked = next.last().cloned();
        next
    }

    /// Whether all messages, reports and deletions that the engine has counted have arrived here
    /// (G2.7). A subscription can fall silent without an error.
    fn agrees_with(&self, counts: &[(Name, u64)], reports: &[(Name, u64)], deletions: u64) -> bool {
        let count_differs = |(channel, counted): &(Name, u64)| {
            let joined = self.channels.get(channel);
            matches!(joined, Some(Joined::Live { count, .. }) if count != counted)
        };
        let reports_differ = |(channel, counted): &(Name, u64)| {
            let joined = self.channels.get(channel);
            matches!(joined, Some(Joined::Live { reports, .. }) if reports != counted)
        };
        self.deletions.is_none_or(|known| known == deletions)
            && !counts.iter().any(count_differs)
            && !reports.iter().any(reports_differ)
    }

    fn is_live(&self, channel: &str) -> bool {
        matches!(self.channels.get(channel), Some(Joined::Live { .. }))
    }
}

/// The sender's number and the date of an entry, if it has them.
type Extras = (Option<Sent>, Option<std::num::NonZeroU64>);

fn send(frame: &LinkFrame) -> Action {
    Action::Send(frame.compose().into())
}

fn close(why: CloseReason) -> Vec<Action> {
    vec![Action::Close(why)]
}
