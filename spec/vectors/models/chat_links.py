"""Links to a channel, as they arrive: ../../chat.md, "Changed links"."""

import re
from typing import Any
from urllib.parse import unquote

FIELD = "(?:channel|key|name|pin|secret|title)"
ENCODED_EQUALS = "%(?:25)*3[Dd]"
FIRST_FIELD = f"(?={FIELD}(?:=|{ENCODED_EQUALS}))"
BLANK = r"\s\x00-\x1f\x7f-\x9f\u200b-\u200f\u202a-\u202e\u2060-\u2064\u2066-\u2069\ufeff"
ENDS = f"[{BLANK}\"'“”„<>`,;]+"
SECRET = "[A-Za-z0-9_-]{42}[AEIMQUYcgkosw048]"
GENERATED = f"key=[a-z2-7]{{26}}|(?:secret|pin)={SECRET}"


def is_exposed(address: str) -> bool:
    """D2.3"""
    return bool(re.search(f"%(25)*23.*secret(=|{ENCODED_EQUALS})", address, re.IGNORECASE))


def decoded(fragment: str) -> str:
    """Steps 5 and 6."""
    for _ in range(4):
        fragment = fragment.replace("&amp;", "&")
        if re.match(FIELD + ENCODED_EQUALS, fragment):
            fragment = re.sub("%3[Dd]", "=", fragment).replace("%26", "&").replace("%25", "%")
    return re.split(r"\?(?:utm_|fbclid=|gclid=)", fragment)[0]


def without_tail(fragment: str) -> list[str]:
    """The fields without the tail of step 7."""
    bracket = "" if "%3C" in fragment.split("&")[-1].upper() else "|%3E"
    tail = rf"([{BLANK}.,;:!?)\]}}>\"'*/\\…”’»]|%20|%09|%0A|%0D|%C2%A0|%E2%80%8B{bracket})+\Z"
    return re.sub(tail, "", fragment, flags=re.IGNORECASE).split("&")


def repair(text: str) -> tuple[str, str]:
    """The address and the fragment."""
    text = re.sub(rf"\A{ENDS}|{ENDS}\Z", "", text)
    if re.search(rf"\\#|{FIELD}\\=", text):
        text = re.sub(r"\\([!-/:-@\[-`{-~])", r"\1", text)
    encoded = re.search(f"%(?:25)*23{FIRST_FIELD}", text)
    if encoded and "#" not in text and not is_exposed(text) and not re.search(r"\?\S*\Z", text[: encoded.start()]):
        text = text[: encoded.start()] + "#" + text[encoded.end() :]
    parts = re.split(f"#{FIRST_FIELD}", text, maxsplit=1)
    if len(parts) == 1:
        address, _, fragment = text.partition("#")
        return address, decoded(fragment)
    before, fragment = parts
    address = re.split(r"\s", before)[-1]
    if scheme := re.search("(https|wss)://", address, re.IGNORECASE):
        address = address[scheme.start() :]
    is_embedded = address != before
    first_word = re.split(r"\s", fragment)[0]
    if is_embedded:
        fragment = re.split(r'[<>"]|\]\(', first_word)[0]
    elif re.fullmatch(f"read|{GENERATED}", without_tail(decoded(first_word))[-1]):
        fragment = first_word
    fragment = decoded(fragment)
    fields = without_tail(fragment)
    if fields[-1].startswith("key="):
        drops = bool(re.fullmatch(GENERATED, fields[-1]))
    else:
        drops = is_embedded or fields[-1] == "read" or any(re.fullmatch(GENERATED, it) for it in fields)
    return address, "&".join(fields) if drops else fragment


def expect_link(case: dict[str, Any]) -> dict[str, Any]:
    address, fragment = repair(case["input"]["link"])
    fields = {name: unquote(value) for name, _, value in (it.partition("=") for it in reversed(fragment.split("&")))}
    is_damaged = "secret" in fields and ("channel" in fields or not re.fullmatch(SECRET, fields["secret"]))
    has_damaged_pin = "pin" in fields and not re.fullmatch(SECRET, fields["pin"])
    if is_damaged or has_damaged_pin or is_exposed(address):
        return {"is": "refused"}
    values = {name: fields.get(name) or None for name in ("channel", "key", "name", "title", "secret")}
    return {"address": address, **values, "read": "read" in fields}
