#!/usr/bin/env python3
"""A first Mles client: it sends each input line, and prints each message. It does not reconnect."""

import json
import ssl
import sys
import threading
from os import environ

from websockets import Subprotocol
from websockets.sync.client import ClientConnection, connect

URL, UID, CHANNEL = environ["MLES_URL"], environ["MLES_UID"], environ["MLES_CHANNEL"]


def to_json(value: object) -> str:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))


def is_announcement(frame: str | bytes) -> bool:
    end = f'","channel":{to_json(CHANNEL)}}}'
    return isinstance(frame, str) and frame.startswith('{"uid":"') and frame.endswith(end)


def send_lines(server: ClientConnection) -> None:
    for line in sys.stdin:
        server.send(line.removesuffix("\n"))


tls = ssl.create_default_context(cafile=environ.get("MLES_CA"))
with connect(URL, ssl=tls, subprotocols=[Subprotocol("mles-websocket")], max_size=2**24) as server:
    server.send(to_json({"uid": UID, "channel": CHANNEL}))  # The header joins the channel.
    threading.Thread(target=send_lines, args=[server], daemon=True).start()
    for frame in server:  # First the history, then live messages. The library answers pings.
        if not is_announcement(frame):
            print(frame, flush=True)
