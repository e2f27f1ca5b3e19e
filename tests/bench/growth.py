#!/usr/bin/env python3
"""Measures how CPU time grows with ten times the input.

    tests/bench/growth.py target/dist/mles [--size 30000] [--rounds 3]

The small input has --size messages, or a twentieth as many requests. A job's time includes the
server and the commands of Mles, but not this script. A ratio of 10 means linear growth.
"""

import argparse
import json
import os
import resource
import statistics
import subprocess
import sys
import tempfile
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path

from archive import Server, running

FIRST_TIME = 1_700_000_000
PAGE = 200
Times = dict[str, float]


def date(number: int) -> str:
    return datetime.fromtimestamp(FIRST_TIME + number, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


@contextmanager
def timed(times: Times, job: str, server: Server | None = None) -> Iterator[None]:
    def used() -> float:
        commands = resource.getrusage(resource.RUSAGE_CHILDREN)
        return commands.ru_utime + commands.ru_stime + (server.cpu_seconds() if server else 0)

    before = used()
    yield
    times[job] = used() - before


def command(program: str, folder: Path, *arguments: str, lines: str = "") -> list[str]:
    variables = {**os.environ, "XDG_DATA_HOME": str(folder), "MLES_KEEP": "forever"}
    done = subprocess.run(
        [program, *arguments], input=lines, env=variables, capture_output=True, text=True, check=False
    )
    if done.returncode:
        sys.exit(done.stderr)
    return done.stdout.splitlines()


def expect(job: str, count: int, expected: int) -> None:
    if count != expected:
        sys.exit(f"{job}: expected {expected} messages, but got {count}")


def get(server: Server, channel: str, query: str) -> list[dict[str, str]]:
    status, body = server.request("GET", f"/mles/{channel}/messages?{query}")
    if status != 200:
        sys.exit(f"{query} got status {status}: {body!r}")
    return [json.loads(line) for line in body.splitlines()]


def import_and_read(program: str, folder: Path, size: int, times: Times) -> None:
    file = folder / "imported.db"
    history = ["history", str(file)]
    line = {"channel": "log", "uid": "sensor", "payload": "x" * 100}
    lines = "".join(json.dumps({**line, "time": date(number)}) + "\n" for number in range(size))
    with timed(times, "import"):
        command(program, folder, *history, "--import", "-", lines=lines)
    with timed(times, "export"):
        expect("export", len(command(program, folder, *history, "--export", "log")), size)

    half = size // 2
    with running(program, file) as server:
        with timed(times, "since a date, HTTP", server):
            messages = get(server, "log", f"since={date(size - half)}")
        expect("since", sum("payload" in message for message in messages), half)

        sub = ["sub", f"wss://localhost:{server.port}", "--channel", "log", "--count", str(half)]
        with timed(times, "since a date, mles sub", server):
            expect("sub", len(command(program, folder, *sub, "--since", date(size - half))), half)


def publish_and_edit(program: str, folder: Path, size: int, times: Times) -> None:
    requests = size // 20
    with running(program, folder / "chat.db") as server:
        with timed(times, "requests with ids, each sent twice", server):
            for number in [*range(requests), *range(requests)]:
                server.request("POST", "/mles/chat?name=alice", b"first version", f"request-{number}")
        ids = [message["id"] for message in get(server, "chat", f"since={date(0)}") if "payload" in message]
        expect("requests", len(ids), requests)

        for original in ids:
            server.request("POST", "/mles/chat?name=alice", f"second version (corrects {original})".encode())
        before, edited = "now", 0
        with timed(times, "all pages, with edits", server):
            while before:
                page = get(server, "chat", f"before={before}&last={PAGE}&current")
                edited += sum("edits" in message for message in page)
                before = page[-1]["next"]
        expect("pages", edited, requests)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--size", type=int, default=30_000)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()

    rounds: dict[str, list[tuple[float, float]]] = defaultdict(list)
    for _ in range(options.rounds):
        small: Times = {}
        large: Times = {}
        for size, times in ((options.size, small), (10 * options.size, large)):
            with tempfile.TemporaryDirectory() as folder:
                import_and_read(options.program, Path(folder), size, times)
                publish_and_edit(options.program, Path(folder), size, times)
        for job in small:
            rounds[job].append((small[job], large[job]))

    for job, pairs in rounds.items():
        medians = [statistics.median(seconds) * 1000 for seconds in zip(*pairs)]
        ratio = statistics.median(more / less for less, more in pairs)
        print(f"{job:36} {medians[0]:7.0f} ms {medians[1]:7.0f} ms  ratio {ratio:.1f}")


if __name__ == "__main__":
    main()
