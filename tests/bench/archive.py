#!/usr/bin/env python3
"""Measures how the cost of the archive depends on its size.

    tests/bench/archive.py target/dist/mles [--sizes 100000,1000000,10000000] [--folder DIR] [--rewrite]

It fills one file for each size with texts of 100 bytes, in 100 channels and from 50 servers. In each
round it starts a server on every file in turn. The ratios compare a size with the first size of the
same round. Pages are timed with their data in the operating system's cache, and again with none of
the file in that cache. With --rewrite, it instead times `mles erase` on each file, which shows what the disk of
--folder can do. It needs Linux, and 220 bytes of disk space for each message.
"""

import argparse
import http.client
import json
import os
import random
import re
import sqlite3
import ssl
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

CHANNELS, SERVERS, ROUNDS, PAGES, SEARCHES = 100, 50, 9, 200, 3
FIRST_TIME, INTERVAL = 1_700_000_000_000_000, 1_000_000

# Half of the messages are on the measured channel, so that even the smallest file has enough for a whole search.
FILL = f"""
WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i + 1 < :size)
INSERT INTO archived (channel, ts, server, seq, uid, payload)
SELECT iif(i % 2, 1, 2 + i / 2 % {CHANNELS - 1}), {FIRST_TIME} + i * {INTERVAL},
       1 + i * {SERVERS} / :size, i + 1, 'alice', hex(randomblob(50))
FROM n
"""


@dataclass
class Server:
    pid: int
    port: int
    connection: http.client.HTTPSConnection

    def cpu_seconds(self) -> float:
        return time.clock_gettime(~self.pid << 3 | 2)  # Linux's clock for all threads of a process.

    def request(self, method: str, path: str, body: bytes | None = None, request_id: str = "") -> tuple[int, bytes]:
        self.connection.request(method, path, body, {"Idempotency-Key": request_id} if request_id else {})
        response = self.connection.getresponse()
        return response.status, response.read()

    def timed_page(self, query: str) -> tuple[float, list[bytes]]:
        began = time.perf_counter()
        status, body = self.request("GET", f"/mles/channel1/messages?{query}")
        if status != 200:
            sys.exit(f"{query} got status {status}")
        return time.perf_counter() - began, body.splitlines()


@contextmanager
def running(program: str, file: Path, keep: str = "forever", size: str = "100GiB") -> Iterator[Server]:
    command = [program, "--port", "0", "--history-file", str(file), "--keep", keep, "--keep-bytes", size]
    variables = {**os.environ, "XDG_DATA_HOME": str(file.parent), "RUST_LOG": "error"}
    with subprocess.Popen(command, env=variables, stdout=subprocess.PIPE, text=True) as process:
        try:
            lines = (re.search(r"listens on \S+:(\d+)", line) for line in process.stdout or [])
            port = int(next(filter(None, lines))[1])
            context = ssl.create_default_context()
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            with closing(http.client.HTTPSConnection("127.0.0.1", port, context=context)) as connection:
                yield Server(process.pid, port, connection)
        finally:
            process.terminate()


def fill(program: str, file: Path, size: int) -> None:
    with running(program, file):
        pass  # The server creates the tables.
    with closing(sqlite3.connect(file)) as database:
        database.executescript("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -500000")
        channels = [(n, f"channel{n}") for n in range(1, CHANNELS + 1)]
        database.executemany("INSERT INTO kept (id, name, bytes, retention) VALUES (?, ?, 1, 'forever')", channels)
        origins = [(n, (n << 80).to_bytes(16, "big")) for n in range(1, SERVERS + 1)]
        database.executemany("INSERT INTO origin VALUES (?, ?)", origins)
        database.execute(FILL, {"size": size})
        database.commit()
        database.execute("PRAGMA journal_mode = WAL")
    os.sync()


def time_pages(server: Server, positions: list[int], uncached: Path | None = None) -> float:
    """Returns the median time for a page. The file `uncached` leaves the system's cache before each request."""
    times = []
    for before in positions:
        if uncached:
            with uncached.open("rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        seconds, lines = server.timed_page(f"before={before}-000000000000.1")
        if len(lines) != 51:
            sys.exit(f"a page has {len(lines)} lines")
        times.append(seconds)
    return statistics.median(times)


def measure(program: str, file: Path, size: int, rng: random.Random) -> dict[str, float]:
    positions = [FIRST_TIME + rng.randrange(200, size) * INTERVAL for _ in range(PAGES)]
    # Left alone, the system caches all of a small file and little of a large one. Each pass has its own
    # process, so that it does not profit from SQLite's cache.
    with running(program, file) as server:
        from_disk = time_pages(server, positions, file)
    with running(program, file) as server:
        time_pages(server, positions)
        server.timed_page("search=nothing")
    began = time.perf_counter()
    with running(program, file) as server:
        start = time.perf_counter() - began
        cached = time_pages(server, positions)
        search = min(server.timed_page("search=nothing")[0] for _ in range(SEARCHES))
        peak = re.findall(r"VmHWM:\s+(\d+)", Path(f"/proc/{server.pid}/status").read_text())[0]
    return {
        "start (ms)": start * 1000,
        "peak memory (MiB)": int(peak) / 1024,
        "page, cached (ms)": cached * 1000,
        "page, disk (ms)": from_disk * 1000,
        "search (ms)": search * 1000,
    }


def rewrite(program: str, file: Path) -> None:
    """Times the rewrite, and counts the messages that the server could not confirm meanwhile."""
    with running(program, file) as server:
        socket = file.parent / "mles" / f"control-{server.port}.sock"
        command = [program, "erase", "--name", "nobody", "--channel", "none", "--yes", "--control", str(socket)]
        began, statuses = time.perf_counter(), []
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as erase:
            while erase.poll() is None:
                statuses.append(server.request("POST", "/mles/channel1", b"meanwhile")[0])
                time.sleep(0.2)
        seconds = time.perf_counter() - began
        _, lines = server.timed_page("before=now&last=1000")
        stored = sum(json.loads(line).get("payload") == "meanwhile" for line in lines)
    print(
        f"{file.stat().st_size >> 20} MiB: rewritten in {seconds:.1f} s, exit status {erase.returncode}; "
        f"{statuses.count(202)} of {len(statuses)} messages got 202, and the archive has {stored}"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--sizes", default="100000,1000000,10000000")
    parser.add_argument("--folder")
    parser.add_argument("--rewrite", action="store_true")
    options = parser.parse_args()
    sizes = [int(size) for size in options.sizes.split(",")]
    with tempfile.TemporaryDirectory(dir=options.folder) as folder:
        files = [Path(folder, f"{size}.db") for size in sizes]
        for file, size in zip(files, sizes):
            fill(options.program, file, size)
            print(f"{size} messages: {file.stat().st_size / size:.0f} bytes each", flush=True)
        if options.rewrite:
            for file in files:
                rewrite(options.program, file)
            return
        rng = random.Random(1)
        rounds = [
            [measure(options.program, file, size, rng) for file, size in zip(files, sizes)] for _ in range(ROUNDS)
        ]
    for name in rounds[0][0]:
        for index, size in enumerate(sizes):
            value = statistics.median(it[index][name] for it in rounds)
            ratio = statistics.median(it[index][name] / it[0][name] for it in rounds)
            print(f"{name:18} {size:>10} messages {value:8.2f}  ratio {ratio:.2f}")


if __name__ == "__main__":
    main()
