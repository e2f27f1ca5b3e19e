#!/usr/bin/env python3
"""Measures how long `mles who` delays messages on a server with many sessions.

    tests/bench/who.py target/dist/mles [SESSIONS]

Two members exchange messages one at a time, in rounds with and without a running `mles who`. The default is 20,000
sessions, or as many as the limit on file descriptors allows. It needs Linux.
"""

import os
import resource
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack

ROUNDS = 11
UPGRADE = (
    b"GET / HTTP/1.1\r\nHost: h\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
    b"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: mles-websocket\r\n\r\n"
)


def frame(payload: bytes) -> bytes:
    return bytes([0x81, 0x80 | len(payload), 0, 0, 0, 0]) + payload


def read_until(stream: socket.socket, end: bytes) -> None:
    answer = b""
    while not answer.endswith(end):
        answer += stream.recv(4096) or sys.exit(f"the connection has ended after {answer!r}")


def join(port: int, uid: str, channel: str) -> socket.socket:
    stream = socket.create_connection(("127.0.0.1", port), timeout=30)
    stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    stream.sendall(UPGRADE)
    read_until(stream, b"\r\n\r\n")
    stream.sendall(frame(f'{{"uid":"{uid}","channel":"{channel}","live":"joined"}}'.encode()))
    read_until(stream, b"joined")
    return stream


def longest_delay(sender: socket.socket, receiver: socket.socket, goes_on: Callable[[], bool]) -> float:
    """In milliseconds."""
    longest = 0.0
    while goes_on():
        start = time.perf_counter()
        sender.sendall(frame(b"hello"))
        read_until(receiver, b"hello")
        longest = max(longest, time.perf_counter() - start)
        time.sleep(0.0005)
    return longest * 1000


def main() -> None:
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    program = sys.argv[1]
    sessions = int(sys.argv[2]) if len(sys.argv) > 2 else min(20_000, limit - 400)
    with ExitStack() as stack:
        home = stack.enter_context(tempfile.TemporaryDirectory())
        variables = {**os.environ, "XDG_DATA_HOME": home, "MLES_CONTROL": f"{home}/control", "RUST_LOG": "warn"}
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        options = f"--port 0 --listen-plain 127.0.0.1:{port} --max-sessions {sessions} --ping-interval 1h"
        server = subprocess.Popen([program, *options.split()], env=variables, stdout=subprocess.DEVNULL)
        stack.callback(server.kill)
        while not os.path.exists(variables["MLES_CONTROL"]):
            if server.poll() is not None:
                sys.exit("the server has ended")
            time.sleep(0.05)
        for number in range(sessions - 2):
            stack.enter_context(join(port, f"member {number}", f"channel {number // 2}"))
        sender, receiver = (stack.enter_context(join(port, uid, "measured")) for uid in ("sender", "receiver"))

        def measure() -> tuple[float, float, float]:
            with tempfile.TemporaryFile() as rows:
                start = time.perf_counter()
                who = subprocess.Popen([program, "who", "--json"], env=variables, stdout=rows)
                busy = longest_delay(sender, receiver, lambda: who.poll() is None)
                seconds = time.perf_counter() - start
                rows.seek(0)
                if who.returncode != 0 or len(rows.readlines()) != sessions:
                    sys.exit("mles who has not listed every session")
            end = time.perf_counter() + seconds
            return seconds, busy, longest_delay(sender, receiver, lambda: time.perf_counter() < end)

        seconds, busy, idle = zip(*(measure() for _ in range(ROUNDS)), strict=True)
    print(f"{sessions} sessions; mles who takes {statistics.median(seconds):.2f} s")
    for title, delays in (("with mles who", busy), ("without", idle)):
        print(f"longest delay {title}: median {statistics.median(delays):.1f} ms, worst round {max(delays):.1f} ms")


if __name__ == "__main__":
    main()
