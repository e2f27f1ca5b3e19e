"""The real Alertmanager and Apprise report an outage and its end. Run these tests with .ci/ntfy --compare."""

import json
import os
import re
import socket
import time
import unittest
from collections.abc import Callable
from typing import Any
from unittest.mock import patch
from urllib.request import ProxyHandler, build_opener

import apprise
from servers import HOST, KEY, TIMEOUT, Mles, json_lines

server = Mles()


def setUpModule() -> None:
    unittest.enterModuleContext(server)


def webhook(topic: str) -> str:
    return f"{server.url}/mles/{topic}/webhook?key={KEY}"


def wait_until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError
        time.sleep(0.05)


class Senders(unittest.TestCase):
    def assert_outage(self, topic: str) -> list[dict[str, Any]]:
        """Members have got two readable alerts."""
        messages = json_lines(server.request("GET", f"/mles/{topic}/messages")[1])
        for state, message in zip(["firing", "resolved"], messages, strict=True):
            self.assertRegex(message["payload"], rf"(?is)^\*\*\W*{state}.*pantry", topic)
            self.assertNotIn('":', message["payload"], topic)
        return messages

    def test_alertmanager(self) -> None:
        common = {"send_resolved": True, "http_config": {"tls_config": {"ca_file": str(server.certificate)}}}
        presets = [webhook("t-preset"), f"{server.url}/t-ntfy?key={KEY}"]
        receiver = {
            "name": "mles",
            "slack_configs": [common | {"api_url": webhook("t-slack")}],
            "discord_configs": [common | {"webhook_url": webhook("t-discord")}],
            "webhook_configs": [common | {"url": f"{url}&template=alertmanager"} for url in presets],
        }
        route = {"receiver": "mles", "group_wait": "0s", "group_interval": "1s"}
        config = server.write("alertmanager.yml", json.dumps({"route": route, "receivers": [receiver]}))
        with socket.create_server((HOST, 0)) as unused:
            address = f"{HOST}:{unused.getsockname()[1]}"
        log = server.directory / "alertmanager.log"
        command = ["prometheus-alertmanager", f"--config.file={config}", f"--storage.path={server.directory}"]
        command += [f"--web.listen-address={address}", "--cluster.listen-address="]
        self.enterContext(server.process(*command, stderr=self.enterContext(log.open("w"))))
        wait_until(lambda: "Listening on" in log.read_text())

        def total(metric: str) -> int:
            with build_opener(ProxyHandler({})).open(f"http://{address}/metrics") as response:
                return sum(map(int, re.findall(rf"(?m)^alertmanager_{metric}\S* (\d+)", response.read().decode())))

        add = ["amtool", f"--alertmanager.url=http://{address}", "alert", "add", "Down", "instance=pantry"]
        server.run(*add, "--start=2020-01-01T00:00:00Z", check=True)
        wait_until(lambda: total("notification_requests_total") >= 4)
        server.run(*add, "--start=2020-01-01T00:00:00Z", "--end=2020-01-02T00:00:00Z", check=True)
        wait_until(lambda: total("notification_requests_total") >= 8)
        self.assertEqual(total("notification_requests_failed_total"), 0, log.read_text())
        for topic in ["t-slack", "t-discord"]:
            self.assert_outage(topic)
        for topic in ["t-preset", "t-ntfy"]:
            firing, resolved = self.assert_outage(topic)
            self.assertIn(f"(corrects {firing['id']})", resolved["payload"])

    def test_apprise(self) -> None:
        self.enterContext(patch.dict(os.environ, server.environment, clear=True))
        login = f"alice:{KEY}@{HOST}:{server.port}"
        # The plugins for Slack and Discord have a fixed address, in the attribute that is named here.
        formats = {
            "t-json": (f"jsons://{login}/mles/t-json/webhook", None),
            "t-form": (f"forms://{login}/mles/t-form/webhook", None),
            "t-topic": (f"ntfys://{login}/t-topic?mode=private&email=a@example.invalid", None),
            "t-attachments": ("slack://xoxb-1234-1234-abcd/#ops", "api_url"),
            "t-blocks": ("slack://xoxb-1234-1234-abcd/#ops?blocks=yes", "api_url"),
            "t-hook": ("slack://T1234/B1234/abcd1234/#ops", "webhook_url"),
            "t-embeds": (f"discord://{'1' * 24}/{'t' * 64}?format=markdown", "notify_url"),
        }
        for topic, (url, attribute) in formats.items():
            with self.subTest(topic):
                plugin = apprise.Apprise.instantiate(url)
                assert plugin is not None
                if attribute is not None:
                    query = "&response=ok&path=" if attribute == "webhook_url" else "&path="
                    self.enterContext(patch.object(plugin, attribute, webhook(topic) + query))
                for state in ["Firing", "Resolved"]:
                    self.assertTrue(apprise.Apprise(plugin).notify(title=state, body="The pantry"))
                self.assert_outage(topic)
