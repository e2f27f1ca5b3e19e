"""The page in Chromium. `.ci/run simulator_page` runs these tests.

If $SCREENSHOTS names a folder, the tests save pictures there, in light and dark. `page.png` is one of them.
"""

import base64
import http.client
import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from chromium import Chromium, new_browser

SIMULATOR = Path(__file__).resolve().parents[3] / "target/debug/mles-simulator"
KEY_CODES = {"Tab": 9, "Enter": 13, "End": 35, "ArrowLeft": 37, "ArrowRight": 39}
# Returns the texts of the boxes that overlap, that leave the picture, or whose contents stick out.
OVERLAPS = """() => {
  const box = (element) => element.getBoundingClientRect();
  const meet = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
  const within = (a, b) => a.left >= b.left && a.right <= b.right && a.top >= b.top && a.bottom <= b.bottom;
  const all = [...document.querySelectorAll('.server, .client, .frame')];
  return all.filter((one) => !within(box(one), box(one.parentNode)) || !within(box(one), box(one.firstChild))
    || all.some((other) => other !== one && meet(box(one), box(other)))).map((one) => one.textContent);
}"""


class Page(unittest.TestCase):
    browser: Chromium
    url: str

    @classmethod
    def setUpClass(cls) -> None:
        simulator = cls.enterClassContext(subprocess.Popen([SIMULATOR, "play"], stdout=subprocess.PIPE, text=True))
        cls.addClassCleanup(simulator.kill)
        assert simulator.stdout
        cls.url = simulator.stdout.readline().split()[1]
        cls.browser = cls.enterClassContext(new_browser())
        cls.browser.call("Page.enable")
        cls.browser.call(
            "Emulation.setDeviceMetricsOverride", width=1366, height=800, deviceScaleFactor=1, mobile=False
        )
        # The tests fire the page's timer themselves.
        source = """window.errors = [];
            for (const type of ['error', 'unhandledrejection', 'securitypolicyviolation'])
              addEventListener(type, (event) => errors.push(`${type}: ${event.message ?? event.reason}`));
            window.setTimeout = (callback) => { window.tick = callback; return 1; };
            window.clearTimeout = () => { window.tick = null; };"""
        cls.browser.call("Page.addScriptToEvaluateOnNewDocument", source=source)

    def setUp(self) -> None:
        self.open(self.url)

    def tearDown(self) -> None:
        self.assertEqual(self.browser.evaluate("errors"), [])

    def open(self, url: str) -> None:
        self.browser.evaluate("document.body.replaceChildren()")
        self.browser.call("Page.navigate", url=url)
        self.browser.wait_for("document.querySelector('#steps button')")

    def open_file(self, *arguments: str, status: int) -> None:
        file = Path(self.enterContext(tempfile.TemporaryDirectory())) / "run.html"
        result = subprocess.run([SIMULATOR, *arguments, "--html", file], capture_output=True, check=False)
        self.assertEqual(result.returncode, status, result)
        self.open(file.as_uri())

    def each(self, selector: str, expression: str = "element.textContent") -> Any:
        return self.browser.evaluate(f"[...document.querySelectorAll({selector!r})].map((element) => {expression})")

    def messages(self, name: str) -> Any:
        return self.each(f'[aria-label="{name}"] .entry title')

    def press(self, key: str) -> None:
        for kind in ["keyDown", "keyUp"]:
            text = "\r" * (key == "Enter")
            self.browser.call(
                "Input.dispatchKeyEvent", type=kind, key=key, windowsVirtualKeyCode=KEY_CODES[key], text=text
            )

    def tab_to(self, selector: str) -> None:
        for _ in range(50):
            if self.each(f"{selector}:focus"):
                return
            self.press("Tab")
        self.fail(f"Tab does not reach {selector}")

    def click(self, selector: str) -> None:
        self.finish_animations()
        box = self.each(
            selector, "(element.scrollIntoView({block: 'nearest'}), element.getBoundingClientRect().toJSON())"
        )[-1]
        for kind in ["mousePressed", "mouseReleased"]:
            self.browser.call(
                "Input.dispatchMouseEvent", type=kind, x=box["x"] + 12, y=box["y"] + 8, button="left", clickCount=1
            )

    def finish_animations(self) -> None:
        self.browser.evaluate("document.getAnimations().forEach((animation) => animation.finish())")

    def play(self, steps: int = 1000) -> None:
        """Lets the page play until it pauses, and checks the picture of each step."""
        overlaps = self.browser.evaluate(f"""Array.from({{length: {steps}}}).flatMap(() => {{
            if (!window.tick) return [];
            tick();
            document.getAnimations().forEach((animation) => animation.finish());
            return ({OVERLAPS})();
        }})""")
        self.assertEqual(overlaps, [])

    def choose(self, number: int) -> None:
        self.each("#title", "element.replaceChildren()")
        self.click(f"nav :nth-child({number})")
        self.browser.wait_for("document.querySelector('#title:not(:empty)')")

    def edit(self, action: str, **fields: str | int) -> None:
        button = f"button[value={action}]"
        for name, value in fields.items():
            self.each(button, f"element.form.elements.{name}.value = {json.dumps(value)}")
        self.each("#title, #error", "element.replaceChildren()")
        self.each(button, "element.click()")
        self.browser.wait_for("document.querySelector(':is(#title, #error):not(:empty)')")

    def save(self, name: str) -> None:
        if folder := os.environ.get("SCREENSHOTS"):
            self.finish_animations()
            for scheme in ["dark", "light"]:
                self.browser.call(
                    "Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}]
                )
                picture = self.browser.call("Page.captureScreenshot", captureBeyondViewport=True)
                Path(folder, f"{name}-{scheme}.png").write_bytes(base64.b64decode(picture["data"]))

    def test_the_keyboard_alone_plays_every_scene(self) -> None:
        self.tab_to("#next")
        for title, chapters, reader, messages in [
            ("Alice and Bob", 5, "Alice", ["Hi Alice!"]),
            ("Two servers link", 4, "Bob", ["Hello?"]),
            ("A ring becomes a tree", 6, "Bob", ["Only once"]),
            ("The root gets its history back", 5, "Carol", ["Lunch?", "At noon"]),
            ("A partition heals", 4, "Server 1", ["Lunch?", "Pizza?", "Sushi?"]),
        ]:
            self.browser.wait_for(f"document.title.startsWith({title!r})")
            self.assertNotEqual(self.messages(reader), messages)
            for chapter in range(2, chapters + 1):
                self.press("Enter")
                self.play(10)
                self.save(f"{title} {chapter}")
                self.play()
                self.assertEqual(self.each("#chapter"), [f"{chapter} of {chapters}"])
            self.assertEqual(self.messages(reader), messages)
            self.press("Enter")

    def test_the_stage_is_readable_on_a_phone(self) -> None:
        self.browser.call("Emulation.setDeviceMetricsOverride", width=360, height=740, deviceScaleFactor=2, mobile=True)
        self.addCleanup(self.browser.call, "Emulation.clearDeviceMetricsOverride")
        for number in range(5, 0, -1):
            self.choose(number)
            for _ in range(6):
                self.press("ArrowRight")
            self.save(f"phone {number}")
            heights = self.each("#stage .name", "element.getBoundingClientRect().height")
            self.assertGreater(min(heights), 12)

    def test_a_scene_plays_on_the_screen_of_a_phone(self) -> None:
        self.browser.call("Emulation.setDeviceMetricsOverride", width=360, height=740, deviceScaleFactor=2, mobile=True)
        self.addCleanup(self.browser.call, "Emulation.clearDeviceMetricsOverride")
        self.choose(1)
        self.browser.evaluate("scrollTo(0, 0); document.querySelector('#next').click()")
        self.assertGreaterEqual(self.each("#next", "element.getBoundingClientRect().top")[0], 0)
        self.assertLessEqual(self.each("#stage", "element.getBoundingClientRect().bottom")[0], 741)

    def test_a_restarted_server_has_not_gained_what_it_had(self) -> None:
        self.choose(5)
        self.edit("crash", target=1)
        self.play()
        self.edit("start", target=1)
        outcome = self.await_outcome("start")
        self.assertIn("Server 1 holds one message", outcome)
        self.assertNotIn("gained", outcome)

    def test_the_mouse_skips_through_every_scene(self) -> None:
        for number in range(1, 6):
            self.choose(number)
            for _ in range(10):
                if self.each("#next")[0] in ["Next", "Skip ahead"]:
                    self.click("#next")
            self.assertEqual(self.each("#steps .future"), [])

    def test_a_frame_shows_its_bytes_clause_input_and_outputs(self) -> None:
        self.choose(2)
        self.press("ArrowRight")
        self.press("ArrowRight")
        self.click(".frame")
        shown = self.each("#inspector")
        self.assertRegex(
            shown[0],
            r'(?s)Bytes\{"uid".*Clause O1.2The dialer MUST.*Input of Server 0frame \{"connection":\d.*Outputs.*send \{',
        )
        self.click("#step")
        self.assertEqual(self.each("#inspector"), shown)
        self.press("ArrowLeft")
        self.assertNotEqual(self.each("#inspector"), shown)
        self.tab_to(".frame")
        self.press("Enter")
        self.assertEqual(self.each("#inspector"), shown)

    def test_an_input_without_outputs_is_folded(self) -> None:
        self.assertNotIn("peers", self.each("#inspector", "element.innerText")[0])
        self.click("#inspector details:last-of-type summary")
        self.assertIn('peers {"peers":[]}', self.each("#inspector", "element.innerText")[0])

    def await_outcome(self, change: str) -> Any:
        self.browser.wait_for(f"document.querySelector('#outcome b')?.textContent.includes({change!r})")
        self.play()
        return self.each("#outcome", "element.lastChild.textContent")[0]

    def test_a_click_cuts_and_heals_a_link(self) -> None:
        self.choose(5)
        self.click(".switch")
        self.assertEqual(self.await_outcome("cut off"), "In the end, Server 1 is a root, and the network has 2 trees.")
        self.save("cut")
        self.assertEqual(sum("cannot reach" in step for step in self.each("#steps button")), 1)
        self.click(".switch")
        self.assertIn("Server 1 links to Server 0, and the network has one tree", self.await_outcome("again"))

    def test_a_click_on_a_server_offers_its_actions(self) -> None:
        self.choose(4)
        self.click('[aria-label="Server 1"]')
        self.save("actions")
        self.assertIn("Add Server 2 as a peer", self.each("#actions:popover-open button"))
        self.press("Enter")
        self.assertIn("Server 1 is down, Alice is offline", self.await_outcome("crashes"))

    def test_a_change_keeps_the_selected_servers(self) -> None:
        self.choose(4)
        self.edit("cut", target=1, other=2)
        self.assertEqual(self.each("[aria-label=Links] select", "element.value"), ["1", "2"])

    def test_an_edit_in_the_past_replaces_the_future(self) -> None:
        self.choose(5)
        self.edit("say", target=0, text="first")
        self.click("#play")
        self.assertIsNone(self.browser.evaluate("tick"))
        self.click("#back")
        self.edit("say", target=0, text="second")
        self.play()
        self.assertEqual(self.messages("Bob"), ["Lunch?", "second"])

    def test_faults_have_their_effects(self) -> None:
        self.choose(5)
        for action, history in [
            ("cut", ["Lunch?"]),
            ("crash", []),
            ("start", ["Lunch?"]),
            ("wipe", []),
            ("heal", ["Lunch?"]),
        ]:
            self.edit(action, target=1)
            self.play()
            self.assertEqual(self.messages("Server 1"), history, action)

    def test_names_and_messages_stay_text(self) -> None:
        markup = "</script><img src=x> 漢字"
        self.edit("add-client", text="<i>Eve</i>")
        self.edit("say", text=markup)
        self.play()
        self.assertEqual(self.messages("Server 0"), [markup])
        self.assertEqual(self.each(".client .name"), ["<i>Eve</i>"])
        self.assertEqual(self.each("img, i"), [])

    def test_nothing_overlaps_with_eight_servers(self) -> None:
        for _ in range(8):
            self.edit("add-server")
        self.assertEqual(self.each("#error"), ["The limit is 8 servers."])
        for server, name in [(0, "Alice"), (3, "Bob"), (5, "Carol"), (5, "Maximilianus")]:
            self.edit("add-client", target=server, text=name)
        self.edit("say", text="Hello to all eight servers")
        for server, peer in enumerate([0, 0, 1, 3, 2, 0, 3], start=1):
            self.edit("add-peer", target=server, other=peer)
        self.play(50)
        self.save("eight")
        self.play()
        self.assertEqual(self.each(".badge text"), ["root"])
        self.assertEqual(self.messages("Carol"), ["Hello to all eight servers"])

    def test_a_file_replays_a_seed(self) -> None:
        self.open_file("--seed", "33", status=0)
        self.assertEqual(self.each("#editor, #violation", "element.hidden"), [True, True])
        self.tab_to("#position")
        self.press("End")
        self.save("seed")
        self.assertEqual(len(self.each("#stage .link")), 2)
        self.assertEqual(self.browser.evaluate(f"({OVERLAPS})()"), [])

    def test_a_file_marks_the_violation_of_a_port(self) -> None:
        port = """while read -r line; do case $line in
            *Hello*) echo '[{"send":"c1","text":"m0 Hello?"}]';;
            *) echo '[{"note":"</script><img>"}]';;
        esac; done"""
        self.open_file("--scene", "alice-and-bob", "--node", port, status=1)
        self.save("violation")
        self.assertIn("does not return to its sender (M1.2", self.each("#violation:not([hidden])")[0])
        self.assertEqual(self.each(".server.marked .name, .server .entry.marked text"), ["Server 0", "Hello?"])
        self.assertEqual(self.each("img"), [])
        self.click("#follow")
        self.assertEqual(self.each("#inspector h2"), ["Alice → Server 0: Hello?"])
        self.assertIn('{"frame":"c1","text":"m0 Hello?"}', self.each("#inspector pre"))

    def post(self, edits: list[dict[str, Any]], path: str = "", **fields: str) -> str:
        address = urlsplit(self.url)
        connection = http.client.HTTPConnection(address.netloc)
        self.addCleanup(connection.close)
        edits = [{"at": 1, "action": "crash", "target": 0, "other": 0, "text": ""} | edit for edit in edits]
        connection.request("POST", path or address.path, json.dumps({"scene": "ring", "edits": edits}), fields)
        response = connection.getresponse()
        return f"{response.status} {response.read().decode()}"

    def test_only_the_page_controls_the_simulator(self) -> None:
        self.assertRegex(self.post([{}]), "^200")
        self.assertRegex(self.post([{}], "/" + 32 * "0"), "^403")
        self.assertRegex(self.post([{}], Origin="http://other.invalid"), "^403")

    def test_invalid_edits_are_refused(self) -> None:
        self.assertRegex(self.post([{"target": 1}]), "^400 That server does not exist")
        self.assertRegex(self.post([{"action": "cut"}]), "^400 Choose two different")
        self.assertRegex(self.post([{"action": "say", "text": "hi"}]), "^400 Add a client")
        self.assertRegex(self.post([{"action": "add-client", "text": "a\n"}]), "^400 A name must")
        self.assertRegex(self.post([{"action": "add-client", "text": " "}]), "^400 A name must")
        self.assertRegex(self.post([{"at": 2**64 - 1}]), "^400 .* one hour")
        self.assertRegex(self.post([{"at": at} for at in range(1, 201)]), "^400 .* 200 changes")
