"""What clients find in a cluster that has taken over, as a standby or through a restore."""

import sys
import tempfile

from backups import ask, create, restore, running
from harness import wait_until
from program import end
from standbys import follow, standby_order, wait_for_status


def setting(cluster, name):
    return ask(cluster.nodes[0], 0, ("CONFIG", "GET", name))[0][1]


def configure(cluster, *words):
    ask(cluster.nodes[0], 0, ("CONFIG", "SET", *words))


def switch_to(standby, primary):
    standby_order(standby, "switchover")
    wait_for_status(primary, role="standby", state="following")


def check_settings_follow(primary, standby):
    def follows(source, copy, value):
        configure(source, "slowlog-max-len", value)
        wait_until(lambda: setting(copy, "slowlog-max-len") == value, "the setting follows")
    configure(standby, "latency-monitor-threshold", 900)
    configure(primary, "notify-keyspace-events", "Ex", "latency-monitor-threshold", 800)
    follows(primary, standby, b"5")
    assert setting(standby, "notify-keyspace-events") == b"xE"
    switch_to(standby, primary)
    follows(standby, primary, b"6")
    switch_to(primary, standby)
    follows(primary, standby, b"7")
    assert setting(standby, "latency-monitor-threshold") == b"900"


def check_restore(source):
    ask(source.nodes[0], 0, ("SET", "k", "saved"))
    with tempfile.TemporaryDirectory() as folder, running(1) as target:
        end(create(folder, source.nodes[0]))
        configure(target, "slowlog-max-len", 99)
        end(restore(folder, target.nodes[0]), 0, "setting notify-keyspace-events is restored")
        assert setting(target, "notify-keyspace-events") == b"xE"
        assert setting(target, "slowlog-max-len") == b"99"


def main():
    with running(1) as primary, running(1) as standby:
        follow(standby, primary)
        check_settings_follow(primary, standby)
        check_restore(primary)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
