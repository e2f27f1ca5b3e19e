#!/usr/bin/env python3
"""Counts the bytes that reach a block device while 50 sensors each publish 20 bytes a minute over HTTPS.

    sudo tests/bench/sensors.py target/dist/mles [OTHER_MLES...] [--minutes 30] [--warm-up 11]

All programs run at the same time, each on its own ext4 file system with default options, in a loop device.
The count includes the file system's journal, and what the server writes when it stops.
"""

import argparse
import http.client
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
# These messages bring the write-ahead log to its lasting size. A file that grows needs more of the journal.
# They follow the warm-up, because the server empties its log once, ten minutes after its start.
FILLERS, FILLER = 200, "x" * 15000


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


def post(ports: list[int], channel: str, text: str) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    for port in ports:
        with closing(http.client.HTTPSConnection("127.0.0.1", port, context=context)) as connection:
            connection.request("POST", f"/mles/{channel}", text)
            if (status := connection.getresponse().status) != 200:
                sys.exit(f"a server answers with status {status}")


def publish(ports: list[int], minutes: int) -> None:
    began = time.monotonic()
    for number in range(minutes * SENSORS):
        time.sleep(max(0, began + (number + 1) * 60 / SENSORS - time.monotonic()))
        post(ports, f"house.sensor{number % SENSORS}", f"{number:020}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", nargs="+")
    parser.add_argument("--minutes", type=int, default=30)
    parser.add_argument("--warm-up", type=int, default=11, metavar="MINUTES")
    options = parser.parse_args()
    with ExitStack() as disks:
        os.environ["XDG_DATA_HOME"] = disks.enter_context(tempfile.TemporaryDirectory())
        folders = [disks.enter_context(disk()) for _ in options.programs]
        with ExitStack() as servers:
            pairs = zip(options.programs, folders, strict=True)
            starts = (running(program, folder / "history.db") for program, folder in pairs)
            ports = [servers.enter_context(start).port for start in starts]
            publish(ports, options.warm_up)
            for _ in range(FILLERS):
                post(ports, "filler", FILLER)
            before = [written(folder) for folder in folders]
            publish(ports, options.minutes)
        counts = [written(folder) - start for folder, start in zip(folders, before, strict=True)]
        for program, folder, count in zip(options.programs, folders, counts, strict=True):
            with closing(sqlite3.connect(folder / "history.db")) as file:
                (archived,) = file.execute("SELECT count(*) FROM archived").fetchone()
            if archived != FILLERS + (options.warm_up + options.minutes) * SENSORS:
                sys.exit(f"{program} has archived only {archived} messages")
            print(
                f"{program}: {count * 1440 / options.minutes / 1e9:.2f} GB a day, {count / counts[0]:.2f} x the first"
            )


if __name__ == "__main__":
    main()
