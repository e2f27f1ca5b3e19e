#!/usr/bin/env python3
"""Counts the bytes that reach a block device while 50 sensors each publish 20 bytes a minute over HTTPS.

    sudo tests/bench/sensors.py target/dist/mles [OTHER_MLES...] [--minutes 100]

All programs run at the same time, each on its own ext4 file system with default options, in a loop device.
The count begins with a running server, and includes the file system's journal. The servers keep messages for
an hour, so the first ones expire in minute 90. One message is deleted after a third of the time.
For comparison, each text also overwrites a part of a plain file, followed by `fdatasync`.
"""

import argparse
import http.client
import json
import os
import sqlite3
import ssl
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

from replica import running

SENSORS = 50
# The minutes for each line of the result.
PERIOD = 10


@contextmanager
def disk() -> Iterator[Path]:
    with tempfile.NamedTemporaryFile() as image, tempfile.TemporaryDirectory() as folder:
        image.truncate(1 << 30)
        # Otherwise the kernel would initialise the file system during the measurement.
        subprocess.run(["mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", image.name], check=True)
        subprocess.run(["mount", "-o", "loop", image.name, folder], check=True)
        try:
            yield Path(folder)
        finally:
            subprocess.run(["umount", folder], check=True)


def written(folder: Path) -> int:
    subprocess.run(["sync", "--file-system", folder], check=True)
    device = folder.stat().st_dev
    return 512 * int(Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()[6])


def post(port: int, channel: str, text: str) -> str:
    """Returns the message's id."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with closing(http.client.HTTPSConnection("127.0.0.1", port, context=context)) as connection:
        connection.request("POST", f"/mles/{channel}", text)
        response = connection.getresponse()
        if response.status != 200:
            sys.exit(f"a server answers with status {response.status}")
        return str(json.load(response)["id"])


def erase(program: str, port: int, channel: str, message: str) -> None:
    options = ["--port", str(port), "--channel", channel, "--id", message, "--no-rewrite", "--yes"]
    subprocess.run([program, "erase", *options], check=True, capture_output=True)


def report(title: str, before: list[int], after: list[int], minutes: int) -> None:
    costs = ((end - start) / (minutes * SENSORS) / 1000 for start, end in zip(before, after, strict=True))
    print(f"{title:>12}", *(f"{cost:6.1f}" for cost in costs), flush=True)


def measure(servers: list[tuple[str, int]], folders: list[Path], minutes: int) -> None:
    """The last folder is for the plain file."""
    plain = os.open(folders[-1] / "plain", os.O_WRONLY | os.O_CREAT)
    os.write(plain, bytes(20 * minutes * SENSORS))
    first = latest = [written(folder) for folder in folders]

    began = time.monotonic()
    for number in range(1, minutes * SENSORS + 1):
        time.sleep(max(0, began + number * 60 / SENSORS - time.monotonic()))
        channel, text = f"house.sensor{number % SENSORS}", f"{number:020}"
        for program, port in servers:
            message = post(port, channel, text)
            if number == minutes * SENSORS // 3:
                erase(program, port, channel, message)
        os.pwrite(plain, text.encode(), 20 * (number - 1))
        os.fdatasync(plain)

        if number % (PERIOD * SENSORS) == 0:
            earlier, latest = latest, [written(folder) for folder in folders]
            report(f"minute {number // SENSORS}", earlier, latest, PERIOD)

    report("whole run", first, [written(folder) for folder in folders], minutes)
    os.close(plain)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", nargs="+")
    parser.add_argument("--minutes", type=int, default=100)
    options = parser.parse_args()
    print("kB for each message:", ", ".join([*options.programs, "fdatasync"]))

    with ExitStack() as disks:
        os.environ["XDG_DATA_HOME"] = disks.enter_context(tempfile.TemporaryDirectory())
        folders = [disks.enter_context(disk()) for _ in range(len(options.programs) + 1)]
        files = list(zip(options.programs, (folder / "history.db" for folder in folders), strict=False))
        with ExitStack() as processes:
            servers = [(name, processes.enter_context(running(name, file, keep="1h")).port) for name, file in files]
            measure(servers, folders, options.minutes)

        for program, file in files:
            with closing(sqlite3.connect(file)) as connection:
                (archived,) = connection.execute("SELECT count(*) FROM archived").fetchone()
            print(f"{program} keeps {archived} of {options.minutes * SENSORS} messages")


if __name__ == "__main__":
    main()
