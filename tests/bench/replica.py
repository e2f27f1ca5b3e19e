#!/usr/bin/env python3
"""Measures what it costs to fill an empty replica, and to compare equal archives.

    tests/bench/replica.py target/dist/mles [--messages 1000000] [--folder DIR]

A client sends texts of 100 bytes to one server. An empty replica then copies them through a relay that counts
bytes, including those of TLS. The replica restarts, so that both servers compare again, and finally the relay
cuts the link ten times. It needs Linux, and 450 bytes of disk space for each message.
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
import threading
import time
import urllib.request
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path

PATIENCE, CUTS = 900, 10


@dataclass
class Server:
    pid: int
    port: int
    metrics_port: int

    def cpu_seconds(self) -> float:
        fields = Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def peak_mebibytes(self) -> int:
        return int(re.findall(r"VmHWM:\s+(\d+)", Path(f"/proc/{self.pid}/status").read_text())[0]) >> 10

    def wait_for(self, line: str) -> None:
        """Waits until a line of the metrics matches a pattern."""
        for _ in range(PATIENCE * 4):
            with urllib.request.urlopen(f"http://127.0.0.1:{self.metrics_port}/metrics") as response:
                if re.search(f"^{line}$", response.read().decode(), re.MULTILINE):
                    return
            time.sleep(0.25)
        sys.exit(f"the metrics do not contain {line}")


class Relay:
    def __init__(self, target: int) -> None:
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.sizes: list[int] = []
        self.sockets: list[socket.socket] = []
        threading.Thread(target=self.accept, args=(target,), daemon=True).start()

    def accept(self, target: int) -> None:
        while True:
            self.sockets = [self.listener.accept()[0], socket.create_connection(("127.0.0.1", target))]
            for ends in (self.sockets, self.sockets[::-1]):
                ends[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(target=self.copy, args=ends, daemon=True).start()

    def copy(self, source: socket.socket, sink: socket.socket) -> None:
        with suppress(OSError):
            while data := source.recv(1 << 18):
                self.sizes.append(len(data))
                sink.sendall(data)
        with suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def take_bytes(self) -> int:
        sizes, self.sizes = self.sizes, []
        return sum(sizes)


@contextmanager
def running(program: str, file: Path, *options: str, keep: str = "forever") -> Iterator[Server]:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        metrics_port = probe.getsockname()[1]
    command = [program, "--port", "0", "--history-file", str(file), "--keep", keep, *options]
    command += ["--metrics", f"127.0.0.1:{metrics_port}"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            lines = (re.search(r"listens on \S+:(\d+)", line) for line in process.stdout or [])
            yield Server(process.pid, int(next(filter(None, lines))[1]), metrics_port)
        finally:
            process.terminate()


def measure(program: str, folder: Path, root: Server, messages: int) -> None:
    texts = "".join(f"{number:0100}\n" for number in range(messages))
    publish = [program, "pub", f"wss://localhost:{root.port}", "--channel", "orders", "--lines"]
    subprocess.run(publish, input=texts, text=True, check=True)
    storing = root.cpu_seconds()
    print(f"storing {messages} messages: {storing:.2f} CPU s")
    certificate = ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate(("127.0.0.1", root.port)))
    relay, file = Relay(root.port), folder / "replica.db"
    peer = f"wss://127.0.0.1:{relay.listener.getsockname()[1]}"
    options = ["--replica", "--peer", peer, "--peer-fingerprint", sha256(certificate).hexdigest()]
    for job in ("copying", "comparing"):
        root.wait_for("mles_archive_peers 0")
        began, before = time.perf_counter(), root.cpu_seconds()
        with running(program, file, *options) as replica:
            for server in (replica, root):
                server.wait_for(r"mles_archive_compared_seconds\S+ [1-9]\d+")
            own, other = replica.cpu_seconds(), root.cpu_seconds() - before
            print(
                f"{job}: {time.perf_counter() - began:.1f} s, {relay.take_bytes()} bytes; "
                f"the replica: {own:.2f} CPU s ({own / storing:.2f} of storing), {replica.peak_mebibytes()} MiB; "
                f"its peer: {other:.2f} CPU s ({other / storing:.2f})"
            )
            if job == "comparing":
                for cut in range(CUTS):
                    relay.sockets[0].shutdown(socket.SHUT_RDWR)
                    replica.wait_for(f"mles_links_opened_total {cut + 2}")
                    time.sleep(2)  # A comparison would start after one second.
                print(f"reconnecting: {relay.take_bytes() // CUTS} bytes for each link")
        with closing(sqlite3.connect(file)) as database:
            if (copied := database.execute("SELECT count(*) FROM archived").fetchone()[0]) != messages:
                sys.exit(f"the replica has {copied} messages")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--messages", type=int, default=1_000_000)
    parser.add_argument("--folder")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=options.folder) as folder:
        os.environ.update(XDG_DATA_HOME=folder, RUST_LOG="error", MLES_PEER_KEY=os.urandom(16).hex())
        with running(options.program, Path(folder, "root.db")) as root:
            measure(options.program, Path(folder), root, options.messages)


if __name__ == "__main__":
    main()
