//! Rolling updates, as a client of the base protocol sees them. Such a client gets no notices, so
//! its server must have the whole history before it joins (V2.6).

use mles_sansio::{Role, header};

use super::network::{End, Packet};
use super::servers::secret;
use super::{Event, World};
use crate::coverage::Rare;
use crate::ledger::{Violation, number_in};
use crate::plan::{Action, CHANNELS, Key, SECOND, Step, Time};

/// The client stays connected for this long after the old server's end, which exceeds the waits
/// for a peer and for the archive.
const STAY: Time = 15 * SECOND;

/// The old server accepts a message while its successor is already starting, and a client then
/// joins the successor.
pub(super) struct Update {
    step: Step,
    predecessor: usize,
    message: usize,
    /// The successor and the client's pipe, while the client is connected.
    connection: Option<(usize, usize)>,
    has_message: bool,
}

impl World<'_> {
    pub(super) fn begin_update(&mut self, step: &Step) {
        let Some(predecessor) = self.servers[step.target].process else {
            return;
        };
        let index = self.updates.len();
        self.updates.push(Update {
            step: *step,
            predecessor,
            message: self.ledger.message_count(),
            connection: None,
            has_message: false,
        });

        self.start_process(step.target);
        self.post_to(predecessor, step.channel, 8);
        self.join_successor(index);
        self.schedule(self.now() + step.lasts, Event::EndUpdate(index));
    }

    pub(super) fn end_update(&mut self, index: usize) {
        let Update {
            step, predecessor, ..
        } = self.updates[index];
        // Otherwise a fault has ended both processes.
        if self.processes[predecessor].is_running() {
            self.stop_by_itself(predecessor);
            if self.servers[step.target].process.is_none() {
                self.start_process(step.target);
                self.join_successor(index);
            }
        }
        self.schedule(self.now() + STAY, Event::JudgeUpdate(index));
    }

    /// The process has found a file that it has not read.
    pub(super) fn restart_for_file(&mut self, process: usize) {
        if self.processes[process].is_running() {
            self.count(Rare::ServerRestartsForFile, true);
            self.stop_by_itself(process);
            self.start_process(self.processes[process].server);
        }
    }

    /// A restart that is no step of the plan.
    fn stop_by_itself(&mut self, process: usize) {
        let server = self.processes[process].server;
        self.ledger.note_step(Step {
            at: self.now(),
            action: Action::Restart,
            target: server,
            channel: 0,
            count: 0,
            size: 0,
            lasts: 0,
            choice: 0,
        });
        self.note_stop(server);
        self.stop_process(process);
    }

    /// A successor that waits for the file holds the connection.
    fn join_successor(&mut self, index: usize) {
        let Update {
            step, predecessor, ..
        } = self.updates[index];
        let current = self.servers[step.target].process;
        let Some(successor) = current.filter(|process| *process != predecessor) else {
            return;
        };

        let (uid, channel) = (format!("printer{index}"), CHANNELS[step.channel]);
        let header = header::compose(&uid, channel, secret(Key::Operator).as_ref());

        let pipe = self.connect(End::BaseClient(index), successor);
        self.updates[index].connection = Some((successor, pipe));
        self.opened(successor, pipe ^ 1, Role::Accepted);
        self.write(pipe, Packet::Frame(header));
    }

    pub(super) fn base_client_receives(&mut self, index: usize, packet: Packet) {
        let update = &mut self.updates[index];
        match packet {
            Packet::Frame(frame) => {
                update.has_message |= number_in(&frame.payload) == Some(update.message);
            }
            Packet::Close(_) | Packet::Reset => self.disconnect_base_client(index),
            Packet::Ping | Packet::Pong | Packet::Written | Packet::Drained => {}
        }
    }

    fn disconnect_base_client(&mut self, index: usize) {
        if let Some((_, pipe)) = self.updates[index].connection.take() {
            self.close(pipe, Packet::Reset);
        }
    }

    /// If the successor's window contains the message, its connected member must have got it.
    pub(super) fn judge_update(&mut self, index: usize) {
        let update = &self.updates[index];
        let Some((successor, pipe)) = update.connection else {
            return;
        };
        let (message, has_message) = (update.message, update.has_message);
        let channel = CHANNELS[update.step.channel];

        let is_in_window = self.processes[successor].inspect(|node| {
            node.history(channel)
                .any(|record| number_in(&record.frame.payload) == Some(message))
        });
        // A clock that is ahead lets a message expire for every newcomer, even if it stays in the window.
        let step = update.step;
        let may_have_expired =
            self.ledger
                .may_expire_early(step.target, step.channel, step.at..=self.now());
        let is_owed =
            is_in_window == Some(true) && !may_have_expired && self.pipes[pipe ^ 1].is_idle();
        if is_owed && !has_message {
            self.early_violation.get_or_insert(Violation::new(
                "a rolling update hides no message from a client of the base protocol",
                format!("Base client {index} is connected, but has not got m{message}."),
            ));
        }
        self.count(Rare::BaseClientFollowsUpdate, has_message);
        self.disconnect_base_client(index);
    }
}
