"""Large messages, also on a slow line."""

import unittest
from unittest import mock

import mles
from servers import PATIENCE, Network, Server


class LargeMessages(unittest.TestCase):
    def test_a_message_above_16_mib_arrives(self) -> None:
        server = Server(self, "--max-message", "100MiB", "--history-channel-bytes", "20MiB")
        with mles.connect(server.url, channel="c", ssl=server.tls) as reader:
            server.post("c", b"\xff" * 17_000_000)
            self.assertEqual(len(reader.receive(PATIENCE).data), 17_000_000)

    def test_an_upload_outlasts_the_timeout_and_the_keepalive(self) -> None:
        server = Server(self)
        network = Network(self, server)
        network.bytes_per_second = 1_000_000
        text = "é" * 2_500_000
        with mock.patch("mles._socket.PING_SECONDS", 1.5):
            mles.publish(network.url, text, channel="c", ssl=server.tls, timeout=3)
        with mles.connect(server.url, channel="c", ssl=server.tls) as reader:
            self.assertTrue(reader.receive(PATIENCE).data == text)

    def test_an_upload_without_a_receipt_times_out(self) -> None:
        server = Server(self)
        network = Network(self, server)
        with mles.connect(network.url, channel="c", ssl=server.tls) as client:
            network.mute(to_server=True, to_client=False)
            with self.assertRaises(mles.Unconfirmed):
                client.send(bytes(1_000_000), timeout=0.5)
            network.cut()

    def test_a_refusal_between_two_fragments_is_reported(self) -> None:
        server = Server(self, "--max-message", "100KiB")
        with self.assertRaisesRegex(mles.Refused, "too large"):
            mles.publish(server.url, bytes(20_000_000), channel="c", ssl=server.tls)
