//! Why a server closes a connection, with close codes and reasons (spec: X1).

use core::fmt;

/// Declares each violation with its close code (X1.3) and reason in one place.
macro_rules! violations {
    ($($(#[$doc:meta])+ $name:ident: $code:literal => $reason:literal,)+) => {
        /// A violated rule, one variant for each.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Violation {
            $($(#[$doc])+ $name,)+
        }

        impl Violation {
            /// All violations, in order of declaration.
            #[doc(hidden)]
            pub const ALL: [Self; 35] = [$(Self::$name,)+];

            /// The close code (X1.3).
            #[must_use]
            pub const fn code(self) -> u16 {
                match self {
                    $(Self::$name => $code,)+
                }
            }

            /// A reason that tells the user what to do: at most 123 bytes, and nothing that the
            /// client sent (X1.1, X1.2).
            #[must_use]
            pub const fn reason(self) -> &'static str {
                match self {
                    $(Self::$name => $reason,)+
                }
            }
        }
    };
}

violations! {
    /// A violation of RFC 6455.
    Protocol: 1002 => "frame violates RFC 6455",
    /// Text that is not UTF-8.
    NotUtf8: 1007 => "text is not UTF-8: send bytes as a binary message",
    /// A message above the server's size limit (M4.2).
    MessageTooBig: 1009 => "message too big for this server",
    /// The budget for unfinished messages is exhausted (M4.6).
    NoRoom: 4004 => "no room for this message now: send it again later",
    /// The first frame is longer than [`HEADER_MAX`](crate::HEADER_MAX) bytes (H2.1).
    HeaderTooBig: 4000 => "header too big: at most 4096 bytes",
    /// The first frame is binary (H1.1).
    HeaderNotText: 4000 => "header missing: the first frame must be text",
    /// The first frame is not one JSON object (H1.2).
    HeaderNotJson: 4000 => "header is not one JSON object",
    /// A member's value nests more than 16 deep (H1.7).
    HeaderTooDeep: 4000 => "header nests more than 16 deep",
    /// A member's name occurs twice in one object (H1.8).
    HeaderRepeatedMember: 4000 => "header repeats a member",
    /// `uid` or `channel` is missing (H1.3).
    HeaderMissingMember: 4000 => "header needs uid and channel",
    /// `uid`, `channel` or `auth` is not a string (H1.3, H1.5), or `peer` is not a boolean (H4.2).
    HeaderWrongType: 4000 =>
        "header member of wrong type: uid, channel and auth are strings, peer a boolean",
    /// `uid` or `channel` is empty (H1.4).
    HeaderEmptyName: 4000 => "uid and channel must not be empty",
    /// `uid` or `channel` contains NUL or a lone surrogate (H1.9).
    HeaderBadName: 4000 => "uid or channel holds NUL or a lone surrogate",
    /// No valid header in time (H3.1).
    HeaderTimeout: 4003 => "no header in time: send uid and channel as the first frame",
    /// A peering handshake at a server that does not accept peers (H4.3).
    PeerRefused: 4011 => "this server takes no peers",
    /// The server has a key and the header has no `auth` (A2.1).
    AuthMissing: 4001 => "this server has a key: send auth",
    /// `auth` is not 1 to 16 hexadecimal digits (A1.4).
    AuthMalformed: 4001 => "auth is not 1 to 16 hexadecimal digits",
    /// `auth` is not the hash of uid, channel and key (A2.2, A2.4).
    AuthMismatch: 4001 => "auth does not fit uid, channel and key",
    /// Another live session has this uid on this channel (J1.3).
    Duplicate: 4002 => "this uid is on the channel already",
    /// No answer to pings (J1.5, K1.2).
    NoAnswer: 4005 => "no answer to pings",
    /// The session read too slowly and missed frames (L2.5).
    Lagging: 4008 => "read too slowly: reconnect and take the gap from the history",
    /// The upgrade request of a peer had no nonce (O1.1).
    PeerWithoutNonce: 4011 => "the upgrade request had no Mles-Nonce",
    /// The `auth` of a peer is missing or wrong (O1.4).
    PeerAuth: 4001 => "auth does not fit uid, channel, peer key and nonces",
    /// A peer's clock is more than ten minutes behind (O1.7).
    PeerClockBehind: 4011 => "your clock is more than ten minutes behind ours: set one of them",
    /// A peer's clock is more than ten minutes ahead (O1.7).
    PeerClockAhead: 4011 => "your clock is more than ten minutes ahead of ours: set one of them",
    /// A path of more than 64 nodes (R1.7).
    PathTooLong: 4011 => "more than 64 nodes in a row",
    /// The peer is this node itself or above it, or the link closes a ring that this node has to
    /// cut (R1.1, R1.3).
    PeerLoop: 4010 => "this link would close a ring",
    /// A peer did not answer a turn in time (G1.7).
    TurnTimeout: 4003 => "no answer to a turn in time",
    /// A newer link of the same node replaces this one (O1.6).
    LinkReplaced: 4002 => "a newer link of the same node is here",
    /// The limit on links is reached (O1.9).
    TooManyLinks: 4004 => "no room for one more link",
    /// A frame that is not allowed in this state, or from this end of a link (F1.4).
    LinkFrame: 4012 => "a frame that may not be sent here",
    /// A node id other than that of the handshake (F1.4).
    LinkUid: 4012 => "uid is not that of the handshake",
    /// A payload above the limit announced in the handshake (F1.5).
    LinkPayloadTooBig: 4012 => "payload above the max of the handshake",
    /// A time stamp far ahead of the sender's own clock (F1.6).
    LinkTime: 4012 => "time stamp more than two hours ahead of your own clock",
    /// Too many refused joins whose refusals the peer does not read (C1.8).
    LinkFlood: 4004 => "too many joins that had to be refused",
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.reason())
    }
}
