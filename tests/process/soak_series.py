"""Decides whether the series of a soak run level off. `soak_series.py FILE.csv` judges a run again.

The first quarter of the run is warm-up, and the rest is cut into three equal windows. A window's
level is its 10th percentile: logs, compactions and backups rise and fall, but only a leak lifts
their troughs. A series grows if its level rises by more than its tolerance from each window to the
next, or if the last level is more than the tolerance above one and a half times both others. So a
single small step passes.

The write-ahead log grows in steps of 64 MiB until it has its history of 128 MiB, which can take a
lightly loaded node longer than the run. Its level only has to stay below a limit."""

import collections
import csv
import sys

WINDOWS = 3
# By the end of the series' name: the tolerance is this share of the level, plus this amount.
TOLERANCES = {"rss_mb": (0.01, 1), "disk_mb": (0.02, 1), "fds": (0, 2), "threads": (0, 1),
              "ms": (0.2, 0.5)}
WAL_MB_MAX = 450  # the 256 MiB that a shard may pin, and three more segments

Verdict = collections.namedtuple("Verdict", "name levels grows")


def percentile(values, share):
    return sorted(values)[int(len(values) * share)]


def levels_of(points):
    """`points` are (minute, value), in order. None if a window has no sample."""
    windows = [[] for _ in range(WINDOWS + 1)]
    for minute, value in points:
        windows[min(WINDOWS, int(minute / points[-1][0] * len(windows)))].append(value)
    return [percentile(window, 0.1) for window in windows[1:]] if all(windows[1:]) else None


def judge(name, points):
    levels = levels_of(points)
    if levels is None:
        return Verdict(name, [], True)
    if name.endswith("wal_mb"):
        return Verdict(name, levels, levels[-1] > WAL_MB_MAX)
    share, amount = next(each for unit, each in TOLERANCES.items() if name.endswith(unit))
    tolerance = share * levels[0] + amount
    keeps_rising = all(later - earlier > tolerance for earlier, later in zip(levels, levels[1:]))
    return Verdict(name, levels, keeps_rising or levels[-1] > 1.5 * max(levels[:-1]) + tolerance)


def report(path):
    """Prints the levels of every series in the file, and returns the names of those that grow."""
    with open(path, encoding="utf-8", newline="") as file:
        rows = list(csv.DictReader(file))
    verdicts = [judge(name, [(float(row["minute"]), float(row[name])) for row in rows if row[name]])
                for name in rows[0] if name != "minute"]
    for name, levels, grows in verdicts:
        shown = "".join(f"{level:10.1f}" for level in levels) or "   too few samples"
        print(f"  {name:20}{shown}{'   GROWS' if grows else ''}", flush=True)
    return [verdict.name for verdict in verdicts if verdict.grows]


if __name__ == "__main__":
    sys.exit(bool(report(sys.argv[1])))
