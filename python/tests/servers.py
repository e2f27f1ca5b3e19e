"""Real servers on the loopback interface, for the tests of the package and of the guide's recipes."""

import contextlib
import http.client
import json
import os
import queue
import re
import signal
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import unittest
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
PROGRAM = str(Path(os.environ.get("MLES", ROOT / "target/debug/mles")).resolve())
PATIENCE = 30
"""How many seconds a test waits for something that must happen."""


def clean_environment() -> dict[str, str]:
    """The server reads each variable MLES_… as a setting. Nothing here may go through a proxy."""
    return {name: value for name, value in os.environ.items() if not name.startswith("MLES")} | {"no_proxy": "*"}


class Process:
    """A program whose output a test reads line by line. It ends with the test, and so do its children."""

    def __init__(
        self,
        test: unittest.TestCase,
        command: Sequence[str],
        env: Mapping[str, str] | None = None,
        cwd: Path | None = None,
    ) -> None:
        self.output: list[str] = []
        self._lines: queue.Queue[str | None] = queue.Queue()
        self._process = subprocess.Popen(
            command,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="utf-8",
            env=env,
            cwd=cwd,
            start_new_session=True,
        )
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()
        test.addCleanup(self.stop, signal.SIGKILL)

    def _read(self) -> None:
        assert self._process.stdout
        with self._process.stdout as lines:
            for line in lines:
                self.output.append(line.rstrip("\n"))
                self._lines.put(line.rstrip("\n"))
        self._lines.put(None)

    def expect(self, pattern: str) -> re.Match[str]:
        """Waits for the next line that contains the pattern."""
        deadline = time.monotonic() + PATIENCE
        with contextlib.suppress(queue.Empty):
            while (line := self._lines.get(timeout=max(deadline - time.monotonic(), 0))) is not None:
                if found := re.search(pattern, line):
                    return found
        raise AssertionError(f"no line matches {pattern!r}:\n" + "\n".join(self.output[-30:]))

    def output_of_success(self) -> list[str]:
        return self.output_of_status(0)

    def output_of_status(self, expected: int) -> list[str]:
        """Waits until the program has ended with this status."""
        status = self._process.wait(PATIENCE)
        self._reader.join(PATIENCE)
        assert status == expected, f"status {status}:\n" + "\n".join(self.output)
        return self.output

    def stop(self, how: signal.Signals = signal.SIGTERM) -> None:
        if self._process.returncode is None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self._process.pid, how)
            self._process.wait(PATIENCE)


class Server:
    """The server $MLES, in a temporary directory. `rules` are the lines of its key file."""

    def __init__(self, test: unittest.TestCase, *options: str, rules: str | None = None) -> None:
        directory = tempfile.TemporaryDirectory()
        test.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)
        self.keys = self.directory / "keys"
        self.certificate = self.directory / "mles/local.pem"
        self.port = 0
        self._test, self._options = test, list(options)
        if rules is not None:
            self.keys.touch(mode=0o600)
            self.keys.write_text(rules + "\n")
            self._options += ["--keys", str(self.keys)]
        self.start()
        self.url = f"wss://127.0.0.1:{self.port}"
        self.tls = ssl.create_default_context(cafile=self.certificate)

    def start(self, *options: str, wrapper: Sequence[str] = ()) -> None:
        """Starts the server, after the first time on the same port."""
        command = [*wrapper, PROGRAM, "--listen", f"127.0.0.1:{self.port}", *self._options, *options]
        env = clean_environment() | {"XDG_DATA_HOME": str(self.directory)}
        self.process = Process(self._test, command, env, self.directory)
        self.port = int(self.process.expect(r"listens on \S*:(\d+)")[1])

    def kill(self) -> None:
        self.process.stop(signal.SIGKILL)

    def post(self, channel: str, body: str | bytes, query: str = "") -> str:
        """Publishes over HTTP, and returns the id. With a history file, a crash cannot lose such a message."""
        return str(json.loads(self._request("POST", f"/mles/{channel}?{query}", body))["id"])

    def messages(self, channel: str, query: str = "") -> list[dict[str, Any]]:
        return [json.loads(line) for line in self._request("GET", f"/mles/{channel}/messages?{query}").splitlines()]

    def payloads(self, channel: str, query: str = "") -> list[str]:
        return [message["payload"] for message in self.messages(channel, query)]

    def _request(self, method: str, path: str, body: str | bytes | None = None) -> bytes:
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, context=self.tls, timeout=PATIENCE)
        with contextlib.closing(connection):
            connection.request(method, path, body.encode() if isinstance(body, str) else body)
            response = connection.getresponse()
            content = response.read()
        assert response.status == 200, (response.status, content)
        return content


class Network:
    """A relay in front of a server, which a test can interrupt."""

    def __init__(self, test: unittest.TestCase, server: Server) -> None:
        self.is_open = threading.Event()
        """New connections wait while this is clear."""
        self.is_open.set()
        self.bytes_per_second: int | None = None
        self._port = server.port
        self._sockets: list[socket.socket] = []
        self._muted: set[socket.socket] = set()
        self._listener = socket.create_server(("127.0.0.1", 0))
        self._listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        self.url = f"wss://127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()
        test.addCleanup(self._close)

    def mute(self, *, to_server: bool, to_client: bool) -> None:
        """Discards what the current connections carry, without ending them."""
        self._muted.update(self._sockets[0::2] if to_server else (), self._sockets[1::2] if to_client else ())

    def cut(self) -> None:
        for end in self._sockets:
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

    def _close(self) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        self.cut()
        for end in [self._listener, *self._sockets]:
            end.close()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                client, _ = self._listener.accept()
                self.is_open.wait()
                server = socket.create_connection(("127.0.0.1", self._port))
                self._sockets += client, server
                threading.Thread(target=self._copy, args=(client, server), daemon=True).start()
                threading.Thread(target=self._copy, args=(server, client), daemon=True).start()

    def _copy(self, source: socket.socket, sink: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                if source not in self._muted:
                    sink.sendall(data)
                if self.bytes_per_second:
                    time.sleep(len(data) / self.bytes_per_second)
            sink.shutdown(socket.SHUT_WR)
