//! The runtime of a port: it connects the program to the world.

use mles_sansio::{Input, NodeId, Seed};
use serde_json::json;

use super::network::{End, Packet};
use super::servers::PEER_KEY;
use super::{Event, World, abort};
use crate::plan::{Key, MILLISECOND, Time};
use crate::port::{Port, PortAction};
use crate::trace::{Call, shorten};

/// A port does not say when its next timer is due, so it learns the time at least this often.
const TICK: Time = 500 * MILLISECOND;

impl World<'_> {
    fn port(&mut self) -> &mut Port {
        let setup = self.setup.port.as_ref().expect("the plan has a port");
        self.port.get_or_insert_with(|| Port::new(setup))
    }

    pub(super) fn start_port(&mut self, server: usize, generation: usize) -> NodeId {
        // `mles-oracle` accepts only the ids of such seeds.
        let uid = NodeId::of(&Seed(
            [(self.setup.seed % 100 + 1 + generation as u64) as u8; 32],
        ));
        let settings = json!({
            "uid": uid.to_string(),
            "clock": self.servers[server].machine.date(),
            "key": format!("{:?}", Key::Operator),
            "peer_key": PEER_KEY,
            "limit": self.setup.limits.window,
        });
        let now = self.now();
        self.port().start(&settings, now).unwrap_or_else(abort);
        uid
    }

    /// Passes the time, and then the waiting events, to the port.
    pub(super) fn settle_port(&mut self, process: usize) {
        let now = self.now();
        let actions = self.port().advance_to(now).unwrap_or_else(abort);
        self.execute_for_port(process, actions);
        while let Some(input) = self.processes[process].next_port_input() {
            if let Input::Event(event) = input {
                let actions = self.port().handle(&event).unwrap_or_else(abort);
                self.execute_for_port(process, actions);
            }
        }
        self.schedule(now + TICK, Event::NodeTimer(process));
    }

    fn execute_for_port(&mut self, process: usize, actions: Vec<PortAction>) {
        let peers = self.servers[self.processes[process].server].peers.clone();
        if self.recording.is_some()
            && let Some((line, answer)) = self.port().exchange.take()
        {
            self.record_call(Call {
                actor: self.name_of(End::Process(process)),
                input: shorten(&line),
                outputs: answer
                    .iter()
                    .map(|action| shorten(&action.to_string()))
                    .collect(),
            });
        }
        for action in actions {
            match action {
                PortAction::Send(pipe, _) | PortAction::Ping(pipe) | PortAction::Close(pipe, _)
                    if self
                        .pipes
                        .get(pipe)
                        .is_none_or(|pipe| pipe.from != End::Process(process)) =>
                {
                    abort(
                        self.port()
                            .reject(&format!("The port has no connection c{pipe}.")),
                    )
                }
                PortAction::Dial(peer) if !peers.contains(&peer) => abort(
                    self.port()
                        .reject(&format!("The port has no peer s{peer}.")),
                ),
                PortAction::Send(pipe, frame) => self.write(pipe, Packet::Frame(frame)),
                PortAction::Ping(pipe) => self.write(pipe, Packet::Ping),
                PortAction::Close(pipe, code) => self.process_closes(process, pipe, code),
                PortAction::Dial(peer) => self.dial(process, peer),
            }
        }
    }
}
