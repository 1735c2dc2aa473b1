"""inputs.py -- files for quorumctl import, written by hand."""

import struct
from string import ascii_lowercase, ascii_uppercase, digits

from lib.resp import encode

YEAR_2100_MS = 4102444800000


def length(number: int) -> bytes:
    if number < 1 << 14:
        return bytes([number]) if number < 64 else struct.pack(">H", 0x4000 | number)
    return b"\x80" + struct.pack(">I", number) if number < 1 << 32 else b"\x81" + struct.pack(">Q", number)


def text(data: bytes) -> bytes:
    return length(len(data)) + data


def listpack(*items: int | bytes) -> bytes:
    """Takes integers and strings of up to 63 bytes."""
    encoded = [
        b"\xf4" + struct.pack("<q", i) if isinstance(i, int) else bytes([0x80 | len(i)]) + i
        for i in items
    ]
    body = b"".join(item + bytes([len(item)]) for item in encoded)
    return text(struct.pack("<IH", len(body) + 7, len(items)) + body + b"\xff")


def key(kind: int, name: bytes, value: bytes) -> bytes:
    return bytes([kind]) + text(name) + value


def string(name: bytes, value: bytes = b"v") -> bytes:
    return key(0, name, text(value))


def module(name: str, version: int, *fields: int | float | bytes) -> bytes:
    """A module's value or auxiliary record."""
    letters = ascii_uppercase + ascii_lowercase + digits + "-_"
    number = sum(letters.index(letter) << 6 * i for i, letter in enumerate(reversed(name)))
    body = (b"\2" + length(f) if isinstance(f, int) else
            b"\4" + struct.pack("<d", f) if isinstance(f, float) else b"\5" + text(f) for f in fields)
    return length(number << 10 | version) + b"".join(body) + b"\0"


def document(name: bytes, json: str) -> bytes:
    return key(7, name, module("ReJSON-RL", 3, json.encode()))


def library(name: str, body: str) -> bytes:
    return b"\xf5" + text(f"#!lua name={name}\n{body}".encode())


def rdb(*items: bytes, header: bytes = b"REDIS0011") -> bytes:
    """A checksum of 0 means that the server computed none."""
    return header + b"".join(items) + b"\xff" + bytes(8)


def payload(body: bytes, version: int) -> bytes:
    """As DUMP writes it: with the RDB version and a CRC-64."""
    data, crc = body + struct.pack("<H", version), 0
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x95AC9329AC4BC9B5 if crc & 1 else 0)
    return data + struct.pack("<Q", crc)


def aof(*commands: str | list[bytes]) -> bytes:
    return b"".join(encode(*(c.split() if isinstance(c, str) else c)) for c in commands)
