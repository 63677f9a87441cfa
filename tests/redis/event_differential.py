#!/usr/bin/env python3
"""Runs random commands against Ostraka and Redis and compares their keyspace notifications.

Usage: as differential.py.
"""

import sys
from typing import Any

import differential
from differential import Pair
from resp_client import Connection

END = b"__keyevent@0__:end"
# Commands whose notifications deliberately differ from Redis: docs/redis/differences.md, "events".
DIFFERENT = {b"xreadgroup", b"xclaim", b"xautoclaim"}


class Listener:
    def __init__(self, endpoint: str) -> None:
        self.speaker = Connection(endpoint)
        self.speaker.ask("CONFIG", "SET", "notify-keyspace-events", "nEA")
        self.connection = Connection(endpoint)
        self.connection.ask("PSUBSCRIBE", "__keyevent@*")

    def events(self) -> list[tuple[bytes, bytes]]:
        """The notifications since the last call."""
        self.speaker.ask("PUBLISH", END, "")
        found = []
        while True:
            _, _, channel, key = (part.content for part in self.connection.read().content)
            if channel == END:
                return found
            found.append((channel, key))

    def close(self) -> None:
        self.speaker.close()
        self.connection.close()


class EventPair(Pair):
    """Uses replies only to check that both servers did the same."""

    def __init__(self, ours: str, redis: str) -> None:
        super().__init__(ours, redis)
        self.listeners = [Listener(endpoint) for endpoint in (ours, redis)]

    def close(self) -> None:
        super().close()
        for listener in self.listeners:
            listener.close()

    def step(self, index: int, words: list[bytes]) -> tuple[Any, Any, str]:
        ours, redis, verdict = super().step(index, words)
        told, expected = (listener.events() for listener in self.listeners)
        if verdict != "equal" or words[0].lower() in DIFFERENT:
            return ours, redis, "stop" if verdict != "equal" else "equal"
        return told, expected, "equal" if told == expected else "different"


if __name__ == "__main__":
    sys.exit(differential.main(pair_type=EventPair))
