"""The setups of docs/hosting.md in which clients connect to Mles directly."""

from pathlib import Path

import mles
from machine import (
    SETTINGS,
    Machine,
    add_address,
    append,
    blocks,
    configure,
    curl,
    inline,
    install_certificate,
    invite,
    issue_certificate,
    require_keys,
    shell,
    trust,
)
from servers import PATIENCE

PAGE = "hosting.md"


class Setups(Machine):
    def check_invitation(self, link: str, url: str) -> None:
        """The link leads to the server at `url`, which keeps strangers out."""
        self.assertTrue(link.startswith(f"{url}/"), link)
        self.assertIn("<title>Mles", curl(link))
        with mles.connect(link, channel="family") as client:
            client.send("hello", PATIENCE)
        self.assertEqual(shell(f"curl -sS -o /dev/null -w %{{http_code}} {url}/mles/family/messages"), "401")

    def test_a_domain_name(self) -> None:
        _, invite_bob = blocks(PAGE, "Set up the server")
        append(SETTINGS, self.start_pebble() + inline(PAGE, "Set up the server", "redirect"))
        link, _ = require_keys()
        self.log.expect("example.org: new certificate")
        self.check_invitation(link, "https://example.org")
        link, _ = invite(invite_bob)
        self.check_invitation(link, "https://example.org")
        self.assertEqual(
            curl("-o", "/dev/null", "-w", "%{redirect_url}", "http://example.org/"), "https://example.org/"
        )

    def test_your_own_certificate_authority(self) -> None:
        heading = "Your own certificate authority"
        add_address("192.168.1.20")
        shell("".join(blocks(PAGE, heading)))
        install_certificate()
        shell(f"cp home.pem {inline(PAGE, heading, '/usr/local/')}; {inline(PAGE, heading, 'sudo update-')}")
        link, _ = require_keys(inline(PAGE, heading, "192."))
        self.check_invitation(link, "https://192.168.1.20")

    def test_a_self_signed_certificate(self) -> None:
        add_address("192.168.1.20")
        shell("ip route add 192.168.1.0/24 dev lo src 192.168.1.20; ip route add default via 192.168.1.1")
        link, _ = require_keys("")
        trust(shell("openssl x509 -in /var/lib/mles/named.pem"))
        self.check_invitation(link, "https://192.168.1.20:8077")


class Website(Machine):
    def setUp(self) -> None:
        super().setUp()
        issue_certificate("example.org")
        install_certificate()

    def test_static_files_stand_beside_the_chat(self) -> None:
        [commands] = blocks(PAGE, "Serve a website")
        shell(commands)
        self.assertEqual(curl("https://example.org/"), Path("/srv/www/example.org/index.html").read_text())
        self.assertIn("<title>Mles", curl("https://example.org/mles/"))

    def test_a_path_is_forwarded(self) -> None:
        [settings] = blocks(PAGE, "Forward a path to another program")
        append("app/users", "Alice")
        self.start("python3 -u -m http.server --bind 127.0.0.1 3000").expect("Serving")
        configure(settings)
        self.assertEqual(curl("https://example.org/app/users"), "Alice\n")
