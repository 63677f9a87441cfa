"""A cluster with the stored state that cluster version 6 adds, for the test of released data and
the script that writes that data."""

import contextlib
import json

from backups import ask
from etcd_client import EtcdError
from etcd_servers import EtcdCluster
from harness import wait_until
from released_features import KEY_FILE, YEAR_2100_MS, order_in
from released_keyspaces_test import as_text

RESHARDED, ORDERS, MOVING, REPLACED, LIMITED, ARCHIVE, LAYERED, QUORUMS = 1, *range(20, 27)
DATABASES = (RESHARDED, ORDERS, MOVING, REPLACED, LIMITED, ARCHIVE, LAYERED, QUORUMS)
STREAMS = {RESHARDED: "ostraka:changes:1", ORDERS: "ostraka:changes:orders"}
STORE_KEY_FILE = "store.key"
STORE_URL = "encrypted+file:///proc/self/cwd/store"
BACKUP = ("backup", "--encryption-key-file", KEY_FILE)
# The membership is stored with its addresses; released_features.py uses 127.77.60.x.
MEMBERS = "n1=127.77.61.1:7379,n2=127.77.61.2:7379,n3=127.77.61.3:7379"
LARGE_BYTES = 100_000  # above 64 KiB, so that it goes into a blob file
BALLAST = {f"ballast:{i}": "x" * 4000 for i in range(600)}  # makes the copy of MOVING last


class Version6Cluster(EtcdCluster):
    """Runs in `home`, by default its own folder, so the stored URL of the store stays valid when
    that folder moves. Only the original has the stored addresses."""

    def __init__(self, home=None):
        super().__init__(3, flags=("--store-key-file", STORE_KEY_FILE))
        self.home = home or self.folder
        for node in self.nodes:
            node.prefix = ["env", "-C", self.home]
            if home is None:
                node.flags[1] = MEMBERS

    def order(self, *words, redis=False):
        return order_in(self.home, self.running()[0], *words, redis=redis)

    def shown(self, keyspace):
        return json.loads(self.order("keyspace", "show", keyspace, "--json"))

    def kill(self):
        for node in self.running():
            node.kill()

    def write(self, part):
        """Writes the keys of one part to every keyspace. Each write may be repeated."""
        for database in DATABASES:
            write_keys(self.running()[0], database, part)

        def is_written():
            with contextlib.suppress(OSError, EtcdError), self.gateway() as gateway:
                gateway.put(f"/{part}".encode(), part.encode(), lease=gateway.grant(86_400))
                return gateway.put(b"/last", part.encode())
        return wait_until(is_written, "the etcd keys are written")


def large(part):
    return part * (LARGE_BYTES // len(part))


def write_keys(node, database, part):
    ask(node, database, ("SET", f"text:{part}", part, "PXAT", YEAR_2100_MS), ("SET", "last", part))
    if database in (LIMITED, ARCHIVE):  # a long string would be stored in small chunks
        ask(node, database, ("HSET", f"large:{part}", "field", large(part)))


def check_keys(node, database, parts):
    expected = {"last": parts[-1], **{f"text:{part}": part for part in parts},
                **(BALLAST if database == MOVING else {})}
    hashes = {f"large:{part}": large(part) for part in parts if database in (LIMITED, ARCHIVE)}
    keys, *values = as_text(ask(node, database, ("KEYS", "*"), *(("GET", key) for key in expected),
                                *(("HGET", key, "field") for key in hashes)))
    assert set(keys) == {*expected, *hashes}, (database, set(keys) ^ {*expected, *hashes})
    assert values == [*expected.values(), *hashes.values()], database
    expiries = ask(node, database, *(("PEXPIRETIME", f"text:{part}") for part in parts))
    assert set(expiries) == {YEAR_2100_MS}, (database, expiries)
