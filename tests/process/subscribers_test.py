"""A subscriber gets every message in order, or is disconnected. It stays connected through a pause
of its node, a clean restart of another node, and a conversion."""

import sys

import backups
from harness import Cluster, wait_until
from program import order

SHARDED = 16
KEYS = 1500


def subscribe(node, command, channel):
    client = node.client()
    assert client.call(command, channel)[-1] == 1
    return client


def read_until_closed(client, count):
    """The next messages; fewer only if the connection was closed."""
    messages = []
    try:
        while len(messages) < count:
            messages.append(client.read()[-1])
    except ConnectionError:
        pass
    except OSError as error:
        assert "closed" in str(error), f"connected, with {len(messages)} of {count} messages"
    return messages


def publish(node, numbers):
    with node.client() as client:
        for number in numbers:
            client.pipeline([("PUBLISH", "news", number), ("SPUBLISH", "news", number)])
    return [b"%d" % number for number in numbers]


def is_connected(node, other):
    return next(each for each in node.status()["nodes"] if each["name"] == other.name)["reachable"]


def check_pause(speaker, listener):
    clients = [subscribe(listener, command, "news") for command in ("SUBSCRIBE", "SSUBSCRIBE")]
    sent = publish(speaker, range(10))
    assert all(read_until_closed(client, 10) == sent for client in clients)
    start = len(speaker.output())
    listener.pause()
    wait_until(lambda: b"lost the connection to " + listener.name.encode() in speaker.output(start),
               "the link is given up")
    sent = publish(speaker, range(10, 200))
    listener.resume()
    wait_until(lambda: is_connected(speaker, listener), "the link is back")
    sent += publish(speaker, range(200, 400))
    for client in clients:
        assert client.read()[-1] == sent[0]
        assert read_until_closed(client, len(sent) - 1) == sent[1:]


def check_stop_and_crash(speaker, listener):
    news = subscribe(listener, "SUBSCRIBE", "news")
    events = subscribe(listener, "PSUBSCRIBE", "__keyspace@0__:*")
    sent = publish(speaker, range(10))
    assert speaker.stop() == 0
    speaker.start()
    sent += publish(speaker, range(10, 20))
    assert read_until_closed(news, 20) == sent
    speaker.kill()
    assert read_until_closed(news, 1) == []
    with listener.client() as client:
        client.insist("SET", "key", 1)
    assert events.read()[-1] == b"set"
    speaker.start()


def expire_during_conversion(node, shards):
    """Returns false if a leader change has disconnected the subscriber."""
    events = subscribe(node, "SUBSCRIBE", f"__keyevent@{SHARDED}__:expired")
    keys = [b"%d:%d" % (shards, number) for number in range(KEYS)]
    with node.client() as client:
        client.select(SHARDED)
        client.insist("EXISTS", *keys)
        replies = client.pipeline([("SET", key, 1, "PX", 200 + 2 * at)
                                   for at, key in enumerate(keys)])
        keys = {key for key, reply in zip(keys, replies) if reply == "OK"}
        order(node, "keyspace", "alter", "jobs", "--shards", shards, "--yes")
    heard = set()
    while not keys <= heard:
        message = read_until_closed(events, 1)
        if not message:
            return False
        assert message[0] not in heard, message
        heard.update(message)
    return True


def check_unknown_outcome(cluster):
    """The followers are paused, so the leader cannot tell whether they will apply the writes."""
    leader = cluster.wait_for_leader()
    followers = [node for node in cluster.nodes if node is not leader]
    news = subscribe(leader, "SUBSCRIBE", "news")
    script = "redis.call('INCR', KEYS[1]) return redis.call('PUBLISH', 'news', 'counted')"
    with leader.client() as client, leader.client() as admin:
        number = client.call("CLIENT", "ID")
        for node in followers:
            node.pause()
        client.socket.sendall(client.encode("EVAL", script, 1, "count"))
        wait_until(lambda: b"cmd=eval" in admin.call("CLIENT", "LIST", "ID", number), "it runs")
        admin.call("CLIENT", "KILL", "ID", number)
    for node in followers:
        node.resume()
    cluster.wait_until_whole()
    if backups.ask(leader, 0, ("GET", "count")) == [b"1"]:
        publish(leader, [0])
        assert read_until_closed(news, 1) == []


def check_replacement(cluster, listener):
    backups.create_keyspace(cluster, "restored", SHARDED + 1, "--shards", 1)
    backups.ask(listener, SHARDED + 1, ("SET", "restored", 1))
    events = subscribe(listener, "PSUBSCRIBE", f"__keyspace@{SHARDED}__:after")
    order(listener, "keyspace", "replace", "jobs", "--with", "restored", "--yes")
    wait_until(lambda: backups.ask(listener, SHARDED, ("EXISTS", "restored")) == [1], "it serves")
    backups.ask(listener, SHARDED, ("SET", "after", 1))
    assert read_until_closed(events, 1) == []


def main():
    with Cluster(3) as cluster:
        cluster.start_all()
        leader = cluster.wait_for_leader()
        backups.wait_for_backups(cluster)
        listener, other = (node for node in cluster.nodes if node is not leader)
        for node in cluster.nodes:
            with node.client() as client:
                client.insist("CONFIG", "SET", "notify-keyspace-events", "KE$x")
        check_pause(leader, listener)
        check_stop_and_crash(other, listener)
        cluster.wait_until_whole()
        order(leader, "keyspace", "create", "jobs", "--db", SHARDED, "--shards", 1)
        assert any(expire_during_conversion(listener, shards) for shards in range(4, 12))
        check_replacement(cluster, listener)
        check_unknown_outcome(cluster)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
