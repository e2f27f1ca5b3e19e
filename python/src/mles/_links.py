"""Reads invitation links, and undoes what mail programs and shells do to them (spec/chat.md)."""

import re
import unicodedata
from dataclasses import dataclass, field
from urllib.parse import unquote

SECRET = "[A-Za-z0-9_-]{42}[AEIMQUYcgkosw048]"
_FIELD = "(?:channel|key|name|pin|secret|title)"
_ENCODED_EQUALS = "%(?:25)*3[Dd]"
_BEFORE_FIELD = f"(?={_FIELD}(?:=|{_ENCODED_EQUALS}))"
_INVISIBLE = r"\s\x00-\x1f\x7f-\x9f\u200b-\u200f\u202a-\u202e\u2060-\u2064\u2066-\u2069\ufeff"
_GENERATED = re.compile(f"key=[a-z2-7]{{26}}|(?:secret|pin)={SECRET}")


@dataclass(frozen=True)
class Link:
    address: str = field(repr=False)
    channel: str | None
    name: str | None
    title: str | None
    key: str | None = field(repr=False)
    secret: str | None = field(repr=False)
    pin: str | None


def read_link(text: str) -> Link:
    """Reads a link or a server's address. Raises ValueError if the specification forbids joining."""
    address, fragment = _repair(text)
    if _exposes_secret(address):
        raise ValueError("the link was changed so that the server would see the secret: replace %23 with #")
    pairs = [(name, unquote(value)) for name, _, value in (part.partition("=") for part in fragment.split("&"))]
    fields = {name: value for name, value in reversed(pairs) if value}
    secret = next((value for name, value in pairs if name == "secret"), None)
    if secret is not None and not re.fullmatch(SECRET, secret):
        raise ValueError("the secret in the link is damaged: copy the whole link again")
    if secret is not None and "channel" in fields:
        raise ValueError("the link contains both a secret and a channel")
    if secret is not None and fields.get("person") == "1":
        raise ValueError("this link pairs devices, and is not the link of a channel")
    if "pin" in dict(pairs) and not re.fullmatch(SECRET, fields.get("pin", "")):  # A pin has the form of a secret.
        raise ValueError("the pin in the link is damaged: copy the whole link again")
    channel, name, title, key, pin = map(fields.get, ("channel", "name", "title", "key", "pin"))
    return Link(address, channel, name, title, key, secret, pin)


def normalize(name: str) -> str:
    """Returns the form of a typed name that every client uses."""
    return _strip(unicodedata.normalize("NFC", name), _INVISIBLE)


def _strip(text: str, characters: str) -> str:
    return re.sub(rf"\A[{characters}]+|[{characters}]+\Z", "", text)


def _exposes_secret(address: str) -> bool:
    return re.search(f"%(25)*23.*secret(=|{_ENCODED_EQUALS})", address, re.IGNORECASE) is not None


def _repair(text: str) -> tuple[str, str]:
    """Returns the address and the fragment. The steps are those of "Changed links"."""
    text = _restore_punctuation(_strip(text, _INVISIBLE + "\"'“”„<>`,;"))
    start = re.search(f"#{_BEFORE_FIELD}", text)
    if start is None:
        address, _, fragment = text.partition("#")
        return address, _decode(fragment)

    # Step 4
    before, fragment = text[: start.start()], text[start.end() :]
    address = re.split(r"\s", before)[-1]
    if scheme := re.search("(https|wss)://", address, re.IGNORECASE):
        address = address[scheme.start() :]
    is_embedded = address != before
    first_word = re.split(r"\s", fragment)[0]
    if is_embedded:
        fragment = re.split(r'[<>"]|\]\(', first_word)[0]
    elif _is_written_by_program(_fields_without_tail(_decode(first_word))[-1]):
        fragment = first_word
    fragment = _decode(fragment)

    # Step 7
    fields = _fields_without_tail(fragment)
    if fields[-1].startswith("key="):
        drops_tail = _is_written_by_program(fields[-1])
    else:
        drops_tail = is_embedded or fields[-1] == "read" or any(map(_GENERATED.fullmatch, fields))
    return address, "&".join(fields) if drops_tail else fragment


def _is_written_by_program(last_field: str) -> bool:
    return last_field == "read" or _GENERATED.fullmatch(last_field) is not None


def _restore_punctuation(text: str) -> str:
    """Steps 2 and 3."""
    if re.search(rf"\\#|{_FIELD}\\=", text):
        text = re.sub(r"\\([!-/:-@\[-`{-~])", r"\1", text)
    encoded = re.search(f"%(?:25)*23{_BEFORE_FIELD}", text)
    if encoded is None or "#" in text or _exposes_secret(text) or re.search(r"\?\S*\Z", text[: encoded.start()]):
        return text
    return f"{text[: encoded.start()]}#{text[encoded.end() :]}"


def _decode(fragment: str) -> str:
    """Steps 5 and 6."""
    for _ in range(4):
        fragment = fragment.replace("&amp;", "&")
        if re.match(_FIELD + _ENCODED_EQUALS, fragment):
            fragment = re.sub("%3[Dd]", "=", fragment).replace("%26", "&").replace("%25", "%")
    return re.split(r"\?(?:utm_|fbclid=|gclid=)", fragment)[0]


def _fields_without_tail(fragment: str) -> list[str]:
    bracket = "" if "%3C" in fragment.rpartition("&")[2].upper() else "|%3E"
    tail = rf"(?:[{_INVISIBLE}.,;:!?)\]}}>\"'*/\\…”’»]|%20|%09|%0A|%0D|%C2%A0|%E2%80%8B{bracket})+\Z"
    return re.sub(tail, "", fragment, flags=re.IGNORECASE).split("&")
