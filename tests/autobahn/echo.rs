//! An echo server for WebSocket test suites (feature `echo`). It wraps the node: each session is alone on a channel,
//! and gets its own messages back.

use std::collections::HashMap;
use std::ops::Deref;
use std::time::Duration;
use std::vec::Drain;

use mles_sansio::history::{Restored, StoredState};
use mles_sansio::publish::Rejection;
use mles_sansio::{
    Config, ConnId, Ending, Event, Frame, GroupId, Input, Name, Now, Output, Record, Role, Seed,
};

/// Printed at startup.
pub const WARNING: &str =
    "THIS IS AN ECHO SERVER FOR TESTS, NOT A MLES SERVER. CLIENTS GET ONLY THEIR OWN MESSAGES";

/// Replaces the node.
#[derive(Debug)]
pub struct Node {
    node: mles_sansio::Node,
    groups: HashMap<ConnId, GroupId>,
    outputs: Vec<Output>,
}

impl Node {
    /// An echo server with the limits of `settings`.
    #[must_use]
    pub fn new(settings: Config, seed: &Seed) -> Self {
        let settings = Config {
            key: None,
            // Accepted messages come out as history to store, and none is kept.
            store_history: true,
            history_limit: 0,
            history_expiry: Duration::ZERO,
            ..settings
        };
        Self {
            node: mles_sansio::Node::new(settings, seed),
            groups: HashMap::new(),
            outputs: Vec::new(),
        }
    }

    /// The same, because an echo server has no history.
    pub fn restore(
        settings: Config,
        seed: &Seed,
        _: Now,
        _: StoredState,
        _: impl FnOnce(&mut dyn FnMut(Name, Record)),
    ) -> (Self, Restored) {
        (Self::new(settings, seed), Restored::default())
    }

    /// Handles an input and returns the outputs. The echo server admits everybody, and has no other features.
    pub fn step(&mut self, now: Now, input: impl Into<Input>) -> Drain<'_, Output> {
        let input = input.into();
        if let Input::Event(event) = input {
            self.handle(now, event);
        } else if let Input::Identify { .. } = input {
            self.outputs
                .push(Output::Identified(Err(Rejection::ShuttingDown)));
        } else if let Input::Publish { .. } = input {
            self.outputs
                .push(Output::Published(Err(Rejection::ShuttingDown)));
        }
        self.outputs.drain(..)
    }

    fn handle(&mut self, now: Now, event: Event) {
        if let Event::Opened {
            conn,
            role: Role::Accepted | Role::Peer(_),
            source,
        } = event
        {
            let role = Role::Accepted;
            self.pass(now, Event::Opened { conn, role, source });
            let header = format!(r#"{{"uid":"echo","channel":"{}"}}"#, conn.0);
            let frame = Frame::text(header);
            self.pass(now, Event::Frame { conn, frame });
        } else if let Event::Frame { conn, frame } = event {
            self.pass(now, Event::Frame { conn, frame });
            self.send_back(conn);
        } else {
            self.pass(now, event);
        }
    }

    fn pass(&mut self, now: Now, event: Event) {
        if let Event::Closed {
            conn,
            how: Ending::Lost,
        } = event
        {
            self.groups.remove(&conn);
        }
        for output in self.node.step(now, event) {
            if let Output::Join { conn, group } = output {
                self.groups.insert(conn, group);
            } else if let Output::Close { conn, .. } = output {
                self.groups.remove(&conn);
            }
            self.outputs.push(output);
        }
    }

    /// Broadcasts accepted messages to their sender.
    fn send_back(&mut self, conn: ConnId) {
        let Some(&group) = self.groups.get(&conn) else {
            return;
        };
        for output in &mut self.outputs {
            if let Output::Store { record, .. } = output {
                *output = Output::Broadcast {
                    group,
                    except: None,
                    frames: record.frame.clone().into(),
                };
            }
        }
    }
}

impl Deref for Node {
    type Target = mles_sansio::Node;

    fn deref(&self) -> &mles_sansio::Node {
        &self.node
    }
}
