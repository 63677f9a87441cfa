#!/usr/bin/env python3
"""Tests of header_groups.py: grouping must never hide a missing include."""
import tempfile
import unittest
from pathlib import Path

import header_groups


class HeaderGroupsTest(unittest.TestCase):
    def groups_of(self, files):
        with tempfile.TemporaryDirectory() as folder:
            for name, text in files.items():
                (Path(folder) / name).write_text(text, encoding="utf-8")
            return header_groups.groups_of(Path(folder), {"vector"}, sorted(files))

    def test_headers_that_have_nothing_of_each_other_share_a_group(self):
        files = {"a.h": "struct First {};\n", "b.h": "struct Second {};\n"}
        self.assertEqual(self.groups_of(files), [["a.h", "b.h"]])

    def test_a_header_follows_what_it_includes(self):
        files = {"a.h": '#include "z.h"\nvoid use(First);\n', "z.h": "struct First {};\n"}
        self.assertEqual(self.groups_of(files), [["z.h", "a.h"]])

    def test_a_missing_include_of_ours_is_not_hidden(self):
        files = {"a.h": "struct First {};\n", "b.h": "void use(First);\n"}
        self.assertEqual(self.groups_of(files), [["a.h"], ["b.h"]])

    def test_nor_one_that_came_by_another_header(self):
        files = {"a.h": '#include "z.h"\nstruct Second {};\n', "b.h": "void use(First);\nint x;\n",
                 "z.h": "struct First {};\n"}
        groups = self.groups_of(files)
        self.assertFalse(any("b.h" in group and ("z.h" in group or "a.h" in group)
                             for group in groups if group[0] != "b.h"), groups)

    def test_a_missing_include_of_the_library_is_not_hidden(self):
        files = {"a.h": "#include <chrono>\n", "b.h": "std::chrono::seconds wait();\n"}
        self.assertEqual(self.groups_of(files), [["a.h"], ["b.h"]])
        files["a.h"] = "#include <vector>\n"  # precompiled for every file
        self.assertEqual(self.groups_of(files), [["a.h", "b.h"]])


if __name__ == "__main__":
    unittest.main()
