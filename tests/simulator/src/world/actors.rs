//! Describes the current state of the servers and clients, for a recording.

use std::collections::{BTreeMap, BTreeSet};

use mles_sansio::Node;

use super::World;
use super::network::End;
use super::recording::Recording;
use crate::plan::CHANNELS;
use crate::trace::{Actor, Message};

/// The page has room for this many messages of an actor.
const MESSAGES_SHOWN: usize = 4;

pub(super) fn server_key(server: usize) -> String {
    format!("Server {server}")
}

fn listing(heading: &'static str, messages: &[Message]) -> Actor {
    Actor {
        heading,
        count: messages.len(),
        messages: messages[messages.len().saturating_sub(MESSAGES_SHOWN)..].to_vec(),
        ..Actor::default()
    }
}

impl World<'_> {
    /// The name of an end in stories and violations.
    pub(super) fn key_of(&self, end: End) -> String {
        match end {
            End::Process(process) => server_key(self.processes[process].server),
            End::Member(_) | End::Watcher(_) | End::BaseClient(_) => end.to_string(),
        }
    }

    pub(super) fn name_of(&self, end: End) -> String {
        match end {
            End::Member(member) => self.setup.name_on_stage(member),
            End::Process(_) | End::Watcher(_) | End::BaseClient(_) => None,
        }
        .unwrap_or_else(|| self.key_of(end))
    }

    pub(super) fn server_with_id(&self, uid: &str) -> String {
        let process = self
            .processes
            .iter()
            .find(|process| process.uid.to_string() == uid);
        process.map_or("?".to_owned(), |process| process.server.to_string())
    }

    pub(super) fn actors(&self, recording: &Recording) -> BTreeMap<String, Actor> {
        let received = |end| recording.received.get(&end).map_or(&[][..], Vec::as_slice);
        // Later items replace earlier ones, so these are the newest process and the newest connection of each.
        let servers =
            BTreeMap::from_iter(self.processes.iter().map(|process| process.server).zip(0..));
        let members = self
            .members
            .iter()
            .zip(0..)
            .filter(|(member, _)| member.runs > 0);
        let mut homes = BTreeMap::from_iter(
            members.map(|(member, index)| (End::Member(index), member.setup.server)),
        );
        for pair in self.pipes.chunks(2) {
            if let (client, End::Process(process)) = (pair[0].from, pair[1].from) {
                homes.insert(client, self.processes[process].server);
            }
        }
        let mut actors = BTreeMap::new();
        for (server, process) in servers {
            actors.insert(
                server_key(server),
                self.server_actor(process, received(End::Process(process))),
            );
        }
        for (end, server) in homes {
            if let End::Member(index) | End::Watcher(index) = end {
                let actor = Actor {
                    name: self.name_of(end),
                    index,
                    home: Some(server_key(server)),
                    is_up: !self.pipes_of(end).is_empty(),
                    ..listing("received", received(end))
                };
                actors.insert(self.key_of(end), actor);
            }
        }
        actors
    }

    fn server_actor(&self, index: usize, received: &[Message]) -> Actor {
        let process = &self.processes[index];
        let (server, is_up) = (process.server, process.is_running());
        let upstream = self
            .upstream_of(server)
            .map(|above| self.key_of(End::Process(above)));
        let path = |node: &Node| {
            Vec::from_iter(
                node.path()
                    .iter()
                    .map(|uid| self.server_with_id(&uid.to_string())),
            )
        };
        let id = process.uid.to_string();
        let (note, messages) = match process.inspect(|node| (path(node), self.history_of(node))) {
            Some((path, history)) => (
                format!("id {id:.4}  path [{}]", path.join(" ")),
                listing("history", &history),
            ),
            // The history of a port is not visible from outside.
            None if is_up => (
                format!("id {id:.4}  your port"),
                listing("received", received),
            ),
            None => (String::new(), Actor::default()),
        };
        let others = self
            .pipes_of(End::Process(index))
            .into_iter()
            .map(|pipe| self.pipes[pipe ^ 1].from);
        let connected = BTreeSet::from_iter(others.filter(|end| matches!(end, End::Process(_))));
        let own = &self.servers[server];
        let cut_off = own
            .peers
            .iter()
            .filter(|peer| self.is_cut_off(server, **peer));
        Actor {
            name: server_key(server),
            index: server,
            is_up,
            is_root: is_up && upstream.is_none(),
            note,
            upstream,
            peers: own.peers.iter().copied().map(server_key).collect(),
            connected: connected.into_iter().map(|end| self.key_of(end)).collect(),
            unreachable: cut_off
                .chain(&own.cut_lines)
                .copied()
                .map(server_key)
                .collect(),
            ..messages
        }
    }

    /// The windows of all channels, by date.
    fn history_of(&self, node: &Node) -> Vec<Message> {
        let mut dated = Vec::new();
        for channel in CHANNELS {
            for entry in node.history(channel) {
                if let Some(mut message) = Message::of(&entry.frame.payload) {
                    if self.setup.channels > 1 {
                        message.text += &format!(" in {channel}");
                    }
                    dated.push((entry.ts, message));
                }
            }
        }
        dated.sort_by_key(|(date, _)| *date);
        dated.into_iter().map(|(_, message)| message).collect()
    }
}
