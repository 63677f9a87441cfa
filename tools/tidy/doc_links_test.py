"""Plants broken links in a small repository and checks that doc_links.py finds exactly those."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

TOOL = Path(__file__).with_name("doc_links.py")
DOCS = "docs"  # interpolated below, so that the tool finds no broken path in this file
GUIDE = """# The `SCAN` guide: a_b, [link](#limits)
## Limits
## Limits
```sh
# Not a heading
```
<a id="explicit"></a>
"""


class DocLinks(unittest.TestCase):
    def broken(self, files: dict[str, str], git: bool = True) -> list[str]:
        with tempfile.TemporaryDirectory() as folder:
            for name, text in {f"{DOCS}/guide.md": GUIDE, **files}.items():
                path = Path(folder, name)
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_text(text, encoding="utf-8")
            Path(folder, "image.png").write_bytes(b"\x89PNG\xff")
            if git:
                subprocess.run(["git", "init", "-q", folder], check=True)
            done = subprocess.run([sys.executable, TOOL, "--root", folder], capture_output=True,
                                  text=True, check=False)
        self.assertEqual(done.stderr, "")
        found = done.stdout.splitlines()[:-1]
        self.assertEqual(done.returncode, 1 if found else 0)
        return found

    def test_valid_links_pass(self) -> None:
        page = """# Top
[a](guide.md#the-scan-guide-a_b-link) [b](guide.md#limits-1 "title") [c](guide.md#explicit)
[d](#top) ![e](../image.png) [f](../src/) [g](../src/a%20b.cc#L1) [h](<../src/a b.cc>) [i](..)
[j](https://example.org/missing.md)
"""
        self.assertEqual(self.broken({f"{DOCS}/page.md": page, "src/a b.cc": ""}), [])

    def test_missing_files_in_every_link_syntax(self) -> None:
        page = '[`a`](a.md)\n![b](b.svg)\n[c]: c.md\n<img src="d.png">\n[two\nlines](../e.md)\n'
        expected = [(1, "a.md"), (2, "b.svg"), (3, "c.md"), (4, "d.png"), (6, "../e.md")]
        for git in (True, False):
            self.assertEqual(self.broken({"p.md": page}, git),
                             [f"p.md:{line}: no such file: {link}" for line, link in expected])

    def test_missing_headings(self) -> None:
        links = ["guide.md#limits-2", "guide.md#not-a-heading", "guide.md#Limits", "#limits"]
        page = "".join(f"[a]({link})\n" for link in links)
        self.assertEqual(self.broken({f"{DOCS}/p.md": page}),
                         [f"{DOCS}/p.md:{line}: no such heading: {link}"
                          for line, link in enumerate(links, 1)])

    def test_code_and_comments_are_not_links(self) -> None:
        page = "`[a](a)`\n````\n```\n[b](b)\n````\n<!--\n[c](c) -->\n[d](d)\n"
        self.assertEqual(self.broken({"p.md": page}), ["p.md:8: no such file: d"])

    def test_ignored_files_are_neither_checked_nor_targets(self) -> None:
        files = {".gitignore": "out\n", "out/a.md": "[b](b)", "p.md": "[a](out/a.md)"}
        self.assertEqual(self.broken(files), ["p.md:1: no such file: out/a.md"])

    def test_manual_paths_in_other_files(self) -> None:
        source = (f"// See {DOCS}/guide.md#limits and https://example.org/{DOCS}/other.md.\n"
                  f"// See {DOCS}/{{guide,gone}}.md.\n// See ../{DOCS}/guide.md#gone.\n"
                  f"// Add {DOCS}/NAME.md to {DOCS}/README.md.\n")
        self.assertEqual(self.broken({"src/a.cc": source}),
                         [f"src/a.cc:2: no such file: {DOCS}/gone.md",
                          f"src/a.cc:3: no such heading: {DOCS}/guide.md#gone",
                          f"src/a.cc:4: no such file: {DOCS}/README.md"])


if __name__ == "__main__":
    unittest.main()
