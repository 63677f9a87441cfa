"""Slows down a server's reads of its tables through a preloaded library (slow_disk.cc)."""

import mmap
import os
import struct

from harness import Node

DELAY, GENERATION, MAIN_WAITS, OTHER_WAITS = range(4)  # the fields of the shared memory
FIELD = struct.Struct("=q")


def slow_disk_library() -> str:
    """Empty if the library was not built."""
    library = os.environ.get("OSTRAKA_SLOW_DISK_LIBRARY", "")
    return library if os.path.exists(library) else ""


class SlowDisk:
    """The disk of one node, from its next start on. At first a read takes no time."""

    def __init__(self, node: Node) -> None:
        path = f"{node.folder}.disk"
        with open(path, "w+b") as file:
            file.truncate(4 * FIELD.size)
            self.memory = mmap.mmap(file.fileno(), 0)
        node.prefix = [*node.prefix, "env", f"LD_PRELOAD={slow_disk_library()}",
                       f"OSTRAKA_SLOW_DISK={path}"]

    def _get(self, field: int) -> int:
        return int(FIELD.unpack_from(self.memory, field * FIELD.size)[0])

    def _set(self, field: int, value: int) -> None:
        # One store, because pack_into() first clears the field.
        memoryview(self.memory).cast("q")[field] = value

    def set_delay(self, seconds: float) -> None:
        """Sets the time of each read that misses the page cache."""
        self._set(DELAY, int(seconds * 1e6))

    def hold(self) -> None:
        """Such reads do not end until set_delay()."""
        self._set(DELAY, -1)

    def drop_page_cache(self) -> None:
        self._set(GENERATION, self._get(GENERATION) + 1)

    def reactor_waits(self) -> int:
        """The reads that have made the main thread, which runs the reactor, wait."""
        return self._get(MAIN_WAITS)

    def other_waits(self) -> int:
        return self._get(OTHER_WAITS)
