"""Storage reports (V7)."""

import asyncio
import json
import logging
import ssl
import unittest
from unittest import mock

import mles
import mles.aio
from mles._storage import Reports, is_own_warning, warn_of_unstored
from servers import PATIENCE, Server
from test_protocol import SERVER, Script
from websockets.asyncio.server import ServerConnection, serve
from websockets.http11 import Request, Response
from websockets.typing import Subprotocol


def with_accepted(*texts: str) -> Script:
    script = Script()
    script.open(accepted=0, stored=True)
    script.send(*texts)
    script.written()
    script.entry(1, accepted=len(texts))
    return script


class Keeping(unittest.TestCase):
    def test_an_old_message_without_a_report_is_sent_again(self) -> None:
        for code in None, 1012:
            script = with_accepted("a", "b", "c")
            script.now = 20
            script.protocol.received('{"stored":1}\n')
            script.protocol.closed(code)
            self.assertEqual(script.open(accepted=2, stored=True)["sent"], 1)
            self.assertEqual(script.written(), ["c"])

    def test_a_stored_message_is_still_kept_for_ten_seconds(self) -> None:
        script = with_accepted("a")
        script.protocol.received('{"stored":1}\n')
        script.protocol.closed(None)
        script.open(accepted=0, stored=True)
        self.assertEqual(script.written(), ["a"])

    def test_reports_may_precede_their_receipts(self) -> None:
        script = with_accepted("a")
        script.send("b", "c", "d")
        script.written()
        for report in '{"stored":2}\n', '{"unstored":3}\n', '{"stored":4}\n':
            script.protocol.received(report)
        script.entry(2, accepted=4)
        reports = script.protocol.outbox.reports
        self.assertEqual((reports.unstored, reports.are_awaited), (1, False))

    def test_a_server_without_reports_ends_the_wait(self) -> None:
        script = with_accepted("a")
        script.protocol.closed(1012)
        script.open(accepted=1)
        self.assertEqual(script.protocol.outbox.reports.unstored, 1)

    def test_a_promised_report_is_missed_even_without_a_receipt(self) -> None:
        script = with_accepted("a")
        script.send("b", "c")
        script.written()
        script.protocol.closed(1012)
        script.open(accepted=2)
        self.assertEqual(script.protocol.outbox.reports.unstored, 2)

    def test_a_receipt_can_say_that_its_message_is_not_stored(self) -> None:
        script = Script()
        script.open(accepted=0)
        script.send("a", "b", "c")
        script.written()
        script.entry(1, accepted=2, stored=False)
        script.entry(2, accepted=3)
        reports = script.protocol.outbox.reports
        self.assertEqual((reports.unstored, reports.are_awaited), (1, False))

    @mock.patch("mles._outbox.KEPT_SIZE", 25_000)
    def test_the_memory_is_limited(self) -> None:
        script = with_accepted(*["x" * 10_000] * 3)
        script.now = 20
        script.protocol.closed(None)
        self.assertEqual((script.protocol.outbox.reports.unstored, script.open()["sent"]), (1, 1))


class Closing(unittest.IsolatedAsyncioTestCase):
    def setUp(self) -> None:
        server = Server(self)  # Only for its certificate.
        self.client_tls, self.server_tls = server.tls, ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.server_tls.load_cert_chain(server.certificate)
        self.received: list[str | bytes] = []

    async def publish(self, *endings: str | int | None, text: str = "a", seconds: float = 0) -> list[str | bytes]:
        """Each session confirms a message, and then sends a report, a close code or nothing. Returns the messages.

        The loop's clock jumps by `seconds` before each ending.
        """
        remaining, received = list(endings), self.received
        loop = asyncio.get_running_loop()
        loop.set_debug(False)  # It would log each jump as a slow callback.
        clock = loop.time
        jumping = mock.patch.object(loop, "time", lambda: clock() + seconds * (len(endings) - len(remaining)))
        jumping.start()
        self.addCleanup(jumping.stop)

        def offer_entries(_: ServerConnection, __: Request, response: Response) -> None:
            response.headers["Mles-Entries"] = "1"

        async def session(socket: ServerConnection) -> None:
            header = json.loads(await socket.recv())
            await socket.send(header["entries"])
            await socket.send(json.dumps({"accepted": header["sent"], "stored": header["stored"]}) + "\n")
            received.append(await socket.recv())
            await socket.send(json.dumps({"uid": "me", "ts": 1, "at": f"{SERVER}.1", "accepted": 1}) + "\n")
            if seconds:
                for _ in range(2):  # After these round trips, the client is closing.
                    await (await socket.ping())
            ending = remaining.pop(0)
            if seconds and isinstance(ending, str):
                await (await socket.ping())  # The client notices the jump before the report.
            if ending is not None:
                await (socket.close(ending) if isinstance(ending, int) else socket.send(ending))
            await socket.wait_closed()

        protocols = [Subprotocol("mles-websocket")]
        async with serve(
            session, "127.0.0.1", 0, subprotocols=protocols, process_response=offer_entries, ssl=self.server_tls
        ) as server:
            [listener] = server.sockets
            url = f"wss://127.0.0.1:{listener.getsockname()[1]}"
            self.assertEqual(await mles.aio.publish(url, text, channel="c", ssl=self.client_tls), f"{SERVER}.1")
        return received

    @mock.patch("mles._driver.REPORT_SECONDS", PATIENCE)
    async def test_publish_sends_again_what_a_restart_has_lost(self) -> None:
        with self.assertNoLogs("mles", logging.WARNING):
            self.assertEqual(await self.publish(1012, '{"stored":1}\n'), ["a", "a"])

    async def test_a_lost_connection_restarts_the_wait_once(self) -> None:
        with (
            self.assertLogs("mles", logging.WARNING),
            mock.patch.multiple("mles._driver", REPORT_SECONDS=20, OFFLINE_SECONDS=PATIENCE),
        ):
            # The wait restarts at 8 s, and so ends at 28 s, during the fourth session.
            with self.assertRaises(mles.NotStored):
                await self.publish(*[1012] * 6, seconds=8)
            self.assertEqual(len(self.received), 4)

    async def test_a_slow_disk_is_no_failure(self) -> None:
        with self.assertNoLogs("mles", logging.WARNING):
            await self.publish('{"stored":1}\n', seconds=12)

    async def test_a_closing_client_shortens_its_backoff(self) -> None:
        with self.assertNoLogs("mles", logging.WARNING), mock.patch("mles._backoff.Backoff.next", return_value=30):
            self.assertEqual(await self.publish(1012, '{"stored":1}\n'), ["a", "a"])

    async def test_publish_warns_and_fails(self) -> None:
        for ending, seconds in ('{"unstored":1}\n', PATIENCE), (4001, PATIENCE), (None, 0):
            with (
                mock.patch("mles._driver.REPORT_SECONDS", seconds),
                self.assertLogs("mles", logging.WARNING) as log,
                self.assertRaises(mles.NotStored),
            ):
                await self.publish(ending)
            [line] = log.output
            self.assertIn("1 message was delivered, but may not be stored", line)

    async def test_a_published_warning_causes_no_further_warning(self) -> None:
        with self.assertLogs("mles") as log:
            warn_of_unstored("example.org", 1)
        with self.assertNoLogs("mles", logging.WARNING):
            await self.publish('{"unstored":1}\n', text=log.output[0])

    def test_a_log_handler_may_publish_the_warning_in_other_words(self) -> None:
        verdicts: list[bool] = []
        handler = mock.Mock(level=0, handle=lambda _: verdicts.append(is_own_warning("see the log")))
        with mock.patch.object(logging.getLogger("mles"), "handlers", [handler]):
            warn_of_unstored("example.org", 1)
        self.assertEqual((verdicts, is_own_warning("see the log")), ([True], False))


class Leaving(unittest.TestCase):
    """The server's reports say that nothing is stored."""

    def setUp(self) -> None:
        self.server = Server(self, "--keep", "1d")
        received = Reports.received
        for patch in (
            mock.patch.object(Reports, "received", lambda it, last, _, confirmed: received(it, last, False, confirmed)),
            mock.patch("mles._driver.warn_of_unstored"),
        ):
            patch.start()
            self.addCleanup(patch.stop)

    def test_the_client_continues_and_close_raises_once(self) -> None:
        client = mles.connect(self.server.url, channel="c", ssl=self.server.tls)
        for text in "ab":
            client.send(text)
        with self.assertRaises(mles.NotStored) as raised:
            client.close()
        client.close()
        self.assertEqual((raised.exception.count, self.server.payloads("c")), (2, ["a", "b"]))

    def test_a_block_raises_unless_it_has_failed(self) -> None:
        def blocking(error: BaseException | None) -> None:
            with mles.connect(self.server.url, channel="c", ssl=self.server.tls) as client:
                client.send("a")
                if error:
                    raise error

        async def asynchronous(error: BaseException | None) -> None:
            async with mles.aio.connect(self.server.url, channel="c", ssl=self.server.tls) as client:
                await client.send("a")
                if error:
                    raise error

        for error, expected in (None, mles.NotStored), (SystemExit(0), mles.NotStored), (KeyError(), KeyError):
            self.assertRaises(expected, blocking, error)
            self.assertRaises(expected, asyncio.run, asynchronous(error))


class RealServer(unittest.TestCase):
    @mock.patch("mles._driver.REPORT_SECONDS", PATIENCE)
    def test_a_crash_directly_after_publish_loses_nothing(self) -> None:
        server = Server(self, "--keep", "1d")
        for text in "abc":
            server.post("other", "The next periodic commit is a second away.")
            with self.assertNoLogs("mles", logging.WARNING):
                mles.publish(server.url, text, channel="c", ssl=server.tls)
            server.kill()
            server.start()
        self.assertEqual(server.payloads("c"), ["a", "b", "c"])

    @mock.patch.multiple("mles._driver", REPORT_SECONDS=2 * PATIENCE, OFFLINE_SECONDS=0)
    @mock.patch("mles._storage.Reports.received", mock.Mock())
    @mock.patch("mles._driver.warn_of_unstored", mock.Mock())
    def test_the_wait_ends_early_without_a_connection(self) -> None:
        async def close(is_killed_first: bool) -> None:
            server = Server(self, "--keep", "1d")
            client = await mles.aio.connect(server.url, channel="c", ssl=server.tls)
            await client.send("a")
            if is_killed_first:
                server.kill()
                await client._driver._until(lambda: client.status.state != "joined")
            closing = asyncio.create_task(client.close())
            await asyncio.sleep(0)  # The task begins its wait.
            server.kill()
            await asyncio.wait_for(closing, PATIENCE)

        for is_killed_first in True, False:
            with self.subTest(is_killed_first=is_killed_first):
                self.assertRaises(mles.NotStored, asyncio.run, close(is_killed_first))
