"""A pair with stores: refusals, backups, and an outage of the standby's store."""

import pathlib
import sys
import tempfile

from backups import ask, create, create_keyspace, restore, running, wait_for_backups
from harness import Cluster, wait_until
from program import FAILED, end, order, tool
from shared_storage_test import ARCHIVE, FLAGS, SHARED, wait_until_flushed
from standbys import addresses, follow, standby_order, status, wait_for_status, wait_until_equal

CHUNKS = 30


def refuses(cluster, words, said):
    done = tool(cluster.nodes[0], *words)
    assert done.returncode == FAILED and said in done.stderr, (words, done)


def add_store(cluster, name, url):
    wait_until(lambda: tool(cluster.nodes[0], "store", "add", name, url).returncode == 0,
               f"{name} is added")


def check_own_chunk_store_is_refused(one, other):
    create_keyspace(one, "chunks", CHUNKS, "--shards", 1)
    add_store(one, "own", f"ostraka://{addresses(one)}/{CHUNKS}/tables")
    refuses(other, ("standby", "follow", "--of", addresses(one)), "store 'own' of the primary")
    refuses(one, ("standby", "follow", "--of", addresses(other), "--discard"),
            "store 'own' of this cluster")
    order(one.nodes[0], "store", "remove", "own")


def check_own_chunk_store_is_refused_while_paired(primary, standby):
    for cluster, said in ((primary, "the cluster is paired"), (standby, "not the primary")):
        refuses(cluster, ("store", "add", "own", f"ostraka://{addresses(cluster)}/{CHUNKS}/tables"),
                said)
        assert not cluster.nodes[0].listed("stores")


def check_backups_restore_unpaired(primary, standby, folder):
    ask(primary.nodes[0], 0, ("SET", "count", 1))
    wait_until_equal(primary, standby, [0])
    for cluster, name in ((primary, "of-primary"), (standby, "of-standby")):
        end(create(folder / name, cluster.nodes[0]))
        with running(1) as target:
            wait_for_backups(target)
            end(restore(folder / name, target.nodes[0]))
            assert ask(target.nodes[0], 0, ("INCR", "count")) == [2]
            assert not status(target)["paired"]


def check_missing_store_is_refused(primary, standby, folder):
    for name in ("primary", "standby"):
        (folder / name).mkdir()
    add_store(primary, "cold", f"file://{folder}/primary")
    words = ("keyspace", "create", "archive", "--db", ARCHIVE, "--shards", 1, *SHARED)
    refuses(primary, words, "the standby lacks the store 'cold'")
    add_store(standby, "cold", f"file://{folder}/standby")
    order(primary.nodes[0], *words)


def check_store_outage(primary, standby, folder):
    ask(primary.nodes[0], ARCHIVE, ("HSET", "k", "f", 1))
    wait_until_equal(primary, standby, [ARCHIVE])
    wait_until_flushed(standby.nodes)
    standby.nodes[0].stop()
    (folder / "standby").rename(folder / "away")
    (folder / "standby").touch()
    standby.nodes[0].start()
    ask(primary.nodes[0], ARCHIVE, ("HSET", "k", "f", 2))
    ask(primary.nodes[0], 0, ("SET", "later", 1))
    assert "standby exclude archive" in wait_for_status(standby, state="stalled")["error"]
    standby_order(standby, "exclude", "archive")
    wait_until_equal(primary, standby, [0])

    (folder / "standby").unlink()
    (folder / "away").rename(folder / "standby")
    standby_order(standby, "include", "archive")
    wait_until_equal(primary, standby, [ARCHIVE])


def check_an_unreplicated_keyspace_needs_consent(primary, standby):
    words = ("keyspace", "create", "carts", "--db", ARCHIVE + 9, "--replication", "leaderless",
             "--replicas", 1)
    refuses(primary, words, "pass --skip-standby")
    order(primary.nodes[0], *words, "--skip-standby")
    wait_for_status(standby, unfollowed=["carts"])


def main():
    with (tempfile.TemporaryDirectory() as folder, Cluster(1, flags=FLAGS) as primary,
          Cluster(1, flags=FLAGS) as standby):
        for cluster in (primary, standby):
            cluster.start_all()
            wait_for_backups(cluster)
        check_own_chunk_store_is_refused(primary, standby)
        follow(standby, primary)
        check_own_chunk_store_is_refused_while_paired(primary, standby)
        check_backups_restore_unpaired(primary, standby, pathlib.Path(folder))
        check_missing_store_is_refused(primary, standby, pathlib.Path(folder))
        check_store_outage(primary, standby, pathlib.Path(folder))
        check_an_unreplicated_keyspace_needs_consent(primary, standby)
    return 0


if __name__ == "__main__":
    sys.exit(main())
