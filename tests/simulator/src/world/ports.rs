//! The runtime of a port: it connects the program to the world.

use mles_sansio::{Input, NodeId, Seed};
use serde_json::json;

use super::network::{End, Packet};
use super::{Event, World, abort};
use crate::duties::{PEER_KEY, blame};
use crate::plan::Key;
use crate::port::{Port, PortAction, TICK};
use crate::trace::{Call, shorten};

impl World<'_> {
    fn port(&mut self, server: usize) -> &mut Port {
        let setup = self.setup.port.as_ref().expect("the plan has a port");
        self.ports.entry(server).or_insert_with(|| Port::new(setup))
    }

    pub(super) fn start_port(&mut self, server: usize, generation: usize) -> NodeId {
        // `mles-oracle` accepts only the ids of such seeds.
        let uid = NodeId::of(&Seed(
            [(self.setup.seed % 100 + 1 + (30 * server + generation) as u64) as u8; 32],
        ));
        let settings = json!({
            "uid": uid.to_string(),
            "clock": self.servers[server].machine.date(),
            "key": format!("{:?}", Key::Operator),
            "peer_key": PEER_KEY,
            "limit": self.setup.limits.window,
        });
        let now = self.now();
        self.port(server)
            .start(&settings, now)
            .unwrap_or_else(abort);
        uid
    }

    /// Passes the time, and then the waiting events, to the port.
    pub(super) fn settle_port(&mut self, process: usize) {
        let now = self.now();
        let server = self.processes[process].server;
        let actions = self.port(server).advance_to(now).unwrap_or_else(abort);
        self.execute_for_port(process, None, actions);
        while let Some(input) = self.processes[process].next_port_input() {
            if let Input::Event(event) = input {
                let actions = self.port(server).handle(&event).unwrap_or_else(abort);
                self.execute_for_port(process, Some(event), actions);
            }
        }
        self.schedule(now + TICK, Event::NodeTimer(process));
    }

    /// The actions answer an event, or else the passing of time.
    fn execute_for_port(
        &mut self,
        process: usize,
        event: Option<mles_sansio::Event>,
        actions: Vec<PortAction>,
    ) {
        let server = self.processes[process].server;
        if self.recording.is_some()
            && let Some((line, answer)) = self.port(server).exchange.take()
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
        let time = self.port(server).time;
        let observer = self.processes[process]
            .observer
            .as_mut()
            .expect("a port is observed");
        let verdict = match event {
            Some(event) => observer.monitor.step(time, &[event], &actions),
            None => observer.monitor.pass_time(time, &actions),
        };
        for pipe in actions.iter().filter_map(PortAction::connection) {
            if self
                .pipes
                .get(pipe)
                .is_none_or(|pipe| pipe.from != End::Process(process))
            {
                return abort(
                    self.port(server)
                        .reject(&format!("The port has no connection c{pipe}.")),
                );
            }
        }
        if let Err(violation) = verdict {
            let violation = blame(&format!("Server {server} (the port)"), violation);
            return abort(self.port(server).explain(&violation));
        }
        for action in actions {
            match action {
                PortAction::Send(pipe, frame) => self.write(pipe, Packet::Frame(frame)),
                PortAction::Ping(pipe) => self.write(pipe, Packet::Ping),
                PortAction::Close(pipe, code) => self.close(pipe, Packet::Close(code)),
                // Only a port that is shutting down gets here with an unknown peer.
                PortAction::Dial(peer) if peer >= self.servers.len() => {}
                PortAction::Dial(peer) => self.dial(process, peer),
            }
        }
    }
}
