"""The object store of a nemesis run: a folder that a fault replaces with a file."""

import ctypes
import pathlib
import subprocess

NAME = "cold"
AT_FDCWD, RENAME_EXCHANGE = -100, 2
# Small caches and frequent jobs, so that faults meet cold reads, uploads and deletions.
FLAGS = ("--store-flush-after", "1s", "--store-collect-every", "1s", "--store-cache-mb", "1",
         "--store-memory-mb", "8")


def store_warnings(node):
    """Of all nodes, as this node knows them."""
    return " ".join(each.get("store_warning", "") for each in node.status()["nodes"]).strip()


class Store:
    def __init__(self, folder):
        self.objects = pathlib.Path(folder, "store")
        self.other = pathlib.Path(folder, "store.other")
        self.objects.mkdir()
        self.other.touch()
        self.url = f"file://{self.objects}"
        self.key_flags = []  # for the nodes, and for `ostraka recover`

    @property
    def add_command(self):
        return ("store", "add", NAME, self.url, "--allow-plaintext", "--keep-unused", "0s")

    def encrypt(self, program):
        key_file = str(self.objects.with_suffix(".key"))
        self.url = f"encrypted+{self.url}"
        for words in (("generate",), ("init", self.url)):
            subprocess.run([program, "key", *words, "--encryption-key-file", key_file], check=True,
                           stdout=subprocess.DEVNULL)
        self.key_flags = ["--store-key-file", key_file]

    def set_reachable(self, is_reachable):
        """Below a file, each request fails with an I/O error and not as a missing object. The
        exchange is atomic for the same reason."""
        if self.objects.is_dir() != is_reachable:
            assert ctypes.CDLL(None).renameat2(AT_FDCWD, bytes(self.objects), AT_FDCWD,
                                               bytes(self.other), RENAME_EXCHANGE) == 0

    def tables(self):
        return list(self.objects.glob("*/*/*.table"))
