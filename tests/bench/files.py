#!/usr/bin/env python3
"""Measures how long a text waits behind a large file on the chat page, and what a file costs the server.

    tests/bench/files.py target/debug/mles

Two browsers chat on an ordinary and on a private channel. One of them is on a line of 0.5 Mbit/s,
on which its connections take turns. The sender sends a file of 12 MiB, and then a text. Finally, a
file of 60 MB is sent and loaded at full speed, and the server's peak memory is read.

The exit status is 1 if a text takes more than five seconds. It needs Linux and Chromium.
"""

import json
import os
import re
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from chromium import Chromium, new_browser

BYTES_PER_SECOND, PACKET, SECONDS_MAX = 62_500, 1460, 5
CHANNELS = {"ordinary": "channel=ordinary", "private": f"secret={'A' * 43}&title=private"}


class Line(socketserver.ThreadingTCPServer):
    """Forwards connections. While it is slow, they share its speed in each direction."""

    daemon_threads = True

    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.port, self.is_slow = port, False
        self.free_at = {"up": 0.0, "down": 0.0}
        self.lock = threading.Lock()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request: object, client_address: object) -> None:
        assert isinstance(request, socket.socket)
        with socket.create_connection(("127.0.0.1", self.port)) as server:
            threading.Thread(target=self.forward, args=(request, server, "up"), daemon=True).start()
            self.forward(server, request, "down")

    def forward(self, source: socket.socket, target: socket.socket, direction: str) -> None:
        with suppress(OSError):
            while data := source.recv(PACKET if self.is_slow else 65536):
                if self.is_slow:
                    with self.lock:
                        now = time.monotonic()
                        end = self.free_at[direction] = max(now, self.free_at[direction]) + len(data) / BYTES_PER_SECOND
                    time.sleep(end - now)
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)


class User:
    def __init__(self, name: str, browser: Chromium, port: int) -> None:
        self.name, self.browser, self.line = name, browser, Line(port)

    def join(self, title: str) -> None:
        self.browser.call("Page.navigate", url=f"http://127.0.0.1:{self.line.server_address[1]}/#{CHANNELS[title]}")
        field = "[...document.querySelectorAll('input[id$=name]')].find((input) => input.offsetParent)"
        self.browser.wait_for(f"!document.querySelector('#unstarted') && {field}")
        self.browser.evaluate(f"{field}.value = '{self.name}'; {field}.form.requestSubmit()")
        self.browser.wait_for(f"document.body.dataset.status === 'joined' && document.title.includes('{title}')")

    def click(self, selector: str) -> None:
        self.browser.wait_for(f"document.querySelector('{selector}')")
        self.browser.evaluate(f"[...document.querySelectorAll('{selector}')].at(-1).click()")

    def send_file(self, name: str, size: int) -> None:
        self.browser.evaluate(f"""{{
            const [transfer, input] = [new DataTransfer(), document.querySelector('#file')];
            transfer.items.add(new File([new Uint8Array({size})], '{name}'));
            input.files = transfer.files;
            input.dispatchEvent(new Event('change'));
        }}""")
        self.browser.wait_for("document.querySelector('#attached li')")
        self.click("#send")

    def wait_until_sent(self) -> None:
        self.browser.wait_for("!document.querySelector('[data-mark=waits]')")

    def wait_for_file(self, name: str) -> None:
        self.browser.wait_for(f"document.querySelector('a[download={json.dumps(name)}]')")


def time_text(sender: User, receiver: User, text: str) -> float:
    start = time.monotonic()
    sender.browser.evaluate("document.querySelector('#say').focus()")
    sender.browser.call("Input.insertText", text=text)
    sender.click("#send")
    receiver.browser.wait_for(f"document.querySelector('#log').textContent.includes({json.dumps(text)})")
    seconds = time.monotonic() - start
    print(f"{text}: {seconds:.1f} s", flush=True)
    return seconds


def measure(title: str, sender: User, receiver: User) -> Iterator[float]:
    sender.line.is_slow = True
    sender.send_file("clip.bin", 12 << 20)
    sender.browser.wait_for("document.querySelector('.sending progress')?.value")
    yield time_text(sender, receiver, f"{title}, slow sender")
    receiver.line.is_slow, sender.line.is_slow = True, False
    sender.wait_until_sent()
    yield time_text(sender, receiver, f"{title}, slow receiver")
    receiver.browser.wait_for("document.querySelector('.stub')?.textContent.includes('MiB')")
    receiver.click(".stub")
    receiver.browser.wait_for("document.querySelector('.stub').textContent.includes(' of ')")
    yield time_text(sender, receiver, f"{title}, slow receiver that loads the file")
    receiver.line.is_slow = False
    receiver.wait_for_file("clip.bin")


@contextmanager
def running(program: str) -> Iterator[tuple[int, int]]:
    """Starts a server with an archive, and yields its process id and its port for plain HTTP."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    with tempfile.TemporaryDirectory() as folder:
        command = [program, "--listen", "127.0.0.1:0", "--listen-plain", f"127.0.0.1:{port}"]
        command += ["--keep", "1y", "--max-message", "100MiB"]
        variables = {**os.environ, "XDG_DATA_HOME": folder, "RUST_LOG": "error"}
        with subprocess.Popen(command, env=variables, stdout=subprocess.PIPE, text=True) as process:
            try:
                next(line for line in process.stdout or [] if "listens on" in line)
                yield process.pid, port
            finally:
                process.terminate()


def peak_mib(pid: int) -> int:
    return int(re.findall(r"VmHWM:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[0]) // 1024


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    times: list[float] = []
    for title in CHANNELS:
        with running(sys.argv[1]) as (pid, port), new_browser() as one, new_browser() as other:
            sender, receiver = User("alice", one, port), User("bob", other, port)
            sender.join(title)
            receiver.join(title)
            before = peak_mib(pid)
            times += measure(title, sender, receiver)
            sender.send_file("long.bin", 60_000_000)
            other.wait_for("document.querySelector('.stub')?.textContent.includes('MiB')")
            receiver.click(".stub")
            receiver.wait_for_file("long.bin")
            print(f"{title}, server's peak memory: {before} MiB without files, {peak_mib(pid)} MiB with 60 MB")
    sys.exit(max(times) > SECONDS_MAX)


if __name__ == "__main__":
    main()
