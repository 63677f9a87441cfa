"""The row `reshape`: what clients notice while shards are split, merged, led elsewhere and moved,
and while nodes come and go. An open loop writes new keys and reads each of them back, so the
longest latency is the longest that any key was not served."""
import dataclasses
import functools
import json
import math
import os
import statistics
import subprocess
import sys
import time
import urllib.error
from http import HTTPStatus
from typing import Any, Callable

import systems

Report = dict[str, Any]
# Begins a load of so many seconds; what it returns waits for the report.
BeginLoad = Callable[[float], Callable[[], Report]]

SHARDS = {3: 12, 5: 30}  # by nodes: they and one more can share them evenly
DEAD_AFTER_SECONDS = 3
LEAD_IN_SECONDS = 1  # of each load, in which clients connect; not judged
PATIENCE_SECONDS = 120
EVEN_PERCENT = 10


@dataclasses.dataclass
class Operator:
    """Does one thing at a time to a cluster, and returns when it is done."""
    system: Any

    def ask(self, what: str) -> Report:
        """Retries while the meta shard has no leader, as after the loss of a node."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            try:
                answer: Report = json.loads(systems.fetch(self.system.http[0], f"/admin/{what}"))
                return answer
            except urllib.error.HTTPError as error:
                if error.code != HTTPStatus.SERVICE_UNAVAILABLE or time.monotonic() > deadline:
                    raise
            time.sleep(0.25)

    def shards(self) -> list[Report]:
        return list(self.ask("shards")["shards"])

    def order(self, *words: object) -> None:
        command = [systems.OSTRAKA, *map(str, words), "--endpoint",
                   f"127.0.0.1:{self.system.http[0]}"]
        done = subprocess.run(command, capture_output=True, text=True, check=False,
                              timeout=PATIENCE_SECONDS)
        if done.returncode != 0:
            sys.exit(f"{' '.join(command)}\n{done.stderr}")

    def wait(self, is_done: Callable[[], object]) -> None:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not is_done():
            if time.monotonic() > deadline:
                sys.exit(f"not done after {PATIENCE_SECONDS} s: {self.ask('nodes')}")
            time.sleep(0.25)

    def newest(self) -> str:
        return f"n{len(self.system.commands)}"

    def is_even(self) -> bool:
        told = self.ask("nodes")
        return bool(len(told["nodes"]) == len(self.system.commands) and told["copying"] == 0
                    and max(told["uneven_percent"].values()) <= EVEN_PERCENT)

    def split(self) -> None:
        before = self.shards()
        self.order("shard", "split", before[0]["id"], "--at", 8192 // len(before))
        self.wait(lambda: len(self.shards()) > len(before))

    def merge(self) -> None:
        before = self.shards()
        self.order("shard", "merge", before[0]["id"])
        self.wait(lambda: len(self.shards()) < len(before))

    def transfer(self) -> None:
        shard = self.shards()[-1]
        heir = next(name for name in shard["copies"] if name != shard["leader"])
        self.order("shard", "transfer", shard["id"], "--to", heir)

    def add(self) -> None:
        self.system.join("--dead-after", str(DEAD_AFTER_SECONDS))
        self.wait(self.is_even)

    def move(self) -> None:
        shard = next(each for each in self.shards() if self.newest() not in each["copies"])
        self.order("shard", "move", shard["id"], "--from", shard["leader"], "--to", self.newest())

    def drain(self) -> None:
        self.order("node", "drain", self.newest())

    def take_back(self) -> None:
        self.order("node", "undrain", self.newest())
        self.wait(lambda: self.ask("nodes")["uneven_percent"]["copies"] <= EVEN_PERCENT
                  and self.ask("nodes")["copying"] == 0)

    def lose(self) -> None:
        self.system.end(len(self.system.commands) - 1)
        self.wait(lambda: self.ask("nodes")["nodes"][-1]["copies"] == 0)


def stolen_seconds() -> float:
    """For which the host of a virtual machine has kept its processors waiting, each on average."""
    with open("/proc/stat", encoding="ascii") as stat:
        return int(stat.readline().split()[8]) / os.sysconf("SC_CLK_TCK") / (os.cpu_count() or 1)


def judge(load: Report, seconds: float) -> Report:
    """Of the seconds of a load in which something was done, and the one behind them."""
    during = load["per_second"][LEAD_IN_SECONDS:LEAD_IN_SECONDS + math.ceil(seconds) + 1]
    refused = load["errors"] + load["busy"] + load["unsent"]
    return {"seconds": seconds, "outlasted_load": seconds > len(during),
            "p99_ms": statistics.median(each["p99_ms"] for each in during),
            "max_ms": max(each["max_ms"] for each in during), "refused": refused,
            "availability": load["operations"] / max(load["operations"] + refused, 1),
            **{name: load[name] for name in ("first_error", "checked", "unchecked", "lost")}}


def measure(system: Any, begin_load: BeginLoad, long_seconds: float) -> dict[str, Report]:
    operator = Operator(system)
    short = max(long_seconds / 4, 4)

    def under_load(act: Callable[[], None], seconds: float) -> Report:
        finish = begin_load(LEAD_IN_SECONDS + seconds)
        time.sleep(LEAD_IN_SECONDS + 0.1)
        began, stolen = time.monotonic(), stolen_seconds()
        act()
        took = time.monotonic() - began
        uneven = operator.ask("nodes")["uneven_percent"]
        return {**judge(finish(), took), "uneven_percent": uneven,
                "stolen_share": (stolen_seconds() - stolen) / (time.monotonic() - began)}

    steps = {"nothing": under_load(functools.partial(time.sleep, 2 * short - 1), 2 * short),
             "split": under_load(operator.split, short),
             "merge": under_load(operator.merge, short),
             "node added": under_load(operator.add, long_seconds),
             "transfer": under_load(operator.transfer, short),
             "move": under_load(operator.move, short),
             "drain": under_load(operator.drain, long_seconds)}
    operator.take_back()
    return {**steps, "node lost": under_load(operator.lose, long_seconds)}


def text(report: Report) -> str:
    def step(name: str, told: Report) -> str:
        longer = ", longer than the load" if told["outlasted_load"] else ""
        return (f"{name} ({told['seconds']:.1f} s{longer}): p99 {told['p99_ms']:.1f}, longest "
                f"{told['max_ms']:.0f} ms, refused {told['refused']} (available "
                f"{told['availability']:.3%}), lost {told['lost']}")
    return ". ".join(f"{each['nodes']} nodes, {each['offered']:,.0f}/s: " +
                     "; ".join(step(*told) for told in each["steps"].items())
                     for each in report["clusters"])
