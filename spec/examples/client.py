#!/usr/bin/env python3
"""An Mles client. It sends each line of its standard input, and prints each message."""

import asyncio
import json
import random
import secrets
import ssl
import sys
import threading
import time
from collections import Counter, deque
from collections.abc import Awaitable, Callable
from os import environ

from siphash import siphash
from websockets import ConnectionClosed, InvalidHandshake, Subprotocol
from websockets.asyncio.client import ClientConnection, connect

URL, UID, CHANNEL = environ["MLES_URL"], environ["MLES_UID"], environ["MLES_CHANNEL"]
FINAL_CODES = {1002, 1007, 1009, 4000, 4001, 4002, 4011}
lines: asyncio.Queue[str] = asyncio.Queue()  # waiting to be sent
known: deque[str | bytes] = deque(maxlen=200)  # the last messages that were printed or sent


def to_json(value: object) -> str:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))


def header(**fields: object) -> str:
    if key := environ.get("MLES_KEY"):
        fields["auth"] = f"{siphash((UID + CHANNEL + key).encode()):016x}"
    return to_json({"uid": UID, "channel": CHANNEL, **fields})


def is_announcement(frame: str | bytes) -> bool:
    end = f'","channel":{to_json(CHANNEL)}}}'
    return isinstance(frame, str) and frame.startswith('{"uid":"') and frame.endswith(end)


def show(message: str | bytes, repeated: Counter[str | bytes]) -> None:
    """Prints a message, unless it is one of those that the replay is expected to repeat."""
    if repeated[message] > 0:
        repeated[message] -= 1
    else:
        known.append(message)
        print(message, flush=True)


async def send_lines(server: ClientConnection) -> None:
    while True:
        known.append(line := await lines.get())
        await server.send(line)


async def session(server: ClientConnection) -> None:
    mark, repeated = secrets.token_hex(16), Counter(known)
    has_live = server.response and server.response.headers.get("Mles-Live") == "1"
    await server.send(header(live=mark) if has_live else header())
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(send_lines(server))
        while True:
            frame = await server.recv()  # The library answers pings and close frames.
            if frame == mark:
                repeated.clear()
            elif not is_announcement(frame):
                show(frame, repeated)


def read_lines(loop: asyncio.AbstractEventLoop) -> None:
    with open(0, encoding="utf-8", errors="replace", closefd=False) as stdin:
        for line in stdin:
            loop.call_soon_threadsafe(lines.put_nowait, line.removesuffix("\n"))


async def stay_connected(session: Callable[[ClientConnection], Awaitable[None]]) -> str:
    """Runs one session after another. Returns an error if the server refuses the client."""
    threading.Thread(target=read_lines, args=[asyncio.get_running_loop()], daemon=True).start()
    tls = ssl.create_default_context(cafile=environ.get("MLES_CA"))
    offer, delay = [Subprotocol("mles-websocket")], 0.5
    while True:
        began, server = time.monotonic(), None
        try:
            async with connect(URL, ssl=tls, subprotocols=offer, max_size=2**24 + 2**13) as server:
                await session(server)
        except* (ConnectionClosed, InvalidHandshake, OSError) as errors:
            print(f"disconnected: {str(errors.exceptions[0])!r}", file=sys.stderr)
        if server and server.close_code in FINAL_CODES:
            return f"error: the server has closed the session with {server.close_code}"
        delay = 0.5 if server and time.monotonic() - began > 30 else delay
        await asyncio.sleep(delay * random.uniform(0.5, 1))
        delay = min(2 * delay, 30)


if __name__ == "__main__":
    sys.exit(asyncio.run(stay_connected(session)))
