"""Writes and reads alerts: texts with a title, a priority, tags or a link (spec/chat.md)."""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Literal, cast, get_args

Priority = Literal["min", "low", "default", "high", "urgent"]

# Unicode's White_Space. Python's own definition also includes U+001C to U+001F.
_WHITE = "\t\n\v\f\r \x85\xa0\u1680\u2028\u2029\u202f\u205f\u3000" + "".join(map(chr, range(0x2000, 0x200B)))
_CONTROL = r"\x00-\x1f\x7f-\x9f"
_TAG = f"[^{_WHITE}{_CONTROL}(),]{{1,32}}"
_TAGS = f"{_TAG}(?:,{_TAG}){{0,9}}"
_LINK = f"(?ai:https?)://[^{_WHITE}{_CONTROL}]+"
_MARKER_STARTS = ("(link", "(tags", "(priority", "(replies to", "(corrects", "(takes back", "(reacts to")
_MAX_TITLE = 200
_MAX_LINK_BYTES = 2000
_MAX_CAPTION_BYTES = 12_288


@dataclass(frozen=True)
class Alert:
    """The parts of an alert. An ordinary text is an alert with nothing but `text`."""

    text: str
    title: str | None = None
    priority: Priority = "default"
    tags: tuple[str, ...] = ()
    link: str | None = None


def alert(
    text: str = "",
    *,
    title: str | None = None,
    priority: Priority = "default",
    tags: str | Iterable[str] = (),
    link: str | None = None,
) -> str:
    """Returns a message with a title, a priority, tags or a link, for `send` or `publish`.

    The text may come from a stranger: it is escaped, so it cannot set the other parts. `tags` is a
    list, or one string with commas. Raises ValueError for an invalid priority, tag or link.
    """
    if priority not in get_args(Priority):
        raise ValueError("the priority must be min, low, default, high or urgent")
    if link is not None and not _is_link(link):
        raise ValueError("the link must start with http:// or https://, and have at most 2,000 bytes and no spaces")
    title = _clean_title(title or "")
    tags = _clean_tags(tags if isinstance(tags, str) else ",".join(tags))
    lines = [f"**{title}**" if title else "", _escape(text)]
    markers = {"link": link, "tags": tags, "priority": None if priority == "default" else priority}
    return "\n".join(filter(None, lines)) + "".join(f" ({name} {value})" for name, value in markers.items() if value)


def _is_link(link: str) -> bool:
    return len(link.encode()) <= _MAX_LINK_BYTES and re.fullmatch(_LINK, link) is not None


def _clean_title(title: str) -> str:
    title = re.sub(rf"[{_CONTROL}]|(?<=\*)(?=\*)", " ", title)
    return title.strip(_WHITE)[:_MAX_TITLE].rstrip(_WHITE)


def _clean_tags(tags: str) -> str:
    cleaned = [re.sub(f"[{_WHITE}()]", "_", tag.strip(_WHITE))[:32] for tag in tags.split(",")]
    result = ",".join([tag for tag in cleaned if tag][:10])
    if re.search(f"[{_CONTROL}]", result):
        raise ValueError("tags must not contain control characters")
    return result


def _escape(text: str) -> str:
    first_line = text.partition("\n")[0]
    if first_line.endswith("**") and (first_line.startswith("**") or ": **" in first_line):
        text = " " + text
    if text.endswith(")") and text.rpartition(" ")[0].endswith(_MARKER_STARTS):
        text += " "
    return text


def read_alert(text: str) -> Alert:
    """Splits the text after the sender's name into the parts of an alert."""
    rest, corrected = _remove_marker(text, "corrects", r"[0-9a-f]{12}\.[0-9]{1,16}|[0-9a-f]{32}")
    parts = _read_parts(rest)
    return parts if corrected is None or _has_sequence_id(parts) else _read_parts(text)


def _has_sequence_id(parts: Alert) -> bool:
    pieces = [tag.removeprefix("sid~") for tag in parts.tags if re.match("sid~(?!:)", tag)]
    return re.fullmatch("[A-Za-z0-9_-]{1,64}", "".join(pieces)) is not None


def _read_parts(text: str) -> Alert:
    text, priority = _remove_marker(text, "priority", "min|low|high|urgent")
    text, tags = _remove_marker(text, "tags", _TAGS)
    rest, link = _remove_marker(text, "link", _LINK)
    text, link = (rest, link) if link and _is_link(link) else (text, None)
    title = None
    found = re.match(rf"\*\*([^{_CONTROL}]{{1,{_MAX_TITLE}}})\*\*(?:\n|\Z)", text)
    if found and "**" not in found[1] and found[1] == found[1].strip(_WHITE):
        title, text = found[1], text[found.end() :]
    tag_list = tuple(tags.split(",")) if tags else ()
    return Alert(text.strip(_WHITE), title, cast(Priority, priority or "default"), tag_list, link)


def _remove_marker(text: str, name: str, pattern: str) -> tuple[str, str | None]:
    before, marker, value = text.rpartition(f" ({name} ")
    if marker and value.endswith(")") and re.fullmatch(pattern, value[:-1]):
        return before, value[:-1]
    return text, None


def read_caption(frame: bytes) -> str | None:
    """Returns the caption of a file, or None if the frame has none."""
    if not frame.endswith(b"\0note"):
        return None
    try:
        file_name, sender, caption = (part.decode() for part in frame.rsplit(b"\0", 4)[1:-1])
    except ValueError:  # A part is missing, or is not UTF-8.
        return None
    names_fit = len(file_name.encode("utf-16-le")) <= 2 * 255 and len(sender.encode("utf-16-le")) <= 2 * 64
    return caption if names_fit and len(caption.encode()) <= _MAX_CAPTION_BYTES else None
