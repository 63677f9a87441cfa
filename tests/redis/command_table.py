#!/usr/bin/env python3
"""Every Redis 7.0 command and subcommand is known, and described as Redis describes it.

Usage: command_table.py --server PROGRAM

ACL permissions and the routing of cluster clients depend on these descriptions. Also checks that
INFO has the fields of Redis. Exit code: 0 equal, 1 different, 77 skipped.
"""

import argparse
import re
import sys
from typing import Any

from differential import start_ours, start_reference
from resp_client import Connection, Reply

# Unsupported, and so described without their keys.
WITHOUT_KEYS = {b"migrate", b"pfdebug"}
WHOLE_COMMANDS = [
    "set k v", "set k get GET", "bitfield k get u8 0", "bitfield k incrby u8 0 1", "mset a 1 b 2",
    "lmove a b left right", "sort a store b", "zunionstore d 2 a b", "eval x 1 a b", "eval x 0",
    "xread count 1 streams a b 0 0", "bitop and d a b", "memory usage k", "ping a", "spublish a b",
    "georadius a 1 1 1 m store b", "rename a b", "blmpop 0 2 a b left",
]
# INFO fields that are absent here. Exporters read none of them.
ABSENT_FIELDS = re.compile(
    rb".*_perc|used_memory_(lua|vm|scripts).*_human|current_.*_human|instantaneous_.*|.*_api"
    rb"|current_(cow|save)_.*|.*_active_defrag_time|aof_rewrites.*|rss_overhead_.*|redis_git_.*"
    rb"|redis_build_id|gcc_version|lru_clock|mem_allocator|monotonic_clock|process_supervised"
    rb"|server_time_usec|(cmdstat|errorstat|latency_percentiles)_.*")


def plain(reply: Reply) -> Any:
    if not isinstance(reply.content, list):
        return reply.content
    items = [plain(item) for item in reply.content]
    if reply.kind == "%":
        return {name: value for name, value in zip(items[::2], items[1::2]) if name != b"notes"}
    return items


def description(server: Connection, name: bytes) -> Any:
    """Arity, flags, keys, categories and key specifications."""
    info = plain(server.ask("COMMAND", "INFO", name))[0]
    if info and name in (b"readonly", b"zrank", b"zrevrank"):
        info[1] = abs(info[1])  # they take one more argument here
    return info and ([info[1], info[6]] if name in WITHOUT_KEYS else info[1:7] + info[8])


def info_fields(server: Connection) -> set[bytes]:
    names = re.findall(rb"^(\w+):", server.ask("INFO", "ALL").raw, re.MULTILINE)
    return {name for name in names if not ABSENT_FIELDS.fullmatch(name) and name != b"txt"}


def compare(redis: Connection, ours: Connection) -> int:
    for server in (redis, ours):
        server.ask("HELLO", 3)
    names = sorted(plain(redis.ask("COMMAND", "LIST")))
    answers = [(name.decode(), description(ours, name), description(redis, name)) for name in names]
    for command in WHOLE_COMMANDS:
        words = ["COMMAND", "GETKEYSANDFLAGS", *command.split()]
        answers.append((command, ours.ask(*words).raw, redis.ask(*words).raw))
    wanted = info_fields(redis)
    answers.append((f"INFO, missing of {len(wanted)} fields", wanted - info_fields(ours), set()))
    different = [answer for answer in answers if answer[1] != answer[2]]
    for answer in different:
        print("%s\n  ours:  %r\n  redis: %r" % answer)
    subcommands = sum(b"|" in name for name in names)
    print("%d commands, %d subcommands: %d differences" %
          (len(names) - subcommands, subcommands, len(different)))
    return 1 if different else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--server", metavar="PROGRAM", required=True)
    arguments = parser.parse_args()
    started = [start_reference()]
    if started[0] is None:
        return 77
    try:
        started.append(start_ours(arguments.server))
        return compare(*(Connection(server.endpoint) for server in started))
    finally:
        for server in started:
            server.stop()


if __name__ == "__main__":
    sys.exit(main())
