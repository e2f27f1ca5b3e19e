"""The pin of a link, which identifies the key of a self-signed server (spec/chat.md)."""

import base64
import hashlib
import ssl

_VERSION, _INTEGER, _SEQUENCE = 0xA0, 0x02, 0x30
_INDEFINITE_LENGTH = 0x80


class WrongPin(ssl.SSLCertVerificationError):
    """The server's certificate does not contain the pinned key."""


def any_certificate() -> ssl.SSLContext:
    """A context for a connection whose caller checks the pin. TLS still proves that the server owns the key."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context


def pin_of(certificate: bytes) -> str | None:
    """Returns None unless the certificate is in DER, because OpenSSL could find another key in a laxer encoding."""
    try:
        fields = _split(_split(certificate, _SEQUENCE)[0], _SEQUENCE)[0]
        if fields[0] == _VERSION:
            fields = _split(fields, _VERSION)[1]
        for tag in _INTEGER, _SEQUENCE, _SEQUENCE, _SEQUENCE, _SEQUENCE:  # Serial, algorithm, issuer, dates, subject.
            fields = _split(fields, tag)[1]
        key = fields[: len(fields) - len(_split(fields, _SEQUENCE)[1])]
    except (IndexError, ValueError):
        return None
    return base64.urlsafe_b64encode(hashlib.sha256(key).digest()).decode().rstrip("=")


def _split(der: bytes, tag: int) -> tuple[bytes, bytes]:
    """Returns the content of the first element, and the bytes after that element."""
    if der[0] != tag or der[1] == _INDEFINITE_LENGTH:
        raise ValueError("not DER")
    start, length = 2, der[1]
    if length > _INDEFINITE_LENGTH:
        start += length - _INDEFINITE_LENGTH
        length = int.from_bytes(der[2:start], "big")
    return der[start : start + length], der[start + length :]
