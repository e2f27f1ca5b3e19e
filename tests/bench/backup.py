#!/usr/bin/env python3
"""Measures the memory and the writes of backups and restores, for a small archive and one of ten times its size.

    tests/bench/backup.py target/dist/mles [--texts 1000000] [--photos 1000]

A photo has 2 MB. The server runs during the backups. It needs GNU time, and four times the archive's size in $TMPDIR.
"""

import argparse
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from archive import fill, running

PHOTO_BYTES = 2_000_000


def measure(label: str, command: list[str], home: Path) -> int:
    """Prints the cost of a command, and returns its peak memory in KiB."""
    variables = {**os.environ, "XDG_DATA_HOME": str(home)}
    done = subprocess.run(
        ["time", "-f", "%e %M %O", *command], env=variables, capture_output=True, text=True, check=False
    )
    if done.returncode:
        sys.exit(done.stderr)
    seconds, peak, blocks = done.stderr.splitlines()[-1].split()
    print(f"  {label:14} {seconds:>6} s, peak {int(peak) / 1024:5.1f} MiB, {int(blocks) * 512 / 1e6:6.0f} MB written")
    return int(peak)


def peaks(program: str, folder: Path, texts: int, photos: int) -> list[int]:
    print(f"{texts} texts and {photos} photos")
    file, backups, new = folder / "history.db", folder / "backups", folder / "new"
    fill(program, file, texts)
    with running(program, file) as server:
        for _ in range(photos):
            server.request("POST", "/mles/photos", b"\xff" + os.urandom(PHOTO_BYTES - 1))
        command = [program, "backup", str(backups), "--port", str(server.port)]
        found = [measure(label, command, folder) for label in ("first backup", "second backup")]
    first, second = ({photo.stat().st_ino for photo in saved.iterdir()} for saved in sorted(backups.glob("*/*-files")))
    print(f"  the second backup contains {len(second)} photos, and has written {len(second - first)} of them")
    command = [program, "restore", str(backups), "--config", str(new / "mles.toml")]
    # The second restore compares the backup with the messages of the first one.
    return [*found, measure("restore", command, new), measure("second restore", command, new)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--texts", type=int, default=1_000_000)
    parser.add_argument("--photos", type=int, default=1000)
    options = parser.parse_args()
    results = []
    for divisor in 10, 1:
        with tempfile.TemporaryDirectory() as folder:
            results.append(peaks(options.program, Path(folder), options.texts // divisor, options.photos // divisor))
    ratios = [large / small for small, large in zip(*results, strict=True)]
    print("ratios of the peaks:", *(f"{ratio:.2f}" for ratio in ratios))
    if max(ratios) > 1.5:
        sys.exit("error: the memory of a command grows with the archive")


if __name__ == "__main__":
    main()
