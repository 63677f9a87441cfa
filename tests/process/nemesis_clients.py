"""The clients of a nemesis run, and the histories that they record."""

import collections
import contextlib
import itertools
import json
import pathlib
import shutil
import time

from harness import RedisError
from keyspace_kinds import RANGES, SLOTS, TIMEOUT, Ledger, attempt, connect
from nemesis_cluster import LEAVING, MEMBER, REMOVED, Violation
from workload import History

PAUSE = 0.04  # seconds between a client's commands, to leave CPU for the servers
EXPORT_PAUSE = 2
BALLAST_BYTES = 32 << 10
# The offsets of a bitmap that is stored in chunks. The step is coprime to their number.
FIRST_BIT, BITS, BIT_STEP = 300_000, 400_000, 7919
# To a node that has just started, this looks like a keyspace that is newer than its checkpoint.
UNKNOWN_DATABASE = 999


class Clients:
    def __init__(self, cluster):
        self.cluster = cluster
        self.ledgers = {keyspace: Ledger(keyspace) for keyspace in cluster.keyspaces}
        self.registers = History("register")
        self.transactions = History("transactions")
        self.numbers = itertools.count(1)
        self.bits = []  # (keyspace, key, offset, outcome) of each SETBIT
        self.errors = collections.Counter()
        self.forbidden = {}  # keys that must not be in database 0 -> the replies that say so

    def run(self, rng, ending):
        """One client. Like a real one, it does not know that a node was removed."""
        while not ending.is_set():
            node = rng.choice(self.cluster.in_state(MEMBER, LEAVING, REMOVED))
            keyspace = rng.choice(self.cluster.keyspaces)
            try:
                with connect(node, keyspace.database) as client:
                    self.session(rng, client, node, keyspace, ending)
            except (OSError, RedisError):
                pass
            ending.wait(PAUSE)

    def session(self, rng, client, node, keyspace, ending):
        process = next(self.numbers)
        ledger = self.ledgers[keyspace]
        steps = [lambda: ledger.write(client, node), lambda: ledger.increment(client)]
        if keyspace.linearizable:
            steps += [lambda: self.register(rng, client, keyspace, process)] * 2
            steps.append(lambda: self.pipelines(rng, client))
        if keyspace in (RANGES, SLOTS):
            steps += [lambda: self.transaction(rng, client, keyspace, process),
                      lambda: self.set_bit(rng, client, keyspace),
                      lambda: self.ballast(rng, client)]
        for _ in range(10):
            outcome, reply = rng.choice(steps)()
            if outcome != "ok":
                self.errors[str(reply).split()[0] if isinstance(reply, RedisError) else "I/O"] += 1
            if outcome != "ok" or ending.wait(PAUSE):
                return

    def key(self, rng, keyspace, kind):
        """Keys rotate, because the checker's work grows with the unknown writes to one key."""
        age = int(time.monotonic() - self.cluster.began) // 10
        return f"{rng.choice('chow')}:{kind}:{keyspace.database}:{age}"

    def register(self, rng, client, keyspace, process):
        key = self.key(rng, keyspace, "register")
        if rng.random() < 0.5:
            return self.read_register(client, key, process)
        value = f"v{next(self.numbers)}"
        self.registers.add(process, "invoke", "write", key, value)
        outcome, reply = attempt(client, ("SET", key, value))
        self.registers.add(process, outcome, "write", key, value)
        return outcome, reply

    def read_register(self, client, key, process):
        self.registers.add(process, "invoke", "read", key, None)
        outcome, reply = attempt(client, ("GET", key))
        value = reply.decode() if isinstance(reply, bytes) else None
        self.registers.add(process, "ok" if outcome == "ok" else "fail", "read", key, value)
        return outcome, reply

    def pipelines(self, rng, client):
        """Only SETs and then only GETs, which a node with several reactors groups by shard."""
        number, stored = next(self.numbers), {}
        for first in (0, 6):  # a connection's first pipeline is never grouped
            writes = [(f"{rng.choice('chow')}:piped:{number}", b"%d" % value)
                      for value in range(first, first + 6)]
            stored.update(writes)
            for commands, expected in (
                    ([("SET", *write) for write in writes], ["OK"] * len(writes)),
                    ([("GET", key) for key, _ in writes], [stored[key] for key, _ in writes])):
                replies = client.pipeline(commands)
                if errors := [reply for reply in replies if isinstance(reply, RedisError)]:
                    return "info", errors[0]
                if replies != expected:
                    raise Violation(f"{commands} gave {replies} instead of {expected}")
        return "ok", None

    def transaction(self, rng, client, keyspace, process):
        keys = sorted({self.key(rng, keyspace, "list") for _ in range(2)})
        steps = [["append", key, next(self.numbers)] for key in keys]
        return self.execute(client, [["r", self.key(rng, keyspace, "list"), None], *steps], process)

    def execute(self, client, steps, process):
        commands = [("RPUSH", key, element) if kind == "append" else ("LRANGE", key, 0, -1)
                    for kind, key, element in steps]
        self.transactions.add(process, "invoke", "txn", None, steps)
        outcome, replies = attempt(client, ("MULTI",), *commands, ("EXEC",))
        if outcome == "ok":
            if replies is None or any(isinstance(reply, RedisError) for reply in replies):
                raise Violation(f"a transaction was done in part: {commands}: {replies}")
            steps = [step if step[0] == "append" else ["r", step[1], list(map(int, reply)) or None]
                     for step, reply in zip(steps, replies)]
        self.transactions.add(process, outcome, "txn", None, steps)
        return outcome, replies

    def set_bit(self, rng, client, keyspace):
        key = f"{rng.choice('cw')}:bitmap:{keyspace.database}"
        offset = FIRST_BIT + next(self.numbers) * BIT_STEP % BITS
        outcome, reply = attempt(client, ("SETBIT", key, offset, 1))
        self.bits.append((keyspace, key, offset, outcome))
        if outcome == "ok" and reply != 0:
            raise Violation(f"bit {offset} of {key} was set before its only SETBIT")
        return outcome, reply

    def check_bits(self, client, keyspace):
        known = [each[1:] for each in self.bits if each[0] == keyspace and each[3] != "info"]
        bitmaps = {key: client.call("GET", key) or b"" for key in {each[0] for each in known}}
        for key, offset, outcome in known:
            byte = bitmaps[key][offset // 8:offset // 8 + 1] or b"\0"
            if bool(byte[0] & 0x80 >> offset % 8) != (outcome == "ok"):
                raise Violation(f"bit {offset} of {key} contradicts the outcome '{outcome}'")

    @staticmethod
    def ballast(rng, client):
        """Gives checkpoints and snapshots something to write when a disk is full."""
        return attempt(client, ("SET", f"{rng.choice('chow')}:ballast:{rng.randrange(8)}",
                                rng.randbytes(BALLAST_BYTES)))

    def export(self, rng, ending):
        """Exports keyspaces with parallel scans. Returns whether an export was complete."""
        complete = 0
        while not ending.wait(EXPORT_PAUSE):
            ledger = self.ledgers[rng.choice(self.cluster.keyspaces)]
            with ledger.lock:
                acknowledged, refused = set(ledger.acknowledged), set(ledger.refused)
            folder = pathlib.Path(self.cluster.folder, "export")
            nodes = ",".join(f"{node.host}:{node.redis}" for node in self.cluster.in_state(MEMBER))
            code, _ = self.cluster.tool("export", folder, "--format", "jsonl", "--lease", "1m",
                                        "--db", ledger.keyspace.database, "--wait-timeout", 5,
                                        "--endpoint", nodes)
            if folder.exists() != (code == 0):
                raise Violation(f"{folder} does not agree with the export's exit code {code}")
            if code == 0:
                keys = collections.Counter(
                    line["key"] for part in folder.glob("*.jsonl")
                    for line in map(json.loads, part.read_bytes().splitlines())
                    if line.get("last", True))
                if wrong := (acknowledged - set(keys) or refused & set(keys) or
                             [key for key, count in keys.items() if count > 1]):
                    raise Violation(f"{folder} lacks, invents or repeats {sorted(wrong)[:5]}")
                shutil.rmtree(folder)
                complete += 1
        return complete > 0

    def greet(self, node, rng):
        """As soon as a restarted node listens, pipelines a SELECT and a write. A SELECT that fails
        with TRYAGAIN must not let the write go to database 0."""
        key = f"stray:{next(self.numbers)}"
        writes = ("SELECT", UNKNOWN_DATABASE), ("SET", key, "x")
        commands = (("MULTI",), *writes, ("EXEC",)) if rng.random() < 0.5 else writes
        end = time.monotonic() + TIMEOUT
        while node.is_running() and time.monotonic() < end:
            time.sleep(0.002)
            with contextlib.suppress(OSError), node.client(TIMEOUT) as client:
                replies = repr(client.pipeline(commands))
                if "TRYAGAIN" in replies:
                    self.forbidden[key] = replies
                return

    def read_histories(self, client, keyspace):
        """Final reads, which make a lost last write visible to the checker."""
        def own(keys):
            return sorted({key for key in keys if key.split(":")[2] == str(keyspace.database)})
        process = next(self.numbers)
        registers = own(event["key"] for event in self.registers.events)
        lists = own(step[1] for event in self.transactions.events for step in event["value"])
        for key in registers + lists:
            outcome, reply = (self.read_register(client, key, process) if key in registers else
                              self.execute(client, [["r", key, None]], process))
            if outcome != "ok":
                raise RedisError(f"reading {key}: {reply}")
        self.check_bits(client, keyspace)

    def judge(self):
        self.registers.judge(self.cluster)
        path = f"{self.cluster.folder}/history-transactions.jsonl"
        with open(path, "w", encoding="utf-8") as out:
            for event in self.transactions.events:
                print(json.dumps({k: v for k, v in event.items() if k != "key"}), file=out)
        code, verdict = self.cluster.tool("check", "--level", "strict-serializable", path)
        if code != 0:
            raise Violation(f"{path}: {verdict}")
