#!/usr/bin/env python3
"""client.py with entries: it resumes after a reconnect, and resends what the server lacks."""

import asyncio
import json
import secrets
import sys
from collections import Counter, deque
from typing import Any

import client
from client import CHANNEL, header, known, lines, show, to_json
from websockets.asyncio.client import ClientConnection

HEADER_LIMIT = 4096


def split(frame: str | bytes) -> tuple[dict[str, Any], str | bytes]:
    """Returns the envelope and the payload."""
    line, payload = frame.split("\n", 1) if isinstance(frame, str) else frame.split(b"\n", 1)
    return json.loads(line), payload


class Entries:
    """What the client remembers across connections."""

    def __init__(self, compares_payloads: bool) -> None:
        self.token = secrets.token_hex(16)
        self.sent = 0  # how many own messages the server has confirmed
        self.unconfirmed: deque[str] = deque()  # the messages sent + 1, sent + 2, ...
        self.highest: dict[str, int] = {}  # for each server; the one heard last comes last
        self.recent: deque[str] = deque(maxlen=1000)  # the `sent` of recent entries
        self.has_joined = False
        self.compares_payloads = compares_payloads  # after a server without entries

    def header(self, mark: str) -> str:
        fields = {"live": mark, "entries": self.token, "sent": self.sent}
        if not self.has_joined:
            return header(**fields)
        ids = [f"{server}.{number}" for server, number in reversed(self.highest.items())]
        while ids and len(header(**fields, since=" ".join(ids)).encode()) > HEADER_LIMIT:
            ids.pop()
        return header(**fields, since=" ".join(ids))

    def confirm(self, accepted: int) -> None:
        while self.sent < accepted and self.unconfirmed:
            self.unconfirmed.popleft()
            self.sent += 1

    def record(self, envelope: dict[str, Any]) -> bool:
        """Records an entry or a receipt, and returns whether it is new."""
        server, number = envelope["at"].split(".")
        if int(number) <= self.highest.get(server, 0):
            return False
        self.highest.pop(server, None)
        self.highest[server] = int(number)
        if "sent" in envelope:
            if envelope["sent"] in self.recent:
                return False
            self.recent.append(envelope["sent"])
        return True

    async def send_lines(self, server: ClientConnection, lost: list[str]) -> None:
        for line in lost:
            await server.send(line)
        while True:
            known.append(line := await lines.get())
            self.unconfirmed.append(line)
            await server.send(line)

    async def session(self, server: ClientConnection, mark: str) -> None:
        repeated = Counter(known if self.compares_payloads else ())
        await server.send(self.header(mark))
        await server.recv()  # the token
        answer, _ = split(await server.recv())
        self.has_joined = True
        self.confirm(answer["accepted"])
        if answer.get("gap"):
            print("some messages may be missing", file=sys.stderr)
        async with asyncio.TaskGroup() as tasks:
            # The list is a copy, so that no receipt can make the client skip a message.
            tasks.create_task(self.send_lines(server, list(self.unconfirmed)))
            while True:
                if (frame := await server.recv()) == mark:
                    repeated.clear()
                    self.compares_payloads = False
                    continue
                envelope, payload = split(frame)
                is_new = "at" in envelope and self.record(envelope)
                if "accepted" in envelope:
                    self.confirm(envelope["accepted"])
                elif is_new and payload != to_json({"uid": envelope["uid"], "channel": CHANNEL}):
                    show(payload, repeated)


entries = Entries(compares_payloads=False)


async def session(server: ClientConnection) -> None:
    global entries
    mark = secrets.token_hex(16)
    has_entries = server.response and server.response.headers.get("Mles-Entries") == "1"
    if has_entries and len(entries.header(mark).encode()) <= HEADER_LIMIT:
        await entries.session(server, mark)
    else:
        if entries.unconfirmed:
            print(f"messages that may be lost: {len(entries.unconfirmed)}", file=sys.stderr)
        entries = Entries(compares_payloads=True)
        await client.session(server)


if __name__ == "__main__":
    sys.exit(asyncio.run(client.stay_connected(session)))
