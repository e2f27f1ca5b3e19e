"""Runs each test of this folder in a sandbox of its own. It needs root.

    run.py [WORD]    runs all tests, or those whose name contains WORD

$MLES names the server, by default target/debug/mles. `.ci/run recipes` installs the other programs.
"""

import os
import subprocess
import sys
import unittest
from collections.abc import Iterator
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
MODULES = [str(path) for path in (HERE, ROOT / "python/src", ROOT / "python/tests")]


def names_in(suite: unittest.TestSuite) -> Iterator[str]:
    for test in suite:
        yield from names_in(test) if isinstance(test, unittest.TestSuite) else [test.id()]


def passes(name: str) -> bool:
    program = Path(os.environ.get("MLES", ROOT / "target/debug/mles")).resolve()
    env = os.environ | {"MLES": str(program), "PYTHONPATH": ":".join(MODULES)}
    command = [str(HERE / "sandbox"), sys.executable, "-B", "-m", "unittest", name]
    done = subprocess.run(command, env=env, capture_output=True, text=True, check=False)
    print(f"{name}: FAILED\n{done.stdout}{done.stderr}" if done.returncode else f"{name}: passed", flush=True)
    return done.returncode == 0


def main(word: str = "") -> None:
    sys.path[:0] = MODULES
    loader = unittest.TestLoader()
    names = [name for name in names_in(loader.discover(str(HERE))) if word in name]
    if loader.errors or not names:
        sys.exit("\n".join(map(str, loader.errors)) or f"error: no test matches {word!r}")
    if failed := [name for name in names if not passes(name)]:
        sys.exit(f"error: {len(failed)} of {len(names)} tests failed")


if __name__ == "__main__":
    main(*sys.argv[1:])
