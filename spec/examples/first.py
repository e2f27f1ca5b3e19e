#!/usr/bin/env python3
"""A first Mles server: it forwards messages, and replays them to new members. README.md describes the next steps."""

import argparse
import asyncio
import json
import ssl
from collections import deque

from websockets import ConnectionClosed, State, Subprotocol
from websockets.asyncio.server import ServerConnection, broadcast, serve


class Channel:
    def __init__(self) -> None:
        self.members: dict[str, ServerConnection] = {}
        self.history: deque[str | bytes] = deque(maxlen=200)

    def accept(self, sender: ServerConnection, frame: str | bytes) -> None:
        self.history.append(frame)  # M1.4
        # broadcast() never waits for a member: all receive everything, in one order (M1.1, M1.3).
        broadcast([member for member in self.members.values() if member is not sender], frame)


MLES = Subprotocol("mles-websocket")
channels: dict[str, Channel] = {}


async def session(client: ServerConnection) -> None:
    try:
        header = json.loads(await client.recv())  # the first frame (H1.1)
    except ConnectionClosed:
        return
    uid, name = header["uid"], header["channel"]
    channel = channels.setdefault(name, Channel())
    if uid in channel.members and channel.members[uid].state is State.OPEN:
        return await client.close(4002, "Another session has this uid here: choose another one.")  # J1.1
    for frame in channel.history:
        broadcast([client], frame)  # J2.1
    channel.members[uid] = client
    channel.accept(client, json.dumps({"uid": uid, "channel": name}, ensure_ascii=False, separators=(",", ":")))  # J3
    try:
        async for frame in client:
            channel.accept(client, frame)
    except ConnectionClosed:
        pass  # The client has left without a close frame.
    finally:
        if channel.members[uid] is client:
            del channel.members[uid]


async def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--port", type=int, default=8077)
    parser.add_argument("--cert", required=True, help="a certificate (PEM)")
    parser.add_argument("--key", required=True, help="its key (PEM)")
    options = parser.parse_args()
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(options.cert, options.key)
    async with serve(session, "localhost", options.port, ssl=tls, subprotocols=[MLES], compression=None) as server:
        print(f"listening on wss://localhost:{next(iter(server.sockets)).getsockname()[1]}", flush=True)
        await server.serve_forever()


asyncio.run(main())
