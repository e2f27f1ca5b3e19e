"""The recipes for a server that is already set up: backups, storage, keys and alerts."""

import json
import os
import re
from pathlib import Path

import mles
from machine import (
    SETTINGS,
    Machine,
    append,
    blocks,
    configure,
    curl,
    inline,
    install_certificate,
    invite,
    issue_certificate,
    payloads,
    replace,
    require_keys,
    section,
    shell,
    wait_for_port,
)
from servers import PATIENCE, ROOT

FAMILY = "https://example.org/mles/family"
DROP_IN = "/etc/systemd/system/mles.service.d/override.conf"


class FamilyServer(Machine):
    def setUp(self) -> None:
        super().setUp()
        issue_certificate("example.org")
        install_certificate()
        self.link, self.key = require_keys()

    def publish(self, *body: str) -> str:
        """Returns the URL of the message."""
        receipt = json.loads(curl(*body, f"{FAMILY}?key={self.key}"))
        return f"{FAMILY}/messages/{receipt['id']}?key={self.key}"


class Storage(FamilyServer):
    def setUp(self) -> None:
        super().setUp()
        # The photo is too large for the history, so its only copy is a file of the archive.
        Path("photo").write_bytes(os.urandom(9 * 1024 * 1024))
        self.photo, self.text = self.publish("-T", "photo"), self.publish("-d", "hello")

    def check_messages(self) -> None:
        self.assertEqual(curl(self.text), "hello")
        curl("-o", "download", self.photo)
        shell("cmp photo download")

    def test_a_backup_restores_a_new_installation(self) -> None:
        backup, daily, prepare = blocks("operations.md", "Backup")
        restore, start = blocks("operations.md", "Recover from a dead disk")
        push_key = curl("https://example.org/mles/push-key")
        shell("mkdir /mnt/usb")
        self.assertRaisesRegex(AssertionError, "mount its disk", shell, backup)
        shell("mount -t tmpfs usb /mnt/usb")
        shell(backup)
        shell(prepare)
        configure(daily)
        shell("until grep -q 'saved the daily backup' /run/mles.log; do sleep 0.1; done")
        shell("systemctl stop mles && rm -r /etc/mles /var/lib/mles")
        append(SETTINGS, (ROOT / "packaging/mles.toml").read_text())
        shell("systemctl start mles")
        shell(restore + start)
        self.check_messages()
        self.assertEqual(curl("https://example.org/mles/push-key"), push_key)

    def test_a_full_disk_displaces_the_oldest_daily_backup(self) -> None:
        shell("mkdir /mnt/usb && mount -t tmpfs -o size=30m usb /mnt/usb")
        configure('backup = "/mnt/usb"')
        for day in range(1, 6):
            shell(f"until [ $(grep -c 'the daily backup' /run/mles.log) = {day} ]; do sleep 0.1; done")
            self.assertEqual(len(list(Path("/mnt/usb").glob("mles-*"))), min(day, 3))
            self.assertNotIn("has failed", shell("cat /run/mles.log"))
            # The next backup can't share an altered photo, and is due at once.
            shell("""truncate -s +1 /mnt/usb/*/history.db-files/*
                     sed -Ei 's/"time": [0-9]+/"time": 0/' /var/lib/mles/history.db-backups.json
                     kill -HUP $(cat /run/mles.pid)""")

    def test_the_archive_moves_to_another_disk(self) -> None:
        move, drop_in = blocks("storage.md", "Put the archive on another disk")
        shell(move)
        append(DROP_IN, drop_in)
        shell("systemctl start mles")
        self.check_messages()
        shell("mles backup /mnt/backups && mles restore /mnt/backups && systemctl start mles")
        self.assertTrue(Path("/var/lib/mles/history.db").is_symlink())
        self.check_messages()

    def test_nothing_is_stored_on_the_disk(self) -> None:
        recipe = "storage.md", "Store nothing on the disk"
        [drop_in] = blocks(*recipe)
        removed = re.findall("`([a-z-]+)`", section(*recipe).partition(SETTINGS)[0])
        shell(f"sed -Ei '/^({'|'.join(removed)}) =/d' {SETTINGS}")
        append(DROP_IN, drop_in)
        shell(inline(*recipe, "sudo systemctl restart"))
        shell(inline(*recipe, "sudo sh"))
        # A server that still used a file would create it again now.
        shell("systemctl restart mles")
        self.assertEqual(curl(self.publish("-d", "secret")), "secret")
        self.assertEqual(list(Path("/var/lib/mles").glob("history*")), [])

    def test_a_channel_is_exported(self) -> None:
        [export] = blocks("storage.md", "Inspect and export")
        self.assertIn("family", shell(export))
        self.assertEqual(json.loads(Path("family.jsonl").read_text().splitlines()[-1])["payload"], "hello")


class Settings(FamilyServer):
    def test_a_small_machine_limits_messages_to_one_mebibyte(self) -> None:
        [settings] = blocks("operations.md", "Memory")
        _, check = blocks("operations.md", "Change settings")
        shell("sudo sed -i '/^memory = /d' /etc/mles/mles.toml")
        configure(settings)
        shell(check)
        shell("truncate -s 1M file")
        self.publish("-T", "file")
        shell("truncate -s +1 file")
        self.assertRaisesRegex(AssertionError, "error: 413", self.publish, "-T", "file")


class Keys(FamilyServer):
    def test_a_lost_key_is_replaced(self) -> None:
        [commands] = blocks("keys.md", "Replace the key of a lost device")
        _, lost = invite(blocks("hosting.md", "Set up the server")[-1])
        self.publish("-d", "hello")
        self.assertEqual(payloads(FAMILY, lost), ["hello"])
        _, new = invite(commands)
        self.assertEqual(payloads(FAMILY, new), ["hello"])
        self.assertRaisesRegex(AssertionError, "error: 401", payloads, FAMILY, lost)

    def test_a_shared_key_works_beside_the_key_file(self) -> None:
        [commands] = blocks("keys.md", "Use a shared key")
        shared = shell(commands).splitlines()[-1]
        self.publish("-d", "hello")
        self.assertEqual(payloads(FAMILY, shared), ["hello"])


class Alerts(FamilyServer):
    def test_a_failed_cron_job_reaches_the_phone(self) -> None:
        [invitation] = blocks("alerts.md", "Get alerts from cron on your phone")
        crontab, patient_command = blocks("alerts.md", "cron")
        cron_link, cron_key = invite(invitation)
        phone_link, _ = invite("sudo mles invite phone --channel backups --read")
        shell("ln -sf /bin/false /usr/local/bin/backup")
        with mles.connect(phone_link) as phone:
            for command in crontab.split(maxsplit=5)[5], patient_command:
                shell(command.replace("YOUR_KEY", cron_key).replace("LINK", cron_link))
                message = phone.receive(PATIENCE)
                self.assertEqual((message.sender, message.text), ("cron", "backup failed (priority high)"))

    def test_alertmanager_reports_the_state_of_each_host(self) -> None:
        [config] = blocks("alerts.md", "Alertmanager")
        _, key = invite(inline("alerts.md", "Recipes", "sudo mles invite"))
        # By default, Alertmanager waits for minutes between notifications.
        config = replace(config, "route:\n", "route:\n  group_wait: 0s\n  group_interval: 1s\n")
        append("alertmanager.yml", replace(config, "YOUR_KEY", key))
        self.start("prometheus-alertmanager --config.file=alertmanager.yml --cluster.listen-address=")
        wait_for_port(9093)
        resolved = "--start=2020-01-01T00:00:00Z --end=$(date -u +%FT%T.%NZ)"
        with mles.connect(self.link, channel="alerts") as phone:
            for host, options, title, lines in (
                ("nas", "", "firing Down", ["firing Down nas"]),
                ("pi", "", "firing Down", ["nas, pi", "firing Down nas", "firing Down pi"]),
                ("nas", resolved, "firing Down", ["nas, pi", "resolved Down nas", "firing Down pi"]),
                ("pi", resolved, "resolved Down", ["resolved Down pi"]),
            ):
                labels = f"Down instance={host}"
                shell(f"amtool --alertmanager.url=http://localhost:9093 alert add {labels} {options}")
                alert = phone.receive(PATIENCE).alert
                assert alert is not None
                priority = "high" if title.startswith("firing") else "default"
                self.assertEqual((alert.title, alert.text.splitlines(), alert.priority), (title, lines, priority))
