"""The recipes of docs/sensors.md, and the examples of python/README.md."""

import json
import re
import socket
import subprocess
import sys
import threading
import unittest
from pathlib import Path

import mles
from guide import BLOCKS, GUIDE, NAMED_BLOCK, TESTER, Recipe
from servers import PATIENCE, ROOT, Process

[KEEP] = re.findall(r"\*\*replace\*\* the line `(.*?)`", GUIDE)
"""The line of the packaged settings that the reader is told to replace."""


class Coverage(unittest.TestCase):
    def test_every_block_has_a_test(self) -> None:
        blocks = re.findall("^```(?:sh|python|toml)$", GUIDE, re.MULTILINE)
        self.assertEqual(len(blocks), len(dict(NAMED_BLOCK.findall(GUIDE))))
        tests = "".join(path.read_text() for path in Path(__file__).parent.glob("test_*.py"))
        self.assertEqual([name for name in BLOCKS if f'"{name}"' not in tests], [])


class Devices(Recipe):
    def test_a_sensor_publishes(self) -> None:
        link = self.invite("sensor-key")
        server = self.serve()
        self.micropython("sensor", link).output_of_success()
        self.micropython("sensor", "key=wrong").expect("OSError.*status 401")
        stored = [(it["uid"], it["payload"]) for it in server.messages("house.hall", TESTER)]
        self.assertEqual(stored, [("thermometer", "21.5")])

    def test_a_sensor_fails_on_status_202(self) -> None:
        link = self.invite("sensor-key")
        self.serve("limit = 0\n", instead_of=KEEP)
        self.micropython("sensor", link).expect("OSError.*status 202")

    def test_the_rule_for_settings_leaves_other_channels_archived(self) -> None:
        server = self.serve(BLOCKS["config-server"] + "limit = 1\n", instead_of=KEEP)
        for text in "first", "second":
            server.post("family", text, TESTER)
        self.assertEqual(server.payloads("family", f"last=2&{TESTER}"), ["first", "second"])

    def test_a_device_gets_its_settings_after_60_days(self) -> None:
        writer, device = self.invite("config-writer-key"), self.invite("config-reader-key")
        server = self.serve(BLOCKS["config-server"].replace("forever", "30d"), instead_of=KEEP)
        self.assertEqual(self.micropython("config-read", device).output_of_success(), ["rpm: 800"])
        server.post("config.pump", '{"rpm": 1}', TESTER)
        self.shell("config-write", writer).output_of_success()
        server.post("other", '{"rpm": 2}', TESTER)
        server.process.stop()
        server.start(wrapper=["faketime", "--exclude-monotonic", "-m", "-f", "+60d"])
        self.assertEqual(self.micropython("config-read", device).output_of_success(), ["rpm: 1200"])
        self.assertEqual(server.messages("other", TESTER), [], "the server must have noticed the 60 days")


class Dashboards(Recipe):
    def lines_of(self, name: str) -> list[str]:
        link = self.invite("dashboard-key")
        server = self.serve()
        for channel, text in ("house.hall", "old"), ("house.hall", "21.5"), ("garden", "5"), ("house.pump", "on"):
            server.post(channel, text, TESTER)
        dashboard = (self.python if name == "dashboard-python" else self.shell)(name, link)
        dashboard.expect("house.pump")
        server.post("house.new", "7", TESTER)
        dashboard.expect("house.new")
        return dashboard.output

    expected = ("house.hall: 21.5", "house.pump: on", "house.new: 7")

    def test_curl(self) -> None:
        lines = [json.loads(line) for line in self.lines_of("dashboard-curl")]
        self.assertSequenceEqual([f"{it['channel']}: {it['payload']}" for it in lines], self.expected)
        self.assertLessEqual({"time", "uid", "cursor"}, lines[0].keys())

    def test_command_line(self) -> None:
        self.assertSequenceEqual(self.lines_of("dashboard-sub"), self.expected)

    def test_python(self) -> None:
        self.assertSequenceEqual(self.lines_of("dashboard-python"), self.expected)


class Alarms(Recipe):
    def test_an_alarm_and_a_recovery(self) -> None:
        server = self.serve(BLOCKS["alarm-server"].replace("=10m", "=1s"))
        with mles.connect(f"{server.url}/#channel=alarms&{TESTER}", ssl=server.tls) as client:
            server.post("house.pump", "on", TESTER)  # Its alarm would come first if `off` had no effect.
            server.post("house.hall", "21.5", TESTER)
            alarm = client.receive(PATIENCE)
            server.post("house.hall", "21.6", TESTER)
            recovery = client.receive(PATIENCE).alert
        sample = GUIDE.partition("```text\n")[2].partition("\n```")[0].replace("10m", "1s")
        without_time = [re.sub(r"[-0-9]{10} [:0-9]{5}", "", str(text)) for text in (alarm.text, sample)]
        self.assertEqual((alarm.sender, without_time[0]), ("mles", without_time[1]))
        self.assertEqual(recovery and (recovery.title, recovery.priority), ("house.hall is back", "default"))


class Mosquitto(Recipe):
    awkward = '-it\'s "$(echo 1)" `echo 2`; ä'

    def setUp(self) -> None:
        super().setUp()
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        self.address = ["-h", "127.0.0.1", "-p", str(port)]
        config = self.directory / "mosquitto.conf"
        config.write_text(f"listener {port} 127.0.0.1\nallow_anonymous true\nlog_dest stderr\nlog_type all\n")
        self.broker = Process(self, ["mosquitto", "-c", str(config)])
        self.broker.expect("running")

    def forward(self, name: str, link: str) -> None:
        self.start("sh", re.sub("mosquitto_[ps]ub", " ".join([r"\g<0>", *self.address]), BLOCKS[name]), link)

    def publish(self, *arguments: str) -> None:
        subprocess.run(["mosquitto_pub", *self.address, "-q", "1", *arguments], check=True, timeout=PATIENCE)

    def test_from_mqtt(self) -> None:
        link = self.invite("from-mqtt-key")
        server = self.serve()
        self.publish("-t", "tele/hall/door", "-r", "-m", "retained")
        self.forward("from-mqtt", link)
        self.broker.expect("Sending SUBACK")
        self.publish("-t", "tele/hall/door", "-n")
        self.publish("-t", "tele/hall/door", "-m", self.awkward)
        with mles.connect(f"{server.url}/#channel=tele.hall.door&{TESTER}", ssl=server.tls) as client:
            message = client.receive(PATIENCE)
        self.assertEqual((message.sender, message.data), ("mqtt", self.awkward))

    def test_a_reading_waits_for_a_stopped_server(self) -> None:
        link = self.invite("from-mqtt-key")
        server = self.serve()
        self.forward("from-mqtt", link)
        self.broker.expect("Sending SUBACK")
        server.process.stop()
        # The test takes the port, to know when the first attempt has failed.
        with socket.create_server(("127.0.0.1", server.port)) as listener:
            listener.settimeout(PATIENCE)
            self.publish("-t", "tele/hall", "-m", "21.5")
            listener.accept()[0].close()
        server.start()
        with mles.connect(f"{server.url}/#channel=tele.hall&{TESTER}", ssl=server.tls) as client:
            self.assertEqual(client.receive(PATIENCE).data, "21.5")

    def test_to_mqtt(self) -> None:
        link = self.invite("to-mqtt-key")
        server = self.serve()
        server.post("cmnd.pump.speed", "old", TESTER)
        device = Process(self, ["mosquitto_sub", *self.address, "-v", "-t", "cmnd/#"])
        self.broker.expect("Sending SUBACK")
        self.forward("to-mqtt", link)
        # The recipe does not tell when it has connected, so probes are sent until one arrives.
        has_arrived = threading.Event()

        def probe() -> None:
            while not has_arrived.wait(0.1):
                server.post("cmnd.probe", "probe", TESTER)

        (prober := threading.Thread(target=probe)).start()
        try:
            device.expect("probe")
        finally:
            has_arrived.set()
            prober.join()
        server.post("cmnd.pump.speed", b"\xff", TESTER)
        server.post("cmnd.pump.speed", self.awkward, TESTER)
        self.assertEqual(device.expect("^cmnd/pump/speed (.*)")[1], self.awkward)
        server.post("cmnd.pump", "ON", f"name=alice&{TESTER}")
        self.assertEqual(device.expect("^cmnd/pump (.*)")[1], "ON")


class Readme(Recipe):
    def test_examples(self) -> None:
        readme = (ROOT / "python/README.md").read_text(encoding="utf-8")
        publish, connect, feed, with_asyncio, alert = re.findall(r"(?ms)^```python\n(.*?)^```$", readme)
        self.keys.write_text(self.keys.read_text().replace("read+write", "read+write+list"))
        server = self.serve()
        self.env["PYTHONUNBUFFERED"] = "1"
        server.post("house.pump", "hello", TESTER)
        for code in publish, alert:
            self.start(sys.executable, code, TESTER).output_of_success()
        self.start(sys.executable, connect, TESTER).expect("^tester .* hello$")
        self.start(sys.executable, with_asyncio, TESTER).expect("^hello$")
        self.start(sys.executable, feed, TESTER).expect("^house.hall 21.5$")
        self.assertEqual(server.payloads("house.pump", TESTER), ["hello", "rpm=1200", "on", "rpm=1200"])
        self.assertEqual(
            server.payloads("alarms", TESTER), ["**Smoke**\nSensor 3 (tags fire,cellar) (priority urgent)"]
        )
