//! The server for a main loop that knows only events and sessions.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};

use mles_connection::admission::Acceptor;
use mles_connection::connections::Command;
use mles_connection::instruction::Instruction;
use mles_sansio::{Event, Input as NodeInput, Now};

use super::{Push, Recorder, WatchedKeys, forwarding};
use crate::accept::AcceptContext;
use crate::config::Config;
use crate::driver::{Driver, SideEffect};
use crate::inbox::Arrival;
use crate::inbox::{Inbox, Message};
use crate::observe::metrics::Meter;
use crate::web::channels::Call;
use crate::{Node, run};

/// Input of the main loop.
#[derive(Debug)]
pub enum Input {
    /// For the node.
    Event(Event),
    /// A new session.
    Session(Box<Arrival>),
}

/// A server that is ready to start.
#[derive(Debug)]
pub struct Server {
    inner: run::Server,
    /// For the threads that run handshakes.
    pub context: AcceptContext,
}

impl Server {
    /// Prepares everything that can fail.
    ///
    /// # Errors
    /// One line that says what to do.
    pub fn new(config: Config) -> Result<Self, String> {
        let inner = run::Server::new(config)?;
        if let Some(watch) = &inner.keys {
            let keys = || WatchedKeys::new(watch.counters.clone(), None);
            inner.ready.meter.released_keys.get_or_init(keys);
        }
        let context = inner.context.clone();
        Ok(Self { inner, context })
    }

    /// The settings.
    pub fn config(&self) -> &Arc<Config> {
        self.inner.config()
    }

    /// Starts everything beside the loops. `send` leads to the node's thread. The runtime has to accept connections
    /// from the returned sockets until they are closed.
    ///
    /// # Errors
    /// One line that says what to do. Nothing is served then.
    pub fn start(
        mut self,
        send: impl Fn(Input) + Clone + Send + Sync + 'static,
    ) -> Result<(Running, Vec<Acceptor>), String> {
        let (history, push, (to_calls, calls)) = (Inbox::default(), Inbox::default(), channel());
        let (to_history, to_push, meter) = (
            history.clone(),
            push.clone(),
            self.inner.ready.meter.clone(),
        );
        let inbox = forwarding(move |message| {
            match message {
                Message::Input(NodeInput::Event(event)) => return send(Input::Event(event)),
                Message::Session(arrival) => return send(Input::Session(arrival)),
                Message::Input(NodeInput::SetRules(rules)) => meter.put_rules(rules),
                Message::Input(NodeInput::Push(_)) => _ = to_push.send(message),
                Message::Call(call) => _ = to_calls.send(call),
                Message::Input(_)
                | Message::Submission(_)
                | Message::ListHistory
                | Message::History(_)
                | Message::Control(_)
                | Message::Job(_)
                | Message::Barrier(_) => _ = to_history.send(message),
            }
            send(Input::Event(Event::Timeout));
        });
        self.inner.context = self.context;
        self.inner.is_released = true;
        let (mut inner, acceptors) = self.inner.start(&inbox)?;
        let running = Running {
            history: Recorder::new(std::mem::take(&mut inner.history), history),
            push: inner.push.take().map(|inner| Push::new(inner, push)),
            calls,
            inner,
        };
        Ok((running, acceptors))
    }
}

/// A server that has started.
pub struct Running {
    /// Without its history and push, which the next two fields contain.
    inner: run::Running,
    history: Recorder,
    push: Option<Push>,
    calls: Receiver<Call>,
}

impl Running {
    /// For the main loop.
    pub fn host(&mut self) -> NodeHost<'_> {
        NodeHost {
            node: &mut self.inner.node,
            history: &mut self.history,
            calls: Some(&self.calls),
            push: self.push.as_ref(),
            meter: &self.inner.meter,
            run_side_effect: &self.inner.run_side_effect,
        }
    }

    /// Waits for the files of history and subscriptions, after the main loop has ended. The returned function says
    /// whether downloads go on.
    pub fn finish(mut self) -> impl Fn() -> bool {
        drop(self.calls); // Those who wait for an answer get a refusal.
        self.history.mailbox.close();
        self.inner.history = self.history.inner;
        self.inner.push = self.push.map(|push| push.inner);
        self.inner.finish()
    }
}

/// The node with its history file and its metrics.
pub struct NodeHost<'a> {
    /// The protocol.
    pub node: &'a mut Node,
    /// Copies the history to its file.
    pub history: &'a mut Recorder,
    /// What clients of plain HTTP ask.
    pub calls: Option<&'a Receiver<Call>>,
    /// Notifies devices, if the server does that.
    pub push: Option<&'a Push>,
    /// Counts.
    pub meter: &'a Meter,
    /// Dials peers and writes log lines.
    pub run_side_effect: &'a dyn Fn(SideEffect),
}

impl NodeHost<'_> {
    /// Handles an event. `execute` gets what concerns sessions, in order. [`Event::Timeout`] also gives the node new
    /// rules of the key file, the inputs of push, and a call that waits.
    pub fn handle(&mut self, now: Now, event: Event, mut execute: impl FnMut(Command)) {
        let mut waiting: Vec<Message> = Vec::new();
        if event == Event::Timeout {
            let rules = self.meter.keys().and_then(WatchedKeys::take_changed);
            waiting.extend(rules.map(|rules| NodeInput::SetRules(rules).into()));
            let push = self.push.into_iter().flat_map(|push| push.take(|_| true));
            waiting.extend(push.map(Message::from));
            // Each call comes with such an event.
            waiting.extend(
                self.calls
                    .and_then(|calls| calls.try_recv().ok())
                    .map(Message::Call),
            );
        }
        let own = if let Event::Restored { channel, entry } = event {
            let record = self.history.restored_record(entry);
            NodeInput::Restore { channel, record }.into()
        } else {
            event.into()
        };
        let mut driver = Driver {
            node: self.node,
            history: &mut self.history.inner,
            push: self.push.map(|push| &push.inner),
            meter: Some(self.meter),
            run_side_effect: self.run_side_effect,
        };
        for message in waiting.into_iter().chain([own]) {
            // None of these messages is a session.
            let _ = driver.receive(now, message, |it| {
                as_command(it).into_iter().for_each(&mut execute)
            });
        }
    }

    /// Ends an iteration in which there were events.
    pub fn finish_iteration(&mut self) {
        self.meter.update(self.node);
        self.history.iterate(self.node);
    }
}

/// A program that uses [`NodeHost`] knows only commands, so it never pauses a session. V4.7 allows that.
fn as_command(instruction: impl Into<Instruction>) -> Option<Command> {
    match instruction.into() {
        Instruction::Command(command) => Some(command),
        Instruction::Pause(_) | Instruction::Unpause(_) | Instruction::Pace(..) | _ => None,
    }
}
