#!/usr/bin/env python3
"""Tests of unit_tests.py with a fake GoogleTest program whose tests fail, crash or are skipped.
Each outcome must be reported correctly."""

import pathlib
import stat
import tempfile
import unittest

import unit_tests

PROGRAM = """#!/usr/bin/env python3
import os, sys
cases, code = [], 0
for name in os.environ["GTEST_FILTER"].split(":"):
    suite, test = name.split(".")
    if test == "Unknown":
        continue
    print("[ RUN      ]", name, flush=True)
    inside, result = "", "completed"
    if test == "Ends":
        os._exit(9)
    if test == "Fails":
        inside, code = "<failure>3 is not 4</failure>", 1
    if test == "Skips":
        result = "skipped"
    if test == "Leaks":
        code = 23
    mark = {"Fails": "  FAILED  ", "Skips": "  SKIPPED "}.get(test, "       OK ")
    print(f"[{mark}] {name} (0 ms)", flush=True)
    cases.append(f'<testcase name="{test}" classname="{suite}" result="{result}">{inside}'
                 '</testcase>')
with open(os.environ["GTEST_OUTPUT"][4:], "w") as report:
    report.write("<testsuites>" + "".join(cases) + "</testsuites>")
sys.exit(code)
"""


def listed(path, name, **properties):
    return {"command": [str(path), f"--gtest_filter={name}", "--gtest_also_run_disabled_tests"],
            "properties": [{"name": key, "value": value} for key, value in properties.items()]}


class UnitTestsTest(unittest.TestCase):
    def run_tests(self, *names):
        with tempfile.TemporaryDirectory() as folder:
            path = pathlib.Path(folder) / "program"
            path.write_text(PROGRAM)
            path.chmod(path.stat().st_mode | stat.S_IXUSR)
            listing = {"tests": [listed(path, name, WORKING_DIRECTORY=folder) for name in names]}
            return unit_tests.run_all(unit_tests.programs_of(listing), 2)

    def test_each_is_told_as_what_it_is(self):
        results = self.run_tests("A.Passes", "A.Fails", "B.Skips", "B.Passes")
        self.assertEqual(results.passed, {"A.Passes", "B.Passes"})
        self.assertEqual(results.skipped, {"B.Skips"})
        self.assertEqual(results.failed, {"A.Fails": "3 is not 4"})

    def test_only_known_tests_are_left_out(self):
        programs = {"a": ["A.Fast", "A.Slow"], "b": ["B.Slow"]}
        kept = unit_tests.select(programs, "# why\n\nA.Slow\nB.Slow\n", keep=False)
        self.assertEqual(kept, {"a": ["A.Fast"], "b": []})
        self.assertEqual(unit_tests.batches(kept), [("a", ["A.Fast"])])
        with self.assertRaisesRegex(ValueError, "A.Renamed"):
            unit_tests.select(programs, "A.Renamed\n", keep=False)
        self.assertEqual(unit_tests.select(programs, "A.Slow\n", keep=True),
                         {"a": ["A.Slow"], "b": []})

    def test_what_follows_a_crash_runs_all_the_same(self):
        results = self.run_tests("A.Passes", "A.Fails", "A.Skips", "A.Ends", "A.Last", "B.Ends")
        self.assertEqual(results.passed, {"A.Passes", "A.Last"})
        self.assertEqual(results.skipped, {"A.Skips"})
        self.assertEqual(set(results.failed), {"A.Fails", "A.Ends", "B.Ends"})
        self.assertIn("ended with 9", results.failed["A.Ends"])

    def test_before_a_crash_a_failure_has_only_its_own_lines(self):
        results = self.run_tests("A.Passes", "A.Fails", "A.Ends")
        self.assertEqual(results.failed["A.Fails"],
                         "[ RUN      ] A.Fails\n[  FAILED  ] A.Fails (0 ms)")

    def test_why_has_place_and_values(self):
        unequal = ("a.cc:7\nExpected equality of these values:\n  tables()\n    Which is: 14\n"
                   "  3 * 4\n    Which is: 12\na.cc:9\nFailed")
        self.assertEqual(unit_tests.why_of(unequal), ["a.cc:7", "tables() = 14", "3 * 4 = 12"])
        untrue = "a.cc:7\nValue of: merges()\n  Actual: false\nExpected: true\nround 19"
        self.assertEqual(unit_tests.why_of(untrue),
                         ["a.cc:7", "Value of: merges(), false, Expected: true", "round 19"])

    def test_why_of_a_process_that_ended(self):
        leak = "[ RUN      ] A.B\nchatter\n==1==ERROR: LeakSanitizer: leaks\nended with 23"
        self.assertEqual(unit_tests.why_of(leak),
                         ["==1==ERROR: LeakSanitizer: leaks", "ended with 23"])
        self.assertEqual(unit_tests.why_of("[ RUN      ] A.B\n\nstopped after 600 s"),
                         ["stopped after 600 s"])

    def test_a_leak_at_the_end_fails(self):
        results = self.run_tests("A.Leaks", "A.Passes")
        self.assertEqual(len(results.failed), 1)

    def test_one_that_does_not_exist_fails(self):
        self.assertEqual(set(self.run_tests("A.Unknown", "A.Passes").failed), {"A.Unknown"})

    def test_many_go_to_several_processes(self):
        names = [f"A.T{number}" for number in range(2 * unit_tests.AT_ONCE + 1)]
        self.assertEqual(self.run_tests(*names).passed, set(names))

    def test_others_belong_to_ctest(self):
        listing = {"tests": [{"name": "link.a/b", "command": ["link_test"], "properties": []},
                             {"name": "c", "command": ["d"], "properties": []},
                             listed("x", "A.Off", DISABLED=True)]}
        self.assertEqual(unit_tests.programs_of(listing), {})
        self.assertEqual(unit_tests.others_of(listing), "^(link.a/b|c)$")


if __name__ == "__main__":
    unittest.main()
