"""The state that paired devices share (devices.md, Y5.1 to Y5.4)."""

import json
from typing import Any

from .private import channel_of

Json = dict[str, Any]

BYTES_MAX = 256 * 1024
LEFT_MAX = 500
SERVERS_MAX = 8


def is_valid(snapshot: Json) -> bool:
    """Only the faults that the vectors contain."""
    names_one_channel = all(("channel" in join) != ("secret" in join) for join in snapshot["joins"].values())
    return names_one_channel and all(counter >= 0 for counter in snapshot["left"].values())


def highest(counters: dict[str, int], count: int) -> list[str]:
    return sorted(counters, key=lambda name: (counters[name], name), reverse=True)[:count]


def merge_marks(a: Json, b: Json) -> Json:
    mark = {server: list(map(max, a.get(server, [0, 0]), b.get(server, [0, 0]))) for server in a | b}
    return {server: mark[server] for server in highest({it: mark[it][1] for it in mark}, SERVERS_MAX)}


def merge_joins(a: Json, b: Json) -> Json:
    join = a | b
    for field in (a.keys() & b.keys()) - {"channel", "secret"}:
        if field == "read":
            join[field] = merge_marks(a[field], b[field])
        else:
            join[field] = max(a[field], b[field], key=lambda it: (it[0], json.dumps(it[1])))
    return join


def merge(state: Json, snapshot: Json) -> Json:
    left = {name: max(it["left"].get(name, 0) for it in (state, snapshot)) for name in state["left"] | snapshot["left"]}
    ids = (state["joins"] | snapshot["joins"]).keys() - left.keys()
    return {
        "joins": {name: merge_joins(state["joins"].get(name, {}), snapshot["joins"].get(name, {})) for name in ids},
        "left": {name: left[name] for name in highest(left, LEFT_MAX)},
    }


def leave(state: Json, channel: str) -> Json:
    counters = list(state["left"].values())
    for join in state["joins"].values():
        counters += [counter for _, counter in join.get("read", {}).values()]
        counters += [join[field][0] for field in join.keys() - {"channel", "secret", "read"}]
    ids = [name for name, join in state["joins"].items() if join.get("channel") == channel]
    return merge(state, {"joins": {}, "left": dict.fromkeys(ids, max(counters, default=0) + 1)})


def expect_snapshot(case: Json) -> Json:
    given = case["input"]
    if "secret" in given:
        return {"channel": "~" + channel_of(given["secret"])}
    state: Json = given["state"]
    if "leave" in given:
        return leave(state, given["leave"])
    if given.get("length", 0) > BYTES_MAX or not is_valid(given["snapshot"]):
        return state
    return merge(state, given["snapshot"])
