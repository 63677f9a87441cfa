"""The laboratory's exports: a site never overwrites existing files, and the README's picture
matches the program's current output. The list of protocols names each family once."""

import pathlib
import subprocess
import sys
import tempfile
from xml.etree import ElementTree

from harness import binary
from start_test import expect_refusal, run

FAILED, USAGE = 1, 2
ROOT = pathlib.Path(__file__).resolve().parents[2]
PICTURE = "docs/lab/leader_crash.svg"
DRAW = ["lab", "run", "raft", "--scenario", "leader_crash", "--animated", "--out"]


def check_picture(folder):
    drawn = folder / "drawn.svg"
    assert run(*DRAW, str(drawn))[0] == 0
    ElementTree.parse(drawn)
    assert drawn.read_bytes() == (ROOT / PICTURE).read_bytes(), \
        f"{PICTURE} is not what the program draws; renew it: ostraka {' '.join(DRAW)} {PICTURE}"
    assert f"]({PICTURE})" in (ROOT / "README.md").read_text()
    expect_refusal([*DRAW, str(folder / "drawn.html")], USAGE, "--animated", ".svg")
    expect_refusal(DRAW[:-1], USAGE, "--animated", "--out")


def check_site(folder):
    site = folder / "new" / "site"
    export = ["lab", "export", "--site", str(site)]
    expect_refusal(export[:2], USAGE, "--site")
    expect_refusal([*export[:3], ""], USAGE, "--site")
    expect_refusal([*export, "two_generals", "raft/leader_crush"], USAGE, "'leader_crash'")
    assert not site.parent.exists(), "nothing is written when one choice is wrong"
    assert run(*export, "two_generals")[0] == 0
    assert sorted(path.name for path in site.iterdir()) == ["data", "index.html", "static"]

    own = folder / "own"
    own.mkdir()
    (own / "index.html").write_text("mine")
    expect_refusal([*export[:3], str(own), "two_generals"], FAILED, "'index.html'", "another")
    assert [path.read_text() for path in own.iterdir()] == ["mine"]
    (own / "index.html").rename(own / "notes.txt")
    assert run(*export[:3], str(own), "two_generals")[0] == 0
    assert (own / "notes.txt").read_text() == "mine"
    expect_refusal([*export[:3], str(own / "notes.txt"), "two_generals"], FAILED, "Not a directory")


def check_list():
    listed = subprocess.run([binary(), "lab", "list"], capture_output=True, text=True, check=True)
    families = [line for line in listed.stdout.splitlines() if line[:1].strip()]
    assert "agreement" in families and len(set(families)) == len(families), families


def main():
    check_list()
    with tempfile.TemporaryDirectory(prefix="ostraka-lab-") as name:
        check_picture(pathlib.Path(name))
        check_site(pathlib.Path(name))
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
