"""The keepalive, on a simulated connection."""

import unittest
from unittest import mock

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
