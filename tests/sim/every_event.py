#!/usr/bin/env python3
"""Injects a fault at every event of an operation, on each node in turn.

Power fails at every disk event of a split, a move and a merge, under the counter and bank
workloads. Each node also dies, loses power, pauses and is partitioned after every event of a
cross-shard transaction and of a flush.

Runs with the same seed are identical until the fault, so faults at events 1, 2, 3, … miss no
durable step, whatever clients write in between. The runs stop once the event is later than the time
at which a fault-free run has checkpointed the change or cleaned up the transaction. The last line
of output is "N passed, N failed, N skipped".
"""
import argparse
import concurrent.futures
import functools
import itertools
import json
import os
import subprocess
import sys
import tempfile
from typing import NamedTuple

CHECKPOINT_MS = 1200  # with small knobs one comes every 500 ms
# A new controller waits 20 s before it removes a replica that it has never seen in the group.
REPAIR_MS = 35000


class Change(NamedTuple):
    spares: int
    order: str
    done: tuple  # conditions
    done_ms: int  # measured from the request
    keyspace: str = "slots shards=1"
    workload: str = "counters clients=2 keys=40 database=17 think_ms=200"
    before: tuple = ()  # steps


BANK = ("range split_at=register5", "bank clients=2 keys=20 databases=17 think_ms=500 thinks=1")
CHANGES = {
    "split": Change(0, "split 17 8000", ("shards > 1", "settled"), 800),
    "move": Change(1, "drain n1", ("copies n1 = 0", "settled"), 4000),
    "bank-split": Change(0, "split 17 register3", ("shards > 2", "settled"), 800, *BANK),
    "bank-move": Change(1, "drain n1", ("copies n1 = 0", "settled"), 4000, *BANK),
    "bank-merge": Change(0, "merge 17 register0", ("merged > 0", "settled"), 800, *BANK,
                         before=("hand 17 register0 n1", "hand 17 register5 n1", "wait 100")),
}


class Transaction(NamedTuple):
    workload: str
    order: str  # the operation requested from the workload's client c1
    keyspaces: tuple = ("a 17 range split_at=register3,register6",)
    third_shard: str = "17 register6"


TRANSACTIONS = {
    # These two use parallel commit.
    "transaction": Transaction("appends clients=1 keys=3 databases=17 think_ms=400", "write"),
    "script": Transaction(
        "appends clients=1 keys=3 databases=17 think_ms=400 scripts_percent=100", "write"),
    # A second keyspace rules out parallel commit. If b is created first, n3 has the primary key.
    "two-phase": Transaction(
        "appends clients=1 keys=3 databases=17,17,18 think_ms=400", "write",
        keyspaces=("a 17 range split_at=register3", "b 18 range"), third_shard="18 register6"),
    "flush": Transaction("twins clients=1 keys=6 database=17 think_ms=400", "remove"),
}
FAULTS = ("crash {} process", "crash {} power", "pause {} 2500", "isolate {}")
FORGOTTEN_MS = 60  # from the beginning of an undisturbed transaction


def scenario(change, steps):
    return "\n".join([
        "nodes 3", f"spares {change.spares}", "knobs small", f"keyspace a 17 {change.keyspace}",
        f"workload {change.workload}",
        *(f"step {step}" for step in ("await settled", "wait 1000", *change.before, *steps)),
        "run 45000", ""])


def without_crash(change):
    return scenario(change, [change.order, f"wait {change.done_ms}",
                             *(f"expect {each}" for each in change.done)])


def with_crash(change, node, event):
    return scenario(change, [
        change.order, f"die_at_event {node} {event}",
        f"await down {node} within {change.done_ms + CHECKPOINT_MS}",
        "wait 600",  # the others continue the half-finished operation
        f"restart {node}",
        *(f"demand {each} within {REPAIR_MS}" for each in change.done)])


def with_fault(name, node, fault, event):
    """n1 is the coordinator, n2 leads the primary key's shard, and n3 leads the other two."""
    workload, order, keyspaces, third_shard = TRANSACTIONS[name]
    steps = [
        "elect n2", "await settled", "wait 1000", "hand 17 register0 n2", "hand 17 register3 n3",
        f"hand {third_shard} n3", "wait 100", "write c1 n1", "await ok c1", "wait 100",
        f"after {node} {event} {fault.format(node)}", f"{order} c1 n1",
        f"await marked struck > 0 within {FORGOTTEN_MS}",
        "wait 7000",  # longer than a shard lock's lease and the client's timeout
        f"read c1 {'n2' if node == 'n3' else 'n3'}",
        "demand ok c1 within 1000"]  # while the node is still away
    return "\n".join([
        "nodes 3", *(f"keyspace {each}" for each in keyspaces), f"workload {workload}",
        *(f"step {step}" for step in steps), "run 10000", ""])


def run(args, text):
    """Returns the violation, an empty string if the run passed, or None if the event never came."""
    with tempfile.NamedTemporaryFile("w", suffix=".scn") as file:
        file.write(text)
        file.flush()
        done = subprocess.run([args.program, "sim", "--scenario", file.name, "--json",
                               *(["--plant", args.plant] if args.plant else [])],
                              capture_output=True, text=True, check=False)
    if not done.stdout:
        return f"ended with {done.returncode}: {done.stderr}"
    result = json.loads(done.stdout)
    violation = result["violation"]
    if "schedule not reached" in violation and (
            "await down" in violation or "await marked" in violation):
        return None
    # Under a planted bug a schedule that is not reached is no violation.
    return violation or ("" if "schedule_reached" in result["marks"] else None)


def crash_everywhere(args, what, scenario_at):
    """(runs that passed, lines about what failed)."""
    for event in itertools.count(1):
        text = scenario_at(event)
        violation = run(args, text)
        if violation is None and event > 1:
            print(f"{what} at each of {event - 1} events", flush=True)
            return event - 1, []
        if violation != "":
            return event - 1, [f"{what} at event {event}: {violation or 'none came'}\n{text}"]


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", help="ostraka, or ostraka-lab")
    parser.add_argument("--change", choices=[*CHANGES, *TRANSACTIONS], help="this one only")
    parser.add_argument("--plant", metavar="BUG", help="to see it fail")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    args = parser.parse_args()
    passed, failures, targets = 0, [], []
    for name in [args.change] if args.change else [*CHANGES, *TRANSACTIONS]:
        if name in TRANSACTIONS:
            targets += [(f"{name}: {fault.format(node)}",
                         functools.partial(with_fault, name, node, fault))
                        for node in ("n1", "n2", "n3") for fault in FAULTS]
            continue
        change = CHANGES[name]
        violation = run(args, without_crash(change))
        if violation == "":
            targets += [(f"{name}: n{i} loses power",
                         functools.partial(with_crash, change, f"n{i}"))
                        for i in range(1, 4 + change.spares)]
        else:
            failures.append(f"{name}, without a crash: {violation or 'not done in its time'}")
    with concurrent.futures.ThreadPoolExecutor(args.jobs) as pool:
        for good, bad in pool.map(lambda target: crash_everywhere(args, *target), targets):
            passed, failures = passed + good, failures + bad
    for failure in failures:
        print("FAILED", failure)
    print(f"{passed} passed, {len(failures)} failed, 0 skipped")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
