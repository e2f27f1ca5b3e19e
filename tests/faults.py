#!/usr/bin/env python3
"""Breaks each line of the core that enforces a clause, one at a time, and expects a test to notice.

    python3 tests/faults.py [--part N/M] [--list] [WORD...]

A line enforces a clause if a comment that begins with the clause's id stands at its end, or alone on the line above it:

    if path.iter().all(|node| *node < self.uid) { // R1.3

What can be broken follows from the form of the line: a condition is never or always met, a statement is left out, a part
of a condition does not count. All faults are compiled into one copy of the core and chosen by a variable, so that a run
costs one build and a second or so for each fault. As names play no part, faults survive renaming.

The exhaustive searches, and then the simulator, get the faults that no other test of the core notices. Each of the two
must also find the bugs in its own `mutants.json` without help. Those replace an expression in the core or in the storage
code. The words `search-mutant` and `simulator-mutant` select them.

With words, only faults whose description contains one of them are tried; with `--part 3/10`, every tenth, from the third.
Exit status: 0 if a test notices each fault, else 1.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from bisect import bisect
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parent.parent
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).absolute()
CLAUSE = re.compile(r"^(?P<code>.*?)\s*// (?P<ids>[A-Z]\d+\.\d+(?:, [A-Z]\d+\.\d+)*)\b")
COMPARISON = re.compile(r" (==|!=|<=|>=|<|>) ")
# Between the parts of a condition, the loosest first, with what makes one of them count for nothing.
OPERATORS = {" || ": "!{} &&".format, " && ": "{} ||".format}

SIMULATOR_MUTANT = "simulator-mutant"
SEARCH_MUTANT = "search-mutant"
MUTANTS = {SIMULATOR_MUTANT: "tests/simulator/mutants.json", SEARCH_MUTANT: "mles-sansio/tests/exhaustive/mutants.json"}
SEEDS = "0..1000"

# Whether this fault is the chosen one. At the first sign of trouble the process ends: the other tests are not needed.
SWITCH = """
extern crate std;

/// Whether this fault is the chosen one.
pub fn fault(number: u32) -> bool {
    static CHOSEN: std::sync::LazyLock<u32> = std::sync::LazyLock::new(|| {
        std::panic::set_hook(std::boxed::Box::new(|info| {
            std::eprintln!("{info}");
            std::process::exit(101);
        }));
        std::env::var("FAULT").unwrap().parse().unwrap()
    });
    *CHOSEN == number
}
"""


class Fault(NamedTuple):
    """One way in which one line is wrong."""

    number: int
    place: str
    clauses: str
    how: str
    code: str
    seeds: str = SEEDS

    def __str__(self) -> str:
        return f"{self.clauses} {self.place} {self.how}: {self.code}"


def parts(text: str, separator: str) -> list[str]:
    """What stands between separators that are in no brackets."""
    depth, begin, found = 0, 0, []
    for at, letter in enumerate(text):
        depth += (letter in "([{") - (letter in ")]}")
        if depth == 0 and text.startswith(separator, at):
            found.append(text[begin:at])
            begin = at + len(separator)
    return [*found, text[begin:]]


def is_balanced(code: str) -> bool:
    """Whether each bracket that opens here closes here."""
    depth = 0
    for letter in code:
        depth += (letter in "([{") - (letter in ")]}")
        if depth < 0:
            return False
    return depth == 0


def is_condition(code: str) -> bool:
    """Whether this is a value that is true or false, as far as the text tells."""
    outer = re.sub(r"\(.*\)", "()", code)
    is_compound = any(len(parts(code, operator)) > 1 for operator in OPERATORS)
    return code in ("true", "false") or code.startswith("!") or is_compound or bool(COMPARISON.search(outer))


class Switches:
    """Makes the faults of one line, numbered from here."""

    def __init__(self, first: int) -> None:
        self.first = first
        self.ways: list[str] = []

    def on(self, way: str) -> str:
        """The expression that says whether the line is to be wrong in this way."""
        self.ways.append(way)
        return f"crate::fault({self.first + len(self.ways) - 1})"

    def condition(self, code: str) -> str:
        """Never met, always met, or met without one of its parts."""
        if code in ("true", "false"):
            return f"({code} != {self.on('is the opposite')})"
        if re.search(r"\blet\b", code):
            return f"!{self.on('is never met')} && {code}"
        for operator, neutral in OPERATORS.items():
            operands = parts(code, operator)
            if len(operands) > 1:
                one = [f"({neutral(self.on(f'is looked at without {part}'))} ({part}))" for part in operands]
                code = operator.join(one)
                break
        never, always = self.on("is never met"), self.on("is always met")
        return f"({always} || (!{never} && ({code})))"

    def line(self, body: str, following: str) -> str | None:
        """The line with its switches; none if it has no form that can be broken."""
        ends_let_else = following == "};" and body.startswith(("return", "continue", "break"))
        is_statement = body.endswith(";") and not body.startswith(("let ", ".")) and not ends_let_else
        found = re.fullmatch(r"((?:\} else |let \w+ = )?(?:if|while)) (.*?)( \{| \{ .* \};|)", body)
        if found and is_balanced(found[2]) and not following.startswith("."):
            return f"{found[1]} {self.condition(found[2])}{found[3]}"
        if (found := re.fullmatch(r"(&&|\|\|) (.*?)( \{)?", body)) and is_balanced(found[2]):
            return f"{found[1]} {self.condition(found[2])}{found[3] or ''}"
        if found := re.fullmatch(r"(.+?) if (.*?) => (.*)", body):
            return f"{found[1]} if {self.condition(found[2])} => {found[3]}"
        # What is assigned, given back, or said by a closure.
        found = re.fullmatch(r"((?:.*? => |\w+: )?(?:[^=]*? [|&]?= )?(?:\|[^|]*\| )?)(.*?)([,;]?)", body)
        if found and is_balanced(found[2]) and is_condition(found[2]):
            return f"{found[1]}{self.condition(found[2])}{found[3]}"
        if is_statement and is_balanced(body):
            return f"if !{self.on('is left out')} {{ {body} }}"
        # An arm that closes for a violation has no default value, so it can't be left out.
        if (found := re.fullmatch(r"(.* => )([a-z_]+\.\w+\(.*\)),", body)) and "Violation::" not in body:
            return f"{found[1]}if {self.on('is left out')} {{ Default::default() }} else {{ {found[2]} }},"
        # The closure of a filter, or of a search.
        if (found := re.fullmatch(r"(.*\((?:\|[^|]*\| ))(.*?)(\).*)", body)) and is_condition(found[2]):
            return f"{found[1]}{self.condition(found[2])}{found[3]}"
        if found := re.fullmatch(r"(.*)(Violation::\w+)(.*)", body):
            another = "Violation::NoAnswer"
            return f"{found[1]}(if {self.on('is another violation')} {{ {another} }} else {{ {found[2]} }}){found[3]}"
        if found := re.fullmatch(r"(\w+)\.(max|min)\((.*)\)", body):
            return f"if {self.on('has no bound')} {{ {found[1]} }} else {{ {body} }}"
        return None


def instrument(path: Path, place: str, first: int) -> tuple[list[Fault], list[str]]:
    """Puts switches into a file. Gives its faults, and the lines that can't be broken."""
    lines = path.read_text(encoding="utf-8").split("\n")
    faults: list[Fault] = []
    solid: list[str] = []
    above = ""
    for at, line in enumerate(lines):
        if "mod tests" in line:
            break
        found = CLAUSE.match(line)
        if found and not found["code"].strip():
            above = found["ids"]
            continue
        if line.strip().startswith("//"):
            continue
        code = found["code"] if found else line
        ids, above = (found["ids"] if found else above), ""
        if not ids:
            continue
        switches = Switches(first + len(faults))
        result = switches.line(code.strip(), lines[at + 1].strip())
        where = f"{place}:{at + 1}"
        if result is None:
            solid.append(f"{ids} {where}: {code.strip()}")
            continue
        lines[at] = result
        for how in switches.ways:
            faults.append(Fault(first + len(faults), where, ids, how, code.strip()))
    path.write_text("\n".join(lines), encoding="utf-8")
    return faults, solid


def add_mutants(folder: Path) -> list[Fault]:
    """Puts a switch in place of each listed expression."""
    faults = []
    listed = [(kind, mutant) for kind, file in MUTANTS.items() for mutant in json.loads((ROOT / file).read_bytes())]
    for number, (kind, mutant) in enumerate(listed, 1):
        path, right = folder / mutant["file"], mutant["right"]
        text = path.read_text(encoding="utf-8")
        if text.count(right) != 1:
            sys.exit(f"{mutant['file']} must contain this exactly once: {right}")
        core = "crate" if mutant["file"].startswith("mles-sansio") else "mles_sansio"
        switch = f"(if {core}::fault({number}) {{ {mutant['wrong']} }} else {{ {right} }})"
        path.write_text(text.replace(right, switch), encoding="utf-8")
        faults.append(Fault(number, mutant["file"], kind, "is wrong", mutant["bug"], mutant.get("seeds", SEEDS)))
    return faults


def prepare(folder: Path) -> tuple[list[Fault], list[str]]:
    """A copy of the core with all its faults."""
    # The times of the copy count: what was built of an older one is out of date.
    ignored = shutil.ignore_patterns("target", ".git")
    shutil.copytree(ROOT, folder, copy_function=shutil.copy, ignore=ignored, dirs_exist_ok=True)
    faults = add_mutants(folder)
    solid: list[str] = []
    source = folder / "mles-sansio" / "src"
    for path in sorted(source.rglob("*.rs")):
        if path.name == "tests.rs" or "tests" in path.relative_to(source).parts:
            continue
        more, rest = instrument(path, str(path.relative_to(source)), len(faults) + 1)
        faults += more
        solid += rest
    library = source / "lib.rs"
    # Warnings about the switches would bury an error of the compiler.
    library.write_text("#![allow(unused_parens)]\n" + library.read_text(encoding="utf-8") + SWITCH, encoding="utf-8")
    return faults, solid


def build(folder: Path, *what: str) -> Path:
    """Builds one program. To cargo the copy is the workspace itself, so it gets a target folder of its own:
    else the workspace's next build would take the faults for its own core."""
    command = ["cargo", *what, "--locked"]
    command += ["--message-format", "json-render-diagnostics", "--target-dir", str(TARGET / "faults" / "build")]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(f"{done.stderr}\nthe core with its faults does not compile: the form of a line above is misread")
    messages = [json.loads(line) for line in done.stdout.splitlines()]
    programs = [message["executable"] for message in messages if message.get("executable")]
    return Path(programs[-1])


# Tests of the contract with the runtime panic when they are right.
PANICKING = "contract::"
# A group of tests counts as endless if it needs this many times its CPU time without a fault, plus the margin. Unlike
# elapsed time, CPU time is the same on a busy machine.
SLOWDOWN_MAX = 2
MARGIN_SECONDS = 10
# Limit on the run without a fault.
CPU_SECONDS = 600
# Tests are asked in groups, the quickest first. These are the limits of the groups, in seconds for a test.
GROUPS = [0.02, 0.2, 0.6, 2, 6]


class Group(NamedTuple):
    """Tests that run in one process, and the limit on its CPU time."""

    tests: list[str]
    cpu_seconds: int


def run(program: Path, folder: Path, fault: int, groups: list[Group]) -> str | None:
    """What a test says of this fault; none if no test notices."""
    environment = {**os.environ, "FAULT": str(fault), "RUST_BACKTRACE": "0", "PROPTEST_MAX_SHRINK_ITERS": "0"}
    environment.pop("TEST_PART", None)  # a part of a search may take longer than the cases of everyday
    for group in groups:
        limited = ["sh", "-c", f'ulimit -t {group.cpu_seconds}; exec "$@"', "sh"]
        command = [*limited, str(program), "--test-threads", "1", "--nocapture", "--exact", *group.tests]
        done = subprocess.run(
            command, cwd=folder / "mles-sansio", env=environment, stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE, text=True, check=False,
        )  # fmt: skip
        if done.returncode in (-signal.SIGXCPU, -signal.SIGKILL):
            return "a test that never ends"
        if done.returncode:
            said = re.search(r"panicked at (\S+:\d+):\d+:", done.stderr)
            return said[1] if said else f"exit status {done.returncode}"
    return None


def search(program: Path, fault: int) -> str | None:
    """What the quick searches say of this fault; none if they pass."""
    environment = {**os.environ, "FAULT": str(fault), "RUST_BACKTRACE": "0"}
    limited = ["sh", "-c", f'ulimit -t {CPU_SECONDS}; exec "$@"', "sh"]
    command = [*limited, str(program), "--test-threads", "1", "--nocapture", "quick::", "client::"]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    if not done.returncode:
        return None
    said = re.search(r"The (network|client) .*", done.stderr) or re.search(r"panicked at \S+", done.stderr)
    return said[0] if said else f"exit status {done.returncode}"


def simulate(program: Path, fault: int, seeds: str = SEEDS) -> str | None:
    """What the simulator says of this fault; none if it names no violation."""
    with tempfile.TemporaryDirectory(dir="/dev/shm" if Path("/dev/shm").is_dir() else None) as disks:
        environment = {**os.environ, "FAULT": str(fault), "RUST_BACKTRACE": "0", "TMPDIR": disks}
        command = ["sh", "-c", f'ulimit -t {CPU_SECONDS}; exec "$@"', "sh", str(program), "--seeds", seeds]
        done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    violation = r"Seed \d+ violates: [^.]*|Violated: .*|panicked at (mles-sansio|crates)\S+"
    if said := re.search(violation, done.stdout + done.stderr):
        return said[0]
    if "runs failed" not in done.stdout:
        print(f"the simulator has ended early, with status {done.returncode}: {done.stderr}", flush=True)
    return None


def by_duration(program: Path, folder: Path) -> list[Group]:
    """Runs each test without a fault, and returns the tests in groups."""
    listed = subprocess.check_output([program, "--list", "--skip", PANICKING], text=True)
    groups: list[dict[str, float]] = [{} for _ in range(len(GROUPS) + 1)]

    def measure(test: str) -> None:
        begin = time.monotonic()
        if said := run(program, folder, 0, [Group([test], CPU_SECONDS)]):
            sys.exit(f"{test} fails without any fault: {said}")
        took = time.monotonic() - begin
        groups[bisect(GROUPS, took)][test] = took

    before = os.times().children_user
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        list(pool.map(measure, re.findall(r"^(\S+): test$", listed, re.MULTILINE)))
    total = os.times().children_user - before
    # A group needs no more CPU time than the time that it took, and no more than all tests together.
    return [
        Group(list(group), round(SLOWDOWN_MAX * min(sum(group.values()), total)) + MARGIN_SECONDS)
        for group in groups
        if group
    ]


def main() -> None:
    """Runs the command line."""
    parser = argparse.ArgumentParser(description="Breaks the lines of the core that enforce clauses.")
    parser.add_argument("words", nargs="*", metavar="WORD")
    parser.add_argument("--part", default="1/1", metavar="N/M", help="every Mth fault, from the Nth")
    parser.add_argument("--list", action="store_true", help="print the faults, and the lines that can't be broken")
    options = parser.parse_args()
    part, parts = (int(number) for number in options.part.split("/"))
    # A list must not replace the copy that a run is using.
    folder = TARGET / "faults" / ("listed" if options.list else "source")
    shutil.rmtree(folder, ignore_errors=True)
    faults, solid = prepare(folder)
    chosen = [fault for fault in faults if not options.words or any(word in str(fault) for word in options.words)]
    chosen = chosen[(part - 1) % parts :: parts]
    if not chosen:
        sys.exit("no fault matches these words and this part")
    if options.list:
        print(*chosen, *(f"can't be broken: {line}" for line in solid), sep="\n")
        return
    kinds = {fault.clauses for fault in chosen}
    if kinds - {SEARCH_MUTANT}:
        simulator = build(folder, "build", "--package", "mles-simulator", "--profile", "simulator")
        if said := simulate(simulator, 0):
            sys.exit(f"the simulator fails without any fault: {said}")
    if kinds - {SIMULATOR_MUTANT}:
        searches = build(folder, "test", "--package", "core-tests", "--test", "exhaustive", "--no-run")
        if said := search(searches, 0):
            sys.exit(f"the searches fail without any fault: {said}")
    if kinds - MUTANTS.keys():
        program = build(folder, "test", "--package", "core-tests", "--test", "core", "--no-run")
        groups = by_duration(program, folder)
    survivors = 0

    def verdict(fault: Fault) -> str | None:
        number = fault.number
        if fault.clauses == SIMULATOR_MUTANT:
            # Only the first seeds are known to pass without a fault.
            if fault.seeds != SEEDS and simulate(simulator, 0, fault.seeds):
                return None
            return simulate(simulator, number, fault.seeds)
        if fault.clauses == SEARCH_MUTANT:
            # Only a violation counts, and not a search that has given up.
            said = search(searches, number)
            return said if said and " fails after " in said else None
        return run(program, folder, number, groups) or search(searches, number) or simulate(simulator, number)

    def attempt(fault: Fault) -> tuple[Fault, str | None, float]:
        begin = time.monotonic()
        return fault, verdict(fault), time.monotonic() - begin

    with ThreadPoolExecutor(os.cpu_count()) as pool:
        for fault, said, took in pool.map(attempt, chosen):
            survivors += said is None
            print(f"{took:5.1f} s  {fault}  [{said or 'NO TEST NOTICES'}]", flush=True)
    print(f"{len(chosen)} of {len(faults)} faults tried, {survivors} not noticed")
    sys.exit(survivors > 0)


if __name__ == "__main__":
    main()
