"""Names in text and behind images: ../../chat.md."""

from typing import Any

MAGIC = [
    (b"\x89PNG\r\n\x1a\n", "image/png"),
    (b"\xff\xd8\xff", "image/jpeg"),
    (b"GIF87a", "image/gif"),
    (b"GIF89a", "image/gif"),
]
END = b"\0mles"


def fits(name: str) -> bool:
    """1 to 64 UTF-16 code units."""
    return 2 <= len(name.encode("utf-16-le")) <= 128


def text(message: str, announced: list[str]) -> dict[str, Any]:
    name, separator, rest = message.partition(": ")
    known = bool(separator) and fits(name) and name in announced
    return {"name": name, "text": rest} if known else {"name": None, "text": message}


def image_type(frame: bytes) -> str | None:
    if frame[:4] == b"RIFF" and frame[8:12] == b"WEBP":
        return "image/webp"
    return next((media_type for magic, media_type in MAGIC if frame.startswith(magic)), None)


def image(frame: bytes) -> dict[str, Any]:
    whole = {"name": None, "type": image_type(frame), "length": len(frame)}
    if whole["type"] is None or not frame.endswith(END):
        return whole
    *file, name = frame.removesuffix(END).split(b"\0")
    try:
        decoded = name.decode("utf-8")
    except UnicodeDecodeError:
        return whole
    return whole | {"name": decoded, "length": len(b"\0".join(file))} if file and fits(decoded) else whole


def expect_chat(case: dict[str, Any]) -> dict[str, Any]:
    if "input_hex" in case:
        return image(bytes.fromhex(case["input_hex"]))
    return text(case["input"]["text"], case["input"]["announced"])
