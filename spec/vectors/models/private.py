"""Secrets, links, sealed names and messages, and what a reader makes of their order: ../../private.md."""

import base64
import hmac
import re
from typing import Any
from urllib.parse import unquote

from . import gcm

Json = dict[str, Any]
ONE_RECORD = bytes.fromhex("4000000000")


class Refused(Exception):
    """Its argument is the clause that refuses."""


def to_base64(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def from_base64(text: str) -> bytes | None:
    if not re.fullmatch("[A-Za-z0-9_-]*", text) or len(text) % 4 == 1:
        return None
    data = base64.urlsafe_b64decode(text + "==")
    return data if to_base64(data) == text else None


def utf8(data: bytes, clause: str) -> str:
    try:
        return data.decode()
    except UnicodeDecodeError:
        raise Refused(clause) from None


def hkdf(material: bytes, salt: bytes, info: bytes, length: int) -> bytes:
    return hmac.digest(hmac.digest(salt, material, "sha256"), info + b"\1", "sha256")[:length]


def key_of(secret: str, what: str) -> bytes:
    """D1.1"""
    data = from_base64(secret)
    if data is None or len(secret) != 43:
        raise Refused("D2.1")
    return hkdf(data, b"", f"mles 1 {what}".encode(), 32)


def channel_of(secret: str) -> str:
    return to_base64(key_of(secret, "channel")[:16])


def salt_of(key: bytes, content: bytes) -> bytes:
    return hmac.digest(key[16:], content, "sha256")[:16]


def key_and_nonce(key: bytes, salt: bytes) -> tuple[bytes, bytes]:
    return (
        hkdf(key[:16], salt, b"Content-Encoding: aes128gcm\0", 16),
        hkdf(key[:16], salt, b"Content-Encoding: nonce\0", 12),
    )


def padded_length(content: int, least: int) -> int:
    """D1.3"""
    n = max(content + 38, least)
    e = n.bit_length() - 1
    return n + -n % (1 << e - e.bit_length())


def seal(key: bytes, content: bytes, least: int) -> bytes:
    """D1.2"""
    salt, zeros = salt_of(key, content), padded_length(len(content), least) - len(content) - 38
    return salt + ONE_RECORD + gcm.encrypt(*key_and_nonce(key, salt), content + b"\2" + bytes(zeros))


def unseal(key: bytes, sealed: bytes) -> bytes:
    """D1.4"""
    if len(sealed) < 38 or sealed[16:21] != ONE_RECORD:
        raise Refused("D1.4")
    plain = (gcm.decrypt(*key_and_nonce(key, sealed[:16]), sealed[21:]) or b"").rstrip(b"\0")
    if not plain.endswith(b"\2") or salt_of(key, plain[:-1]) != sealed[:16]:
        raise Refused("D1.4")
    return plain[:-1]


def inside_of(message: Json) -> bytes:
    """D1.5"""
    name: bytes = message["name"].encode()
    kind, payload = (0, message["text"].encode()) if "text" in message else (1, bytes.fromhex(message["hex"]))
    numbers = int.to_bytes(message["number"], 4) + int.to_bytes(message["clock"], 8)
    return b"".join([bytes([kind]), bytes.fromhex(message["session"]), numbers, bytes([len(name)]), name, payload])


def message_of(secret: str, frame: bytes) -> Json:
    """D1.5"""
    inside = unseal(key_of(secret, "message"), frame)
    clock = int.from_bytes(inside[13:21])
    if len(inside) < 22 or inside[0] > 1 or clock >= 2**43 or not 1 <= inside[21] <= len(inside) - 22:
        raise Refused("D1.5")
    name, payload = inside[22 : 22 + inside[21]], inside[22 + inside[21] :]
    fields = {"session": inside[1:9].hex(), "number": int.from_bytes(inside[9:13]), "clock": clock}
    rest = {"hex": payload.hex()} if inside[0] else {"text": utf8(payload, "D1.5")}
    return {**fields, "name": utf8(name, "D1.5"), **rest}


def name_of(secret: str, uid: str) -> str | None:
    """D1.6"""
    for candidate in (uid, re.sub(r"-[0-9]+\Z", "", uid)):
        try:
            name = unseal(key_of(secret, "name"), from_base64(candidate) or b"")
            if 1 <= len(name) <= 255:
                return utf8(name, "D1.6")
        except Refused:
            pass
    return None


def read_link(link: str) -> Json:
    address, _, fragment = link.partition("#")
    after_hash = address.replace("%25", "%").partition("%23")[2].lower()
    if "secret=" in after_hash or "secret%3d" in after_hash:
        raise Refused("D2.3")
    members = [(name, unquote(value)) for name, _, value in (part.partition("=") for part in fragment.split("&"))]
    secret = next((value for name, value in members if name == "secret"), None)
    if secret is None:
        return {"is": "plain"}
    first = {name: value for name, value in reversed(members) if value or name == "read"}
    if not secret or "channel" in first:
        raise Refused("D2.2")
    others = {name: first.get(name) for name in ("title", "key", "name")}
    return {"is": "private", "secret": secret, "channel": channel_of(secret), **others, "read": "read" in first}


def read_all(secret: str, steps: list[Json]) -> list[Json]:
    """D4.3 to D4.5. No case comes near the bounds of what a reader remembers."""
    ids: set[bytes] = set()
    sessions: dict[str, tuple[int, int]] = {}
    results: list[Json] = []
    for step in steps:
        frame = bytes.fromhex(step.get("sealed") or step["frame"])
        try:
            message = message_of(secret, frame)
        except Refused:
            results.append({"is": "unreadable"})
            continue
        if "sealed" in step or frame[:16] in ids:
            results.append({"is": "sent" if "sealed" in step else "dropped"})
        else:
            number, clock = message["number"], message["clock"]
            highest, latest = sessions.get(message["session"], (number - 1, clock))
            late = number <= highest and clock <= latest
            if not late:
                sessions[message["session"]] = number, max(clock, latest)
            live = not late and abs(clock - step["now"]) <= 5 * 60 * 1000
            results.append({"is": "delivered", "missing": max(number - highest - 1, 0), "late": late, "live": live})
        ids.add(frame[:16])
    return results


def expect_private(case: Json) -> Json:
    try:
        match case["input"]:
            case {"link": link}:
                return read_link(link)
            case {"content": content, "least": least}:
                return {"length": padded_length(content, least)}
            case {"secret": secret, "name": name}:
                return {"uid": to_base64(seal(key_of(secret, "name"), name.encode(), 64))}
            case {"secret": secret, "uid": uid}:
                if (name := name_of(secret, uid)) is None:
                    raise Refused("D1.6")
                return {"name": name}
            case {"secret": secret, "message": message}:
                frame = seal(key_of(secret, "message"), inside_of(message), 128)
                assert message_of(secret, frame) == message
                return {"frame": frame.hex(), "id": frame[:16].hex()}
            case {"secret": secret, "frame": frame}:
                return {"message": message_of(secret, bytes.fromhex(frame))}
            case {"secret": secret, "steps": steps}:
                return {"steps": read_all(secret, steps)}
        secret = case["input"]["secret"]
        keys = {f"{what}_key": key_of(secret, what).hex() for what in ("message", "name")}
        return {"channel": channel_of(secret), **keys}
    except Refused as refusal:
        return {"is": "refused", "refused": refusal.args[0]}
