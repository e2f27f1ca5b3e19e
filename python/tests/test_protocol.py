"""The protocol without I/O, in situations that a real server does not produce on request."""

import json
import time
import unittest
from dataclasses import replace
from datetime import date, datetime, timedelta, timezone
from typing import Any

import mles
from mles._errors import Violation
from mles._options import Options, channel_options, feed_options
from mles._outbox import Result
from mles._protocol import Protocol
from mles._since import read_age, start_of

URL = "wss://example.org"
SERVER = "4f1c09ab77e2"


class Script:
    """Plays the server and the clock."""

    def __init__(self, options: Options | None = None) -> None:
        self.now = 0.0
        self.results: list[Result] = []
        self.header: dict[str, Any] = {}
        options = options or channel_options(URL, channel="c", name="me")
        self.protocol = Protocol(options, lambda: self.now, lambda: 1000 + self.now)

    def open(self, **answer: object) -> dict[str, Any]:
        """Opens a connection with entries, and returns its header."""
        self.header = json.loads(self.protocol.opened(has_entries=True, has_live=True))
        self.protocol.received(self.header["entries"])
        if answer:
            self.protocol.received(json.dumps(answer) + "\n")
        return self.header

    def mark(self) -> None:
        self.protocol.received(self.header["live"])

    def entry(self, number: int, ts: int = 1, **fields: object) -> mles.Message | None:
        return self.protocol.received(
            json.dumps({"uid": "bob", "ts": ts, "at": f"{SERVER}.{number}", **fields}) + "\nx"
        )

    def send(self, *texts: str) -> None:
        for text in texts:
            self.protocol.send(text, self.results.append)

    def written(self) -> list[str | bytes]:
        return list(iter(self.protocol.next_frame, None))


class Sending(unittest.TestCase):
    def test_after_a_crash_only_the_last_ten_seconds_are_in_doubt(self) -> None:
        script = Script()
        script.open(accepted=0)
        for number, (now, text) in enumerate([(0, "old"), (20, "stored"), (21, "lost")], 1):
            script.now = now
            script.send(text)
            script.written()
            script.entry(number, accepted=number)
        script.now = 70  # The client notices the dead connection much later.
        script.protocol.closed(None, last_heard=22)
        self.assertEqual(script.open(accepted=2)["sent"], 1)
        self.assertEqual(script.written(), ["lost"])
        script.entry(9, accepted=3)
        self.assertEqual(script.results, [f"{SERVER}.{number}" for number in (1, 2, 3)])

    def test_a_message_that_only_the_answer_confirms_has_no_id(self) -> None:
        script = Script()
        script.open(accepted=0)
        script.send("a")
        script.written()
        script.protocol.closed(None)
        script.open(accepted=1)
        self.assertEqual((script.written(), script.results), ([], []))
        script.mark()
        self.assertEqual(script.results, [None])

    def test_a_server_cannot_confirm_what_was_never_written(self) -> None:
        script = Script()
        script.send("a")
        script.open(accepted=5)
        script.mark()
        self.assertEqual((script.results, script.written()), ([], ["a"]))

    def test_only_messages_before_a_too_large_one_may_have_arrived(self) -> None:
        script = Script()
        script.open(accepted=0)
        script.send("a", "too large", "b")
        script.written()
        with self.assertRaises(mles.Refused) as caught:
            script.protocol.closed(1009)
        script.protocol.stop(caught.exception)
        self.assertEqual([*map(type, script.results)], [mles.Unconfirmed, mles.Refused, mles.Refused])

    def test_a_server_without_entries_confirms_nothing(self) -> None:
        script = Script()
        script.protocol.opened(has_entries=False, has_live=False)
        script.send("a")
        self.assertEqual((script.written(), [*map(type, script.results)]), (["a"], [mles.Unconfirmed]))


class Receiving(unittest.TestCase):
    def test_an_interrupted_history_does_not_turn_into_missed_messages(self) -> None:
        script = Script()
        script.open(accepted=0, start=5)
        script.protocol.closed(None)
        self.assertEqual(script.open(accepted=0, start=7)["start"], 5)
        old, missed = script.entry(1, ts=999_000_000), script.entry(2, ts=1_001_000_000)
        self.assertEqual([it and it.age for it in (old, missed)], [mles.HISTORY, mles.MISSED])

    def test_a_gap_survives_a_connection_without_messages(self) -> None:
        script = Script()
        script.open(accepted=0, gap=True)
        script.protocol.closed(None)
        script.open(accepted=0)
        self.assertEqual([it and it.after_gap for it in (script.entry(1), script.entry(2))], [True, False])

    def test_live_drops_the_history_of_a_server_that_ignores_last(self) -> None:
        script = Script(channel_options(URL, channel="c", live=True))
        script.open(accepted=0)
        self.assertIsNone(script.entry(1))
        script.mark()
        self.assertIsNotNone(script.entry(2))

    def test_a_malformed_frame_turns_entries_off_for_one_connection(self) -> None:
        script = Script()
        script.open(accepted=0)
        self.assertRaises(Violation, script.protocol.received, "no envelope")
        for has_token in False, True:
            script.protocol.closed(1000)
            self.assertEqual('"entries"' in script.protocol.opened(has_entries=True, has_live=True), has_token)


class Feeds(unittest.TestCase):
    def test_the_cursor_of_the_confirmation_counts_only_at_the_mark(self) -> None:
        script = Script(feed_options(URL, ["a", "b.*"], last=1))
        header = script.open(feed=True, cursor="newest")
        self.assertEqual((header["channel"], header["watch"]), ("a,b.*", 1))
        script.entry(1, channel="a", cursor="first")
        script.protocol.closed(None)
        self.assertEqual(script.open(feed=True, cursor="newest")["cursor"], "first")
        self.assertIsNone(script.entry(1, channel="a", cursor="first"))
        script.mark()
        script.protocol.closed(None)
        self.assertEqual(script.open()["cursor"], "newest")

    def test_an_old_server_treats_a_feed_as_a_watcher(self) -> None:
        for first_frame in Script.mark, lambda script: script.entry(1):
            script = Script(feed_options(URL, "a"))
            script.open()
            self.assertRaisesRegex(mles.Refused, "too old", first_frame, script)

    def test_an_old_server_refuses_the_key_of_a_feed(self) -> None:
        script = Script(feed_options(URL, "a", key="k"))
        script.protocol.opened(has_entries=True, has_live=True)
        self.assertRaisesRegex(mles.Refused, "too old", script.protocol.closed, 4001)


class Reconnecting(unittest.TestCase):
    def test_a_name_that_stays_in_use_is_refused(self) -> None:
        script = Script(replace(channel_options(URL, channel="c", name="me"), waits_for_name=True))
        for script.now in 100, 129:  # The server was unreachable at first.
            script.protocol.closed(4002)
        script.now = 130
        self.assertRaisesRegex(mles.Refused, "in use", script.protocol.closed, 4002)

    def test_delays_double_up_to_30_seconds(self) -> None:
        script = Script()
        for limit in 0.5, 1, 2, 4, 8, 16, 30, 30:
            self.assertTrue(limit / 2 <= script.protocol.closed(None) <= limit)

    def test_useful_sessions_reset_the_delay_but_keep_the_limit_of_attempts(self) -> None:
        script, times = Script(), [0.0]
        for number in range(1, 40):
            script.open(accepted=0)
            script.entry(number)
            script.now += script.protocol.closed(4008)
            times.append(script.now)
        self.assertLessEqual(times[8], 4)
        self.assertGreater(min(later - earlier for earlier, later in zip(times, times[10:])), 10)


class Arguments(unittest.TestCase):
    def test_errors_and_reprs_contain_no_key(self) -> None:
        secret = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8"
        links = [
            "http://example.org/#channel=c&key=hunter2",
            "wss://example.org:hunter2/#channel=c",
            "wss://user:hunter2@example.org/#channel=c",
            "wss://example.org/#key=hunter2",
            f"wss://example.org/#key=hunter2&secret={secret[:-1]}",
            f"wss://example.org/#key=hunter2&channel=c&secret={secret}",
            f"wss://example.org/%23key=hunter2&secret={secret}",
        ]
        for link in links:
            with self.subTest(link), self.assertRaises(ValueError) as caught:
                channel_options(link)
            self.assertNotRegex(f"{caught.exception!r} {caught.exception.__context__!r}", f"hunter2|{secret[:20]}")
        self.assertNotRegex(repr(channel_options(f"{URL}/?key=hunter2#key=hunter2&secret={secret}")), "hunter2|AAEC")

    def test_invalid_arguments_fail_before_connecting(self) -> None:
        cases: list[dict[str, Any]] = [
            {"last": -1},
            {"last": 1, "live": True},
            {"name": ""},
            {"name": "x" * 4096},
            {"key": ""},
            {"secret": ""},
        ]
        for arguments in cases:
            with self.subTest(arguments), self.assertRaises(ValueError):
                Protocol(channel_options(URL, channel="c", **arguments))
        for channels in [], ["a", ""], ["a"] * 65:
            self.assertRaises(ValueError, feed_options, URL, channels)

    def test_a_secret_is_not_the_name_of_a_channel(self) -> None:
        secret = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8"
        for channel in secret, f"{secret}\n":
            self.assertRaisesRegex(ValueError, "looks like the secret", channel_options, URL, channel=channel)
        self.assertRaisesRegex(ValueError, "looks like the secret", channel_options, f"{URL}/#channel={secret}")
        for channels in f"a, {secret}", [f"{secret}*"]:
            self.assertRaisesRegex(ValueError, "looks like the secret", feed_options, URL, channels)
        for ordinary in secret.lower(), f"{secret[:-1]}9":
            self.assertEqual(channel_options(URL, channel=ordinary).channel, ordinary)

    def test_only_the_spaces_around_a_comma_are_ignored(self) -> None:
        self.assertEqual(feed_options(URL, "a, b ,c*").channel, "a,b,c*")
        self.assertEqual(feed_options(URL, ["a", " b", "c,d"]).channel, "a, b,c,d")
        for unchanged in "living room,b", "a,%20b", " a ":
            self.assertEqual(feed_options(URL, unchanged).channel, unchanged)

    def test_since_takes_an_age_or_a_time(self) -> None:
        hours = {"30m": 0.5, "30min": 0.5, "1h30m": 1.5, "1 h 1800 s": 1.5, "2 days": 48, "2w": 336, "1y": 8760}
        hours |= {"36H": 36, "30 Minutes": 0.5, "1.5h": 1.5, "1.5d": 36, "1 hour, 30 mins": 1.5, "+30m": 0.5}
        hours |= {"6mo": 180 * 24, "1 Month": 30 * 24, "2 wks": 336, "1yr": 8760, "1800000ms": 0.5, " 1h\n": 1}
        self.assertEqual({text: read_age(text) / 3600 for text in hours}, hours)
        for age in "1h", timedelta(hours=1):
            start = channel_options(URL, channel="c", since=age).start or 0
            self.assertAlmostEqual(start / 1e6, time.time() - 3600, delta=60)
        self.assertEqual(start_of(datetime(1970, 1, 2, tzinfo=timezone.utc)), 86_400_000_000)
        self.assertEqual([start_of(datetime(1960, 1, 1, tzinfo=timezone.utc)), start_of("9999y")], [0, 0])
        for invalid in "", "5", "-1h", "1,5h", "6M", "1H30M", "1h30", 3600, date(2026, 1, 1), timedelta(-1):
            self.assertRaisesRegex(ValueError, "since must be", start_of, invalid)

    def test_a_missing_link(self) -> None:
        self.assertRaisesRegex(TypeError, "link must be a str", mles.connect, None)
