"""End-to-end encryption for private channels (spec/private.md)."""

import base64
import hmac
import re
import secrets
import struct
from dataclasses import dataclass

from ._links import SECRET
from ._recent import Recent

_ONE_RECORD = bytes.fromhex("4000000000")
_OVERHEAD = 38
_HEAD = struct.Struct(">B8sIQB")  # The kind, session id, number, clock, and length of the name.
_FRESH_MILLISECONDS = 5 * 60 * 1000
_MAX_IDS = 10_000
_MAX_SESSIONS = 1000


@dataclass(frozen=True)
class Plaintext:
    session: bytes
    number: int
    clock: int
    """Milliseconds since 1970."""
    name: str
    payload: str | bytes


@dataclass(frozen=True)
class Opened:
    plaintext: Plaintext
    missing: int
    """How many messages of the same sender are missing before this one."""
    is_fresh: bool
    """Whether the message may count as live (D4.5)."""


def message_id(frame: bytes) -> str:
    return frame[:16].hex()


def padded_length(content: int, least: int) -> int:
    """D1.3"""
    length = max(content + _OVERHEAD, least)
    exponent = length.bit_length() - 1
    return length + -length % (1 << (exponent - exponent.bit_length()))


def _hkdf(material: bytes, salt: bytes, info: bytes) -> bytes:
    return hmac.digest(hmac.digest(salt, material, "sha256"), info + b"\1", "sha256")


def _base64(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Cipher:
    """The keys of a private channel."""

    def __init__(self, secret: str) -> None:
        if not re.fullmatch(SECRET, secret):
            raise ValueError("the secret is damaged: it must be the 43 characters after secret= in the link")
        try:
            from cryptography.exceptions import InvalidTag
            from cryptography.hazmat.primitives.ciphers.aead import AESGCM
        except ImportError:
            raise ImportError("private channels require the extra [private]: pip install cryptography") from None
        self._aes, self._invalid_tag = AESGCM, InvalidTag
        material = base64.urlsafe_b64decode(secret + "=")
        self.channel = _base64(_hkdf(material, b"", b"mles 1 channel")[:16])
        self._message_key = _hkdf(material, b"", b"mles 1 message")
        self._name_key = _hkdf(material, b"", b"mles 1 name")

    def pseudonym(self, name: str) -> str:
        """D1.6"""
        return _base64(self._seal(self._name_key, name.encode(), least=64))

    def seal(self, plaintext: Plaintext) -> bytes:
        """D1.5"""
        name, payload = plaintext.name.encode(), plaintext.payload
        head = _HEAD.pack(isinstance(payload, bytes), plaintext.session, plaintext.number, plaintext.clock, len(name))
        content = head + name + (payload if isinstance(payload, bytes) else payload.encode())
        return self._seal(self._message_key, content, least=128)

    def open(self, frame: bytes) -> Plaintext | None:
        """Returns None unless the frame passes all checks of D1.4 and D1.5."""
        content = self._unseal(self._message_key, frame)
        if content is None or len(content) < _HEAD.size:
            return None
        kind, session, number, clock, length = _HEAD.unpack_from(content)
        name, payload = content[_HEAD.size : _HEAD.size + length], content[_HEAD.size + length :]
        if kind > 1 or clock >= 2**43 or not name or len(name) < length:
            return None
        try:
            return Plaintext(session, number, clock, name.decode(), payload if kind else payload.decode())
        except UnicodeDecodeError:
            return None

    def _seal(self, key: bytes, content: bytes, least: int) -> bytes:
        salt = self._salt(key, content)
        aes_key, nonce = self._key_and_nonce(key, salt)
        padding = bytes(padded_length(len(content), least) - len(content) - _OVERHEAD)
        return salt + _ONE_RECORD + self._aes(aes_key).encrypt(nonce, content + b"\2" + padding, None)

    def _unseal(self, key: bytes, record: bytes) -> bytes | None:
        if len(record) < _OVERHEAD or record[16:21] != _ONE_RECORD:
            return None
        aes_key, nonce = self._key_and_nonce(key, record[:16])
        try:
            unpadded = self._aes(aes_key).decrypt(nonce, record[21:], None).rstrip(b"\0")
        except self._invalid_tag:
            return None
        content = unpadded[:-1]
        is_valid = unpadded.endswith(b"\2") and hmac.compare_digest(self._salt(key, content), record[:16])
        return content if is_valid else None

    @staticmethod
    def _salt(key: bytes, content: bytes) -> bytes:
        return hmac.digest(key[16:], content, "sha256")[:16]

    @staticmethod
    def _key_and_nonce(key: bytes, salt: bytes) -> tuple[bytes, bytes]:
        aes_key = _hkdf(key[:16], salt, b"Content-Encoding: aes128gcm\0")[:16]
        return aes_key, _hkdf(key[:16], salt, b"Content-Encoding: nonce\0")[:12]


class PrivateChannel:
    """Seals the messages of one run of a client, and checks the order of received messages."""

    def __init__(self, cipher: Cipher, name: str) -> None:
        self.unreadable = 0
        self._cipher, self._name = cipher, name
        self._session = secrets.token_bytes(8)
        self._number = 0
        self._ids = Recent(_MAX_IDS)
        self._sessions: dict[bytes, tuple[int, int]] = {}  # The highest number and clock. The oldest comes first.
        self._forgotten_clock = -1

    def seal(self, payload: str | bytes, clock: int) -> bytes:
        frame = self._cipher.seal(Plaintext(self._session, self._number, clock, self._name, payload))
        self._number = (self._number + 1) % 2**32
        self._ids.add(frame[:16])
        return frame

    def open(self, frame: str | bytes, clock: int) -> Opened | None:
        """Returns None for a frame that is forged or repeated."""
        plaintext = self._cipher.open(frame) if isinstance(frame, bytes) else None
        if plaintext is None:
            self.unreadable += 1
            return None
        if not self._ids.add(frame[:16]) or plaintext.session == self._session:
            return None
        highest, latest = self._sessions.pop(plaintext.session, (plaintext.number - 1, plaintext.clock))
        is_late = plaintext.number <= highest and plaintext.clock <= latest
        self._sessions[plaintext.session] = (highest if is_late else plaintext.number, max(latest, plaintext.clock))
        is_recent = abs(plaintext.clock - clock) <= _FRESH_MILLISECONDS and plaintext.clock > self._forgotten_clock
        if len(self._sessions) > _MAX_SESSIONS:
            _, forgotten = self._sessions.pop(next(iter(self._sessions)))
            if forgotten <= clock + _FRESH_MILLISECONDS:  # A clock that is far ahead could not count as live.
                self._forgotten_clock = max(self._forgotten_clock, forgotten)
        return Opened(plaintext, max(plaintext.number - highest - 1, 0), is_recent and not is_late)
