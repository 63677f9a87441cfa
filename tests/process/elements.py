"""A list or set that the clients of a Load modify, checked by its final contents.

Only one command adds each element, so every element can be accounted for. Outcomes are those of
workload.py: ok, fail (definitely not executed) and info (unknown).
"""

import collections
import math
import threading
import time


class Elements:
    """Thread-safe. Unless `popped` is set, elements are removed only by value, so that a pop with a
    lost reply cannot hide a lost element."""

    def __init__(self, kind, popped):
        self.key = f"{kind}:{'popped' if popped else 'named'}"
        self.is_list, self.popped = kind == "list", popped
        self.lock = threading.Lock()
        self.newest = 0
        self.sent = {}           # element -> when; without those that were refused
        self.acknowledged = {}   # element -> when
        self.taken = []
        self.perhaps_taken = []  # None: a pop, which may have removed any element

    def __str__(self):
        unknown = len(self.sent) - len(self.acknowledged) + len(self.perhaps_taken)
        return (f"{self.key}: {len(self.acknowledged)} added, {len(self.taken)} taken, "
                f"{unknown} unknown")

    def change(self, rng, attempt):
        """Runs one command through `attempt(*words)` -> (outcome, reply). Returns the outcome."""
        drawn = rng.random()
        if drawn < 0.6 or self.newest == 0:
            return self.add(attempt)
        if drawn < 0.8 and self.popped:
            return self.take(attempt)
        return self.take(attempt, rng.randint(1, self.newest))

    def add(self, attempt):
        with self.lock:
            self.newest += 1
            element = self.newest
        sent = time.monotonic_ns()
        outcome, reply = attempt("RPUSH" if self.is_list else "SADD", self.key, element)
        assert reply != 0, f"{self.key} was given {element} twice"
        with self.lock:
            if outcome != "fail":
                self.sent[element] = sent
            if outcome == "ok":
                self.acknowledged[element] = time.monotonic_ns()
        return outcome

    def take(self, attempt, element=None):
        if element is None:
            outcome, reply = attempt("LPOP" if self.is_list else "SPOP", self.key)
        elif self.is_list:
            outcome, reply = attempt("LREM", self.key, 1, element)
        else:
            outcome, reply = attempt("SREM", self.key, element)
        with self.lock:
            if outcome == "info":
                self.perhaps_taken.append(element)
            elif reply:
                self.taken.append(element or int(reply))
        return outcome

    def check(self, client):
        """Call after the clients have stopped."""
        size, whole = ((("LLEN", self.key), ("LRANGE", self.key, 0, -1)) if self.is_list else
                       (("SCARD", self.key), ("SMEMBERS", self.key)))
        counted, left = client.pipeline([("MULTI",), size, whole, ("EXEC",)])[-1]
        assert self.taken, f"{self}: nothing was tested"
        assert counted == len(left), f"{self.key} has {len(left)} elements and counts {counted}"
        wrong = self.verdict([int(element) for element in left])
        assert wrong is None, f"{self}: {wrong}"

    def verdict(self, left):
        """Returns the violation if these elements remain, or None."""
        found = collections.Counter(left + self.taken)
        if doubled := [element for element, times in found.items() if times > 1]:
            return f"doubled {doubled}"
        if refused := sorted(found.keys() - self.sent.keys()):
            return f"never added {refused}"
        lost = sorted(self.acknowledged.keys() - found.keys() - set(self.perhaps_taken))
        if len(lost) > self.perhaps_taken.count(None):
            return f"lost {lost}"
        newest_in_front = 0
        for element in left if self.is_list else []:
            if self.acknowledged.get(element, math.inf) < newest_in_front:
                return f"a newer one in front of {element}"
            newest_in_front = max(newest_in_front, self.sent[element])
        return None
