//! Runs the shipped nodes, storage and client under faults, on one thread and from one seed. See `README.md`.

#![expect(
    clippy::print_stdout,
    reason = "the report is the output of this program"
)]

use std::ops::Range;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use clap::error::ErrorKind;
use clap::{CommandFactory, Parser, Subcommand};

use coverage::Coverage;
use duties::drill::Drill;
use junit::Test;
use known::KnownFailures;
use ledger::Violation;
use ledger::planted::Fault;
use plan::Plan;
use port::PortSetup;
use scenes::{SCENES, Scene};
use trace::clauses;
use world::{Detail, Outcome};

mod coverage;
mod duties;
mod goal;
mod junit;
mod known;
mod ledger;
mod machine;
mod page;
mod plan;
mod play;
mod port;
mod scenes;
mod shrink;
mod threads;
mod trace;
mod traffic;
mod world;

/// With this many seeds, every fault and every rare state must occur.
const MANY: u64 = 200;

/// With this many planted losses for one kind of reader, the ledger must find this percentage of them.
const MANY_PLANTED: u64 = 2000;
const LOSSES_FOUND: f64 = 95.0;

/// Simulates servers, disks and clients under faults, and checks what the readers get.
#[derive(Parser)]
#[command(subcommand_negates_reqs = true, arg_required_else_help = true)]
struct Options {
    #[command(subcommand)]
    command: Option<Command>,
    /// Run one seed, and print its story. A failing run is shrunk first
    #[arg(
        long,
        value_name = "N",
        required_unless_present_any = ["seeds", "scene"],
        conflicts_with = "seeds"
    )]
    seed: Option<u64>,
    /// Run the seeds from A up to, but not including, B
    #[arg(long, value_name = "A..B", value_parser = parse_range)]
    seeds: Option<Range<u64>>,
    /// Run a guided scene, and print its story
    #[arg(long, value_name = "NAME", conflicts_with_all = ["seed", "seeds"], value_parser = SCENES.each_ref().map(|scene| scene.name))]
    scene: Option<String>,
    /// Also write the seed or the scene as a page that replays it
    #[arg(long, value_name = "FILE", conflicts_with = "seeds")]
    html: Option<PathBuf>,
    /// Add every frame to the story
    #[arg(long)]
    frames: bool,
    /// Print one line for each failing seed, and continue
    #[arg(long, requires = "seeds")]
    keep_going: bool,
    /// Write the results as JUnit XML; implies --keep-going
    #[arg(long, value_name = "FILE", requires = "seeds", conflicts_with_all = ["seed", "scene"])]
    junit: Option<PathBuf>,
    /// Demand of the port only what this verdict needs
    #[arg(long, value_enum, default_value_t, requires = "node")]
    goal: goal::Goal,
    /// Print how often each fault and each rare state has occurred
    #[arg(long, requires = "seeds")]
    coverage: bool,
    /// A known failure of the port: a letter (U), a group (U1) or a clause (U1.6); repeatable
    #[arg(long, value_name = "WHICH", requires = "node")]
    except: Vec<String>,
    /// A file with one known failure on each line; repeatable
    #[arg(long, value_name = "FILE", requires = "node")]
    except_file: Vec<PathBuf>,
    /// Fail if a known failure occurs in none of the seeds
    #[arg(long, requires = "seeds", conflicts_with_all = ["seed", "scene"])]
    strict_except: bool,
    /// Test the port that this shell command starts; it speaks the JSON lines of mles-oracle
    #[arg(long, value_name = "COMMAND", global = true)]
    node: Option<String>,
    /// How long that command may take for one answer
    #[arg(long, value_name = "SECONDS", default_value_t = 10, global = true, value_parser = clap::value_parser!(u64).range(1..=3600))]
    patience: u64,
}

#[derive(Clone, Copy, Subcommand)]
enum Command {
    /// Serve a page on which you can watch and change a network
    Play {
        /// The TCP port on 127.0.0.1; 0 chooses a free one
        #[arg(long, value_name = "N", default_value_t = 0)]
        port: u16,
    },
}

/// What all runs of one command share.
struct Simulator {
    options: Options,
    port: Option<PortSetup>,
    /// Contains the disks of the servers.
    folder: PathBuf,
}

fn parse_range(text: &str) -> Result<Range<u64>, &'static str> {
    let range = text
        .split_once("..")
        .and_then(|(start, end)| Some(start.parse().ok()?..end.parse().ok()?));
    range
        .filter(|range| !range.is_empty())
        .ok_or("give two rising numbers, such as 0..1000")
}

fn refuse<T>(error: String) -> T {
    Options::command()
        .error(ErrorKind::InvalidValue, error)
        .exit()
}

impl Options {
    fn write_junit(&self, text: &str) {
        if let Some(file) = &self.junit
            && let Err(error) = std::fs::write(file, text)
        {
            refuse(format!("cannot write {}: {error}", file.display()))
        }
    }
}

/// Each attempt to shrink a hang or a loop would take long.
fn can_shrink(violation: &Violation) -> bool {
    ![port::ANSWERS_IN_TIME, port::COMES_TO_REST].contains(&violation.property)
}

fn main() -> ExitCode {
    let options = Options::parse();
    let names_run = options.seed.is_some() || options.seeds.is_some() || options.scene.is_some();
    if options.command.is_some() && (names_run || options.html.is_some()) {
        let error = "play takes no seed, scene or file; to watch a seed, use --seed N --html FILE";
        Options::command()
            .error(ErrorKind::ArgumentConflict, error)
            .exit();
    }
    // An interrupted run must not leave the previous report.
    options.write_junit("");
    let known = KnownFailures::read(options.except.clone(), &options.except_file, options.goal)
        .unwrap_or_else(refuse);
    machine::handle_refused_writes();
    let memory = Some(PathBuf::from("/dev/shm"))
        .filter(|folder| folder.is_dir() && std::env::var_os("TMPDIR").is_none());
    let folder = memory
        .unwrap_or_else(std::env::temp_dir)
        .join(format!("mles-simulator-{}", std::process::id()));
    let detect = |command| PortSetup::detect(command, Duration::from_secs(options.patience), known);
    let port = match options.node.clone().map(detect).transpose() {
        Ok(port) => port,
        Err(violation) => {
            println!("Violated: {}.\n{}", violation.property, violation.evidence);
            options.write_junit(&junit::document(&[Test {
                name: "start".to_owned(),
                took: Duration::ZERO,
                failure: Some((violation.property, violation.evidence)),
                known: Vec::new(),
            }]));
            return ExitCode::FAILURE;
        }
    };
    if let Some(PortSetup { features, .. }) = &port {
        let extensions = match (features.marks_live, features.has_entries) {
            (true, true) => "entries and the end-of-replay marker",
            (true, false) => "the end-of-replay marker, but no entries",
            (false, _) => "neither entries nor the end-of-replay marker",
        };
        println!("The port's clients use {extensions}.");
    }
    let simulator = Simulator {
        options,
        port,
        folder,
    };
    let has_passed = match (simulator.options.command, simulator.options.seeds.clone()) {
        (Some(Command::Play { port }), _) => simulator.play(port),
        (None, Some(seeds)) => simulator.run_many(seeds),
        (None, None) => simulator.explain(simulator.options.seed.unwrap_or_default()),
    };
    let _ = std::fs::remove_dir_all(simulator.folder);
    ExitCode::from(u8::from(!has_passed))
}

impl Simulator {
    fn plan(&self, seed: u64) -> Plan {
        match &self.port {
            Some(port) => Plan::with_port(seed, port),
            None => Plan::of(seed),
        }
    }

    fn play(&self, tcp_port: u16) -> bool {
        play::serve(tcp_port, self.port.as_ref(), &self.folder)
            .inspect_err(|error| eprintln!("error: cannot serve on port {tcp_port}: {error}"))
            .is_ok()
    }

    /// The violation of a run, unless it is a known failure.
    fn new_failure<'a>(&self, outcome: &'a Outcome) -> Option<&'a Violation> {
        let violation = outcome.verdict.as_ref().err()?;
        let is_known = self
            .port
            .as_ref()
            .is_some_and(|port| port.known.excuse(violation.property));
        (!is_known).then_some(violation)
    }

    /// With a port, a seed consists of a drill and a network.
    fn run_seed(&self, seed: u64) -> Outcome {
        let drill = self
            .port
            .as_ref()
            .map(|port| Drill::of(seed).run(port, Detail::Nothing))
            .unwrap_or_default();
        if self.new_failure(&drill).is_some() {
            return drill;
        }
        let network = world::run(&self.plan(seed), &self.folder, Detail::Nothing);
        Outcome {
            verdict: network.verdict.and(drill.verdict),
            ..network
        }
    }

    fn take_known(&self) -> Vec<&'static str> {
        self.port
            .iter()
            .flat_map(|port| std::mem::take(&mut *machine::lock(&port.known.excused)))
            .collect()
    }

    /// Prints which known failures have occurred. Returns the failure of `--strict-except`.
    fn report_known(&self, tests: &[Test]) -> Option<Test> {
        let mut properties =
            Vec::from_iter(tests.iter().flat_map(|test| test.known.iter().copied()));
        properties.sort_unstable();
        for same in properties.chunk_by(|one, next| one == next) {
            println!("Known failure in {} runs: {}.", same.len(), same[0]);
        }
        let unused = self.port.as_ref()?.known.unused(&properties).join(", ");
        if unused.is_empty() {
            return None;
        }
        println!("These known failures did not occur: {unused}.");
        self.options.strict_except.then(|| Test {
            name: "known failures".to_owned(),
            took: Duration::ZERO,
            failure: Some(("every known failure still occurs", unused)),
            known: Vec::new(),
        })
    }

    fn run_many(&self, seeds: Range<u64>) -> bool {
        let (start, runs) = (Instant::now(), seeds.end - seeds.start);
        let (mut coverage, mut failures) = (Coverage::default(), 0);
        let mut tests = Vec::new();
        let mut ended_early = 0;
        for seed in seeds {
            let seed_start = Instant::now();
            let mut outcome = self.run_seed(seed);
            coverage.add_run(std::mem::take(&mut outcome.coverage));
            let failure = self.new_failure(&outcome);
            ended_early += u64::from(failure.is_none() && outcome.verdict.is_err());
            tests.push(Test {
                name: format!("seed {seed}"),
                took: seed_start.elapsed(),
                failure: failure.map(|violation| {
                    (
                        violation.property,
                        self.details(violation, &format!("--seed {seed}")),
                    )
                }),
                known: self.take_known(),
            });
            if let Some(violation) = failure {
                println!(
                    "Seed {seed} violates: {}. {:.110}",
                    violation.property,
                    violation.evidence.lines().next().unwrap_or_default()
                );
                failures += 1;
                if !self.options.keep_going && self.options.junit.is_none() {
                    if self.explain(seed) {
                        println!(
                            "The failure did not repeat, so a node is not deterministic (P8). It was:"
                        );
                        println!("{}", violation.evidence);
                    }
                    return false;
                }
            }
        }
        let counts = || coverage.counts(self.port.is_some());
        for (name, count) in counts().filter(|_| self.options.coverage) {
            println!("{count:>8} runs with {name}");
        }
        let mut is_blind = false;
        for (fault, kind, planted, share) in coverage.findings.shares() {
            if self.options.coverage {
                println!(
                    "{planted:>8} x {fault:?} planted for {kind:?}: the ledger finds {share:.1} %"
                );
            }
            is_blind |= fault == Fault::Loss && planted >= MANY_PLANTED && share < LOSSES_FOUND;
        }
        if is_blind {
            println!(
                "The ledger finds less than {LOSSES_FOUND} % of some planted losses: see --coverage."
            );
        }
        println!(
            "{failures} of {runs} runs failed, at {:.0} runs a second.",
            runs as f64 / start.elapsed().as_secs_f64()
        );
        let stale = self.report_known(&tests);
        tests.extend(stale);
        if ended_early > 0 {
            println!(
                "A known failure ended {ended_early} runs early, and may hide other failures."
            );
        }
        let unreached =
            counts().find(|(_, count)| runs - failures - ended_early >= MANY && *count == 0);
        if unreached
            .inspect(|(name, _)| println!("{name} never occurred."))
            .is_some()
            || is_blind
        {
            tests.push(Test {
                name: "coverage".to_owned(),
                took: Duration::ZERO,
                failure: Some((
                    "every fault occurs, and the ledger finds planted losses",
                    String::new(),
                )),
                known: Vec::new(),
            });
        }
        self.options.write_junit(&junit::document(&tests));
        tests.iter().all(|test| test.failure.is_none())
    }

    /// The shortest form of a seed's drill, if that drill fails.
    fn failing_drill(&self, seed: u64, detail: Detail) -> Option<Outcome> {
        let port = self.port.as_ref()?;
        let outcome = Drill::of(seed).run(port, detail);
        let first = self.new_failure(&outcome)?;
        println!(
            "The port runs alone, among scripted peers and clients. Its input (>) and output (<):\n"
        );
        if !can_shrink(first) {
            return Some(outcome);
        }
        let shorter = shrink::shrink_drill(Drill::of(seed), |drill| {
            drill
                .run(port, Detail::Nothing)
                .verdict
                .is_err_and(|next| next.resembles(first))
        });
        let again = shorter.run(port, detail);
        // A port need not fail twice.
        Some(if again.verdict.is_err() {
            again
        } else {
            outcome
        })
    }

    /// The evidence, the text of the first clause, and the command that repeats the run.
    fn details(&self, violation: &Violation, selection: &str) -> String {
        let clause = clauses::named_in(violation.property)
            .next()
            .and_then(|id| Some(format!("\n{id}: {}\n\n", clauses::text_of(id)?)));
        format!(
            "{}\n{}Repeat it with: {} {selection} --frames",
            violation.evidence,
            clause.unwrap_or_default(),
            self.command()
        )
    }

    /// Runs a plan, shrinks it if it is random and fails, and prints its setup.
    fn run_shrunk(&self, mut plan: Plan, detail: Detail) -> Outcome {
        let run = if self.options.html.is_some() {
            world::record
        } else {
            world::run
        };
        let mut outcome = run(&plan, &self.folder, detail);
        if let Some(first) = self.new_failure(&outcome)
            && plan.setup.stage.is_none()
            && can_shrink(first)
        {
            // The first run has printed the place of a panic.
            std::panic::set_hook(Box::new(|_| ()));
            let smaller = shrink::shrink(plan.clone(), |plan| {
                let verdict = world::run(plan, &self.folder, Detail::Nothing).verdict;
                verdict.is_err_and(|next| next.resembles(first))
            });
            let again = run(&smaller, &self.folder, detail);
            // A port need not fail twice.
            if again.verdict.is_err() {
                (plan, outcome) = (smaller, again);
            }
        }
        println!("{plan}");
        outcome
    }

    /// Prints the story of a seed, or else of the scene in the options. Returns whether the run has passed.
    fn explain(&self, seed: u64) -> bool {
        let detail = if self.options.frames {
            Detail::Frames
        } else {
            Detail::Steps
        };
        let scene = self.options.scene.as_deref().and_then(Scene::named);
        let (outcome, title, selection) = match scene {
            Some(scene) => (
                self.run_shrunk(scene.plan(self.port.as_ref()), detail),
                scene.title.to_owned(),
                format!("--scene {}", scene.name),
            ),
            None => (
                self.failing_drill(seed, detail)
                    .unwrap_or_else(|| self.run_shrunk(self.plan(seed), detail)),
                format!("Seed {seed}"),
                format!("--seed {seed}"),
            ),
        };
        println!("{}\n", outcome.story.join("\n"));
        let failure = self.new_failure(&outcome);
        let known = self.take_known();
        known
            .iter()
            .for_each(|property| println!("Known failure: {property}."));
        match failure {
            None if known.is_empty() => println!("All properties hold."),
            None => {}
            Some(violation) => {
                println!(
                    "Violated: {}.\n{}",
                    violation.property,
                    self.details(violation, &selection)
                );
                if self.options.html.is_none() {
                    println!("To watch it in a browser, add --html FILE.");
                }
            }
        }
        let has_passed = failure.is_none();
        if let Some(file) = &self.options.html
            && let Err(error) = std::fs::write(
                file,
                page::html(&page::describe(&title, scene, outcome), &[]),
            )
        {
            eprintln!("error: cannot write {}: {error}", file.display());
            return false;
        }
        has_passed
    }

    fn command(&self) -> String {
        let Some(port) = &self.port else {
            return "cargo run --profile simulator -p mles-simulator --".to_owned();
        };
        let program = std::env::args().next().unwrap_or_default();
        let known = String::from_iter(
            port.known
                .entries
                .iter()
                .map(|entry| format!(" --except {entry}")),
        );
        let goal = match port.known.goal {
            goal::Goal::Interoperable => " --goal interoperable",
            goal::Goal::Complete => "",
        };
        format!(
            "{program} --node '{}' --patience {}{known}{goal}",
            port.command.replace('\'', r"'\''"),
            self.options.patience
        )
    }
}
