"""Shifts the clocks of individual servers through a preloaded library (clock_shift.cc)."""

import mmap
import os
import struct

from harness import skip


class ClockShift:
    """The clocks of one node, from its next start on."""

    def __init__(self, node):
        library = os.environ.get("OSTRAKA_CLOCK_LIBRARY", "")
        if not os.path.exists(library):
            skip("OSTRAKA_CLOCK_LIBRARY does not name the library that moves clocks")
        path = f"{node.folder}.clock"
        with open(path, "wb") as file:
            file.write(bytes(16))
        with open(path, "r+b") as file:
            self.memory = mmap.mmap(file.fileno(), 16)
        node.prefix = ["env", f"LD_PRELOAD={library}", f"CLOCK_SHIFT_FILE={path}"]

    def _set(self, offset, seconds):
        struct.pack_into("=q", self.memory, offset, int(seconds * 1e9))

    def set_wall(self, seconds):
        """Sets the wall clock's offset from the machine's clock."""
        self._set(0, seconds)

    def set_monotonic(self, seconds):
        """Sets the monotonic clock's offset."""
        self._set(8, seconds)
