"""What a client of a feed delivers, and where it resumes (feeds.md, Z3.3)."""

import json
from typing import Any

Json = dict[str, Any]


def envelope_of(frame: str) -> Any:
    return json.loads(frame.partition("\n")[0])


def expect_feed(case: Json) -> Json:
    messages: dict[tuple[str, str], str] = {}
    cursor, cursors = None, []
    for session in case["input"]["sessions"]:
        first, *frames = (frame for frame in session if frame != "token")
        confirmation = envelope_of(first)
        if confirmation.get("feed") is True:
            for frame in frames:
                if frame == "mark":
                    cursor = confirmation["cursor"]
                else:
                    envelope = envelope_of(frame)
                    cursor = envelope["cursor"]
                    messages.setdefault((envelope["channel"], envelope["at"]), frame.partition("\n")[2])
        cursors.append(cursor)
    return {"messages": list(messages.values()), "cursors": cursors}
