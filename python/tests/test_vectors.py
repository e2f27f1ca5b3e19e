"""The package against the specification's test vectors."""

import json
import unittest
from collections.abc import Callable
from dataclasses import asdict
from pathlib import Path
from typing import Any

import mles
from mles._alerts import read_alert, read_caption
from mles._auth import auth
from mles._envelope import Entry, is_announcement, split
from mles._errors import Violation
from mles._links import read_link
from mles._position import ChannelPosition
from mles._private import Cipher, Plaintext, PrivateChannel, message_id, padded_length

VECTORS = Path(__file__).resolve().parents[2] / "spec/vectors"
REFUSED = {"is": "refused"}
Json = dict[str, Any]


def payload_of(value: Json) -> str | bytes:
    return bytes.fromhex(value["hex"]) if "hex" in value else str(value["text"])


def payload_as_json(payload: str | bytes) -> Json:
    return {"hex": payload.hex()} if isinstance(payload, bytes) else {"text": payload}


class Vectors(unittest.TestCase):
    def check(
        self, file: str, field: str, run: Callable[[Json], Any], part: Callable[[Any], Any] | None = None
    ) -> None:
        """Runs the cases whose input has the field. `part` selects what a client can know of `expect`."""
        cases = [case for case in json.loads((VECTORS / f"{file}.json").read_text()) if field in case["input"]]
        self.assertTrue(cases)
        for case in cases:
            expect = case["expect"]
            is_refused = isinstance(expect, dict) and expect.get("is") == "refused"
            with self.subTest(case["id"]):
                self.assertEqual(run(case["input"]), REFUSED if is_refused else part(expect) if part else expect)

    def test_auth(self) -> None:
        self.check("auth", "uid", lambda it: auth(it["uid"], it["channel"], it["key"] or ""), lambda it: it["hash"])

    def test_announcements(self) -> None:
        for case in json.loads((VECTORS / "announcements.json").read_text()):
            text, uid, channel = case["expect"]["text"], case["input"]["uid"], case["input"]["channel"]
            self.assertTrue(is_announcement(text, channel, uid) and is_announcement(text, channel, None))
            self.assertFalse(is_announcement(text, channel, uid + "x") or is_announcement(text, channel + "x", None))

    def test_links(self) -> None:
        def run(given: Json) -> Json:
            try:
                return {name: value for name, value in asdict(read_link(given["link"])).items() if name != "pin"}
            except ValueError:
                return REFUSED

        self.check("links", "link", run, lambda it: {name: it[name] for name in it if name != "read"})

    def test_envelopes(self) -> None:
        def run(given: Json) -> Json:
            try:
                fields, entry = split(payload_of(given["frame"]))
            except Violation:
                return {"is": "malformed"}
            if entry is None:
                return {"is": "answer", "accepted": fields["accepted"], "gap": fields.get("gap", False)}
            common = {"uid": entry.uid, "ts": entry.ts, "at": entry.id}
            if entry.accepted is not None:
                return {"is": "receipt", "accepted": entry.accepted, **common}
            return {"is": "entry", "sent": entry.sent, "payload": payload_as_json(entry.payload), **common}

        self.check("entries", "frame", run)

    def test_duplicates(self) -> None:
        def run(given: Json) -> list[int]:
            position, dropped = ChannelPosition(None, None), []
            for index, it in enumerate(given["received"]):
                (server, number), (sender, count) = it["at"].split("."), it.get("sent", ".0").split(".")
                for step in range(it.get("times", 1)):
                    sent = f"{sender}.{int(count) + step}" if sender else None
                    if not position.record(Entry("a", 0, server, int(number) + step, sent, None, "")):
                        dropped.append(index)
            return dropped

        self.check("entries", "received", run, lambda it: it["dropped"])

    def test_reading_alerts(self) -> None:
        self.check("alerts", "read", lambda it: json.loads(json.dumps(asdict(read_alert(it["read"])))))
        self.check(
            "alerts",
            "caption_hex",
            lambda it: read_caption(bytes.fromhex(it["caption_hex"])),
            lambda it: it and it["caption"],
        )

    def test_writing_alerts(self) -> None:
        def run(given: Json) -> Json:
            try:
                return {"text": mles.alert(**given["write"])}
            except ValueError as error:
                return {"error": next(field for field in ("tags", "link") if field in str(error))}

        self.check("alerts", "write", run)

    def test_private_links(self) -> None:
        def run(given: Json) -> Json:
            try:
                link = read_link(given["link"])
            except ValueError:
                return REFUSED
            if link.secret is None:
                return {"is": "plain"}
            fields = {name: getattr(link, name) for name in ("secret", "title", "key", "name")}
            return {"is": "private", "channel": Cipher(link.secret).channel, **fields}

        self.check("private", "link", run, lambda it: {name: it[name] for name in it if name != "read"})

    def test_secrets(self) -> None:
        cases = [case for case in json.loads((VECTORS / "private.json").read_text()) if [*case["input"]] == ["secret"]]
        self.assertTrue(cases)
        for case in cases:
            with self.subTest(case["id"]):
                if "channel" in case["expect"]:
                    self.assertEqual(Cipher(case["input"]["secret"]).channel, case["expect"]["channel"])
                else:
                    self.assertRaises(ValueError, Cipher, case["input"]["secret"])

    def test_sealing(self) -> None:
        def run(given: Json) -> Json:
            it = given["message"]
            plaintext = Plaintext(bytes.fromhex(it["session"]), it["number"], it["clock"], it["name"], payload_of(it))
            frame = Cipher(given["secret"]).seal(plaintext)
            return {"frame": frame.hex(), "id": message_id(frame)}

        self.check("private", "message", run)
        self.check("private", "name", lambda it: {"uid": Cipher(it["secret"]).pseudonym(it["name"])})
        self.check("private", "content", lambda it: {"length": padded_length(it["content"], it["least"])})

    def test_opening(self) -> None:
        def run(given: Json) -> Json:
            it = Cipher(given["secret"]).open(bytes.fromhex(given["frame"]))
            if it is None:
                return REFUSED
            fields = {"session": it.session.hex(), "number": it.number, "clock": it.clock, "name": it.name}
            return {"message": fields | payload_as_json(it.payload)}

        self.check("private", "frame", run)

    def test_private_order(self) -> None:
        def step(channel: PrivateChannel, given: Json) -> Json:
            if "sealed" in given:
                channel._ids.add(bytes.fromhex(given["sealed"])[:16])
                return {"is": "sent"}
            before = channel.unreadable
            if opened := channel.open(bytes.fromhex(given["frame"]), given["now"]):
                return {"is": "delivered", "missing": opened.missing, "live": opened.is_fresh}
            return {"is": "unreadable" if channel.unreadable > before else "dropped"}

        def run(given: Json) -> list[Json]:
            channel = PrivateChannel(Cipher(given["secret"]), "reader")
            return [step(channel, it) for it in given["steps"]]

        self.check("private", "steps", run, lambda it: [{k: s[k] for k in s if k != "late"} for s in it["steps"]])
