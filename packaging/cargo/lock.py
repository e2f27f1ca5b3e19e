#!/usr/bin/env python3
"""Keeps the lock file of this package in step with that of the workspace: the same version of each library.

lock.py           writes Cargo.lock
lock.py --check   fails if that would change it
"""

import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
LOCK = HERE / "Cargo.lock"


def main() -> None:
    before = LOCK.read_text("utf-8")
    LOCK.write_bytes((HERE / "../../Cargo.lock").read_bytes())
    # Cargo takes out what this package does not need.
    subprocess.run(["cargo", "update", "--workspace", "--quiet", f"--manifest-path={HERE}/Cargo.toml"], check=True)
    if sys.argv[1:] == ["--check"] and LOCK.read_text("utf-8") != before:
        LOCK.write_text(before, "utf-8")
        sys.exit("error: packaging/cargo/Cargo.lock is not in step with Cargo.lock: run packaging/cargo/lock.py")


if __name__ == "__main__":
    main()
