"""The rule of the soak test accepts series that level off, and rejects slow leaks under them."""

import random

from soak_series import judge

MINUTES = [step / 4 for step in range(1, 481)]


def grows(name, value_at):
    return judge(name, [(minute, value_at(minute)) for minute in MINUTES]).grows


def check_memory_and_disk(rng):
    for period in (1, 4, 7, 13):
        phase = rng.uniform(0, period)

        def healthy(minute, period=period, phase=phase):
            """Warms up for 20 minutes, and has a saw-tooth of 40 MB and noise."""
            tooth = (minute + phase) % period / period
            return 5 * min(minute, 20) + 40 * tooth + rng.uniform(0, 3)

        for name in ("n1_rss_mb", "n1_disk_mb"):
            assert not grows(name, healthy), (name, period)
            assert not grows(name, lambda minute: healthy(minute) + 32 * (minute > 50)), period
            # 15 MB per hour, which is less in the whole run than one tooth.
            assert grows(name, lambda minute: healthy(minute) + minute / 4), (name, period)
            assert grows(name, lambda minute: healthy(minute) + 20 * max(0, minute - 85)), period


def check_descriptors_and_threads(rng):
    assert not grows("n1_fds", lambda minute: 100 + rng.randrange(30))
    assert grows("n1_fds", lambda minute: 100 + rng.randrange(10) + minute // 5)  # one per fault
    assert not grows("n1_threads", lambda minute: min(30, 10 + minute))
    assert grows("n1_threads", lambda minute: 30 + minute // 10)


def check_latency(rng):
    assert not grows("write_p50_ms", lambda minute: 2 + rng.expovariate(1) + 50 * (minute % 9 < 3))
    assert grows("write_p50_ms", lambda minute: 2 + rng.expovariate(1) + minute / 15)


def main():
    rng = random.Random(1)
    check_memory_and_disk(rng)
    check_descriptors_and_threads(rng)
    check_latency(rng)
    assert not grows("n1_wal_mb", lambda minute: 129 + 64 * min(4, minute // 20))
    assert grows("n1_wal_mb", lambda minute: 129 + 64 * (minute // 10))  # is never truncated
    assert judge("n1_fds", [(1, 100), (120, 100)]).grows, "missing samples must not pass"
    print("ok")


if __name__ == "__main__":
    main()
