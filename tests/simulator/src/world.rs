//! Runs a plan: a queue of events in virtual time, and everything that they happen to.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::path::Path;

use crate::coverage::{Coverage, Rare};
use crate::ledger::{Ledger, NOTHING_PANICS, Violation};
use crate::machine::Clock;
use crate::plan::{Plan, Properties, SECOND, Setup, Time, seconds};
use crate::port::Port;
use crate::trace::Trace;
use crate::traffic::Traffic;
use members::Member;
use network::Pipe;
use processes::Process;
use recording::Recording;
use servers::Server;
use updates::Update;
use watchers::Watcher;

mod actions;
mod actors;
mod archives;
mod audit;
mod damage;
mod disks;
mod members;
mod mesh;
mod migration;
mod monitors;
mod network;
mod peering;
mod ports;
mod processes;
mod protection;
mod recording;
mod requests;
mod servers;
mod updates;
mod watchers;

/// A run with more events is in a loop.
const EVENTS_MAX: u64 = 1_000_000;
/// A stage continues for this long after its last step, so that every server dials again (U1.3).
const STAGE_REST: Time = 45 * SECOND;

pub(crate) struct Outcome {
    pub(crate) verdict: Result<(), Violation>,
    pub(crate) coverage: Coverage,
    pub(crate) story: Vec<String>,
    /// Empty unless the run was recorded.
    pub(crate) trace: Trace,
}

impl Default for Outcome {
    fn default() -> Self {
        Self {
            verdict: Ok(()),
            coverage: Coverage::default(),
            story: Vec::new(),
            trace: Trace::default(),
        }
    }
}

/// How much of a run its story tells.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Detail {
    Nothing,
    Steps,
    Frames,
}

/// Each number is an index. An event that is no longer due has no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    Pipe(usize),
    NodeTimer(usize),
    Writer(usize),
    Reader(usize),
    EndUpdate(usize),
    Restart(usize),
    Start(usize),
    MemberTimer(usize),
    EndWatch(usize),
    JudgeUpdate(usize),
}

struct World<'a> {
    setup: &'a Setup,
    clock: Clock,
    events: BinaryHeap<Reverse<(Time, Event)>>,
    /// The earliest time of each event in the queue.
    scheduled: BTreeMap<Event, Time>,
    handled: u64,
    /// Counts the work that a quiet network does not do.
    activity: u64,
    servers: Vec<Server>,
    processes: Vec<Process>,
    /// Two for each connection.
    pipes: Vec<Pipe>,
    open_pipes: BTreeSet<usize>,
    members: Vec<Member>,
    watchers: Vec<Watcher>,
    updates: Vec<Update>,
    /// By server.
    ports: BTreeMap<usize, Port>,
    ledger: Ledger<'a>,
    /// If it is present, it judges the run instead of the ledger.
    traffic: Option<Traffic>,
    /// The first violation that was noticed before the audit.
    early_violation: Option<Violation>,
    coverage: Coverage,
    detail: Detail,
    story: &'a mut Vec<String>,
    recording: Option<&'a mut Recording>,
}

/// `folder` contains the disks of the servers.
pub(crate) fn run(plan: &Plan, folder: &Path, detail: Detail) -> Outcome {
    execute(plan, folder, detail, None)
}

/// The same run, with a trace.
pub(crate) fn record(plan: &Plan, folder: &Path, detail: Detail) -> Outcome {
    let mut recording = Recording::default();
    let outcome = execute(plan, folder, detail, Some(&mut recording));
    Outcome {
        trace: recording.trace,
        ..outcome
    }
}

fn execute(
    plan: &Plan,
    folder: &Path,
    detail: Detail,
    recording: Option<&mut Recording>,
) -> Outcome {
    let (mut story, mut coverage) = (Vec::new(), Coverage::default());
    let verdict = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
        let mut world = World::new(&plan.setup, folder, detail, &mut story, recording);
        let mut faults_end = 0;
        for step in &plan.steps {
            let has_paused = step.at > world.now() + SECOND;
            world.run_until(step.at);
            if has_paused {
                world.check_protection();
            }
            world.act(step);
            faults_end = faults_end.max(step.at + step.lasts);
        }
        let rest = if plan.setup.stage.is_some() {
            STAGE_REST
        } else {
            SECOND
        };
        world.run_until(faults_end + rest);
        let verdict = match plan.setup.properties {
            Properties::History => world.audit(),
            Properties::Peering => world.audit_peering(),
            Properties::Safety => Ok(()),
        };
        coverage = std::mem::take(&mut world.coverage);
        verdict
    }));
    let verdict = verdict.unwrap_or_else(|panic| {
        let panic = match panic.downcast::<Violation>() {
            Ok(violation) => return Err(*violation),
            Err(panic) => panic,
        };
        let text = panic.downcast_ref::<String>().map(String::as_str);
        Err(Violation::new(
            NOTHING_PANICS,
            text.or(panic.downcast_ref().copied()).unwrap_or_default(),
        ))
    });
    Outcome {
        verdict,
        coverage,
        story,
        trace: Trace::default(),
    }
}

/// Ends the run at once.
fn abort<T>(violation: Violation) -> T {
    std::panic::resume_unwind(Box::new(violation))
}

impl<'a> World<'a> {
    fn new(
        setup: &'a Setup,
        folder: &Path,
        detail: Detail,
        story: &'a mut Vec<String>,
        recording: Option<&'a mut Recording>,
    ) -> Self {
        let clock = Clock::new();
        let server = |index: usize| {
            Server::new(
                folder.join(index.to_string()),
                &clock,
                &setup.servers[index],
            )
        };
        let mut world = Self {
            setup,
            servers: (0..setup.servers.len()).map(server).collect(),
            clock,
            events: BinaryHeap::new(),
            scheduled: BTreeMap::new(),
            handled: 0,
            activity: 0,
            processes: Vec::new(),
            pipes: Vec::new(),
            open_pipes: BTreeSet::new(),
            members: Vec::new(),
            watchers: Vec::new(),
            updates: Vec::new(),
            ports: BTreeMap::new(),
            ledger: Ledger::new(setup),
            traffic: (setup.properties != Properties::History).then(Traffic::default),
            early_violation: None,
            coverage: Coverage::default(),
            detail,
            story,
            recording,
        };
        setup
            .members
            .iter()
            .for_each(|member| _ = world.add_member(*member));
        setup
            .watchers
            .iter()
            .for_each(|watcher| _ = world.add_watcher(*watcher));
        if setup.stage.is_none() {
            world.record_planned("The servers start.");
            (0..setup.servers.len()).for_each(|server| world.start_process(server));
        }
        world
    }

    fn now(&self) -> Time {
        self.clock.now()
    }

    fn schedule(&mut self, at: Time, event: Event) {
        let known = self.scheduled.entry(event).or_insert(Time::MAX);
        if at < *known {
            *known = at;
            self.events.push(Reverse((at, event)));
        }
    }

    fn run_for(&mut self, time: Time) {
        self.run_until(self.now() + time);
    }

    fn run_until(&mut self, end: Time) {
        self.end_moment();
        while let Some(&Reverse((at, event))) = self.events.peek()
            && at <= end
        {
            self.events.pop();
            if self.scheduled.get(&event) != Some(&at) {
                continue;
            }
            self.scheduled.remove(&event);
            self.handled += 1;
            assert!(self.handled < EVENTS_MAX, "the run does not end: {event:?}");
            self.clock.advance_to(at);
            match event {
                Event::Pipe(pipe) => self.pump(pipe),
                Event::NodeTimer(process) => self.fire_node_timer(process),
                Event::Writer(process) => self.step_writer(process),
                Event::Reader(process) => self.step_reader(process),
                Event::Restart(process) => self.restart_for_file(process),
                Event::EndUpdate(update) => self.end_update(update),
                Event::Start(server) if self.servers[server].process.is_some() => {}
                Event::Start(server) => self.start_process(server),
                Event::MemberTimer(member) => self.fire_member_timer(member),
                Event::EndWatch(watcher) => self.end_watch(watcher),
                Event::JudgeUpdate(update) => self.judge_update(update),
            }
            self.end_moment();
        }
        self.clock.advance_to(end);
    }

    fn tell(&mut self, detail: Detail, line: impl FnOnce() -> String) {
        if detail <= self.detail {
            let line = line();
            if detail == Detail::Steps {
                self.record_planned(&line);
            }
            self.story
                .push(format!("{:>11}  {line}", seconds(self.now())));
        }
    }

    fn count(&mut self, state: Rare, has_occurred: bool) {
        if has_occurred {
            self.coverage.count_state(state);
        }
    }

    /// A seed for a node or a client, which no other has.
    fn seed(&self, owner: usize, generation: usize) -> mles_sansio::Seed {
        let words = [self.setup.seed, (owner as u64) << 32 | generation as u64];
        mles_sansio::Seed(std::array::from_fn(|index| {
            words[index / 8 % 2].to_le_bytes()[index % 8]
        }))
    }
}

impl Drop for World<'_> {
    fn drop(&mut self) {
        // A violation may have interrupted the last moment.
        self.end_moment();
        self.processes
            .iter()
            .for_each(|process| process.threads.kill());
    }
}
