#!/usr/bin/env python3
"""Checks the links of the manual, and prints `path:line: message` for each broken link.

In Markdown files, every relative link must lead to a file or folder of the repository, and its
anchor to a heading. In other text files, every path of a Markdown file under docs/ must exist, with
its anchor, unless it has a placeholder in capitals. External URLs are not fetched.
"""

import argparse
import collections
import posixpath
import re
import subprocess
import sys
import urllib.parse
from collections.abc import Iterator
from pathlib import Path

FENCE = re.compile(r"\s*(`{3,}(?=[^`]*$)|~{3,})(.*)")
COMMENT = re.compile(r"<!--.*?-->", re.DOTALL)
CODE_SPAN = re.compile(r"(?<!`)(`+)(?!`)(.+?)(?<!`)\1(?!`)")
HEADING = re.compile(r"^ {0,3}#{1,6} +(.*?)(?: +#+)? *$", re.MULTILINE)
HTML_ANCHOR = re.compile(r'<\w+ [^<>]*?\b(?:id|name)="([^"]+)"')
LINKS = (
    re.compile(r"\]\(\s*<([^<>\n]+)>"),
    re.compile(r"\]\(\s*(?!<)((?:[^\s()]|\([^\s()]*\))+)(?:\s+\"[^\"]*\")?\s*\)"),
    re.compile(r"^ {0,3}\[(?!\^)[^\]\n]+\]: +(\S+)", re.MULTILINE),
    re.compile(r'<\w+ [^<>]*?\b(?:href|src)="([^"]+)"'),
)
EXTERNAL = re.compile(r"[A-Za-z][\w+.-]*:|//")
URL = re.compile(r"\w+://\S+")
# A list in braces names several pages, as in the shell.
MANUAL_PATH = re.compile(r"(?<![\w.-])(docs/[\w./-]*)(?:\{([\w./-]+(?:, ?[\w./-]+)+)\})?"
                         r"(\.md\b(?:#[\w-]+)?)")
PLACEHOLDER = re.compile(r"\b(?!README\b)[A-Z]{2}")


def repository_files(root: Path) -> list[str]:
    """The files that git tracks or would add. A source archive has no git, so all files count."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    try:
        listed = subprocess.run(command, cwd=root, capture_output=True, text=True, check=True)
        names = set(listed.stdout.split("\0"))
    except (OSError, subprocess.CalledProcessError):
        names = {path.relative_to(root).as_posix() for path in root.rglob("*")}
        names = {name for name in names if not name.startswith("build/")}
    return sorted(name for name in names if (root / name).is_file())


def prose(markdown: str) -> str:
    """Blanks fenced code and comments, and keeps the line numbers."""
    lines, opening = [], ""
    for line in markdown.split("\n"):
        fence = FENCE.match(line)
        lines.append("" if opening or fence else line)
        if fence and not opening:
            opening = fence[1]
        elif fence and fence[1].startswith(opening) and not fence[2].strip():
            opening = ""
    return COMMENT.sub(lambda found: "\n" * found[0].count("\n"), "\n".join(lines))


def anchors(markdown: str) -> set[str]:
    """The anchors that GitHub generates. A repeated heading gets the suffixes -1, -2 and so on."""
    text = prose(markdown)
    found = set(HTML_ANCHOR.findall(text))
    seen: collections.Counter[str] = collections.Counter()
    for heading in HEADING.findall(text):
        title = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", heading)
        slug = re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")
        found.add(f"{slug}-{seen[slug]}" if seen[slug] else slug)
        seen[slug] += 1
    return found


def markdown_links(markdown: str) -> Iterator[tuple[int, str]]:
    text = CODE_SPAN.sub("code", prose(markdown))
    for pattern in LINKS:
        for found in pattern.finditer(text):
            if not EXTERNAL.match(found[1]):
                yield text.count("\n", 0, found.start(1)) + 1, found[1]


def manual_paths(text: str) -> Iterator[tuple[int, str]]:
    for number, line in enumerate(text.split("\n"), 1):
        if "docs/" in line:
            for start, choices, end in MANUAL_PATH.findall(URL.sub("", line)):
                paths = (start + choice.strip() + end for choice in choices.split(","))
                yield from ((number, path) for path in paths if not PLACEHOLDER.search(path))


class Repository:
    """Resolves links against the listed files, so that build output cannot satisfy a link."""

    def __init__(self, root: Path) -> None:
        self.texts: dict[str, str] = {}
        self.paths: set[str] = set()
        for name in repository_files(root):
            self.paths.update([name], (folder.as_posix() for folder in Path(name).parents))
            try:
                self.texts[name] = (root / name).read_text(encoding="utf-8")
            except UnicodeDecodeError:
                continue
        self.anchors = {name: anchors(text) for name, text in self.texts.items()
                        if name.endswith(".md")}

    def problem(self, source: str, folder: str, link: str) -> str:
        """Why a link in `source`, relative to `folder`, is broken; empty if it resolves."""
        path, _, anchor = (urllib.parse.unquote(part) for part in link.partition("#"))
        path = path.partition("?")[0]
        target = posixpath.normpath(posixpath.join(folder, path)) if path else source
        if target not in self.paths:
            return "no such file"
        if anchor and target in self.anchors and anchor not in self.anchors[target]:
            return "no such heading"
        return ""


def check(root: Path) -> list[str]:
    repository = Repository(root)
    violations = []
    for name, text in repository.texts.items():
        if name.endswith(".md"):
            folder, links = posixpath.dirname(name), markdown_links(text)
        else:
            folder, links = "", manual_paths(text)
        for line, link in sorted(links):
            if problem := repository.problem(name, folder, link):
                violations.append(f"{name}:{line}: {problem}: {link}")
    return violations


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--root", type=Path, default=Path(__file__).resolve().parents[2],
                        help="the repository to check")
    root = parser.parse_args().root
    if not root.is_dir():
        parser.error(f"{root} is not a folder")
    violations = check(root)
    print(*violations, f"doc_links: {len(violations)} broken links", sep="\n")
    return 1 if violations else 0


if __name__ == "__main__":
    sys.exit(main())
