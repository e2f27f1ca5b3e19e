"""The recipes of docs/scaling.md that connect two servers."""

import json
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
    invite,
    issue_certificate,
    replace,
    require_keys,
    shell,
)
from servers import PATIENCE, Process

PAGE = "scaling.md"
CURRENT = "spare has the current settings"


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

    def test_the_service_invites_a_replica(self) -> None:
        add, set_up = blocks(PAGE, "Add a replica")
        require_keys("192.0.2.1")
        shell(f"{add.strip()} > invitation")
        shell(replace(set_up.strip(), "sudo ", "") + " --config spare/mles.toml < invitation")
        self.start("mles --config spare/mles.toml --port 8078")
        shell(f"until (mles status --port 8077 || true) | grep '{CURRENT}'; do sleep 0.1; done")
        shell("sudo mles replica remove spare")

    def test_the_service_is_a_replica_and_takes_over(self) -> None:
        _, set_up = blocks(PAGE, "Add a replica")
        backup, restore = blocks("operations.md", "Recover from a replica")
        issue_certificate("example.org")
        append("main.toml", 'tls-cert = "chain.pem"\ntls-key = "private.pem"')
        _, key = invite("mles setup example.org --name Alice --config main.toml")
        self.start("mles --config main.toml").expect("listens on")
        curl("-d", "holiday", f"https://example.org/mles/family?key={key}")
        shell("mles replica add spare --config main.toml > invitation")
        shell(f"{set_up.strip()} < invitation && sudo mles restart --port 8077")
        shell(f"until (mles status --port 443 || true) | grep '{CURRENT}'; do sleep 0.1; done")
        shell("until mles messages --port 8077 --channel family | grep holiday; do sleep 0.1; done")
        main = json.loads(shell("mles status --json --port 443 || true"))["pid"]
        shell(f"kill -9 {main} && rm -r main.toml keys .local")
        shell(backup + restore)
        self.assertIn("holiday", curl(f"https://example.org/mles/family/messages?before=now&key={key}"))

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
