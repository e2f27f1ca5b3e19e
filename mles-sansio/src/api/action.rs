//! The outputs of [`Node::handle`](crate::Node::handle), a subset of [`Output`].

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use crate::Arc;
use crate::access::Decision;
use crate::api::{
    BridgeId, Closing, ConnId, DialId, Entry, EntryId, Frame, Frames, GroupId, Name, Notice,
    Output, PeerId, Sent,
};

/// An output of [`Node::handle`](crate::Node::handle). New programs use [`Output`], which also covers
/// the optional features.
///
/// The runtime executes actions in order, and sends each connection its frames in that order. An
/// action for a connection that no longer exists has no effect.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// Queue frames for one connection.
    Send {
        /// The recipient.
        conn: ConnId,
        /// A pair is queued whole or not at all.
        frames: Frames,
    },
    /// Queue frames for every member of a group except one.
    Broadcast {
        /// The recipients.
        group: GroupId,
        /// The member that is left out: the sender (M1.2).
        except: Option<ConnId>,
        /// A pair is queued whole or not at all.
        frames: Frames,
    },
    /// Stream these frames to a connection as fast as its socket accepts them. They bypass the
    /// outbox and precede everything queued later. Then report
    /// [`Event::Replayed`](crate::Event::Replayed) (J2.1, L3.6).
    ///
    /// The node uses it for the history of a joiner, and for every batch on links and bridges.
    Replay {
        /// The recipient.
        conn: ConnId,
        /// In order, for a joiner oldest first.
        frames: Arc<[Frame]>,
    },
    /// Make a connection a member of a group: the members of a channel. It is not a member of any other.
    Join {
        /// The new member.
        conn: ConnId,
        /// Created with its first member.
        group: GroupId,
    },
    /// End a membership. A group without members is deleted.
    Leave {
        /// The former member.
        conn: ConnId,
        /// The group that it leaves.
        group: GroupId,
    },
    /// Read from a connection. The node asks for this once it has accepted the header; from then on
    /// the runtime's own limit on message size applies (M4.1).
    Resume {
        /// The connection to read from.
        conn: ConnId,
        /// Whether it is a link. Headers on a link have up to [`LINK_HEADER_MAX`] bytes, even if
        /// the runtime's limit is smaller (F1.1). The node checks the size of payloads itself.
        ///
        /// [`LINK_HEADER_MAX`]: crate::peering::wire::LINK_HEADER_MAX
        link: bool,
    },
    /// Send a ping ahead of what is queued (K1.1, J1.2).
    Ping {
        /// The recipient.
        conn: ConnId,
    },
    /// Drop everything queued for a connection, the replay included, except a frame that is partly
    /// written. Report [`Event::Drained`](crate::Event::Drained) when the socket has accepted that
    /// frame and is writable again (L2.5, L3.4).
    Discard {
        /// The connection whose queue is dropped.
        conn: ConnId,
    },
    /// Close the connection and end its membership: send what is queued, then the close frame, wait
    /// a limited time for the reply, and drop the transport. The node has already forgotten the
    /// connection and needs no report.
    Close {
        /// The connection to close.
        conn: ConnId,
        /// Close code and reason.
        why: Closing,
    },
    /// Store an accepted message durably. Only with [`Config::store_history`](crate::Config).
    /// Skip messages that the history [does not admit](crate::Config::history_admits).
    StoreHistory {
        /// The message's channel.
        channel: Name,
        /// The message.
        entry: Entry,
    },
    /// Connect to a peer: TLS, then a WebSocket with the subprotocol and a fresh nonce, all within
    /// the handshake timeout. Answered once, by [`Event::Opened`](crate::Event::Opened) with
    /// [`Role::Dialed`](crate::Role::Dialed) or by [`Event::DialFailed`](crate::Event::DialFailed).
    Dial {
        /// The peer to dial.
        peer: PeerId,
    },
    /// Connect to a server without peering: TLS, then a WebSocket with the subprotocol and without
    /// a nonce. Answered once, by [`Event::Opened`](crate::Event::Opened) with
    /// [`Role::Bridged`](crate::Role::Bridged) or by
    /// [`Event::BridgeFailed`](crate::Event::BridgeFailed).
    ///
    /// The runtime reports the connection as lost when written bytes are not acknowledged within 10
    /// s, and when the other end is silent and its host does not answer TCP keep-alive.
    DialBridge {
        /// The server to dial.
        bridge: BridgeId,
        /// Identifies this request.
        dial: DialId,
    },
    /// An occurrence to log or count.
    Notice(Notice),
}

impl TryFrom<Output> for Action {
    /// An output that no action represents completely.
    type Error = Output;

    /// A [`Close`](Output::Close) gets the [nearest reason](crate::CloseReason::closing).
    #[inline]
    fn try_from(output: Output) -> Result<Self, Output> {
        Ok(match output {
            Output::Send { conn, frames } => Self::Send { conn, frames },
            Output::Broadcast {
                group,
                except,
                frames,
            } => Self::Broadcast {
                group,
                except,
                frames,
            },
            Output::Replay { conn, frames } => Self::Replay { conn, frames },
            Output::Join { conn, group } => Self::Join { conn, group },
            Output::Leave { conn, group } => Self::Leave { conn, group },
            Output::Resume { conn, link } => Self::Resume { conn, link },
            Output::Ping { conn } => Self::Ping { conn },
            Output::Discard { conn } => Self::Discard { conn },
            Output::Close { conn, why } => Self::Close {
                conn,
                why: why.closing(),
            },
            Output::Dial { peer } => Self::Dial { peer },
            Output::DialBridge { bridge, dial } => Self::DialBridge { bridge, dial },
            Output::Notice(notice) => Self::Notice(notice),
            Output::Store { .. }
            | Output::CorrectDates(_)
            | Output::Decision(_)
            | Output::Push(_)
            | Output::History(_)
            | Output::Control(_)
            | Output::Silence(_)
            | Output::Identified(_)
            | Output::Published(_) => return Err(output),
        })
    }
}

/// The actions of one event, in order. It borrows the node, so the next event has to wait until
/// these are taken.
#[derive(Debug)]
#[must_use = "actions that are not executed are lost to the clients"]
pub struct Actions<'a> {
    pub(crate) queue: &'a mut VecDeque<Action>,
    /// The entry to store that has a [`Sent`]. An event brings one at most.
    pub(crate) sent: Option<(EntryId, Sent)>,
    pub(crate) decisions: &'a mut Vec<Decision>,
}

impl Actions<'_> {
    /// Whom the [rules](crate::Node::set_rules) have admitted or put out. A runtime that ignores this
    /// closes the same connections, but with the reason of a wrong key.
    pub fn take_decisions(&mut self) -> impl Iterator<Item = Decision> {
        self.decisions.drain(..)
    }

    /// The same actions, each [`Action::StoreHistory`] with the [`Sent`] of its entry (E3.6).
    pub fn with_sent(self) -> impl Iterator<Item = (Action, Option<Sent>)> {
        let known = self.sent;
        self.map(move |action| {
            let is_its = |(id, _): &(EntryId, Sent)| {
                matches!(&action, Action::StoreHistory { entry, .. } if entry.id() == *id)
            };
            let sent = known.filter(is_its).map(|(_, sent)| sent);
            (action, sent)
        })
    }
}

impl Iterator for Actions<'_> {
    type Item = Action;

    fn next(&mut self) -> Option<Action> {
        self.queue.pop_front()
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.queue.len(), Some(self.queue.len()))
    }
}

impl ExactSizeIterator for Actions<'_> {}
