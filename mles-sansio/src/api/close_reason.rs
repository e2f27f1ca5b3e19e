//! Why the node sends a close frame (spec: X1).

use crate::access::Refusal;
use crate::types::Violation;

/// Why the node sends a close frame.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum CloseReason {
    /// The reply to the client's close frame.
    Answer,
    /// The server restarts.
    Restarting,
    /// A connection between nodes that is no longer needed (O1.10).
    Unneeded,
    /// The client violated a rule.
    Violation(Violation),
    /// The access rules refuse the client, or the operator has blocked it.
    Denied(Refusal),
}

impl CloseReason {
    /// The code for the close frame (X1.3).
    #[must_use]
    pub const fn code(&self) -> u16 {
        match self {
            Self::Answer | Self::Unneeded => 1000,
            Self::Restarting => 1012,
            Self::Violation(violation) => violation.code(),
            Self::Denied(refusal) => refusal.denial.code(),
        }
    }

    /// The text for the close frame, at most 123 bytes (X1.1, A4.4).
    #[must_use]
    pub fn reason(&self) -> &str {
        match self {
            Self::Answer => "",
            Self::Unneeded => "not needed any more",
            Self::Restarting => "server is restarting: reconnect",
            Self::Violation(violation) => violation.reason(),
            Self::Denied(refusal) => refusal.text.as_deref().unwrap_or(refusal.denial.reason()),
        }
    }
}
