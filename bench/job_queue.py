#!/usr/bin/env python3
"""Measures a job queue whose scripts use keys in several shards, against the same queue in an
unsharded database. The scripts have the access pattern of Bull 4 without a hash tag: one adds a
job, and one completes a job and fetches the next. Needs an idle machine.
"""
import argparse
import hashlib
import selectors
import socket
import statistics
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import commands
import shards
import systems

SHARDS = 6
LISTS = ("wait", "active", "completed", "id", "stalled", "priority", "delayed", "paused")
ADD = """
local id = redis.call('INCR', KEYS[4])
redis.call('HSET', ARGV[1] .. id, 'name', 'job', 'data', ARGV[2], 'opts', '{}', 'timestamp', 1)
local target = redis.call('EXISTS', KEYS[8]) == 1 and KEYS[8] or KEYS[1]
redis.call('LPUSH', target, id)
redis.call('PUBLISH', KEYS[1], id)
return id
"""
FINISH_AND_FETCH = """
if ARGV[2] ~= '0' then
  assert(redis.call('EXISTS', KEYS[9]) == 1 and redis.call('GET', KEYS[9] .. ':lock') == 'token')
  redis.call('DEL', KEYS[9] .. ':lock')
  redis.call('SREM', KEYS[5], ARGV[2])
  assert(redis.call('LREM', KEYS[2], -1, ARGV[2]) == 1)
  redis.call('HGET', KEYS[9], 'deid')
  redis.call('ZADD', KEYS[3], ARGV[2], ARGV[2])
  redis.call('HSET', KEYS[9], 'returnvalue', 'done', 'finishedOn', 3)
  redis.call('PUBLISH', KEYS[3], ARGV[2])
end
local id = redis.call('RPOPLPUSH', KEYS[1], KEYS[2])
if not id then return 0 end
redis.call('SET', ARGV[1] .. id .. ':lock', 'token', 'PX', 30000)
redis.call('ZREM', KEYS[6], id)
redis.call('HSET', ARGV[1] .. id, 'processedOn', 2)
assert(#redis.call('HGETALL', ARGV[1] .. id) == 10)
return tonumber(id)
"""
# Nodes, connections, and scripts in flight on each connection.
SHAPES = {"serial": (1, 1, 1), "pipelined": (1, 1, 16), "connections": (1, 16, 1),
          "nodes": (3, 3, 16)}
COUNTERS = {"forwarded requests": "ostraka_router_forwarded_total",
            "log entries": "ostraka_entries_proposed_total",
            "conflicts": "ostraka_router_conflicts_total"}


@dataclass
class Client:
    connection: socket.socket
    rest: bytes = b""


def connect(port: int, database: int) -> Client:
    connection = socket.create_connection(("127.0.0.1", port), commands.PATIENCE_SECONDS)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    connection.sendall(commands.encode("SELECT", database))
    commands.expect(connection, b"+OK\r\n")
    for script in (ADD, FINISH_AND_FETCH):
        connection.sendall(commands.encode("SCRIPT", "LOAD", script))
        commands.expect(connection, f"$40\r\n{digest(script)}\r\n".encode())
    return Client(connection)


def digest(script: str) -> str:
    return hashlib.sha1(script.encode()).hexdigest()


def drive(clients: list[Client], window: int, next_request: Callable[[int | None], bytes]) -> None:
    """Sends next_request(reply) for each reply, until all replies have been answered with b""."""
    in_flight = 0

    def send(client: Client, replies: list[int | None]) -> None:
        nonlocal in_flight
        requests = [request for request in map(next_request, replies) if request]
        in_flight += len(requests)
        client.connection.sendall(b"".join(requests))

    with selectors.DefaultSelector() as selector:
        for client in clients:
            selector.register(client.connection, selectors.EVENT_READ, client)
            send(client, [None] * window)
        while in_flight > 0:
            ready = selector.select(commands.PATIENCE_SECONDS)
            if not ready:
                sys.exit("a script got no reply")
            for key, _ in ready:
                received = key.data.connection.recv(65536)
                *lines, key.data.rest = (key.data.rest + received).split(b"\r\n")
                if not received or any(not line.startswith(b":") for line in lines):
                    sys.exit(f"a script failed: {lines!r}")
                in_flight -= len(lines)
                send(key.data, [int(line[1:]) for line in lines])


def run_queue(clients: list[Client], window: int, prefix: str, jobs: int) -> None:
    keys = [prefix + name for name in LISTS]
    add = commands.encode("EVALSHA", digest(ADD), len(keys), *keys, prefix, "x" * 64)
    adds = iter([add] * jobs)
    drive(clients, window, lambda _: next(adds, b""))
    finish = digest(FINISH_AND_FETCH)
    drive(clients, window, lambda job: b"" if job == 0 else commands.encode(
        "EVALSHA", finish, len(keys) + 1, *keys, f"{prefix}{job or 0}", prefix, job or 0))
    clients[0].connection.sendall(commands.encode("ZCARD", prefix + "completed"))
    commands.expect(clients[0].connection, f":{jobs}\r\n".encode())


def totals(system: Any) -> dict[str, float]:
    texts = [systems.fetch(port, "/metrics") for port in system.http]
    found = {name: sum(shards.metric(text, metric) for text in texts)
             for name, metric in COUNTERS.items()}
    return found | {"CPU-µs": sum(system.cpu_seconds()) * 1e6, "µs": time.monotonic() * 1e6}


def measure(system: Any, database: int, shape: str, number: int, jobs: int) -> dict[str, float]:
    """The costs per job. Each round starts at another node, because a leader's node is faster."""
    nodes, connections, window = SHAPES[shape]
    clients = [connect(system.ports[(number + i % nodes) % len(system.ports)], database)
               for i in range(connections)]
    before = totals(system)
    run_queue(clients, window, f"bull:{shape}{number}:", jobs)
    after = totals(system)
    for client in clients:
        client.connection.close()
    return {name: (after[name] - before[name]) / jobs for name in before}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--shape", action="append", choices=SHAPES,
                        help="one job at a time; 16 at a time on one connection, on 16 "
                             "connections, or on each of three nodes (all)")
    parser.add_argument("--jobs", type=int, default=1000, help="in each round (1,000)")
    parser.add_argument("--rounds", type=int, default=3, help="(3)")
    parser.add_argument("--data", metavar="FOLDER", help="on the disk that is to be measured")
    args = parser.parse_args()
    with shards.cluster(args) as system:
        system.create_keyspace(shards.DATABASE, SHARDS)
        time.sleep(2)  # until each node's clients may select it
        for shape in args.shape or SHAPES:
            rounds = [[measure(system, database, shape, number, args.jobs)
                       for database in (0, shards.DATABASE)] for number in range(args.rounds)]
            ratios = [sharded["µs"] / whole["µs"] for whole, sharded in rounds]
            print(f"{shape}: {statistics.median(ratios):.1f} times as long in shards "
                  f"({min(ratios):.1f} to {max(ratios):.1f})")
            for title, costs in zip(("unsharded", "sharded"), zip(*rounds)):
                print(f"  {title}, per job: " + ", ".join(
                    f"{statistics.median(each[name] for each in costs):,.2f} {name}"
                    for name in costs[0]), flush=True)


if __name__ == "__main__":
    main()
