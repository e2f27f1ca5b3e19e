"""Tokens, envelopes, resuming and duplicates: ../../entries.md."""

import hashlib
import json
import re
from typing import Any

Json = dict[str, Any]
ORDER = ("uid", "ts", "at", "sent", "accepted")  # E1.4


def whole(digits: str) -> int | float:
    """JSON's -0 is not digits alone."""
    return int(digits) if digits.isdigit() else float(digits)


def is_whole(value: object) -> bool:
    return type(value) is int


def read_id(word: object) -> tuple[str, int] | None:
    """E1.5"""
    found = isinstance(word, str) and re.fullmatch(r"([0-9a-f]{12})\.([0-9]{1,16})", word)
    return (found[1], int(found[2])) if found and 1 <= int(found[2]) < 2**53 else None


def read_sent(value: object) -> str | None:
    """E3.3, E3.6"""
    return value if isinstance(value, str) and re.fullmatch(r"[0-9a-f]{16}\.[1-9][0-9]*", value) else None


def header(text: str) -> Json:
    members = json.loads(text, parse_int=whole)
    token, since, sent = (members.get(name) for name in ("entries", "since", "sent"))
    if not isinstance(token, str) or re.search("[\ud800-\udfff]", token):  # E1.1
        return {"token": None, "sender": None, "since": None, "sent": None}
    return {
        "token": token,
        "sender": hashlib.sha256(token.encode()).hexdigest()[:16],
        "since": dict(sorted(filter(None, map(read_id, since.split(" "))))) if isinstance(since, str) else None,  # E2.1
        "sent": sent if is_whole(sent) and sent < 2**52 else None,  # E3.2
    }


def compose(envelope: Json, payload: Json) -> Json:
    members = {name: envelope[name] for name in ORDER if name in envelope}
    if "accepted" in members:  # E3.1
        members.pop("sent", None)
        payload = {"text": ""}
    line = json.dumps(members, ensure_ascii=False, separators=(",", ":")) + "\n"  # Its escapes are those of J3.2.
    return {"text": line + payload["text"]} if "text" in payload else {"hex": line.encode().hex() + payload["hex"]}


def split(frame: Json) -> Json:
    data = frame["text"].encode() if "text" in frame else bytes.fromhex(frame["hex"])
    line, feed, rest = data.partition(b"\n")  # E1.3
    try:
        members = json.loads(line.decode(), parse_int=whole)
    except ValueError:
        members = None
    if not feed or not isinstance(members, dict):
        return {"is": "malformed"}
    if "at" not in members and is_whole(members.get("accepted")):  # E3.2
        return {"is": "answer", "accepted": members["accepted"], "gap": members.get("gap") is True}
    entry = {name: members.get(name) for name in ("uid", "ts", "at")}
    if not (isinstance(entry["uid"], str) and is_whole(entry["ts"]) and read_id(entry["at"])):  # E1.4
        return {"is": "malformed"}
    if "accepted" in members:  # E3.1
        return {"is": "receipt", **entry, "accepted": members["accepted"]}
    payload = {"text": rest.decode()} if "text" in frame else {"hex": rest.hex()}
    return {"is": "entry", **entry, "sent": read_sent(members.get("sent")), "payload": payload}


def resume(history: list[Json], limit: int, uid: str, since: str) -> Json:
    highest = header(json.dumps({"entries": "", "since": since}))["since"]

    def is_covered(entry: Json) -> bool:  # E2.1
        server, number = entry["at"].split(".")
        return bool(int(number) <= highest.get(server, 0))

    messages = [entry for entry in history if not entry.get("join")]
    joins = [entry for entry in history if entry.get("join")]
    reaches_back = (
        any(map(is_covered, messages))  # E2.2
        or (len(messages) < limit and any(map(is_covered, joins)))
        or (not messages and any(entry["uid"] == uid for entry in joins))
    )
    return {"replay": [entry["at"] for entry in history if not is_covered(entry)], "gap": not reaches_back}


def dropped(received: list[Json]) -> Json:
    """E4.1"""
    highest: dict[str, int] = {}
    latest: list[str] = []
    places = []
    for place, entry in enumerate(received):
        server, first = entry["at"].split(".")
        for nth in range(entry.get("times", 1)):
            sender, _, count = entry.get("sent", "").partition(".")
            number, sent = int(first) + nth, sender and f"{sender}.{int(count) + nth}"
            if number <= highest.get(server, 0) or sent in latest[-1000:]:
                places.append(place)
            highest[server] = max(number, highest.get(server, 0))
            latest += [sent] if sent else []
    return {"dropped": places}


def expect_entries(case: Json) -> Json:
    given = case["input"]
    if "header" in given:
        return header(given["header"])
    if "link" in given:
        return {"sent": read_sent(json.loads(given["link"]).get("sent"))}
    if "envelope" in given:
        return compose(**given)
    if "frame" in given:
        return split(given["frame"])
    return resume(**given) if "history" in given else dropped(given["received"])


def worked_session_faults(page: str) -> list[str]:
    """What differs between section 2 of the page and the clauses."""
    section = page.split("\n## ")[2]
    asked = header(re.findall(r"^> (.*)", section, re.MULTILINE)[0])
    wrong = [f"the header has no valid {name}" for name, value in asked.items() if value is None]
    if f"< {asked['token']} " not in section or f'"sent":"{asked["sender"]}.' not in section:
        wrong.append(f"the token is {asked['token']}, and its SENDER {asked['sender']}")
    for line in re.findall(r'[ `](\{"[^ ]*\})\\n', section):
        parts = split({"text": line + "\n"})
        if parts["is"] == "malformed" or compose(json.loads(line), {"text": ""}) != {"text": line + "\n"}:
            wrong.append(f"{line} is not written as E1.4 says")
    return wrong
