"""Three nodes with eight reactors each serve concurrent clients, plain and with TLS: pipelines,
large values, blocked clients, subscribers, half-closed and stalled clients, reloads and a stop.
The shards on those reactors run scripts, split, merge and fail over."""

import concurrent.futures
import pathlib
import random
import re
import socket

from certificates import Authority
from harness import Cluster, Node, Redis, RedisError, free_ports, wait_until
from tls_caller import Caller, read_files_again

REACTORS = 8
CLIENTS = 14
ROUNDS = 16
SHARDED = 17  # a database
SHARDS = 8
# With 2,048 writes in flight, a node on a busy machine may refuse further writes with BUSY.
PIPELINE_MAX = 2000 // CLIENTS


def secure_client(port: int) -> Redis:
    client = Redis(port)
    client.stream.close()
    client.socket = Caller(None).context.wrap_socket(client.socket)
    client.stream = client.socket.makefile("rb")
    return client


def metric(node: Node, name: str) -> list[float]:
    """The values by reactor."""
    found = re.findall(rf'^{name}{{reactor="\d+"}} (\S+)', node.get("/metrics")[1], re.MULTILINE)
    return [float(value) for value in found]


def run_pipelines(client: Redis, number: int) -> None:
    """Each read must return the connection's last write, in the database selected at that point."""
    rng = random.Random(number)
    stored: dict[tuple[int, str], bytes] = {}
    database = 0
    with client:
        for _ in range(ROUNDS):
            commands: list[tuple[object, ...]] = []
            expected: list[object] = []
            for _ in range(rng.choice((1, 20, PIPELINE_MAX))):
                key, draw = f"{number}:{rng.randrange(8)}", rng.random()
                if draw < 0.05:
                    database = rng.choice((0, 1, SHARDED, SHARDED))
                    commands.append(("SELECT", database))
                    expected.append("OK")
                elif draw < 0.5:
                    # Some values look like requests.
                    value = rng.choice((rng.randbytes(rng.choice((0, 9, 900, 40_000))),
                                        b"\r\n" + Redis.encode("SET", key, "wrong") * 200))
                    stored[database, key] = value
                    commands.append(("SET", key, value))
                    expected.append("OK")
                else:
                    commands.append(("GET", key))
                    expected.append(stored.get((database, key)))
            replies = client.pipeline(commands)
            errors = [reply for reply in replies if isinstance(reply, RedisError)]
            assert replies == expected, f"client {number}: {errors[:3] or 'a wrong value'}"


def check_concurrent_clients(cluster: Cluster, tls_port: int) -> None:
    """Reloads and metrics stop the other reactors while they are busy."""
    node = cluster.nodes[0]
    clients = [secure_client(tls_port) if i % 2 else node.client() for i in range(CLIENTS)]
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        running = [pool.submit(run_pipelines, client, i) for i, client in enumerate(clients)]
        for _ in range(3):
            read_files_again(node)
            assert len(metric(node, "ostraka_reactor_turns_total")) == REACTORS
        for each in running:
            each.result()
    connections = metric(node, "ostraka_reactor_connections_total")
    assert connections[0] == 0 and min(connections[1:]) >= 2, connections


def check_grouped_pipelines(node: Node) -> None:
    keys = [f"grouped{i}" for i in range(40)]
    node.admin("keyspace/create", {"name": "bulk", "database": SHARDED + 1, "partition": "slots",
                                   "shards": 2, "pipeline_order": "per-key"})
    with node.client() as client:
        client.select(SHARDED + 1)
        for key in keys:
            client.insist("SET", key, key)

        def is_grouped() -> bool:
            assert client.pipeline([("GET", key) for key in keys]) == list(map(str.encode, keys))
            return bool(re.search(r"\nostraka_redis_grouped_pipelines_total [1-9]",
                                  node.get("/metrics")[1]))
        wait_until(is_grouped, "a pipeline is grouped by shard")


def check_clients_that_wait(node: Node, database: int) -> None:
    with node.client() as blocked, node.client() as subscriber, node.client() as client:
        blocked.select(database)
        client.select(database)
        assert subscriber.call("SUBSCRIBE", "news") == [b"subscribe", b"news", 1]
        blocked.socket.sendall(Redis.encode("BLPOP", "queue", 0))
        assert client.call("PUBLISH", "news", "hello") == 1
        assert subscriber.read() == [b"message", b"news", b"hello"]
        client.insist("RPUSH", "queue", "job")
        assert blocked.read() == [b"queue", b"job"]


def count_in_scripts(node: Node, key: str, count: int) -> None:
    with node.client() as client:
        client.select(SHARDED)
        for _ in range(count):
            client.call("EVAL", "return redis.call('SET', KEYS[1], "
                        "(redis.call('GET', KEYS[1]) or 0) + 1)", 1, key)


def check_shards_that_change(cluster: Cluster) -> None:
    """Scripts, a merge and a split run while the other reactors are stopped."""
    node, count = cluster.nodes[0], 100
    keys = [f"count{i}" for i in range(4)]
    assert metric(node, "ostraka_reactor_replicas") == [1, 2, 1, 1, 1, 1, 1, 1]
    with concurrent.futures.ThreadPoolExecutor(len(keys) * 3) as pool:
        running = [pool.submit(count_in_scripts, each, key, count)
                   for each in cluster.nodes for key in keys]
        first = node.listed("shards")[0]["id"]
        node.admin("shard/merge", {"shard": first})
        wait_until(lambda: len(node.listed("shards")) == SHARDS - 1, "the shards are merged")
        node.admin("shard/split", {"shard": first, "at": "1000"})
        wait_until(lambda: len(node.listed("shards")) == SHARDS, "the shard is split")
        for each in running:
            each.result()
    cluster.nodes[1].kill()
    with node.client() as client:
        client.select(SHARDED)
        assert [int(client.insist("GET", key)) for key in keys] == [3 * count] * len(keys)
    cluster.nodes[1].start()


def check_half_close(node: Node) -> None:
    with node.client() as client:
        client.socket.sendall(Redis.encode("INCR", "half") * 2000)
        client.socket.shutdown(socket.SHUT_WR)
        assert [client.read() for _ in range(2000)] == list(range(1, 2001))
        assert client.stream.read() == b""


def check_reader_that_stalls(node: Node) -> None:
    """The main reactor sees the unread replies, and notices when their client has gone."""
    def unread() -> int:
        return max(map(int, re.findall(rb"omem=(\d+)", observer.call("CLIENT", "LIST"))))

    value = random.Random(1).randbytes(3 << 20)
    with node.client() as observer:
        observer.insist("SET", "large", value)
        with node.client() as client:
            client.insist("READONLY", 600_000)  # so that an election refuses none of the reads
            wait_until(lambda: client.pipeline([("STRLEN", "large")]) == [len(value)], "it is here")
            client.socket.sendall(Redis.encode("GET", "large") * 8)
            wait_until(lambda: unread() > len(value), "the replies are pending")
            assert client.read() == value
        wait_until(lambda: observer.call("CLIENT", "LIST").count(b"\n") == 1, "the client is gone")


def check_stop(node: Node) -> None:
    """A client gets the reply to every increment that was executed."""
    answered = 0
    with node.client() as client:
        client.insist("SET", "counter", 0)
        node.process.terminate()
        while True:
            try:
                answered = client.call("INCR", "counter")
            except RedisError as error:
                assert str(error).startswith("TRYAGAIN"), error
                break
            except OSError:
                break  # the machine held this client up until it counted as idle
    assert node.process.wait() == 0, node.last_line()
    node.start()
    with node.client() as client:
        assert int(client.insist("GET", "counter")) == answered


def main() -> None:
    with Cluster(3, flags=("--reactors", str(REACTORS))) as cluster:
        node, tls_port = cluster.nodes[0], free_ports(1)[0]
        own = Authority(pathlib.Path(cluster.folder), "ca").issue("n1")
        node.flags += ["--redis-tls", f"127.0.0.1:{tls_port}", "--tls-cert-file", str(own.cert),
                       "--tls-key-file", str(own.key), "--tls-auth-clients", "no"]
        cluster.start_all()
        cluster.wait_for_leader()
        node.wait_until_serving()
        node.admin("keyspace/create", {"name": "spread", "database": SHARDED, "partition": "slots",
                                       "shards": SHARDS, "split_ops": 0, "split_bytes": 0})
        for each in cluster.nodes:
            with each.client() as client:
                client.select(SHARDED)
                client.insist("DBSIZE")  # every shard has a leader
        check_concurrent_clients(cluster, tls_port)
        check_clients_that_wait(node, 0)
        check_clients_that_wait(node, SHARDED)
        check_shards_that_change(cluster)
        check_grouped_pipelines(node)  # adds shards
        check_half_close(node)
        check_reader_that_stalls(node)
        check_stop(node)
    print("ok")


if __name__ == "__main__":
    main()
