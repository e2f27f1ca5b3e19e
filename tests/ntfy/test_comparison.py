"""Sends the same requests to the real ntfy server and to ours. Run this test with .ci/ntfy --compare."""

import json
import re
import unittest
from base64 import b64encode, urlsafe_b64encode
from dataclasses import dataclass, field

from servers import KEY, READ_KEY, WRONG_KEY, Mles, Ntfy, json_lines

LINK = "https://127.0.0.1/page"
PNG = bytes.fromhex("89504e470d0a1a0a0000000d49484452000000010000000108060000001f15c489")
BASIC = "Basic " + b64encode(f"alice:{KEY}".encode()).decode()
AUTH = urlsafe_b64encode(f"Bearer {KEY}".encode()).decode().rstrip("=")
NO_KEY = {"Authorization": None}

# The fields that the comparison leaves out of every answer, with the reason. ntfy has to send each of them.
IGNORED = {
    "expires": "a message stays until the history evicts it",
    "link": "an error does not point to ntfy's manual",
}


@dataclass
class Request:
    """{first} in the target stands for the id of the first message of HISTORY."""

    line: str
    headers: dict = field(default_factory=dict)
    body: str | bytes | dict | None = None
    # For an intended difference: its reason, and the status or the error code of our server.
    reason: str | None = None
    ours: int | None = None
    # The fields that differ, if both servers succeed.
    fields: tuple[str, ...] = ()

    def refused(self, code, reason):
        self.ours, self.reason = code, reason
        return self

    def differs(self, fields, reason):
        self.ours, self.fields, self.reason = 200, tuple(fields.split()), reason
        return self


def post(headers=None, body="text", query=""):
    return Request(f"POST /t-new{query}", headers or {}, body)


def post_json(**fields):
    return Request("POST /", body={"topic": "t-new"} | fields)


def poll(query, headers=None):
    return Request(f"GET /t-a/json?poll=1&{query}", headers or {})


HISTORY = [
    Request("POST /t-a", {"Title": "Disk", "Priority": "high", "Tags": "nas,disk"}, "full"),
    Request("POST /t-a", {"Tags": "nas"}, "fine"),
    Request("POST /t-a", {"Priority": "min"}, "last"),
    Request("POST /t-b", {}, "other"),
]

SILENT = "the server refuses what it would otherwise fail to do silently"
FORM = "the limits of an alert in spec/chat.md"
TYPE = "the server names no charset, and no type for unknown data"

REQUESTS = [
    # Texts and fields
    post(),
    Request("PUT /t-new", body="Wärme 警报 🔥"),
    post(body=""),
    post(body=" \n two\nlines \n"),
    post(body="**Bug**\nreport (priority urgent)"),
    post({"Title": "Wärme", "Priority": "urgent", "Tags": "a, b", "Click": LINK}),
    post({"X-Title": "T", "X-Priority": "2", "X-Tags": "a", "X-Click": LINK}),
    post({"t": "T", "p": "MAX", "ta": "a"}),
    post({"Title": "=?UTF-8?B?V8Okcm1l?=", "Tags": "=?UTF-8?Q?k=C3=BCche?=,b"}),
    post({"Title": "header"}, query="?title=query"),
    post({"Message": r"one\ntwo"}, ""),
    post({"Message": "header"}).differs("warning", "the header is ignored"),
    post({"Priority": "u=3, i"}),
    post({"Priority": "6"}),
    post({"Priority": "default"}).differs("priority", "an alert has no marker for the default priority"),
    post({"Firebase": "no", "Cache": "yes"}),
    post(body="", query="?t=A+B&m=x%26y&prio=low&tag=a,b"),
    post({"Title": "x" * 201}).differs("title warning", FORM),
    post({"Title": "**bold**"}).differs("title", FORM),
    post({"Tags": "two words"}).differs("tags", FORM),
    post({"Tags": ",".join("abcdefghijk")}).differs("tags warning", FORM),
    post({"Click": "geo:0,0"}).differs("click warning", FORM),
    post({"Click": f"{LINK}?q=two words"}).differs("click warning", FORM),
    post(body="", query="?x-title=T&x-priority=4&x-message=m"),
    post({"Content-Encoding": "utf-8"}).differs("warning", "the header is ignored"),
    post(query="?name=").differs("warning", "the parameter names the sender"),
    post(body="x" * 5000).differs("attachment message", "a text of this size does not become a file"),
    # JSON
    post_json(message="Wärme\n2", title="T", priority=4, tags=["a", "b"], click=LINK),
    post_json(),
    post_json(Title="T", MESSAGE="m", Priority=5),
    post_json(message="half \ud83d"),
    Request("POST /", body='{"Topic":"t-new"} and more'),
    post_json(message="x", title=None, priority=0, tags=None),
    post_json(message=r"C:\new"),
    post_json(priority=6),
    post_json(topic="a/b"),
    Request("POST /", {"Title": "header", "Tags": "a"}, {"topic": "t-new", "title": "JSON"}),
    Request("POST /", body={"message": "no topic"}),
    Request("POST /", body="not JSON"),
    # Files
    post({"Filename": "a.png", "Title": "T", "Message": "caption"}, PNG),
    post(body=PNG),
    post({"Filename": "a.pdf"}, b"%PDF-1.4\n\xff"),
    post({"Filename": "a.txt"}).differs("attachment", TYPE),
    post(body=b"\xff\x00\x01").differs("attachment", TYPE),
    post({"Attach": LINK}).differs("attachment click", "Attach replaces a missing Click"),
    # Options that our server ignores or refuses
    post({"Icon": LINK}).differs("icon warning", "Icon is ignored"),
    post({"Markdown": "yes"}).differs("content_type warning", "Markdown is ignored"),
    post({"Actions": f"view, Open, {LINK}"}).differs("actions click", "the action becomes the link"),
    post({"Email": "alice@example.invalid"}).differs("", "the alert matters more than its copy"),
    post({"Call": "yes"}).differs("", "the alert matters more than its copy"),
    post({"Delay": "10m"}).refused(40000, SILENT),
    post({"Cache": "no"}).refused(40000, SILENT),
    post({"Template": "yes", "Message": "{{.a}}"}, {"a": 1}).refused(40000, SILENT),
    post(query="?up=1").refused(40000, SILENT),
    Request("GET /t-new/publish?message=text").refused(40000, SILENT),
    # Updates
    Request("POST /t-c/disk", {"Title": "Firing", "Priority": "5", "Tags": "fire"}, "full"),
    Request("POST /t-c", {"X-Sequence-ID": "disk", "Title": "Resolved"}, "fine"),
    Request("POST /t-c/disk?sid=other", body="the path wins"),
    Request("PUT /t-c/disk/clear"),
    Request("DELETE /t-c/disk"),
    Request("POST /", body={"topic": "t-c", "sequence_id": "x" * 47}),
    Request(f"PUT /t-c/{'x' * 47}/read"),
    Request("DELETE /t-c/disk", {"Authorization": f"Bearer {READ_KEY}"}),
    Request("DELETE /t-c/unknown").differs("warning", "no alert was changed"),
    Request("GET /t-c/json?poll=1"),
    Request("GET /t-c/json?poll=1&priority=5"),
    post(query="?sid=a.b").differs("", "any text can name a sequence"),
    # Subscriptions
    poll(""),
    poll("since=all"),
    poll("since=none"),
    poll("since=latest"),
    poll("since=10m"),
    poll("since=1700000000"),
    poll("since=4102444800"),
    poll("since={first}"),
    poll("since=nFS3knfcQ1xe"),
    poll("since=yesterday"),
    poll("id={first}"),
    poll("title=Disk"),
    poll("x-title=Disk"),
    poll("message=fine"),
    poll("priority=high,3"),
    poll("priority=6"),
    poll("tags=disk,nas"),
    Request("GET /t-a/json", {"X-Poll": "yes", "X-Tags": "nas"}),
    Request("GET /t-a,t-b/json?poll=1&since=latest"),
    Request("GET /t-empty/json?poll=1"),
    Request("GET /t-a/ws"),
    # Keys and other routes
    post({"Authorization": BASIC}),
    post(NO_KEY, query=f"?auth={AUTH}"),
    post(NO_KEY),
    post({"Authorization": f"Bearer {WRONG_KEY}"}),
    post({"Authorization": f"Bearer {READ_KEY}"}),
    poll("", NO_KEY),
    poll("", {"Authorization": f"Bearer {WRONG_KEY}"}),
    Request("POST /forbidden", body="text"),
    Request("POST /t-a.b", body="text").refused(40009, "the error names the cause, whereas ntfy answers 404"),
    Request("GET /t-a,t-b/auth"),
    Request("GET /t-a,forbidden/auth"),
    Request("GET /v1/health", NO_KEY),
    Request("GET /v1/unknown"),
]


def normalize(answer, seen):
    """Replaces what no two servers have in common, and adds the names of all fields to `seen`."""
    seen.update(answer)
    # Our sequence IDs start with a prefix for the sender. A message that names none gets one of 12 characters.
    if own := re.fullmatch("[0-9a-f]{16}-(.+)", answer.get("sequence_id", "")):
        answer["sequence_id"] = own[1]
        if len(own[1]) == len(answer["id"]):
            del answer["sequence_id"]
    variable = {"id": str, "time": int, "url": str, "error": str}
    result = {}
    for name, value in answer.items():
        if type(value) is variable.get(name):
            result[name] = name.upper()
        elif name not in IGNORED:
            result[name] = normalize(value, seen) if isinstance(value, dict) else value
    return result


def answers(server, seen):
    """Returns the status and the normalized lines for each of REQUESTS."""

    def send(request, first=""):
        method, target = request.line.format(first=first).split()
        return server.request(method, target, request.headers, request.body)

    with server:
        ids = [json.loads(send(request)[1])["id"] for request in HISTORY]
        responses = [send(request, ids[0]) for request in REQUESTS]
    return [(status, [normalize(line, seen) for line in json_lines(body)]) for status, body in responses]


class Comparison(unittest.TestCase):
    maxDiff = None

    def test_same_answers(self):
        their_fields: set[str] = set()
        our_fields: set[str] = set()
        for request, theirs, ours in zip(REQUESTS, answers(Ntfy(), their_fields), answers(Mles(), our_fields)):
            with self.subTest(f"{request.line} {request.headers} {request.body!r:.80}"):
                if request.reason is None:
                    self.assertEqual(theirs, ours, "ntfy's answer is first")
                else:
                    self.assert_difference(request, theirs, ours)
        self.assertLessEqual(set(IGNORED), their_fields - our_fields, "a field in IGNORED no longer differs")

    def assert_difference(self, request, theirs, ours):
        explanation = f"expected a difference ({request.reason}), but ntfy has answered {theirs}, and we {ours}"
        self.assertNotEqual(theirs, ours, explanation)
        (_, [their_answer]), (status, [our_answer]) = theirs, ours
        self.assertEqual(our_answer.get("code", status), request.ours, explanation)
        if request.fields:
            different = {name for name in their_answer | our_answer if their_answer.get(name) != our_answer.get(name)}
            self.assertEqual(different, set(request.fields), explanation)
