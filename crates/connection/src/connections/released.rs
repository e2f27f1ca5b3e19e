//! Older forms of [`Connections::execute_output`]. Our own servers do not use them.

use mles_sansio::access::{Decision, Denial};
use mles_sansio::{Action, Output, control, history};

use super::Connections;
use crate::instruction::Instruction;
use crate::outbound::{FollowUp, Outbound};
use crate::transport::Socket;

/// What the node has for the sessions.
#[derive(Clone, Debug)]
pub enum Command {
    /// To execute.
    Action(Action),
    /// To log. A denial comes before the `Close` whose reason it has.
    Decision(Decision),
}

impl From<Action> for Command {
    fn from(action: Action) -> Self {
        Self::Action(action)
    }
}

#[doc(hidden)]
impl<S: Socket> Connections<S> {
    /// Executes an instruction. It has no effect on a session that no longer exists.
    pub fn apply(&mut self, instruction: impl Into<Instruction>) {
        let output = match instruction.into() {
            Instruction::Command(command) => return self.execute(command),
            Instruction::Pause(conn) => Output::History(history::Output::Pause(conn)),
            Instruction::Unpause(conn) => Output::History(history::Output::Unpause(conn)),
            Instruction::Pace(conn, pace) => Output::Control(control::Output::Pace(conn, pace)),
        };
        self.execute_output(output);
    }

    /// Executes an action that concerns sessions, or takes note of a decision.
    pub fn execute(&mut self, command: impl Into<Command>) {
        match command.into() {
            Command::Decision(decision) => self.log_decision(&decision),
            Command::Action(Action::Close { conn, why }) => {
                let denial = self.session(conn).and_then(|session| session.denial);
                let text = denial.map_or(why.reason(), Denial::reason); // A4.4
                self.close(conn, why.into(), text);
            }
            Command::Action(action) => {
                if let Some(output) = output_for_sessions(action) {
                    self.execute_output(output);
                }
            }
        }
    }
}

#[doc(hidden)]
impl Outbound {
    /// Executes an action that concerns sessions.
    pub fn execute(&mut self, action: Action) -> FollowUp {
        output_for_sessions(action).map_or(FollowUp::Nothing, |output| self.execute_output(output))
    }
}

fn output_for_sessions(action: Action) -> Option<Output> {
    Some(match action {
        Action::Send { conn, frames } => Output::Send { conn, frames },
        Action::Broadcast {
            group,
            except,
            frames,
        } => Output::Broadcast {
            group,
            except,
            frames,
        },
        Action::Replay { conn, frames } => Output::Replay { conn, frames },
        Action::Join { conn, group } => Output::Join { conn, group },
        Action::Leave { conn, group } => Output::Leave { conn, group },
        Action::Resume { conn, link } => Output::Resume { conn, link },
        Action::Ping { conn } => Output::Ping { conn },
        Action::Discard { conn } => Output::Discard { conn },
        Action::Close { conn, why } => Output::Close {
            conn,
            why: why.into(),
        },
        Action::StoreHistory { .. }
        | Action::Dial { .. }
        | Action::DialBridge { .. }
        | Action::Notice(_) => return None,
    })
}
