"""Checks the version that version_source.cmake writes, inside and outside a git repository."""

import pathlib
import re
import subprocess
import tempfile
import unittest

SCRIPT = pathlib.Path(__file__).resolve().with_name("version_source.cmake")


class VersionSource(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.output = self.root / "version.cc"

    def git(self, *words):
        return subprocess.run(
            ["git", "-C", self.root, "-c", "user.name=test", "-c", "user.email=test@example.org",
             "-c", "commit.gpgsign=false", "-c", "core.hooksPath=/dev/null", *words],
            check=True, capture_output=True, text=True).stdout.strip()

    def commit(self, text):
        self.git("init")
        (self.root / "file").write_text(text)
        self.git("add", "file")
        self.git("commit", "-m", text)
        return self.git("rev-parse", "HEAD")[:8]

    def version(self, folder=".", commit=""):
        subprocess.run(["cmake", f"-DSOURCE_DIR={self.root / folder}", "-DVERSION=1.2.3",
                        f"-DCOMMIT={commit}", f"-DOUTPUT={self.output}", "-P", SCRIPT],
                       check=True, capture_output=True)
        return re.search(r'return "(.*)";', self.output.read_text()).group(1)

    def test_follows_commits_and_changes(self):
        for text in ("one", "two"):
            commit = self.commit(text)
            self.assertEqual(self.version(), f"1.2.3+{commit}")
        (self.root / "file").write_text("changed")
        self.assertEqual(self.version(), f"1.2.3+{commit}.dirty")

    def test_the_same_commit_leaves_the_file_alone(self):
        self.commit("one")
        self.version()
        before = self.output.stat()
        self.version()
        self.assertEqual(self.output.stat().st_mtime_ns, before.st_mtime_ns)

    def test_outside_git(self):
        self.assertEqual(self.version(), "1.2.3")
        self.assertEqual(self.version(commit="abc123"), "1.2.3+abc123")
        with self.assertRaises(subprocess.CalledProcessError):
            self.version(commit='a"b')

    def test_sources_inside_another_repository_do_not_get_its_commit(self):
        self.commit("one")
        (self.root / "unpacked").mkdir()
        self.assertEqual(self.version("unpacked"), "1.2.3")


if __name__ == "__main__":
    unittest.main()
