"""The model in models/ as a port that reads random runs: see ../oracle.md.

Usage: mles-conformance --compare 'python3 port.py'
       mles-simulator --seeds 0..200 --node 'python3 port.py'
"""

import json
import sys
from typing import Any

from models import node

# The model has no annotations.
Node: Any = node.Node


def main() -> None:
    server = None
    actions: list[dict[str, object]]
    for line in sys.stdin.buffer:
        event = json.loads(line)
        event.pop("at", None)  # In a generated run, only `passes` advances the time.
        if server is None or "restarts" in event:
            server, actions = Node(**event.get("restarts", event), draws_latest=True), []
        else:
            actions = server.handle(event)
        print(json.dumps(actions), flush=True)


if __name__ == "__main__":
    main()
