"""A key expires on time by the server's own clock, even on an idle node and after the wall clock is
set back or forward."""

import sys

from clock_shift import ClockShift
from harness import Cluster, wait_until

KEYS = 40


def watch(client, number):
    """Polls a short-lived key until it is gone. Reads the server's clock first: a key that has
    expired by then must not be returned."""
    key = f"lock{number}"
    client.call("SET", key, "held", "PX", 15 + number % 10)
    deadline = client.call("PEXPIRETIME", key)
    looks = 0
    while deadline != -2:
        (seconds, micros), value, left, there = client.pipeline(
            [("TIME",), ("GET", key), ("PTTL", key), ("EXISTS", key)])
        looks += 1
        over = int(seconds) * 1000 + int(micros) // 1000 >= deadline
        if over:
            assert (value, left, there) == (None, -2, 0), (key, deadline, value, left, there)
        if value is None:
            assert (left, there) == (-2, 0), f"{key} came back"
            break
    assert client.call("SET", key, "mine", "NX", "PX", 1000) == "OK"
    return looks


def watch_field(client, number):
    """The same for a hash field, as seen by a read, a transaction and a script."""
    key = f"hash{number}"
    client.call("HSET", key, "stays", 1)
    client.call("HSETEX", key, "PX", 15 + number % 10, "FIELDS", 1, "goes", 1)
    (deadline,) = client.call("HPEXPIRETIME", key, "FIELDS", 1, "goes")
    look, gone = [([("HLEN", key)], 1), ([("HGET", key, "goes")], None),
                  ([("MULTI",), ("HLEN", key), ("EXEC",)], [1]),
                  ([("EVAL", "return redis.call('HLEN', KEYS[1])", 1, key)], 1)][number % 4]
    while True:
        (seconds, micros), *_, seen = client.pipeline([("TIME",), *look])
        if seen == gone:
            return
        assert int(seconds) * 1000 + int(micros) // 1000 < deadline, (look, deadline, seen)


def short_locks():
    with Cluster(3) as cluster:
        cluster.start_all()
        with cluster.wait_for_leader().client() as client:
            looks = sum(watch(client, number) for number in range(KEYS))
            wait_until(lambda: client.pipeline([("HLEN", "none")]) == [0], "it has hashes")
            for number in range(KEYS):
                watch_field(client, number)
        print(f"  {KEYS} keys were gone when their time was over, in {looks} looks", flush=True)


def clock_put_back():
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        clock = ClockShift(node)
        clock.set_wall(3600)
        node.start()
        node.wait_until_serving()
        with node.client() as client:
            client.call("SET", "from", "the future")
            clock.set_wall(0)
            client.call("SET", "short", "v", "PX", 500)
            wait_until(lambda: client.call("GET", "short") is None,
                       "a key with PX 500 is gone although the clock was put back by an hour")
            assert client.call("GET", "from") == b"the future"
        wait_until(lambda: b"behind log time" in node.output(), "the node says so")
        code, metrics = node.get("/metrics")
        ahead = next(line for line in metrics.splitlines()
                     if line.startswith("ostraka_log_time_ahead_seconds "))
        assert code == 200 and float(ahead.split()[1]) > 3500, ahead
        print("  the clock was put back by an hour: keys go on to expire", flush=True)


def clock_put_forward():
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        clock = ClockShift(node)
        clock.set_wall(0)
        node.start()
        node.wait_until_serving()
        with node.client() as client:
            client.call("SET", "passed", "v", "EX", 1800)
            client.call("SET", "later", "v", "EX", 7200)
            clock.set_wall(3600)
            wait_until(lambda: client.call("GET", "passed") is None, "log time follows the clock")
            assert 0 < client.call("TTL", "later") <= 3600


def main():
    short_locks()
    clock_put_back()
    clock_put_forward()
    return 0


if __name__ == "__main__":
    sys.exit(main())
