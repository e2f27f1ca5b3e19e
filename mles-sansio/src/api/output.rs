//! Everything that [`Node::step`](crate::Node::step) asks of the runtime.

use alloc::collections::VecDeque;

use crate::api::{CloseReason, Notice};
use crate::publish::{Identity, Published, Rejection};
use crate::types::{BridgeId, ConnId, DialId, Entry, Frame, Frames, GroupId, Name, PeerId, Record};
use crate::{Arc, control, history, push, silence};

/// One thing for the runtime to do.
///
/// The runtime executes outputs in order, and sends each connection its frames in that order. An
/// output for a connection that no longer exists has no effect.
///
/// Later versions add variants only for features that the runtime has enabled. To be told about a
/// variant that your `match` ignores, enable Clippy's lint `wildcard_enum_match_arm`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Output {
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
        /// Whether it is a link. Headers on a link have up to 64 KiB, even if the runtime's
        /// limit is smaller (F1.1). The node checks the size of payloads itself.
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
        /// The code and the reason for the close frame.
        why: CloseReason,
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
    /// Store a message or an announcement, so that [`Input::Restore`](crate::Input::Restore) can
    /// bring it back after a restart. The node emits this only with
    /// [`Config::store_history`](crate::Config::store_history). Skip messages that the history
    /// [does not admit](crate::Config::history_admits).
    Store {
        /// The message's channel.
        channel: Name,
        /// The message.
        record: Record,
        /// The name of the rule that has admitted the sender, if the sender is a client of this node.
        who: Option<Name>,
    },
    /// The node has accepted a message from a member, a peer or a bridge. Announcements of joins
    /// are left out. The node emits this only with
    /// [`Config::report_messages`](crate::Config::report_messages).
    Message {
        /// The message's channel.
        channel: Name,
        /// The message, with its sender's `uid` and its `frame`.
        entry: Entry,
    },
    /// The access rules have admitted a client. This is for logs and metrics. A refusal is a
    /// [`Close`](Self::Close) with [`CloseReason::Denied`].
    Admitted {
        /// The client.
        conn: ConnId,
        /// The name of the rule that has admitted the client.
        who: Name,
    },
    /// Send a notification, or update a stored subscription.
    Push(push::Output),
    /// Store a deletion or a loss, read from the archive, or pause a session.
    History(history::Output),
    /// The answer to [`Input::Identify`](crate::Input::Identify), in the same step.
    Identified(Result<Identity, Rejection>),
    /// The answer to [`Input::Publish`](crate::Input::Publish). It comes in the same step, after the
    /// message's [`Store`](Self::Store).
    Published(Result<Published, Rejection>),
    /// An occurrence to log or count.
    Notice(Notice),
    /// Slow a session down, or pass an answer to the operator.
    Control(control::Output),
    /// Store the state of a watched channel.
    Silence(silence::Output),
}

/// The outputs of one step, in order. Take all of them before the next step.
#[derive(Debug)]
#[must_use = "outputs that are not executed are lost to the clients"]
pub struct Outputs<'a>(pub(crate) &'a mut VecDeque<Output>);

impl Iterator for Outputs<'_> {
    type Item = Output;

    #[inline]
    fn next(&mut self) -> Option<Output> {
        self.0.pop_front()
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.0.len(), Some(self.0.len()))
    }
}

impl ExactSizeIterator for Outputs<'_> {}
