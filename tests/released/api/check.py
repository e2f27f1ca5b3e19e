#!/usr/bin/env python3
"""Fails if the public Rust API breaks a program that was written for a released commit.

Each file COMMIT.txt in this folder describes the API of one release; surface.py explains its lines. Never edit these
files. To add a release, check out its commit, run this script with --record, and commit the new file.

The check reads declarations with the features of a workspace build. It does not see behaviour, values of constants,
the order of variants, versions of dependencies, methods of types without a public path, or whether a returned future is
Send. It can report a harmless change, such as a renamed type parameter or a relaxed bound.
"""

import argparse
import subprocess
import sys
from pathlib import Path

from surface import describe, is_promise
from workspace import Workspace

HERE = Path(__file__).resolve().parent


def breaks(workspace: Workspace, released: set[str]) -> list[str]:
    """Returns a report for each released line that no longer holds."""
    current = describe(workspace, released)
    reports = []
    for line in sorted(released - current):
        replacements = sorted(new for new in current - released if new.split()[:2] == line.split()[:2])
        reports.append(f"released: {line}" + "".join(f"\n     now: {new}" for new in replacements or ["missing"]))
    return reports


def record(root: Path, releases: Path) -> None:
    def git(*arguments: str) -> str:
        return subprocess.run(["git", *arguments], cwd=root, check=True, stdout=subprocess.PIPE, text=True).stdout

    if git("status", "--porcelain", "--untracked-files=no"):
        sys.exit("error: the checkout has uncommitted changes, so its API may differ from that of the commit")
    file = releases / f"{git('rev-parse', 'HEAD')[:8]}.txt"
    promises = filter(is_promise, describe(Workspace(root), set()))
    lines = sorted(promises, key=lambda line: (line.split()[1], line))
    file.write_text("".join(f"{line}\n" for line in lines), "utf-8")
    print(file)


def check(root: Path, releases: Path) -> None:
    files = sorted(releases.glob("*.txt"))
    if not files:
        sys.exit(f"error: {releases} contains no released API")
    workspace = Workspace(root)
    failed = False
    for file in files:
        released = set(file.read_text("utf-8").splitlines())
        reports = breaks(workspace, released)
        print(*reports, f"{file.stem}: {len(reports)} of {len(released)} released declarations changed", sep="\n\n")
        failed |= bool(reports)
    if failed:
        sys.exit("error: this change breaks existing programs. Keep the released items, and add new ones beside them.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--record", action="store_true", help="write the API of the checked-out commit to a new file")
    parser.add_argument("--root", type=Path, default=HERE.parents[2], help="the checkout to read")
    parser.add_argument("--releases", type=Path, default=HERE, help="the folder that contains the released APIs")
    options = parser.parse_args()
    (record if options.record else check)(options.root, options.releases)


if __name__ == "__main__":
    main()
