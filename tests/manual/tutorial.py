"""Runs the commands of docs/getting-started.md in a temporary home directory.

    tutorial.py PROGRAM

Each `sh` block must succeed. A `text` block lists lines that the previous `sh` block must print,
where "…" matches anything. The only change to the text is a free port in place of 8077.

A comment on the line before an `sh` block changes how the block runs:

    <!-- test: server -->         stop the previous server as Ctrl-C does, and leave this one running
    <!-- test: public -->         stop the server, because this block gives it a public address
    <!-- test: check-config -->   only check the settings of `mles serve`, which would order a certificate
    <!-- test: skip -->           do not run the block, because it would change this machine
"""

import os
import re
import signal
import socket
import subprocess
import sys
import tempfile
import threading
from dataclasses import dataclass, field
from pathlib import Path

PAGE = Path(__file__).resolve().parents[2] / "docs/getting-started.md"
BLOCK = re.compile(r"^(?:<!-- test: (\S+) -->\n)?```(sh|text)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
READY = "mles listens on"
TIMEOUT_SECONDS = 60


class TutorialError(Exception):
    """A command does not behave as the tutorial says."""


@dataclass
class Step:
    """An `sh` block, and the lines that it must print."""

    mode: str
    script: str
    expected: list[str] = field(default_factory=list)


def read_steps(page: str) -> list[Step]:
    """Returns the steps of a page, in order."""
    steps: list[Step] = []
    for mode, language, text in BLOCK.findall(page):
        if language == "sh":
            steps.append(Step(mode, text.rstrip()))
        else:
            steps[-1].expected += text.splitlines()
    if not steps or len(steps) != page.count("```sh"):
        raise TutorialError("every sh block must start at the beginning of a line, and there must be at least one")
    return steps


def free_port() -> int:
    """Returns a port that is unused at the moment."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return int(listener.getsockname()[1])


class Reader:
    """The terminals of a person who follows the tutorial."""

    def __init__(self, home: Path, program: Path, port: int) -> None:
        (home / "target/release").mkdir(parents=True)
        (home / "target/release/mles").symlink_to(program)
        self.directory = home
        self.state_file = home / "state"
        self.server: subprocess.Popen[str] | None = None
        self.environment = {
            "HOME": str(home),
            "PATH": os.environ["PATH"],
            "STATE_FILE": str(self.state_file),
            # Otherwise the commands could find a packaged server of this machine.
            "MLES_CONFIG": str(home / ".local/share/mles/mles.toml"),
            "MLES_CONTROL": str(home / "control.sock"),
        }
        self.loopback = {"MLES_LISTEN": "127.0.0.1", "MLES_PORT": str(port)}

    def follow(self, step: Step) -> None:
        """Runs a step, and compares its output with the tutorial."""
        if step.mode == "skip":
            return
        if step.mode == "server":
            output = self.start_server(step.script)
        elif step.mode == "check-config":
            if step.script != "mles serve":
                raise TutorialError("a block with check-config must contain only mles serve")
            output = self.run("mles --check-config --listen 127.0.0.1:0")
        elif step.mode == "public":
            self.stop_server()
            # From here on, invitations must contain the public address.
            self.loopback = {}
            output = self.run(step.script)
        elif not step.mode:
            output = self.run(step.script)
        else:
            raise TutorialError(f"unknown comment: test: {step.mode}")
        for line in step.expected:
            pattern = ".*".join(re.escape(part) for part in line.split("…"))
            if not re.search(f"^{pattern}$", output, re.MULTILINE):
                raise TutorialError(f"the output lacks the line {line!r}:\n{output}")

    def shell(self, script: str) -> subprocess.Popen[str]:
        """Starts a script in its own process group, with stderr joined to stdout."""
        return subprocess.Popen(
            ["bash", "-euo", "pipefail", "-c", script],
            cwd=self.directory,
            env=self.environment | self.loopback,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="utf-8",
            start_new_session=True,
        )

    def run(self, script: str) -> str:
        """Runs a script to its end. The next script inherits its directory and its PATH."""
        output = finish(self.shell(f'{script}\n(pwd; echo "$PATH") > "$STATE_FILE"'))
        directory, self.environment["PATH"] = self.state_file.read_text(encoding="utf-8").splitlines()
        self.directory = Path(directory)
        return output

    def start_server(self, script: str) -> str:
        """Replaces the server, and returns what the new one prints until it is ready."""
        if not self.loopback:
            raise TutorialError("a server with a public address must not start: mark the block with check-config")
        self.stop_server()
        server = self.shell(f"exec {script}")
        self.server = server
        assert server.stdout is not None
        deadline = threading.Timer(TIMEOUT_SECONDS, server.kill)
        deadline.start()
        output = ""
        try:
            for line in server.stdout:
                output += line
                if line.startswith(READY):
                    return output
        finally:
            deadline.cancel()
        self.server = None
        raise TutorialError(f"the server ended with status {server.wait()}:\n{output}")

    def stop_server(self) -> None:
        """Stops the server, if there is one."""
        server, self.server = self.server, None
        if server is not None:
            server.send_signal(signal.SIGINT)
            finish(server)


def finish(process: subprocess.Popen[str]) -> str:
    """Waits for a process to succeed, and returns its output."""
    try:
        output, _ = process.communicate(timeout=TIMEOUT_SECONDS)
    except subprocess.TimeoutExpired:
        os.killpg(process.pid, signal.SIGKILL)
        output, _ = process.communicate()
        raise TutorialError(f"still running after {TIMEOUT_SECONDS} s:\n{output}") from None
    if process.returncode != 0:
        raise TutorialError(f"exit status {process.returncode}:\n{output}")
    return output


def main(program: Path) -> None:
    """Follows the whole tutorial."""
    port = free_port()
    steps = read_steps(PAGE.read_text(encoding="utf-8").replace(":8077", f":{port}"))
    with tempfile.TemporaryDirectory() as home:
        reader = Reader(Path(home), program, port)
        try:
            for step in steps:
                print(f"[{step.mode or 'run'}] {step.script}", flush=True)
                reader.follow(step)
        finally:
            reader.stop_server()


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    try:
        main(Path(sys.argv[1]).resolve())
    except TutorialError as error:
        sys.exit(f"error: {PAGE.name}: {error}")
