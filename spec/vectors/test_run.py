"""What run.py says when a program fails it: python3 -m unittest discover spec/vectors"""

import pathlib
import subprocess
import sys
import unittest

RUN = [sys.executable, str(pathlib.Path(__file__).with_name("run.py"))]


def run(*words):
    return subprocess.run([*RUN, *words], capture_output=True, text=True, timeout=60, check=False)


class Failures(unittest.TestCase):
    def test_a_program_that_ends(self):
        done = run("auth", "--", "sh", "-c", "exit 7")
        self.assertEqual((done.returncode, done.stderr), (2, ""))
        self.assertIn("ended with status 7", done.stdout)

    def test_a_program_that_prints_something_else(self):
        done = run("auth", "--", "echo", "hello")
        self.assertEqual((done.returncode, done.stderr), (2, ""))
        self.assertIn("not a line of JSON: 'hello'", done.stdout)

    def test_a_reader_that_has_enough(self):
        wrong = subprocess.Popen(
            [*RUN, "headers", "--", "sed", "-u", "s/.*/1/"], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        )
        self.assertTrue(wrong.stdout.readline().startswith("headers/"))
        wrong.stdout.close()  # As `head -n 1` does.
        self.assertEqual(wrong.stderr.read(), "")
        wrong.stderr.close()
        self.assertEqual(wrong.wait(60), 2)


if __name__ == "__main__":
    unittest.main()
