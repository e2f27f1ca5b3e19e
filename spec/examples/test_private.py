"""private.py against the vectors: python -m unittest discover spec/examples"""

import json
import unittest
from pathlib import Path
from typing import Any

from private import Channel, Message, seal

Json = dict[str, Any]
CASES: list[Json] = json.loads((Path(__file__).parent.parent / "vectors/private.json").read_text())


def message(m: Json) -> Message:
    payload = m["text"] if "text" in m else bytes.fromhex(m["hex"])
    return Message(bytes.fromhex(m["session"]), m["number"], m["clock"], m["name"], payload)


def receive(channel: Channel, step: Json) -> Json:
    frame = bytes.fromhex(step.get("sealed") or step["frame"])
    try:
        opened = channel.read(frame)
    except ValueError:
        return {"is": "unreadable"}
    if "sealed" in step:
        channel.write(opened)
        return {"is": "sent"}
    if not channel.is_new(frame):
        return {"is": "dropped"}
    missing, late = channel.place(opened)
    return {"is": "delivered", "missing": missing, "late": late}


class Vectors(unittest.TestCase):
    """The client takes no links, shows no announcements and calls nothing live, so those parts are left out."""

    def cases(self, group: str) -> list[tuple[str, Json, Json]]:
        found = [(c["id"], c["input"], c["expect"]) for c in CASES if c["id"].startswith(f"private/{group}-")]
        self.assertTrue(found)
        return found

    def test_secrets(self) -> None:
        for case, given, expect in self.cases("secret"):
            with self.subTest(case):
                if "refused" in expect:
                    self.assertRaises(ValueError, Channel, given["secret"])
                else:
                    c = Channel(given["secret"])
                    self.assertEqual({"channel": c.name, "message_key": c.key.hex(), "name_key": c.names.hex()}, expect)

    def test_lengths(self) -> None:
        for case, given, expect in self.cases("length"):
            self.assertEqual(len(seal(bytes(32), bytes(given["content"]), given["least"])), expect["length"], case)

    def test_names(self) -> None:
        for case, given, expect in self.cases("name"):
            self.assertEqual(Channel(given["secret"]).uid(given["name"]), expect["uid"], case)

    def test_messages(self) -> None:
        for case, given, expect in self.cases("message"):
            channel = Channel(given["secret"])
            self.assertEqual(channel.write(message(given["message"])).hex(), expect["frame"], case)
            self.assertEqual(channel.read(bytes.fromhex(expect["frame"])), message(given["message"]), case)

    def test_frames(self) -> None:
        for case, given, expect in self.cases("frame"):
            channel, frame = Channel(given["secret"]), bytes.fromhex(given["frame"])
            with self.subTest(case):
                if "refused" in expect:
                    self.assertRaises(ValueError, channel.read, frame)
                else:
                    self.assertEqual(channel.read(frame), message(expect["message"]))

    def test_order(self) -> None:
        for case, given, expect in self.cases("order"):
            channel = Channel(given["secret"])
            results = [{k: v for k, v in result.items() if k != "live"} for result in expect["steps"]]
            self.assertEqual([receive(channel, step) for step in given["steps"]], results, case)
