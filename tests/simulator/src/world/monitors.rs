//! Shows the events and actions of a process to the monitor of its duties.

use mles_sansio::{Event, Node};

use super::actors::server_key;
use super::network::Packet;
use super::{World, abort};
use crate::duties::{Monitor, Settings, blame};
use crate::plan::{CHANNELS, MILLISECOND, SKEW_MAX};
use crate::port::PortAction;

pub(super) struct Observer {
    pub(super) monitor: Monitor,
    /// What one of our nodes has received and done since its last judgment.
    pub(super) events: Vec<Event>,
    pub(super) actions: Vec<PortAction>,
}

impl Observer {
    pub(super) fn note_packet(&mut self, pipe: usize, packet: &Packet) {
        match packet {
            Packet::Frame(frame) => self.actions.push(PortAction::Send(pipe, frame.clone())),
            Packet::Ping => self.actions.push(PortAction::Ping(pipe)),
            Packet::Close(code) => self.actions.push(PortAction::Close(pipe, *code)),
            Packet::Pong | Packet::Reset | Packet::Written | Packet::Drained => {}
        }
    }
}

impl World<'_> {
    /// The monitor knows nothing of archives, so it watches the runs that are judged by their traffic.
    pub(super) fn observe(&mut self, index: usize) {
        if self.traffic.is_none() {
            return;
        }
        let now = self.now();
        let process = &mut self.processes[index];
        let port = self
            .setup
            .port
            .as_ref()
            .filter(|_| process.port_inputs.is_some());
        let settings = Settings {
            uid: process.uid.to_string(),
            epoch: process.threads.machine.date() - now,
            // V8.1: the counter of our server follows the fastest clock of the network.
            lead: if port.is_some() {
                0
            } else {
                50 * MILLISECOND + SKEW_MAX
            },
            limit: self.setup.limits.window,
            channel_bytes: self.setup.limits.channel_bytes as usize,
            known: port.map(|port| port.known.clone()).unwrap_or_default(),
        };
        let mut monitor = Monitor::new(settings, now);
        for channel in CHANNELS {
            process.inspect(|node| {
                // The order of arrival decides which of two copies a member gets (V7.6).
                let mut records = Vec::from_iter(node.history(channel));
                records.sort_by_key(|record| record.stamp);
                for record in records {
                    monitor.restore(channel, record);
                }
            });
        }
        process.observer = Some(Observer {
            monitor,
            events: Vec::new(),
            actions: Vec::new(),
        });
    }

    /// The monitor must know whether a timer or a simultaneous event came first.
    pub(super) fn fire_due_timers(&mut self, index: usize) {
        let process = &self.processes[index];
        if process.observer.is_some()
            && let Some((at, _)) = process.inspect(Node::next_timeout).flatten()
            && process.threads.started + at.as_micros() <= self.now()
        {
            self.fire_node_timer(index);
        }
    }

    /// Judges what one of our nodes has done, before its dials add further events.
    pub(super) fn judge_node(&mut self, index: usize, dials: &[usize]) {
        let process = &mut self.processes[index];
        let Some(observer) = &mut process.observer else {
            return;
        };
        let events = std::mem::take(&mut observer.events);
        let mut actions = std::mem::take(&mut observer.actions);
        actions.extend(dials.iter().copied().map(PortAction::Dial));
        observer.monitor.busy = self
            .open_pipes
            .iter()
            .copied()
            .filter(|pipe| self.pipes[*pipe].is_busy())
            .collect();
        if let Err(violation) = observer.monitor.step(self.clock.now(), &events, &actions) {
            abort(blame(&server_key(process.server), violation))
        }
    }
}
