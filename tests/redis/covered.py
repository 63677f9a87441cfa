"""Tracks which commands a differential test must compare, and which it has compared.

A command counts only when Redis executed it and found something, because a server that does nothing
could also return an error, nil, 0 or an empty reply.
"""

import collections

import command_docs
from resp_client import Reply

# Their commands are not about data, unless they read or write.
WITHOUT_DATA = ("connection", "server", "cluster", "pubsub")
# differential.py covers all other groups, including new groups.
TESTS_OF_GROUPS = {"stream": "streams", "scripting": "scripts"}
EXCUSED = {
    "lolwut": "reads nothing",
    "wait": "always 0 without replicas",
    "script|kill": "needs a script that runs: tests/process/scripts_test.py",
    "function|kill": "the same",
    "ostraka.backup": "Redis has none: tests/process/backup_test.py",
    "ostraka.scan": "Redis has none: tests/process/parallel_scan_test.py",
    "ostraka.range": "Redis has none: tests/process/ranges_test.py",
    "ostraka.delrange": "the same",
    "ostraka.consistency": "Redis has none: tests/process/leaderless_test.py",
    "ostraka.get": "the same",
    "ostraka.put": "the same",
    "ostraka.once": "Redis has none: tests/process/regions_test.py",
    "ostraka.conflicts": "Redis has none: tests/process/sites_test.py",
    "ostraka.resolve": "the same",
    "ostraka.campaign": "Redis has none: tests/process/etcd_redis_test.py",
    "ostraka.leader": "the same",
    "ostraka.lease": "the same",
    "ostraka.lock": "the same",
    "ostraka.unlock": "the same",
    "ostraka.begin": "Redis has none: tests/process/txn_command_test.py",
    "ostraka.commit": "the same",
    "ostraka.rollback": "the same",
    "ostraka.step": "Redis has none: tests/process/txn_handles_test.py",
}
ROWS = command_docs.rows()
CONTAINERS = {row["name"].split("|")[0].encode() for row in ROWS if "|" in row["name"]}


def command_name(words: list[bytes]) -> bytes:
    name = words[0].lower()
    return name + b"|" + words[1].lower() if name in CONTAINERS and len(words) > 1 else name


def commands_of(test: str, version: tuple[int, ...]) -> list[bytes]:
    found = []
    for row in ROWS:
        name = row["name"]
        has_data = row["group"] not in WITHOUT_DATA or {"readonly", "write"} & set(
            row["flags"].split())
        if (not has_data or name in EXCUSED or name.endswith("|help") or
                name.encode() in CONTAINERS or row["summary"].startswith("Refused")):
            continue
        since = tuple(map(int, row["since"].split(".")[:2]))
        its_test = ("newer" if since > (8, 0) else "later" if since > (7, 0) else
                    TESTS_OF_GROUPS.get(row["group"], "keys"))
        if test == its_test and since <= version:
            found.append(name.encode())
    return found


def has_found(reply: Reply) -> bool:
    if isinstance(reply.content, list):
        return any(has_found(item) for item in reply.content)
    if reply.kind == ":":
        return bool(reply.content > 0)
    return reply.kind not in "-_" and reply.content not in (None, b"", b"0", b"none", b"QUEUED")


class Covered:
    def __init__(self, version: tuple[int, ...] = (7, 0)) -> None:
        self.version = version  # of the reference Redis
        self.times: collections.Counter[bytes] = collections.Counter()

    def note(self, words: list[bytes], redis: Reply) -> None:
        self.times[command_name(words)] += has_found(redis)

    def missing(self, test: str, times: int = 1) -> list[str]:
        return [name.decode() for name in commands_of(test, self.version)
                if self.times[name] < times]

    def report(self, test: str, times: int = 1) -> bool:
        """Whether nothing is missing."""
        missing, wanted = self.missing(test, times), len(commands_of(test, self.version))
        print("compared on data: %d of %d commands%s" % (
            wanted - len(missing), wanted, "; not: " + " ".join(missing) if missing else ""))
        return not missing
