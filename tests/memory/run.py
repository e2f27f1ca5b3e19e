#!/usr/bin/env python3
"""Overloads a server and its replica, and checks that their peak resident memory stays below --memory.

Both servers have a slow disk. The load is a full history, 300 stalled readers on all routes, uploads of the
largest size, and the replica's catch-up. Needs Linux and cc.
"""

import argparse
import contextlib
import http.client
import itertools
import json
import os
import ssl
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from server import PATIENCE, REPLAY_TIMEOUT, Server, join, read_until, send

READERS = 300
UPLOADERS = 8
BUSY = ["kept.0", "kept.1", "kept.2", "plain0", "plain1", "plain2"]
REFUSALS = OSError, http.client.HTTPException


class Load:
    def __init__(self, server: Server) -> None:
        self.server = server
        self.largest = b"\xff" * server.size("max-message")
        self.medium = self.largest[: server.size("history-channel-bytes") // 3]
        self.confirmed: list[str] = []
        """The paths of the kept messages that the server has reported as stored."""
        self.latest: dict[str, str] = {}
        """An id for each channel."""
        self.counts: Counter[str] = Counter()
        self.is_over = threading.Event()

    def post(self, channel: str, body: bytes, host: int = 1) -> int:
        status, answer = self.server.request(f"/mles/{channel}", body, host)
        if status in (200, 202):
            message = self.latest[channel] = json.loads(answer)["id"]
            if status == 200 and channel.startswith("kept."):
                self.confirmed.append(f"/mles/{channel}/messages/{message}")
        return status

    def fill(self) -> None:
        assert self.post("kept.quiet", b"the first") == 200
        with join(self.server.socket(4), "kept.quiet", entries=os.urandom(16).hex(), sent=0) as writer:
            for _ in range(300):
                send(writer, "more")
            read_until(writer, b'"accepted":300')
        for number in range(self.server.size("history-bytes") // len(self.medium) + 1):
            assert self.post(f"filler{number}", self.medium) in (200, 202)
        for channel, body in itertools.product(BUSY, [self.largest, self.largest, self.medium]):
            assert self.post(channel, body) in (200, 202)
        # JSON needs six bytes for each of these characters.
        assert self.send("kept.text", "\x01" * len(self.largest))

    def upload(self, number: int) -> None:
        for turn in itertools.count(number):
            if self.is_over.wait(0.3):
                return
            channel = BUSY[turn % len(BUSY)]
            body = self.medium if number < 2 else self.largest
            try:
                is_accepted = self.post(channel, body, 10 + number) < 300 if number % 2 else self.send(channel, body)
            except REFUSALS:
                is_accepted = False
            self.counts["uploads accepted" if is_accepted else "uploads refused"] += 1

    def send(self, channel: str, body: str | bytes) -> bool:
        with join(self.server.socket(3), channel, entries=os.urandom(16).hex(), sent=0, last=0) as client:
            send(client, body)
            read_until(client, b'"accepted":1')
        return True

    def stall(self, number: int) -> ssl.SSLSocket:
        session, request, token = self.server.stall_session, self.server.stall_request, os.urandom(16).hex()
        channel, plain = BUSY[number % 6], BUSY[3 + number % 3]
        routes: list[Callable[[], ssl.SSLSocket]] = [
            lambda: session(channel),
            lambda: session(channel, entries=token, last=0),
            lambda: session(channel, entries=token, stubs=1000, live_stubs=True),
            lambda: request("/mles/kept.text/messages?before=now"),
            lambda: session("kept.0", entries=token, start=1),
            lambda: session("kept.0,kept.1", entries=token, feed=True, watch=100, live="end"),
            lambda: request(f"/mles/{channel}/messages?follow"),
            lambda: request("/mles/kept.0/messages?since=1d"),
            lambda: request("/mles/plain0,plain1/feed?follow"),
            lambda: request(f"/mles/{channel}/messages?before=now"),
            lambda: request(f"/mles/{channel}/messages/{self.latest[channel]}"),
            lambda: request(f"/{plain}/json?since=all"),
            lambda: request(f"/{number % 8}.html"),
        ]
        return routes[number % len(routes)]()

    def check_quiet_channel(self) -> float:
        """Returns the seconds for a catch-up from the archive, which shares the slow disk with the uploads."""
        began, text = time.monotonic(), os.urandom(8).hex()
        # The window has evicted the first message.
        with join(self.server.socket(4), "kept.quiet", entries=os.urandom(16).hex(), start=1) as reader:
            read_until(reader, b"the first")
            caught_up = time.monotonic()
            with join(self.server.socket(4), "kept.quiet") as writer:
                send(writer, text)
                read_until(reader, text.encode())
        assert time.monotonic() - caught_up < 30, "a new message has waited"
        return caught_up - began


def state(reader: ssl.SSLSocket) -> str:
    """Tells from its first bytes how the server has responded to a reader."""
    reader.setblocking(False)
    try:
        start = reader.recv(12)
    except OSError:
        start = b""
    # A download gets 404 if the history has evicted its message.
    if start in (b"HTTP/1.1 503", b"HTTP/1.1 404"):
        return f"with {start[-3:].decode()}"
    # The server can drop a slow reader's queue before it has written any of it.
    if start.startswith(b"\x88") and int.from_bytes(start[2:4], "big") == 4008:
        return "closed as slow"
    if start.startswith((b"HTTP/1.1 4", b"\x88")):
        return f"invalid: {start!r}"
    return "served" if start else "waiting or closed"


def measure(program: Path, folder: Path, memory: int, threads: int, seconds: int) -> bool:
    options = f"--memory {memory}MiB --threads {threads}"
    with contextlib.ExitStack() as stack:
        server = stack.enter_context(contextlib.closing(Server(program, folder / "main", options)))
        load = Load(server)
        load.fill()
        options += " " + server.replica_options()
        replica = stack.enter_context(contextlib.closing(Server(program, folder / "replica", options)))
        with ThreadPoolExecutor(UPLOADERS) as pool, contextlib.ExitStack() as readers:
            readers.callback(load.is_over.set)
            uploads = pool.map(load.upload, range(UPLOADERS))
            stalled = [readers.enter_context(load.stall(number)) for number in range(READERS)]
            delay = load.check_quiet_channel()
            time.sleep(seconds)
            delay = max(delay, load.check_quiet_channel())
            load.counts.update(f"readers {state(reader)}" for reader in stalled)
        assert not any("invalid" in kind for kind in load.counts), load.counts
        assert load.counts["readers served"] > READERS // 3, load.counts
        assert delay < REPLAY_TIMEOUT / 2, f"the quiet channel has waited for {delay:.0f} s"
        list(uploads)
        assert load.counts["uploads accepted"] > 0
        for path in load.confirmed:
            assert server.request(path)[0] == 200, f"the confirmed message {path} is lost"
        deadline = time.monotonic() + PATIENCE
        while replica.request(load.confirmed[1])[0] != 200:
            assert time.monotonic() < deadline, "the replica has copied nothing"
            time.sleep(0.2)
        print(f"--memory {memory}MiB --threads {threads}: messages of {len(load.largest) >> 10} KiB")
        print(f"  {dict(load.counts)}; the quiet channel caught up in {delay:.1f} s")
        for name, process in ("server", server), ("replica", replica):
            print(f"  {name}: peak {process.memory('VmHWM'):.0f} MiB, with {process.memory('RssFile'):.0f} MiB of code")
        return max(server.memory("VmHWM"), replica.memory("VmHWM")) < memory


def prepare(folder: Path) -> None:
    source = Path(__file__).with_name("slow_disk.c")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", folder / "slow_disk.so", source], check=True)
    (folder / "site").mkdir()
    for name in "index", *range(8):
        (folder / f"site/{name}.html").write_text(os.urandom(200_000).hex())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path)
    parser.add_argument("--memory", type=int, nargs="+", default=[96, 256], metavar="MIB")
    parser.add_argument("--threads", type=int, nargs="+", default=[1, 4])
    parser.add_argument("--seconds", type=int, default=20, help="how long the full load lasts")
    arguments = parser.parse_args()
    fits = True
    for memory, threads in itertools.product(arguments.memory, arguments.threads):
        with tempfile.TemporaryDirectory() as folder:
            prepare(Path(folder))
            fits &= measure(arguments.program.resolve(), Path(folder), memory, threads, arguments.seconds)
    if not fits:
        sys.exit("error: a server has exceeded its memory limit")


if __name__ == "__main__":
    main()
