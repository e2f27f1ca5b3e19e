#!/usr/bin/python3
"""Replaces systemctl in the sandbox, where systemd does not run.

It starts the command of mles.service with the unit's user and variables, including those of drop-in files.
It applies none of the unit's limits and restrictions.
"""

import os
import re
import select
import signal
import socket
import subprocess
import sys
from pathlib import Path

PID = Path("/run/mles.pid")
LOG = Path("/run/mles.log")
NOTIFY = Path("/run/notify.sock")


def words_of(directive: str) -> list[str]:
    files = [Path("/lib/systemd/system/mles.service"), *Path("/etc/systemd/system/mles.service.d").glob("*.conf")]
    unit = "\n".join(file.read_text() for file in files).replace("%S", "/var/lib")
    return " ".join(re.findall(f"(?m)^{directive}=(.*)", unit)).split()


def start() -> None:
    [user], [state], [mode] = words_of("User"), words_of("StateDirectory"), words_of("StateDirectoryMode")
    subprocess.run(["install", "-d", "-o", user, "-g", user, "-m", mode, f"/var/lib/{state}"], check=True)
    command = ["setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups"]
    command += ["--inh-caps=+net_bind_service", "--ambient-caps=+net_bind_service"]
    command += ["env", "-i", f"NOTIFY_SOCKET={NOTIFY}", *words_of("Environment"), *words_of("ExecStart")]
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifications, LOG.open("a") as log:
        NOTIFY.unlink(missing_ok=True)
        notifications.bind(str(NOTIFY))
        NOTIFY.chmod(0o666)
        umask = int(words_of("UMask")[0], 8)
        server = subprocess.Popen(command, stdout=log, stderr=log, cwd="/", umask=umask, start_new_session=True)
        PID.write_text(str(server.pid))
        ended = os.pidfd_open(server.pid)
        while ended not in select.select([notifications.fileno(), ended], [], [])[0]:
            if b"READY=1" in notifications.recv(4096):
                return
    sys.exit(f"mles.service failed to start:\n{LOG.read_text()}")


def stop() -> None:
    if not PID.exists():
        return
    server = os.pidfd_open(int(PID.read_text()))
    signal.pidfd_send_signal(server, signal.SIGTERM)
    select.select([server], [], [])
    PID.unlink()


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["start", "mles"]:
            start()
        case ["stop", "mles"]:
            stop()
        case ["restart", "mles"]:
            stop()
            start()
        case ["daemon-reload"]:
            pass  # Each start reads the unit.
        case arguments:
            sys.exit(f"the sandbox's systemctl does not support {arguments}")
