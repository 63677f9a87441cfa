#!/usr/bin/env python3
"""Runs clang-tidy on every C++ file whose content has not passed before.

tools/tidy/clang_tidy_record.txt lists a hash of each file that passed, headers included. The hash
ignores layout and the comments that no check reads. A file that is not reached within --seconds is
a failure. After a large change, run with --record and commit the record, so that CI has little
left to check.

Sources with equal flags are checked together, because parsing and matching the standard headers is
most of the work on a single file. A header is checked through a source that includes it.
"""
import argparse
import concurrent.futures
import dataclasses
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
import time
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path.insert(0, str(PROJECT / "cmake"))
from batches import batches_of  # noqa: E402

TIDY = "clang-tidy-19"
RECORD = "tools/tidy/clang_tidy_record.txt"
CONFIG = ".clang-tidy"
BATCH_BYTES = 800_000
# With its default budget the static analyzer needs minutes for a batch, and hours for the project.
# Only --all gives it that budget, and not in tests: it would spend five seconds per test on the
# branches of GoogleTest's macros. All other checks are unaffected.
SHALLOW = ("-Xclang", "-analyzer-config", "-Xclang", "max-nodes=5000")
# These files are checked alone: two entry points cannot share a batch, and beside a replaced
# operator new the static analyzer reports leaks in every use of a gmock matcher.
ALONE = re.compile(r"^int main\(|LLVMFuzzerTestOneInput|^void\* operator new|"
                   r"allocation_count_test\.h", re.MULTILINE)
LINKAGE_FLAGS = ("-fPIC", "-fPIE")
RECORD_HEAD = "# Files that passed, with a hash of their content. Run clang_tidy.py --record.\n"
INCLUDE = re.compile(r'^#include "(.*)"', re.MULTILINE)
# A literal, a line comment, a block comment, a word, or any other character.
TOKEN = re.compile(r"""R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])+'|"""
                   r"//[^\n]*|/\*.*?\*/|\w[\w']*|\S", re.DOTALL)
FINDING = re.compile(r"^(\S+?):\d+:\d+: (?:error|warning): .*\[(.*)\]$", re.MULTILINE)


@dataclasses.dataclass(frozen=True)
class Batch:
    flags: tuple[str, ...]
    sources: tuple[str, ...]

    def has_tests(self) -> bool:
        return any(name.endswith("_test.cc") for name in self.sources)


@dataclasses.dataclass
class Outcome:
    passed: set[str] = dataclasses.field(default_factory=set)
    failed: set[str] = dataclasses.field(default_factory=set)


def digest(path: Path) -> str:
    text = path.read_text(encoding="utf-8")
    # A NOLINT comment applies to a line, so the layout of such a file matters. Block comments stay,
    # because bugprone-argument-comment reads them.
    if path.suffix in (".cc", ".h") and "NOLINT" not in text:
        text = " ".join(token[0] for token in TOKEN.finditer(text) if token[0][:2] != "//")
    return hashlib.sha256(text.encode()).hexdigest()[:16]


def read_record(root: Path, hashes: dict[str, str]) -> set[str]:
    """The files whose present content has passed. A change of the checks voids the record."""
    path = root / RECORD
    lines = path.read_text().splitlines() if path.exists() else []
    rows = [line.split() for line in lines if not line.startswith("#")]
    if [digest(root / CONFIG), CONFIG] not in rows:
        return set()
    return {name for content, name in rows if hashes.get(name) == content}


def write_record(root: Path, hashes: dict[str, str], passed: set[str]) -> None:
    rows = [f"{digest(root / CONFIG)} {CONFIG}\n"]
    rows += [f"{hashes[name]} {name}\n" for name in sorted(passed)]
    (root / RECORD).write_text(RECORD_HEAD + "".join(rows))


def read_commands(root: Path, build: Path) -> dict[str, tuple[str, ...]]:
    """The compiler flags of each source of the project. CMake writes their paths in full."""
    commands = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        words = shlex.split(entry["command"])
        output = words.index("-o")
        name = os.path.relpath(Path(entry["directory"], entry["file"]), root)
        commands[name] = tuple(word for word in words[1:output] if word not in LINKAGE_FLAGS)
    return commands


def included_by(root: Path, files: set[str]) -> dict[str, set[str]]:
    """For each file, itself and all headers of the project that it includes at any depth."""
    direct = {}
    for name in files:
        written = INCLUDE.findall((root / name).read_text(encoding="utf-8"))
        direct[name] = files & {os.path.normpath(Path(base, each)) for each in written
                                for base in ("src", "tests", os.path.dirname(name))}
    closure = {}
    for name in files:
        seen, pending = {name}, [name]
        while pending:
            more = direct[pending.pop()] - seen
            seen |= more
            pending += more
        closure[name] = seen
    return closure


def sources_for(wanted: set[str], sources: set[str], closure: dict[str, set[str]]) -> set[str]:
    """The wanted sources, and for each header that they lack the nearest source that has it."""
    chosen = wanted & sources
    covered = set().union(*(closure[name] for name in chosen))
    for header in sorted(wanted - covered):
        includers = sorted(name for name in sources if header in closure[name])
        if header not in covered and includers:
            nearest = max(includers, key=lambda name: len(os.path.commonpath([name, header])))
            chosen.add(nearest)
            covered |= closure[nearest]
    return chosen


def plan(root: Path, chosen: set[str], commands: dict[str, tuple[str, ...]]) -> list[Batch]:
    groups: dict[tuple[str, tuple[str, ...]], list[Path]] = {}
    for name in sorted(chosen):
        is_alone = ALONE.search((root / name).read_text(encoding="utf-8"))
        groups.setdefault((name if is_alone else "", commands[name]), []).append(root / name)
    batches = [Batch(flags, tuple(os.path.relpath(each.path, root) for each in batch))
               for (_, flags), paths in groups.items() for batch in batches_of(BATCH_BYTES, paths)]
    # Largest first, so that no CPU idles while the last large batch runs.
    return sorted(batches, key=lambda batch: -len(batch.sources))


def check(root: Path, batch: Batch, closure: dict[str, set[str]], deadline: float) -> Outcome:
    left = deadline - time.monotonic()
    if left <= 0:
        return Outcome()
    with tempfile.TemporaryDirectory() as folder:
        # Only under this name does the static analyzer follow paths in the included sources.
        unit = Path(folder, "UnifiedSource.cc")
        unit.write_text("".join(f'#include "{root / name}"  // NOLINT\n' for name in batch.sources))
        try:
            done = subprocess.run(
                [TIDY, "--quiet", f"--config-file={root / CONFIG}", "--header-filter=/(src|tests)/",
                 str(unit), "--", *batch.flags], cwd=root, timeout=left,
                capture_output=True, text=True, check=False)
        except subprocess.TimeoutExpired:
            return Outcome()
    seen = set().union(*(closure[name] for name in batch.sources))
    if done.returncode == 0:
        return Outcome(passed=seen)
    print(done.stdout + done.stderr, flush=True)
    findings = FINDING.findall(done.stdout)
    blamed = {os.path.relpath(path, root) for path, _ in findings}
    # After a compiler error or a crash, the absence of findings in other files proves nothing.
    if not blamed or blamed - seen or any("clang-diagnostic" in kind for _, kind in findings):
        return Outcome(failed=set(batch.sources) | (blamed & seen))
    return Outcome(passed=seen - blamed, failed=blamed)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("files", nargs="*", help="check only these, relative to the root")
    parser.add_argument("--root", type=Path, default=PROJECT, help="of the project")
    parser.add_argument("--build", type=Path, default=Path("build/tidy"),
                        help="has the compilation database (cmake --preset tidy)")
    parser.add_argument("--all", action="store_true",
                        help="ignore the record; analyze all but the tests at full depth")
    parser.add_argument("--record", action="store_true", help="update the record as files pass")
    parser.add_argument("--seconds", type=float, default=86_400, help="stop after this time")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="processes at a time")
    return parser.parse_args()


def main() -> int:
    arguments = parse_arguments()
    root = arguments.root.resolve()
    files = {os.path.relpath(path, root) for top in ("src", "tests") for suffix in ("cc", "h")
             for path in (root / top).rglob(f"*.{suffix}") if "node_modules" not in path.parts}
    hashes = {name: digest(root / name) for name in files}
    recorded = read_record(root, hashes)
    wanted = set(arguments.files) or (files if arguments.all else files - recorded)
    commands = read_commands(root, root / arguments.build)
    closure = included_by(root, files)
    batches = plan(root, sources_for(wanted, files & commands.keys(), closure), commands)
    batches = [batch if arguments.all and not batch.has_tests()
               else dataclasses.replace(batch, flags=batch.flags + SHALLOW) for batch in batches]
    deadline = time.monotonic() + arguments.seconds
    total = Outcome()
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        for number, outcome in enumerate(
                pool.map(lambda batch: check(root, batch, closure, deadline), batches), start=1):
            total.failed |= outcome.failed
            total.passed = (total.passed | outcome.passed) - total.failed
            recorded = (recorded - total.failed) | total.passed
            if arguments.record:
                write_record(root, hashes, recorded)
            print(f"tidy: batch {number} of {len(batches)}", file=sys.stderr, flush=True)
    unreached = wanted - total.passed - total.failed
    for name in sorted(unreached)[:20]:
        print(f"not reached: {name}")
    print(f"tidy: {len(wanted & total.passed)} passed, {len(total.failed)} failed, "
          f"{len(unreached)} not reached, {len(recorded)} recorded")
    return 1 if total.failed or unreached else 0


if __name__ == "__main__":
    sys.exit(main())
