"""Drives a headless Chromium with the DevTools protocol, for the benchmark of the chat page."""

import json
import os
import re
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

WAIT_SECONDS = 120
FLAGS = [
    "--headless",
    "--no-sandbox",
    "--disable-gpu",
    "--no-first-run",
    "--lang=en-US",
    "--window-size=1100,800",
    "--disable-background-networking",
    "--disable-component-update",
    "--no-proxy-server",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    "--remote-debugging-pipe",
]


class Chromium:
    """A browser with one tab."""

    def __init__(self, commands: int, replies: int) -> None:
        self._commands, self._replies = commands, replies
        self._received = b""
        self._last_id = 0
        target = self._call("Target.createTarget", {"url": "about:blank"})
        self._session = self._call("Target.attachToTarget", {**target, "flatten": True})

    def _call(self, method: str, params: dict[str, Any], **session: str) -> Any:
        self._last_id += 1
        command = {"id": self._last_id, "method": method, "params": params, **session}
        os.write(self._commands, json.dumps(command).encode() + b"\0")
        while True:
            while b"\0" not in self._received:
                if not (data := os.read(self._replies, 65536)):
                    raise EOFError("Chromium has ended")
                self._received += data
            text, self._received = self._received.split(b"\0", 1)
            reply = json.loads(text)
            if reply.get("id") == self._last_id:
                if "error" in reply:
                    raise RuntimeError(f"{method}: {reply['error']}")
                return reply["result"]

    def call(self, method: str, **params: Any) -> Any:
        return self._call(method, params, **self._session)

    def evaluate(self, expression: str) -> Any:
        reply = self.call("Runtime.evaluate", expression=expression, awaitPromise=True, returnByValue=True)
        if "exceptionDetails" in reply:
            raise RuntimeError(f"{expression}: {reply['result'].get('description')}")
        return reply["result"].get("value")

    def wait_for(self, condition: str) -> None:
        deadline = time.monotonic() + WAIT_SECONDS
        while not self.evaluate(f"(async () => Boolean({condition}))()"):
            if time.monotonic() > deadline:
                raise TimeoutError(condition)
            time.sleep(0.1)

    def _processes(self) -> Any:
        return self._call("SystemInfo.getProcessInfo", {})["processInfo"]

    def cpu_seconds(self) -> float:
        """The CPU time of all processes of the browser so far."""
        return float(sum(it["cpuTime"] for it in self._processes()))

    def wait_until_idle(self) -> None:
        """Waits until the browser's own start no longer uses the CPU."""
        for _ in range(WAIT_SECONDS):
            before = self.cpu_seconds()
            time.sleep(1)
            if self.cpu_seconds() - before < 0.03:
                return
        raise TimeoutError("Chromium does not become idle")

    def memory(self) -> dict[str, float]:
        """What the page occupies after a garbage collection."""
        self.call("HeapProfiler.collectGarbage")
        renderers = [it["id"] for it in self._processes() if it["type"] == "renderer"]
        statuses = [Path(f"/proc/{it}/status").read_text() for it in renderers]
        return {
            "JavaScript heap (MiB)": self.call("Runtime.getHeapUsage")["usedSize"] / 2**20,
            "DOM nodes": self.call("Memory.getDOMCounters")["nodes"],
            "renderer (MiB)": max(int(re.findall(r"RssAnon:\s+(\d+)", it)[0]) for it in statuses) / 1024,
        }


@contextmanager
def new_browser() -> Iterator[Chromium]:
    """Starts Chromium with an empty profile."""
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        # Chromium reads commands from descriptor 3, and writes replies to descriptor 4.
        command = ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1', "sh"]
        command += [os.environ.get("CHROMIUM", "chromium"), *FLAGS, f"--user-data-dir={profile}"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
            assert process.stdin and process.stdout
            try:
                yield Chromium(process.stdin.fileno(), process.stdout.fileno())
            finally:
                process.terminate()
