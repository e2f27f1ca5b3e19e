#!/usr/bin/env python3
"""Runs the whole conformance tester again and again against one running server. No case may fail.

A case that depends on a race, or on what earlier runs have left on the server, fails here.
"""

import argparse
import asyncio
import contextlib
import itertools
import json
import os
import random
import re
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

# How long the proxy holds each chunk, in seconds, and how many chunks it holds.
DELAY = 0.02
CHUNKS_MAX = 16
# The kernel's buffers could grow until they hide a slow reader from the server.
SOCKET_BUFFER = 256 << 10
# Each run has its own sequence of events.
SEEDS = itertools.count(1)


async def forward(source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
    """Passes each chunk on later, and in two packets."""
    chunks: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue(CHUNKS_MAX)

    async def read() -> None:
        with contextlib.suppress(OSError):
            while chunk := await source.read(1 << 16):
                await chunks.put((time.monotonic() + DELAY, chunk))
        await chunks.put((0, b""))

    reading = asyncio.create_task(read())
    try:
        while True:
            due, chunk = await chunks.get()
            if not chunk:
                return sink.write_eof()
            await asyncio.sleep(due - time.monotonic())
            cut = random.randrange(len(chunk))
            for part in (chunk[:cut], chunk[cut:]):
                sink.write(part)
                await sink.drain()
    finally:
        reading.cancel()


async def start_proxy(port: int) -> asyncio.Server:
    async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        far_reader, far_writer = await asyncio.open_connection("127.0.0.1", port)
        for end in (writer, far_writer):
            for option in (socket.SO_RCVBUF, socket.SO_SNDBUF):
                end.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, option, SOCKET_BUFFER)
        await asyncio.gather(forward(reader, far_writer), forward(far_reader, writer), return_exceptions=True)
        writer.close()
        far_writer.close()

    # The event loop keeps only weak references to its tasks.
    relays: set[asyncio.Task[None]] = set()

    def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.create_task(relay(reader, writer))
        relays.add(task)
        task.add_done_callback(relays.discard)

    return await asyncio.start_server(accept, "127.0.0.1")


async def passes(title: str, programs: Path, folder: Path, port: int) -> bool:
    seed = next(SEEDS)
    options = f"wss://127.0.0.1:{port} --insecure --peer-key-file key --seed {seed} --json report.json".split()
    tester = await asyncio.create_subprocess_exec(
        programs / "mles-conformance", *options, cwd=folder, stdout=subprocess.PIPE
    )
    output, _ = await tester.communicate()
    report = json.loads((folder / "report.json").read_text())
    conditions = f"{title}, seed {seed}, load {os.getloadavg()[0]:.1f}, {report['seconds']:.0f} s"
    print(f"{conditions}: {report['complete']} {report['summary']['MUST']}", flush=True)
    has_passed = report["complete"] == "pass" and not any(level["fail"] for level in report["summary"].values())
    if not has_passed:
        print(output.decode(), flush=True)
    return has_passed


def start(stack: contextlib.ExitStack, command: list[str], folder: Path) -> subprocess.Popen[str]:
    environment = {"HOME": str(folder), "RUST_LOG": "error"}
    process = subprocess.Popen(command, cwd=folder, env=environment, stdout=subprocess.PIPE, text=True)
    stack.enter_context(process)
    stack.callback(process.kill)
    return process


async def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--programs", type=Path, default=Path("target/debug"), help="the folder of both programs")
    parser.add_argument("--plain", type=int, default=1, help="the number of ordinary runs")
    parser.add_argument("--busy", type=int, default=1, help="the number of runs on busy cores")
    parser.add_argument("--delayed", type=int, default=1, help="the number of runs through a slow proxy")
    options = parser.parse_args()
    programs = options.programs.resolve()

    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        (folder / "key").write_text(os.urandom(16).hex())
        server = start(stack, [str(programs / "mles"), "--listen", "127.0.0.1:0", "--peer-key-file", "key"], folder)
        port = next(int(found[1]) for line in server.stdout or () if (found := re.search(r"://[\w.]+:(\d+)", line)))
        proxy = await start_proxy(port)

        results = [await passes("plain", programs, folder, port) for _ in range(options.plain)]
        for _ in range(options.delayed):
            results.append(await passes("delayed", programs, folder, proxy.sockets[0].getsockname()[1]))
        for _ in range(os.cpu_count() or 1):
            start(stack, [sys.executable, "-c", "while True: pass"], folder)
        results += [await passes("busy", programs, folder, port) for _ in range(options.busy)]
    if not all(results):
        sys.exit(f"error: {results.count(False)} of {len(results)} runs have failed")


if __name__ == "__main__":
    asyncio.run(main())
