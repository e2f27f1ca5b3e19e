"""The client on a simulated connection."""

import asyncio
import unittest
from typing import cast
from unittest import mock

from mles._driver import Driver
from mles._errors import Unconfirmed, Violation
from mles._options import channel_options
from mles._outbox import Outgoing, Result
from mles._socket import Socket
from websockets.client import ClientProtocol
from websockets.exceptions import ConnectionClosed
from websockets.frames import Frame, Opcode
from websockets.protocol import State
from websockets.uri import parse_uri


def text(data: str) -> Frame:
    return Frame(Opcode.TEXT, data.encode())


class Keepalive(unittest.IsolatedAsyncioTestCase):
    async def test_the_server_hears_from_a_client_during_a_long_download(self) -> None:
        now = 0.0
        pings: list[float] = []
        socket = mock.Mock(ping=mock.AsyncMock(side_effect=lambda: pings.append(now)))
        socket.transport.get_write_buffer_size.return_value = 0

        async def sleep(seconds: float) -> None:
            nonlocal now
            now += seconds
            socket.last_heard = min(now, 300)

        with mock.patch("asyncio.sleep", sleep):
            await Socket.wait_until_dead(socket)
        self.assertLess(pings[0], 60)
        self.assertTrue(60 <= pings[1] - pings[0] < 96)
        self.assertEqual(now, 340)


class Query(unittest.IsolatedAsyncioTestCase):
    async def test_a_cancellation_that_coincides_with_the_reply_is_not_lost(self) -> None:
        async def recv() -> str:
            asking.cancel()
            return '{"rules":[]}'

        driver = Driver(channel_options("wss://127.0.0.1", channel="c", key="k"), None, retry=False)
        asking = asyncio.create_task(driver._ask(mock.AsyncMock(recv=recv), "query"))
        await asyncio.wait([asking])
        self.assertTrue(asking.cancelled())


class Shortcut(unittest.IsolatedAsyncioTestCase):
    """Frames that arrive while `Socket.receive` waits."""

    async def asyncSetUp(self) -> None:
        self.socket = Socket(ClientProtocol(parse_uri("wss://127.0.0.1"), state=State.OPEN))
        self.socket.connection_made(mock.Mock())
        self.socket.response = mock.Mock()
        self.handled: list[str | bytes] = []

    def shortcut(self, message: str | bytes) -> bool:
        if message == "declined":
            return False
        self.handled.append(message)
        if message == "malformed":
            raise Violation(message)
        return True

    async def receive_during(self, *frames: Frame) -> str | bytes:
        data = b"".join(frame.serialize(mask=False) for frame in frames)
        asyncio.get_running_loop().call_soon(self.socket.data_received, data)
        return await self.socket.receive(self.shortcut)

    async def test_no_message_overtakes_a_declined_message(self) -> None:
        received = await self.receive_during(text("é"), Frame(Opcode.BINARY, b"\xff"), text("declined"), text("later"))
        self.assertEqual([*self.handled, received], ["é", b"\xff", "declined"])
        self.assertEqual(await self.socket.receive(self.shortcut), "later")

        await self.receive_during(Frame(Opcode.PING, b""), text("direct again"), text("declined"))
        self.assertEqual(self.handled[2:], ["direct again"])

    async def test_no_message_overtakes_a_fragmented_message(self) -> None:
        fragments = Frame(Opcode.TEXT, b"a", fin=False), Frame(Opcode.CONT, b"b")
        self.assertEqual(await self.receive_during(*fragments, text("later")), "ab")
        self.assertEqual(self.handled, [])

    async def test_an_error_reaches_the_reader_and_ends_the_handling(self) -> None:
        with self.assertRaises(Violation):
            await self.receive_during(text("malformed"), text("later"))
        self.assertEqual(self.handled, ["malformed"])

    async def test_an_invalid_text_fails_the_connection(self) -> None:
        cast(mock.Mock, self.socket.transport).write.side_effect = lambda _: self.socket.connection_lost(None)
        with self.assertRaisesRegex(ConnectionClosed, "1007"):
            await self.receive_during(Frame(Opcode.TEXT, b"\xff"), text("later"))
        self.assertEqual(self.handled, [])


class Writing(unittest.IsolatedAsyncioTestCase):
    """The writer waits on an open connection, whose server confirms nothing."""

    async def open(self, has_entries: bool = True) -> None:
        self.driver = Driver(channel_options("wss://127.0.0.1", channel="c"), mock.Mock(), retry=False)
        self.socket = mock.Mock(state=State.OPEN, upload=mock.AsyncMock())
        self.results: list[Result] = []
        self.driver.protocol.opened(has_entries=has_entries, has_live=False)
        if has_entries:
            self.driver.protocol.received(self.driver.protocol.outbox.token)
            self.driver.protocol.received('{"accepted":0}\n')

        self.writer = asyncio.create_task(self.driver._write(self.socket))
        self.addCleanup(self.writer.cancel)
        await asyncio.sleep(0)

    def submit(self, data: str) -> Outgoing:
        return self.driver.submit(data, None, self.results.append)

    async def test_the_first_message_leaves_at_once_and_the_others_together(self) -> None:
        await self.open()
        self.assertEqual([self.submit(data).is_written for data in "abcd"], [True, False, False, False])
        await asyncio.sleep(0)
        self.assertEqual([call.args[0] for call in self.socket.method_calls], [["a"], ["b", "c"], "d"])

    async def test_a_large_message_is_left_to_the_writer(self) -> None:
        await self.open()
        self.assertFalse(self.submit("a" * 100_000).is_written)

    async def test_without_receipts_only_the_writer_can_limit_the_buffer(self) -> None:
        await self.open(has_entries=False)
        self.assertFalse(self.submit("a").is_written)

    async def test_nothing_is_written_to_a_closing_connection(self) -> None:
        await self.open()
        self.socket.state = State.CLOSING
        self.assertFalse(self.submit("a").is_written)

    async def test_nothing_is_written_after_the_writer_has_ended(self) -> None:
        await self.open()
        self.writer.cancel()
        await asyncio.wait([self.writer])
        self.assertFalse(self.submit("a").is_written)

    async def test_an_unexpected_error_stops_the_client(self) -> None:
        await self.open()
        self.socket.write_together.side_effect = ValueError
        self.submit("a")
        self.assertEqual([type(result) for result in self.results], [Unconfirmed])
        self.assertRaisesRegex(ConnectionError, "unexpected ValueError", self.submit, "b")
