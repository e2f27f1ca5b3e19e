"""The pin of a link, against servers whose certificates and pins come from openssl."""

import base64
import contextlib
import os
import queue
import socket
import ssl
import subprocess
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

import mles
from mles._links import read_link
from mles._pin import pin_of
from servers import PATIENCE, Server
from test_client import KEY, SECRET

OTHER_PIN = "A" * 43


def openssl(arguments: str, directory: Path) -> bytes:
    return subprocess.run(["openssl", *arguments.split()], cwd=directory, capture_output=True, check=True).stdout


class Pins(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)
        self.certificate, self.key = str(self.directory / "cert"), str(self.directory / "key")
        openssl("genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out key", self.directory)
        openssl("pkey -in key -pubout -outform DER -out public", self.directory)
        digest = openssl("dgst -sha256 -binary public", self.directory)
        self.pin = base64.urlsafe_b64encode(digest).decode().rstrip("=")
        self.issue("DNS:elsewhere.example")

    def issue(self, name: str) -> None:
        openssl(f"req -x509 -key key -subj /CN=test -addext subjectAltName={name} -out cert", self.directory)

    def server(self) -> Server:
        with mock.patch("ssl.create_default_context"):  # This server creates no certificate of its own.
            return Server(self, "--tls-cert", self.certificate, "--tls-key", self.key)

    def test_the_link_suffices_even_after_a_renewal(self) -> None:
        server = self.server()
        link = f"{server.url}/#channel=c&pin={self.pin}"
        with mles.connect(link, name="bot") as client:
            server.kill()
            self.issue("DNS:renewed.example")
            server.start()
            client.send("a", PATIENCE)
            with mles.feed(link, "c") as feed:
                self.assertEqual(feed.receive(PATIENCE).data, "a")

    def test_a_trusted_certificate_needs_no_matching_pin_but_the_right_name(self) -> None:
        def publish() -> None:
            with mock.patch.dict(os.environ, SSL_CERT_FILE=self.certificate):
                mles.publish(f"{self.server().url}/#channel=c&pin={OTHER_PIN}", "a")

        self.assertRaisesRegex(ConnectionError, "does not match the pin", publish)
        self.issue("IP:127.0.0.1")
        publish()

    def test_another_key_receives_nothing(self) -> None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.certificate, self.key)
        received = b""
        with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor() as threads:
            listener.settimeout(PATIENCE)
            link = f"wss://127.0.0.1:{listener.getsockname()[1]}/#channel=c&pin={OTHER_PIN}"
            connecting = threads.submit(mles.connect, link)
            for _ in "pinned", "trusted":
                with (
                    listener.accept()[0] as plain,
                    contextlib.suppress(OSError),
                    context.wrap_socket(plain, server_side=True) as connection,
                ):
                    received += connection.recv(4096)
            self.assertEqual(received, b"")
            self.assertRaisesRegex(ConnectionError, "does not match the pin", connecting.result, PATIENCE)

    def test_a_retry_after_a_certificate_error_warns(self) -> None:
        server = self.server()
        link = f"{server.url}/#channel=c&pin={self.pin}"
        statuses: queue.Queue[mles.Status] = queue.Queue()
        with self.assertLogs("mles", "WARNING") as logs, mles.connect(link, on_status=statuses.put):
            server.kill()
            openssl("genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out key", self.directory)
            self.issue("IP:127.0.0.1")
            server.start()
            while "certificate" not in statuses.get(timeout=PATIENCE).text:
                pass
            statuses.get(timeout=PATIENCE)  # The next status follows the log line.
        self.assertIn("does not match the pin", logs.output[0])

    def test_only_der_has_a_pin(self) -> None:
        der = openssl("x509 -in cert -outform DER", self.directory)
        self.assertEqual(pin_of(der), self.pin)
        for other in b"", der[:40], b"\x30\x80" + der[4:] + b"\0\0":
            self.assertIsNone(pin_of(other))

    def test_changed_links_keep_the_pin(self) -> None:
        for link in (
            f"https://h/#channel=c&pin={self.pin}.",
            f"See <https://h/#pin={self.pin}&secret={SECRET}>",
            f"https://h/%23pin%3D{self.pin}%26key%3D{KEY}",
        ):
            self.assertEqual((read_link(link).address, read_link(link).pin), ("https://h/", self.pin))
        for damaged in "", self.pin[:-1]:
            self.assertRaisesRegex(ValueError, "copy the whole link", read_link, f"https://h/#pin={damaged}")
