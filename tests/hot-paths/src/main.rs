//! Counts the instructions and allocations of the hot paths, and compares them with the budget in `budget.txt`.
//!
//! ```sh
//! cargo run --profile dist --package hot-paths             # compare
//! cargo run --profile dist --package hot-paths -- --renew  # replace the budget with what it costs now
//! ```
//!
//! Valgrind counts, so it does not matter what else the machine does. Each path runs twice, the second time with twice
//! as many repetitions. The difference is the cost of the repetitions, without the start.

use std::process::{Command, ExitCode};
use std::{env, fs};

use paths::{PATHS, Path};

mod allocations;
mod paths;

const BUDGET: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/budget.txt");
const BUDGET_HEAD: &str = "# path            instructions  allocations (of one repetition)\n";
/// Accepted deviation from the budget, in percent.
const TOLERANCE: u64 = 10;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// Instructions and allocations of one repetition.
type Cost = [u64; 2];

fn main() -> ExitCode {
    let args: Vec<String> = env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let result = match args[..] {
        _ if !env::current_exe().is_ok_and(|it| it.ends_with("dist/hot-paths")) => {
            Err("the budget is that of what is packaged: add --profile dist".into())
        }
        [] => compare(),
        ["--renew"] => renew(),
        ["--run", name, repetitions] => run(name, repetitions),
        _ => Err("expected no argument, or --renew".into()),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn compare() -> Result<()> {
    let budget = fs::read_to_string(BUDGET)?;
    let mut exceeded = Vec::new();
    for path in &PATHS {
        let name = path.name;
        let limits = limits(&budget, name).ok_or(format!(
            "{BUDGET}: expected '{name} INSTRUCTIONS ALLOCATIONS'"
        ))?;
        let costs = measure(path)?;
        for (i, unit) in ["instructions", "allocations"].iter().enumerate() {
            let (cost, limit) = (costs[i], limits[i]);
            let line = format!("{name}: {cost} {unit}, budget {limit}");
            if cost * 100 > limit * (100 + TOLERANCE) {
                println!("{line}: EXCEEDED");
                exceeded.push(line);
            } else if cost * 100 < limit * (100 - TOLERANCE) {
                println!("{line}, which can be lowered");
            } else {
                println!("{line}");
            }
        }
    }
    if exceeded.is_empty() {
        return Ok(());
    }
    Err(format!(
        "\nMore than {TOLERANCE} % above the budget:\n  {}\n\
         Make the path cheaper, or run this with --renew and give the reason in the commit.\n\
         Another compiler, C library or processor may move the numbers, too.\n\
         `cg_annotate {}` shows the functions.",
        exceeded.join("\n  "),
        profile("PATH")?.display()
    )
    .into())
}

fn renew() -> Result<()> {
    let mut budget = BUDGET_HEAD.to_owned();
    for path in &PATHS {
        let [instructions, allocations] = measure(path)?;
        budget += &format!("{:17} {instructions:>12} {allocations:>12}\n", path.name);
    }
    print!("{budget}");
    Ok(fs::write(BUDGET, budget)?)
}

fn limits(budget: &str, name: &str) -> Option<Cost> {
    let mut lines = budget.lines().map(str::split_whitespace);
    let mut line = lines.find_map(|mut line| (line.next()? == name).then_some(line))?;
    Some([line.next()?.parse().ok()?, line.next()?.parse().ok()?])
}

/// The cost of one repetition, as the difference between `n` and `2 * n` of them.
fn measure(path: &Path) -> Result<Cost> {
    let n = path.repetitions;
    let (once, twice) = (count(path, n)?, count(path, 2 * n)?);
    Ok([0, 1].map(|unit| (twice[unit] - once[unit]) / n as u64))
}

/// The cost of a run in valgrind.
fn count(path: &Path, repetitions: usize) -> Result<Cost> {
    let profile = profile(path.name)?;
    let output = Command::new("valgrind")
        .args(["--tool=cachegrind", "--cache-sim=no"])
        .arg(format!("--cachegrind-out-file={}", profile.display()))
        .arg(env::current_exe()?)
        .args(["--run", path.name, &repetitions.to_string()])
        .output()
        .map_err(|error| format!("cannot run valgrind (apt install valgrind): {error}"))?;
    let allocations = String::from_utf8_lossy(&output.stdout);
    let profile = fs::read_to_string(profile).unwrap_or_default();
    let instructions = profile
        .lines()
        .find_map(|line| line.strip_prefix("summary: "));
    match (instructions, output.status.success()) {
        (Some(instructions), true) => {
            Ok([instructions.trim().parse()?, allocations.trim().parse()?])
        }
        _ => Err(format!("{}: {}", path.name, String::from_utf8_lossy(&output.stderr)).into()),
    }
}

/// Where valgrind writes the instructions of each function.
fn profile(name: &str) -> Result<std::path::PathBuf> {
    Ok(env::current_exe()?.with_file_name(format!("{name}.cachegrind")))
}

/// Runs a path, and prints its allocations.
fn run(name: &str, repetitions: &str) -> Result<()> {
    let path = PATHS.iter().find(|path| path.name == name);
    let path = path.ok_or("unknown path")?;
    let mut repeat = (path.prepare)(2 * path.repetitions);
    let before = allocations::count();
    for _ in 0..repetitions.parse()? {
        repeat();
    }
    println!("{}", allocations::count() - before);
    std::mem::forget(repeat); // What is left depends on the number of repetitions.
    Ok(())
}
