"""Encryption at rest: no file of an encrypted node or backup contains a key or a value; a missing
or wrong key changes nothing; keys rotate under load; and backups, snapshots, repair and recovery
work as they do without encryption. Arguments select checks by name."""

import json
import os
import pathlib
import re
import shutil
import signal
import sys

from backup_test import passed_time
from backups import ask, at, create_keyspace, wait_for_backups
from corruption_test import flip
from harness import Cluster, binary, wait_until
from program import FAILED, USAGE, begin, end, order, tool

FLAG = "--encryption-key-file"
# Compression keeps the first occurrence of a string, so it does not hide these from the search.
KEY, VALUE = b"private-key", b"private-value"
DATABASE = 17


def new_key_file(cluster, name):
    path = pathlib.Path(cluster.folder, name)
    end(begin("key", "generate", FLAG, path), 0, "master key")
    return path


def encrypt(cluster, node):
    node.key_file = new_key_file(cluster, f"{node.name}.key")
    node.flags = [FLAG, str(node.key_file), *node.flags]


def key(command, key_file, *words, code=0, says=()):
    return end(begin("key", command, FLAG, key_file, *words), code, *says)


def files_of(folder):
    """A running node may remove a file at any time."""
    files = {}
    for parent, _, names in os.walk(folder):
        for path in (pathlib.Path(parent, name) for name in names):
            try:
                files[str(path.relative_to(folder))] = path.read_bytes()
            except FileNotFoundError:
                pass
    return files


def with_plaintext(folder):
    needles = (KEY, VALUE, KEY.hex().encode(), KEY.hex().upper().encode(), b"rocksdb")
    return [name for name, data in files_of(folder).items() if any(n in data for n in needles)]


def write(node, expected, name, database=0):
    """Small values, and values that go to blob files and span several writes."""
    sizes = [100] * 200 + [70_001, 300_000, 1_300_000]
    values = {KEY + b":%s:%d" % (name.encode(), i): VALUE + os.urandom(size)
              for i, size in enumerate(sizes)}
    ask(node, database, *(("SET", *pair) for pair in values.items()))
    expected.update(values)


def check_values(node, expected, database=0):
    found = ask(node, database, *(("GET", name) for name in expected))
    assert found == list(expected.values()), f"{node.name} lost a value"


def check_own_replica(node, expected, database=0):
    def is_complete():
        with node.client() as client:
            client.pipeline([("SELECT", database), ("READONLY", "ANY")])
            return client.pipeline([("GET", name) for name in expected]) == list(expected.values())
    wait_until(is_complete, f"the replica on {node.name} has every value")


def fill_log_and_engine(node):
    """A clean stop writes a checkpoint, and a kill leaves the later writes only in the log."""
    expected = {}
    node.start()
    write(node, expected, "engine")
    assert node.stop() == 0, node.last_line()
    node.start()
    write(node, expected, "log")
    node.kill()
    return expected


def refuse_start(node, flags, code, *said):
    before = files_of(node.folder)
    saved, node.flags = node.flags, [*map(str, flags), *node.flags[-2:]]
    node.start(wait=False)
    wait_until(node.has_ended, "the server refuses to start")
    line = node.last_line()
    assert node.process.returncode == code and all(words in line for words in said), line
    assert "damaged" not in line, line
    assert files_of(node.folder) == before, f"the directory was modified: {line}"
    node.flags = saved


def check_older_releases(node):
    for node.program in filter(None, os.environ.get("OSTRAKA_RELEASED", "").split(":")):
        refuse_start(node, [], FAILED)
    node.program = binary()


def check_files_and_refusals():
    with Cluster(1) as cluster:
        plain = cluster.nodes[0]
        fill_log_and_engine(plain)
        found = with_plaintext(plain.folder)
        for kind in (".seg", ".sst", ".blob", "MANIFEST", "OPTIONS"):
            assert any(kind in name for name in found), f"the search misses {kind}: {found}"
        other = new_key_file(cluster, "other.key")
        refuse_start(plain, [FLAG, other], FAILED, "not encrypted", "empty directory")

        plain.wipe()
        node = plain
        encrypt(cluster, node)
        expected = fill_log_and_engine(node)
        assert not with_plaintext(node.folder), with_plaintext(node.folder)
        assert any(node.folder.glob("engine/*.blob"))
        refuse_start(node, [], FAILED, "is encrypted", FLAG)
        refuse_start(node, [FLAG, other], FAILED, "not in the key file")
        refuse_start(node, [FLAG, other.with_name("missing")], USAGE, "cannot be read")
        refuse_start(node, [FLAG, node.log], USAGE, FLAG)
        refuse_start(node, [FLAG, ""], USAGE, "is empty")
        inside = shutil.copy(node.key_file, node.folder)
        refuse_start(node, [FLAG, inside], USAGE, "is inside")
        os.remove(inside)
        assert (node.folder / "IDENTITY").read_bytes()[8] == 3, "older releases know this format"
        check_older_releases(node)
        keyring = (node.folder / "KEYRING").rename(other.with_name("KEYRING"))
        refuse_start(node, [], FAILED, "KEYRING is missing")
        refuse_start(node, [FLAG, node.key_file], FAILED, "KEYRING is missing")
        keyring.rename(node.folder / "KEYRING")

        node.start()
        check_values(node, expected)
        key("decrypt", node.key_file, node.folder, "./engine/CURRENT", says=["MANIFEST-"])
        key("decrypt", node.key_file, node.folder, "../other.key", code=USAGE)
        key("generate", node.key_file, code=FAILED, says=["already exists"])
        assert node.key_file.stat().st_mode & 0o777 == 0o600
        check_engine_log(node)


def check_saved_key_files(node):
    """As editors and Windows shells save the file."""
    text, saved = node.key_file.read_text(), node.key_file.with_name("saved.key")
    for encoding, newline in (("utf-8-sig", "\r\n"), ("utf-16", "\r\n"), ("utf-8", "\r")):
        saved.write_bytes(text.replace("\n", newline).encode(encoding))
        key("status", saved, node.folder, says=["(current)"])
        saved.write_bytes((text + "oops").replace("\n", newline).encode(encoding))
        key("status", saved, node.folder, code=USAGE, says=["line 4 is not a key"])


def check_rewrap_as_root(node):
    if os.geteuid() != 0:
        print("the owner after 'key rewrap' is not checked: that needs root")
        return
    os.chown(node.folder / "KEYRING", 12345, 12346)
    (node.folder / "LOCK").unlink()
    os.chown(node.key_file, 12345, 12346)
    key("rotate", node.key_file)
    key("rewrap", node.key_file, node.folder, says=["switched"])
    key("retire", node.key_file, node.folder, "--yes")
    for path in (node.folder / "KEYRING", node.folder / "LOCK", node.key_file):
        found = path.stat()
        assert (found.st_uid, found.st_gid) == (12345, 12346), (path, found)


def check_rotation():
    with Cluster(1) as cluster:
        node, expected = cluster.nodes[0], {}
        encrypt(cluster, node)
        node.start()
        write(node, expected, "first")
        first = shutil.copy(node.key_file, node.key_file.with_name("first.key"))
        node.key_file.chmod(0o640)
        key("rotate", node.key_file)
        assert node.key_file.stat().st_mode & 0o777 == 0o640
        for command, *flags in (("status",), ("retire", "--yes")):
            key(command, node.key_file, node.folder, *flags, code=FAILED, says=["still needs"])
        key("rewrap", node.key_file, node.folder, code=FAILED, says=["SIGHUP"])
        node.process.send_signal(signal.SIGHUP)
        write(node, expected, "during")
        wait_until(lambda: b"needs no older master key" in node.output(), "the keys are rotated")
        key("retire", node.key_file, node.folder, code=FAILED, says=["--yes"])
        key("retire", node.key_file, node.folder, "--yes", says=["can be destroyed"])
        assert len(re.findall("^[0-9a-f]{64}$", node.key_file.read_text(), re.M)) == 1

        second = node.key_file.read_bytes()
        shutil.copy(new_key_file(cluster, "foreign.key"), node.key_file)
        node.process.send_signal(signal.SIGHUP)
        wait_until(lambda: b"lacks the master key in use" in node.output(), "it keeps its key")
        node.key_file.write_bytes(second)
        node.kill()
        refuse_start(node, [FLAG, first], FAILED, "not in the key file")

        key("rotate", node.key_file)
        node.start()  # rotates too
        write(node, expected, "last")
        key("retire", node.key_file, node.folder, "--yes", says=["(old)", "(current)"])
        node.kill()
        check_saved_key_files(node)
        check_rewrap_as_root(node)
        node.start()
        check_values(node, expected)
        assert not with_plaintext(node.folder), with_plaintext(node.folder)


def check_backups():
    with Cluster(1) as cluster:
        node, expected = cluster.nodes[0], {}
        node.start()
        wait_for_backups(cluster)
        order(node, "keyspace", "alter", 0, "--history", "1h")
        key_file = new_key_file(cluster, "backup.key")
        plain, folder = (pathlib.Path(cluster.folder, name) for name in ("plain", "backup"))
        online = (*at(node), "--http", f"127.0.0.1:{node.http}")

        def backup(command, path, *flags, code=0, says=()):
            own = {"create": (*at(node), "--rate-mb", 0), "restore": online}.get(command, ())
            end(begin("backup", command, path, *own, *flags), code, *says)

        write(node, expected, "full")
        backup("create", plain)
        assert with_plaintext(plain), "the search finds nothing in a plaintext backup"
        backup("create", plain, FLAG, key_file, code=FAILED, says=["not encrypted"])
        backup("restore", plain, FLAG, key_file, code=FAILED, says=["not encrypted"])
        backup("create", folder, FLAG, "", code=USAGE)
        backup("create", folder, FLAG, key_file, says=["full"])
        write(node, expected, "incremental")
        then, moment = dict(expected), passed_time(node)
        write(node, expected, "late")
        key("rotate", key_file)
        backup("create", folder, FLAG, key_file, says=["point 2"])
        key("status", key_file, folder)
        key("rotate", key_file)
        key("rewrap", key_file, folder, says=["switched"])
        key("retire", key_file, folder, "--yes")
        assert not with_plaintext(folder), with_plaintext(folder)

        before, other = files_of(folder), new_key_file(cluster, "other.key")
        for command in ("create", "list", "verify", "restore"):
            backup(command, folder, code=FAILED, says=["is encrypted"])
            backup(command, folder, FLAG, other, code=FAILED, says=["not in the key file"])
        assert files_of(folder) == before
        backup("verify", folder, FLAG, key_file)
        for flags, values in (((), expected), (("--at", moment), then)):
            ask(node, 0, ("FLUSHALL",))
            backup("restore", folder, FLAG, key_file, "--db", 0, *flags)
            check_values(node, values)
            assert ask(node, 0, ("DBSIZE",)) == [len(values)]

        rows = max(folder.glob("point-000001/*.rows"), key=lambda path: path.stat().st_size)
        flip(rows, rows.stat().st_size // 2)
        backup("verify", folder, FLAG, key_file, code=FAILED, says=[rows.name, "was modified"])
        for keyring in list(folder.glob("KEYRING*")):
            keyring.unlink()
        backup("create", folder, "--full", code=FAILED, says=["KEYRING is missing"])


def snapshots_installed(node):
    found = re.search(r"^ostraka_snapshots_installed_total (\d+)", node.get("/metrics")[1], re.M)
    return int(found[1])


def check_mixed_cluster():
    """Snapshots move a replica between a plaintext node and an encrypted node that has joined."""
    with Cluster(1) as cluster:
        plain, expected = cluster.nodes[0], {}
        plain.start()
        create_keyspace(cluster, "moved", DATABASE, "--partition", "range", "--replicas", 1)
        write(plain, expected, "first", DATABASE)
        node = cluster.add_node("n2")
        node.flags = ["--peer", f"127.0.0.1:{node.peer}", "--join", f"127.0.0.1:{plain.peer}"]
        encrypt(cluster, node)
        node.start()
        shard = next(each["id"] for each in plain.listed("shards") if each["keyspace"] == "moved")
        for source, target in ((plain, node), (node, plain)):
            # A former replica that still exists would catch up from the log.
            wait_until(lambda: "\nostraka_shard_copies 0\n" in target.get("/metrics")[1],
                       f"{target.name} has no replica")
            before = snapshots_installed(target)
            move = ("shard", "move", shard, "--from", source.name, "--to", target.name, "--force")
            wait_until(lambda: tool(plain, *move).returncode == 0, f"{target.name} has the shard")
            assert snapshots_installed(target) > before, f"{target.name} received only log entries"
            check_values(target, expected, DATABASE)
            assert not with_plaintext(node.folder), with_plaintext(node.folder)


def damage_table_header(node):
    assert node.stop() == 0, node.last_line()
    flip(max(node.folder.glob("engine/*.sst"), key=lambda path: path.stat().st_size), 30)


def check_engine_log(node):
    """RocksDB warns of a damaged table at each start. No process continues another's file."""
    damage_table_header(node)
    for name in ("LOG", "LOG.old"):
        node.start(wait=False)
        path = node.folder / "engine" / name
        wait_until(lambda: path.exists() and path.stat().st_size > 100, f"{name} has a warning")
        node.kill()
        assert path.read_bytes().startswith(b"OSTRKENC")
        assert re.match(r"\d{4}-.*Z ", key("decrypt", node.key_file, node.folder, f"engine/{name}"))


def check_repair(cluster, expected):
    """A table whose header is damaged is fetched again, like any damaged table."""
    victim = cluster.nodes[2]
    check_own_replica(victim, expected)
    damage_table_header(victim)
    victim.start()
    check_own_replica(victim, expected)
    wait_until(lambda: b"damaged data was replaced" in victim.output(victim.log_start),
               "the damaged table is replaced")


def lose_a_write(cluster):
    """Returns the old primary, or None if it noticed the loss of the other nodes too early."""
    def shard(node):
        return next(each for each in node.listed("shards") if each["keyspace"] == "fast")
    found = wait_until(lambda: (now := shard(cluster.nodes[0]))["backups"] and now, "a backup")
    primary = cluster.node(found["primary"])
    others = [node for node in cluster.nodes if node is not primary]
    # The backup dies last: with a meta quorum, the primary would drop it from the in-sync set.
    others.sort(key=lambda node: node.name in found["backups"])
    ask(primary, DATABASE, ("SET", "replicated", 1))
    with primary.client() as client:
        client.select(DATABASE)
        for node in others:
            node.kill()
        is_written = client.pipeline([("SET", KEY, VALUE)]) == ["OK"]
    primary.kill()
    for node in others:
        node.start()
    # On a busy machine the primary may have dropped a slow backup, which then cannot take over.
    wait_until(lambda: (now := shard(others[0]))["primary"] != primary.name or not now["backups"],
               "the backup takes over")
    is_lost = is_written and shard(others[0])["primary"] != primary.name
    primary.start()
    return primary if is_lost else None


def check_lost_writes(cluster):
    create_keyspace(cluster, "fast", DATABASE, "--partition", "range", "--replication",
                    "primary-backup", "--mode", "performance")
    primary = wait_until(lambda: lose_a_write(cluster), "a write is lost")
    path = wait_until(lambda: next((each for each in primary.folder.glob("lost/*.jsonl")
                                    if each.stat().st_size), None), "the lost writes are saved")
    lines = key("decrypt", primary.key_file, primary.folder, f"lost/{path.name}").splitlines()
    assert json.loads(lines[-1])["operations"][0]["value"] == VALUE.decode(), lines


def check_three_nodes():
    with Cluster(3) as cluster:
        for node in cluster.nodes:
            encrypt(cluster, node)
        cluster.start_all()
        expected = {}
        write(cluster.nodes[0], expected, "first")
        check_repair(cluster, expected)
        check_lost_writes(cluster)
        for node in cluster.nodes:
            node.kill()
            assert not with_plaintext(node.folder), with_plaintext(node.folder)

        survivor, contributor, _ = cluster.nodes
        before = files_of(survivor.folder)
        end(begin("recover", "--data-dir", survivor.folder, "--yes"), FAILED, "is encrypted")
        assert files_of(survivor.folder) == before
        for node, flags in ((survivor, ()), (contributor, ("--contribute",))):
            end(begin("recover", "--data-dir", node.folder, "--yes", FLAG, node.key_file, *flags))
        survivor.flags = [FLAG, str(survivor.key_file)]
        survivor.start()
        contributor.flags = [FLAG, str(contributor.key_file),
                             "--peer", f"127.0.0.1:{contributor.peer}",
                             "--join", f"127.0.0.1:{survivor.peer}"]
        check_older_releases(contributor)
        contributor.start()
        check_own_replica(contributor, expected)


CHECKS = {"files": check_files_and_refusals, "rotation": check_rotation, "backups": check_backups,
          "mixed": check_mixed_cluster, "three": check_three_nodes}


def main():
    for name in sys.argv[1:] or CHECKS:
        CHECKS[name]()
        print(f"{name}: ok", flush=True)


if __name__ == "__main__":
    sys.exit(main())
