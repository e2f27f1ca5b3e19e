#!/usr/bin/env python3
"""An interoperable Mles server on the ordinary API of `websockets`: first.py, after the steps of `--goal interoperable`."""

import argparse
import asyncio
import hmac
import json
import re
import ssl
from collections import deque
from pathlib import Path

from server import siphash
from websockets import ConnectionClosed, Request, Response, State, Subprotocol
from websockets.asyncio.server import ServerConnection, serve

LIMIT, MAX_MESSAGE, OUTBOX, PROBE_TIMEOUT = 200, 16 << 20, 1 << 20, 5  # section 12
TAKEN = "Another session has this uid here: choose another one."
Frame = str | bytes


class Member:
    def __init__(self, client: ServerConnection, uid: str, channel: str) -> None:
        self.client, self.uid = client, uid
        self.announcement = json.dumps({"uid": uid, "channel": channel}, ensure_ascii=False, separators=(",", ":"))
        self.outbox: asyncio.Queue[Frame | None] = asyncio.Queue()  # None: it has overflowed
        self.queued = 0
        self.lagging = self.probed = self.heard = False

    def deliver(self, frame: Frame) -> None:  # never waits: L2.2
        if not self.lagging:
            self.lagging = self.queued > 0 and self.queued + len(frame) > OUTBOX  # L3.2, L3.3
            self.queued += len(frame)
            self.outbox.put_nowait(None if self.lagging else frame)

    async def write(self, replay: list[Frame]) -> None:
        try:
            for entry in replay:
                await self.client.send(entry)
            while (frame := await self.outbox.get()) is not None:
                self.queued -= len(frame)
                await self.client.send(frame)
            await self.client.close(4008, "You read too slowly and have missed messages: connect again.")  # L2.5
        except ConnectionClosed:
            pass

    async def stays(self) -> bool:
        """Whether it keeps its name against a newcomer."""
        if self.probed:
            return True  # J1.7
        self.probed, self.heard = True, False
        try:
            async with asyncio.timeout(PROBE_TIMEOUT):
                pong = asyncio.ensure_future(await self.client.ping())  # J1.2
                while self.client.state is State.OPEN and not pong.done():
                    await asyncio.sleep(0.02)  # the library has no event for a close frame
            return self.client.state is State.OPEN  # J1.3, J1.6
        except ConnectionClosed:
            return False
        except TimeoutError:
            return self.heard  # J1.4, J1.5
        finally:
            self.probed = False


class Channel:
    def __init__(self) -> None:
        self.members: dict[str, Member] = {}
        self.accepted = 0
        # Entries are (number, uid, frame). Announcements have a limit of their own: J3.7.
        self.messages: deque[tuple[int, str, Frame]] = deque(maxlen=LIMIT)
        self.announcements: deque[tuple[int, str, Frame]] = deque(maxlen=LIMIT)

    def accept(self, sender: Member, frame: Frame) -> None:
        self.accepted += 1
        kept = self.messages
        if frame == sender.announcement:  # J3.6, J3.8
            kept = self.announcements = deque((entry for entry in self.announcements if entry[1] != sender.uid), LIMIT)
        kept.append((self.accepted, sender.uid, frame))
        for member in self.members.values():
            if member is not sender:
                member.deliver(frame)


channels: dict[str, Channel] = {}
closing: set[asyncio.Task[None]] = set()


def is_authorised(names: str, auth: str | None, key: bytes) -> bool:  # A1, A2
    if auth is None:
        return not key
    expected = f"{siphash(names.encode() + key):016x}"
    return bool(re.fullmatch("[0-9A-Fa-f]{1,16}", auth)) and hmac.compare_digest(auth.lower().zfill(16), expected)


async def session(client: ServerConnection, key: bytes) -> None:
    header = json.loads(await client.recv())
    uid, name, live = header["uid"], header["channel"], header.get("live")
    if not is_authorised(uid + name, header.get("auth"), key):
        return await client.close(4001, "The auth is missing or wrong: ask for the key.")
    channel = channels.setdefault(name, Channel())
    while (incumbent := channel.members.get(uid)) and incumbent.client.state is State.OPEN:  # J1.8
        if await incumbent.stays() or client.state is not State.OPEN:  # J1.10
            return await client.close(4002, TAKEN)
        closing.add(task := asyncio.create_task(incumbent.client.close(4005, "No answer to a ping: connect again.")))
        task.add_done_callback(closing.discard)
        if channel.members.get(uid) is incumbent:
            break
    member = channel.members[uid] = Member(client, uid, name)
    replay = [frame for _, _, frame in sorted([*channel.messages, *channel.announcements])]  # J2.1
    if isinstance(live, str) and not re.search("[\ud800-\udfff]", live):
        replay.append(live)  # J2.7
    writer = asyncio.create_task(member.write(replay))
    channel.accept(member, member.announcement)
    try:
        async for frame in client:
            member.heard = True
            channel.accept(member, frame)
            await asyncio.sleep(0)  # the writers have their turn
    except ConnectionClosed:
        pass  # X1.15
    finally:
        writer.cancel()
        if channel.members.get(uid) is member:
            del channel.members[uid]


def say_live(client: ServerConnection, request: Request, response: Response) -> None:
    response.headers["Mles-Live"] = "1"  # J2.8


async def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--port", type=int, default=8077)
    parser.add_argument("--cert", required=True, help="a certificate (PEM)")
    parser.add_argument("--key", required=True, help="its key (PEM)")
    parser.add_argument("--client-key-file", type=Path, help="a file with the key of the clients")
    options = parser.parse_args()
    key = options.client_key_file.read_bytes().rstrip(b"\r\n") if options.client_key_file else b""
    if options.client_key_file and not key:
        parser.error("the key is empty")  # A2.7
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(options.cert, options.key)
    async with serve(
        lambda client: session(client, key),
        "localhost",
        options.port,
        ssl=tls,
        subprotocols=[Subprotocol("mles-websocket")],
        compression=None,
        max_size=MAX_MESSAGE,
        process_response=say_live,
    ) as server:
        print(f"listening on wss://localhost:{next(iter(server.sockets)).getsockname()[1]}", flush=True)
        await server.serve_forever()


asyncio.run(main())
