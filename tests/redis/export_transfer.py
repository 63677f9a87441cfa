"""`ostraka export` writes a complete file that its reader can load, or no file.

Usage: export_transfer.py [CASE ...]
"""

import pathlib
import sys
import tempfile
import threading
import types

from follow_transfer import real_redis, run_cases
from relay import Relay
from resp_client import encode
from transfer import FAR, run


def relay_to(endpoint, words, act):
    return Relay(types.SimpleNamespace(redis=int(endpoint.rsplit(":", 1)[1]), http=0), words, act)


def export_through(relay, code):
    with tempfile.TemporaryDirectory() as folder, relay:
        path = pathlib.Path(folder) / "dump.rdb"
        told = run("export", str(path), "--endpoint", f"127.0.0.1:{relay.redis}", code=code)
        assert path.exists() == (code == 0), told
    return told


def short_scan(ours, endpoint):
    """As from a storage engine whose iterator ends early without an error."""
    def omit_a_key(_):
        relay.act = omit_a_key if is_lasting.is_set() else None
        return b"*2\r\n$1\r\n0\r\n" + encode(["a"])

    ours.ask("MSET", "a", 1, "b", 2)
    is_lasting = threading.Event()
    relay = relay_to(endpoint, ["SCAN"], omit_a_key)
    assert ": 2 keys" in export_through(relay, 0)
    is_lasting.set()
    relay = relay_to(endpoint, ["SCAN"], omit_a_key)
    with tempfile.TemporaryDirectory() as folder, relay:
        told = run("export", f"{folder}/dump.rdb", "--endpoint", f"127.0.0.1:{relay.redis}", code=1)
        assert "2 keys by DBSIZE" in told and not list(pathlib.Path(folder).iterdir()), told
        relay.act = None


def writes_meanwhile(ours, endpoint):
    def change(send):
        ours.ask("DEL", "b")
        ours.ask("MSET", "c", 3, "d", 4)
        return send()

    ours.ask("MSET", "a", 1, "b", 2)
    assert ": 3 keys" in export_through(relay_to(endpoint, ["DUMP", "a"], change), 0)


def passing_errors(ours, endpoint):
    """Transient errors must not be mistaken for the last database or for a key without a TTL."""
    ours.ask("SELECT", 5)
    ours.ask("SET", "k", "v", "PXAT", FAR)
    for words in (["SELECT", 3], ["PEXPIRETIME", "k"]):
        relay = relay_to(endpoint, words, lambda _: b"-TRYAGAIN later\r\n")
        assert "TRYAGAIN" in export_through(relay, 1)


def listpack_encodings(ours, endpoint):
    value = b"v" * 16378
    ours.ask("XADD", "s", "1-1", "f", value, "g", "next")
    expected = ours.ask("XRANGE", "s", "-", "+").raw
    with tempfile.TemporaryDirectory() as folder:
        export = ("export", f"{folder}/dump.rdb", "--endpoint", endpoint, "--force")
        assert "--target" in run(*export, code=1)
        for target, back_length in (("new", b"\x7f\xff"), ("old", b"\x00\xff\xff")):
            run(*export, "--target", target)
            assert value + back_length + b"\x84next" in pathlib.Path(export[1]).read_bytes()
            ours.ask("FLUSHALL")
            run("import", export[1], "--endpoint", endpoint)
            assert ours.ask("XRANGE", "s", "-", "+").raw == expected
        with real_redis("--dir", folder) as (_, redis):
            assert redis.ask("XRANGE", "s", "-", "+").raw == expected


CASES = (short_scan, writes_meanwhile, passing_errors, listpack_encodings)

if __name__ == "__main__":
    run_cases(CASES, sys.argv[1:])
