"""The reverse proxies of docs/hosting.md, on top of Debian's configuration of each."""

import json
import os
import re
from pathlib import Path

import mles
from machine import (
    ACME,
    CLIENT,
    SETTINGS,
    Machine,
    add_address,
    append,
    blocks,
    configure,
    curl,
    inline,
    issue_certificate,
    replace,
    require_keys,
    shell,
)
from servers import PATIENCE

PAGE = "hosting.md"


def listen_plain() -> None:
    [settings] = blocks(PAGE, "Behind another web server")
    configure(settings)


def start_nginx(site: str) -> None:
    issue_certificate("example.org")
    shell("""install -D chain.pem /etc/letsencrypt/live/example.org/fullchain.pem
             install -D private.pem /etc/letsencrypt/live/example.org/privkey.pem""")
    append(inline(PAGE, "nginx", "/etc/nginx/"), site)
    shell("nginx")


class Proxies(Machine):
    def test_nginx(self) -> None:
        site, _ = blocks(PAGE, "nginx")
        listen_plain()
        start_nginx(site)
        self.check_proxy("https://example.org")

    def test_nginx_on_another_port(self) -> None:
        site, _ = blocks(PAGE, "nginx")
        listen_plain()
        start_nginx(replace(site, "443", "8443"))
        self.check_proxy("https://example.org:8443")

    def test_nginx_below_a_path(self) -> None:
        site, first_lines = blocks(PAGE, "nginx")
        listen_plain()
        start_nginx(re.sub(r"location .*\n.*\n", first_lines, site))
        self.check_proxy("https://example.org/chat")

    def test_nginx_on_another_machine(self) -> None:
        site, _ = blocks(PAGE, "nginx")
        [settings] = blocks(PAGE, "A proxy on another machine")
        add_address("10.0.0.5", source="10.0.0.2")
        configure(settings)
        start_nginx(re.sub("proxy_pass .*", inline(PAGE, "A proxy on another machine", "proxy_pass"), site))
        self.check_proxy("https://example.org")

    def test_caddy(self) -> None:
        [site] = blocks(PAGE, "Caddy")
        listen_plain()
        self.start_pebble()
        file = Path(inline(PAGE, "Caddy", "/etc/caddy/"))
        file.write_text(f"{{\n\tdebug\n\tacme_ca {ACME}\n}}\n{file.read_text()}{site}")
        self.start(f"caddy run --config {file}").expect("added certificate to cache")
        self.check_proxy("https://example.org")

    def test_haproxy(self) -> None:
        [proxy] = blocks(PAGE, "HAProxy")
        listen_plain()
        issue_certificate("example.org")
        shell("cat chain.pem private.pem > /etc/haproxy/example.org.pem")
        append(inline(PAGE, "HAProxy", "/etc/haproxy/"), proxy)
        self.start_haproxy()
        self.check_proxy("https://example.org")

    def test_haproxy_with_tls_passthrough(self) -> None:
        settings, proxy = blocks(PAGE, "HAProxy with TLS passthrough")
        append("/etc/haproxy/haproxy.cfg", proxy)
        self.start_haproxy()
        configure(settings + self.start_pebble())
        self.log.expect("example.org: new certificate")
        self.check_proxy("https://example.org")

    def check_proxy(self, url: str) -> None:
        shell(f"sed -i '/^send-rate/d' {SETTINGS}")
        configure('send-rate = "none"')
        with self.subTest("the deployment is interoperable"):
            shell(f"mles-conformance {url.replace('https', 'wss')}/ --goal interoperable --keep-going", 600)

        append(SETTINGS, inline("ntfy.md", "Turn on the API", "ntfy ="))
        link, key = require_keys(url)
        authorization = ("-H", f"Authorization: Bearer {key}")
        channel = f"{url}/mles/family"

        with self.subTest("the invitation opens the chat page"):
            self.assertIn("<title>Mles", curl("-L", link))

        with (
            self.subTest("a WebSocket carries messages both ways, and a stream is not buffered"),
            mles.connect(link) as client,
        ):
            curl(*authorization, "-d", "over HTTP", channel)
            self.assertEqual(client.receive(PATIENCE).data, "over HTTP")
            follower = self.start(f"curl -fsSN {channel}/messages?follow&key={key}")
            follower.expect("over HTTP")
            client.send("over a WebSocket", PATIENCE)
            follower.expect("over a WebSocket")

        with self.subTest("the server sees the client's address, even if the client claims another"):
            curl(*authorization, "-H", "X-Forwarded-For: 192.0.2.66", "-d", "hello", channel)
            clients = map(json.loads, shell("sudo mles who --json").splitlines())
            self.assertEqual({client["address"] for client in clients}, {CLIENT})

        with self.subTest("a message of the largest size can be published, downloaded and deleted"):
            Path("sent").write_bytes(os.urandom(16 * 1024 * 1024))
            receipt = json.loads(curl(*authorization, "-T", "sent", channel))
            message = f"{channel}/messages/{receipt['id']}"
            curl(*authorization, "-o", "received", message)
            shell("cmp sent received")
            self.assertEqual(curl(*authorization, "-X", "DELETE", "-w", "%{http_code}", message), "204")

        with self.subTest("the link to an attachment has the public scheme, port and path"):
            event = json.loads(curl(*authorization, "-H", "Filename: list.txt", "-d", "milk", f"{url}/family"))
            self.assertRegex(event["attachment"]["url"], f"^{re.escape(url)}/")
