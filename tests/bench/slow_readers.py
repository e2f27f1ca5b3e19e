#!/usr/bin/env python3
"""Measures how much slow readers delay another member of their channel.

    tests/bench/slow_readers.py target/dist/mles [--texts 100000] [--memory 512MiB]

The archive contains four files of 15 MB, and then texts of 100 bytes. In each round, a member catches up on the texts:
first alone, and then while eight readers at 2 Mbit/s catch up on the files. The benchmark fails if the second time
exceeds twice the first, plus a second, in any round.
"""

import argparse
import json
import os
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress

ROUNDS, READERS, FILES = 3, 8, 4
BYTES_PER_SECOND = 250_000
UPGRADE = (
    b"GET / HTTP/1.1\r\nHost: h\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
    b"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: mles-websocket\r\n\r\n"
)


def frame(payload: bytes) -> bytes:
    return bytes([0x81, 0x80 | len(payload), 0, 0, 0, 0]) + payload


def read_until(stream: socket.socket, wanted: bytes) -> int:
    """Returns the number of bytes that have arrived."""
    recent, count = b"", 0
    while wanted not in recent:
        received = stream.recv(1 << 16) or sys.exit("the server has closed a connection")
        recent, count = recent[-len(wanted) :] + received, count + len(received)
    return count


def join(port: int, **fields: object) -> socket.socket:
    stream = socket.create_connection(("127.0.0.1", port), timeout=300)
    stream.sendall(UPGRADE)
    read_until(stream, b"\r\n\r\n")
    stream.sendall(frame(json.dumps({"uid": os.urandom(4).hex(), "channel": "club", **fields}).encode()))
    return stream


def fill(port: int, texts: int) -> None:
    def post(body: bytes) -> int:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://127.0.0.1:{port}/mles/club", body) as response:
            return int(response.status)

    for _ in range(FILES):
        post(os.urandom(15_000_000))
    with join(port, last=0) as writer:
        # The pong follows the acceptance of all messages.
        writer.sendall(frame(b"t" * 100) * texts + b"\x89\x84\0\0\0\0sent")
        read_until(writer, b"\x8a\x04sent")
    while post(b"the end") != 200:
        pass


def catch_up(port: int, texts: int) -> float:
    began = time.perf_counter()
    with join(port, entries=os.urandom(8).hex(), last=texts) as member:
        if read_until(member, b"the end") < 100 * texts:
            sys.exit("texts are missing")
    return time.perf_counter() - began


@contextmanager
def slow_readers(port: int) -> Iterator[None]:
    is_reading, is_over = threading.Event(), threading.Event()

    def read(stream: socket.socket) -> None:
        count = 0
        with stream:
            stream.settimeout(0.1)
            while not is_over.wait(0.1):
                with suppress(TimeoutError):
                    count += len(stream.recv(BYTES_PER_SECOND // 10) or sys.exit("a slow reader was disconnected"))
                if count > BYTES_PER_SECOND:
                    is_reading.set()

    with ThreadPoolExecutor(READERS) as pool:
        readers = pool.map(read, [join(port, entries=os.urandom(8).hex(), start=1) for _ in range(READERS)])
        try:
            if not is_reading.wait(60):
                sys.exit("no slow reader receives a file")
            yield
        finally:
            is_over.set()
        list(readers)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--texts", type=int, default=100_000)
    parser.add_argument("--memory", default="512MiB")
    options = parser.parse_args()
    with ExitStack() as stack:
        home = stack.enter_context(tempfile.TemporaryDirectory())
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        line = f"--listen 127.0.0.1:0 --listen-plain 127.0.0.1:{port} --keep 1y --memory {options.memory}"
        variables = {"HOME": home, "RUST_LOG": "error"}
        server = subprocess.Popen([options.program, *line.split()], env=variables, stdout=subprocess.PIPE, text=True)
        stack.enter_context(server)
        stack.callback(server.kill)
        if not any("listens on" in output for output in server.stdout or []):
            sys.exit("the server has ended")
        fill(port, options.texts)
        for _ in range(ROUNDS):
            alone = catch_up(port, options.texts)
            with slow_readers(port):
                beside = catch_up(port, options.texts)
            print(f"alone {alone:.2f} s, beside {READERS} slow readers {beside:.2f} s, ratio {beside / alone:.2f}")
            if beside > 2 * alone + 1:
                sys.exit("error: the slow readers have delayed the member")


if __name__ == "__main__":
    main()
