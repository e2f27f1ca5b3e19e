"""Checks writing-a-client.md against the example files: python -m unittest discover spec/examples

The tests of the conformance tester run the clients themselves.
"""

import json
import re
import unittest
from pathlib import Path

from siphash import siphash

EXAMPLES = Path(__file__).parent
PAGE = (EXAMPLES.parent / "writing-a-client.md").read_text(encoding="utf-8")


class Page(unittest.TestCase):
    def test_the_page_shows_the_files_in_full(self) -> None:
        shown = re.findall(r"^```python\n(.*?)^```$", PAGE, re.DOTALL | re.MULTILINE)
        names = ["first_client.py", "client.py", "siphash.py", "client_entries.py"]
        self.assertEqual(shown, [(EXAMPLES / name).read_text(encoding="utf-8") for name in names])

    def test_the_hashes_on_the_page_are_right(self) -> None:
        rows = re.findall(r"\| `(.+)` \| `(.+)` \| `(.+)` \| `([0-9a-f]{16})` \|", PAGE)
        self.assertTrue(rows)
        for uid, channel, key, auth in rows:
            self.assertEqual(f"{siphash((uid + channel + key).encode()):016x}", auth)


class Hash(unittest.TestCase):
    def test_siphash_matches_the_vectors(self) -> None:
        cases = json.loads((EXAMPLES.parent / "vectors/auth.json").read_text(encoding="utf-8"))
        self.assertTrue(cases)
        for case in cases:
            given = case["input"]
            text = given["uid"] + given["channel"] + (given["key"] or "")
            self.assertEqual(f"{siphash(text.encode()):016x}", case["expect"]["hash"], case["id"])
