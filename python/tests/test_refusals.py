"""A server whose application refuses messages and clients (E5.3, A7.1)."""

import unittest

import mles
from test_protocol import SERVER, Script


def after_refusal() -> Script:
    script = Script()
    script.open(accepted=0)
    script.send("one", "spam", "three")
    script.written()
    script.entry(1, accepted=1)
    script.protocol.received('{"refused":2,"reason":"no\\u001b spam"}\n')
    return script


class Refusals(unittest.TestCase):
    def test_only_the_refused_message_fails(self) -> None:
        script = after_refusal()
        self.assertEqual(script.written(), [script.header["refusals"], "three"])
        script.entry(2, accepted=3)

        first, refused, last = script.results
        self.assertEqual((first, last), (f"{SERVER}.1", f"{SERVER}.2"))
        self.assertIsInstance(refused, mles.Refused)
        self.assertEqual(str(refused), "the server has refused the message: no spam")

    def test_after_a_crash_the_placeholder_keeps_the_numbers(self) -> None:
        script = after_refusal()
        script.protocol.closed(None)
        self.assertEqual(script.open(accepted=0)["sent"], 0)
        self.assertEqual(script.written(), ["one", script.header["refusals"], "three"])

        script.entry(2, accepted=1)
        script.protocol.received('{"refused":2,"reason":""}\n')
        self.assertEqual((len(script.results), script.protocol.outbox.reports.unstored), (2, 0))

    def test_a_message_that_is_refused_after_its_receipt_counts_as_not_stored(self) -> None:
        script = after_refusal()
        script.protocol.closed(None)
        script.open(accepted=0)
        script.written()
        script.protocol.received('{"refused":1,"reason":"repeated"}\n')
        self.assertEqual(script.protocol.outbox.reports.unstored, 1)

    def test_after_a_refusal_each_receipt_permits_one_more_message(self) -> None:
        script = after_refusal()
        script.send("four", "five", "six")
        self.assertEqual(script.written()[1:], ["three"])
        script.entry(2, accepted=3)
        self.assertEqual(script.written(), ["four", "five"])

    def test_the_reason_of_an_application_replaces_the_advice_about_a_key(self) -> None:
        script = Script()
        script.open()
        with self.assertRaises(mles.Refused) as raised:
            script.protocol.closed(4001, "refused: your auth cookie has expired")
        self.assertEqual(str(raised.exception), "refused: your auth cookie has expired")
