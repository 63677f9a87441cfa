"""Edge cases of `ostraka import`: TTLs that are renewed while it lags, every way to exit,
databases, replication-only commands, files of other versions, and a source that rejects replicas.

Usage: follow_transfer.py [CASE ...]
"""

import contextlib
import os
import pathlib
import select
import signal
import socket
import struct
import subprocess
import sys
import threading

import differential
import sample_dumps
from harness import Cluster, skip, wait_until
from relay import read_whole
from resp_client import Connection, encode
from transfer import FAR, begin, run

PAST = 1000
PLACE = "ostraka:import"
SAVED = pathlib.Path(__file__).resolve().parents[2] / "src/codec/rdb/testdata"
OLD = pathlib.Path(__file__).resolve().parent / "testdata"


def length(number):
    return b"\x81" + struct.pack(">Q", number)


def text(data):
    return length(len(data)) + data


def string_key(name, deadline):
    return b"\xfc" + struct.pack("<q", deadline) + b"\x00" + text(name) + text(b"v")


def timed_hash(name, deadlines, value=b"v"):
    """Its fields are 0, 1, ..."""
    fields = (length(ms) + text(b"%d" % i) + text(value) for i, ms in enumerate(deadlines))
    return b"\x18" + text(name) + struct.pack("<q", 1) + length(len(deadlines)) + b"".join(fields)


def dump_of(*keys):
    return b"REDIS0012" + b"".join(keys) + b"\xff" + bytes(8)


class Source:
    """A mock Redis source whose commands the test can delay."""

    def __init__(self, dump, first_bytes=None):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.endpoint = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.resync = b"+FULLRESYNC id 0\r\n$%d\r\n%s" % (len(dump), dump[:first_bytes])
        self.offset = 0
        self.replica = None
        self.fields = None  # the keys and fields that exist; None: it refuses HEXISTS
        self.breaks_probe = False  # the connection of the first HEXISTS
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            connection, _ = self.listener.accept()
            threading.Thread(target=self.answer, args=(connection,), daemon=True).start()

    def answer(self, connection):
        with contextlib.suppress(OSError), connection.makefile("rb") as stream:
            while (name := (words := read_whole(stream)[1])[0]) != b"PSYNC":
                if name == b"HEXISTS" and self.breaks_probe:
                    self.breaks_probe = False
                    connection.shutdown(socket.SHUT_RDWR)
                    return
                if name == b"HEXISTS" and self.fields is not None:
                    connection.sendall(b":%d\r\n" % (tuple(words[1:]) in self.fields))
                    continue
                info = b"# Replication\r\nmaster_replid:id\r\nmaster_repl_offset:%d" % self.offset
                connection.sendall(b"$%d\r\n%s\r\n" % (len(info), info) if name == b"INFO"
                                   else b"-ERR unknown command\r\n")
            connection.sendall(self.resync)
            self.replica = connection

    def write(self, ours, *lines):
        commands = b"".join(encode(line.split()) for line in (*lines, "SET last 1"))
        self.offset += len(commands)
        wait_until(lambda: self.replica, "the dump is sent").sendall(commands)
        wait_for_last(ours)

    def forget(self):
        wait_until(lambda: self.replica, "the dump is sent").close()


def wait_for_last(ours):
    wait_until(lambda: ours.ask("DEL", "last").content == 1, "all is applied")


@contextlib.contextmanager
def following(source, endpoint, *flags):
    with begin("import", f"redis://{source.endpoint}", "--endpoint", endpoint, "--follow", *flags,
               stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as importing:
        assert any("in step" in line for line in importing.stdout)
        yield importing


def end(importing, code=0):
    importing.send_signal(signal.SIGINT)
    told = importing.stdout.read()
    assert importing.wait(60) == code, told
    return told


@contextlib.contextmanager
def real_redis(*flags):
    server = differential.start_redis("--repl-diskless-sync-delay", "0", *flags)
    if server is None:
        skip("redis-server is not installed")
    try:
        yield server, Connection(server.endpoint)
    finally:
        server.stop()


def deadlines(ours, *keys):
    return [ours.ask("PEXPIRETIME", key).content for key in keys]


def field_deadlines(ours, key, count):
    told = ours.ask("HPEXPIRETIME", key, "FIELDS", count, *range(count))
    return [item.content for item in told.content]


def renewed_deadlines(ours, endpoint):
    source = Source(dump_of(string_key(b"dumped", PAST), string_key(b"over", PAST),
                            timed_hash(b"small", [PAST, PAST, FAR]),
                            timed_hash(b"large", [PAST, PAST] + [FAR] * 600, b"v" * 2000)))
    with following(source, endpoint) as importing:
        source.write(ours, f"SET sent v PXAT {PAST}", f"SET n 1 PXAT {PAST}", "SETEX left 900 v",
                     f"HSETEX new PXAT {PAST} FIELDS 2 0 v 1 v")
        source.write(ours, f"PEXPIREAT dumped {FAR}", "PERSIST sent", "INCR n", "RENAME n m",
                     f"PEXPIREAT m {FAR}", "COPY m m DB 9",
                     *(f"HPERSIST {key} FIELDS 1 0" for key in ("small", "large", "new")))
        told = end(importing)
    assert deadlines(ours, "dumped", "sent", "m", "over", PLACE) == [FAR, -1, FAR, -2, -2]
    assert ours.ask("GET", "m").content == b"2"
    assert 0 < ours.ask("TTL", "left").content <= 900 and "relative TTLs" in told
    assert field_deadlines(ours, "small", 3) == [-1, -2, FAR]
    assert field_deadlines(ours, "large", 602) == [-1, -2] + [FAR] * 600
    assert field_deadlines(ours, "new", 2) == [-1, -2]
    ours.ask("SELECT", 9)
    assert deadlines(ours, "m") == [FAR]


def key_by_key_from_a_source_that_takes_replicas(ours, endpoint):
    with real_redis() as (server, redis):
        redis.ask("SET", "k", "v")
        run("import", f"redis://{server.endpoint}", "--endpoint", endpoint, "--key-by-key")
        assert b"sync_full:0" in redis.ask("INFO", "stats").content
    assert ours.ask("GET", "k").content == b"v"


def expired_field_that_the_source_has_not_deleted(ours, endpoint):
    """Redis 8.8 replies -2 for the field 0, but replicates the whole command."""
    source = Source(dump_of(timed_hash(b"h", [PAST, PAST, PAST, FAR])))
    source.fields = {(b"h", b"1"), (b"h", b"3")}
    source.breaks_probe = True
    with following(source, endpoint) as importing:
        source.write(ours, "HPERSIST h FIELDS 2 0 1", f"HPEXPIREAT h {FAR + 1} FIELDS 2 2 3")
        end(importing)
    assert field_deadlines(ours, "h", 4) == [-2, -1, -2, FAR + 1]


def lost_source(ours, endpoint):
    keys = [b"%d" % i for i in range(620)]  # more than one page of the scan
    source = Source(dump_of(*(string_key(key, FAR) for key in keys)))
    with following(source, endpoint) as importing:
        source.forget()
        assert importing.wait(60) == 1
    assert deadlines(ours, *keys, PLACE) == [FAR] * len(keys) + [-2]


def killed_import(ours, endpoint):
    def finish():
        assert "released: 2 " in run("import", "--finish", "--endpoint", endpoint)

    def follow_again():
        with following(Source(dump_of()), endpoint, "--replace") as importing:
            end(importing)

    for mend in (finish, follow_again):
        source = Source(dump_of(string_key(b"k", FAR), timed_hash(b"h", [FAR])))
        with following(source, endpoint, "--replace") as importing:
            importing.kill()
        assert b"--finish" in (ours.ask("GET", PLACE).content or b"")
        mend()
        assert deadlines(ours, "k", PLACE) + field_deadlines(ours, "h", 1) == [FAR, -2, FAR]
    assert "released: 0 " in run("import", "--finish", "--endpoint", endpoint)
    run("import", "--endpoint", endpoint, code=2)


def database_of_a_replica(ours, endpoint):
    source = Source(dump_of(b"\xfa" + text(b"repl-stream-db") + b"\xc0\x03"))
    with following(source, endpoint) as importing:
        source.write(ours, "SET k three", "SELECT 0")
        end(importing)
    assert ours.ask("EXISTS", "k").content == 0
    ours.ask("SELECT", 3)
    assert ours.ask("GET", "k").content == b"three"


def followed_database_that_is_not_here(ours, endpoint):
    source = Source(dump_of())
    with following(source, endpoint) as importing:
        source.write(ours, "SET k zero", "SELECT 20", "SET k twenty", "SELECT 0")
        assert "database 20" in end(importing, code=1)
    assert ours.ask("GET", "k").content == b"zero"


def read_database_that_is_not_here(_, endpoint):
    with real_redis("--databases", "32") as (server, redis):
        redis.ask("SELECT", 20)
        redis.ask("SET", "k", "twenty")
        for command in ("psync", "info"):
            redis.ask("ACL", "SETUSER", "default", f"-{command}")
            told = run("import", f"redis://{server.endpoint}", "--endpoint", endpoint,
                       "--key-by-key", code=1)
            assert "database 20" in told and "nothing was written" in told, told


def swapped_databases(ours, endpoint):
    source = Source(dump_of())
    with following(source, endpoint) as importing:
        source.write(ours)
        source.write(ours, "SWAPDB 0 1")
        end(importing)
    ours.ask("SELECT", 1)
    assert ours.ask("DBSIZE").content == 0


def functions(ours, endpoint):
    def load(name):
        redis.ask("FUNCTION", "LOAD", f"#!lua name={name}\n"
                  f"redis.register_function('{name}', function() return 1 end)")

    with real_redis() as (server, redis), following(server, endpoint) as importing:
        load("flushed")
        redis.ask("FUNCTION", "FLUSH")
        load("deleted")
        redis.ask("MULTI")
        redis.ask("INCR", "n")
        load("kept")
        redis.ask("INCR", "n")
        redis.ask("EXEC")
        redis.ask("FUNCTION", "DELETE", "deleted")
        redis.ask("SET", "last", 1)
        wait_for_last(ours)
        end(importing)
    assert [ours.ask("FCALL", name, 0).kind for name in ("flushed", "deleted", "kept")] == [*"--:"]
    assert ours.ask("GET", "n").content == b"2"


def commands_of_other_versions(ours, endpoint):
    source = Source(dump_of())
    with following(source, endpoint) as importing:
        source.write(ours, "SCRIPT FLUSH", f"MSETEX 2 a 1 b 2 NX PXAT {FAR}", "DELEX a",
                     *(f"XADD s MAXLEN = 4 LIMIT 100 {i}-1 f v" for i in range(1, 6)),
                     "XGROUP CREATE s g 0", "XREADGROUP GROUP g c COUNT 1 STREAMS s >",
                     "XACKDEL s g IDS 2 2-1 3-1", "XDELEX s IDS 1 4-1")
        end(importing)
    assert deadlines(ours, "a", "b") == [-2, FAR]
    entries = ours.ask("XRANGE", "s", "-", "+").content
    assert [entry.content[0].content for entry in entries] == [b"3-1", b"5-1"]


def files_of_newer_servers(ours, endpoint):
    for name in ("redis_8_6_idmp", "redis_8_8_nack", "valkey_9_1_fields"):
        run("import", f"{SAVED}/{name}.rdb", "--endpoint", endpoint, "--replace")
    assert ours.ask("XLEN", "i").content == 2
    assert len(ours.ask("XPENDING", "s", "g", "-", "+", 9, "").content) == 2
    assert ours.ask("HPEXPIRETIME", "h", "FIELDS", 1, "a").content[0].content == FAR


def files_of_older_servers(ours, endpoint):
    for name in ("redis_5_0", "redis_6_2"):
        ours.ask("FLUSHALL")
        run("import", f"{OLD}/{name}.rdb", "--endpoint", endpoint)
        sample_dumps.assert_filled(ours)


def source_that_takes_no_replica(ours, endpoint):
    many = [b"many:%d" % i for i in range(2500)]  # more than a page of SCAN
    with real_redis() as (server, redis):
        sample_dumps.fill(redis)
        redis.ask("MSET", *(word for key in many for word in (key, key)))
        redis.ask("ACL", "SETUSER", "default", "-psync", "-sync")
        words = ("import", f"redis://{server.endpoint}", "--endpoint", endpoint)
        assert "cannot be followed" in run(*words, "--follow", code=1)
        assert "add --key-by-key" in run(*words, code=1)
        assert ours.ask("DBSIZE").content == 0
        assert "read one by one" in run(*words, "--key-by-key")
    assert sample_dumps.plain(ours.ask("MGET", *many)) == many
    ours.ask("DEL", *many)
    sample_dumps.assert_filled(ours)


def progress_on_a_terminal(ours, endpoint):
    """The second half of the dump is sent byte by byte until a progress line appears."""
    value, clear = b"v" * (2 << 20), b"\r\x1b[K"
    dump, sent, shown = dump_of(b"\x00" + text(b"k") + text(value)), 1 << 20, b""
    screen, terminal = os.openpty()

    def shows(wanted):
        nonlocal shown
        while select.select([screen], [], [], 0)[0]:
            shown += os.read(screen, 4096)
        return wanted in shown

    def shows_after_a_byte():
        nonlocal sent
        sent += replica.send(dump[sent:sent + 1])
        return shows(line)

    line = clear + b"1 MB of 2 MB received"
    source = Source(dump, first_bytes=sent)
    with begin("import", f"redis://{source.endpoint}", "--endpoint", endpoint,
               stdout=subprocess.PIPE, stderr=terminal) as importing:
        replica = wait_until(lambda: source.replica, "the first half is sent")
        wait_until(shows_after_a_byte, "it shows how much has come")
        replica.sendall(dump[sent:])
        assert importing.wait(60) == 0
        assert b"received" not in importing.stdout.read()
    wait_until(lambda: shows(line + clear), "the line is wiped")
    os.close(screen)
    os.close(terminal)
    assert ours.ask("GET", "k").content == value


def long_key(_, endpoint):
    source = Source(dump_of(string_key(b"k" * 300_000, FAR)))
    told = run("import", f"redis://{source.endpoint}", "--endpoint", endpoint, code=1)
    assert "was rejected" in told and len(told) < 1000, len(told)


CASES = (renewed_deadlines, lost_source, killed_import, database_of_a_replica,
         followed_database_that_is_not_here, swapped_databases, commands_of_other_versions,
         files_of_newer_servers, files_of_older_servers, progress_on_a_terminal, long_key,
         read_database_that_is_not_here, source_that_takes_no_replica, functions,
         expired_field_that_the_source_has_not_deleted,
         key_by_key_from_a_source_that_takes_replicas)


def run_cases(cases, names):
    """Runs the named cases, or all of them, against one node."""
    assert set(names) <= {case.__name__ for case in cases}, names
    with Cluster(1) as cluster:
        cluster.start_all()
        endpoint = f"127.0.0.1:{cluster.wait_for_leader().redis}"
        ours = Connection(endpoint)
        wait_until(lambda: ours.ask("HLEN", "none").kind == ":", "it has hashes")
        for case in cases:
            if case.__name__ in names or not names:
                ours.ask("FLUSHALL")
                ours.ask("SELECT", 0)
                case(ours, endpoint)
                print(" ", case.__name__, flush=True)
    print("ok")


if __name__ == "__main__":
    run_cases(CASES, sys.argv[1:])
