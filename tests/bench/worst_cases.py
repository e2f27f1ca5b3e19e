#!/usr/bin/env python3
"""Compares the CPU time of unfavourable inputs with that of ordinary ones.

    tests/bench/worst_cases.py target/dist/mles [OTHER_PROGRAM...]

- A publish to an archive of 20,000 channels that is 97 % full, against the same archive with room.
- A search in Russian texts, against as many bytes of English.
- `mles invite` with 49,000 keys, against one reading of that file.
"""

import random
import sqlite3
import statistics
import sys
import tempfile
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from archive import running
from growth import Times, command, timed

ROUNDS, CHANNELS, PUBLISHES, TEXTS, KEYS = 3, 20_000, 200, 20_000, 49_000
LIMIT = 1 << 30
ENGLISH = "Good morning, the train to the coast leaves at seven, so please bring your tickets and some tea along."
RUSSIAN = "Доброе утро, поезд уходит в семь, возьмите билеты и чай."


def publish(program: str, folder: Path, is_full: bool) -> float:
    file = folder / "history.db"
    with running(program, file, size="1GiB"):
        pass  # The server creates the tables.
    # Only the recorded sizes matter, so the channels need no messages.
    size = int(LIMIT * (0.97 if is_full else 0.5)) // CHANNELS
    with closing(sqlite3.connect(file)) as database, database:
        rows = [(f"channel{number}", size) for number in range(CHANNELS)]
        database.executemany("INSERT INTO kept (name, bytes, retention) VALUES (?, ?, 'forever')", rows)

    times: Times = {}
    with running(program, file, size="1GiB") as server:
        server.request("POST", "/mles/channel1", b"first")
        with timed(times, "publish", server):
            statuses = {server.request("POST", "/mles/channel1", b"x" * 100)[0] for _ in range(PUBLISHES)}
    if statuses != {200}:
        sys.exit(f"a publish got one of the statuses {statuses}")
    return times["publish"]


def search(program: str, folder: Path, is_russian: bool) -> float:
    text = RUSSIAN if is_russian else ENGLISH[: len(RUSSIAN.encode())]
    times: Times = {}
    with running(program, folder / "history.db") as server:
        url = f"wss://localhost:{server.port}"
        command(program, folder, "pub", url, "--channel", "chat", "--lines", lines=f"{text}\n" * TEXTS)
        server.request("GET", "/mles/chat/messages?search=nothing")
        with timed(times, "search", server):
            statuses = {server.request("GET", "/mles/chat/messages?search=nothing")[0] for _ in range(5)}
    if statuses != {200}:
        sys.exit(f"a search got one of the statuses {statuses}")
    return times["search"]


def invite(program: str, folder: Path, adds_key: bool) -> float:
    keys = folder / "keys"
    rng = random.Random(1)
    lines = (f"user{n} {rng.randbytes(13).hex()} read+write family name=User {n}\n" for n in range(KEYS))
    keys.write_text("".join(lines))
    arguments = ["--channel", "family", "guest"] if adds_key else ["--show", "user1"]

    times: Times = {}
    with timed(times, "invite"):
        command(program, folder, "invite", "--keys", str(keys), *arguments)
    return times["invite"]


def compare(title: str, job: Callable[[str, Path, bool], float], programs: list[str]) -> None:
    def measure(program: str, is_unfavourable: bool) -> float:
        with tempfile.TemporaryDirectory() as folder:
            return job(program, Path(folder), is_unfavourable)

    rounds = [[(measure(program, False), measure(program, True)) for program in programs] for _ in range(ROUNDS)]
    for program, pairs in zip(programs, zip(*rounds)):
        ordinary, worst = (statistics.median(seconds) * 1000 for seconds in zip(*pairs))
        ratio = statistics.median(more / less for less, more in pairs)
        print(f"{title}, {program}: {worst:.0f} ms against {ordinary:.0f} ms, ratio {ratio:.2f}", flush=True)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    compare("publish near the limit", publish, sys.argv[1:])
    compare("search in Russian", search, sys.argv[1:])
    compare("invite", invite, sys.argv[1:])
