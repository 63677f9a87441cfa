"""The object store of a nemesis run: a folder that all nodes reach through one symbolic link."""

import os
import pathlib

NAME = "cold"
# Small caches and frequent jobs, so that faults meet cold reads, uploads and deletions.
FLAGS = ("--store-flush-after", "300ms", "--store-collect-every", "1s", "--store-cache-mb", "1",
         "--store-memory-mb", "1")


class Store:
    def __init__(self, folder):
        self.objects = pathlib.Path(folder, "objects")
        self.link = pathlib.Path(folder, "store")
        self.objects.mkdir()
        self.set_reachable(True)
        self.add_command = ("store", "add", NAME, f"file://{self.link}", "--allow-plaintext")

    def set_reachable(self, is_reachable):
        """Below a file, each request fails with an I/O error and not as a missing object."""
        replacement = self.link.with_name("store.new")
        replacement.symlink_to(self.objects if is_reachable else os.devnull)
        replacement.replace(self.link)

    def tables(self):
        return list(self.objects.glob("*/*/*.table"))
