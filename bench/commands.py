"""The rows of Redis' other commands: collections, a script, waiting, publishing, a mixed pipeline.

Each has a system of its own. Loads come from `ostraka bench --command`; what needs a conversation
is spoken here, with requests that are encoded before the clock starts.
"""
import argparse
import dataclasses
import hashlib
import random
import select
import socket
import sys
import threading
import time
from typing import Any, Callable

Report = dict[str, Any]

KEYS = 100_000
VALUE_BYTES = 64
RANDOM_BYTES = 12  # of __random__
ELEMENTS = 20      # of each key that is read
SUBSCRIBERS = 100
PAIRS = 2000       # of the mixed pipeline
SMALL_SET = 1000
MEBIBYTE = 1 << 20
MEMBERS_AT_ONCE = 1000
PATIENCE_SECONDS = 60
VALUE = "v" * VALUE_BYTES
TOKEN_BUCKET = """
local capacity, rate = tonumber(ARGV[1]), tonumber(ARGV[2])
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local bucket = redis.call('HMGET', KEYS[1], 'tokens', 'at')
local tokens = tonumber(bucket[1]) or capacity
tokens = math.min(capacity, tokens + (now - (tonumber(bucket[2]) or now)) * rate / 1000)
local taken = tokens >= 1 and 1 or 0
redis.call('HSET', KEYS[1], 'tokens', tokens - taken, 'at', now)
redis.call('PEXPIRE', KEYS[1], 600000)
return taken
"""


@dataclasses.dataclass
class Rig:
    """A system that runs, and the load generator: both take the settings of a row."""
    system: Any
    args: argparse.Namespace
    fill: Callable[..., object]
    load: Callable[..., Report]


def encode(*words: object) -> bytes:
    bulks = (f"${len(word)}\r\n{word}\r\n" for word in map(str, words))
    return f"*{len(words)}\r\n{''.join(bulks)}".encode()


def connect(system: Any, behind_leader: int = 0) -> socket.socket:
    port = system.ports[(system.leader() + behind_leader) % len(system.ports)]
    connection = socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


def expect(connection: socket.socket, wanted: bytes) -> None:
    """Any other answer ends the comparison: the time of an error says nothing."""
    while wanted:
        got = connection.recv(len(wanted))
        if not got or not wanted.startswith(got):
            sys.exit(f"expected {wanted[:80]!r}, got {got[:80]!r}")
        wanted = wanted[len(got):]


def timed(rig: Rig, once: Callable[[], None]) -> Report:
    """One thing after the other, reported as a load is."""
    def repeat(seconds: float) -> list[float]:
        marks = [time.perf_counter()]
        while len(marks) < 2 or marks[-1] < marks[0] + seconds:
            once()
            marks.append(time.perf_counter())
        return sorted(after - before for before, after in zip(marks, marks[1:]))

    elections = rig.system.elections()
    repeat(rig.args.warmup)
    cpu, server = time.process_time(), sum(rig.system.cpu_seconds())
    times = repeat(rig.args.seconds)
    return {"throughput": len(times) / sum(times), "p50_ms": 1e3 * times[len(times) // 2],
            "p99_ms": 1e3 * times[len(times) * 99 // 100], "errors": 0, "absent": 0,
            "client_cpu_us_per_op": 1e6 * (time.process_time() - cpu) / len(times),
            "server_cpu_us_per_op": 1e6 * (sum(rig.system.cpu_seconds()) - server) / len(times),
            "syncs_per_op_per_node": None,
            "elections": None if elections is None else rig.system.elections() - elections}


def writes(command: str, value_bytes: int = VALUE_BYTES) -> Callable[[Rig], Report]:
    return lambda rig: rig.load(command=command, keys=KEYS, value_bytes=value_bytes)


def reads(command: str, writer: str, element: str,
          value_bytes: int = VALUE_BYTES) -> Callable[[Rig], Report]:
    """Of keys that `writer` has given their elements; {0} is the number of each, in two digits."""
    def run(rig: Rig) -> Report:
        elements = " ".join(element.format(10 + i) for i in range(ELEMENTS))
        rig.fill(command=f"{writer} __key__ {elements}", keys=KEYS, value_bytes=value_bytes)
        return rig.load(command=command, keys=KEYS, value_bytes=value_bytes, read_ratio=1)
    return run


def token_bucket(rig: Rig) -> Report:
    digest = hashlib.sha1(TOKEN_BUCKET.encode()).hexdigest()
    with connect(rig.system) as client:
        client.sendall(encode("SCRIPT", "LOAD", TOKEN_BUCKET))
        expect(client, f"$40\r\n{digest}\r\n".encode())
    return rig.load(command=f"EVALSHA {digest} 1 __key__ 100 10", keys=KEYS)


def one_set(rig: Rig, members: int) -> Report:
    """Members get new scores, so the set keeps its size."""
    scores = random.Random(1)
    step = 9 * 10 ** (RANDOM_BYTES - 1) // members  # evenly over what __random__ gives
    with connect(rig.system) as client:
        for first in range(0, members, MEMBERS_AT_ONCE):
            numbers = range(first, min(first + MEMBERS_AT_ONCE, members))
            client.sendall(encode("ZADD", "set", *(word for n in numbers for word in (
                10 ** (RANDOM_BYTES - 1) + n * step + scores.randrange(step), f"k{n:015}"))))
            expect(client, b":%d\r\n" % len(numbers))
    rig.system.rest()
    return {**rig.load(command="ZADD set __random__ __key__", keys=members), "members": members}


def set_bits(rig: Rig, size: int) -> Report:
    """One client flips random bits in a bitmap of `size` bytes. Every command changes the bitmap,
    and no part of it is zero, so a server can skip no work."""
    offsets = random.Random(1)
    flipped: set[int] = set()
    with connect(rig.system) as client:
        for at in range(0, size, MEBIBYTE):
            end = min(at + MEBIBYTE, size)
            client.sendall(encode("SETRANGE", "bits", at, "U" * (end - at)))  # every odd bit is set
            expect(client, b":%d\r\n" % end)

        def once() -> None:
            offset = offsets.randrange(8 * size)
            old = (offset % 2) ^ (offset in flipped)
            flipped.symmetric_difference_update((offset,))
            client.sendall(encode("SETBIT", "bits", offset, 1 - old))
            expect(client, b":%d\r\n" % old)
        return {**timed(rig, once), "bytes": size}


def hand_over(rig: Rig) -> Report:
    push, pop, popped = encode("LPUSH", "q", VALUE), encode("BRPOP", "q", 0), encode("q", VALUE)
    with connect(rig.system) as producer, connect(rig.system, 1) as consumer:
        def once() -> None:
            consumer.sendall(pop)
            producer.sendall(push)
            expect(consumer, popped)
            expect(producer, b":1\r\n")
        return timed(rig, once)


def publish(rig: Rig) -> Report:
    """Subscribers are spread over the members. A message that one of them misses is an error."""
    subscribers = {s.fileno(): s for s in (connect(rig.system, i) for i in range(SUBSCRIBERS))}
    received = dict.fromkeys(subscribers, 0)
    poll, over = select.epoll(), threading.Event()
    for subscriber in subscribers.values():
        subscriber.sendall(encode("SUBSCRIBE", "c"))
        expect(subscriber, b"*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n")
        subscriber.setblocking(False)
        poll.register(subscriber, select.EPOLLIN)

    def listen() -> None:
        room = bytearray(1 << 20)
        while (ready := poll.poll(1)) or not over.is_set():
            for number, _ in ready:
                size = subscribers[number].recv_into(room)
                received[number] += size
                if size == 0:
                    poll.unregister(number)

    listener = threading.Thread(target=listen, daemon=True)
    listener.start()
    result = rig.load(command="PUBLISH c __value__", keys=1, value_bytes=VALUE_BYTES)
    over.set()
    listener.join()
    counts = [size // len(encode("message", "c", VALUE)) for size in received.values()]
    if missed := max(*counts, result["operations"]) - min(counts):
        result.update(errors=result["errors"] + missed, first_error="a subscriber missed messages")
    return result


def mixed(rig: Rig, in_multi: bool) -> Report:
    sent = b"".join(encode("SET", i, VALUE) + encode("GET", i) for i in range(PAIRS))
    wanted = f"+OK\r\n${VALUE_BYTES}\r\n{VALUE}\r\n".encode() * PAIRS
    if in_multi:
        sent = encode("MULTI") + sent + encode("EXEC")
        wanted = b"+OK\r\n" + b"+QUEUED\r\n" * 2 * PAIRS + b"*%d\r\n" % (2 * PAIRS) + wanted
    with connect(rig.system) as client:
        def once() -> None:
            client.sendall(sent)
            expect(client, wanted)
        return timed(rig, once)


@dataclasses.dataclass(frozen=True)
class Row:
    text: str
    run: Callable[[Rig], Report]
    of_redis: float | None = None  # the target: of Redis' rate at least


ROWS = {
    "hset": Row("HSET of a new field", writes("HSET __key__ __random__ __value__"), 0.8),
    "lpush": Row("LPUSH", writes("LPUSH __key__ __value__"), 0.8),
    "sadd": Row("SADD of a new member",
                writes("SADD __key__ __random____value__", VALUE_BYTES - RANDOM_BYTES), 0.8),
    "zadd": Row("ZADD of a new member",
                writes("ZADD __key__ __random__ __random____value__", VALUE_BYTES - RANDOM_BYTES),
                0.8),
    "xadd": Row("XADD", writes("XADD __key__ * field __value__"), 0.8),
    "hget": Row("HGET", reads("HGET __key__ f20", "HSET", "f{0} __value__"), 0.8),
    "hgetall": Row("HGETALL of 20 fields", reads("HGETALL __key__", "HSET", "f{0} __value__"), 0.8),
    "lrange": Row("LRANGE 0 9", reads("LRANGE __key__ 0 9", "LPUSH", "__value__"), 0.8),
    "sismember": Row("SISMEMBER", reads("SISMEMBER __key__ 20__value__", "SADD", "{0}__value__",
                                        VALUE_BYTES - 2), 0.8),
    "zrange": Row("ZRANGE 0 9", reads("ZRANGE __key__ 0 9", "ZADD", "__random__ {0}__value__",
                                      VALUE_BYTES - 2), 0.8),
    "bucket": Row("EVALSHA of a token bucket", token_bucket, 0.6),
    "brpop": Row("LPUSH and BRPOP, one pair", hand_over, 0.333),
    "publish": Row("PUBLISH to 100 subscribers", publish, 0.7),
    "zsmall": Row("ZADD into one small set", lambda rig: one_set(rig, SMALL_SET)),
    "zlarge": Row("ZADD into one large set", lambda rig: one_set(rig, rig.args.set_members)),
    "bitsmall": Row("SETBIT in 1 KiB, 1 client", lambda rig: set_bits(rig, 1024)),
    "bitmedium": Row("SETBIT in 1 MiB, 1 client", lambda rig: set_bits(rig, MEBIBYTE)),
    "bitlarge": Row("SETBIT in a large bitmap",
                    lambda rig: set_bits(rig, rig.args.bitmap_mb * MEBIBYTE)),
    "mixed": Row("pipeline of 2,000 SET and GET", lambda rig: mixed(rig, in_multi=False)),
    "multi": Row("MULTI of 2,000 SET and GET", lambda rig: mixed(rig, in_multi=True)),
}
