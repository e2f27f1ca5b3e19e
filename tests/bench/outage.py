#!/usr/bin/env python3
"""Measures how soon a replica is complete again after an outage.

    tests/bench/outage.py target/dist/mles [--channels 10000] [--messages 1000000] [--changed 2000]

Both servers have `memory = "96MiB"`, and a relay counts the bytes between them, including those of TLS. The relay
is down for a minute, while some channels get a message each. Later the replica itself is down for a minute. The time
runs from the end of the outage until the main server reports all messages as protected.
"""

import argparse
import os
import re
import socket
import sqlite3
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from hashlib import sha256
from pathlib import Path

from replica import PATIENCE, Relay, Server, running

OUTAGE = 60
MEMORY = ["--memory", "96MiB"]


class BreakableRelay(Relay):
    is_down = False

    def copy(self, source: socket.socket, sink: socket.socket) -> None:
        if self.is_down:
            with suppress(OSError):
                sink.shutdown(socket.SHUT_RDWR)
        else:
            super().copy(source, sink)


def publish(program: str, server: Server, channels: range, count: int) -> None:
    texts = "".join(f"{number:0100}\n" for number in range(count))

    def publish_to(channel: int) -> None:
        command = [program, "pub", f"wss://localhost:{server.port}", "--channel", f"sensor{channel}", "--lines"]
        subprocess.run(command, input=texts, text=True, check=True)

    with ThreadPoolExecutor(16) as threads:
        list(threads.map(publish_to, channels))


def await_protection(root: Server) -> None:
    """Waits until the server reports that its replica has all earlier messages."""
    now = time.time()
    while time.time() < now + PATIENCE:
        with urllib.request.urlopen(f"http://127.0.0.1:{root.metrics_port}/metrics") as response:
            times = re.findall(r'mles_replica_protected_seconds\S*"there"\S* (\d+)', response.read().decode())
        if any(int(until) >= now for until in times):
            return
        time.sleep(0.25)
    sys.exit("the replica does not catch up")


def report(job: str, root: Server, replica: Server, relay: Relay, began: float) -> None:
    await_protection(root)
    print(
        f"{job}: {time.perf_counter() - began:.1f} s, {relay.take_bytes()} bytes; "
        f"peak memory: {root.peak_mebibytes()} MiB, and {replica.peak_mebibytes()} MiB on the replica",
        flush=True,
    )


def check(file: Path, expected: int) -> None:
    with closing(sqlite3.connect(file)) as database:
        if (copied := database.execute("SELECT count(*) FROM archived").fetchone()[0]) != expected:
            sys.exit(f"the replica has {copied} of {expected} messages")


def measure(options: argparse.Namespace, root: Server, file: Path) -> None:
    each = options.messages // options.channels
    publish(options.program, root, range(options.channels), each)
    certificate = ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate(("127.0.0.1", root.port)))
    relay = BreakableRelay(root.port)
    peer = f"wss://127.0.0.1:{relay.listener.getsockname()[1]}"
    settings = [*MEMORY, "--replica", "--peer", peer, "--peer-fingerprint", sha256(certificate).hexdigest()]
    changed = range(0, options.channels, options.channels // options.changed)

    def pass_outage() -> float:
        end = time.perf_counter() + OUTAGE
        root.wait_for("mles_archive_peers 0")
        publish(options.program, root, changed, 1)
        time.sleep(max(0, end - time.perf_counter()))
        relay.take_bytes()
        return time.perf_counter()

    with running(options.program, file, *settings) as replica:
        report("first copy", root, replica, relay, time.perf_counter())
        check(file, each * options.channels)
        relay.is_down = True
        relay.sockets[0].shutdown(socket.SHUT_RDWR)
        began = pass_outage()
        relay.is_down = False
        root.wait_for("mles_archive_peers 1")
        print(f"the replica has dialed again after {time.perf_counter() - began:.1f} s")
        report("after an outage of the link", root, replica, relay, began)
        check(file, each * options.channels + len(changed))
    began = pass_outage()
    with running(options.program, file, *settings) as replica:
        report("after an outage of the replica", root, replica, relay, began)
        check(file, each * options.channels + 2 * len(changed))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--channels", type=int, default=10_000)
    parser.add_argument("--messages", type=int, default=1_000_000)
    parser.add_argument("--changed", type=int, default=2000, help="the channels that get a message in an outage")
    parser.add_argument("--folder")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=options.folder) as folder:
        os.environ.update(XDG_DATA_HOME=folder, RUST_LOG="error", MLES_PEER_KEY=os.urandom(16).hex())
        with running(options.program, Path(folder, "root.db"), *MEMORY) as root:
            measure(options, root, Path(folder, "replica.db"))


if __name__ == "__main__":
    main()
