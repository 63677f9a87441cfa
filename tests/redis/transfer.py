"""All data of a Redis is imported, from its dump and by following the running server under writes
and leader kills. The cluster's export then restores the data to Redis."""

import contextlib
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import threading

import differential
import dumps
from harness import HANG_SECONDS, Cluster, binary, die_with_parent, skip, wait_until
from resp_client import Connection

FAR = 4102444800000  # 2100


def run(*words, code=0, env=None):
    done = subprocess.run([binary(), *words], capture_output=True, text=True, timeout=120,
                          env={**os.environ, **(env or {})})
    assert done.returncode == code, f"{words}: {done.returncode}: {done.stdout}{done.stderr}"
    return done.stdout + done.stderr


@contextlib.contextmanager
def begin(*words, **options):
    """A command that ends with the test at the latest."""
    process = subprocess.Popen([binary(), *words], preexec_fn=die_with_parent, **options)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def fill(redis):
    for words in dumps.commands():
        redis.ask(*words)
    for words in dumps.stream_commands():
        redis.ask(*words)
    redis.ask("SET", "later", "x", "PXAT", FAR)
    redis.ask("SET", "gone", "x", "PX", 1)
    item = b"x" * 600
    for i in range(0, 4000, 500):  # more than a mebibyte each
        names = [b"%d:%s" % (j, item) for j in range(i, i + 500)]
        redis.ask("RPUSH", "big:list", *names)
        redis.ask("SADD", "big:set", *names)
        redis.ask("HSET", "big:hash", *(w for n in names for w in (n, b"v")))
        redis.ask("ZADD", "big:zset", *(w for j, n in enumerate(names) for w in (i + j / 7, n)))
        redis.ask("XADD", "big:stream", f"{i + 1}-1", *(w for n in names for w in (n, b"v")))
    redis.ask("SET", "big:string", b"y" * 3000000)
    redis.ask("FUNCTION", "LOAD", "REPLACE", "#!lua name=lib\n"
              "redis.register_function('answer', function() return 42 end)")
    redis.ask("SELECT", 5)
    redis.ask("SET", "other", "database")
    redis.ask("SELECT", 0)


def content(connection):
    """All contents of database 0, and a summary of the other databases."""
    keys = sorted(key.content for key in connection.ask("KEYS", "*").content)
    found = {key: dumps.content(connection, key) for key in keys}
    connection.ask("SELECT", 5)
    found["other"] = [connection.ask("GET", "other").raw,
                      connection.ask("HGETALL", "elsewhere").raw]
    connection.ask("SELECT", 0)
    found["later"] = connection.ask("PEXPIRETIME", "later").content
    found["function"] = connection.ask("FCALL", "answer", 0).raw
    return found


def assert_same(ours, redis):
    one, other = content(ours), content(redis)
    different = [key for key in one.keys() | other.keys() if one.get(key) != other.get(key)]
    assert not different, f"{len(different)} differ, such as {different[:5]}"
    assert len(one) > 40, len(one)


def restart_leader(cluster):
    node = cluster.wait_for_leader()
    node.kill()
    node.start()


def answer_of(endpoint, *words):
    connection = Connection(endpoint)
    answer = connection.ask(*words)
    connection.close()
    return answer.content


def load(cluster, redis_server, redis, folder):
    """Imports from the file, then from the running server while the leader is killed."""
    cluster.wait_for_leader()
    endpoint = f"127.0.0.1:{cluster.nodes[0].redis}"
    file = f"{folder}/dump.rdb"
    assert redis.ask("SAVE").raw == b"+OK\r\n"
    damaged = f"{folder}/damaged.rdb"
    pathlib.Path(damaged).write_bytes(pathlib.Path(file).read_bytes()[:-300])
    text = run("import", damaged, "--endpoint", endpoint, code=2)
    assert "nothing was written" in text and "at byte" in text, text
    run("import", f"{folder}/none", "--endpoint", endpoint, code=2)
    ours = Connection(endpoint)
    assert ours.ask("DBSIZE").content == 0
    print(" ", run("import", file, "--endpoint", endpoint).strip(), flush=True)
    assert_same(ours, redis)
    text = run("import", file, "--endpoint", endpoint, code=1)
    assert "already has keys" in text, text
    ours.ask("FLUSHALL")
    ours.close()
    redis.ask("CONFIG", "SET", "requirepass", "p@ss")
    with begin("import", f"redis://{redis_server.endpoint}", "--endpoint", endpoint, "--replace",
               env={**os.environ, "OSTRAKA_SOURCE_PASSWORD": "p@ss"}) as importing:
        wait_until(lambda: answer_of(endpoint, "DBSIZE") > 0, "the first keys come")
        restart_leader(cluster)
        assert importing.wait(HANG_SECONDS) == 0
    run("import", f"redis://:wrong@{redis_server.endpoint}", "--endpoint", endpoint, code=1)
    cluster.wait_until_whole()
    ours = Connection(endpoint)
    assert_same(ours, redis)
    ours.close()
    return endpoint


def ends_within(process, seconds):
    try:
        process.wait(seconds)
        return True
    except subprocess.TimeoutExpired:
        return False


class Writer(threading.Thread):
    """Commands that reveal a duplicated or lost write."""

    def __init__(self, endpoint):
        super().__init__(daemon=True)
        self.redis = Connection(endpoint)
        self.redis.ask("AUTH", "p@ss")
        self.ends = threading.Event()
        self.count = 0

    def run(self):
        while not self.ends.is_set():
            self.count += 1
            self.redis.ask("INCR", "counter")
            self.redis.ask("RPUSH", "log", self.count)
            self.redis.ask("MULTI")
            self.redis.ask("INCRBYFLOAT", "sum", "0.5")
            self.redis.ask("SELECT", 5)
            self.redis.ask("HINCRBY", "elsewhere", "n", 1)
            self.redis.ask("SELECT", 0)
            self.redis.ask("EXEC")
            self.redis.ask("EVAL", "return redis.call('SADD', KEYS[1], ARGV[1])", 1, "members",
                           self.count)


def follow(cluster, redis_server, redis, endpoint):
    """Follows a Redis under writes while the leader is killed."""
    ours = Connection(endpoint)
    ours.ask("FLUSHALL")
    ours.close()
    writer = Writer(redis_server.endpoint)
    writer.start()
    with begin("import", f"redis://:p@ss@{redis_server.endpoint}", "--endpoint", endpoint,
               "--follow", stdout=subprocess.PIPE, text=True) as importing:
        lines = [importing.stdout.readline(), importing.stdout.readline()]
        assert "in step" in lines[1], lines
        for _ in range(2):
            before = writer.count
            restart_leader(cluster)
            wait_until(lambda seen=before: writer.count > seen + 200, "the writer goes on")
        writer.ends.set()
        writer.join()
        wait_until(lambda: answer_of(endpoint, "GET", "counter") == b"%d" % writer.count,
                   "all is applied")
        # Stops the import while the cluster is unavailable. It must still apply what it has
        # received.
        for node in cluster.nodes[1:]:
            node.kill()
        redis.ask("SET", "last", "one")
        importing.send_signal(signal.SIGINT)
        assert not ends_within(importing, 8), "a command is answered, or given up, within five"
        for node in cluster.nodes[1:]:
            node.start()
        rest, _ = importing.communicate(timeout=HANG_SECONDS)
        assert importing.returncode == 0, rest
    print(" ", rest.strip(), flush=True)
    cluster.wait_until_whole()
    ours = Connection(endpoint)
    assert ours.ask("GET", "counter").content == b"%d" % writer.count
    assert ours.ask("EXISTS", "ostraka:import").content == 0
    assert_same(ours, redis)
    ours.close()


def bring_back(endpoint, redis, folder):
    """Both Redis and a cluster can load the exported file."""
    ours = Connection(endpoint)
    before = content(ours)
    file = f"{folder}/exported.rdb"
    print(" ", run("export", file, "--endpoint", endpoint).strip(), flush=True)
    assert "already exists" in run("export", file, "--endpoint", endpoint, code=2)
    assert os.stat(file).st_mode & 0o077 == 0
    redis.ask("FLUSHALL")
    redis.ask("FUNCTION", "FLUSH")
    os.replace(file, f"{folder}/dump.rdb")
    reply = redis.ask("DEBUG", "RELOAD", "NOSAVE")
    assert reply.raw == b"+OK\r\n", reply.raw
    assert_same(ours, redis)
    assert content(ours) == before
    ours.close()


def main():
    with tempfile.TemporaryDirectory() as folder:
        redis_server = differential.start_redis("--dir", folder, "--enable-debug-command", "yes",
                                                "--repl-diskless-sync-delay", "0")
        if redis_server is None:
            skip("redis-server is not installed")
        try:
            redis = Connection(redis_server.endpoint)
            fill(redis)
            with Cluster(3) as cluster:
                cluster.start_all()
                endpoint = load(cluster, redis_server, redis, folder)
                follow(cluster, redis_server, redis, endpoint)
                bring_back(endpoint, redis, folder)
        finally:
            redis_server.stop()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
