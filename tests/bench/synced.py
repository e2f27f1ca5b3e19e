#!/usr/bin/env python3
"""Measures what it costs to confirm a message only after its sync, beside Redis with `appendfsync always`.

    tests/bench/synced.py target/dist/mles [OTHER_MLES...]

Each publisher sends 64 bytes, and waits for the answer before it sends again. The second table makes each sync 2 ms
slower, as on a cheap SSD. It needs Linux, a C compiler and redis-server. Set TMPDIR to choose the disk.
"""

import os
import selectors
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import NamedTuple

from plain_http import PAYLOAD, POST, connect, cpu_micros
from replica import running

ROUNDS, SECONDS, PIPELINED = 11, 0.3, 200_000
XADD = b"*5\r\n$4\r\nXADD\r\n$1\r\nc\r\n$1\r\n*\r\n$1\r\nm\r\n$64\r\n" + PAYLOAD + b"\r\n"
SLOW_DISK = Path(__file__).parents[1] / "memory" / "slow_disk.c"


class Target(NamedTuple):
    name: str
    streams: list[socket.socket]
    request: bytes
    success: bytes
    """The start of an answer. Each answer arrives in one piece."""


def rate(target: Target, publishers: int) -> float:
    with selectors.DefaultSelector() as selector:
        began, count = time.perf_counter(), 0
        for stream in target.streams[:publishers]:
            stream.sendall(target.request)
            selector.register(stream, selectors.EVENT_READ, stream)
        while selector.get_map():
            for key, _ in selector.select():
                if not (answer := key.data.recv(4096)).startswith(target.success):
                    sys.exit(f"{target.name} answers {answer!r}")
                count += 1
                if time.perf_counter() < began + SECONDS:
                    key.data.sendall(target.request)
                else:
                    selector.unregister(key.data)
        return count / (time.perf_counter() - began)


def sync_rate(file: Path) -> float:
    with file.open("ab", buffering=0) as log:
        began, count = time.perf_counter(), 0
        while time.perf_counter() < began + SECONDS:
            log.write(PAYLOAD)
            os.fdatasync(log.fileno())
            count += 1
        return count / (time.perf_counter() - began)


def storing_micros(program: str, folder: Path) -> float:
    texts = "".join(f"{number:0100}\n" for number in range(PIPELINED))
    with tempfile.TemporaryDirectory(dir=folder) as own, running(program, Path(own, "history.db")) as server:
        before = cpu_micros(server.pid)
        publish = [program, "pub", f"wss://localhost:{server.port}", "--channel", "c", "--lines"]
        subprocess.run(publish, input=texts, text=True, check=True)
        return (cpu_micros(server.pid) - before) / PIPELINED


@contextmanager
def redis(folder: str) -> Iterator[int]:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    command = ["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--dir", folder, "--save", ""]
    command += ["--appendonly", "yes", "--appendfsync", "always"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            next(line for line in process.stdout or [] if "Ready to accept" in line)
            yield port
        finally:
            process.terminate()


def start(stack: ExitStack, programs: list[str], folder: Path) -> list[Target]:
    targets = []
    own = stack.enter_context(tempfile.TemporaryDirectory(dir=folder))
    for number, program in enumerate(programs):
        port = stack.enter_context(running(program, Path(own, f"{number}.db"))).port
        streams: list[socket.socket] = [stack.enter_context(connect(port)) for _ in range(32)]
        targets.append(Target(program, streams, POST, b"HTTP/1.1 200"))
    port = stack.enter_context(redis(own))
    streams = [stack.enter_context(socket.create_connection(("127.0.0.1", port))) for _ in range(32)]
    return [*targets, Target("Redis", streams, XADD, b"$")]


def medians(jobs: list[Callable[[], float]]) -> list[float]:
    """The jobs take turns, so that a busy machine affects them all."""
    rounds = [[job() for job in jobs] for _ in range(ROUNDS)]
    return [statistics.median(results) for results in zip(*rounds, strict=True)]


def main(programs: list[str], folder: Path) -> None:
    os.environ["XDG_DATA_HOME"] = str(folder)
    with ExitStack() as stack:
        targets = start(stack, programs, folder)
        bare, *rates = medians([partial(sync_rate, folder / "log"), *(partial(rate, it, 1) for it in targets)])
    print(f"one publisher; an append with fdatasync takes {1e6 / bare:.0f} µs")
    for target, single in zip(targets, rates, strict=True):
        print(f"  {target.name}: {1e6 / single:.0f} µs")

    library = folder / "slow_disk.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-DMILLISECONDS=2", "-o", library, SLOW_DISK], check=True)
    os.environ["LD_PRELOAD"] = str(library)
    with ExitStack() as stack:
        targets = start(stack, programs, folder)
        rates = medians([partial(rate, it, publishers) for it in targets for publishers in (1, 32)])
    del os.environ["LD_PRELOAD"]
    print("messages per second with slow syncs, for 1 and 32 publishers")
    for target, single, many in zip(targets, rates[::2], rates[1::2], strict=True):
        print(f"  {target.name}: {single:.0f} and {many:.0f}, {many / single:.1f} times as many")

    print("the server's CPU time for a message of mles pub --lines")
    costs = medians([partial(storing_micros, program, folder) for program in programs])
    for program, micros in zip(programs, costs, strict=True):
        print(f"  {program}: {micros:.2f} µs, {micros / costs[0]:.2f} x the first")


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as temporary:
        main(sys.argv[1:], Path(temporary))
