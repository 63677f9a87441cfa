"""A node runs for three months, on clocks that are moved forward: it keeps serving, its keys expire
on time, and it reports its certificate before and after the end."""

import pathlib

from backups import ask
from certificates import DAY, Authority
from clock_shift import ClockShift
from harness import Cluster, free_ports, wait_until

CERTIFICATE_DAYS, NOTICE_DAYS, KEY_DAYS = 90, 30, 55
# 25 and 50 days are just beyond 2^31 and 2^32 ms.
DAYS = (0, 25, 50, 54, 56, 59, 61, 89, 91)


def certificate_findings(node):
    return [each["kind"] for each in node.admin("health")["findings"]
            if each["kind"].startswith("certificate")]


def check_day(node, day):
    assert ask(node, 0, ("SET", "day", day), ("EXISTS", "brief")) == ["OK", day < KEY_DAYS], day
    assert f"uptime_in_days:{day}\r\n".encode() in ask(node, 0, ("INFO", "server"))[0], day
    expected = (["certificate_expired"] if day > CERTIFICATE_DAYS else
                ["certificate_expiring"] if day > CERTIFICATE_DAYS - NOTICE_DAYS else [])
    wait_until(lambda: certificate_findings(node) == expected, f"day {day} has {expected}")


def main():
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        own = Authority(pathlib.Path(cluster.folder), "ca").issue("own", days=CERTIFICATE_DAYS)
        node.flags += ["--redis-tls", f"127.0.0.1:{free_ports(1)[0]}",
                       "--tls-cert-file", str(own.cert), "--tls-key-file", str(own.key)]
        clock = ClockShift(node)
        node.start()
        ask(node, 0, ("SET", "brief", 1, "EX", KEY_DAYS * DAY))
        for day in DAYS:
            clock.set_wall(day * DAY)
            clock.set_monotonic(day * DAY)
            check_day(node, day)
        assert node.stop() == 0, node.last_line()
    print("ok")


if __name__ == "__main__":
    main()
