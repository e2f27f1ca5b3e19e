//! Runs the shipped nodes, storage and client under faults, on one thread and from one seed. See `README.md`.

#![expect(
    clippy::print_stdout,
    reason = "the report is the output of this program"
)]

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use clap::Parser;

use coverage::Coverage;
use plan::Plan;
use world::Detail;

mod coverage;
mod ledger;
mod machine;
mod plan;
mod shrink;
mod threads;
mod world;

/// With this many seeds, every fault and every rare state must occur.
const MANY: u64 = 200;

/// Simulates servers, disks and clients under faults, and checks what the readers get.
#[derive(Parser)]
struct Options {
    /// Run one seed, and print its story. A failing run is shrunk first
    #[arg(
        long,
        value_name = "N",
        required_unless_present = "seeds",
        conflicts_with = "seeds"
    )]
    seed: Option<u64>,
    /// Run the seeds from A up to, but not including, B
    #[arg(long, value_name = "A..B", value_parser = parse_range)]
    seeds: Option<Range<u64>>,
    /// Add every frame to the story
    #[arg(long)]
    frames: bool,
    /// Print one line for each failing seed, and continue
    #[arg(long, requires = "seeds")]
    keep_going: bool,
}

fn parse_range(text: &str) -> Result<Range<u64>, &'static str> {
    let range = text
        .split_once("..")
        .and_then(|(start, end)| Some(start.parse().ok()?..end.parse().ok()?));
    range
        .filter(|range| !range.is_empty())
        .ok_or("give two rising numbers, such as 0..1000")
}

fn main() -> ExitCode {
    let options = Options::parse();
    // A full disk is a limit on file sizes. With a handler for its signal, a write fails and the process continues.
    signal_hook::flag::register(
        signal_hook::consts::SIGXFSZ,
        Arc::new(AtomicBool::new(false)),
    )
    .expect("the signal can be handled");
    let memory = Some(PathBuf::from("/dev/shm"))
        .filter(|folder| folder.is_dir() && std::env::var_os("TMPDIR").is_none());
    let folder = memory
        .unwrap_or_else(std::env::temp_dir)
        .join(format!("mles-simulator-{}", std::process::id()));
    let detail = if options.frames {
        Detail::Frames
    } else {
        Detail::Steps
    };
    let has_passed = match options.seeds {
        Some(seeds) => run_many(seeds, &folder, detail, options.keep_going),
        None => explain(options.seed.unwrap_or_default(), &folder, detail),
    };
    let _ = std::fs::remove_dir_all(folder);
    ExitCode::from(u8::from(!has_passed))
}

fn run_many(seeds: Range<u64>, folder: &Path, detail: Detail, keeps_going: bool) -> bool {
    let (start, runs) = (Instant::now(), seeds.end - seeds.start);
    let (mut coverage, mut failures) = (Coverage::default(), 0);
    for seed in seeds {
        let outcome = world::run(&Plan::of(seed), folder, Detail::Nothing);
        coverage.add_run(outcome.coverage);
        if let Err(violation) = outcome.verdict {
            println!(
                "Seed {seed} violates: {}. {:.110}",
                violation.property, violation.evidence
            );
            failures += 1;
            if !keeps_going {
                explain(seed, folder, detail);
                return false;
            }
        }
    }
    coverage
        .counts()
        .for_each(|(name, count)| println!("{count:>8} runs with {name}"));
    println!(
        "{failures} of {runs} runs failed, at {:.0} runs a second.",
        runs as f64 / start.elapsed().as_secs_f64()
    );
    let unreached = coverage
        .counts()
        .find(|(_, count)| runs >= MANY && *count == 0);
    unreached
        .inspect(|(name, _)| println!("{name} never occurred."))
        .is_none()
        && failures == 0
}

/// Prints the story of a run. Returns whether the run has passed.
fn explain(seed: u64, folder: &Path, detail: Detail) -> bool {
    let violated = |plan: &Plan| {
        world::run(plan, folder, Detail::Nothing)
            .verdict
            .err()
            .map(|violation| (violation.property, violation.reader))
    };
    let mut plan = Plan::of(seed);
    if let Some(property) = violated(&plan) {
        // The first run has printed the place of a panic.
        std::panic::set_hook(Box::new(|_| ()));
        plan = shrink::shrink(plan, |plan| violated(plan) == Some(property));
    }
    let outcome = world::run(&plan, folder, detail);
    println!("{plan}\n{}\n", outcome.story.join("\n"));
    match &outcome.verdict {
        Ok(()) => println!("All properties hold."),
        Err(violation) => {
            println!("Violated: {}.\n{}", violation.property, violation.evidence);
            println!(
                "Repeat it with: cargo run --profile simulator -p mles-simulator -- --seed {seed} --frames"
            );
        }
    }
    outcome.verdict.is_ok()
}
