#!/usr/bin/env python3
"""A client for a private channel (../private.md). Usage: MLES_SECRET=… [MLES_KEY=…] private.py URL NAME"""

import asyncio
import base64
import contextlib
import hmac
import json
import os
import re
import sys
import threading
import time
from typing import NamedTuple

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from server import siphash
from websockets import ConnectionClosed, Subprotocol, WebSocketException
from websockets.asyncio.client import ClientConnection, connect

ONE_RECORD = bytes.fromhex("4000000000")


class Message(NamedTuple):
    session: bytes
    number: int
    clock: int
    name: str
    payload: str | bytes


def encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def hkdf(material: bytes, salt: bytes, info: bytes) -> bytes:
    return hmac.digest(hmac.digest(salt, material, "sha256"), info + b"\1", "sha256")


def cipher(key: bytes, salt: bytes) -> tuple[AESGCM, bytes]:
    aes, nonce = (hkdf(key[:16], salt, b"Content-Encoding: %s\0" % what) for what in (b"aes128gcm", b"nonce"))
    return AESGCM(aes[:16]), nonce[:12]


def seal(key: bytes, content: bytes, least: int) -> bytes:  # D1.2, D1.3
    salt, n = hmac.digest(key[16:], content, "sha256")[:16], max(len(content) + 38, least)
    e, (aes, nonce) = n.bit_length() - 1, cipher(key, salt)
    n += -n % 2 ** (e - e.bit_length())
    return salt + ONE_RECORD + aes.encrypt(nonce, (content + b"\2").ljust(n - 37, b"\0"), None)


def unseal(key: bytes, frame: bytes) -> bytes:  # D1.4
    aes, nonce = cipher(key, frame[:16])
    with contextlib.suppress(InvalidTag):
        plain = aes.decrypt(nonce, frame[21:], None).rstrip(b"\0")
        salt = hmac.digest(key[16:], plain[:-1], "sha256")[:16]
        if plain.endswith(b"\2") and hmac.compare_digest(salt + ONE_RECORD, frame[:21]):
            return plain[:-1]
    raise ValueError("it does not open")


class Channel:
    def __init__(self, secret: str) -> None:
        if not re.fullmatch("[A-Za-z0-9_-]{42}[AEIMQUYcgkosw048]", secret):  # D2.1
            raise ValueError("MLES_SECRET must be the 43 characters behind secret= in the link")
        data = base64.urlsafe_b64decode(secret + "=")
        channel, self.names, self.key = (hkdf(data, b"", b"mles 1 " + w) for w in (b"channel", b"name", b"message"))
        self.name, self.unreadable = encode(channel[:16]), 0  # D1.1
        self.ids: dict[bytes, None] = {}
        self.sessions: dict[bytes, tuple[int, int]] = {}

    def uid(self, name: str) -> str:  # D1.6
        return encode(seal(self.names, name.encode(), 64))

    def is_new(self, frame: bytes) -> bool:  # D4.3
        new, self.ids[frame[:16]] = frame[:16] not in self.ids, None
        if len(self.ids) > 10_000:
            del self.ids[next(iter(self.ids))]
        return new

    def write(self, m: Message) -> bytes:  # D1.5
        kind, payload = (b"\0", m.payload.encode()) if isinstance(m.payload, str) else (b"\1", m.payload)
        head = kind + m.session + m.number.to_bytes(4) + m.clock.to_bytes(8) + bytes([len(m.name.encode())])
        self.is_new(frame := seal(self.key, head + m.name.encode() + payload, 128))
        return frame

    def read(self, frame: bytes) -> Message:  # D1.5
        inside = unseal(self.key, frame)
        number, clock = int.from_bytes(inside[9:13]), int.from_bytes(inside[13:21])
        if len(inside) < 22 or inside[0] > 1 or clock >= 2**43 or not 1 <= inside[21] <= len(inside) - 22:
            raise ValueError("its inside is wrong")
        name, payload = inside[22 : 22 + inside[21]], inside[22 + inside[21] :]
        return Message(inside[1:9], number, clock, name.decode(), payload if inside[0] else payload.decode())

    def place(self, m: Message) -> tuple[int, bool]:
        """How many are missing before a message, and whether it is late (D4.4)."""
        highest, latest = self.sessions.pop(m.session, (m.number - 1, m.clock))
        late = m.number <= highest and m.clock <= latest
        self.sessions[m.session] = highest if late else m.number, max(latest, m.clock)
        if len(self.sessions) > 1000:
            del self.sessions[next(iter(self.sessions))]
        return max(m.number - highest - 1, 0), late


def one_line(text: str | bytes) -> str:
    return text.hex() if isinstance(text, bytes) else re.sub("[\0-\x1f\x7f-\x9f]", lambda c: repr(c[0])[1:-1], text)


def show(channel: Channel, frame: str | bytes) -> None:
    if isinstance(frame, str):  # Announcements are not shown here, and other texts never (D4.1).
        channel.unreadable += not re.fullmatch(rf'\{{"uid":".+","channel":"{channel.name}"\}}', frame)
        return
    try:
        message = channel.read(frame)
    except ValueError:
        channel.unreadable += 1
        return
    if channel.is_new(frame):  # Only after it has opened: anybody can copy an id.
        if missing := channel.place(message)[0]:
            print(f"missing from {one_line(message.name)}: {missing}", file=sys.stderr)
        print(one_line(message.name), one_line(message.payload), sep="\t", flush=True)


def speak(loop: asyncio.AbstractEventLoop, server: ClientConnection, channel: Channel, name: str) -> None:
    """Runs in a thread, as asyncio can't wait for every kind of standard input."""

    async def say(number: int, line: str) -> None:
        await server.send(channel.write(Message(session, number, time.time_ns() // 10**6, name, f"{name}: {line}")))

    session = os.urandom(8)  # D3.1
    with contextlib.suppress(ConnectionClosed), open(0, encoding="utf-8", errors="replace", closefd=False) as lines:
        for number, line in enumerate(lines):
            asyncio.run_coroutine_threadsafe(say(number, line.removesuffix("\n")), loop).result()
        asyncio.run_coroutine_threadsafe(server.close(), loop)


async def talk(url: str, channel: Channel, name: str, uid: str) -> int | None:
    """One connection, and its close code if that is not the answer to our own."""
    mark = os.urandom(16).hex()
    header = {"uid": uid, "channel": channel.name, "live": mark}
    if key := os.environ.get("MLES_KEY"):
        header["auth"] = f"{siphash((uid + channel.name + key).encode()):016x}"  # A1.1
    async with connect(url, subprotocols=[Subprotocol("mles-websocket")], compression=None, max_size=2**24) as server:
        start = threading.Thread(target=speak, args=(asyncio.get_running_loop(), server, channel, name), daemon=True)
        if not (server.response and "Mles-Live" in server.response.headers):
            mark = ""  # This server does not say where its history ends.
        await server.send(json.dumps(header))
        with contextlib.suppress(ConnectionClosed):
            while mark and (frame := await server.recv()) != mark:
                show(channel, frame)
            print("connected", file=sys.stderr)
            start.start()
            async for frame in server:
                show(channel, frame)
    return None if server.close_code == 1000 and not server.protocol.close_rcvd_then_sent else server.close_code


def main() -> str | None:
    if len(sys.argv) != 3 or not 1 <= len(sys.argv[2].encode()) <= 255:
        return f"{__doc__}\nNAME has 1 to 255 bytes."
    url, name = sys.argv[1:]
    if re.search("(?i)secret(=|%(25)?3D)", url):  # D2.3, D2.4
        return "The secret belongs in MLES_SECRET, not in the URL."
    try:
        channel = Channel(os.environ.get("MLES_SECRET", ""))
    except ValueError as error:
        return str(error)
    try:
        for suffix in ["", *(f"-{n}" for n in range(2, 10))]:  # D1.6
            if (code := asyncio.run(talk(url, channel, name, channel.uid(name) + suffix))) != 4002:
                break
    except (OSError, WebSocketException) as error:
        return f"no connection: {type(error).__name__}"  # Its text may be the server's, as a close reason is (D4.1).
    print(f"{channel.unreadable} frames could not be read", file=sys.stderr)
    return None if code is None else f"closed with {code}" + ": MLES_KEY is missing or wrong" * (code == 4001)


if __name__ == "__main__":
    sys.exit(main())
