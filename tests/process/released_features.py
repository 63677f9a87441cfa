"""Three linked clusters that use every feature of cluster versions 4 and 5, for the tests of
released data and of upgrades: a primary of three nodes, its standby, and a second site.

The primary's first node and the standby are encrypted. Every node runs in the deployment's folder,
so the stored URLs of the object stores stay valid when that folder moves.
"""

import contextlib
import pathlib
import subprocess

from backups import ask
from etcd_client import EtcdError
from etcd_servers import EtcdCluster
from harness import HANG_SECONDS, Cluster, RedisError, wait_until
from program import USAGE
from released_keyspaces_test import as_text
from standbys import addresses, wait_for_status, wait_until_equal

ORDERS, ARCHIVE, CARTS = 20, 21, 22
FOLLOWED = (0, ORDERS, ARCHIVE)  # a standby does not follow multi-leader keyspaces
STREAM = "ostraka:changes:orders"
YEAR_2100_MS = 4_102_444_800_000
KEY_FILE = "master.key"
STORE_FLAGS = ("--store-flush-after", "1s")
PARTS = ["a", "b", "c"]  # of new archives; small, because encrypted data does not compress


def tool_in(folder, node, *words, redis=False):
    """Runs the command-line tool of the node's own release."""
    endpoint = f"{node.host}:{node.redis if redis else node.http}"
    return subprocess.run([node.program, *map(str, words), "--endpoint", endpoint],
                          capture_output=True, text=True, cwd=folder, check=False,
                          timeout=HANG_SECONDS)


def order_in(folder, node, *words, redis=False):
    """Repeats a command that is refused during an election or before a version is raised."""
    def output():
        done = tool_in(folder, node, *words, redis=redis)
        assert done.returncode != USAGE, done
        print(done.stderr if done.returncode else "", end="", flush=True)
        return done.returncode == 0 and [done.stdout]
    return wait_until(output, f"{words} succeeds")[0]


class Deployment(contextlib.ExitStack):
    """With `fixed`, the nodes have the same addresses in every run, as stored data requires."""

    def __init__(self, program=None, fixed=False):
        super().__init__()
        self.clusters = [self.enter_context(EtcdCluster(count, program, STORE_FLAGS))
                         for count in (3, 1, 1)]
        self.primary, self.standby, self.site = self.clusters
        self.folder = pathlib.Path(self.primary.folder)
        self.nodes = [node for cluster in self.clusters for node in cluster.nodes]
        for number, node in enumerate(self.nodes, 1):
            node.folder = self.folder / f"node{number}"
            node.prefix = ["env", "-C", str(self.folder)]
            if fixed:
                node.host, node.peer, node.redis = f"127.77.60.{number}", 17379, 16379
        for cluster in self.clusters:
            members = ",".join(f"{node.name}={node.host}:{node.peer}" for node in cluster.nodes)
            for node in cluster.nodes:
                node.flags[1] = members
        for node in (self.primary.nodes[0], self.standby.nodes[0]):
            node.flags += ["--encryption-key-file", KEY_FILE]

    def start(self):
        for cluster in self.clusters:
            Cluster.start_all(cluster)  # the etcd port of a standby never becomes ready
        self.primary.wait_until_served()

    def kill(self):
        for node in self.nodes:
            node.kill()

    def order(self, cluster, *words, redis=False):
        return order_in(self.folder, cluster.nodes[0], *words, redis=redis)

    def add_store(self, cluster, folder):
        (self.folder / folder).mkdir(exist_ok=True)
        self.order(cluster, "store", "add", "cold", f"file:///proc/self/cwd/{folder}",
                   "--allow-plaintext")

    def create(self):
        """Starts the clusters, links them, and creates the keyspaces and a user."""
        subprocess.run([self.primary.program, "key", "generate", "--encryption-key-file", KEY_FILE],
                       cwd=self.folder, check=True, capture_output=True)
        self.start()
        self.add_store(self.primary, "primary-store")
        self.add_store(self.standby, "standby-store")
        self.order(self.primary, "keyspace", "create", "orders", "--db", ORDERS, "--shards", 2,
                   "--changes", "24h")
        self.order(self.primary, "keyspace", "create", "archive", "--db", ARCHIVE, "--shards", 2,
                   "--storage", "shared", "--store", "cold")
        for local, name, remote in ((self.primary, "b", self.site), (self.site, "a", self.primary)):
            self.order(local, "site", "add", name, addresses(remote))
            self.order(local, "keyspace", "create", "carts", "--db", CARTS, "--shards", 1,
                       "--replication", "multi-leader", "--sites", "a,b")
        self.order(self.primary, "user", "set", "app", "on", ">secret", "~*", "+@read",
                   "+@connection", "keyspace=orders")
        self.order(self.standby, "standby", "follow", "--of", addresses(self.primary),
                   "--skip-unsupported")
        ask(self.primary.nodes[0], ORDERS, ("XGROUP", "CREATE", STREAM, "indexer", "$"))

    def write(self, part):
        """Writes the keys of one part to every keyspace. Each write may be repeated."""
        write_followed(self.primary, part)
        self.write_carts(part)

    def write_carts(self, part):
        for name, site in (("a", self.primary), ("b", self.site)):
            ask(site.nodes[0], CARTS, ("SADD", "cart", f"{part}:{name}"),
                ("SET", f"session:{part}:{name}", part, "PXAT", YEAR_2100_MS),
                ("OSTRAKA.ONCE", f"{part}:{name}", 3600, "INCR", "visits"))

    def check(self, parts):
        """Every cluster has exactly what `write` wrote for these parts."""
        check_followed(self.primary, parts)
        wait_until_equal(self.primary, self.standby, FOLLOWED)
        wait_until(lambda: etcd_keys(self.standby) == etcd_keys(self.primary),
                   "the standby has the etcd keys")
        for site in (self.primary, self.site):
            wait_until(lambda: has_carts(site, parts), "both sites have every write once")

    def switch_over_and_back(self, part):
        """Writes one part while the standby is the primary."""
        for new, old in ((self.standby, self.primary), (self.primary, self.standby)):
            self.order(new, "standby", "switchover")
            wait_for_status(old, role="standby", state="following")
            if new is self.standby:
                write_followed(new, part)
        self.write_carts(part)  # a cluster accepts no writes while it is a standby


def field_count(part):
    """Too many to be stored inline in the key's record."""
    return 130 if part in PARTS else 600


def writes(part):
    fields = (word for i in range(field_count(part)) for word in (f"f{i}", part))
    return [("SET", f"text:{part}", part * 2000, "PXAT", YEAR_2100_MS),
            ("HSET", f"hash:{part}", *fields),
            ("SET", "last", part), ("SET", f"deleted:{part}", 1), ("DEL", f"deleted:{part}")]


def write_followed(cluster, part):
    for database in FOLLOWED:
        ask(cluster.nodes[0], database, *writes(part))
    put_etcd_keys(cluster, part)


def put_etcd_keys(cluster, part):
    def is_written():
        with contextlib.suppress(OSError, EtcdError), cluster.gateway() as gateway:
            gateway.put(f"/{part}/leased".encode(), part.encode(), lease=gateway.grant(86_400))
            return gateway.put(f"/{part}/plain".encode(), part.encode())
    wait_until(is_written, "the etcd keys are written")


def etcd_keys(cluster):
    def keys():
        with contextlib.suppress(OSError, EtcdError), cluster.gateway() as gateway:
            return [{each["key"].decode(): (each["value"].decode(), "lease" in each)
                     for each in gateway.list(b"/", serializable=True)}]
    return wait_until(keys, "the etcd keys are read")[0]


def check_followed(cluster, parts):
    for database in FOLLOWED:
        keys, last = as_text(ask(cluster.nodes[-1], database, ("KEYS", "*"), ("GET", "last")))
        assert set(keys) == {"last", *(f"{kind}:{p}" for p in parts for kind in ("text", "hash"))}
        assert last == parts[-1], last
        for part in parts:
            found = as_text(ask(cluster.nodes[-1], database, ("GET", f"text:{part}"),
                                ("PEXPIRETIME", f"text:{part}"), ("HVALS", f"hash:{part}")))
            expected = [part * 2000, YEAR_2100_MS, [part] * field_count(part)]
            assert found == expected, (database, part)
    expected = {f"/{part}/{kind}": (part, kind == "leased")
                for part in parts for kind in ("leased", "plain")}
    wait_until(lambda: etcd_keys(cluster) == expected, "the etcd keyspace has its keys")


def has_carts(cluster, parts):
    names = [f"{part}:{site}" for part in parts for site in "ab"]
    cart, visits, *expiries = as_text(ask(cluster.nodes[0], CARTS, ("SMEMBERS", "cart"),
                                          ("GET", "visits"),
                                          *(("PEXPIRETIME", f"session:{name}") for name in names)))
    return (set(cart), visits, set(expiries)) == (set(names), str(len(names)), {YEAR_2100_MS})


def changed_keys(cluster, after):
    """The keys in the change stream of `orders` after a cursor."""
    entries = as_text(ask(cluster.nodes[0], ORDERS, ("XRANGE", STREAM, f"({after}", "+")))[0]
    return {dict(zip(fields[::2], fields[1::2]))["key"] for _, fields in entries}


def stream_end(cluster, database=ORDERS, stream=STREAM):
    info = as_text(ask(cluster.nodes[0], database, ("XINFO", "STREAM", stream)))[0]
    return info[info.index("last-generated-id") + 1]


def check_user(cluster):
    def is_confined():
        with contextlib.suppress(RedisError), cluster.nodes[-1].client() as client:
            client.call("AUTH", "app", "secret")
            client.call("SELECT", ORDERS)
            read, write = client.pipeline([("EXISTS", "last"), ("SET", "last", "x")])
            return read == 1 and str(write).startswith("NOPERM")
    wait_until(is_confined, "the user may only read")
