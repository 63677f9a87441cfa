#!/usr/bin/env python3
"""Runs the GoogleTest tests of a preset, many per process, because starting a sanitized program
takes longer than most tests. All other tests are left to ctest.

    tools/unit_tests.py --preset asan-ubsan [--jobs N] [-R PATTERN] [--others FILE]
                        [--leave-out FILE | --only FILE]

Prints the failures (each ends with "failed: NAME" and up to three lines "why: ..."), the skipped
and the slowest tests, and "N passed, N failed, N skipped"."""

import argparse
import concurrent.futures
import dataclasses
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import typing
import xml.etree.ElementTree

AT_ONCE = 50  # tests per process: few process starts, but no long straggler at the end
SECONDS = 600  # the time limit of one process
SLOWEST = 10  # the number of slowest tests that are listed
FILTER = "--gtest_filter="
WHY_LINES = 3  # per failure: five failures fit into the last 25 lines of scripts/test
WHY_COLUMNS = 180
# The first line of a failure in a process's output: GoogleTest, sanitizers or assertions.
FAULT = re.compile(r": Failure$|ERROR: \w+Sanitizer|runtime error: |[Aa]ssertion.* failed")


@dataclasses.dataclass(frozen=True)
class Program:
    """The executable, directory and environment that a group of tests shares."""
    path: str
    folder: str
    environment: tuple[str, ...]


@dataclasses.dataclass
class Results:
    """The test results of one or more processes."""
    passed: set[str] = dataclasses.field(default_factory=set)
    skipped: set[str] = dataclasses.field(default_factory=set)
    failed: dict[str, str] = dataclasses.field(default_factory=dict)  # name -> output
    seconds: dict[str, float] = dataclasses.field(default_factory=dict)

    def add(self, other: "Results") -> None:
        self.passed |= other.passed
        self.skipped |= other.skipped
        self.failed |= other.failed
        self.seconds |= other.seconds


def programs_of(listing: dict[str, typing.Any]) -> dict[Program, list[str]]:
    """The GoogleTest programs in a listing of ctest, with the names of their tests."""
    programs: dict[Program, list[str]] = {}
    for test in listing["tests"]:
        command = test.get("command", [])
        names = [word[len(FILTER):] for word in command if word.startswith(FILTER)]
        if len(names) != 1:
            continue
        properties = {entry["name"]: entry["value"] for entry in test["properties"]}
        if properties.get("DISABLED"):
            continue
        program = Program(command[0], properties.get("WORKING_DIRECTORY", "."),
                          tuple(properties.get("ENVIRONMENT", [])))
        programs.setdefault(program, []).append(names[0])
    return programs


def select(programs: dict[Program, list[str]], text: str, keep: bool) -> dict[Program, list[str]]:
    """Keeps only the tests that the text names, one per line, or only the others. An unknown name
    is an error, so that the list stays true when tests are renamed."""
    named = {line for line in text.splitlines() if line and not line.startswith("#")}
    if unknown := named.difference(*programs.values()):
        raise ValueError(f"no such test: {', '.join(sorted(unknown))}")
    return {program: [name for name in names if (name in named) == keep]
            for program, names in programs.items()}


def others_of(listing: dict[str, typing.Any]) -> str:
    """The tests that are left to ctest, as a pattern for its -R."""
    names = [test["name"] for test in listing["tests"]
             if not any(word.startswith(FILTER) for word in test.get("command", []))]
    return "^(" + "|".join(re.sub(r"[^\w/-]", ".", name) for name in names) + ")$"


def read_report(path: pathlib.Path) -> Results:
    results = Results()
    for case in xml.etree.ElementTree.parse(path).iter("testcase"):
        name = f"{case.get('classname')}.{case.get('name')}"
        results.seconds[name] = float(case.get("time", 0))
        faults = [fault.text or "" for fault in case.findall("failure")]
        if faults:
            results.failed[name] = "\n".join(faults)
        elif case.get("result") == "skipped":
            results.skipped.add(name)
        elif case.get("result") == "completed":
            results.passed.add(name)
    return results


def read_broken_off(printed: str, why: str) -> Results:
    """Parses the output of a process that died during a test and so wrote no report."""
    results = Results()
    begun = re.findall(r"^\[ RUN      \] (\S+)$", printed, re.MULTILINE)
    if not begun:
        return results
    last = begun.pop()
    for name in begun:
        ends = re.findall(r"\[ +(OK|FAILED|SKIPPED) +\] " + re.escape(name) + r"[ ,]", printed)
        if "FAILED" in ends or not ends:
            own = printed[printed.find(f"[ RUN      ] {name}\n"):]
            results.failed[name] = own.partition("\n[ RUN      ]")[0]
        elif "SKIPPED" in ends:
            results.skipped.add(name)
        else:
            results.passed.add(name)
    results.failed[last] = printed[printed.rfind(f"[ RUN      ] {last}"):] + f"\n{why}"
    return results


def run_once(program: Program, names: list[str]) -> Results:
    with tempfile.TemporaryDirectory() as folder:
        report = pathlib.Path(folder) / "report.xml"
        environment = os.environ | dict(entry.split("=", 1) for entry in program.environment)
        # A long filter may exceed the size limit of an argument, so pass it in the environment.
        environment |= {"GTEST_OUTPUT": f"xml:{report}", "GTEST_FILTER": ":".join(names)}
        why = ""
        try:
            done = subprocess.run([program.path],
                                  cwd=program.folder, env=environment, stdin=subprocess.DEVNULL,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                  timeout=SECONDS, check=False)
            printed, code = done.stdout.decode(errors="replace"), done.returncode
            why = f"ended with {code}"
        except subprocess.TimeoutExpired as stopped:
            printed, code = (stopped.stdout or b"").decode(errors="replace"), -1
            why = f"stopped after {SECONDS} s"
        if not report.exists():
            return read_broken_off(printed, why)
        results = read_report(report)
        if code != 0 and not results.failed:  # for example, a leak reported at exit
            results.failed[f"{pathlib.Path(program.path).name}, after {names[0]} and "
                           f"{len(names) - 1} more"] = f"{printed[-8000:]}\n{why}"
        return results


def run(program: Program, names: list[str]) -> Results:
    """Runs all named tests, and restarts the program if a test ends the process."""
    results = Results()
    left = names
    while left:
        once = run_once(program, left)
        results.add(once)
        told = once.passed | once.skipped | once.failed.keys()
        rest = [name for name in left if name not in told]
        if len(rest) == len(left):
            results.failed |= {name: "the program did not run it" for name in rest}
            break
        left = rest
    return results


def batches(programs: dict[Program, list[str]]) -> list[tuple[Program, list[str]]]:
    """Spreads adjacent tests, which often take similar time, over processes. Largest first."""
    parts = []
    for program, names in programs.items():
        count = -(-len(names) // AT_ONCE)
        parts += [(program, names[first::count]) for first in range(count)]
    return sorted(parts, key=lambda part: -len(part[1]))


def run_all(programs: dict[Program, list[str]], jobs: int) -> Results:
    results = Results()
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        for once in pool.map(lambda part: run(*part), batches(programs)):
            results.add(once)
    return results


def why_of(printed: str) -> list[str]:
    """The location and values of the first failure in a test's output, in a few lines."""
    # GoogleTest prints each value on the line after its expression. Join the two lines.
    text = re.sub(r"\n +Which is: ", " = ", printed)
    text = re.sub(r"\n(?: +Actual: |(?=Expected: (?:true|false)$))", ", ", text, flags=re.MULTILINE)
    lines = [line.strip() for line in text.splitlines()
             if line.strip() and not line.startswith(("[", "Expected equality of these values"))]
    first = next((at for at, line in enumerate(lines) if FAULT.search(line)), 0)
    return [line[:WHY_COLUMNS] for line in lines[first:first + WHY_LINES]]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--preset", required=True)
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1)
    parser.add_argument("-R", dest="pattern", default=".", help="only tests that ctest -R names")
    parser.add_argument("--others", type=pathlib.Path,
                        help="gets the names of all other tests, as a pattern for ctest -R")
    lists = parser.add_mutually_exclusive_group()
    lists.add_argument("--leave-out", type=pathlib.Path, metavar="FILE",
                       help="names the tests that are not run, one per line")
    lists.add_argument("--only", type=pathlib.Path, metavar="FILE",
                       help="names the only tests that are run, one per line")
    arguments = parser.parse_args()
    listing = subprocess.run(["ctest", "--preset", arguments.preset, "--show-only=json-v1",
                              "-R", arguments.pattern], stdout=subprocess.PIPE, check=True)
    tests = json.loads(listing.stdout)
    if arguments.others:
        arguments.others.write_text(others_of(tests))
    programs = programs_of(tests)
    if listed := arguments.only or arguments.leave_out:
        try:
            programs = select(programs, listed.read_text(), keep=bool(arguments.only))
        except ValueError as error:
            parser.error(f"{listed}: {error}")
    results = run_all(programs, arguments.jobs)
    for name, printed in sorted(results.failed.items()):
        print(f"{printed}\n  failed: {name}")
        for line in why_of(printed):
            print(f"    why: {line}")
    for name in sorted(results.seconds, key=lambda name: -results.seconds[name])[:SLOWEST]:
        print(f"  {results.seconds[name]:.1f} s: {name}")
    for name in sorted(results.skipped):
        print(f"  skipped: {name}")
    print(f"{len(results.passed)} passed, {len(results.failed)} failed, "
          f"{len(results.skipped)} skipped")
    return 0 if results.passed and not results.failed else 1


if __name__ == "__main__":
    sys.exit(main())
