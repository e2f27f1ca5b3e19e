"""The unmodified ntfy command, Apprise and aiontfy use our server. Run these tests with .ci/ntfy."""

import asyncio
import json
import random
import select
import subprocess
import time
import unittest
from contextlib import asynccontextmanager, contextmanager
from urllib.parse import urlsplit

import aiohttp
import aiontfy
from aiontfy import exceptions
from servers import HOST, KEY, PROGRAMS, READ_KEY, TIMEOUT, WRONG_KEY, Mles, json_lines
from yarl import URL

server = Mles()

TITLE, TEXT = "Wärme 警报 🔥", "Первая строка\nzweite Zeile ✓"
LINK = f"https://{HOST}/camera?room=1"
# It is larger than the part of a message that the server keeps for an event.
FILE = random.Random(1).randbytes(300_000)


def setUpModule():
    unittest.enterModuleContext(server)


def content(event):
    """The fields of an event that its sender has chosen."""
    return {name: value for name, value in event.items() if name not in ("id", "time", "event", "topic", "sequence_id")}


def texts(events):
    return [event["message"] for event in events]


class Case(unittest.TestCase):
    """Each test has its own topic."""

    def setUp(self):
        self.topic = f"t-{type(self).__name__}-{self._testMethodName}"[:60]

    def stored(self):
        status, body = server.request("GET", f"/{self.topic}/json?poll=1")
        self.assertEqual(status, 200, body)
        return json_lines(body)

    def post(self, text, topic=None, **headers):
        status, body = server.request("POST", f"/{topic or self.topic}", headers, text)
        self.assertEqual(status, 200, body)
        return json.loads(body)

    def assert_downloads(self, url, expected):
        path = urlsplit(url).path
        self.assertEqual(url, server.url + path)
        self.assertEqual(server.request("GET", path, {"Authorization": f"Bearer {READ_KEY}"}), (200, expected))
        self.assertEqual(server.request("GET", path, {"Authorization": None})[0], 403)


class Command(Case):
    def command(self, action, *options, login=("--token", KEY), topic=None):
        # Without a default host, the command would use the public server for a plain topic.
        config = server.write("client.yml", f"default-host: {server.url}\n")
        return [PROGRAMS / "ntfy", action, "--config", config, *login, *options, f"{server.url}/{topic or self.topic}"]

    def succeed(self, *command):
        result = server.run(*command)
        self.assertEqual(result.returncode, 0, result.stderr)
        return json_lines(result.stdout)

    def publish(self, *options, text=None, **settings):
        [event] = self.succeed(*self.command("publish", *options, **settings), *([text] if text else []))
        return event

    def poll(self, *options, **settings):
        return self.succeed(*self.command("subscribe", "--poll", *options, **settings))

    @contextmanager
    def subscription(self, *command):
        """Runs a subscriber, and yields a function that waits for its next event."""
        with server.process(*command, stdout=subprocess.PIPE, bufsize=0) as subscriber:

            def receive():
                self.assertTrue(select.select([subscriber.stdout], [], [], TIMEOUT)[0], "no event has arrived")
                return json.loads(subscriber.stdout.readline())

            yield receive

    def assert_refused(self, code, *options, **settings):
        result = server.run(*self.command("publish", *options, **settings), "text")
        self.assertNotEqual(result.returncode, 0)
        self.assertIn(f'"code":{code}', result.stderr)
        self.assertEqual(self.stored(), [])

    def test_text(self):
        event = self.publish(text="Backup done")
        self.assertEqual(content(event), {"message": "Backup done"})
        self.assertEqual((event["event"], event["topic"]), ("message", self.topic))
        self.assertAlmostEqual(event["time"], time.time(), delta=TIMEOUT)
        self.assertEqual(self.poll(), [event])

    def test_no_text(self):
        self.assertEqual(content(self.publish()), {"message": "triggered"})

    def test_all_fields(self):
        event = self.publish("--title", TITLE, "--priority", "max", "--tags", "fire,küche", "--click", LINK, text=TEXT)
        expected = {"title": TITLE, "message": TEXT, "priority": 5, "tags": ["fire", "küche"], "click": LINK}
        self.assertEqual(content(event), expected)
        self.assertEqual(self.poll(), [event])
        [message] = json_lines(server.request("GET", f"/mles/{self.topic}/messages")[1])
        self.assertEqual(message["payload"], f"**{TITLE}**\n{TEXT} (link {LINK}) (tags fire,küche) (priority urgent)")

    def test_text_that_resembles_fields(self):
        text = f"**Bug**\nreport (link {LINK}) (priority urgent)"
        self.publish(text=text)
        self.assertEqual([content(it) for it in self.poll()], [{"message": text}])

    def test_ignored_options(self):
        event = self.publish(
            "--markdown", "--icon", LINK, "--actions", f"view, Open, {LINK}", "--email", "a@example.invalid", text="x"
        )
        self.assertRegex(event.pop("warning"), "Email was ignored.*Icon was ignored.*Markdown was ignored")
        self.assertEqual(content(event), {"message": "x", "click": LINK})

    def test_attach_becomes_the_link(self):
        self.assertEqual(content(self.publish("--attach", LINK, text="x")), {"message": "x", "click": LINK})

    def test_file(self):
        event = self.publish("--file", server.write("Prüfung 1.bin", FILE), "--title", TITLE, text="page 1")
        self.assertEqual(self.poll(), [event])
        self.assertEqual((event["title"], event["message"]), (TITLE, "page 1"))
        self.assertEqual((event["attachment"]["name"], event["attachment"]["size"]), ("Prüfung 1.bin", len(FILE)))
        self.assert_downloads(event["attachment"]["url"], FILE)

    def test_text_file(self):
        event = self.publish("--file", server.write("log.txt", " a\n"))
        self.assertEqual(event["message"], "You received a file: log.txt")
        self.assert_downloads(event["attachment"]["url"], b" a\n")

    def test_file_beyond_the_history(self):
        self.assert_refused(41301, "--file", server.write("large.bin", FILE * 4))

    def test_live_subscription(self):
        first = self.post("before")
        command = self.command("subscribe", "--since", "all", topic=f"{self.topic},{self.topic}-2")
        with self.subscription(*command) as receive:
            # The replay shows that the subscription is open.
            self.assertEqual(receive(), first)
            for topic in self.topic, f"{self.topic}-2":
                self.post("for others", f"{self.topic}-3")
                sent = self.post(TEXT, topic, Title=TITLE)
                self.assertEqual(receive(), sent)

    def test_since(self):
        other = f"{self.topic}-2"
        sent = [self.post(text, topic) for text, topic in zip("abcd", [self.topic, other] * 2)]
        for since, expected in [
            (sent[0]["id"], "bcd"),
            (sent[1]["id"], "cd"),
            (sent[3]["id"], ""),
            (str(sent[0]["time"]), "abcd"),
            (str(sent[3]["time"] + 1), ""),
            ("10m", "abcd"),
            ("latest", "cd"),
        ]:
            with self.subTest(since):
                self.assertEqual(texts(self.poll("--since", since, topic=f"{self.topic},{other}")), list(expected))

    def test_filters_in_the_configuration(self):
        self.post("no tag", Priority="high")
        self.post("low priority", Tags="disk")
        self.post("both", Priority="urgent", Tags="nas,disk")
        entry = {"topic": f"{server.url}/{self.topic}", "token": KEY, "if": {"priority": "high,urgent", "tags": "disk"}}
        config = server.write("filters.yml", json.dumps({"default-host": server.url, "subscribe": [entry]}))
        command = [PROGRAMS / "ntfy", "subscribe", "--config", config, "--from-config", "--since", "all"]
        with self.subscription(*command) as receive:
            self.assertEqual(receive()["message"], "both")

    def test_password(self):
        event = self.publish(text="x", login=("--user", f"alice:{KEY}"))
        self.assertEqual(self.poll(login=("--user", f"reader:{READ_KEY}")), [event])

    def test_wrong_keys(self):
        self.assert_refused(40101, login=("--token", WRONG_KEY))
        self.assert_refused(40101, login=("--user", f"alice:{WRONG_KEY}"))
        self.assert_refused(40301, login=("--token", READ_KEY))
        self.assert_refused(40301, login=())
        self.assert_refused(40301, topic="forbidden")

    def test_wrong_key_reads_nothing(self):
        self.post("secret")
        result = server.run(*self.command("subscribe", "--poll", login=("--token", WRONG_KEY)))
        self.assertEqual(result.stdout, "")
        self.assertIn('"code":40101', result.stderr)

    def test_refused_options(self):
        for code, *options in [
            (40007, "--priority", "6"),
            (40000, "--delay", "10m"),
            (40000, "--template", "yes"),
            (40000, "--no-cache"),
        ]:
            with self.subTest(options):
                self.assert_refused(code, *options)


class Apprise(Case):
    def ntfy_url(self, query="", login=f"{KEY}@", auth="token"):
        # In any other mode, Apprise may use the public server.
        return f"ntfys://{login}{HOST}:{server.port}/{self.topic}?mode=private&auth={auth}&{query}"

    def webhook_url(self, scheme, query="", key=KEY):
        return f"{scheme}://alice:{key}@{HOST}:{server.port}/mles/{self.topic}/webhook{query}"

    def notify(self, url, *options):
        return server.run(PROGRAMS / "apprise", "-vv", "--title", TITLE, "--body", TEXT, *options, url)

    def deliver(self, url, *options):
        result = self.notify(url, *options)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        [event] = self.stored()
        return event

    def assert_delivers_file(self, url):
        event = self.deliver(url, "--attach", server.write("scan.bin", FILE))
        self.assertEqual((event["title"], event["message"], event["attachment"]["name"]), (TITLE, TEXT, "scan.bin"))
        self.assert_downloads(event["attachment"]["url"], FILE)

    def test_all_fields(self):
        event = self.deliver(self.ntfy_url(f"priority=high&tags=disk,nas&click=https://{HOST}/nas"))
        expected = {"priority": 4, "tags": ["disk", "nas"], "click": f"https://{HOST}/nas"}
        self.assertEqual(content(event), {"title": TITLE, "message": TEXT} | expected)

    def test_password(self):
        event = self.deliver(self.ntfy_url(login=f"alice:{KEY}@", auth="basic"))
        self.assertEqual(content(event), {"title": TITLE, "message": TEXT})

    def test_file(self):
        self.assert_delivers_file(self.ntfy_url())

    def test_json_webhook(self):
        event = self.deliver(self.webhook_url("jsons", "?-tags=/type&-priority=high"), "--notification-type", "failure")
        self.assertEqual(content(event), {"title": TITLE, "message": TEXT, "priority": 4, "tags": ["failure"]})

    def test_form_webhook(self):
        self.assertEqual(content(self.deliver(self.webhook_url("forms"))), {"title": TITLE, "message": TEXT})

    def test_form_webhook_with_file(self):
        self.assert_delivers_file(self.webhook_url("forms"))

    def test_refusals(self):
        for status, url in [
            (401, self.ntfy_url(login=f"{WRONG_KEY}@")),
            (400, self.ntfy_url("delay=10m")),
            (403, self.webhook_url("jsons", key=READ_KEY)),
        ]:
            with self.subTest(url):
                result = self.notify(url)
                self.assertEqual(result.returncode, 1)
                self.assertIn(f"error={status}", result.stdout + result.stderr)
                self.assertEqual(self.stored(), [])


class Aiontfy(Case, unittest.IsolatedAsyncioTestCase):
    """Home Assistant uses this library."""

    async def asyncSetUp(self):
        connector, timeout = aiohttp.TCPConnector(ssl=server.tls), aiohttp.ClientTimeout(TIMEOUT)
        self.session = await self.enterAsyncContext(aiohttp.ClientSession(connector=connector, timeout=timeout))
        self.client = self.connect(token=KEY)

    def connect(self, **login):
        return aiontfy.Ntfy(server.url, self.session, **login)

    def message(self, **fields):
        return aiontfy.Message(topic=self.topic, **fields)

    @asynccontextmanager
    async def subscription(self, topics, **filters):
        """Opens /ws, and yields a function that waits for the next event."""
        events: asyncio.Queue[aiontfy.Notification] = asyncio.Queue()
        async with asyncio.timeout(TIMEOUT), asyncio.TaskGroup() as tasks:
            task = tasks.create_task(self.connect(token=READ_KEY).subscribe(topics, events.put_nowait, **filters))
            opened = await events.get()
            self.assertEqual((opened.event, opened.topic), ("open", ",".join(topics)))
            yield events.get
            task.cancel()

    async def test_setup_of_home_assistant(self):
        client = self.connect(username="alice", password=KEY)
        account = await client.account()
        self.assertEqual((account.username, account.stats.messages), ("alice", 0))
        token = (await client.generate_token("Home Assistant")).token
        self.assertEqual(token, KEY)
        await self.connect(token=token).can_subscribe([self.topic])
        with self.assertRaises(exceptions.NtfyNotFoundPageError):
            await client.version()

    async def test_all_fields(self):
        self.post("before the subscription")
        async with self.subscription([self.topic]) as receive:
            message = self.message(title=TITLE, message=TEXT, priority=2, tags=["küche", "a"], click=URL(LINK))
            sent = await self.client.publish(message)
            self.assertEqual(await receive(), sent)
        fields = (sent.title, sent.message, sent.priority, sent.tags, str(sent.click))
        self.assertEqual(fields, (TITLE, TEXT, 2, ["küche", "a"], LINK))

    async def test_file(self):
        async with self.subscription([self.topic]) as receive:
            sent = await self.client.publish(self.message(title=TITLE, message=TEXT, filename="tür.bin"), FILE)
            self.assertEqual(await receive(), sent)
        fields = (sent.title, sent.message, sent.attachment.name, sent.attachment.size)
        self.assertEqual(fields, (TITLE, TEXT, "tür.bin", len(FILE)))
        self.assert_downloads(str(sent.attachment.url), FILE)

    async def test_message_from_the_mles_api(self):
        async with self.subscription([self.topic, f"{self.topic}-2"]) as receive:
            server.request("POST", f"/mles/{self.topic}-2?name=NAS&title=Disk", body="full")
            event = await receive()
            self.assertEqual((event.topic, event.title, event.message), (f"{self.topic}-2", "Disk", "full"))
            server.request("POST", f"/mles/{self.topic}?name=Bob", body="hello")
            self.assertEqual((await receive()).message, "Bob: hello")

    async def test_filters(self):
        wanted = {"title": TITLE, "message": "full", "tags": ["a", "b"], "priority": 4}
        async with self.subscription([self.topic], **wanted | {"priority": [4, 5]}) as receive:
            for change in {"title": "other"}, {"message": "full?"}, {"tags": ["a"]}, {"priority": None}:
                await self.client.publish(self.message(**wanted | change))
            sent = await self.client.publish(self.message(**wanted | {"tags": ["b", "c", "a"]}))
            self.assertEqual(await receive(), sent)

    async def test_wrong_keys(self):
        wrong = self.connect(token=WRONG_KEY)
        for call in wrong.account, wrong.generate_token, lambda: wrong.publish(self.message()):
            with self.assertRaises(exceptions.NtfyUnauthorizedAuthenticationError):
                await call()
        for call in (
            lambda: self.connect(token=READ_KEY).publish(self.message()),
            lambda: self.connect().can_subscribe([self.topic]),
            lambda: self.client.can_subscribe([self.topic, "forbidden"]),
        ):
            with self.assertRaises(exceptions.NtfyForbiddenAccessError):
                await call()
        self.assertEqual(self.stored(), [])

    async def test_update_clear_and_delete(self):
        await self.client.publish(self.message(sequence_id="a", call="yes"))
        await self.client.clear(self.topic, "a")
        await self.client.delete(self.topic, "a")
        events = [(event["event"], event["sequence_id"].partition("-")[2]) for event in self.stored()]
        self.assertEqual(events, [("message", "a"), ("message_clear", "a"), ("message_delete", "a")])

    async def test_refused_options(self):
        for code, call in [
            (40000, lambda: self.client.publish(self.message(delay="10m"))),
            (41301, lambda: self.client.publish(self.message(), FILE * 4)),
        ]:
            with self.assertRaises(exceptions.NtfyHTTPError) as raised:
                await call()
            self.assertEqual(raised.exception.code, code)
        self.assertEqual(self.stored(), [])
