"""Alerts, captions, reactions and mentions: ../../chat.md."""

import re
import unicodedata
from collections.abc import Callable
from typing import Any

# The property White_Space. Python's own `isspace` also accepts U+001C to U+001F.
WHITE = "\t\n\v\f\r \x85\xa0\u1680\u2028\u2029\u202f\u205f\u3000" + "".join(map(chr, range(0x2000, 0x200B)))
# Python does not know the marks with the property Alphabetic. The vectors use only these Devanagari vowel signs.
ALPHABETIC_MARKS = "".join(map(chr, range(0x93E, 0x94D)))
MARKER_STARTS = ("(link", "(tags", "(priority", "(replies to", "(corrects", "(takes back", "(reacts to")


def is_control(character: str) -> bool:
    return unicodedata.category(character) == "Cc"


def is_solid(text: str) -> bool:
    """Whether the text has neither white space nor control characters."""
    return not any(c in WHITE or is_control(c) for c in text)


def is_title(title: str) -> bool:
    is_plain = "**" not in title and not any(map(is_control, title))
    return 1 <= len(title) <= 200 and is_plain and title == title.strip(WHITE)


def is_link(link: str) -> bool:
    scheme, _, rest = link.partition("://")
    is_http = scheme.encode().lower() in (b"http", b"https")
    return is_http and rest != "" and is_solid(link) and len(link.encode()) <= 2000


def are_tags(value: str) -> bool:
    tags = value.split(",")
    return (
        len(tags) <= 10 and all(1 <= len(tag) <= 32 for tag in tags) and is_solid(value) and not set("()") & set(value)
    )


def is_priority(name: str) -> bool:
    return name in ("min", "low", "high", "urgent")


def is_id(value: str) -> bool:
    return re.fullmatch(r"[0-9a-f]{12}\.[0-9]{1,16}|[0-9a-f]{32}", value) is not None


def take_marker(text: str, name: str, is_valid: Callable[[str], bool]) -> tuple[str, str | None]:
    """Removes ` (NAME VALUE)` from the end, and returns the rest and the value."""
    before, found, value = text[:-1].rpartition(f" ({name} ")
    return (before, value) if text.endswith(")") and found and is_valid(value) else (text, None)


def read(text: str) -> dict[str, Any]:
    update = read_parts(take_marker(text, "corrects", is_id)[0])
    sequence = "".join(tag[4:] for tag in update["tags"] if tag[:4] == "sid~" and tag[4:5] != ":")
    return update if re.fullmatch(r"[A-Za-z0-9_-]{1,64}", sequence) else read_parts(text)


def read_parts(text: str) -> dict[str, Any]:
    text, priority = take_marker(text, "priority", is_priority)
    text, tags = take_marker(text, "tags", are_tags)
    text, link = take_marker(text, "link", is_link)
    first, _, others = text.partition("\n")
    has_title = first[:2] == "**" == first[-2:] and is_title(first[2:-2])
    return {
        "title": first[2:-2] if has_title else None,
        "text": (others if has_title else text).strip(WHITE),
        "priority": priority or "default",
        "tags": tags.split(",") if tags else [],
        "link": link,
    }


def written_title(title: str) -> str:
    title = "".join(" " if is_control(c) else c for c in title)
    while "**" in title:
        title = title.replace("**", "* *")
    return title.strip(WHITE)[:200].rstrip(WHITE)


def written_tags(tags: str) -> list[str]:
    trimmed = filter(None, (tag.strip(WHITE) for tag in tags.split(",")))
    return ["".join("_" if c in WHITE + "()" else c for c in tag)[:32] for tag in trimmed][:10]


def escaped(text: str) -> str:
    first = text.split("\n")[0]
    is_like_title = first.endswith("**") and (first.startswith("**") or ": **" in first)
    is_like_marker = text.endswith(")") and text.rpartition(" ")[0].endswith(MARKER_STARTS)
    return " " * is_like_title + text + " " * is_like_marker


def write(fields: dict[str, str]) -> dict[str, str]:
    title, text = written_title(fields.get("title", "")), escaped(fields.get("text", ""))
    tags, priority = written_tags(fields.get("tags", "")), fields.get("priority", "default")
    if any(map(is_control, "".join(tags))):
        return {"error": "tags"}
    if "link" in fields and not is_link(fields["link"]):
        return {"error": "link"}
    result = "\n".join(filter(None, (title and f"**{title}**", text)))
    result += f" (link {fields['link']})" if "link" in fields else ""
    result += f" (tags {','.join(tags)})" if tags else ""
    result += f" (priority {priority})" if priority != "default" else ""
    return {"text": result}


def reaction(text: str) -> dict[str, str] | None:
    before, original = take_marker(" " + text, "reacts to", is_id)
    if original is None:
        return None
    is_reaction = before == "" or 1 <= len(before[1:]) <= 16 and is_solid(before[1:])
    return {"text": before[1:], "id": original} if is_reaction else None


def word_at(text: str, start: int) -> str:
    end = start
    while end < len(text) and (unicodedata.category(text[end])[0] in "LN" or text[end] in ALPHABETIC_MARKS):
        end += 1
    return text[start:end].lower()


def mentions(text: str, uid: str) -> bool:
    own = next(filter(None, (word_at(uid, at) for at in range(len(uid)))), None)
    starts = [at + 1 for at, c in enumerate(text) if c == "@" and (at == 0 or text[at - 1] in WHITE)]
    if text.startswith("> ") and take_marker(text, "replies to", is_id)[1]:
        starts.append(2)
    return any(word_at(text, start) == own for start in starts)


def caption(frame: bytes) -> dict[str, Any] | None:
    try:
        file, *parts, end = frame.rsplit(b"\0", 4)
        file_name, name, text = (part.decode() for part in parts)
    except ValueError:  # A part is missing, or is not UTF-8.
        return None
    fits = len(file_name.encode("utf-16-le")) <= 2 * 255 and len(name.encode("utf-16-le")) <= 2 * 64
    if end != b"note" or not fits or len(text.encode()) > 12_288:
        return None
    return {"file_name": file_name, "name": name, "caption": text, "length": len(file)}


def expect_alert(case: dict[str, Any]) -> Any:
    ((kind, value),) = case["input"].items()
    if kind == "mentions":
        return mentions(**value)
    if kind == "caption_hex":
        return caption(bytes.fromhex(value))
    readers: dict[str, Callable[[Any], Any]] = {"read": read, "write": write, "reaction": reaction}
    return readers[kind](value)
