"""A server with every feature turned on, and connections to it."""

import contextlib
import hashlib
import http.client
import json
import os
import re
import socket
import ssl
import subprocess
from pathlib import Path

PATIENCE = 120
REPLAY_TIMEOUT = 15
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TLS.check_hostname, TLS.verify_mode = False, ssl.CERT_NONE
FEATURES = (
    "--listen 127.0.0.1:0 --keep kept.*=1y --history-file history.db --keys keys --private-channels 100 --ntfy "
    "--wwwroot ../site --metrics 127.0.0.1:0 --expect kept.quiet=1h --alarm-channel alarms --send-rate 1000000/s "
    # Stalled readers become lagging during the run, but the quiet channel must not have to wait for that.
    f"--replay-timeout {REPLAY_TIMEOUT}s"
)


class Server:
    def __init__(self, program: Path, home: Path, options: str) -> None:
        home.mkdir()
        (home / "keys").touch(0o600)
        (home / "keys").write_text("public - read+write kept.*,plain*,filler*\n")
        env = {"HOME": str(home), "MLES_PEER_KEY": "a peer key for the test"}
        env["LD_PRELOAD"] = str(home.parent / "slow_disk.so")
        command = [str(program), *FEATURES.split(), *options.split()]
        self._report = subprocess.check_output([*command, "--check-config"], cwd=home, env=env, text=True)
        self.log = home / "log"
        with self.log.open("w") as log:
            self._process = subprocess.Popen(command, cwd=home, env=env, text=True, stdout=subprocess.PIPE, stderr=log)
        assert self._process.stdout
        ports = (re.search(r"listens on \S*:(\d+)", line) for line in self._process.stdout)
        self.port = int(next(filter(None, ports))[1])

    def close(self) -> None:
        self._process.kill()
        self._process.wait()

    def size(self, setting: str) -> int:
        found = re.search(rf"^\s*{setting}\W+(\d+)([KM])iB", self._report, re.MULTILINE)
        assert found, self._report
        return int(found[1]) << {"K": 10, "M": 20}[found[2]]

    def memory(self, field: str) -> float:
        """Returns a field of /proc/PID/status in MiB."""
        status = Path(f"/proc/{self._process.pid}/status").read_text()
        return int(status.split(f"{field}:")[1].split()[0]) / 1024

    def replica_options(self) -> str:
        with self.socket(1) as connection:
            fingerprint = hashlib.sha256(connection.getpeercert(True) or b"").hexdigest()
        return f"--replica --peer wss://127.0.0.1:{self.port} --peer-fingerprint {fingerprint}"

    def socket(self, host: int, is_narrow: bool = False) -> ssl.SSLSocket:
        """Connects from 127.0.0.HOST. The kernel buffers little for a narrow connection."""
        with socket.socket() as tcp:
            if is_narrow:
                tcp.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
                tcp.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)
            tcp.settimeout(PATIENCE)
            tcp.bind((f"127.0.0.{host}", 0))
            tcp.connect(("127.0.0.1", self.port))
            return TLS.wrap_socket(tcp)

    def request(self, path: str, body: bytes | None = None, host: int = 1) -> tuple[int, bytes]:
        with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
            connection.sock = self.socket(host)
            connection.request("GET" if body is None else "POST", path, body)
            response = connection.getresponse()
            return response.status, response.read()

    def stall_request(self, path: str) -> ssl.SSLSocket:
        connection = self.socket(2, is_narrow=True)
        connection.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\nAccept-Encoding: br\r\n\r\n".encode())
        return connection

    def stall_session(self, channel: str, **fields: object) -> ssl.SSLSocket:
        return join(self.socket(2, is_narrow=True), channel, **fields)


def join(connection: ssl.SSLSocket, channel: str, **fields: object) -> ssl.SSLSocket:
    upgrade = "GET / HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
    upgrade += "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Protocol: mles-websocket\r\n"
    connection.sendall(f"{upgrade}Sec-WebSocket-Key: {'A' * 22}==\r\n\r\n".encode())
    if not connection.recv(4096).startswith(b"HTTP/1.1 101"):
        raise ConnectionRefusedError
    send(connection, json.dumps({"uid": os.urandom(6).hex(), "channel": channel, **fields}))
    return connection


def send(connection: ssl.SSLSocket, message: str | bytes) -> None:
    first, payload = (b"\x81", message.encode()) if isinstance(message, str) else (b"\x82", message)
    if len(payload) < 126:
        length = bytes([0x80 + len(payload)])
    elif len(payload) < 2**16:
        length = b"\xfe" + len(payload).to_bytes(2, "big")
    else:
        length = b"\xff" + len(payload).to_bytes(8, "big")
    connection.sendall(first + length + bytes(4) + payload)


def read_until(connection: ssl.SSLSocket, wanted: bytes) -> None:
    recent = b""
    while wanted not in recent:
        received = connection.recv(65536)
        if not received:
            raise ConnectionResetError
        recent = recent[-len(wanted) :] + received
