"""The package as a program for `mles-conformance --client`: it sends each input line, and prints each message."""

import asyncio
import contextlib
import ssl
import sys
import threading
from os import environ

import mles
import mles.aio


async def send(client: mles.aio.Client, line: str) -> None:
    with contextlib.suppress(mles.Unconfirmed):  # Most cases play a server without receipts.
        await client.send(line)


def read_lines(client: mles.aio.Client, loop: asyncio.AbstractEventLoop) -> None:
    with open(0, encoding="utf-8", closefd=False) as lines:
        for line in lines:
            asyncio.run_coroutine_threadsafe(send(client, line.removesuffix("\n")), loop)


async def main() -> None:
    link, secret = environ["MLES_URL"], environ.get("MLES_SECRET")
    channel = environ["MLES_CHANNEL"] if secret is None else None
    if secret is not None and secret.startswith("wss://"):
        link, secret = secret, None
    async with mles.aio.connect(
        link,
        channel=channel,
        name=environ["MLES_UID"],
        key=environ.get("MLES_KEY"),
        secret=secret,
        ssl=ssl.create_default_context(cafile=environ["MLES_CA"]),
        retry=True,
    ) as client:
        threading.Thread(target=read_lines, args=[client, asyncio.get_running_loop()], daemon=True).start()
        async for message in client:
            print(message.data, flush=True)


try:
    asyncio.run(main())
except (mles.Refused, ValueError) as error:
    sys.exit(f"error: {error}")
