"""Shards are merged manually on three nodes while clients write to all of them. Every acknowledged
write survives, also a kill of all nodes. Prints the longest client latency."""

import subprocess
import sys
import threading
import time

from harness import HANG_SECONDS, Cluster, RedisError, binary, wait_until

DATABASE = "17"


class Writer:
    """Writes keys in every shard over one connection, and increments one counter per shard."""

    def __init__(self, node, number):
        self.node, self.number = node, number
        self.written, self.counted, self.perhaps = {}, {}, {}
        self.longest = 0.0
        self.refused = []
        self.fault = "it has not ended"
        self.ending = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        try:
            self.write()
            self.fault = None
        except (AssertionError, OSError) as error:
            self.fault = repr(error)

    def write(self):
        count = 0
        with self.node.client() as client:
            client.select(DATABASE)
            while not self.ending.is_set():
                count += 1
                letter = "bhpx"[count % 4]
                key, counter = f"{letter}:{self.number}:{count}", f"{letter}:{self.number}:all"
                begin = time.monotonic()
                try:
                    client.call("SET", key, count)
                    self.written[key] = str(count)
                    answer = client.call("INCR", counter)
                    self.counted[counter] = self.counted.get(counter, 0) + 1
                    unknown = self.perhaps.get(counter, 0)
                    assert self.counted[counter] <= answer <= self.counted[counter] + unknown, (
                        counter, answer, self.counted[counter], unknown)
                except RedisError as error:
                    self.refused.append(str(error))
                    self.perhaps[counter] = self.perhaps.get(counter, 0) + 1
                self.longest = max(self.longest, time.monotonic() - begin)

    def end(self):
        self.ending.set()
        self.thread.join(60)
        assert self.fault is None, self.fault


def shards(node):
    return node.listed("shards")


def merge(node, shard):
    done = subprocess.run([binary(), "shard", "merge", str(shard), "--endpoint",
                           f"127.0.0.1:{node.http}"], capture_output=True, text=True,
                          timeout=HANG_SECONDS, check=False)
    print(f"  $ ostraka shard merge {shard}\n    {(done.stdout + done.stderr).strip()}", flush=True)
    return done.returncode


def check(node, writers):
    with node.client() as client:
        client.select(DATABASE)
        for writer in writers:
            keys = list(writer.written)
            for start in range(0, len(keys), 500):
                part = keys[start:start + 500]
                answers = client.pipeline([("GET", key) for key in part])
                lost = [key for key, value in zip(part, answers)
                        if value != writer.written[key].encode()]
                assert not lost, f"{len(lost)} acknowledged writes are lost: {lost[:5]}"
            for counter, least in writer.counted.items():
                value = int(client.call("GET", counter))
                assert least <= value <= least + writer.perhaps.get(counter, 0), counter


def main():
    with Cluster(3) as cluster:
        cluster.start_all()
        first = cluster.wait_for_leader()
        status, body = first.post("/admin/keyspace/create", {
            "name": "orders", "database": 17, "partition": "range", "split_at": ["g", "n", "t"],
            "split_ops": 0, "split_bytes": 0})
        assert status == 200, body
        writers = [Writer(node, number) for number, node in enumerate(cluster.nodes * 2)]
        wait_until(lambda: all(len(writer.written) > 100 for writer in writers), "writes")
        while len(shards(first)) > 1:
            rows = shards(first)
            for writer in writers:
                writer.longest = 0.0
            begin = time.monotonic()
            assert merge(first, rows[0]["id"]) == 0
            wait_until(lambda: len(shards(first)) < len(rows), "one shard less")
            took = time.monotonic() - begin
            time.sleep(0.5)
            gap = max(writer.longest for writer in writers)
            print(f"  {len(rows)} shards became {len(rows) - 1} after {took:.2f} s; the longest "
                  f"that a client waited for two writes: {gap * 1000:.0f} ms", flush=True)
        assert merge(first, rows[0]["id"]) == 1  # it has no right neighbour
        for writer in writers:
            writer.end()
        refused = [error for writer in writers for error in writer.refused]
        assert not refused, refused[:3]
        for node in cluster.nodes:
            check(node, writers)
        for node in cluster.nodes:
            node.kill()
        cluster.start_all()
        cluster.wait_for_leader()
        with first.client() as client:
            client.select(DATABASE)
            wait_until(lambda: is_served(client), "the shard has a leader")
        check(first, writers)
    return 0


def is_served(client):
    try:
        client.call("SET", "a", "1")
        return True
    except RedisError:
        return False


if __name__ == "__main__":
    sys.exit(main())
