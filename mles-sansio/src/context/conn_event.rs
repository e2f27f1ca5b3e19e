//! Events of an open connection, as the part that owns it gets them.

use crate::api::{Ending, Fault};
use crate::types::{Frame, Violation};

/// The variants are those of [`Event`](crate::Event), which explains them.
#[derive(Debug)]
pub(crate) enum ConnEvent {
    Frame(Frame),
    Heard,
    Pong,
    Replayed,
    Overrun,
    Drained,
    Faulted(Fault),
    Closed(Ending),
}

impl Fault {
    /// The violation if the fault is in the first message of a connection.
    pub(crate) fn in_header(self) -> Violation {
        match self {
            Self::TooBig => Violation::HeaderTooBig,   // H2.1
            Self::NotUtf8 => Violation::HeaderNotJson, // H1.2
            Self::Protocol | Self::NoRoom => self.in_message(),
        }
    }

    /// The violation if the fault is in a later message.
    pub(crate) fn in_message(self) -> Violation {
        match self {
            Self::TooBig => Violation::MessageTooBig, // M4.2
            Self::NotUtf8 => Violation::NotUtf8,
            Self::Protocol => Violation::Protocol,
            Self::NoRoom => Violation::NoRoom, // M4.6
        }
    }
}
