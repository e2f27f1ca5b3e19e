//! The upper end of the link between a node and the backbone.

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};

use mles_sansio::peering::wire::{self, Handshake, Label, LinkFrame};
use mles_sansio::{Closing, Entry, Frame, Frames, Name, NodeId, Sent, Violation, auth, header};

use crate::{Action, Event, Opening, SentById, Snapshot};

/// The channel name in the handshake. It joins nothing (O1.2).
const CHANNEL: &str = "mles";

/// After this number of pings, each channel was checked. With a ping every 5 s that takes 30 s.
const PINGS_PER_CHECK: usize = 6;

/// The upper end of a link whose lower end is the node of this server.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Adapter {
    opening: Opening,
    /// The lower end, once its handshake has arrived.
    node: Option<Node>,
    /// The joined channels.
    channels: BTreeMap<Name, Joined>,
    /// The header of a message whose payload is the next frame.
    awaited_payload: Option<(Label, Option<Sent>)>,
    /// The channel that was checked last.
    checked: Option<Name>,
    closed: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Node {
    pub(crate) id: NodeId,
    pub(crate) max_payload: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Joined {
    /// The engine has not answered yet. Messages that are published meanwhile are in its answer.
    Reading,
    /// The number of messages ever added, as far as they have arrived here.
    Live(u64),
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
        }
    }

    /// Handles one event and returns the resulting actions. After [`Action::Close`] there are none.
    pub fn handle(&mut self, event: Event) -> Vec<Action> {
        self.handle_with_sent(event, &SentById::new()).0
    }

    /// The same for an engine that keeps [`Sent`] (E3.6). `sent` has those of the event's entries.
    /// Also returns that of the entry in [`Action::Add`], of which an event causes one at most.
    pub fn handle_with_sent(
        &mut self,
        event: Event,
        sent: &SentById,
    ) -> (Vec<Action>, Option<Sent>) {
        if self.closed {
            return (Vec::new(), None);
        }
        if let Event::Frame(frame) = &event
            && let Some((label, sent)) = self.awaited_payload.take()
        {
            return (Vec::from_iter(self.add(label, frame.clone())), sent);
        }
        let actions = match event {
            Event::Frame(frame) => self.handle_header(wire::parse_with_sent(&frame)),
            Event::Ping => {
                let channels = self.next_to_check();
                vec![Action::Check { channels }]
            }
            Event::Read { channel, snapshot } => self.handle_read(channel, snapshot, sent),
            Event::Published {
                channel,
                count,
                entry,
            } => Vec::from_iter(self.handle_published(&channel, count, &entry, sent)),
            Event::Checked { counts } if self.agrees_with(&counts) => vec![Action::Pong],
            Event::Checked { .. } | Event::Lost => vec![Action::Close(Closing::Restarting)],
        };
        self.closed = matches!(actions.last(), Some(Action::Close(_)));
        (actions, None)
    }

    /// The lower end, once its handshake has arrived.
    pub(crate) fn node(&self) -> Option<Node> {
        self.node
    }

    /// Whether the node's next frame is a payload (F1.3).
    pub(crate) fn awaits_payload(&self) -> bool {
        self.awaited_payload.is_some()
    }

    /// Handles a frame that is not a payload. `None` stands for an invalid frame.
    pub(crate) fn handle_header(
        &mut self,
        parsed: Option<(LinkFrame, Option<Sent>)>,
    ) -> Vec<Action> {
        let (frame, sent) = parsed.unzip();
        match (frame, self.node) {
            (Some(LinkFrame::Handshake(handshake)), None) => {
                let reply = send(&LinkFrame::Handshake(self.own_handshake()));
                if handshake.probe {
                    return vec![reply, Action::Close(Closing::Unneeded)]; // O1.10
                }
                self.node = Some(Node {
                    id: handshake.uid,
                    max_payload: handshake.max,
                });
                vec![reply]
            }
            (Some(LinkFrame::Message(label)), Some(_)) => {
                self.awaited_payload = Some((label, sent.flatten()));
                Vec::new()
            }
            (Some(LinkFrame::Join { channel, have, .. }), Some(_)) => {
                self.channels.insert(channel.clone(), Joined::Reading);
                // The subscription comes first, so that no message is missed between the two.
                let subscribe = Action::Subscribe {
                    channel: channel.clone(),
                };
                vec![subscribe, Action::Read { channel, have }]
            }
            (Some(LinkFrame::Leave { channel, .. }), Some(_)) => {
                let joined = self.channels.remove(&channel);
                Vec::from_iter(joined.map(|_| Action::Unsubscribe { channel }))
            }
            // G2.3: a backbone can't be turned, so `path` is a violation, too.
            _ => vec![Action::Close(Closing::Violation(Violation::LinkFrame))],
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
            ts: opening.clock,
            max: opening.max_payload,
            probe: false,
        }
    }

    /// The node sent a message. Without an answer of the engine the channel is not joined (C1.6).
    fn add(&self, label: Label, frame: Frame) -> Option<Action> {
        let is_joined = matches!(self.channels.get(&label.channel), Some(Joined::Live(_)));
        is_joined.then(|| Action::Add {
            announces: header::announces(&frame, &label.uid, &label.channel),
            channel: label.channel,
            entry: Entry {
                origin: label.origin,
                seq: label.seq,
                ts: label.ts,
                uid: label.uid,
                frame,
            },
        })
    }

    /// Answers a join: what the engine has, the messages that the node lacks, and `done` (C1.5,
    /// S3.1).
    fn handle_read(&mut self, channel: Name, snapshot: Snapshot, sent: &SentById) -> Vec<Action> {
        let Some(joined) = self.channels.get_mut(&channel) else {
            return Vec::new();
        };
        *joined = Joined::Live(snapshot.count);
        let uid = self.opening.backbone;
        let mut actions = vec![send(&LinkFrame::Join {
            uid,
            channel: channel.clone(),
            have: snapshot.have,
        })];
        let entries = snapshot.entries.iter();
        actions.extend(entries.filter_map(|entry| self.forward(&channel, entry, sent)));
        actions.push(send(&LinkFrame::Done { uid, channel }));
        actions
    }

    fn handle_published(
        &mut self,
        channel: &Name,
        count: u64,
        entry: &Entry,
        sent: &SentById,
    ) -> Option<Action> {
        let Some(Joined::Live(known)) = self.channels.get_mut(channel) else {
            return None;
        };
        *known += 1;
        if *known != count {
            // A message is missing, here or in the engine.
            return Some(Action::Close(Closing::Restarting));
        }
        self.forward(channel, entry, sent)
    }

    /// Sends a message to the node, unless the node accepted it itself, or does not take one of its
    /// size (F1.5).
    fn forward(&self, channel: &Name, entry: &Entry, sent: &SentById) -> Option<Action> {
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
        };
        let sent = sent.get(&entry.id()).copied();
        let frames = Frames::Pair(label.compose(sent), entry.frame.clone());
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

    /// Whether the counts of the engine are those that have arrived here. A subscription can fall
    /// silent without an error.
    fn agrees_with(&self, counts: &[(Name, u64)]) -> bool {
        let differs = |(channel, count): &(Name, u64)| {
            let joined = self.channels.get(channel);
            matches!(joined, Some(Joined::Live(known)) if known != count)
        };
        !counts.iter().any(differs)
    }
}

fn send(frame: &LinkFrame) -> Action {
    Action::Send(frame.compose().into())
}
