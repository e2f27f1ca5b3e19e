"""The public API against a real server."""

import asyncio
import logging
import os
import signal
import socket
import subprocess
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from typing import Any
from unittest import mock

import mles
import mles.aio
from mles._driver import Driver
from servers import PATIENCE, PROGRAM, Network, Server, clean_environment

SECRET = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8"
KEY = "p3vu7kq2mzx4hd6wbn5ja2rtce"
OTHER_KEY = "a2rtcep3vu7kq2mzx4hd6wbn5j"


def take(reader: mles.Client | mles.Feed, count: int) -> list[mles.Message]:
    return [reader.receive(PATIENCE) for _ in range(count)]


class WithServer(unittest.TestCase):
    def connect(self, server: Server, via: Network | None = None, **arguments: Any) -> mles.Client:
        client = mles.connect((via or server).url, **{"channel": "c", "ssl": server.tls, **arguments})
        self.addCleanup(client.close)
        return client


class Basics(WithServer):
    def test_history_and_live_messages(self) -> None:
        server = Server(self)
        server.post("c", "older")
        old_id = server.post("c", "old", "name=carol")
        reader, writer = self.connect(server, last=1), self.connect(server, name="bob", live=True)
        ids = [writer.send(data, timeout=PATIENCE) for data in ("Grüße\n", b"\0\n\xff", "")]
        messages = take(reader, 4)
        self.assertEqual(
            [(m.channel, m.sender, m.id, m.data, m.text, m.age, m.after_gap) for m in messages],
            [
                ("c", "carol", old_id, "carol: old", "old", mles.HISTORY, False),
                ("c", "bob", ids[0], "Grüße\n", "Grüße\n", mles.LIVE, False),
                ("c", "bob", ids[1], b"\0\n\xff", None, mles.LIVE, False),
                ("c", "bob", ids[2], "", "", mles.LIVE, False),
            ],
        )
        self.assertEqual(ids, [message["id"] for message in server.messages("c")[2:]])
        assert messages[1].time is not None
        self.assertLess(abs(datetime.now(timezone.utc) - messages[1].time), timedelta(seconds=PATIENCE))
        self.assertRaises(TimeoutError, writer.receive, timeout=0.05)

    def test_alerts(self) -> None:
        server = Server(self)
        text = mles.alert("Sensor 3", title="Smoke", priority="urgent", tags=["fire", "cellar"])
        mles.publish(server.url, f"NAS: {text}", channel="c", name="NAS", ssl=server.tls)
        expected = mles.Alert("Sensor 3", "Smoke", "urgent", ("fire", "cellar"))
        self.assertEqual(self.connect(server).receive(PATIENCE).alert, expected)

    def test_a_default_name_gets_a_suffix_and_a_chosen_name_is_refused(self) -> None:
        server = Server(self)
        first, second = self.connect(server), self.connect(server)
        self.assertEqual(second.name, first.name + "-2")
        with self.assertRaises(mles.Refused) as caught:
            self.connect(server, name=first.name)
        self.assertEqual(caught.exception.code, 4002)

    def test_close_ends_a_loop_in_another_thread(self) -> None:
        client = self.connect(Server(self))
        with ThreadPoolExecutor() as threads:
            loop = threads.submit(list, client)
            client.close()
            self.assertEqual(loop.result(PATIENCE), [])
        self.assertRaises(ConnectionError, client.send, "late")

    def test_threads_that_share_a_client_receive_each_message_once(self) -> None:
        server, texts = Server(self), [str(number) for number in range(500)]
        reader, writer = self.connect(server), self.connect(server, name="bob")
        with ThreadPoolExecutor(4) as threads:
            shares = [threads.submit(take, reader, len(texts) // 4) for _ in range(4)]

            # The threads wait for the first half, and compete for the burst of the second half.
            for text in texts[:250]:
                writer.send(text, timeout=PATIENCE)
            command = [PROGRAM, "pub", server.url, "--ca", str(server.certificate), "--channel", "c", "--lines"]
            burst = "\n".join(texts[250:])
            subprocess.run(command, input=burst, text=True, env=clean_environment(), timeout=PATIENCE, check=True)
            received = [message.data for share in shares for message in share.result()]
        self.assertCountEqual(received, texts)

        position = reader.position
        reader.close()
        writer.send("later", timeout=PATIENCE)
        message = self.connect(server, position=position).receive(PATIENCE)
        self.assertEqual((message.data, message.age, message.after_gap), ("later", mles.MISSED, False))

    def test_asyncio_sends_in_order(self) -> None:
        server = Server(self)
        small = [str(number) for number in range(50)]
        texts: list[str | bytes] = [*small, b"\xff", "ä" * 100_000, *small, b"\xfe" * 20_000, "ä", *small]

        async def run() -> None:
            reader = await mles.aio.connect(server.url, channel="c", ssl=server.tls)
            async with reader, mles.aio.connect(server.url, channel="c", ssl=server.tls) as writer:
                ids = await asyncio.gather(*map(writer.send, texts))
                received = [await anext(reader) for _ in texts]
            self.assertEqual([(m.id, m.data) for m in received], list(zip(ids, texts)))
            self.assertEqual(asyncio.all_tasks(), {asyncio.current_task()})

        asyncio.run(run())


class Errors(WithServer):
    def test_no_server(self) -> None:
        with socket.socket() as unused:
            unused.bind(("127.0.0.1", 0))
            link = f"wss://127.0.0.1:{unused.getsockname()[1]}/#channel=c"
            self.assertRaisesRegex(ConnectionError, "cannot connect", mles.connect, link)
            self.assertRaisesRegex(ConnectionError, "cannot connect", mles.publish, link, "a", retry=True, timeout=0.2)

    def test_a_missing_key_and_a_wrong_key(self) -> None:
        server = Server(self, rules=f"reader {KEY} read c")
        self.assertRaisesRegex(mles.Refused, "pass key=[^:]*$", self.connect, server)
        self.assertRaisesRegex(mles.Refused, "rejected the key$", self.connect, server, key=OTHER_KEY)

    def test_a_proxy_that_fails_is_named_without_its_password(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as proxy, ThreadPoolExecutor() as threads:
            address = f"127.0.0.1:{proxy.getsockname()[1]}"

            def failure(scheme: str) -> str:
                env = {"https_proxy": f"{scheme}://me:hunter2@{address}"}
                with mock.patch.dict(os.environ, env, clear=True), self.assertRaises(ConnectionError) as caught:
                    mles.connect(f"wss://{address}", channel="c")
                self.assertNotIn("hunter2", str(caught.exception))
                return str(caught.exception)

            rejected = threads.submit(failure, "http")
            proxy.settimeout(PATIENCE)
            with proxy.accept()[0] as connection:
                connection.recv(4096)
                connection.sendall(b"HTTP/1.1 407 Login\r\n\r\n")
                self.assertIn("the proxy responded with HTTP status 407", rejected.result())
            proxy.close()
            self.assertIn("https_proxy", failure("http"))
            self.assertIn("the proxy's address", failure("ftp"))

    def test_an_untrusted_certificate(self) -> None:
        self.assertRaisesRegex(ConnectionError, "certificate", mles.connect, Server(self).url, channel="c")

    def test_a_message_that_is_too_large(self) -> None:
        server = Server(self, "--max-message", "4KiB")
        for size in 5000, 8_000_000:
            with self.subTest(size), self.assertRaisesRegex(mles.Refused, "too large"):
                mles.publish(server.url, bytes(size), channel="c", ssl=server.tls)
        self.assertEqual(server.messages("c"), [])

    def test_an_invalid_argument_sends_nothing(self) -> None:
        server = Server(self)
        client = self.connect(server)
        self.assertRaises(TypeError, client.send, 1)
        self.assertRaises(UnicodeEncodeError, client.send, "\ud800")
        self.assertRaises(TypeError, client.send, "a", timeout="1")
        client.send("valid", PATIENCE)
        self.assertEqual(server.payloads("c"), ["valid"])

    def test_keys_and_permissions(self) -> None:
        server = Server(self, rules=f"reader {KEY} read c\nwriter {OTHER_KEY} write c")
        reader, writer = self.connect(server, key=KEY), self.connect(server, key=OTHER_KEY)
        self.assertRaisesRegex(mles.Refused, "only read", reader.send, "a")
        self.assertRaisesRegex(mles.Refused, "only write", writer.receive)
        writer.send("b", PATIENCE)
        self.assertEqual(reader.receive(PATIENCE).data, "b")
        self.assertRaisesRegex(mles.Refused, "not for this channel", self.connect, server, key=KEY, channel="other")
        server.keys.write_text(f"writer {OTHER_KEY} write c\n")
        self.assertRaisesRegex(mles.Refused, "rejected the key", reader.receive, PATIENCE)

    def test_a_bound_key_needs_no_name(self) -> None:
        server = Server(self, rules=f"pump {KEY} read+write c name=Pump\npublic - read c")
        self.assertEqual([self.connect(server, key=KEY).name for _ in range(2)], ["Pump", "Pump-2"])
        mles.publish(server.url, "on", channel="c", key=KEY, ssl=server.tls)
        self.assertEqual([m["uid"] for m in server.messages("c")], ["Pump-3"])

    def test_an_expired_key_still_joins_an_open_channel(self) -> None:
        server = Server(self, rules=f"pump {KEY} read+write shed 2020-01-31\npublic - read+write c")
        mles.publish(server.url, "on", channel="c", key=KEY, ssl=server.tls)
        with self.assertRaisesRegex(mles.Refused, "has expired"):
            mles.publish(server.url, "on", channel="shed", key=KEY, ssl=server.tls)

    def test_a_feed_and_a_private_channel_find_the_name_of_their_key(self) -> None:
        server = Server(self, rules=f"pump {KEY} read+write * name=Pump")
        self.connect(server, key=KEY).send("on", PATIENCE)
        with mles.feed(server.url, "c", key=KEY, ssl=server.tls) as feed:
            self.assertEqual(feed.receive(PATIENCE).data, "on")
        mles.publish(server.url, "on", secret="A" * 43, name="inner", key=KEY, ssl=server.tls)
        with mles.connect(server.url, secret="A" * 43, key=KEY, ssl=server.tls) as client:
            self.assertEqual(client.receive(PATIENCE).sender, "inner")

    def test_an_invitation_link_and_the_debug_log(self) -> None:
        server = Server(self, rules=f"pump {KEY} read+write garden name=Pump")
        link = f"<https://127.0.0.1:{server.port}/mles/#channel=garden&key={KEY}&name=Pump>"
        with self.assertLogs(level=logging.DEBUG) as log, mles.connect(link, ssl=server.tls) as client:
            client.send("on", PATIENCE)
            logging.getLogger(__name__).debug("%r", client)
        self.assertNotRegex("\n".join(log.output), f"{KEY}|auth|entries")
        self.assertEqual([m["uid"] for m in server.messages("garden", f"key={KEY}")], ["Pump"])


class Outages(WithServer):
    def test_a_lost_receipt_causes_no_duplicate(self) -> None:
        server = Server(self)
        network = Network(self, server)
        client, reader = self.connect(server, network, name="a"), self.connect(server, name="b")
        network.mute(to_server=False, to_client=True)
        with ThreadPoolExecutor() as threads:
            sending = threads.submit(client.send, "once", PATIENCE)
            arrived = reader.receive(PATIENCE)
            network.cut()
            self.assertEqual(sending.result(), arrived.id)
        client.send("next", PATIENCE)
        self.assertEqual(server.payloads("c"), ["once", "next"])

    def test_timeouts_tell_whether_a_message_may_arrive(self) -> None:
        server = Server(self)
        network = Network(self, server)
        client = self.connect(server, network)
        network.mute(to_server=True, to_client=True)
        self.assertRaises(mles.Unconfirmed, client.send, "written", timeout=0.1)
        network.is_open.clear()
        disconnected = threading.Event()
        with mock.patch("mles._driver._log.log", lambda *_: disconnected.set()):
            network.cut()
            self.assertTrue(disconnected.wait(PATIENCE))
        self.assertRaises(ConnectionError, client.send, "never written", timeout=0.1)
        network.is_open.set()
        client.send("last", PATIENCE)
        self.assertEqual(server.payloads("c"), ["written", "last"])

    def test_ctrl_c_and_a_cancellation_withdraw_an_unwritten_message(self) -> None:
        server = Server(self)
        network = Network(self, server)
        disconnected = threading.Event()
        client = self.connect(server, network, on_status=lambda it: disconnected.set() if it.state == "waiting" else 0)
        network.is_open.clear()
        network.cut()
        self.assertTrue(disconnected.wait(PATIENCE))

        def submit_and_interrupt(*arguments: Any, submit: Any = Driver.submit) -> Any:
            message = submit(*arguments)
            signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGINT)
            return message

        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        with mock.patch.object(Driver, "submit", submit_and_interrupt):
            self.assertRaises(KeyboardInterrupt, client.send, "interrupted", PATIENCE)

        async def cancel() -> None:
            sending = asyncio.create_task(client._inner.send("cancelled", PATIENCE))
            await asyncio.sleep(0)
            sending.cancel()
            await asyncio.wait([sending])

        client._background.run(cancel)
        network.is_open.set()
        client.send("last", PATIENCE)
        self.assertEqual(server.payloads("c"), ["last"])

    @mock.patch("mles._socket.PING_SECONDS", 0.4)
    def test_a_dead_connection_is_replaced(self) -> None:
        server = Server(self)
        network = Network(self, server)
        client = self.connect(server, network, live=True)
        network.mute(to_server=False, to_client=True)
        server.post("c", "missed")
        self.assertEqual([(m.data, m.age) for m in take(client, 1)], [("missed", mles.MISSED)])

    @mock.patch("mles._socket.PING_SECONDS", 0.6)
    def test_a_quiet_connection_stays(self) -> None:
        client = self.connect(Server(self))
        with self.assertNoLogs("mles", logging.INFO):
            self.assertRaises(TimeoutError, client.receive, timeout=2)

    def miss_ten_messages(self, server: Server) -> mles.Client:
        network = Network(self, server)
        client = self.connect(server, network, live=True)
        network.is_open.clear()
        network.cut()
        for number in range(10):
            server.post("c", str(number))
        network.is_open.set()
        return client

    def test_evicted_messages_are_a_gap(self) -> None:
        messages = take(self.miss_ten_messages(Server(self, "--limit", "2")), 2)
        self.assertEqual([(m.data, m.after_gap) for m in messages], [("8", True), ("9", False)])

    def test_the_archive_fills_the_gap(self) -> None:
        server = Server(self, "--limit", "2", "--keep", "1d")
        messages = take(self.miss_ten_messages(server), 10)
        expected = [(str(number), mles.MISSED, False) for number in range(10)]
        self.assertEqual([(m.data, m.age, m.after_gap) for m in messages], expected)
        self.assertEqual(self.connect(server, since=messages[3].time).receive(PATIENCE).data, "3")
        self.assertEqual(self.connect(server, last=5).receive(PATIENCE).data, "5")

    @mock.patch("mles._driver.INBOX_MESSAGES", 20)
    def test_a_full_inbox_blocks_no_send_and_loses_no_message(self) -> None:
        server, texts = Server(self), [str(number) for number in range(100)]
        client, writer = self.connect(server, name="a"), self.connect(server, name="b")
        for text in texts:
            writer.send(text, PATIENCE)
        self.assertIsNotNone(client.send("own", PATIENCE))
        self.assertEqual(len(client._inner._driver.inbox), 20)
        writer.send("last", PATIENCE)
        self.assertEqual([(m.data, m.after_gap) for m in take(client, 101)], [(it, False) for it in [*texts, "last"]])


class Private(WithServer):
    def test_the_command_line_client_and_the_package_read_each_other(self) -> None:
        server = Server(self)

        def run(command: str, *arguments: str) -> str:
            words = [PROGRAM, command, server.url, "--ca", str(server.certificate), "--name", "rust", *arguments]
            env = clean_environment() | {"MLES_SECRET": SECRET}
            return subprocess.check_output(words, env=env, text=True, timeout=PATIENCE)

        with mles.connect(f"{server.url}/#secret={SECRET}", name="python", ssl=server.tls) as client:
            sent_id = client.send("from Python", PATIENCE)
            self.assertEqual(run("sub", "--history"), "from Python\n")
            channel = "pZhxyBw61LxBTgUD508ZWw"  # From the example in spec/private.md.
            self.assertEqual([m["kind"] for m in server.messages(channel)], ["binary"])
            server.post(channel, "forged")
            run("pub", "from Rust")
            message = client.receive(PATIENCE)
            self.assertEqual((message.sender, message.data, message.age), ("rust", "from Rust", mles.LIVE))
            self.assertEqual(client.unreadable, 1)
            twin = self.connect(server, channel=None, secret=SECRET, name="python")
            self.assertEqual((twin.name, twin.receive(PATIENCE).id), ("python", sent_id))


class Feeds(unittest.TestCase):
    def setUp(self) -> None:
        rules = f"all - read+write *\ndashboard {KEY} read+list house.*"
        self.server = Server(self, "--history-file", "history.db", rules=rules)

    def test_latest_values_new_channels_and_resuming(self) -> None:
        server, network = self.server, Network(self, self.server)
        for channel, text in ("house.a", "old"), ("house.a", "1"), ("garden", "hidden"), ("house.b", "2"):
            server.post(channel, text)
        with mles.feed(network.url, ["house.*"], last=1, key=KEY, ssl=server.tls) as feed:
            server.post("house.new", "3")
            messages = take(feed, 3)
            network.is_open.clear()
            server.kill()
            server.start()
            server.post("house.a", "4")
            server.post("house.a", "5")
            network.is_open.set()
            messages += take(feed, 2)
        self.assertEqual(
            [(m.channel, m.data, m.age, m.after_gap) for m in messages],
            [
                ("house.a", "1", mles.HISTORY, False),
                ("house.b", "2", mles.HISTORY, False),
                ("house.new", "3", mles.LIVE, False),
                ("house.a", "4", mles.MISSED, True),  # Z3.6: a crash may have lost messages.
                ("house.a", "5", mles.MISSED, False),
            ],
        )

    def test_a_live_feed_that_starts_empty_misses_nothing(self) -> None:
        server, network = self.server, Network(self, self.server)
        with mles.feed(network.url, "a,b", live=True, ssl=server.tls) as feed:
            network.is_open.clear()
            network.cut()
            server.post("a", "1")
            server.post("b", "2")
            network.is_open.set()
            self.assertEqual([(m.data, m.age) for m in take(feed, 2)], [("1", mles.MISSED), ("2", mles.MISSED)])

    def test_a_prefix_needs_the_permission_list(self) -> None:
        self.assertRaises(mles.Refused, mles.feed, self.server.url, ["house.*"], ssl=self.server.tls)
