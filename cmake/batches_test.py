#!/usr/bin/env python3
"""Tests of batches.py: batching must never change what a name refers to."""
import tempfile
import unittest
from pathlib import Path

from batches import batches_of


def inside(namespace, text):
    return f"namespace {namespace} {{\n{text}\n}}  // namespace {namespace}\n"


def private(text, namespace="a"):
    return inside(namespace, f"namespace {{\n{text}\n}}  // namespace")


def batched(*texts, most=10_000):
    with tempfile.TemporaryDirectory() as folder:
        paths = [Path(folder) / str(number) for number in range(len(texts))]
        for path, text in zip(paths, texts):
            path.write_text(text)
        return [[int(source.path.name) for source in batch] for batch in batches_of(most, paths)]


class Batches(unittest.TestCase):
    def test_the_same_private_name_parts_files(self):
        for text in ("int f() {}", "constexpr int kA =\n    1;", "struct S {};", "#define M 1"):
            self.assertEqual(batched(private(text), private(text)), [[0], [1]], text)

    def test_enumerators_are_names(self):
        self.assertEqual(batched(private("enum A { x, y };"), private("int y() {}")), [[0], [1]])

    def test_not_when_their_namespaces_differ(self):
        self.assertEqual(batched(private("int f() {}"), private("int f() {}", "b")), [[0, 1]])

    def test_who_calls_another_function_of_that_name_comes_first(self):
        self.assertEqual(batched(private("int f() {}"), inside("a::b", "int g() { f(); }")),
                         [[1, 0]])

    def test_a_public_function_parts_nothing(self):
        self.assertEqual(batched(inside("a", "int f() { g(); }"), inside("a", "int g() { f(); }")),
                         [[0, 1]])

    def test_a_batch_has_a_size(self):
        self.assertEqual(batched("\n" * 6, "\n" * 6, "\n" * 4, most=10), [[0, 2], [1]])


if __name__ == "__main__":
    unittest.main()
