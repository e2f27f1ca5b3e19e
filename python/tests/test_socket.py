"""The client on a simulated connection."""

import asyncio
import unittest
from unittest import mock

from mles._driver import Driver
from mles._options import channel_options
from mles._socket import Socket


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
