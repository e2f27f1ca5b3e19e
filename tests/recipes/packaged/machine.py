"""What a reader of the manual has and does: a machine with the package, a domain name, an editor and a shell."""

import json
import os
import re
import shlex
import subprocess
import textwrap
import unittest
from pathlib import Path

from servers import PATIENCE, ROOT, Process
from systemctl import LOG

SETTINGS = "/etc/mles/mles.toml"
CLIENT = "192.0.2.9"
"""Connections to example.org come from this address."""
ACME = "https://localhost:14000/dir"


def section(page: str, heading: str) -> str:
    text = (ROOT / "docs" / page).read_text(encoding="utf-8")
    assert text.count(f"# {heading}\n") == 1, f"{page} must contain the heading {heading!r} once"
    return text.partition(f"# {heading}\n")[2].partition("\n##")[0]


def blocks(page: str, heading: str) -> list[str]:
    """Returns the code blocks below a heading. Unpack all of them, so that a new block fails the test."""
    return [textwrap.dedent(code) for code in re.findall(r"(?ms)^ *```\w+\n(.*?)^ *```$", section(page, heading))]


def inline(page: str, heading: str, start: str) -> str:
    """Returns the only piece of inline code below a heading that starts with `start`."""
    [code] = re.findall(f"`({re.escape(start)}[^`]*)`", section(page, heading))
    return str(code)


def replace(text: str, old: str, new: str) -> str:
    assert old in text, f"{old!r} is not in:\n{text}"
    return text.replace(old, new)


def shell(script: str, timeout: float = PATIENCE) -> str:
    """Returns the standard output. Every command must succeed."""
    command = ["bash", "-eo", "pipefail", "-c", script]
    done = subprocess.run(command, input="", capture_output=True, text=True, timeout=timeout, check=False)
    assert done.returncode == 0, f"status {done.returncode} from:\n{script}\n{done.stdout}{done.stderr}"
    return done.stdout


def curl(*arguments: str) -> str:
    return shell(shlex.join(["curl", "-sS", "--fail-with-body", *arguments]))


def payloads(channel_url: str, key: str = "") -> list[str]:
    lines = curl(f"{channel_url}/messages" + (key and f"?key={key}")).splitlines()
    return [json.loads(line)["payload"] for line in lines]


def append(path: str, text: str) -> None:
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    with open(path, "a", encoding="utf-8") as file:
        file.write(text + "\n")


def configure(settings: str) -> None:
    append(SETTINGS, settings)
    shell("sudo mles restart")


def invite(script: str) -> tuple[str, str]:
    """Runs commands that print one invitation, and returns its link and its key."""
    [(link, key)] = re.findall(r"(?m)^(https://\S+#\S*key=(\w+)\S*)$", shell(script))
    return link, key


def add_address(address: str, name: str = "", source: str = CLIENT) -> None:
    """Adds a loopback address, to which connections seem to come from another machine, `source`."""
    shell(f"""ip address replace {source} dev lo
              ip address add {address} dev lo
              ip route replace local {address} dev lo src {source} table local""")
    if name:
        append("/etc/hosts", f"{address} {name}")


def trust(certificate: str) -> None:
    """Adds a CA to those of the system, without the slow update-ca-certificates."""
    append("/etc/ssl/certs/ca-certificates.crt", certificate)


def issue_certificate(*names: str) -> None:
    """Creates chain.pem and private.pem, which the machine trusts."""
    create, _ = blocks("hosting.md", "Your own certificate authority")
    shell(replace(create, "IP:192.168.1.20,DNS:nas.local", ",".join(f"DNS:{name}" for name in names)))
    trust(Path("home.pem").read_text())


def install_certificate() -> None:
    [install] = blocks("hosting.md", "Use certificate files")
    shell(install)


def require_keys(address: str = "example.org") -> tuple[str, str]:
    """Sets up the server, and returns Alice's link and key, which allow all channels."""
    commands, _ = blocks("hosting.md", "Set up the server")
    return invite(replace(commands, "example.org", address))


class Machine(unittest.TestCase):
    """Starts with the service running on the packaged settings."""

    def setUp(self) -> None:
        if "RECIPE_SANDBOX" not in os.environ:
            self.fail("this test overwrites system files: start it with run.py")
        add_address("192.0.2.1", "example.org")
        shell("systemctl start mles")
        self.log = self.start(f"tail -n +1 -f {LOG}")
        # run.py shows the output only after a failure.
        self.addCleanup(lambda: print(LOG.read_text()))

    def start(self, command: str) -> Process:
        return Process(self, shlex.split(command))

    def start_haproxy(self) -> Process:
        Path("/run/haproxy").mkdir()
        haproxy = self.start("haproxy -W -db -f /etc/haproxy/haproxy.cfg")
        wait_for_port(443)
        return haproxy

    def start_pebble(self) -> str:
        """Starts a CA that validates as Let's Encrypt does. Returns the settings with which Mles uses that CA."""
        issue_certificate("localhost")
        config = {
            "listenAddress": "127.0.0.1:14000",
            "managementListenAddress": "127.0.0.1:15000",
            "certificate": "chain.pem",
            "privateKey": "private.pem",
            "httpPort": 80,
            "tlsPort": 443,
        }
        append("pebble.json", json.dumps({"pebble": config}))
        self.start("env PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 pebble -config pebble.json")
        wait_for_port(14000)
        wait_for_port(15000)
        trust(curl("https://localhost:15000/roots/0"))
        return f'acme-directory = "{ACME}"\nacme-ca = "{Path.cwd()}/home.pem"\n'


def wait_for_port(port: int) -> None:
    """For programs that log nothing after they have started to listen."""
    shell(f'until [ -n "$(ss -Hltn sport = {port})" ]; do sleep 0.05; done')
