//! The client, its node, and all that is in transit between them.

use std::collections::VecDeque;
use std::sync::Arc;

use mles_sansio::access::Channels;
use mles_sansio::client::{
    Client, ClientConfig, ClientInput, ClientNotice, ClientOutput, Goodbye, HistoryOptions,
    Position, ServerFeatures,
};
use mles_sansio::history::{self, Retention, Retentions, StoredState};
use mles_sansio::{ConnId, Ending, Event, Frame, Input, Node, Now, Output, Role, Source};

use super::Step;
use crate::bounds::Bounds;
use crate::checks::{Checked, require};
use crate::host::digest;
use crate::settings::{config, seed};
use crate::store::{ROOM, Store};
use crate::{PAIR, START};

const OTHER: ConnId = ConnId(0);
const OWN: &str = "own";

#[derive(Clone)]
pub(super) struct World {
    node: Node,
    client: Client,
    position: Option<Position>,
    /// What the archive has not answered yet.
    requests: VecDeque<history::Output>,
    facts: Facts,
}

#[derive(Clone, Default, Hash)]
struct Facts {
    /// What may still happen.
    events: Vec<Step>,
    node_time: Now,
    client_time: Now,
    dials: u64,
    connection: Option<Connection>,
    /// The connections that the node wrongly takes for open.
    lost: VecDeque<ConnId>,
    store: Store,
    committed: Store,
    has_crashed: bool,
    was_killed: bool,
    published: u8,
    received: Vec<Frame>,
    /// The client has its own message and has not reported it as stored yet.
    is_sending: bool,
    is_reported: bool,
}

#[derive(Clone, Hash)]
struct Connection {
    at_client: ConnId,
    at_node: ConnId,
    to_client: VecDeque<Frame>,
    to_node: VecDeque<Frame>,
    group: Option<mles_sansio::GroupId>,
}

fn new_node(run: usize, now: Now, store: &Store) -> Node {
    let kept = Retentions::new(vec![(Channels::One(ROOM.into()), Retention::Forever)]);
    let mut config = config(&Bounds::of(PAIR));
    config.archive = Some(history::Archive {
        retentions: Arc::new(kept),
        reports_storage: true,
        ..Default::default()
    });
    let senders = store.records.iter().filter_map(|record| record.sent);
    let stored = StoredState {
        deletions: store.deletions.clone(),
        losses: store.holes.clone(),
        senders: senders.map(|sent| (ROOM.into(), sent)).collect(),
        ..StoredState::default()
    };
    let (node, _) = Node::restore(config, &seed(run), now, stored, |add| {
        for record in &store.records {
            add(ROOM.into(), record.clone());
        }
    });
    node
}

fn new_client(run: usize, position: Option<Position>) -> Client {
    let mut history = HistoryOptions::default();
    (history.start, history.position) = (Some(0), position);
    let config = ClientConfig {
        resend_after_crash: true,
        await_stored: true,
        history: Some(history),
        ..ClientConfig::new("alice", ROOM)
    };
    Client::new(config, &seed(run)).unwrap()
}

impl World {
    pub(super) fn new(events: &[Step]) -> Self {
        let now = Now {
            unix: START,
            ..Now::default()
        };
        let mut world = Self {
            node: new_node(0, now, &Store::default()),
            client: new_client(0, None),
            position: None,
            requests: VecDeque::new(),
            facts: Facts {
                events: events.into(),
                node_time: now,
                client_time: now,
                ..Facts::default()
            },
        };
        world.start_node().unwrap();
        world
    }

    pub(super) fn digest(&self) -> u128 {
        let printed = format!("{:?}", (&self.client, &self.position, &self.requests));
        let losses = Vec::from_iter(self.node.losses());
        digest((
            self.node.digest(self.facts.node_time),
            losses,
            printed,
            &self.facts,
        ))
    }

    /// The steps that must happen sooner or later.
    fn pending(&self) -> impl Iterator<Item = Step> {
        let connection = self.facts.connection.as_ref();
        [
            (connection.is_none(), Step::ClientDials),
            (
                connection.is_some_and(|open| !open.to_node.is_empty()),
                Step::NodeReads,
            ),
            (
                connection.is_some_and(|open| !open.to_client.is_empty()),
                Step::ClientReads,
            ),
            (!self.facts.lost.is_empty(), Step::NodeNoticesLoss),
            (!self.requests.is_empty(), Step::ArchiveAnswers),
        ]
        .into_iter()
        .filter_map(|(is_due, step)| is_due.then_some(step))
    }

    pub(super) fn steps(&self) -> Vec<Step> {
        let mut steps = Vec::from_iter(self.pending().chain(self.facts.events.iter().copied()));
        // Only a crash shows whether something is committed.
        if self.facts.events.contains(&Step::Crash)
            && digest(&self.facts.store) != digest(&self.facts.committed)
        {
            steps.push(Step::ArchiveCommits);
        }
        steps.dedup();
        steps
    }

    pub(super) fn apply(&mut self, step: Step) -> Checked {
        let facts = &mut self.facts;
        if let Some(index) = facts.events.iter().position(|event| *event == step) {
            facts.events.remove(index);
        }
        match step {
            Step::ClientSends => {
                facts.is_sending = true;
                self.tell_client(ClientInput::Send { frame: OWN.into() })?;
            }
            Step::OtherSends => {
                facts.published += 1;
                let frame = facts.published.to_string().into();
                self.tell_node(Event::Frame { conn: OTHER, frame })?;
            }
            Step::Cut => self.cut()?,
            Step::Kill => {
                facts
                    .lost
                    .extend(facts.connection.take().map(|open| open.at_node));
                (facts.is_sending, facts.was_killed) = (false, true);
                self.position = self
                    .position
                    .take()
                    .map(|position| Position::parse(&position.to_string()).unwrap());
                self.client = new_client(1, self.position.clone());
            }
            Step::Crash => self.crash()?,
            Step::NodeReads => {
                let open = facts.connection.as_mut().unwrap();
                let (conn, frame) = (open.at_node, open.to_node.pop_front().unwrap());
                self.tell_node(Event::Frame { conn, frame })?;
            }
            Step::ClientReads => {
                let open = facts.connection.as_mut().unwrap();
                let (conn, frame) = (open.at_client, open.to_client.pop_front().unwrap());
                self.tell_client(ClientInput::Frame { conn, frame })?;
            }
            Step::NodeNoticesLoss => {
                let conn = facts.lost.pop_front().unwrap();
                self.tell_node(Event::Closed {
                    conn,
                    how: Ending::Lost,
                })?;
            }
            Step::ArchiveCommits => facts.committed = facts.store.clone(),
            Step::ArchiveAnswers => self.answer()?,
            Step::ClientDials => {
                let due = self.client.next_timeout().ok_or("the client never dials")?;
                facts.client_time.mono = facts.client_time.mono.max(due);
                self.tell_client(ClientInput::Timeout)?;
            }
        }
        self.check()
    }

    fn check(&self) -> Checked {
        let facts = &self.facts;
        let copies = |store: &Store| {
            store
                .records
                .iter()
                .filter(|record| record.frame.payload == OWN)
                .count()
        };
        require(
            copies(&facts.store) <= 1,
            "E3: the client's message is doubled",
        )?;
        require(
            !facts.is_reported || copies(&facts.committed) == 1,
            "V7.2: a message counts as stored too early",
        )?;
        let is_ordered = facts
            .received
            .is_sorted_by(|first, second| first.payload < second.payload);
        require(is_ordered, "P1, P5: a message is repeated or late")?;
        if self.pending().next().is_none() {
            require(
                !facts.is_sending,
                "V7.3: the client's message is never stored",
            )?;
            require(
                facts.has_crashed || facts.received.len() == usize::from(facts.published),
                "P3: the client lacks a message",
            )?;
            for record in facts.store.messages() {
                let is_known =
                    record.frame.payload == OWN || facts.received.contains(&record.frame);
                require(is_known, "V4.3: the client lacks an archived message")?;
            }
        }
        Ok(())
    }

    fn cut(&mut self) -> Checked {
        let Some(open) = self.facts.connection.take() else {
            return Ok(());
        };
        self.facts.lost.push_back(open.at_node);
        self.tell_client(ClientInput::Closed {
            conn: open.at_client,
            how: Goodbye::Lost,
        })
    }

    fn crash(&mut self) -> Checked {
        self.cut()?;
        self.requests.clear();
        self.facts.lost.clear();
        self.facts.store = self.facts.committed.clone();
        self.facts.has_crashed = true;
        self.facts.node_time.unix += 1_000_000;
        self.node = new_node(1, self.facts.node_time, &self.facts.store);
        self.start_node()
    }

    /// The archive commits before each answer.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "an unknown output fails the search"
    )]
    fn answer(&mut self) -> Checked {
        let store = &self.facts.store;
        let answer = match self.requests.pop_front().unwrap() {
            history::Output::Fetch(fetch) => {
                history::Input::Fetched(Box::new(store.answer(&fetch, 1)))
            }
            history::Output::Commit(commit) => {
                let sent = store.records.iter().filter_map(|record| record.sent);
                let last = sent
                    .filter(|sent| sent.sender == commit.sender)
                    .map(|sent| sent.number.get())
                    .max();
                history::Input::Committed {
                    conn: commit.conn,
                    last,
                }
            }
            other => panic!("the model does not support {other:?}"),
        };
        self.facts.committed = store.clone();
        self.tell_node(answer)
    }

    fn start_node(&mut self) -> Checked {
        self.accept(OTHER)?;
        let frame = format!(r#"{{"uid":"bob","channel":"{ROOM}"}}"#).into();
        self.tell_node(Event::Frame { conn: OTHER, frame })?;
        while !self.requests.is_empty() {
            self.answer()?;
        }
        Ok(())
    }

    fn accept(&mut self, conn: ConnId) -> Checked {
        self.tell_node(Event::Opened {
            conn,
            role: Role::Accepted,
            source: Source(0),
        })
    }

    fn tell_node(&mut self, input: impl Into<Input>) -> Checked {
        let (now, mut inputs) = (self.facts.node_time, VecDeque::from([input.into()]));
        while let Some(input) = inputs.pop_front() {
            for output in Vec::from_iter(self.node.step(now, input)) {
                self.facts.store.execute(&output);
                inputs.extend(self.execute_for_node(output)?.map(Input::from));
            }
            if inputs.is_empty()
                && self
                    .node
                    .next_timeout()
                    .is_some_and(|(at, _)| at <= now.mono)
            {
                inputs.push_back(Event::Timeout.into());
            }
        }
        Ok(())
    }

    fn connection(&mut self, conn: ConnId) -> Option<&mut Connection> {
        self.facts
            .connection
            .as_mut()
            .filter(|open| open.at_node == conn)
    }

    fn write<'a>(&mut self, conn: ConnId, frames: impl Iterator<Item = &'a Frame>) {
        if let Some(open) = self.connection(conn) {
            open.to_client.extend(frames.cloned());
        }
    }

    /// Returns what the runtime reports at once.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "an unknown output fails the search"
    )]
    fn execute_for_node(&mut self, output: Output) -> Checked<Option<Event>> {
        match output {
            Output::Send { conn, frames } => self.write(conn, frames.iter()),
            Output::Replay { conn, frames } => {
                self.write(conn, frames.iter());
                return Ok(Some(Event::Replayed { conn }));
            }
            Output::Broadcast {
                group,
                except,
                frames,
            } => {
                if let Some(open) = &mut self.facts.connection
                    && open.group == Some(group)
                    && except != Some(open.at_node)
                {
                    open.to_client.extend(frames.iter().cloned());
                }
            }
            Output::Join { conn, group } => self
                .connection(conn)
                .into_iter()
                .for_each(|open| open.group = Some(group)),
            Output::Leave { conn, .. } => self
                .connection(conn)
                .into_iter()
                .for_each(|open| open.group = None),
            Output::Ping { conn } => {
                return Ok(self.connection(conn).map(|_| Event::Pong { conn }));
            }
            Output::Close { conn, .. } => {
                require(
                    self.facts.lost.contains(&conn),
                    "P3: a member is disconnected",
                )?;
                self.facts.lost.retain(|lost| *lost != conn);
            }
            Output::History(request) => self.requests.push_back(request),
            Output::Store { .. } | Output::Resume { .. } | Output::Notice(_) => {}
            other => panic!("the model does not support {other:?}"),
        }
        Ok(None)
    }

    fn tell_client(&mut self, input: ClientInput) -> Checked {
        let mut inputs = VecDeque::from([input]);
        while let Some(input) = inputs.pop_front() {
            let mut answer = None;
            for output in Vec::from_iter(self.client.step(self.facts.client_time, input)) {
                answer = self.execute_for_client(output)?.or(answer);
            }
            inputs.extend(answer);
        }
        Ok(())
    }

    /// Returns what the runtime reports at once.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the checks need no other outputs"
    )]
    fn execute_for_client(&mut self, output: ClientOutput) -> Checked<Option<ClientInput>> {
        let facts = &mut self.facts;
        match output {
            ClientOutput::Dial { conn } => {
                facts.dials += 1;
                let at_node = ConnId(facts.dials);
                facts.connection = Some(Connection {
                    at_client: conn,
                    at_node,
                    to_client: VecDeque::new(),
                    to_node: VecDeque::new(),
                    group: None,
                });
                self.accept(at_node)?;
                let mut features = ServerFeatures::default();
                (features.marks_live, features.has_entries) = (true, true);
                return Ok(Some(ClientInput::Opened {
                    conn,
                    features: Some(features),
                }));
            }
            ClientOutput::Send { conn, frame } => {
                facts.connection.as_mut().unwrap().to_node.push_back(frame);
                return Ok(Some(ClientInput::Written { conn }));
            }
            ClientOutput::Deliver { delivery, .. }
                if delivery.joined.is_none() && delivery.frame.payload != OWN =>
            {
                facts.received.push(delivery.frame)
            }
            ClientOutput::Deliver { delivery, .. } if delivery.joined.is_none() => {
                require(facts.was_killed, "P1: the client gets its own message")?
            }
            ClientOutput::Stored(_) => (facts.is_sending, facts.is_reported) = (false, true),
            ClientOutput::Advanced(advance) => self
                .position
                .get_or_insert_with(|| Position::new(ROOM.into()))
                .advance(&advance),
            ClientOutput::Notice(ClientNotice::Resumed { gap_possible: true }) => {
                require(facts.has_crashed, "V2: a gap notice without a loss")?
            }
            ClientOutput::NotStored(_)
            | ClientOutput::Close { .. }
            | ClientOutput::Notice(ClientNotice::Ended(_)) => return Err("the client gives up"),
            _ => {}
        }
        Ok(None)
    }
}
