"""Reads the keys of an etcd snapshot, independently of the program's reader."""

import base64
import hashlib
import json
import struct

from etcd_client import error_of

FIELDS = {1: "key", 2: "create_revision", 3: "mod_revision", 4: "version", 5: "value", 6: "lease"}
PAGE, BRANCH = 4096, 1


def download(gateway):
    """Returns the revision and the KeyValues, as a range of all keys would."""
    status, body = gateway.request("POST", "/v3/maintenance/snapshot", b"{}")
    messages = [json.loads(line) for line in body.splitlines()]
    if status != 200 or "error" in messages[-1]:
        raise error_of(messages[-1], status)
    file = b"".join(base64.b64decode(message["result"]["blob"]) for message in messages)
    assert hashlib.sha256(file[:-32]).digest() == file[-32:], "the snapshot's checksum"
    buckets = dict(entries(file, struct.unpack_from("<Q", file, 32)[0]))
    *history, (last, _) = entries(file, struct.unpack_from("<Q", buckets[b"key"])[0])
    kvs = sorted((dict(fields(value)) for _, value in history), key=lambda kv: kv["key"])
    return int.from_bytes(last[:8], "big"), kvs


def entries(file, page):
    kind, count = struct.unpack_from("<HH", file, page * PAGE + 8)
    for at in range(page * PAGE + 16, page * PAGE + 16 + 16 * count, 16):
        if kind == BRANCH:
            yield from entries(file, struct.unpack_from("<Q", file, at + 8)[0])
        else:
            offset, key_size, value_size = struct.unpack_from("<III", file, at + 4)
            end = at + offset + key_size
            yield file[at + offset:end], file[end:end + value_size]


def fields(message):
    rest = iter(message)

    def varint():
        number = shift = 0
        while (byte := next(rest)) & 0x80:
            number, shift = number | (byte & 0x7f) << shift, shift + 7
        return number | byte << shift
    for tag in rest:
        number = varint()
        yield FIELDS[tag >> 3], bytes(next(rest) for _ in range(number)) if tag & 2 else number
