"""Runs clang_tidy.py with the real clang-tidy on a project of three small files."""

import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

SCRIPT = pathlib.Path(__file__).resolve().with_name("clang_tidy.py")
CONFIG = "Checks: '-*,modernize-use-nullptr,clang-analyzer-core.*'\nWarningsAsErrors: '*'\n"


class Record(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.write(".clang-tidy", CONFIG)
        self.write("tools/tidy/clang_tidy_record.txt", "")
        self.write("src/a.h", "#pragma once\nint a();\n")
        self.write("src/a.cc", '#include "a.h"\nint a() { return 1; }\n')
        self.write("src/b.cc", "int b() { return 2; }\n")
        self.write("build/tidy/compile_commands.json", json.dumps([
            {"directory": str(self.root), "file": f"src/{name}",
             "command": f"clang++ -std=c++20 -o lib.dir/{name}.o -c src/{name}"}
            for name in ("a.cc", "b.cc")]))
        self.expect(0, "3 passed, 0 failed, 0 not reached", "--record")

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def expect(self, code, text, *options):
        done = subprocess.run([sys.executable, SCRIPT, "--root", self.root, *options],
                              capture_output=True, text=True, check=False)
        self.assertIn(text, done.stdout, done.stderr)
        self.assertEqual(done.returncode, code)

    def test_recorded_content_is_not_checked_again(self):
        self.expect(0, "0 passed, 0 failed, 0 not reached, 3 recorded", "--seconds", "0")

    def test_a_new_comment_needs_no_check_but_a_changed_string_does(self):
        self.write("src/b.cc", "// Two.\nint b() {\n  return 2;\n}\n")
        self.expect(0, "3 recorded", "--seconds", "0")
        self.write("src/b.cc", 'const char* b() { return "// a"; }\n')
        self.expect(0, "1 passed", "--record")
        self.write("src/b.cc", 'const char* b() { return "// b"; }\n')
        self.expect(1, "not reached: src/b.cc", "--seconds", "0")

    def test_a_removed_suppression_is_checked_again(self):
        self.write("src/b.cc", "int* b() { return 0; }  // NOLINT\n")
        self.expect(0, "1 passed", "--record")
        self.write("src/b.cc", "int* b() { return 0; }\n")
        self.expect(1, "1 failed")

    def test_a_finding_in_a_changed_header_fails_and_is_not_recorded(self):
        self.write("src/a.h", "#pragma once\nint a();\ninline int* none() { return 0; }\n")
        for _ in range(2):
            self.expect(1, "1 failed, 0 not reached, 2 recorded", "--record")

    def test_the_analyzer_follows_paths_in_a_batch(self):
        self.write("src/b.cc", "int b() {\n  int* none = nullptr;\n  return *none;\n}\n")
        self.expect(1, "clang-analyzer-core.NullDereference", "--all")

    def test_only_all_analyzes_at_full_depth_and_not_in_tests(self):
        deep = "int b() {\n  int n = 0;\n" + "  n += 1;\n" * 3000
        deep += "  int* none = nullptr;\n  return n + *none;\n}\n"
        self.write("src/b.cc", deep)
        self.expect(0, "1 passed")
        self.expect(1, "clang-analyzer-core.NullDereference", "--all")
        (self.root / "src/b.cc").rename(self.root / "src/b_test.cc")
        commands = self.root / "build/tidy/compile_commands.json"
        commands.write_text(commands.read_text().replace("b.cc", "b_test.cc"))
        self.expect(0, "3 passed", "--all")

    def test_a_compiler_error_fails_its_whole_batch(self):
        self.write("src/a.cc", "int a( {\n")
        self.expect(1, "0 passed, 2 failed", "--all")

    def test_a_file_that_is_not_reached_fails(self):
        self.write("src/b.cc", "int b() { return 3; }\n")
        self.expect(1, "not reached: src/b.cc", "--seconds", "0")
        self.write("src/unused.h", "#pragma once\n")
        self.expect(1, "not reached: src/unused.h")

    def test_other_checks_void_the_record(self):
        self.write(".clang-tidy", CONFIG.replace("core.*", "core.*,bugprone-*"))
        self.expect(0, "3 passed")


if __name__ == "__main__":
    unittest.main()
