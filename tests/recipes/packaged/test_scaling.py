"""The recipes of docs/scaling.md that connect two servers."""

from pathlib import Path

import mles
from machine import (
    CLIENT,
    SETTINGS,
    Machine,
    add_address,
    append,
    blocks,
    configure,
    curl,
    install_certificate,
    issue_certificate,
    replace,
    shell,
)
from servers import PATIENCE, Process

PAGE = "scaling.md"


class TwoServers(Machine):
    def start_other_server(self, address: str) -> Process:
        """Starts a server with the service's current settings, and a data directory of its own."""
        server = self.start(f"mles --config {SETTINGS} --listen {address}")
        server.expect("listens on")
        return server

    def test_peers(self) -> None:
        create_key, install_key, name_peer, _ = blocks(PAGE, "Peers")
        add_address("192.0.2.11", "a.example.org")
        add_address("192.0.2.12", "b.example.org")
        issue_certificate("a.example.org", "b.example.org")
        append(SETTINGS, 'listen = "192.0.2.12:443"')
        install_certificate()
        shell(create_key + install_key)
        self.start_other_server("192.0.2.11:443")
        shell(name_peer + "sudo mles restart")
        with mles.connect("wss://b.example.org", channel="room") as client:
            curl("-d", "hello", "https://a.example.org/mles/room")
            self.assertEqual(client.receive(PATIENCE).data, "hello")

    def test_a_load_balancer_moves_a_client_to_the_remaining_server(self) -> None:
        create_user, restrict_settings, backbone = blocks(PAGE, "Shared database")
        [balancer] = blocks(PAGE, "Set up a load balancer")
        add_address("10.0.0.3", "db.example")
        for address in "10.0.0.11", "10.0.0.12":
            add_address(address, source="10.0.0.2")
        issue_certificate("example.org", "db.example")
        self.start(
            "redis-server --port 0 --unixsocket redis.sock --protected-mode no "
            "--tls-port 6379 --tls-cert-file chain.pem --tls-key-file private.pem --tls-auth-clients no"
        ).expect("(?i)ready to accept")
        self.assertEqual(shell(f"redis-cli -s redis.sock <<'END'\n{create_user}END"), "OK\n")
        install_certificate()
        shell(restrict_settings)
        # On one machine, the servers have to leave port 443 to HAProxy.
        configure(backbone + 'trusted-proxy = "10.0.0.2"\nlisten = "10.0.0.11:8443"')
        Path("/etc/haproxy/haproxy.cfg").write_text(replace(balancer, ":443\n", ":8443\n"))
        haproxy = self.start_haproxy()
        haproxy.expect("mles/two is DOWN")

        with mles.connect("wss://example.org", channel="room") as client:
            self.assertIn(CLIENT, shell("sudo mles who"))
            self.start_other_server("10.0.0.12:8443")
            haproxy.expect("mles/two is UP")
            # This request goes to the second server, which has fewer connections.
            curl("-d", "before", "https://example.org/mles/room")
            self.assertEqual(client.receive(PATIENCE).data, "before")
            shell("systemctl stop mles")
            curl("-d", "after", "https://example.org/mles/room")
            self.assertEqual(client.receive(PATIENCE).data, "after")
