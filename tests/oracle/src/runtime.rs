//! A node with simulated clocks and sockets.

use std::collections::{BTreeMap, VecDeque};

use mles_sansio::history::{Archive, Fetch, Retentions};
use mles_sansio::{Config, DialId, Event, Input, Instant, Name, Node, Now, PeerId, Seed};

use crate::connections::Connections;
use crate::fields::NUMBER_MAX;
use crate::settings::Settings;
use crate::{Detail, Result, actions};

/// Limit on the steps of the core for one line. Each timer that fires needs a step.
const STEPS_MAX: u32 = 100_000;

#[derive(Debug)]
pub(crate) struct Runtime {
    pub(crate) node: Node,
    pub(crate) detail: Detail,
    now: Now,
    pub(crate) connections: Connections,
    /// A [`PeerId`] is an index into this list.
    pub(crate) peers: Vec<Name>,
    /// The requests of the node that have no answer yet.
    pub(crate) dials: Vec<PeerId>,
    pub(crate) bridge_dials: Vec<DialId>,
    pub(crate) fetches: BTreeMap<u64, Fetch>,
    pub(crate) fetch_count: u64,
    /// What the sockets report by themselves: pongs, and the ends of replays.
    pub(crate) reactions: VecDeque<Event>,
    /// The actions of the current line, separated by commas.
    pub(crate) answer: String,
    steps: u32,
    seed: Seed,
    has_stepped: bool,
    /// Without rules, a refusal has no action `decision`.
    pub(crate) has_rules: bool,
    /// The setting `store_history`. The node also emits messages for an archive without it.
    pub(crate) reports_stores: bool,
}

impl Runtime {
    pub(crate) fn new(settings: Settings, detail: Detail) -> Self {
        Self {
            seed: settings.seed,
            has_stepped: false,
            has_rules: false,
            reports_stores: settings.config.store_history,
            node: Node::new(settings.config, &settings.seed),
            detail,
            now: Now {
                mono: Instant::default(),
                unix: settings.clock,
            },
            connections: Connections::default(),
            peers: Vec::new(),
            dials: Vec::new(),
            bridge_dials: Vec::new(),
            fetches: BTreeMap::new(),
            fetch_count: 0,
            reactions: VecDeque::new(),
            answer: String::new(),
            steps: 0,
        }
    }

    /// Milliseconds since the node started.
    pub(crate) fn elapsed(&self) -> u64 {
        self.now.mono.as_micros() / 1000
    }

    /// Ends the current line.
    pub(crate) fn take_answer(&mut self) -> String {
        self.steps = 0;
        format!("[{}]", std::mem::take(&mut self.answer))
    }

    pub(crate) fn step(&mut self, input: Input) -> Result<()> {
        self.steps += 1;
        if self.steps > STEPS_MAX {
            return Err(format!("needs more than {STEPS_MAX} steps of the core"));
        }
        self.has_stepped = true;
        self.has_rules |= matches!(input, Input::SetRules(_));
        let outputs = Vec::from_iter(self.node.step(self.now, input));
        actions::execute_all(self, outputs)
    }

    /// Replaces the node with one that has an archive.
    pub(crate) fn enable_history(&mut self, retentions: Retentions) -> Result<()> {
        if self.has_stepped {
            return Err("enable_history must be the first event".to_owned());
        }
        let archive = Some(Archive {
            retentions: retentions.into(),
            ..Archive::default()
        });
        let config = Config {
            archive,
            ..self.node.config().clone()
        };
        self.node = Node::new(config, &self.seed);
        Ok(())
    }

    /// Lets time pass. Each timer fires exactly when it is due. With 0, this handles everything
    /// that is due now.
    pub(crate) fn advance(&mut self, millis: u64) -> Result<()> {
        let micros = millis.saturating_mul(1000);
        let latest = self.now.unix.max(self.now.mono.as_micros());
        if latest.saturating_add(micros) > NUMBER_MAX {
            return Err("a clock would reach 2^53 microseconds".to_owned());
        }
        let until = Instant::from_micros(self.now.mono.as_micros() + micros);
        while let Some(event) = self.next_event(until) {
            self.step(event.into())?;
        }
        self.move_clocks(until);
        Ok(())
    }

    pub(crate) fn shift_wall_clock(&mut self, seconds: i64) -> Result<()> {
        let micros = seconds.saturating_mul(1_000_000);
        let unix = self.now.unix.checked_add_signed(micros);
        let unix = unix.filter(|unix| *unix <= NUMBER_MAX);
        self.now.unix = unix.ok_or("the clock must stay between 0 and 2^53 microseconds")?;
        Ok(())
    }

    fn next_event(&mut self, until: Instant) -> Option<Event> {
        let reaction = self.reactions.pop_front();
        reaction.or_else(|| self.connections.read()).or_else(|| {
            let (due, _) = self.node.next_timeout().filter(|(due, _)| *due <= until)?;
            self.move_clocks(due);
            Some(Event::Timeout)
        })
    }

    fn move_clocks(&mut self, to: Instant) {
        if to > self.now.mono {
            self.now.unix += to.as_micros() - self.now.mono.as_micros();
            self.now.mono = to;
        }
    }
}
