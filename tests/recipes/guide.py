"""Runs the code blocks of the manual against a real server with the packaged settings.

A comment such as `<!-- test: bot -->` names the block that follows it. Before a block runs, the test
server's address replaces `example.org`, and a real key replaces `YOUR_KEY` and `YOUR_LINK`.
"""

import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from servers import PATIENCE, PROGRAM, ROOT, Process, Server, clean_environment

GUIDE = (ROOT / "docs/sensors.md").read_text(encoding="utf-8")
NAMED_BLOCK = re.compile(r"^<!-- test: (\S+) -->\n```\w+\n(.*?)^```$", re.MULTILINE | re.DOTALL)
BLOCKS: dict[str, str] = dict(NAMED_BLOCK.findall(GUIDE + (ROOT / "docs/programs.md").read_text(encoding="utf-8")))
MICROPYTHON = os.environ.get("MICROPYTHON", "micropython")
TESTER = "key=p3vu7kq2mzx4hd6wbn5ja2rtce"
"""The query with which a test may read and write every channel."""


class Recipe(unittest.TestCase):
    """Call `invite` first, then `serve`, and then run blocks."""

    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)
        (self.directory / "mles").symlink_to(PROGRAM)
        self.env = clean_environment() | {"PATH": f"{self.directory}:{os.environ['PATH']}"}
        self.keys, self.config = self.directory / "keys", self.directory / "mles.toml"
        self.keys.touch(mode=0o600)
        self.keys.write_text(f"tester {TESTER.removeprefix('key=')} read+write *\n")
        packaged = (ROOT / "packaging/mles.toml").read_text()
        self.config.write_text(packaged + f'keys = "{self.keys}"\nhistory-file = "history.db"\n')

    def invite(self, name: str) -> str:
        """Runs a block with `mles invite`, and returns the part of the link after the #."""
        command = ["sh", "-c", BLOCKS[name].removeprefix("sudo ")]
        env = self.env | {"MLES_CONFIG": str(self.config), "XDG_DATA_HOME": str(self.directory)}
        done = subprocess.run(command, env=env, capture_output=True, text=True, timeout=PATIENCE, check=False)
        link = re.search(r"https://\S*#(\S+)", done.stdout)
        assert done.returncode == 0 and link, done.stderr
        return link[1]

    def serve(self, settings: str = "", instead_of: str = "") -> Server:
        self.config.write_text(self.config.read_text().replace(instead_of, "") + settings)
        self.server = Server(self, "--config", str(self.config))
        self.env |= dict.fromkeys(("SSL_CERT_FILE", "CURL_CA_BUNDLE"), str(self.server.certificate))
        return self.server

    def start(self, interpreter: str, code: str, fragment: str) -> Process:
        address = f"127.0.0.1:{self.server.port}"
        key = dict(field.partition("=")[::2] for field in fragment.split("&"))["key"]
        code = code.replace("example.org", address).replace("YOUR_KEY", key)
        code = code.replace("YOUR_LINK", f"https://{address}/mles/#{fragment}")
        return Process(self, [interpreter, "-c", code], self.env, self.directory)

    def shell(self, name: str, fragment: str) -> Process:
        return self.start("sh", BLOCKS[name], fragment)

    def python(self, name: str, fragment: str) -> Process:
        return self.start(sys.executable, BLOCKS[name], fragment)

    def micropython(self, name: str, fragment: str) -> Process:
        return self.start(MICROPYTHON, BLOCKS[name], fragment)
