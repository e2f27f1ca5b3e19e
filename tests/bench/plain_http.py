#!/usr/bin/env python3
"""Compares the CPU time of a publish over HTTP with that of a session's message and of a request to nginx.

    tests/bench/plain_http.py target/dist/mles [OPTION...]

Each sends 1,000 messages of 64 bytes over one TLS connection, and waits for the answer or the receipt before the
next. It needs Linux and nginx.
"""

import os
import re
import socket
import ssl
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

MESSAGES, ROUNDS = 1000, 21
PAYLOAD = b"x" * 64
POST = b"POST /mles/c HTTP/1.1\r\nHost: h\r\nContent-Length: 64\r\n\r\n" + PAYLOAD
UPGRADE = (
    b"GET / HTTP/1.1\r\nHost: h\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
    b"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: mles-websocket\r\n\r\n"
)
NGINX = """daemon off; master_process off; pid nginx.pid; events {}
http { access_log off; keepalive_requests 1000000; server { listen 127.0.0.1:%d ssl; ssl_protocols TLSv1.3;
ssl_certificate mles/local.pem; ssl_certificate_key mles/local.pem; return 200 '{"id":"4f1c09ab77e2.813"}\\n'; } }"""


def frame(payload: bytes) -> bytes:
    return bytes([0x81, 0x80 | len(payload), 0, 0, 0, 0]) + payload


def connect(port: int) -> ssl.SSLSocket:
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    for _ in range(100):
        try:
            return context.wrap_socket(socket.create_connection(("127.0.0.1", port), timeout=10))
        except ConnectionRefusedError:
            time.sleep(0.05)
    sys.exit(f"nothing listens on port {port}")


def exchange(stream: ssl.SSLSocket, request: bytes, end: bytes) -> None:
    stream.sendall(request)
    answer = b""
    while not answer.endswith(end):
        answer += stream.recv(4096) or sys.exit(f"the connection has ended after {answer!r}")


def cpu_micros(pid: int) -> float:
    """Reads the clock of clock_getcpuclockid(3), which also counts the threads that have ended."""
    return time.clock_gettime_ns(~pid << 3 | 2) / 1000


def measure(pid: int, stream: ssl.SSLSocket, request: bytes) -> float:
    before = cpu_micros(pid)
    for _ in range(MESSAGES):
        exchange(stream, request, b"}\n")
    return (cpu_micros(pid) - before) / MESSAGES


def main() -> None:
    with ExitStack() as stack:
        home = stack.enter_context(tempfile.TemporaryDirectory())
        variables = {**os.environ, "XDG_DATA_HOME": home, "RUST_LOG": "warn"}
        mles = subprocess.Popen([*sys.argv[1:], "--port", "0"], env=variables, stdout=subprocess.PIPE, text=True)
        stack.callback(mles.kill)
        lines = (re.search(r"listens on \S+:(\d+)", line) for line in mles.stdout or [])
        port = int(next(filter(None, lines))[1])
        with socket.create_server(("127.0.0.1", 0)) as free:
            nginx_port = free.getsockname()[1]
        Path(home, "nginx.conf").write_text(NGINX % nginx_port)
        nginx = subprocess.Popen(["nginx", "-p", home, "-c", "nginx.conf", "-e", "stderr"])
        stack.callback(nginx.kill)
        http, session, other = connect(port), connect(port), connect(nginx_port)
        exchange(session, UPGRADE, b"\r\n\r\n")
        exchange(session, frame(b'{"uid":"a","channel":"d","entries":"token"}'), b"token")
        rounds = [
            (measure(mles.pid, http, POST), measure(mles.pid, session, frame(PAYLOAD)), measure(nginx.pid, other, POST))
            for _ in range(ROUNDS)
        ]
    for name, micros in zip(["publish", "message", "nginx"], zip(*rounds)):
        print(f"{name}: {statistics.median(micros):.1f} µs")
    ratios = sorted(publish / (message + request) for publish, message, request in rounds)
    print(f"publish / (message + nginx): {statistics.median(ratios):.2f} ({ratios[0]:.2f} to {ratios[-1]:.2f})")


if __name__ == "__main__":
    main()
