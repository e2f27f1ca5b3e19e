//! Another implementation of the node, as a program that speaks the oracle's JSON lines (`spec/simulator.md`).

use std::sync::Arc;
use std::time::Duration;

use mles_sansio::client::ServerFeatures;
use mles_sansio::{ConnId, Event, Role, Source};
use serde_json::{Value, json};

use crate::goal::Goal;
use crate::known::KnownFailures;
use crate::ledger::Violation;
use crate::plan::{MILLISECOND, Time};
pub(crate) use lines::PortAction;
use program::Program;

mod lines;
mod program;

pub(crate) const TOO_LONG: &str = "The answer is longer than 4 MiB.";

pub(crate) const ANSWERS_IN_TIME: &str = "the port answers each line";
pub(crate) const COMES_TO_REST: &str = "the port comes to rest";
const KEEPS_RUNNING: &str = "the port keeps running";
pub(crate) const PRINTS_ACTIONS: &str = "the port prints valid actions";

/// A port does not say when its next timer is due, so it learns the time at least this often.
pub(crate) const TICK: Time = 500 * MILLISECOND;
/// A run with more lines is in a loop.
const LINES_MAX: usize = 50_000;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct PortSetup {
    pub(crate) command: String,
    /// The real time that one answer may take.
    pub(crate) patience: Duration,
    pub(crate) features: ServerFeatures,
    pub(crate) known: Arc<KnownFailures>,
}

impl PortSetup {
    /// A port has no HTTP response that declares its extensions, so a client asks for them.
    pub(crate) fn detect(
        command: String,
        patience: Duration,
        known: KnownFailures,
    ) -> Result<Self, Violation> {
        let mut setup = Self {
            command,
            patience,
            features: ServerFeatures::default(),
            known: Arc::new(known),
        };
        let (mut port, conn) = (Port::new(&setup), ConnId(0));
        port.start(&json!({ "uid": "43560fd413d47d947af72a511e7a0874" }), 0)?;
        port.handle(&Event::Opened {
            conn,
            role: Role::Accepted,
            source: Source::default(),
        })?;
        let frame = r#"{"uid":"alice","channel":"room","live":"mark","entries":"token"}"#.into();
        for action in port.handle(&Event::Frame { conn, frame })? {
            if let PortAction::Send(_, frame) = action {
                setup.features.marks_live |= frame.payload == "mark";
                setup.features.has_entries |= frame.payload == "token";
            }
        }
        // Clients use entries only together with the marker.
        setup.features.has_entries &= setup.features.marks_live;
        Ok(setup)
    }
}

/// The program of one server in one run.
pub(crate) struct Port {
    program: Program,
    goal: Goal,
    lines: usize,
    /// The time that the port has reached.
    pub(crate) time: Time,
    /// The last line and the actions of its answer, until a recording takes them.
    pub(crate) exchange: Option<(String, Vec<Value>)>,
}

impl Port {
    pub(crate) fn new(setup: &PortSetup) -> Self {
        Self {
            program: Program::start(&setup.command, setup.patience),
            goal: setup.known.goal,
            lines: 0,
            time: 0,
            exchange: None,
        }
    }

    /// Starts a node without any history.
    pub(crate) fn start(&mut self, settings: &Value, now: Time) -> Result<(), Violation> {
        self.time = now;
        let line = match self.lines {
            0 => settings.to_string(),
            _ => json!({ "restarts": settings }).to_string(),
        };
        self.ask(line).map(drop)
    }

    pub(crate) fn advance_to(&mut self, now: Time) -> Result<Vec<PortAction>, Violation> {
        let milliseconds = (now - self.time) / MILLISECOND;
        self.time += milliseconds * MILLISECOND;
        match milliseconds {
            0 => Ok(Vec::new()),
            _ => self.ask(format!(r#"{{"passes":{milliseconds}}}"#)),
        }
    }

    pub(crate) fn set_clock(&mut self, seconds: i64) -> Result<Vec<PortAction>, Violation> {
        self.ask(format!(r#"{{"clock":{seconds}}}"#))
    }

    pub(crate) fn handle(&mut self, event: &Event) -> Result<Vec<PortAction>, Violation> {
        // Only the higher goal needs an orderly shutdown (X1.8).
        if matches!(event, Event::Shutdown) && self.goal == Goal::Interoperable {
            return Ok(Vec::new());
        }
        lines::write_event(event).map_or(Ok(Vec::new()), |line| self.ask(line))
    }

    fn ask(&mut self, line: String) -> Result<Vec<PortAction>, Violation> {
        self.lines += 1;
        if self.lines > LINES_MAX {
            let problem = format!("The run has not ended after {LINES_MAX} lines.");
            return Err(self.program.fail(COMES_TO_REST, &problem));
        }
        let answer = self.program.ask(&line)?;
        let values: Vec<Value> = serde_json::from_slice(&answer)
            .map_err(|error| self.reject(&format!("The answer is not one JSON array: {error}.")))?;
        let mut actions = Vec::new();
        for value in &values {
            actions.extend(lines::read_action(value).map_err(|problem| {
                self.reject(&format!("The action {:.200} {problem}.", value.to_string()))
            })?);
        }
        self.exchange = Some((line, values));
        Ok(actions)
    }

    /// Adds the last lines to a violation.
    pub(crate) fn explain(&mut self, violation: &Violation) -> Violation {
        self.program.fail(violation.property, &violation.evidence)
    }

    /// Reports a problem of the last answer.
    pub(crate) fn reject(&mut self, problem: &str) -> Violation {
        self.program.fail(PRINTS_ACTIONS, problem)
    }
}
