"""Starts our server and the real ntfy server on the loopback address, with the same keys."""

import http.client
import json
import os
import re
import socket
import ssl
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

# The clients are installed beside the interpreter.
PROGRAMS = Path(sys.executable).parent
HOST = "127.0.0.1"

# Only a test that fails waits for this many seconds.
TIMEOUT = 30

# The keys have the form of ntfy's tokens. Both are valid for the topics that start with "t-".
KEY = "tk_" + "readwrite".ljust(29, "0")
READ_KEY = "tk_" + "read".ljust(29, "0")
WRONG_KEY = "tk_" + "wrong".ljust(29, "0")


class Server(ExitStack):
    """A server with its own certificate and directory. Subclasses set the port in start()."""

    port: int

    def __enter__(self):
        try:
            self.directory = Path(self.enter_context(tempfile.TemporaryDirectory()))
            self.certificate, self.private_key = self.directory / "cert.pem", self.directory / "key.pem"
            request = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
            request += ["-subj", "/CN=test"]
            request += ["-addext", f"subjectAltName=IP:{HOST}", "-addext", "basicConstraints=critical,CA:FALSE"]
            request += ["-keyout", str(self.private_key), "-out", str(self.certificate)]
            subprocess.run(request, check=True, capture_output=True)
            self.tls = ssl.create_default_context(cafile=self.certificate)
            # Programs get none of the user's settings, such as a proxy or a default server.
            self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.directory), "LC_ALL": "C.UTF-8"}
            self.environment |= dict.fromkeys(["SSL_CERT_FILE", "REQUESTS_CA_BUNDLE"], str(self.certificate))
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    def start(self):
        raise NotImplementedError

    @property
    def url(self):
        return f"https://{HOST}:{self.port}"

    def write(self, name, content):
        path = self.directory / name
        path.write_bytes(content if isinstance(content, bytes) else content.encode())
        path.chmod(0o600)
        return path

    @contextmanager
    def process(self, *command, **options):
        """Runs a program until the block ends."""
        with subprocess.Popen(command, env=self.environment, **options) as process:
            try:
                yield process
            finally:
                process.kill()

    def run(self, *command, check=False, **options):
        return subprocess.run(
            command, check=check, env=self.environment, capture_output=True, text=True, timeout=TIMEOUT, **options
        )

    def serve(self, command, readiness):
        """Starts the server, and returns the first true result of readiness(log)."""
        log = self.directory / "server.log"
        with log.open("wb") as output:
            process = self.enter_context(self.process(*command, stdout=output, stderr=output))
        deadline = time.monotonic() + TIMEOUT
        while not (result := readiness(log.read_text())):
            if process.poll() is not None or time.monotonic() > deadline:
                raise RuntimeError(f"{command[0]} has not started:\n{log.read_text()}")
            time.sleep(0.01)
        return result

    def request(self, method, target, headers=None, body=None):
        """Returns the status and the body. The request has KEY, unless Authorization is another value or None."""
        headers = {"Authorization": f"Bearer {KEY}"} | (headers or {})
        headers = {name: value.encode() for name, value in headers.items() if value is not None}
        body = json.dumps(body) if isinstance(body, dict) else body
        with closing(http.client.HTTPSConnection(HOST, self.port, context=self.tls, timeout=TIMEOUT)) as connection:
            connection.request(method, target, body.encode() if isinstance(body, str) else body, headers)
            response = connection.getresponse()
            return response.status, response.read()


class Mles(Server):
    """The program that $MLES names."""

    def start(self):
        keys = self.write("keys", f"alice {KEY} read+write t-*\nreader {READ_KEY} read t-*\n")
        command = [os.environ["MLES"], "--ntfy", "--listen", HOST, "--port", "0", "--keys", keys]
        command += ["--tls-cert", self.certificate, "--tls-key", self.private_key, "--history-channel-bytes", "1MiB"]
        self.port = int(self.serve(command, re.compile(r"listens on .*:(\d+)\)").search)[1])


class Ntfy(Server):
    """The real ntfy server. It has no upstream server, so it contacts nobody."""

    def start(self):
        # ntfy does not report a port that the system has chosen.
        with socket.create_server((HOST, 0)) as unused:
            self.port = unused.getsockname()[1]
        hashed = self.run(PROGRAMS / "ntfy", "user", "hash", input=f"{KEY}\n{KEY}\n", check=True).stdout.split()[-1]
        settings = {
            "base-url": self.url,
            "upstream-base-url": "",
            "listen-http": f"{HOST}:0",
            "listen-https": f"{HOST}:{self.port}",
            "cert-file": str(self.certificate),
            "key-file": str(self.private_key),
            "cache-file": str(self.directory / "cache.db"),
            "attachment-cache-dir": str(self.directory / "attachments"),
            "attachment-file-size-limit": "1M",
            "auth-file": str(self.directory / "auth.db"),
            "auth-default-access": "deny-all",
            "auth-users": [f"alice:{hashed}:user", f"reader:{hashed}:user"],
            "auth-access": ["alice:t-*:read-write", "reader:t-*:read-only"],
            "auth-tokens": [f"alice:{KEY}", f"reader:{READ_KEY}"],
            "visitor-request-limit-burst": 10_000,
        }
        # JSON is valid YAML.
        config = self.write("server.yml", json.dumps(settings))
        self.serve([PROGRAMS / "ntfy", "serve", "--config", config], lambda _: self.is_listening())

    def is_listening(self):
        with socket.socket() as probe:
            return probe.connect_ex((HOST, self.port)) == 0


def json_lines(text):
    return [json.loads(line) for line in text.splitlines()]
