"""Plants wrong rows in a small repository and checks that promises.py finds them."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

TOOL = Path(__file__).with_name("promises.py")
FILES = {
    "SECURITY.md": "A **deleted** user's [connections](x.md)\nare closed.\n",
    "a_test.cc": "TEST_F(Users,\n       AreClosed) {}\n// TEST(Users, Removed) {}\n",
    "a_test.py": "def check_closed(node):\n    check_other(node)\n",
    "a.scn": "",
}


class Promises(unittest.TestCase):
    def problems(self, row, name="threat-model.md"):
        table = f"# Title\n\n| Promise | Tests |\n|---|---|\n{row}\n"
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "tests/promises").mkdir(parents=True)
            for path, text in {**FILES, f"tests/promises/{name}": table}.items():
                Path(folder, path).write_text(text, encoding="utf-8")
            done = subprocess.run([sys.executable, TOOL, "--root", folder], capture_output=True,
                                  text=True, check=False)
        found = "\n".join(done.stdout.splitlines()[:-1])
        self.assertEqual((done.returncode, done.stderr), (1 if found else 0, ""))
        return found

    def test_a_quotation_ignores_links_emphasis_and_line_breaks(self):
        tests = "`a_test.cc:AreClosed`, `a_test.py:check_closed`, `a.scn`"
        self.assertEqual(self.problems(f"| deleted user's connections are closed | {tests} |"), "")

    def test_a_reworded_promise_is_found(self):
        self.assertIn("model.md:5: the page does not say", self.problems("| open | `a.scn` |"))

    def test_a_missing_test_is_found(self):
        for test in ("a_test.cc:Are", "a_test.cc:Removed", "a_test.cc", "a_test.py:check_other",
                     "b.scn"):
            self.assertIn(f"no such test: {test}", self.problems(f"| closed | `a.scn`, `{test}` |"))
        self.assertIn("no test is named", self.problems("| closed | later |"))
        self.assertIn("a row consists", self.problems("| closed |"))

    def test_pages_and_lists_correspond(self):
        found = self.problems("| closed | `a.scn` |", name="other.md")
        self.assertIn("no page has this name", found)
        self.assertIn("list the promises of SECURITY.md", found)


if __name__ == "__main__":
    unittest.main()
