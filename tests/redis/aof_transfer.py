"""`ostraka import` of append-only files, and of dumps with parts that the cluster cannot store.

Usage: aof_transfer.py [CASE ...]
"""

import contextlib
import pathlib
import sys
import tempfile

from follow_transfer import PAST, deadlines, dump_of, real_redis, run_cases, string_key, text
from harness import wait_until
from resp_client import encode
from transfer import FAR, run


def commands(*lines):
    return b"".join(encode(line.split()) for line in lines)


@contextlib.contextmanager
def file_with(content, name="appendonly.aof"):
    with tempfile.TemporaryDirectory() as folder:
        path = pathlib.Path(folder) / name
        path.write_bytes(content)
        yield str(path)


def values(ours, *keys):
    return [item.content for item in ours.ask("MGET", *keys).content]


def preamble_and_commands(ours, endpoint):
    preamble = dump_of(*(string_key(key, FAR) for key in (b"changed", b"deleted")),
                       string_key(b"renewed", PAST), string_key(b"expired", PAST))
    tail = b"#TS:1\r\n" + commands("SELECT 0", "SET changed new", "DEL deleted", "PERSIST renewed",
                                   "MULTI", "INCR n", "INCR n", "EXEC", f"PEXPIREAT n {FAR}")
    with file_with(preamble + tail) as path:
        run("import", path, "--endpoint", endpoint)
        assert values(ours, "changed", "deleted", "renewed", "expired", "n") == [
            b"new", None, b"v", None, b"2"]
        assert deadlines(ours, "n") == [FAR] and ours.ask("DBSIZE").content == 3
        assert "empty database" in run("import", path, "--endpoint", endpoint, "--replace", code=1)
    assert values(ours, "n") == [b"2"]


def damage_writes_nothing(ours, endpoint):
    whole = dump_of(string_key(b"k", FAR)) + commands("SET a 1")
    for content, cause in ((whole[:-3], "ends inside a command"),
                           (whole + commands("MULTI", "SET b 1"), "ends inside a transaction"),
                           (whole + bytes(9), "expected a command"),
                           (whole + commands("SELECT 20", "SET b 1"), "database 20")):
        with file_with(content) as path:
            told = run("import", path, "--endpoint", endpoint, code=2)
        assert cause in told and "nothing was written" in told, told
    assert ours.ask("DBSIZE").content == 0


def flushall_spares_other_databases(ours, endpoint):
    ours.ask("SET", "unrelated", 1)
    with file_with(commands("SELECT 1", "SET a 1", "FLUSHALL", "SET b 1")) as path:
        run("import", path, "--endpoint", endpoint)
    assert values(ours, "unrelated") == [b"1"]
    ours.ask("SELECT", 1)
    assert values(ours, "a", "b") == [None, b"1"]


def into_another_database(ours, endpoint):
    with file_with(dump_of(string_key(b"k", FAR)) + commands("SET a 1")) as path:
        run("import", path, "--endpoint", endpoint, "--db", "3")
    with file_with(commands("SET a 1", "MOVE a 1")) as path:
        assert "only database 0" in run("import", path, "--endpoint", endpoint, "--db", "4", code=2)
    assert ours.ask("DBSIZE").content == 0
    ours.ask("SELECT", 3)
    assert deadlines(ours, "k", "a") == [FAR, -1] and ours.ask("DBSIZE").content == 2


def folder_of_redis_7(ours, endpoint):
    for preamble in ("yes", "no"):
        with tempfile.TemporaryDirectory() as top, real_redis(
                "--dir", top, "--appendonly", "yes", "--appendfsync", "always",
                "--aof-use-rdb-preamble", preamble, "--aof-timestamp-enabled", "yes") as (_, redis):
            folder = pathlib.Path(top) / "appendonlydir"
            redis.ask("MSET", "kept", 1, "changed", 1, "deleted", 1)
            redis.ask("BGREWRITEAOF")
            wait_until(lambda: b"aof_rewrite_in_progress:0" in redis.ask("INFO").content,
                       "the file is rewritten")
            redis.ask("INCR", "changed")
            redis.ask("DEL", "deleted")
            (base,), (manifest,) = folder.glob("*.2.base.*"), folder.glob("*.manifest")
            for path in (folder, manifest, base):
                ours.ask("FLUSHALL")
                run("import", str(path), "--endpoint", endpoint)
                assert values(ours, "kept", "changed", "deleted") == [b"1", b"2", None], path
            (folder / "appendonly.aof.3.incr.aof").write_bytes(commands("DEL kept"))
            assert "later file" in run("import", str(folder), "--endpoint", endpoint, code=2)
            (folder / "appendonly.aof.3.incr.aof").unlink()
            next(folder.glob("*.2.incr.aof")).unlink()
            assert "2.incr.aof" in run("import", str(folder), "--endpoint", endpoint, code=2)
            manifest.unlink()
            assert "is missing" in run("import", str(base), "--endpoint", endpoint, code=2)


def oldest_format(ours, endpoint):
    zipmap = b"\x01\x01f\x01\x00v\xff"
    with file_with(b"REDIS0002\xfe\x00\x09" + text(b"h") + text(zipmap) + b"\xff", "d.rdb") as path:
        run("import", path, "--endpoint", endpoint)
    assert ours.ask("HGET", "h", "f").content == b"v"


def omissions_are_reported(ours, endpoint):
    module = b"\xf7\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\x02\x02"
    for unused in (b"\x00", b"\x02\x00\x05\x00\x00"):
        with file_with(dump_of(module + unused), "d.rdb") as path:
            assert "ReJSON-RL" not in run("import", path, "--endpoint", endpoint)
    used = module + b"\x02\x00\x02\x01\x05" + text(b"index") + b"\x00"
    with file_with(dump_of(used, string_key(b"doc", FAR)), "d.rdb") as path:
        assert "ReJSON-RL" in run("import", path, "--endpoint", endpoint, code=2)
        assert ours.ask("DBSIZE").content == 0
        assert "ReJSON-RL" in run("import", path, "--endpoint", endpoint, "--skip-module-values")
        assert ours.ask("DEL", "doc").content == 1
    with real_redis() as (server, redis):
        for i in range(1, 6):
            redis.ask("XADD", "jobs", i, "f", "v")
        redis.ask("XGROUP", "CREATE", "jobs", "g", 0)
        redis.ask("XREADGROUP", "GROUP", "g", "c", "STREAMS", "jobs", ">")
        redis.ask("XTRIM", "jobs", "MAXLEN", 2)
        run("import", f"redis://{server.endpoint}", "--endpoint", endpoint)
    assert ours.ask("XPENDING", "jobs", "g").content[0].content == 5


def module_values_are_listed_or_skipped(ours, endpoint):
    # An unsigned number, a float, a double and a string.
    value = (b"\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\x02\x05\x03" + bytes(4) + b"\x04" + bytes(8)
             + b"\x05" + text(b"{}") + b"\x00")
    documents = [b"\x07" + text(b"doc\n%d" % i) + value for i in range(103)]
    expired = b"\xfc" + bytes(8)
    dump = dump_of(string_key(b"first", FAR), expired, *documents,
                   b"\x00" + text(b"last") + text(b"v"))
    with file_with(dump, "d.rdb") as path:
        told = run("import", path, "--endpoint", endpoint, code=2)
        for words in ("103 of type ReJSON-RL", "'doc\\n99' in database 0", "and 3 more",
                      "nothing was written"):
            assert words in told, told
        assert ours.ask("DBSIZE").content == 0
        told = run("import", path, "--endpoint", endpoint, "--skip-module-values")
        assert "imported: 2 keys" in told and "these keys are skipped" in told, told
    assert values(ours, "first", "last") == [b"v", b"v"]
    with file_with(dump_of(documents[0][:-3]), "d.rdb") as path:
        assert "damaged" in run("import", path, "--endpoint", endpoint, "--skip-module-values",
                                code=2)


CASES = (preamble_and_commands, damage_writes_nothing, flushall_spares_other_databases,
         into_another_database, folder_of_redis_7, oldest_format, omissions_are_reported,
         module_values_are_listed_or_skipped)

if __name__ == "__main__":
    run_cases(CASES, sys.argv[1:])
