"""Checks which commands scripts/test runs, with stubs for the build and test tools."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent
# A stub tool that records its call, and fails if its name equals FAILING.
STAND_IN = """#!/bin/sh
echo "$(basename "$0") $*" >>"$CALLS"
echo "1 passed, 0 failed, 0 skipped"
[ "$(basename "$0")" != "$FAILING" ]
"""
TOOLS = ("bin/cmake", "bin/ctest", "scripts/install-deps", "tools/cost.py", "tools/unit_tests.py",
         "build/release/bin/ostraka")


def run(*options, failing=""):
    """Returns the finished process and the recorded calls of the stubs."""
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        for tool in TOOLS:
            (folder / tool).parent.mkdir(parents=True, exist_ok=True)
            (folder / tool).write_text(STAND_IN)
            (folder / tool).chmod(0o755)
        calls = folder / "calls"
        calls.touch()
        environment = os.environ | {"PATH": f"{folder}/bin:{os.environ['PATH']}",
                                    "CALLS": str(calls), "FAILING": failing}
        done = subprocess.run([shutil.copy(ROOT / "scripts/test", folder / "scripts"), *options],
                              env=environment, capture_output=True, text=True, check=False)
        return done, calls.read_text().splitlines()


def modules_with_reduced_seeds():
    """The test programs that try fewer seeds under the sanitizers."""
    modules = set()
    for top in (ROOT / "src", ROOT / "tests"):
        for source in top.rglob("*_test.cc"):
            if re.search(r'#include ".*/(seeds_test|engine_checks)\.h"', source.read_text()):
                folder = next(f for f in source.parents if (f / "CMakeLists.txt").exists())
                modules.add(folder.relative_to(top).as_posix())
    return modules


class Stages(unittest.TestCase):
    def test_one_stage_builds_and_runs_nothing_else(self):
        done, calls = run("--stage", "cost")
        self.assertEqual([call.split()[0] for call in calls], ["cmake", "cmake", "cost.py"])
        self.assertEqual(done.stdout.splitlines()[-1], "1 passed, 0 failed, 0 skipped")
        self.assertEqual(done.returncode, 0)

    def test_the_simulation_starts_when_it_runs_alone(self):
        done, calls = run("--stage", "simulation")
        self.assertRegex(calls[-1], "^ostraka sim .*--scenario all")
        self.assertEqual(done.returncode, 0)

    def test_a_failed_build_or_test_fails_the_stage(self):
        for tool in ("cmake", "cost.py"):
            self.assertEqual(run("--stage", "cost", failing=tool)[0].returncode, 1, tool)

    def test_wrong_options_run_nothing(self):
        for options in (["--stage"], ["--stage", "nothing"], ["--stage", "tsan"],
                        ["--stage", "cost alone"], ["--quick", "--full"], ["cost"]):
            done, calls = run(*options)
            self.assertEqual((done.returncode, calls), (2, []), options)

    def test_every_test_with_reduced_seeds_also_runs_with_all(self):
        _, (_, build, tests) = run("--stage", "seeds")
        modules = modules_with_reduced_seeds()
        self.assertIn("protocol/swim", modules)
        for module in modules:
            remedy = f"add {module} to full_seed_modules in scripts/test"
            self.assertIn(module.replace("/", "_") + "_test", build.split(), remedy)
            self.assertRegex(f"{module}.Suite.Name", tests.split()[-1], remedy)


if __name__ == "__main__":
    unittest.main()
