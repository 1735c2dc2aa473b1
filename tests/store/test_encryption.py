"""test_encryption.py -- key files, the format of encrypted objects, and damage."""

import base64
import os
import re
import struct
import threading
from pathlib import Path

from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from store_driver import NO_CLUSTER, Opener, noise

pytestmark = NO_CLUSTER
HEADER, SEALED = 76, 65536 + 16
KEY = noise(32)


def test_the_format_is_the_documented_one(open_store: Opener, tmp_path: Path, key: Path):
    store, data = open_store("r", key), noise(150_000)
    assert store.put("a/b", data) == store.put("a/c", data) == "OK"
    stored = (tmp_path / "r/a/b").read_bytes()
    header, salt = stored[:HEADER], stored[20:52]
    assert header.startswith(b"Quorum encrypted\1\0\0\0")
    assert salt != (tmp_path / "r/a/c").read_bytes()[20:52]
    derived = HKDF(SHA256(), 48, salt, b"quorum object 1").derive(KEY)
    assert derived[32:] == header[52:68]
    chunks = [stored[at:at + SEALED] for at in range(HEADER, len(stored), SEALED)]
    assert data == b"".join(
        AESGCM(derived[:32]).decrypt(struct.pack("<QI", number, number == 2), chunk, header + b"a/b")
        for number, chunk in enumerate(chunks))


def test_each_mistake_with_keys_has_its_message(open_store: Opener, tmp_path: Path, key: Path):
    (tmp_path / "other").write_bytes(noise(32, 1))
    plain, right, wrong = open_store("r"), open_store("r", key), open_store("r", "other")
    for size in 0, 5, 1000:
        assert right.put(f"secret{size}", noise(size)) == plain.put(f"plain{size}", noise(size + 1)) == "OK"
        assert re.match("DAMAGED .* is encrypted; give its key", plain.get(f"secret{size}"))
        assert plain.file.read_bytes() == b""
        assert re.match("DAMAGED .* with another key; give", wrong.get(f"secret{size}"))
        assert re.match("DAMAGED .* with another key; give", wrong.put(f"secret{size}", noise(size)))
        assert re.match("DAMAGED .* is not encrypted; omit", right.get(f"plain{size}"))
    assert plain.put("unreadable", (tmp_path / "r/secret5").read_bytes()).startswith("REFUSED")


def test_damage_is_found_before_a_byte_is_delivered(open_store: Opener, tmp_path: Path, key: Path):
    store, data, path = open_store("r", key), noise(2 * 65536), tmp_path / "r/a"
    assert store.put("a", data) == store.put("b", data) == "OK"
    good = path.read_bytes()
    header, first, second, last = re.fullmatch(b"(.{76})(.{65552})(.{65552})(.{16})", good, re.S).groups()
    edges = [*range(HEADER + 2), HEADER + SEALED - 1, HEADER + SEALED, len(good) - 16, len(good) - 1]
    for damaged in [*(good[:at] for at in edges),
                    *(good[:at] + bytes([good[at] ^ 1]) + good[at + 1:] for at in edges),
                    good + b"x", good + last, header + second + first + last, header + first + last,
                    (tmp_path / "r/b").read_bytes()]:
        path.write_bytes(damaged)
        assert re.match("DAMAGED r/a is damaged: ", store.get("a"))
        assert data.startswith(store.file.read_bytes())


def test_key_files_as_people_make_them(open_store: Opener, tmp_path: Path, key: Path):
    assert open_store("r", key).put("a", b"x") == "OK"
    texts = [KEY.hex(), KEY.hex().upper(), base64.b64encode(KEY).decode()]
    forms = [form + end for form in (KEY, *map(str.encode, texts)) for end in (b"", b"\n", b"\r\n")]
    forms += [f" {text} \r\n\r\n".encode(encoding) for text in texts for encoding in ("utf-8-sig", "utf-16")]
    for form in forms:
        key.write_bytes(form)
        assert open_store("r", key).get("a") == b"x", form
    os.mkfifo(tmp_path / "pipe")
    threading.Thread(target=(tmp_path / "pipe").write_text, args=[KEY.hex()], daemon=True).start()
    assert open_store("r", "pipe").get("a") == b"x"


def test_weak_keys_are_refused(open_store: Opener, key: Path):
    for form in (b"", b"\n", KEY[:31], KEY[:16].hex().encode(), KEY[:16].hex().encode() + b"\n",
                 base64.b64encode(KEY[:24]), KEY.hex().encode()[:63], b"correct horse battery staple 123"):
        key.write_bytes(form)
        assert re.match("REFUSED .*; make a key with: openssl rand -hex 32", open_store("r", key).opened), form
    assert "the key file absent: No such file" in open_store("r", "absent").opened
    for text in KEY.hex(), base64.b64encode(KEY).decode():
        opened = open_store("r", text).opened
        assert "takes the path" in opened and text not in opened
