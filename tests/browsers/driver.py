#!/usr/bin/env python3
"""Drives Firefox or WebKit for the browser tests, which know only what chromedriver understands.

driver.py firefox   needs firefox-esr
driver.py webkit    needs webkit2gtk-driver and xvfb

Prints the port that it listens on, on the loopback interface, and ends with GET /shutdown.
"""

import http.client
import http.server
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Callable
from pathlib import Path
from typing import Any, NoReturn

START = 60  # seconds for a browser to start
ANSWER = 90  # seconds for a command; the tests give up before
SCRIPT = 30_000  # ms for a script, unless the test says something else
UNREACHABLE = " net::ERR_CONNECTION_REFUSED"  # what Chromium writes when there is no server
PROXY = "127.0.0.1:9"  # there is none: the browsers reach nothing but localhost

# Marionette's names for the commands of W3C WebDriver
MARIONETTE = {
    "url": "Navigate",
    "refresh": "Refresh",
    "execute/sync": "ExecuteScript",
    "execute/async": "ExecuteAsyncScript",
    "element": "FindElement",
    "screenshot": "TakeScreenshot",
    "window/rect": "SetWindowRect",
}
FIREFOX = {
    "app.update.enabled": False,
    "browser.aboutwelcome.enabled": False,
    "browser.shell.checkDefaultBrowser": False,
    "browser.startup.page": 0,
    "datareporting.policy.dataSubmissionEnabled": False,
    "marionette.port": 0,
    "network.captive-portal-service.enabled": False,
    "network.connectivity-service.enabled": False,
    "network.dns.disableIPv6": True,  # the servers of the tests listen on 127.0.0.1
    "network.proxy.type": 1,
    "network.proxy.http": PROXY.split(":")[0],
    "network.proxy.http_port": int(PROXY.split(":")[1]),
    "network.proxy.ssl": PROXY.split(":")[0],
    "network.proxy.ssl_port": int(PROXY.split(":")[1]),
}
FIREFOX_ERRORS = """
    const errors = Services.console.getMessageArray().filter((it) =>
      it instanceof Ci.nsIScriptError && !(it.flags & Ci.nsIScriptError.warningFlag) && it.sourceName.startsWith('http'));
    Services.console.reset();
    return errors.map((it) => it.errorMessage);"""

WEBKIT_WATCH = """
    window.errors ??= [];
    for (const type of ['error', 'unhandledrejection', 'securitypolicyviolation']) {
      addEventListener(type, (event) => errors.push(`${type}: ${event.message ?? event.reason ?? event.violatedDirective}`));
    }"""


class CommandError(Exception):
    """The browser's answer to a command that failed."""


def wait_for_port(found: Callable[[], int | None], process: subprocess.Popen[bytes]) -> int:
    end = time.monotonic() + START
    while (port := found()) is None:
        if process.poll() is not None or time.monotonic() > end:
            raise CommandError(f"{process.args!r} does not start")
        time.sleep(0.02)
    return port


class Browser(ABC):
    """A browser with one window. Its files are in `home`."""

    def __init__(self) -> None:
        self.home = Path(tempfile.mkdtemp(prefix="mles-browser-"))
        self.process: subprocess.Popen[bytes] | None = None

    def run(self, *command: str, **variables: str) -> subprocess.Popen[bytes]:
        environment = {**os.environ, "HOME": str(self.home), **variables}
        self.process = subprocess.Popen(
            command,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        return self.process

    @abstractmethod
    def start(self, script_timeout: int) -> None: ...

    @abstractmethod
    def command(self, path: str, body: Any) -> Any:
        """`path` is that of W3C WebDriver after the session, such as `execute/sync`."""

    @abstractmethod
    def console(self) -> list[str]:
        """The errors since this was asked last."""

    def end(self) -> None:
        if self.process is not None:
            try:
                os.killpg(self.process.pid, signal.SIGKILL)
            except ProcessLookupError:
                pass
            self.process.wait()
        shutil.rmtree(self.home, ignore_errors=True)


class Firefox(Browser):
    """Speaks Marionette, to which geckodriver translates: `length:[type, id, name, parameters]`."""

    def start(self, script_timeout: int) -> None:
        profile = self.home / "profile"
        profile.mkdir()
        lines = [f"user_pref({json.dumps(name)}, {json.dumps(value)});\n" for name, value in FIREFOX.items()]
        (profile / "user.js").write_text("".join(lines), "utf-8")
        # Remote access to the browser itself is for its console.
        options = [
            "--headless",
            "--marionette",
            "--remote-allow-system-access",
            "--no-remote",
            "--profile",
            str(profile),
        ]
        process = self.run("firefox-esr", *options)
        port = wait_for_port(lambda: self.port(profile / "MarionetteActivePort"), process)
        self.stream = socket.create_connection(("127.0.0.1", port), ANSWER).makefile("rwb")
        self.count = 0
        self.receive()  # a greeting
        self.call("WebDriver:NewSession", {"acceptInsecureCerts": True})
        self.call("WebDriver:SetTimeouts", {"script": script_timeout})

    @staticmethod
    def port(file: Path) -> int | None:
        try:
            return int(file.read_text("ascii"))
        except (OSError, ValueError):
            return None

    def receive(self) -> Any:
        length = b""
        while (byte := self.stream.read(1)) != b":":
            if byte == b"":
                raise CommandError("Firefox has ended")
            length += byte
        return json.loads(self.stream.read(int(length)))

    def call(self, name: str, parameters: Any) -> Any:
        self.count += 1
        data = json.dumps([0, self.count, name, parameters]).encode()
        self.stream.write(b"%d:%s" % (len(data), data))
        self.stream.flush()
        _, _, error, result = self.receive()
        if error:
            raise CommandError(f"{error['error']}: {error['message']}")
        return result["value"] if isinstance(result, dict) and "value" in result else result

    def command(self, path: str, body: Any) -> Any:
        if path.startswith("element/"):
            _, element, action = path.split("/")
            name = {"click": "ElementClick", "value": "ElementSendKeys"}[action]
            return self.call(f"WebDriver:{name}", {"id": element, **body})
        if path.startswith("execute/"):
            body = {**body, "sandbox": None}  # the page's own scope
        return self.call(f"WebDriver:{MARIONETTE[path]}", body)

    def console(self) -> list[str]:
        self.call("Marionette:SetContext", {"value": "chrome"})
        lines: list[str] = self.call("WebDriver:ExecuteScript", {"script": FIREFOX_ERRORS, "args": []})
        self.call("Marionette:SetContext", {"value": "content"})
        # Firefox writes two errors if the user leaves a page that is still connecting.
        left = [at for at, line in enumerate(lines) if "was interrupted while the page was loading" in line]
        lines = [
            line
            for at, line in enumerate(lines)
            if at not in left and not (at + 1 in left and "establish a connection" in line)
        ]
        away = ("establish a connection", "was interrupted")
        return [line + UNREACHABLE * any(part in line for part in away) for line in lines]


class WebKit(Browser):
    """WebKitWebDriver takes one session, so each browser has its own. It gives no console, so the page collects errors.

    Each has a display of its own, too: on a common one, a window that opens takes the focus from the others.
    """

    display: subprocess.Popen[bytes] | None = None

    def open_display(self) -> str:
        self.display = subprocess.Popen(
            ["Xvfb", "-displayfd", "1", "-nolisten", "tcp", "-screen", "0", "1280x1024x24"],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
        )
        assert self.display.stdout is not None
        return f":{int(self.display.stdout.readline())}"

    def end(self) -> None:
        super().end()
        if self.display is not None:
            self.display.terminate()
            self.display.wait()

    def start(self, script_timeout: int) -> None:
        browsers = list(Path("/usr/lib").glob("*/webkit2gtk-4.*/MiniBrowser"))
        if not browsers:
            raise CommandError("there is no MiniBrowser: install webkit2gtk-driver")
        with socket.socket() as free:
            free.bind(("127.0.0.1", 0))
            self.port: int = free.getsockname()[1]
        process = self.run("WebKitWebDriver", f"--port={self.port}", DISPLAY=self.open_display())
        wait_for_port(self.listens, process)
        options = ["--automation", f"--proxy=http://{PROXY}", "--ignore-host=localhost", "--ignore-host=127.0.0.1"]
        wish = {
            "acceptInsecureCerts": True,
            "timeouts": {"script": script_timeout},
            "webkitgtk:browserOptions": {"binary": str(browsers[0]), "args": options},
        }
        self.session = ""
        answer = self.call("POST", "", {"capabilities": {"alwaysMatch": wish}})
        self.session = f"/{answer['sessionId']}"

    def listens(self) -> int | None:
        try:
            socket.create_connection(("127.0.0.1", self.port)).close()
        except OSError:
            return None
        return self.port

    def call(self, method: str, path: str, body: Any) -> Any:
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=ANSWER)
        data = json.dumps(body) if method == "POST" else None
        connection.request(method, f"/session{self.session}{path}", data, {"Content-Type": "application/json"})
        response = connection.getresponse()
        value = json.loads(response.read())["value"]
        connection.close()
        if response.status != 200:
            raise CommandError(f"{value['error']}: {value['message']}")
        return value

    def command(self, path: str, body: Any) -> Any:
        value = self.call("GET" if path == "screenshot" else "POST", f"/{path}", body)
        if path in ("url", "refresh"):
            self.command("execute/sync", {"script": WEBKIT_WATCH, "args": []})
        return value

    def console(self) -> list[str]:
        lines: list[str] = self.command("execute/sync", {"script": "return window.errors.splice(0)", "args": []})
        return lines


browsers: dict[str, Browser] = {}  # by session


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    kind: type[Browser]

    def log_message(self, *_: object) -> None:
        pass

    def handle_command(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length") or 0)) or "{}")
        value: Any
        try:
            status, value = 200, self.run(self.path.split("/", 3)[1:], body)
        except (CommandError, OSError, http.client.HTTPException) as error:
            status, value = 500, {"error": "unknown error", "message": str(error)}
        data = json.dumps({"value": value}).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)
        if self.path == "/shutdown":
            end()

    do_GET = do_POST = do_DELETE = handle_command

    def run(self, path: list[str], body: Any) -> Any:
        if path == ["shutdown"]:
            return None
        if path == ["session"]:
            browser = self.kind()
            name = str(id(browser))
            browsers[name] = browser
            wish = body["capabilities"]["alwaysMatch"]
            browser.start(wish.get("timeouts", {}).get("script", SCRIPT))
            return {"sessionId": name, "capabilities": {}}
        if self.command == "DELETE":
            return browsers.pop(path[1]).end()
        browser = browsers[path[1]]
        if path[2] == "se/log":
            return [{"level": "SEVERE", "message": line} for line in browser.console()]
        return browser.command(path[2], body)


def end(*_: object) -> NoReturn:
    for browser in list(browsers.values()):
        browser.end()
    os._exit(0)


def main() -> None:
    kinds: dict[str, type[Browser]] = {"firefox": Firefox, "webkit": WebKit}
    if len(sys.argv) != 2 or sys.argv[1] not in kinds:
        sys.exit(__doc__)
    Handler.kind = kinds[sys.argv[1]]
    signal.signal(signal.SIGTERM, end)
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    print(f"The driver was started successfully on port {server.server_port}.", flush=True)
    signal.pause()


if __name__ == "__main__":
    main()
