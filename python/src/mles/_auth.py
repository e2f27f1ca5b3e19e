"""The header field `auth`, which proves that the client knows a key (A1.1)."""

_MASK = 2**64 - 1
_State = tuple[int, int, int, int]


def auth(uid: str, channel: str, key: str) -> str:
    return f"{_siphash((uid + channel + key).encode()):016x}"


def _siphash(data: bytes) -> int:
    """SipHash-2-4 with a key of zeros."""
    a, b, c, d = 0x736F6D6570736575, 0x646F72616E646F6D, 0x6C7967656E657261, 0x7465646279746573
    padded = data + bytes(7 - len(data) % 8) + bytes([len(data) % 256])
    for start in range(0, len(padded), 8):
        word = int.from_bytes(padded[start : start + 8], "little")
        a, b, c, d = _mix((a, b, c, d ^ word), rounds=2)
        a ^= word
    a, b, c, d = _mix((a, b, c ^ 0xFF, d), rounds=4)
    return a ^ b ^ c ^ d


def _mix(state: _State, rounds: int) -> _State:
    a, b, c, d = state
    for _ in range(rounds):
        a, c = (a + b) & _MASK, (c + d) & _MASK
        b, d = _rotate(b, 13) ^ a, _rotate(d, 16) ^ c
        a, c = (_rotate(a, 32) + d) & _MASK, (c + b) & _MASK
        b, d = _rotate(b, 17) ^ c, _rotate(d, 21) ^ a
        c = _rotate(c, 32)
    return a, b, c, d


def _rotate(word: int, bits: int) -> int:
    return (word << bits | word >> (64 - bits)) & _MASK
