"""No command ends or stops a node. Each command of the command table gets its most expensive
arguments (expensive_commands.txt) on a small database: alone, repeated in a transaction, and
repeated in a script. Arguments select the commands to run."""

import contextlib
import multiprocessing
import pathlib
import re
import select
import sys
import time

from backups import ask, wait_for_backups
from harness import Cluster, Redis, RedisError, wait_until
from memory_limits_test import CAPPED, MEGA, peak_mega

HERE = pathlib.Path(__file__).parent
TABLE = HERE / "../../src/gateway/resp/commands.def"
TEMPLATES = 1  # the database from which each case gets its keys
AMPLIFIED, PLAIN = 1500, 10  # repetitions
RESIDENT_MEGA_MAX = 2048  # what the node counts as available
GROWTH_MEGA_MAX = 1000  # for one case; much less than the data that the repetitions ask for
# Twice the election timeout, because machines differ by that factor.
TURN_SECONDS_MAX = 1
# A transaction with a script runs on the leader, by one path for all commands.
SCRIPTED = (b"GET", b"GETEX", b"COPY", b"COMMAND", b"EVALSHA")
WORDS_MAX, BYTES_MAX = 30_000, 20 << 20  # of all repetitions
MISTAKE = re.compile("syntax error|wrong number of arg|unknown (sub)?command|WRONGTYPE|NOGROUP")
# Keeps the replies, so that a script which only reads ends at its memory limit.
SCRIPT = """local kept = {}
for i = 1, tonumber(ARGV[1]) do
  local words = {}
  for at = 2, #ARGV do
    words[at - 1] = #ARGV[at] < 20 and ARGV[at]:gsub('@', i) or ARGV[at]
  end
  kept[i] = redis.pcall(unpack(words))
end
return #kept"""


def read_cases():
    lines = (HERE / "expensive_commands.txt").read_text().splitlines()
    cases = [line.split() for line in lines if line and not line.startswith("#")]
    return [(case[0], case[1:]) if case[0] in "+-" else ("", case) for case in cases]


def check_every_command_has_a_case(cases):
    names = set(re.findall(r'^C\(\w+,\s*"([^"]+)"', TABLE.read_text(), re.MULTILINE))
    containers = {name.split("|")[0] for name in names if "|" in name}
    covered = {"|".join(words[:length]).lower() for _, words in cases for length in (1, 2)}
    assert len(names) > 400, "the table was not understood"
    missing = names - containers - covered
    assert not missing, f"add to expensive_commands.txt: {sorted(missing)}"


def expand(words, constants):
    expanded = []
    for word in words:
        if repeated := re.fullmatch(r"(.+)\*(\d+)", word):
            group = repeated[1].split(",")
            expanded += [each.replace("@", f"{number}-@") for number in range(int(repeated[2]))
                         for each in group]
        else:
            expanded.append(word)
    constants = {**constants, "LONG*": constants["LONG"] + b"*"}
    return [constants.get(word) or word.encode() for word in expanded]


def numbered(words, number):
    return [word.replace(b"@", b"%d" % number) if len(word) < 20 else word for word in words]


def fill(node):
    """Returns the names of the keys."""
    members = [bytes([letter]) * (MEGA // 4) for letter in b"abcd"]
    commands = [
        ("SET", "s", b"v" * MEGA), ("SET", "s0", b"v" * MEGA), ("PFADD", "p", *range(5000)),
        ("HSET", "h", "f", b"v" * MEGA, b"n" * MEGA, "v"), ("SADD", "e", *members),
        ("RPUSH", "l", b"v" * MEGA), ("RPUSH", "many", *[0] * 8000),
        ("ZADD", "z", *(word for member in members for word in (1, member))),
        ("GEOADD", "g", *(word for member in (*members, "x") for word in (1, 1, member))),
        ("XADD", "x", "1-1", "f", b"v" * MEGA), ("XGROUP", "CREATE", "x", "group", 0),
        ("XREADGROUP", "GROUP", "group", "c", "STREAMS", "x", ">"),
        # ask() repeats a command whose outcome is unknown.
        ("EVAL", "redis.call('DEL', KEYS[1]) "
         "for i = 1, 9000 do redis.call('XADD', KEYS[1], i, 'f', 'v') end", 1, "pending"),
        ("XGROUP", "CREATE", "pending", "group", 0),
        ("XREADGROUP", "GROUP", "group", b"c" * (64 << 10), "STREAMS", "pending", ">")]
    for command in commands:
        ask(node, TEMPLATES, command)
    return set(ask(node, TEMPLATES, ("KEYS", "*"))[0])


def restore_keys(node, keys, words):
    wanted = keys.intersection(words) | ({b"s0"} if b"s*" in words else set())
    ask(node, 0, ("FLUSHDB",))
    for key in wanted:
        assert ask(node, TEMPLATES, ("COPY", key, key, "DB", 0, "REPLACE")) == [1]


def watch_turns(port, pid, longest):
    """Finds the most CPU time that the node's event loop uses without answering a PING."""
    def cpu_seconds():
        return int(pathlib.Path(f"/proc/{pid}/schedstat").read_text().split()[0]) / 1e9

    with contextlib.suppress(OSError), Redis(port) as client:
        while True:
            client.socket.sendall(Redis.encode("PING"))
            before = last = cpu_seconds()
            # A sample counts only if the reply has not arrived after it.
            while not select.select([client.socket], [], [], 0.005)[0]:
                longest.value = max(longest.value, last - before)
                last = cpu_seconds()
            client.read()
            time.sleep(0.005)


def run_three_ways(node, keys, kind, words, prepare):
    size = sum(map(len, words))
    repeats = max(1, min(AMPLIFIED if kind == "+" else PLAIN, WORDS_MAX // len(words),
                         BYTES_MAX // size))
    repeated = [numbered(words, number) for number in range(repeats)]
    ways = {"alone": repeated[:1],
            "in MULTI": [("MULTI",), ("INCR", "counter"), *repeated, ("EXEC",)],
            "in MULTI with a script": [("MULTI",), ("EVAL", "return 1", 0), *repeated, ("EXEC",)],
            "in a script": [("EVAL", SCRIPT, 0, repeats, *words[:7000])]}
    if kind != "+" or words[0] not in SCRIPTED:
        del ways["in MULTI with a script"]
    for way, commands in ways.items():
        if way == "alone" or prepare:
            restore_keys(node, keys, words)
        replies = [None]
        pathlib.Path(f"/proc/{node.process.pid}/clear_refs").write_text("5")  # resets the peak
        before = peak_mega(node)
        # A client whose reply exceeds its limit is disconnected.
        with node.client() as client, contextlib.suppress(OSError):
            client.socket.sendall(b"".join(Redis.encode(*each) for each in commands))
            replies = [client.stream.readline()] if kind == "-" else [
                client.read() for _ in commands]
        if way == "alone":
            assert not (isinstance(replies[0], RedisError) and MISTAKE.search(str(replies[0]))), (
                words[0], replies[0])
        wait_until(lambda: node.has_ended() or serves(node), "the node serves or has ended")
        assert node.is_running(), f"{words[0].decode()} {way} ended the node: {node.last_line()}"
        assert peak_mega(node) <= min(RESIDENT_MEGA_MAX, before + GROWTH_MEGA_MAX), (
            words[0], way, before, peak_mega(node))


def serves(node):
    """A write goes through the log, so it follows whatever the command has left there."""
    with contextlib.suppress(OSError), node.client() as client:
        return client.pipeline([("SET", "probe", 1)]) == ["OK"]
    return False


def main():
    cases = read_cases()
    check_every_command_has_a_case(cases)
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        node.prefix = CAPPED
        node.start()
        wait_for_backups(cluster)
        keys = fill(node)
        longest = multiprocessing.Value("d")
        multiprocessing.Process(target=watch_turns, args=(node.redis, node.process.pid, longest),
                                daemon=True).start()
        script = b"return 1 --" + b"x" * (MEGA - 100)
        writes = {name.upper() for name in re.findall(
            r'^C\(\w+,\s*"([^"|]+)[^"]*",\s*-?\d+,\s*"write', TABLE.read_text(), re.MULTILINE)}
        constants = {"LONG": b"k" * (256 << 10), "MEGA": b"v" * MEGA, "PORT": b"%d" % node.redis,
                     "PACKED": compressed_string()}
        for kind, words in cases:
            if sys.argv[1:] and words[0] not in sys.argv[1:]:
                continue
            began, longest.value = time.monotonic(), 0
            if any(word.startswith("SHA") for word in words[1:]):
                constants["SHA"] = ask(node, 0, ("SCRIPT", "LOAD", script))[0]
            run_three_ways(node, keys, kind, expand(words, constants), words[0] in writes)
            if words[0] == "FLUSHALL":
                fill(node)
            print(f"{time.monotonic() - began:5.1f} s {peak_mega(node):5} MB",
                  f"{longest.value:5.2f} s in one turn ", *words, flush=True)
            assert longest.value < TURN_SECONDS_MAX, words
    print("ok")


def compressed_string():
    """A DUMP payload of 12 KB for a string of 1 MB: one byte, and LZF references to it."""
    references = 4000
    packed = b"\x00v" + b"\xe0\xff\x00" * references
    body = b"".join((b"\x00\xc3\x80", len(packed).to_bytes(4, "big"), b"\x80",
                     (1 + 264 * references).to_bytes(4, "big"), packed, b"\x0a\x00"))
    crc = 0
    for byte in body:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x95AC9329AC4BC9B5 if crc & 1 else 0)
    return body + crc.to_bytes(8, "little")


if __name__ == "__main__":
    main()
