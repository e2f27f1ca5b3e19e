"""Which rules apply to a header, and why none does: ../../access.md."""

import re
import unicodedata
from typing import Any

from .headers import siphash24

Json = dict[str, Any]
REFUSED: Json = {"code": 4001, "reason": None}
GAPS = "[\t-\r \x85\xa0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000\u115f\u1160\u2800\u3164\uffa0]"
INVISIBLE = (
    "[\x00-\x1f\x7f-\x9f\xad\u034f\u061c\u17b4\u17b5\u180b-\u180f\u200b-\u200f\u202a-\u202e\u2060-\u206f"
    "\ufe00-\ufe0f\ufeff\ufff0-\ufffc\U0001bca0-\U0001bca3\U0001d173-\U0001d17a\U000e0000-\U000e0fff]"
)


def folded(name: str) -> str:
    """The section "Names"."""
    name = re.sub(INVISIBLE, "", re.sub(GAPS, " ", name))
    return re.sub(" +", " ", unicodedata.normalize("NFKC", name).lower().upper()).strip(" ")


def is_imitation(uid: str, rules: list[Json], own_names: list[str]) -> bool:
    """A4.3, for a uid without an owner."""
    names = [rule["name"] for rule in rules if "name" in rule]
    resembled = [name for name in names if re.fullmatch(re.escape(folded(name)) + "(-[2-9])?", folded(uid))]
    return any(name not in own_names for name in resembled) or (bool(names) and uid.startswith("wss://"))


def owner_of(uid: str, rules: list[Json]) -> str | None:
    """The section "Names"."""
    names: list[str] = [rule["name"] for rule in rules if "name" in rule]
    if uid in names:
        return uid
    return next((name for name in names for digit in "23456789" if uid == f"{name}-{digit}"), None)


def is_revoked(key: str | None, rules: list[Json]) -> bool:
    """The section "Names"."""
    return key is not None and all(rule.get("end") == 0 for rule in rules if rule["key"] == key)


def failures(rule: Json, key: str | None, given: Json) -> set[str]:
    """The conditions of A4.2 that a rule does not meet."""
    channel, rules = given["channel"], given["rules"]
    owner = owner_of(given["uid"], rules)
    own_names = [other["name"] for other in rules if "name" in other and other["key"] == key]
    if is_revoked(key, rules):
        own_names = []
    is_free = not is_imitation(given["uid"], rules, own_names) if owner is None else owner in own_names
    met = {
        "key": rule["key"] in (None, key),
        "channel": channel in rule.get("channels", []) or any(map(channel.startswith, rule.get("prefixes", []))),
        "end": "end" not in rule or given["time"] < rule["end"],
        "uid": owner == rule["name"] if "name" in rule else is_free,  # A4.3
    }
    return {condition for condition, holds in met.items() if not holds}


def reason(key: str | None, given: Json) -> str | None:
    """A4.4"""
    if is_revoked(key, given["rules"]):
        return "this key has expired"
    if any("name" not in rule and failures(rule, key, given) == {"uid"} for rule in given["rules"]):
        return "this name belongs to another key"
    if key is None:
        return None
    own = [failures(rule, key, given) for rule in given["rules"] if rule["key"] == key]
    if {"end"} in own or all("end" in failed for failed in own):
        return "this key has expired"
    if any(not failed & {"channel", "end"} for failed in own):
        return "this key is for another name"
    return "this key is not for this channel"


def expect_access(case: Json) -> Json:
    given = case["input"]
    key, auth = None, given["auth"]
    if auth is not None:  # A4.1
        if not re.fullmatch("[0-9a-fA-F]{1,16}", auth):
            return REFUSED
        keys = {rule["key"] or "" for rule in given["rules"]} | {""}
        fitting = [it for it in keys if siphash24((given["uid"] + given["channel"] + it).encode()) == int(auth, 16)]
        if not fitting:
            return REFUSED
        key = fitting[0] or None
    applying = [rule for rule in given["rules"] if not failures(rule, key, given)]
    rights = sorted({right for rule in applying for right in rule["rights"]})  # A4.2
    return {"rights": rights} if rights else REFUSED | {"reason": reason(key, given)}
