#!/usr/bin/env python3
"""Holds a program against the vectors: python3 run.py [FILE…] [-- COMMAND…]

The command gets each case as a line of JSON and answers with one (README.md, "Testing a program with the vectors"). FILE
is headers, auth, ... or traces; without any, all are run. Without a command, the first six are held against the
functions below, which are a command too: `--answer`. Exit status: 0 all right, 1 a case is wrong, 2 anything else.
"""
import contextlib
import hashlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import threading
import time
from typing import Any

HERE = pathlib.Path(__file__).parent
ALL = ("headers auth announcements history chat links entries access private snapshots feeds "
       "frames handshakes merging paths traces").split()
sys.setrecursionlimit(20_000)


def header(case):
    payload = bytes.fromhex(case["input_hex"]) if "input_hex" in case else case["input"].encode()

    def unique(pairs):
        assert len(dict(pairs)) == len(pairs)
        return dict(pairs)

    def depth(value):
        inside = list(value.values()) if isinstance(value, dict) else value
        return 1 + max(map(depth, inside), default=0) if isinstance(inside, list) else 0

    try:
        assert len(payload) <= 4096 and case.get("kind", "text") == "text"
        said = json.loads(payload.decode(), object_pairs_hook=unique, parse_int=float, parse_constant=int)
        assert isinstance(said, dict) and depth(said) <= 17
        uid, channel, auth, peer = said["uid"], said["channel"], said.get("auth", ""), said.get("peer", False)
        assert isinstance(auth, str) and isinstance(peer, bool)
        assert all(re.fullmatch("[^\0\ud800-\udfff]+", name) for name in (uid, channel))
    except (AssertionError, KeyError, TypeError, ValueError):
        return {"code": 4000}
    return {"uid": uid, "channel": channel, "auth": said.get("auth"), "peer": peer}


def siphash(data):  # SipHash-2-4 under the zero key.
    mask, v = 2**64 - 1, [0x736F6D6570736575, 0x646F72616E646F6D, 0x6C7967656E657261, 0x7465646279746573]

    def rounds(n):
        for a, b, s, t in [(0, 1, 13, 32), (2, 3, 16, 0), (2, 1, 17, 32), (0, 3, 21, 0)] * n:
            v[a] = v[a] + v[b] & mask
            v[b] = (v[b] << s | v[b] >> 64 - s) & mask ^ v[a]
            v[a] = (v[a] << t | v[a] >> 64 - t) & mask

    data += bytes(7 - len(data) % 8) + bytes([len(data) % 256])
    for word in (int.from_bytes(data[i:i + 8], "little") for i in range(0, len(data), 8)):
        v[3] ^= word
        rounds(2)
        v[0] ^= word
    v[2] ^= 255
    rounds(4)
    return v[0] ^ v[1] ^ v[2] ^ v[3]


def auth(case):
    uid, channel, auth, key = (case["input"][name] for name in ("uid", "channel", "auth", "key"))
    value = siphash((uid + channel + (key or "")).encode())
    right = key is None if auth is None else re.fullmatch("[0-9a-fA-F]{1,16}", auth) and int(auth, 16) == value
    return {"hash": f"{value:016x}"} | ({"accepted": True} if right else {"code": 4001})


def canonical(uid, channel):
    short = dict(zip('"\\\b\f\n\r\t', ['\\"', "\\\\", "\\b", "\\f", "\\n", "\\r", "\\t"]))
    uid, channel = ("".join(short.get(c) or (f"\\u{ord(c):04x}" if c < " " else c) for c in s) for s in (uid, channel))
    return f'{{"uid":"{uid}","channel":"{channel}"}}'


def announcement(case):
    return {"text": (text := canonical(**case["input"])), "hex": text.encode().hex()}


def history(case):
    limits, steps = case["input"]["limits"], case["input"]["steps"]
    channels, joined, now, replays = {}, {}, 0, {}  # Channels by name: [members, entries, last ts].

    def total(prefix=""):
        names = (name for name in channels if name.startswith(prefix))
        return sum(1024 + len(name.encode()) + sum(e["cost"] for e in channels[name][1]) for name in names)

    def loser():
        names = sorted((name for name in channels if channels[name][1]), key=lambda name: channels[name][2])
        bulk = {name: sum(e["cost"] for e in channels[name][1] if is_large(e)) for name in names}
        if 4 * sum(bulk.values()) > limits["history_bytes"]:
            first, *others = sorted(names, key=bulk.get, reverse=True)
            is_spared = 8 * bulk[first] <= limits["history_bytes"] and channels[others[0]][2] < channels[first][2]
            return others[0] if is_spared else first
        prefix = max((name[:name.index(".") + 1] for name in channels if "." in name), key=total, default="")
        is_heavy = 4 * total(prefix) > limits["history_bytes"]
        return next((name for name in names if is_heavy and name.startswith(prefix)), names[0])

    def tidy():
        for name, (members, entries, last) in list(channels.items()):
            if not members and (not entries or now - last >= 2_592_000_000):
                del channels[name]

    def is_large(entry):
        return 2 * limits["limit"] * entry["cost"] > limits["channel_bytes"]

    def lose(entries):
        entries.remove(next(filter(is_large, entries), entries[0]))

    def replay(members, entries):
        uids = [e["uid"] for e in entries if not e["said"]]
        here = {joined[session][1] for session in members}.union(uids)
        for e in entries:
            if e["said"] and e["uid"] not in here and 2 * len(uids) >= limits["limit"]:
                continue
            yield {k: e[k] for k in ("step", "uid", "kind")}
            del uids[:not e["said"]]

    def store(name, uid, step, kind, payload):
        channel, own = channels[name], 1024 + len(name.encode())
        channel[2] = max(now, channel[2] + 0.001)
        said = kind == "text" and payload == canonical(uid, name).encode()
        entry = {"step": step, "uid": uid, "kind": kind, "cost": len(payload) + len(uid.encode()) + 64, "said": said}
        if limits["limit"] and entry["cost"] <= min(limits["channel_bytes"], limits["history_bytes"] - own):
            entries = channel[1] = [e for e in channel[1] if not (said and e["said"] and e["uid"] == uid)] + [entry]
            same = [e for e in entries if e["said"] == said]
            if len(same) > limits["limit"]:
                entries.remove(same[0])
            while sum(e["cost"] for e in entries) > limits["channel_bytes"]:
                lose(entries)
        while total() > limits["history_bytes"] and any(c[1] for c in channels.values()):
            lose(channels[loser()][1])
            tidy()

    for number, step in enumerate(steps):  # Times in milliseconds.
        now += 1
        tidy()
        if "join" in step:
            name, uid = joined[step["join"]] = step["channel"], step["uid"]
            members, entries, _ = channels.setdefault(name, [set(), [], -1e18])
            members.add(step["join"])
            replays[str(number)] = list(replay(members, entries))
            store(name, uid, number, "text", canonical(uid, name).encode())
        elif "message" in step:
            payload = step["text"].encode() if "text" in step else b"x" * step["length"]
            store(*joined[step["message"]], number, step["kind"], payload)
        elif "leave" in step:
            channels[joined[step["leave"]][0]][0].discard(step["leave"])
        else:
            now += 1000 * step.get("wait", step.get("clock"))
        tidy()
    return {"replays": replays}


def chat(case: dict[str, Any]) -> dict[str, Any]:
    def short(name: str) -> bool:
        return 0 < sum(1 + (c > "\uffff") for c in name) <= 64

    if "input" in case:
        text = case["input"]["text"]
        found = re.match("(?s)(.+?): (.*)", text)
        if found and found[1] in case["input"]["announced"] and short(found[1]):
            return {"name": found[1], "text": found[2]}
        return {"name": None, "text": text}
    frame = bytes.fromhex(case["input_hex"])
    magic = rb"(?s)(?:(\x89PNG\r\n\x1a\n)|(\xff\xd8\xff)|(GIF8[79]a)|(RIFF....WEBP))"
    kind = re.match(magic, frame)
    media_type = ("png", "jpeg", "gif", "webp")[kind.lastindex - 1] if kind and kind.lastindex else None
    answer = {"name": None, "type": media_type and f"image/{media_type}", "length": len(frame)}
    named = re.fullmatch(rb"(?s)(.*)\0([^\0]+)\0mles", frame)
    name = named[2].decode(errors="ignore") if kind and named else ""
    if named and name.encode() == named[2] and short(name):
        answer |= {"name": name, "length": len(named[1])}
    return answer


def ids(words: str) -> list[tuple[str, int]]:
    found = re.findall(r"(?<![^ ])([0-9a-f]{12})\.([0-9]{1,16})(?![^ ])", words)
    return sorted((server, int(number)) for server, number in found if 0 < int(number) < 2**53)


def unwrap(frame: dict[str, str]) -> dict[str, Any]:
    try:
        line, payload = (bytes.fromhex(frame["hex"]) if "hex" in frame else frame["text"].encode()).split(b"\n", 1)
        said = json.loads(line)
        if "at" not in said:
            return {"is": "answer", "accepted": said["accepted"], "gap": said.get("gap", False)}
        entry = {name: said[name] for name in ("uid", "ts", "at")}
        assert type(said["ts"]) is int and ids(said["at"])
    except (AssertionError, KeyError, TypeError, ValueError):
        return {"is": "malformed"}
    if "accepted" in said:
        return entry | {"is": "receipt", "accepted": said["accepted"]}
    rest = {"hex": payload.hex()} if "hex" in frame else {"text": payload.decode()}
    return entry | {"is": "entry", "sent": said.get("sent"), "payload": rest}


def entries(case: dict[str, Any]) -> dict[str, Any]:
    match case["input"]:
        case {"header": text}:
            said = json.loads(text, parse_int=lambda digits: -1 if digits[0] == "-" else int(digits))
            token, since, sent = map(said.get, ("entries", "since", "sent"))
            if not isinstance(token, str) or re.search("[\ud800-\udfff]", token):
                return dict.fromkeys(("token", "sender", "since", "sent"))
            return {"token": token, "sender": hashlib.sha256(token.encode()).digest()[:8].hex(),
                    "since": dict(ids(since)) if isinstance(since, str) else None,
                    "sent": sent if type(sent) is int and 0 <= sent < 2**52 else None}
        case {"link": text}:
            sent = json.loads(text)["sent"]
            return {"sent": sent if re.fullmatch(r"[0-9a-f]{16}\.[1-9][0-9]*", str(sent)) else None}
        case {"envelope": said, "payload": payload}:
            line = canonical(said["uid"], "").removesuffix('"channel":""}') + f'"ts":{said["ts"]},"at":"{said["at"]}"'
            if "accepted" in said:
                return {"text": f'{line},"accepted":{said["accepted"]}}}\n'}
            line += f',"sent":"{said["sent"]}"}}\n' if "sent" in said else "}\n"
            return {kind: (line if kind == "text" else line.encode().hex()) + rest for kind, rest in payload.items()}
        case {"history": kept, "limit": limit, "uid": uid, "since": since}:
            new = [e for e in kept for server, number in ids(e["at"]) if number > dict(ids(since)).get(server, 0)]
            count = sum("join" not in e for e in kept)
            proofs = (e not in new and ("join" not in e or count < limit) or not count and e["uid"] == uid for e in kept)
            return {"replay": [e["at"] for e in new], "gap": not any(proofs)}
        case {"frame": frame}:
            return unwrap(frame)
    highest: dict[str, int] = {}
    recent: list[tuple[str, int]] = []
    dropped = []
    for place, e in enumerate(case["input"]["received"]):
        (server, number), (sender, count), times = ids(e["at"])[0], e.get("sent", ".0").split("."), e.get("times", 1)
        dropped += [place] * (number <= highest.get(server, 0) or (sender, int(count)) in recent[-1000:])
        highest[server] = max(highest.get(server, 0), number + times - 1)
        recent += [(sender, int(count) + nth) for nth in range(times) if sender]
    return {"dropped": dropped}


PORT = {"headers": header, "auth": auth, "announcements": announcement, "history": history, "chat": chat,
        "entries": entries}


def cases(file):
    if file == "traces":
        for path in sorted((HERE / "traces").iterdir()):
            trace = json.loads(path.read_text()) | {"file": file, "story": None}
            yield trace, [step.pop("expect") for step in trace["steps"]]
        return
    for case in json.loads((HERE / f"{file}.json").read_text()):
        yield {k: v for k, v in case.items() if k != "expect"} | {"file": file}, case["expect"]


def agree(expect, got):
    """`refused`, `clause` and `written` count only if they are in the answer."""
    if isinstance(expect, dict) and isinstance(got, dict):
        expect = {k: v for k, v in expect.items() if k in got or k not in ("refused", "clause", "written")}
        return expect.keys() == got.keys() and all(agree(v, got[k]) for k, v in expect.items())
    if isinstance(expect, list) and isinstance(got, list):
        return len(expect) == len(got) and all(map(agree, expect, got))
    return type(expect) is type(got) and expect in (got, "\ufffd")  # H1.10: an `auth` that Unicode cannot hold.


def difference(file, expect, got):
    """Where they differ first, what is expected there, and what came; None if they agree."""
    if file != "traces" or not isinstance(got, list) or list(map(type, got)) != [list] * len(expect):
        return None if agree(expect, got) else ("", expect, got)

    def target(action):  # Between connections the order is free.
        return str([action[w] for w in ("send", "close", "ping", "dial") if w in action] + ["dial" in action])
    steps = ((sorted(e, key=target), sorted(g, key=target)) for e, g in zip(expect, got))
    return next(((f", step {n}", e, g) for n, (e, g) in enumerate(steps) if not agree(e, g)), None)


def answer(process: subprocess.Popen[str], case: dict[str, Any]) -> Any:
    """What the program answers. Ends with status 2 if it does not."""
    assert process.stdin and process.stdout
    watch, start, line = threading.Timer(60, process.kill), time.monotonic(), ""
    watch.start()
    try:
        with contextlib.suppress(BrokenPipeError):  # It may have answered before it ended.
            print(json.dumps(case), file=process.stdin, flush=True)
        line = process.stdout.readline()
        return json.loads(line)
    except ValueError:
        if line:
            problem = f"the program's answer is not a line of JSON: {line.rstrip()[:200]!r}"
        elif time.monotonic() - start >= 60:
            problem = "the program did not answer within a minute"
        else:
            process.kill()  # If it has only closed its output; a status that it ended with stays.
            problem = f"the program ended with status {process.wait()} and did not answer"
        print(f"{case['id']}: {problem}", flush=True)
        sys.exit(2)
    finally:
        watch.cancel()


def main():
    words = sys.argv[1:]
    if words == ["--answer"]:
        for case in map(json.loads, sys.stdin):
            print(json.dumps(PORT.get(case["file"], lambda case: None)(case)), flush=True)
        return 0
    at = (words + ["--"]).index("--")
    files, command = words[:at], words[at + 1:]
    if set(files) - set(ALL if command else PORT) or "--" in words and not shutil.which((command or [""])[0]):
        return print(f"{__doc__}\nNo such file, or no such program: {' '.join(words)}") or 2
    pipes = dict(stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")
    process = subprocess.Popen(command, **pipes) if command else None
    count = wrong = skipped = 0
    for file in files or (ALL if command else PORT):
        for case, expect in cases(file):
            got, count = answer(process, case) if process else PORT[file](case), count + 1
            skipped += got is None
            if got is not None and (found := difference(file, expect, got)):
                wrong, (at, expect, got) = wrong + 1, found
                print(f"{case['id']}{at} ({case.get('clause', 'chat.md')}): {case['given']}\n"
                      f"  expected {json.dumps(expect)}\n  got      {json.dumps(got)}")
    print(f"{count} cases, {wrong} wrong" + (f", {skipped} not answered" if skipped else ""))
    return int(wrong > 0 or skipped == count)


if __name__ == "__main__":
    try:
        status = main()
        sys.stdout.flush()
    except BrokenPipeError:  # Whoever reads the output wants no more of it, as `head` does.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        status = 2
    sys.exit(status)
