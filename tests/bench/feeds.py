#!/usr/bin/env python3
"""Compares a feed for `house.*` with a subscription to `house/#` on Mosquitto.

    tests/bench/feeds.py target/dist/mles [SENSORS...]

Each sensor has its own connection and sends readings of 32 bytes. Neither server uses TLS: Mles gets WebSockets, and
Mosquitto gets MQTT 3.1.1 over TCP with QoS 0 and retained messages. The default is 1,000 and 10,000 sensors. It needs
Linux and `mosquitto`.
"""

import json
import os
import resource
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from who import UPGRADE, frame, read_until

ROUNDS = 7
DASHBOARDS = 10
# The readings that are on their way at one time.
BATCH = 50
READING = b'{"temperature":21.5,"wind":3.25}'
MLES_OPTIONS = "--port 0 --max-sessions 20000 --ping-interval 1h --threads 1"


def packet(kind: int, body: bytes) -> bytes:
    return bytes([kind, len(body)]) + body


def string(text: str) -> bytes:
    return len(text).to_bytes(2, "big") + text.encode()


def read_readings(stream: socket.socket, count: int) -> int:
    """Returns the number of bytes."""
    data = bytearray()
    while count:
        searched = max(0, len(data) - len(READING) + 1)
        data += stream.recv(1 << 16) or sys.exit("a dashboard has lost its connection")
        count -= data.count(READING, searched)
    return len(data)


class Server:
    """One of the two servers, with its sensors."""

    def __init__(self, program: str, stack: ExitStack) -> None:
        self.is_mles = program != "mosquitto"
        home = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port: int = free.getsockname()[1]
        settings = home / "settings"
        if self.is_mles:
            settings.write_text("anyone - read+write+list *\n")
            command = f"{MLES_OPTIONS} --listen-plain 127.0.0.1:{self.port} --keys {settings}"
        else:
            settings.write_text(f"listener {self.port} 127.0.0.1\nallow_anonymous true\nlog_dest none\n")
            command = f"-c {settings}"
        variables = {**os.environ, "XDG_DATA_HOME": str(home), "MLES_CONTROL": f"{home}/control", "RUST_LOG": "error"}
        self.process = subprocess.Popen([program, *command.split()], env=variables, stdout=subprocess.DEVNULL)
        stack.callback(self.process.kill)
        self.sensors: list[tuple[socket.socket, bytes]] = []
        self.clients = 0

    def connect(self) -> socket.socket:
        while True:
            try:
                stream = socket.create_connection(("127.0.0.1", self.port), timeout=30)
                break
            except ConnectionRefusedError:
                if self.process.poll() is not None:
                    sys.exit("the server has ended")
                time.sleep(0.05)
        stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.clients += 1
        hello = packet(0x10, string("MQTT") + b"\x04\x02\0\0" + string(f"client{self.clients}"))
        stream.sendall(UPGRADE if self.is_mles else hello)
        read_until(stream, b"\r\n\r\n" if self.is_mles else b"\x20\x02\0\0")
        return stream

    def add_sensor(self) -> socket.socket:
        stream, number = self.connect(), len(self.sensors)
        if self.is_mles:
            stream.sendall(frame(json.dumps({"uid": "sensor", "channel": f"house.{number}", "live": "end"}).encode()))
            read_until(stream, b"end")
        message = frame(READING) if self.is_mles else packet(0x31, string(f"house/{number}") + READING)
        self.sensors.append((stream, message))
        return stream

    def dashboard(self, values: int) -> tuple[socket.socket, int]:
        """Subscribes, and reads this many latest values. Also returns their size."""
        stream = self.connect()
        header = json.dumps({"uid": "dash", "channel": "house.*", "feed": True, "watch": 1}).encode()
        stream.sendall(frame(header) if self.is_mles else packet(0x82, b"\0\1" + string("house/#") + b"\0"))
        if not values:
            stream.recv(4096)
        return stream, read_readings(stream, values)

    def cpu(self) -> float:
        """In microseconds."""
        files = Path(f"/proc/{self.process.pid}/task").glob("*/schedstat")
        return sum(int(file.read_text().split()[0]) for file in files) / 1000

    def memory(self) -> int:
        return int(Path(f"/proc/{self.process.pid}/statm").read_text().split()[1]) * resource.getpagesize()

    def send_readings(self, dashboards: list[socket.socket]) -> float:
        """Returns the CPU time for one reading."""
        start = self.cpu()
        for first in range(0, len(self.sensors), BATCH):
            batch = self.sensors[first : first + BATCH]
            for stream, message in batch:
                stream.sendall(message)
            for dashboard in dashboards:
                read_readings(dashboard, len(batch))
        return (self.cpu() - start) / len(self.sensors)


def measure(program: str, sensors: int) -> dict[str, float]:
    with ExitStack() as stack:
        server = Server(program, stack)
        dashboards = [stack.enter_context(server.dashboard(0)[0])]
        before = server.memory()
        for _ in range(sensors):
            stack.enter_context(server.add_sensor())
        server.send_readings(dashboards)
        memory = server.memory() - before
        with_one = server.send_readings(dashboards)
        start = server.cpu()
        joined = [server.dashboard(sensors) for _ in range(DASHBOARDS)]
        replay = (server.cpu() - start) / DASHBOARDS / sensors
        dashboards += [stack.enter_context(stream) for stream, _ in joined]
        with_more = server.send_readings(dashboards)
    return {
        "a reading with one dashboard, µs": with_one,
        "a delivery to a further dashboard, µs": (with_more - with_one) / DASHBOARDS,
        "a latest value for a new dashboard, µs": replay,
        "a latest value, bytes": joined[0][1] / sensors,
        "memory for a sensor, bytes": memory / sensors,
    }


def main() -> None:
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    for sensors in [int(it) for it in sys.argv[2:]] or [1000, 10_000]:
        rounds = [(measure(sys.argv[1], sensors), measure("mosquitto", sensors)) for _ in range(ROUNDS)]
        print(f"{sensors} sensors: Mles, Mosquitto, and the ratio with its range")
        for title in rounds[0][0]:
            ours, theirs = (statistics.median(it[side][title] for it in rounds) for side in (0, 1))
            ratios = sorted(mles[title] / mosquitto[title] for mles, mosquitto in rounds)
            ratio = f"{statistics.median(ratios):.2f} ({ratios[0]:.2f} to {ratios[-1]:.2f})"
            print(f"  {title}: {ours:.2f}, {theirs:.2f}, {ratio}")


if __name__ == "__main__":
    main()
