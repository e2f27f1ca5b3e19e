//! An older form of the [outputs](mles_sansio::Output) for sessions. Our own servers do not use it.

use mles_sansio::access::Decision;
use mles_sansio::control::Pace;
use mles_sansio::{Action, ConnId};

use crate::connections::Command;

/// The input of [`Connections::apply`](crate::connections::Connections::apply). It extends [`Command`], which cannot
/// gain variants.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Instruction {
    /// An action to execute, or a decision to log.
    Command(Command),
    /// Stop reading from a session (V4.7). Events that were already read are still reported.
    ///
    /// The session keeps receiving, and the node can close it. A socket error ends it, but the end of its input is
    /// reported only after [`Unpause`](Self::Unpause) and after all unread messages.
    Pause(ConnId),
    /// Continue to read from a session. One of these ends any number of pauses.
    Unpause(ConnId),
    /// Change how the messages of a session are read (A8.2). This is independent of pauses.
    Pace(ConnId, Pace),
}

impl Instruction {
    /// The session of anything but an [`Action`], which may concern a group instead.
    #[must_use]
    pub fn session(&self) -> Option<ConnId> {
        match self {
            Self::Command(Command::Action(_)) => None,
            Self::Command(Command::Decision(Decision { conn, .. }))
            | Self::Pace(conn, _)
            | Self::Pause(conn)
            | Self::Unpause(conn) => Some(*conn),
        }
    }
}

impl From<Command> for Instruction {
    fn from(command: Command) -> Self {
        Self::Command(command)
    }
}

impl From<Action> for Instruction {
    fn from(action: Action) -> Self {
        Self::Command(action.into())
    }
}
