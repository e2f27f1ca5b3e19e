"""The Python model, changed to use the freedom that each SHOULD and MAY leaves. Run it in spec/vectors."""

import json
import random
import sys
from collections.abc import Callable
from contextlib import suppress
from importlib import import_module
from typing import Any

sys.path.insert(0, ".")
# The model has no annotations.
port: Any = import_module("port")
headers: Any = import_module("models.headers")
receipts: Any = import_module("models.receipts")
SECOND = 10**6


class FreeNode(port.Node):  # type: ignore[misc]
    def __init__(self, **settings: Any) -> None:
        super().__init__(**settings)
        self.random = random.Random(self.uid)
        self.seq_floor = 1000  # S2.3
        self.other_tree: str | None = None

    def handle(self, event: dict[str, Any]) -> list[dict[str, Any]]:
        self.last_sent.clear()  # E3.5
        self.flushed = 0
        actions = super().handle(event)
        for action in actions:
            if frame := action.pop("frame", None):
                frame.pop("sent", None)  # E3.6
                if "have" in frame:
                    frame["have"][32 * "1"] = 0  # C1.4
                action["text"] = json.dumps(dict(reversed(frame.items())) | {"note": [1]})  # F1.1
        return list(actions)

    def flush(self) -> None:
        """For each event or timer, the order between connections is free."""
        super().flush()
        new = self.actions[self.flushed :]
        self.actions[self.flushed :] = sorted(new, key=lambda action: action.get("send", action.get("close", "z")))
        self.flushed = len(self.actions)

    def at(self, time: int, do: Callable[[], None], latest: int | None = None) -> Any:
        """A random delay can have either end of its range."""
        return super().at(self.random.choice([time, latest or time]), do)

    def spread(self, wait: int) -> tuple[int, int]:
        return wait // 2, wait * 2  # U1.3, G1.10

    def window(self) -> tuple[int, int]:
        least, most = super().window()
        return least // 2, most * 2  # G1.1, G1.9

    def want(self, channel: Any) -> None:
        """Sometimes joins upstream before it numbers the newcomer's announcement (C1.1, C1.4)."""
        super().want(channel)
        link = self.upstream
        if link and not link.controls and not self.was_set_since(link) and self.random.random() < 0.5:
            asking = [name for name, lane in link.lanes.items() if lane.phase == "asking"]
            if asking == [channel.name]:
                self.serve(link, link.lanes[channel.name], channel)

    def turn(self, link: Any) -> None:
        """Restarts its backoff (U1.3), and sends the turn before it breaks a ring (G1.4, R1.3)."""
        super().turn(link)
        self.relapse = 0
        path = [*self.upstream.path, self.upstream.uid]
        if self.uid in path and link.controls == ["turn"] and not self.was_set_since(link):
            link.controls.clear()
            turn = {"uid": self.uid, "peer": True, "path": path[path.index(self.uid) + 1 :], "turn": True}
            self.act("G1.4", send=link.name, frame=turn)

    def replay(self, channel: Any, kept: Any = ()) -> list[Any]:
        return list(channel.entries)  # J2.9

    def lose(self, entries: list[Any]) -> Any:
        return entries.pop(0)  # M3.12

    def release_all(self, channel: Any, clause: str) -> None:
        for member in channel.members.values():  # W1.2
            self.release_soon(member, clause)

    def release_soon(self, member: Any, clause: str) -> None:
        self.at(self.time + 20_000, lambda: self.release(member, clause))

    def keep_alive(self, member: Any) -> None:
        super().keep_alive(member)
        self.ping(member, "K1.5")

    def keep_link(self, link: Any) -> None:
        """Closes a silent link after exactly 20 s (U1.6), and repeats an unchanged path (R1.4)."""

        def check() -> None:
            if link.name in self.connections and link.heard + 20 * SECOND <= self.time:
                self.close(link, 4005, "U1.6")

        super().keep_link(link)
        self.at(link.heard + 20 * SECOND, check)
        if link.end == "upper" and self.time - link.since < 10 * SECOND:
            link.controls.append("path")

    def root_changed(self) -> None:
        if self.upstream and not self.dialing:
            self.next = 0  # G1.1
        super().root_changed()

    def turned(self, link: Any, path: list[str]) -> None:
        if link.end == "upper":
            link.turned_in = self.time
        if self.entries or link.end != "upper":
            super().turned(link, path)
        else:
            self.close(link, 1000, "G1.11")

    def dial_lost(self, link: Any) -> None:
        """Counts the age of a turned link from the turn (U1.3)."""
        link.since = getattr(link, "turned_in", link.since)
        self.other_tree = None
        super().dial_lost(link)

    def replied(self, connection: Any, payload: bytes, kind: str) -> None:
        """Remembers another root that a probe finds during a turn (G1.2)."""
        with suppress(headers.Refused):
            said = self.judge(payload, kind, connection.nonces)
            is_late = connection.probe and self.upstream and self.is_turning() and self.upstream.uid != said["uid"]
            if is_late and self.uid not in said["path"] and [*said["path"], said["uid"]][0] != self.root():
                self.other_tree = connection.entry
        super().replied(connection, payload, kind)

    def dial_due(self) -> None:
        """Merges with that root after the turn's answer, without a new probe (G1.2, G1.6)."""
        if self.upstream and self.is_turning():
            super().dial_due()
            return
        entry, self.other_tree = self.other_tree, None
        if entry in self.entries and self.upstream and self.from_when(entry) == (0, 0):
            self.dialing = {"entry": entry, "probe": False}
            self.act("G1.2", dial=entry)
        else:
            super().dial_due()

    def gone(self, channel: Any, entries: list[Any], came: Any = None, source: Any = None) -> None:
        """Keeps nothing for a waiting session that its replay excludes (W1.4, W1.5)."""
        super().gone(channel, entries, came, source)
        for member in channel.members.values():
            if member.wait:
                member.wait["gone"] = [
                    entry
                    for entry in member.wait["gone"]
                    if (entry.origin, entry.uid) != (self.uid, member.uid) or entry.seq <= member.wait["above"]
                ]

    def serve(self, link: Any, lane: Any, channel: Any) -> None:
        """Serves the channels in turn (S1.3)."""
        link.lanes[channel.name] = link.lanes.pop(channel.name)
        super().serve(link, lane, channel)


def envelope(**fields: object) -> str:
    return json.dumps({name: value for name, value in reversed(fields.items()) if value is not None}) + "\n"  # E1.4


receipts.envelope = envelope
receipts.Reader.has = lambda _reader, _entry: False  # E2.1
port.Node = FreeNode
port.main()
