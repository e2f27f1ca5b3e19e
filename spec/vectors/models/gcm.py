"""AES-128-GCM (FIPS 197, NIST SP 800-38D) without associated data. Slow, and not in constant time: for vectors only."""

from functools import reduce
from operator import xor


def double(byte: int) -> int:
    return byte << 1 ^ (0x11B if byte & 0x80 else 0)


def substitutions() -> list[int]:
    powers = [1]  # of 3, which generates the field
    while len(powers) < 255:
        powers.append(powers[-1] ^ double(powers[-1]))
    inverses = [0] + [powers[-powers.index(byte)] for byte in range(1, 256)]
    return [reduce(xor, ((byte << n | byte >> 8 - n) & 0xFF for n in range(5)), 0x63) for byte in inverses]


SBOX = substitutions()


def round_keys(key: bytes) -> list[bytes]:
    keys, constant = [key], 1
    for _ in range(10):
        last = keys[-1]
        new = [SBOX[last[13]] ^ constant, SBOX[last[14]], SBOX[last[15]], SBOX[last[12]]]
        for byte in last:
            new.append(byte ^ new[-4])
        keys.append(bytes(new[4:]))
        constant = double(constant)
    return keys


def aes(keys: list[bytes], block: bytes) -> bytes:
    state = bytes(map(xor, block, keys[0]))
    for number, key in enumerate(keys[1:], 1):
        columns = [[SBOX[state[(4 * column + 5 * row) % 16]] for row in range(4)] for column in range(4)]
        if number < 10:
            columns = [[c[i] ^ reduce(xor, c) ^ double(c[i] ^ c[(i + 1) % 4]) for i in range(4)] for c in columns]
        state = bytes(map(xor, (byte for column in columns for byte in column), key))
    return state


def multiply(x: int, y: int) -> int:
    product = 0
    for bit in reversed(range(128)):
        product ^= y * (x >> bit & 1)
        y = y >> 1 ^ (0xE1 << 120) * (y & 1)
    return product


def counted(keys: list[bytes], nonce: bytes, data: bytes, first: int) -> bytes:
    stream = b"".join(aes(keys, nonce + (first + n).to_bytes(4)) for n in range((len(data) + 15) // 16))
    return bytes(map(xor, data, stream))


def tag(keys: list[bytes], nonce: bytes, cipher: bytes) -> bytes:
    blocks = cipher + bytes(-len(cipher) % 16) + (8 * len(cipher)).to_bytes(16)
    factor, total = int.from_bytes(aes(keys, bytes(16))), 0
    for at in range(0, len(blocks), 16):
        total = multiply(total ^ int.from_bytes(blocks[at : at + 16]), factor)
    return counted(keys, nonce, total.to_bytes(16), 1)


def encrypt(key: bytes, nonce: bytes, plain: bytes) -> bytes:
    keys = round_keys(key)
    cipher = counted(keys, nonce, plain, 2)
    return cipher + tag(keys, nonce, cipher)


def decrypt(key: bytes, nonce: bytes, data: bytes) -> bytes | None:
    keys, cipher = round_keys(key), data[:-16]
    return counted(keys, nonce, cipher, 2) if tag(keys, nonce, cipher) == data[-16:] else None
