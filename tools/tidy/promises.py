#!/usr/bin/env python3
"""Checks the lists in tests/promises, which tie each guarantee of the manual to its tests.

Every page in PAGES needs a list. Each row must quote the page, and name tests that exist.
tests/promises/README.md describes the format.
"""
import argparse
import re
import sys
from collections.abc import Iterator
from pathlib import Path

LISTS = "tests/promises"
PAGES = ("CHANGELOG.md", "SECURITY.md", "docs/guarantees.md", "docs/guides/*.md")
# On a case-insensitive file system, SECURITY.md would collide with the security guide's list.
RENAMED = {"CHANGELOG.md": "changelog.md", "SECURITY.md": "threat-model.md"}
LINK = re.compile(r"\[([^\]]*)\]\([^)]*\)")
# How each kind of file defines a test with a given name.
DEFINITIONS = {
    ".cc": r"^(?:\w*TEST\w*|RC_GTEST\w*)\(\s*\w+,\s*{}\s*[,)]",
    ".h": r"^\w*TEST\w*\(\s*\w+,\s*{}\s*\)",
    ".py": r"^\s*def {}\(",
    ".mjs": r"""(?:function|async) {0}\(|\(\s*["'`]{0}["'`]""",
}


def plain(markdown: str) -> str:
    return " ".join(LINK.sub(r"\1", markdown).replace("**", "").split())


def test_exists(root: Path, reference: str) -> bool:
    file, _, name = reference.partition(":")
    path = root / file
    if not path.is_file():
        return False
    if path.suffix == ".scn":
        return not name
    if not name or path.suffix not in DEFINITIONS:
        return False
    definition = DEFINITIONS[path.suffix].format(re.escape(name))
    return re.search(definition, path.read_text(encoding="utf-8"), re.MULTILINE) is not None


def rows_of(path: Path) -> Iterator[tuple[int, list[str]]]:
    for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), start=1):
        if line.startswith("|") and not re.fullmatch(r"\| Promise \| Tests \||[-| ]+", line):
            yield number, [cell.strip() for cell in line.strip().strip("|").split("|")]


def problems_of_row(root: Path, page_text: str, cells: list[str]) -> Iterator[str]:
    if len(cells) != 2 or not cells[0]:
        yield "a row consists of a promise and its tests"
        return
    promise, tests = cells
    if plain(promise) not in page_text:
        yield f"the page does not say: {promise}"
    references = re.findall(r"`([^`]+)`", tests)
    if not references:
        yield f"no test is named for: {promise}"
    yield from (f"no such test: {each}" for each in references if not test_exists(root, each))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--root", type=Path, default=Path(__file__).resolve().parents[2])
    root: Path = parser.parse_args().root
    pages = {RENAMED.get(page.name, page.name): page
             for pattern in PAGES for page in sorted(root.glob(pattern))}
    problems = [f"{LISTS}/{path.name}: no page has this name"
                for path in sorted((root / LISTS).glob("*.md"))
                if path.name not in (*pages, "README.md")]
    promises = 0
    for name, page in pages.items():
        path = root / LISTS / name
        rows = list(rows_of(path)) if path.is_file() else []
        if not rows:
            problems.append(f"{LISTS}/{name}: list the promises of {page.relative_to(root)}")
        text = plain(page.read_text(encoding="utf-8"))
        problems += [f"{LISTS}/{name}:{number}: {problem}"
                     for number, cells in rows for problem in problems_of_row(root, text, cells)]
        promises += len(rows)
    print(*problems, f"promises: {promises} listed, {len(problems)} problems", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
