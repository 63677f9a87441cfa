"""`ostraka backup` on real nodes. Backups taken under load, splits and crashes are consistent
snapshots; they restore into clusters of other sizes; corruption is reported."""

import contextlib
import json
import pathlib
import random
import shutil
import signal
import sys
import tempfile
import threading

from backups import ask, at, create, empty, restore, running, wait_for_backups
from harness import wait_until
from program import FAILED, UNREACHABLE, USAGE, begin, end, order

BANK, SLOTS = 17, 18
ACCOUNTS = [(BANK, f"{letter}:account") for letter in "aeimquy"] + [
    (0, "account"), (5, "account"), (SLOTS, "one"), (SLOTS, "other")]
TOTAL = 100 * len(ACCOUNTS)
FAR = 4_000_000_000_000  # an expiry time
LIBRARY = "#!lua name=kept\nredis.register_function('answer', function() return 42 end)"
# A backup that takes long enough to be disturbed, in many files.
SLOWLY = ("--rate-mb", 0.5, "--file-mb", 0.05)
FORMAT_1 = pathlib.Path(__file__).parents[2] / "src/storage/backup/testdata/format_1"


def points(folder):
    return json.loads(end(begin("backup", "list", folder, "--json")))["points"]


def contents(node, database):
    """Everything that a client can observe."""
    keys = sorted(ask(node, database, ("KEYS", "*"))[0])
    kinds = ask(node, database, *(("TYPE", key) for key in keys))
    reads = {"string": ("GET",), "list": ("LRANGE", 0, -1), "set": ("SMEMBERS",),
             "zset": ("ZRANGE", 0, -1, "WITHSCORES"), "hash": ("HGETALL",),
             "stream": ("XRANGE", "-", "+")}
    values = ask(node, database, *((reads[kind][0], key, *reads[kind][1:])
                                   for key, kind in zip(keys, kinds)))
    deadlines = ask(node, database, *(("PEXPIRETIME", key) for key in keys))
    seen = {}
    for key, kind, value, deadline in zip(keys, kinds, values, deadlines):
        if kind == "set":
            value = set(value)
        elif kind == "hash":
            value = (dict(zip(value[::2], value[1::2])),
                     ask(node, database, ("HPEXPIRETIME", key, "FIELDS", 2, "f1", "f2")))
        elif kind == "stream":
            value = (value, ask(node, database, ("XINFO", "GROUPS", key), ("XPENDING", key, "g")))
        seen[key] = (kind, value, deadline)
    return seen


def fill(node, database, elements):
    """Writes every data type, both small and with the given number of elements."""
    rng = random.Random(database)
    commands = [("SET", b"\x00\xff\r\n", b"\x00binary"), ("SET", "", ""), ("PFADD", "seen", 1, 2),
                ("SET", "timed", "x", "PXAT", FAR)]
    for name, count in (("small", 3), ("large", elements)):
        items = [rng.randbytes(200) for _ in range(count)]
        for first in range(0, count, 500):
            some = list(enumerate(items[first:first + 500], first))
            commands += [("RPUSH", f"{name}:list", *(item for _, item in some)),
                         ("SADD", f"{name}:set", *(item for _, item in some)),
                         ("ZADD", f"{name}:zset", *(w for i, item in some for w in (i / 7, item))),
                         ("HSET", f"{name}:hash",
                          *(w for i, item in some for w in (f"f{i}", item)))]
        commands += [("XADD", f"{name}:stream", f"{i + 1}-1", "f", b"".join(items[i:i + 20]))
                     for i in range(0, count, 20)]
        commands += [("XGROUP", "CREATE", f"{name}:stream", "g", 0),
                     ("XREADGROUP", "GROUP", "g", "c", "COUNT", 2,
                      "STREAMS", f"{name}:stream", ">"),
                     ("HPEXPIREAT", f"{name}:hash", FAR + 1, "FIELDS", 1, "f1"),
                     ("PEXPIREAT", f"{name}:set", FAR + 2)]
    ask(node, database, *commands)


def pad(node, database, count):
    rng = random.Random(count)
    ask(node, database, *(("MSET", *(word for i in range(first, first + 500)
                                     for word in (f"pad:{i}", rng.randbytes(40))))
                          for first in range(0, count, 500)))


class Tellers:
    """Clients that transfer money across shards and databases, through any available node."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.ending = threading.Event()
        self.transfers = 0
        self.threads = [threading.Thread(target=self.run, args=(seed,), daemon=True)
                        for seed in range(2)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.ending.set()
        for thread in self.threads:
            thread.join()

    def run(self, seed):
        rng = random.Random(seed)
        while not self.ending.wait(0.01):
            with contextlib.suppress(OSError), rng.choice(self.cluster.nodes).client() as client:
                for _ in range(20):
                    (here, giver), (there, taker) = rng.sample(ACCOUNTS, 2)
                    if client.pipeline([("SELECT", there), ("SELECT", here)]) != ["OK", "OK"]:
                        break
                    done = client.pipeline([("MULTI",), ("DECRBY", giver, 7), ("SELECT", there),
                                            ("INCRBY", taker, 7), ("EXEC",)])[-1]
                    self.transfers += isinstance(done, list)

    def go_on(self):
        wanted = self.transfers + 20
        wait_until(lambda: self.transfers >= wanted, "money is moved")


def balances(node):
    return tuple(int(ask(node, database, ("GET", key))[0]) for database, key in ACCOUNTS)


def wait_for_files(folder, point, count):
    wait_until(lambda: len(list(folder.glob(f"point-{point:06}/*.rows"))) >= count,
               f"point {point} has {count} files")


def make_points_under_load(cluster, folder):
    first, second, third = cluster.nodes
    with Tellers(cluster) as tellers:
        tellers.go_on()
        tool = create(folder, first, *SLOWLY)
        wait_for_files(folder, 1, 3)
        tool.send_signal(signal.SIGSTOP)  # it holds the lock for as long as that takes
        end(create(folder, second), FAILED, "another backup is writing")
        tool.kill()
        tool.wait()
        end(begin("backup", "list", folder), 0, "point 1 is incomplete")
        shard = next(each for each in json.loads(order(first, "shard", "list", "--json"))["shards"]
                     if each["keyspace"] == "bank")
        order(first, "shard", "split", shard["id"], "--at", "c")
        tellers.go_on()
        end(create(folder, second), 0, "resuming point 1", "full")

        tellers.go_on()
        tool = create(folder, third, "--rate-mb", 1)
        wait_until((folder / "point-000002/unfinished").exists, "point 2 is begun")
        third.kill()
        third.start()
        assert "restarting the backup" not in end(tool, 0, "incremental since point 1")

        tellers.go_on()
        tool = create(folder, first, *SLOWLY, "--patience", 0)
        wait_until((folder / "point-000003/unfinished").exists, "point 3 is begun")
        first.kill()
        end(tool, UNREACHABLE, "against any node")
        end(create(folder, second), 0, "resuming point 3")
    sizes = [point["bytes"] for point in points(folder)]
    assert len(sizes) == 3 and max(sizes[1:]) * 20 < sizes[0], sizes
    assert {oct(each.stat().st_mode & 0o777) for each in (folder, *folder.rglob("*"))} == {
        "0o700", "0o600"}


def check_old_member(cluster, old):
    """Starts an old member's data directory under the same name and address. At first it meets only
    one new member, which has no leader either, so neither may give up."""
    first, second, third = cluster.nodes
    before = balances(first)
    second.kill()
    third.kill()
    third.folder = old
    third.start(wait=False)
    wait_until(lambda: b"another cluster" in first.output(first.log_start) or first.has_ended() or
               third.has_ended(), "they have met")
    assert first.is_running() and third.is_running(), (first.last_line(), third.last_line())
    second.start()
    wait_until(third.has_ended, "the old member gives up")
    assert "another cluster" in third.last_line(), third.last_line()
    assert balances(first) == balances(second) == before


def check_a_lost_cluster(folder):
    with running(3) as cluster, running(1) as small:
        first = cluster.nodes[0]
        order(first, "keyspace", "create", "bank", "--db", BANK, "--partition", "range",
              "--split-at", "g,n,t", "--split-ops", 0, "--reads", "random")
        order(first, "keyspace", "create", "slots", "--db", SLOTS, "--partition", "slots",
              "--shards", 2)
        for database, key in ACCOUNTS:
            ask(first, database, ("SET", key, 100))
        pad(first, 5, 10_000)
        pad(first, BANK, 10_000)
        make_points_under_load(cluster, folder)

        seen = set()
        for point in (1, 2, 3):
            end(restore(folder, small.nodes[0], "--point", point), 0, "20011 keys")
            seen.add(balances(small.nodes[0]))
            end(restore(folder, small.nodes[0]), FAILED, "not empty")
            empty(small.nodes[0], 0, 5, BANK, SLOTS)
        assert len(seen) == 3 and {sum(each) for each in seen} == {TOTAL}, seen

        for node in cluster.nodes:
            if node.is_running():
                node.kill()
        old = cluster.nodes[2].folder.rename(folder.parent / "old")
        for node in cluster.nodes:
            node.wipe()
        cluster.start_all()
        wait_for_backups(cluster)
        end(create(folder, first), FAILED, "different cluster")
        end(begin("backup", "restore", folder, *at(first)), USAGE, "--http")
        end(begin("backup", "restore", folder, *at(first), "--http",
                  f"127.0.0.1:{small.nodes[0].http}"), USAGE, "different cluster")
        end(restore(folder, first), 0, "restored point 3")
        assert balances(first) in seen
        bank = json.loads(order(first, "keyspace", "show", "bank", "--json"))
        assert (bank["replicas"], bank["reads"], bank["split_ops"], len(bank["shards"])) == (
            3, "random", 0, 5), bank
        check_old_member(cluster, old)


def passed_time(node):
    """A timestamp in ms that is after all earlier writes and before all later writes."""
    def log_time():
        # A key's expiry is computed from the log time of its write.
        return ask(node, 15, ("SET", "clock", 1, "PX", FAR), ("PEXPIRETIME", "clock"),
                   ("DEL", "clock"))[1] - FAR

    def later_than(ms):
        return wait_until(lambda: (now := log_time()) > ms + 50 and now, "time passes")
    moment = later_than(log_time())
    later_than(moment)
    return moment


def check_types_and_times(folder, source, target):
    order(source, "keyspace", "create", "kept", "--db", BANK, "--partition", "range",
          "--split-at", "large:set", "--history", "1h", "--commit-wait", "1ms",
          "--pipeline-order", "per-key")
    order(source, "keyspace", "create", "plain", "--db", SLOTS, "--partition", "slots")
    order(source, "keyspace", "alter", 0, "--history", "1h")
    # Beyond a mebibyte values are restored in pieces.
    for database, elements in ((0, 200), (BANK, 6000), (SLOTS, 200)):
        fill(source, database, elements)
    digest = ask(source, 0, ("FUNCTION", "LOAD", LIBRARY), ("SCRIPT", "LOAD", "return 7"))[1]
    end(create(folder, source), 0, "point 1")
    for database in (0, BANK):
        ask(source, database, ("HSET", "large:hash", "f0", "changed"), ("SET", "between", 1))
    then = {database: contents(source, database) for database in (0, BANK)}
    before_the_mistakes = passed_time(source)
    ask(source, 0, ("FLUSHDB",), ("SET", "later", 1))
    ask(source, BANK, ("DEL", "large:hash"), ("LPOP", "large:list", 5), ("SET", "later", 1))
    end(create(folder, source), 0, "point 2")
    end(begin("backup", "list", folder), 0, "keyspace 'kept' (database 17): --at 2")

    end(restore(folder, target), 0, "function libraries: 1")
    for database in (0, BANK, SLOTS):
        assert contents(target, database) == contents(source, database), database
    assert ask(target, 0, ("FCALL", "answer", 0), ("EVALSHA", digest, 0)) == [42, 7]
    for name in ("kept", 0):
        shown = json.loads(order(target, "keyspace", "show", name, "--json"))
        assert shown["history_ms"] == 3_600_000, shown
    assert "commit wait: 1ms" in order(target, "keyspace", "show", "kept")
    assert "pipeline order: per-key" in order(target, "keyspace", "show", "kept")
    with running(3) as larger:
        end(restore(folder, larger.nodes[0]), 0, "function libraries: 1")
        for database in (0, BANK, SLOTS):
            assert contents(larger.nodes[2], database) == contents(source, database), database

    empty(target, 0, BANK)
    end(restore(folder, target, "--at", before_the_mistakes), USAGE, "'plain'", "only at")
    end(restore(folder, target, "--at", before_the_mistakes, "--db", 0, "--keyspace", "kept"))
    for database, expected in then.items():
        assert contents(target, database) == expected, database
    empty(target, 0, BANK, SLOTS)


def check_damage(folder, target):
    rows = max(folder.glob("point-000001/*.rows"), key=lambda each: each.stat().st_size)
    for path in (rows, folder / "point-000001/manifest"):
        whole = path.read_bytes()
        middle = len(whole) // 2
        for damaged in (whole[:middle] + bytes([whole[middle] ^ 1]) + whole[middle + 1:],
                        whole[:-1], None):
            path.unlink()
            if damaged is not None:
                path.write_bytes(damaged)
            name = f"point-000001/{path.name}"
            end(begin("backup", "verify", folder), FAILED, name, "point 2 is damaged")
            end(restore(folder, target), FAILED, name, "nothing was written")
        path.write_bytes(whole)
    end(begin("backup", "verify", folder), 0, "point 1 is intact", "point 2 is intact")
    assert ask(target, 0, ("DBSIZE",)) == [0]


def check_broken_restore(folder, source, target):
    pad(source, 7, 100_000)
    end(create(folder, source))
    tool = restore(folder, target, "--db", 7)
    with target.client() as client:
        def is_held():
            """Whether the paused restore has progressed past its first marker."""
            client.call("CLIENT", "UNPAUSE")
            note = client.call("OSTRAKA.BACKUP", "RESTORING").split()
            client.call("CLIENT", "PAUSE", 60_000, "WRITE")
            return len(note) > 2 and int(note[2]) > 0  # the first note is just "starting"
        wait_until(is_held, "some keys are restored")
        tool.kill()
        tool.wait()
        client.call("CLIENT", "UNPAUSE")
    end(restore(folder, target, "--db", "7,8"), FAILED, "different interrupted restore")
    end(restore(folder, target, "--db", 7), 0, "resuming", "100000 keys")
    keys = [f"pad:{i}" for i in range(100_000)]
    assert ask(target, 7, ("MGET", *keys)) == ask(source, 7, ("MGET", *keys))
    empty(target, 7)


def check_cut_database(folder, source, target):
    """The database is restored sharded, or unsharded as of a time before the resharding."""
    ask(source, 3, ("MSET", "a", 1, "z", 2))
    while_whole = passed_time(source)
    order(source, "keyspace", "alter", 3, "--partition", "range", "--split-at", "m",
          "--as", "three")
    ask(source, 3, ("SET", "z", 3))
    end(create(folder, source))
    for flags, partition, value in ((("--at", while_whole), "whole", b"2"), ((), "range", b"3")):
        end(restore(folder, target, "--db", 3, *flags), 0, "2 keys")
        shown = json.loads(order(target, "keyspace", "show", 3, "--json"))
        assert (shown["partition"], ask(target, 3, ("GET", "z"))) == (partition, [value]), shown
        empty(target, 3)
    assert (shown["name"], len(shown["shards"])) == ("three", 2), shown


def check_first_format(target):
    end(restore(FORMAT_1, target, "--db", "1,20"), 0, "restored point 2")
    assert ask(target, 1, ("MGET", "stays", "changes", "goes")) == [[b"1", b"new", None]]
    assert ask(target, 20, ("HLEN", "large"), ("HGET", "large", "f7")) == [199, b"7"]
    empty(target, 1, 20)
    end(restore(FORMAT_1, target, "--db", "1,20", "--at", points(FORMAT_1)[0]["time_ms"] + 500))
    assert ask(target, 1, ("MGET", "stays", "changes", "goes")) == [[b"1", b"between", b"3"]]
    assert ask(target, 20, ("HLEN", "large")) == [200]


def check_wrong_input(folder, node):
    nothing = folder.parent / "nothing"
    for verb in ("list", "verify", "restore"):
        end(begin("backup", verb, nothing), USAGE, "is not a directory")
    end(begin("backup", "create", nothing, "--endpoint", f"127.0.0.1:{node.http}"), UNREACHABLE)
    assert not nothing.exists()
    end(begin("backup", "verify", folder.parent), FAILED, "no completed backup")
    end(create(nothing / "below", node), USAGE, "nothing/below")
    end(create(folder, node, "--rate-mb", -1), USAGE, "--rate-mb")
    for flags, said in ((("--at", "2026-03-01T14:30:00"), "zone"), (("--at", FAR), "later than"),
                        (("--point", 9), "point 9 does not exist"),
                        (("--db", 99), "database 99 did not exist"),
                        (("--keyspace", "nope"), "keyspace 'nope' did not exist")):
        end(restore(folder, node, *flags), USAGE, said)
    with node.client() as client:
        for words in (("NOPE",), ("ROWS", 2, 5, 1, "", ""), ("ROWS", 1, 5, 6, "", ""),
                      ("FIX", 0, 1, 0), ("FIX", 9, 1, 0, 1), ("KEYSPACES", "x")):
            assert str(client.pipeline([("OSTRAKA.BACKUP", *words)])[0]) == "ERR syntax error"
        assert "not kept" in str(client.pipeline([("OSTRAKA.BACKUP", "ROWS", 1, 5, 5, "", "")])[0])


def main():
    top = pathlib.Path(tempfile.mkdtemp(prefix="ostraka-backup-"))
    with running(1) as one, running(1) as other:
        source, target = one.nodes[0], other.nodes[0]
        check_types_and_times(top / "types", source, target)
        check_damage(top / "types", target)
        check_broken_restore(top / "types", source, target)
        check_cut_database(top / "types", source, target)
        check_first_format(target)
        check_wrong_input(top / "types", target)
    check_a_lost_cluster(top / "bank")
    shutil.rmtree(top)
    return 0


if __name__ == "__main__":
    sys.exit(main())
