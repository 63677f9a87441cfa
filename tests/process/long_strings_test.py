"""A string above 64 MB, which no command carries whole, goes through GET, a standby, resharding, a
backup and its restore, both exports and an import."""

import base64
import json
import pathlib
import tempfile

from backups import ask, create, restore, running
from harness import Node, RedisError, wait_until
from program import end, order
from standbys import follow

MEGA = 1 << 20
KEY = "long"


class LongString:
    """The string in database 0, and what it must contain."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.expected = bytearray()

    def write(self, offset: int, value: bytes) -> None:
        self.expected.extend(bytes(max(0, offset + len(value) - len(self.expected))))
        self.expected[offset:offset + len(value)] = value
        assert ask(self.node, 0, ("SETRANGE", KEY, offset, value)) == [len(self.expected)]

    def check(self, node: Node, where: str) -> None:
        wait_until(lambda: ask(node, 0, ("STRLEN", KEY)) == [len(self.expected)], where)
        assert ask(node, 0, ("GET", KEY))[0] == self.expected, where
        assert ask(node, 0, ("MEMORY", "USAGE", KEY))[0] < MEGA, f"holes take space {where}"


def check_one_version(string: LongString) -> None:
    with string.node.client() as reader:
        reader.socket.sendall(reader.encode("GET", KEY))
        reader.stream.peek(1)  # the reply has begun
        before = bytes(string.expected)
        string.write(len(before) - 1, b"written during GET")
        assert reader.read() == before
        refusal = reader.pipeline([("GETDEL", KEY)])[0]
        assert isinstance(refusal, RedisError) and "64 MB" in str(refusal), refusal


def check_jsonl(string: LongString, folder: pathlib.Path) -> None:
    order(string.node, "export", folder, "--format", "jsonl", "--db", 0)
    found = bytearray()
    for part in sorted(folder.glob("*.jsonl")):
        with part.open("rb") as lines:
            for line in map(json.loads, lines):
                is_text = "value_encoding" not in line
                found += line["value"].encode() if is_text else base64.b64decode(line["value"])
                assert line["last"] == (len(found) == len(string.expected))
    assert found == string.expected


def main() -> None:
    with running(1) as cluster, running(1) as other, tempfile.TemporaryDirectory() as top:
        node, target, folder = cluster.nodes[0], other.nodes[0], pathlib.Path(top)
        string = LongString(node)
        for mega in range(64):  # not UTF-8, so that JSON does not spell out the zeros
            string.write(mega * MEGA + 4090, b"\xffchunk %d" % mega)
        string.write(82 * MEGA, b"\xff\0")  # after a hole that is a whole part of a restore
        check_one_version(string)

        end(create(folder / "backup", node))
        end(restore(folder / "backup", target))
        string.check(target, "after a restore")
        ask(target, 0, ("FLUSHDB",))
        order(node, "export", folder / "dump.rdb")
        order(target, "import", folder / "dump.rdb")
        string.check(target, "after an export and an import")

        order(node, "keyspace", "alter", 0, "--partition", "slots", "--shards", 2)
        string.check(node, "after resharding")
        for mega in range(64, 82):
            string.write(mega * MEGA, b"\xff")
        check_jsonl(string, folder / "jsonl")

        follow(other, cluster, "--discard")
        string.write(83 * MEGA, b"followed")
        string.check(target, "in the standby")
    print("ok")


if __name__ == "__main__":
    main()
