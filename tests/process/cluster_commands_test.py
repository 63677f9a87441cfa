"""Administrative Redis commands cover the whole cluster, as they cover all of one Redis."""

import sys

import backups
from harness import Cluster, Redis, RedisError, wait_until


def setting(node, name):
    with node.client() as client:
        return client.call("CONFIG", "GET", name)[1].decode()


def await_settings(nodes, wanted):
    wait_until(lambda: all(setting(node, name) == value
                           for node in nodes for name, value in wanted.items()),
               f"all nodes have {wanted}", 30)


def check_config(cluster):
    first, second, absent = cluster.nodes
    absent.kill()
    with first.client() as client:
        client.insist("SET", "key", 0)
        client.insist("CONFIG", "SET", "notify-keyspace-events", "E$$", "timeout", 900,
                      "hash-max-ziplist-value", 7, "maxclients", 77)
        replies = client.pipeline([("MULTI",), ("CONFIG", "SET", "hash-max-listpack-value", 9),
                                   ("INCR", "key"), ("EXEC",)])
        assert replies[-1] == ["OK", 1], replies
    wanted = {"notify-keyspace-events": "$E", "timeout": "900", "hash-max-ziplist-value": "9",
              "maxclients": "77"}
    await_settings([first, second], wanted)
    first.kill()
    second.kill()
    cluster.start_all()
    await_settings(cluster.nodes, wanted)
    with absent.client() as subscriber, first.client() as client:
        subscriber.call("SUBSCRIBE", "__keyevent@0__:set")
        client.insist("SET", "after", 1)
        while subscriber.read()[-1] != b"after":
            pass
        client.insist("CONFIG", "SET", "notify-keyspace-events", "")
    await_settings(cluster.nodes, {"notify-keyspace-events": ""})


def check_concurrent_config(node):
    clients = [node.client() for _ in range(60)]
    for number, client in enumerate(clients):
        client.socket.sendall(Redis.encode("CONFIG", "SET", "timeout", 1000 + number))
    for client in clients:
        with client:
            assert client.read() == "OK"


def is_closed(client):
    try:
        client.call("PING")
    except OSError:
        return True
    return False


def check_kill(cluster):
    with cluster.nodes[0].client() as admin:
        admin.insist("ACL", "SETUSER", "app", "on", ">secret", "+@all", "~*")
        victims = [node.client() for node in cluster.nodes]
        spared = [node.client() for node in cluster.nodes]
        for client in victims:
            wait_until(lambda c=client: c.pipeline([("AUTH", "app", "secret")]) == ["OK"],
                       "the node knows the user")
        assert not any(map(is_closed, spared))
        assert admin.call("CLIENT", "KILL", "USER", "app") == 3
        assert all(map(is_closed, victims)) and not any(map(is_closed, spared))
        address = "%s:%d" % spared[1].socket.getsockname()
        replies = admin.pipeline([("MULTI",), ("CLIENT", "KILL", address), ("EXEC",)])
        assert replies[-1] == ["OK"], replies
        assert list(map(is_closed, spared)) == [False, True, False]


def check_held_write(admin, node, end_pause):
    with node.client() as writer, node.client() as reader:
        before = int(admin.insist("GET", "count") or 0)
        writer.socket.sendall(Redis.encode("INCR", "count"))
        wait_until(lambda: b"blocked_clients:1" in reader.call("INFO", "clients"),
                   f"{node.name} holds the write", 30)
        assert int(reader.insist("GET", "count") or 0) == before
        end_pause()
        reply = writer.read()
        assert reply == before + 1 or isinstance(reply, RedisError), reply


def check_pause(cluster):
    first, second, third = cluster.nodes
    with first.client() as admin, second.client() as other:
        assert admin.call("CLIENT", "PAUSE", 600_000, "WRITE") == "OK"
        check_held_write(admin, third, lambda: other.call("CLIENT", "UNPAUSE"))
        third.kill()
        for command in ("KILL", "TYPE", "pubsub"), ("PAUSE", 600_000, "WRITE"):
            error = admin.pipeline([("CLIENT", *command)])[0]
            assert isinstance(error, RedisError) and "no answer from n3" in str(error), error
        third.start()
        wait_until(lambda: admin.pipeline([("CLIENT", "KILL", "TYPE", "pubsub")]) == [0],
                   "the node is connected again")
        check_held_write(admin, third, lambda: admin.call("CLIENT", "UNPAUSE"))


def check_select_of_new_keyspace(cluster):
    """The late node reads SELECT together with the log entries that create the keyspace."""
    leader = cluster.wait_for_leader()
    late = next(node for node in cluster.nodes if node is not leader)

    def create(database):
        wanted = {"name": f"new{database}", "database": database, "shards": 1, "replicas": 1}
        return (leader.post("/admin/keyspace/create", wanted)[0] == 200 or
                any(each["name"] == wanted["name"] for each in leader.listed("keyspaces")))
    for database in (20, 21, 22):
        with late.client() as client:
            wait_until(lambda: "out of range" in str(client.pipeline([("SELECT", 99)])[0]),
                       "the node knows the databases")
            client.select(0)
            late.pause()
            try:
                wait_until(lambda n=database: create(n), "the keyspace is created")
                client.socket.sendall(client.encode("SELECT", database))
            finally:
                late.resume()
            reply = client.read()
            assert reply == "OK" or str(reply).startswith("TRYAGAIN"), reply


def check_no_write_after_pause(cluster):
    """The script computes for a while before it writes."""
    script = "for i = 1, 1e7 do end return redis.call('INCR', KEYS[1])"
    with cluster.nodes[0].client() as admin:
        for node in cluster.nodes[:2]:
            with node.client() as writer, node.client() as watcher:
                number = writer.call("CLIENT", "ID")
                writer.socket.sendall(Redis.encode("EVAL", script, 1, "paused"))
                wait_until(lambda: b"cmd=eval" in watcher.call("CLIENT", "LIST", "ID", number),
                           "the script runs")
                confirmation = admin.pipeline([("CLIENT", "PAUSE", 600_000, "WRITE")])
                count = admin.insist("GET", "paused")
                writer.read()
                assert confirmation != ["OK"] or admin.insist("GET", "paused") == count
                admin.insist("CLIENT", "UNPAUSE")


def main():
    with Cluster(3) as cluster:
        cluster.start_all()
        cluster.wait_for_leader()
        backups.wait_for_backups(cluster)
        check_select_of_new_keyspace(cluster)
        check_kill(cluster)
        check_no_write_after_pause(cluster)
        check_pause(cluster)
        check_concurrent_config(cluster.nodes[0])
        check_config(cluster)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
