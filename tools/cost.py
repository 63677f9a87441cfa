#!/usr/bin/env python3
"""Counts what an operation costs: instructions by callgrind, allocations, over a fixed workload.

Three whole nodes on simulated machines in one process (src/sim/cost.cc) serve 64 clients: the same
run, event for event, whatever the machine is busy with. What the simulator itself executes is told
apart by the names of its functions and left out of `instructions`; what it calls of the C library
is in. Prints the figures beside the recorded ones; more than 5 % more of anything is a failure.
So are requests whose disk reads block the reactor.

  tools/cost.py               compare with docs/benchmarks/cost.json
  tools/cost.py --record      write that file anew, with a change that is worth its cost
  tools/cost.py --functions N the N most expensive functions of each kind as well

Exit codes: 0 within the limit, 1 above it or failed, 2 usage, 77 skipped: no valgrind.
"""
import argparse
import collections
import concurrent.futures
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
RECORD = os.path.join(ROOT, "docs", "benchmarks", "cost.json")
OPERATIONS = 1000  # of each kind
WORKLOADS = ("leader", "shards6", "shards64", "cold")  # each runs in its own process
FIGURES = ("instructions", "allocations", "bytes", "disk_reads")
COLD_READS_MIN = 0.9  # per GET; with fewer, the workload would no longer test cold reads
# The shard agent's timer reads three rows without a fetch (design 0040), and the cold workload
# evicts them between two ticks. Requests that blocked would cause hundreds of such reads.
BLOCKING_READS_MAX = 9
LIMIT = 1.05
SKIPPED = 77
SIMULATOR = re.compile(r"ostraka::(sim|sim_ports|engine_memory)::|ostraka_cost_measured|"
                       r"(?<!::)\(anonymous namespace\)::(Client|Cluster)::")
MODULE = re.compile(r"ostraka::((?:protocol|gateway)::[a-z]\w*(?=::)|\w+)::")
RESULT_TYPE = re.compile(r"^[\w:<>, *&]*? (?=[\w:~]+\()")


def self_costs(lines):
    """{function: instructions of its own} of a callgrind file (its manual: "File Format")."""
    costs, function, is_call = collections.Counter(), None, False
    for line in lines:
        if line.startswith("fn="):
            function = line[3:].rstrip("\n")
        elif line.startswith("calls="):
            is_call = True  # the next line is the callee's
        elif line[:1].isdigit() or line[:1] in "+-*":
            fields = line.split()
            if is_call:
                is_call = False
            elif function is not None and len(fields) > 1:
                costs[function] += int(fields[1])
    return costs


def module_of(function):
    if SIMULATOR.search(function):
        return "simulator"
    found = MODULE.search(RESULT_TYPE.sub("", function))
    return found.group(1).replace("::", "/") if found else "libraries"


def figures_of(costs, allocated):
    modules = collections.Counter()
    for function, count in costs.items():
        modules[module_of(function)] += count
    each = {name: round(count / OPERATIONS, 1) for name, count in modules.most_common()
            if count > 0}
    simulator = each.pop("simulator", 0)
    return {"instructions": round(sum(each.values()), 1), **allocated,
            "simulator_instructions": simulator, "instructions_by_module": each}


def run_workload(program, workload):
    """[(kind, what the program counted, instructions of each function)]."""
    folder = os.path.dirname(program)
    out = os.path.join(folder, workload)
    command = ["valgrind", "--tool=callgrind", f"--callgrind-out-file={out}",
               "--collect-atstart=no", "--toggle-collect=ostraka_cost_measured",
               "--dump-after=ostraka_cost_measured", "--compress-strings=no",
               program, str(OPERATIONS), workload]
    done = subprocess.run(command, capture_output=True, text=True, env={"LC_ALL": "C"},
                          cwd=folder, check=False)
    if done.returncode != 0:
        sys.exit(f"cost: valgrind ended with {done.returncode}\n{done.stderr}")
    measured = []
    for number, line in enumerate(done.stdout.splitlines(), 1):
        counted = json.loads(line)
        with open(f"{out}.{number}", encoding="utf-8") as profile:
            measured.append((counted.pop("kind"), counted, self_costs(profile)))
    return measured


def measure(program, folder):
    """({kind: figures}, {kind: instructions of each function})."""
    # valgrind 3.19 stops at what clang 19 writes for debuggers; names of functions are enough.
    stripped = os.path.join(folder, "ostraka_cost")
    subprocess.run(["llvm-objcopy-19", "--strip-debug", program, stripped], check=True)
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        runs = pool.map(lambda workload: run_workload(stripped, workload), WORKLOADS)
        measured = [each for run in runs for each in run]
    return ({kind: figures_of(costs, counted) for kind, counted, costs in measured},
            {kind: costs for kind, _, costs in measured})


def about():
    """What else the figures depend on."""
    clang = subprocess.run(["clang++-19", "--version"], capture_output=True, text=True, check=False)
    return {"operations": OPERATIONS, "compiler": (clang.stdout.splitlines() or ["unknown"])[0],
            "c_library": "-".join(os.confstr("CS_GNU_LIBC_VERSION").split())}


def compare(figures, recorded):
    """(lines to print, whether everything is within the limit)."""
    lines, good = [f"{'':28}{'recorded':>12}{'now':>12}{'change':>10}"], True
    kinds = [kind for kind, value in recorded.items() if isinstance(value, dict)]
    for kind in sorted(set(kinds) ^ set(figures)):
        lines.append(f"{kind.upper()}: NOT {'MEASURED' if kind in kinds else 'RECORDED'}")
        good = False
    for kind in [kind for kind in figures if kind in kinds]:
        for name in FIGURES:
            now, before = figures[kind][name], recorded[kind].get(name, 0)
            change = now / before if before else float(now == 0)
            verdict = ""
            if now > before * LIMIT:
                good, verdict = False, "  MORE THAN 5 % MORE"
            elif now * LIMIT < before:
                verdict = "  less: record it"
            lines.append(f"{kind.upper() + ', ' + name:28}{before:12.1f}{now:12.1f}"
                         f"{100 * change - 100:+9.2f}%{verdict}")
    return lines, good


def faults(figures):
    """What no record can accept."""
    found = [f"{kind.upper()}: {each['blocking_reads']} disk reads blocked the reactor"
             for kind, each in figures.items() if each["blocking_reads"] > BLOCKING_READS_MAX]
    if figures["cold_get"]["disk_reads"] < COLD_READS_MIN:
        found.append("COLD_GET: the reads did not reach the disk")
    return found


def print_profile(figures, functions, count):
    for kind in figures:
        modules = figures[kind]["instructions_by_module"]
        print(f"{kind.upper()}, instructions an operation by module: " +
              ", ".join(f"{name} {value:.0f}" for name, value in modules.items()) +
              f"; the simulator's own {figures[kind]['simulator_instructions']:.0f}")
        for name, cost in functions[kind].most_common(count):
            print(f"  {cost / OPERATIONS:10.1f}  {name[:120]}")


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", help="(%(default)s)",
                        default=os.path.join(ROOT, "build", "release", "bin", "ostraka_cost"))
    parser.add_argument("--record", action="store_true", help="write the record anew")
    parser.add_argument("--functions", type=int, default=0, metavar="N", help="print so many")
    args = parser.parse_args()
    for program in ("valgrind", "llvm-objcopy-19"):
        if not shutil.which(program):
            print(f"SKIPPED: {program} is not installed (scripts/install-deps --test)")
            return SKIPPED
    if not os.path.exists(args.program):
        sys.exit(f"cost: {args.program} is not built: "
                 "cmake --build --preset release --target ostraka_cost")
    with tempfile.TemporaryDirectory(prefix="ostraka-cost-") as folder:
        figures, functions = measure(args.program, folder)
    print_profile(figures, functions, args.functions)
    if found := faults(figures):
        sys.exit("\n".join(found))
    if args.record:
        os.makedirs(os.path.dirname(RECORD), exist_ok=True)
        with open(RECORD, "w", encoding="utf-8") as f:
            json.dump({**about(), **figures}, f, indent=1)
            f.write("\n")
        print(f"recorded in {os.path.relpath(RECORD, ROOT)}")
        return 0
    with open(RECORD, encoding="utf-8") as f:
        lines, good = compare(figures, json.load(f))
    print("\n".join(lines))
    if not good:
        print("An operation costs over 5 % more than recorded, or the record has other operations."
              "\nAccept that with tools/cost.py --record, "
              "or find the cause with tools/cost.py --functions 30")
    return 0 if good else 1


if __name__ == "__main__":
    sys.exit(main())
