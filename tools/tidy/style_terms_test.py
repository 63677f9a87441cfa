#!/usr/bin/env python3
"""Shows each writing rule failing and passing."""

import pathlib
import re
import tempfile
import unittest

import style_check
import style_terms
from style_source import Source
from style_terms import ProtocolComment


def check(files, protocols=()):
    sources = [Source(".", path, text, {}) for path, text in files.items()]
    return style_terms.check(sources, protocols)


def lines(path, text):
    return [int(violation.split(":")[1]) for violation in check({path: text})]


class RetiredTermTest(unittest.TestCase):
    def test_message_names_the_standard_term(self):
        self.assertEqual(check({"a.md": "Title\n\nThe Home Shard leads.\n"}),
                         ["a.md:3: retired-term: 'home shard' is retired; "
                          "the standard term is: meta shard"])

    def test_every_phrase_fails_and_its_term_passes(self):
        examples = ["home shards", "staged write", "stand-in", "made good", "janitor", "errands",
                    "turned away", "keeps its past", "reads of the past", "former rows",
                    "fixes a moment", "closed moment", "news of keys", "events of keys",
                    "copies in clients", "appointed shard", "parted copies", "memory table",
                    "merge of files"]
        self.assertEqual(len(examples), len(style_terms.RETIRED))
        for example, term in zip(examples, style_terms.RETIRED.values()):
            for path, form in (("a.md", "{}.\n"), ("a.cc", "f();  // {}\n"), ("a.h", "/* {} */")):
                with self.subTest(example=example, path=path):
                    [violation] = check({path: form.format(example)})
                    self.assertTrue(violation.endswith(term))
                    self.assertEqual(check({path: form.format(term)}), [])

    def test_wrapped_phrase_fails(self):
        self.assertEqual(lines("a.cc", "f();\n  // the home\n  // shard\n"), [2])
        self.assertEqual(lines("a.md", "the home\nshard\n"), [1])
        self.assertEqual(lines("a.cc", "// home\nf();  // shard\n"), [])

    def test_ordinary_english_passes(self):
        self.assertEqual(lines("a.md", "An expiry in the past. An in-memory table. It made good "
                                       "progress. The departed replica. kv_janitor_stops\n"), [])

    def test_code_and_literals_pass(self):
        for text in ('f("home shard");', 'f("// janitor");', 'f(R"(\n// janitor\n)");',
                     "int janitor;", "// Replies `keeps its past`.", "// `home\n// shard`"):
            self.assertEqual(lines("a.cc", text + "\n"), [], text)
        for text in ("`janitor`", "``a ` janitor``", "```sh\njanitor\n\njanitor\n```",
                     "~~~\njanitor\n~~~", "[a](janitor.md)"):
            self.assertEqual(lines("a.md", text + "\n"), [], text)

    def test_prose_next_to_code_fails(self):
        self.assertEqual(lines("a.md", "```\na\n```\n`a` janitor `b`\n"), [4])
        self.assertEqual(lines("a.md", "a ` b\n\njanitor `c`\n"), [3])
        self.assertEqual(lines("a.cc", 'f("`");  // janitor `a`\n'), [1])

    def test_other_languages_are_not_checked(self):
        self.assertEqual(check({"a.py": "# janitor\n", "a.js": "// janitor\n"}), [])


MOVE = "// Move: moves.\n//\n// Invariant: one owner.\n//\n// Failures:\n// - A crash: retried.\n"
SPLIT = MOVE.replace("Move", "Split")


class ProtocolCommentTest(unittest.TestCase):
    def assert_fails(self, text, expected, names=("Move",)):
        [violation] = check({"a.h": text}, [ProtocolComment("a.h", name) for name in names])
        self.assertRegex(violation, "^a.h:1: protocol-comment: .*" + re.escape(expected))

    def test_complete_comments_pass(self):
        move, split = ProtocolComment("a.h", "Move"), ProtocolComment("a.h", "Split")
        self.assertEqual(check({"a.h": MOVE + "#pragma once\n"}, [move]), [])
        self.assertEqual(check({"a.h": MOVE.replace("ant: ", "ants:\n// - ")}, [move]), [])
        self.assertEqual(check({"a.h": MOVE + SPLIT}, [move, split]), [])

    def test_missing_file_fails(self):
        [violation] = check({}, [ProtocolComment("a.h", "Move")])
        self.assertIn("the file for 'Move' is missing", violation)

    def test_missing_name_fails(self):
        for text in ("", SPLIT, "#pragma once\n" + MOVE):
            self.assert_fails(text, "starts with 'Move:'")

    def test_missing_or_empty_section_fails(self):
        self.assert_fails(MOVE.replace("Invariant", "Note"), "lacks 'Invariant:'")
        self.assert_fails(MOVE.replace(" one owner.", ""), "lacks 'Invariant:'")
        self.assert_fails(MOVE.replace("Failures", "Notes"), "lacks 'Failures:'")
        self.assert_fails(MOVE.replace("// - A crash: retried.\n", ""), "lacks 'Failures:'")

    def test_each_protocol_of_a_file_needs_its_own_sections(self):
        names = ("Move", "Split")
        self.assert_fails(MOVE.replace("Failures", "Notes") + SPLIT, "'Move' lacks", names)
        self.assert_fails(MOVE + SPLIT.replace("Invariant", "Note"), "'Split' lacks", names)


class WiringTest(unittest.TestCase):
    def test_style_check_runs_both_rules(self):
        with tempfile.TemporaryDirectory() as tmp:
            root = pathlib.Path(tmp)
            (root / "cmake").mkdir()
            (root / "cmake" / "edges.cmake").write_text("")
            (root / "README.md").write_text("janitor\n")
            rules = [violation.split(": ")[1] for violation in style_check.check(root)]
        self.assertEqual(rules,
                         ["retired-term"] + ["protocol-comment"] * len(style_terms.PROTOCOLS))


if __name__ == "__main__":
    unittest.main()
