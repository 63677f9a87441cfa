"""kill -9 storm: random nodes, now and then all at once, are killed and started again under load.
Nothing acknowledged is lost, no element of a list or set is doubled, the history is linearizable,
every start costs little."""

import os
import sys
import time

from harness import Cluster
from workload import Load, seconds, seeded

START_LIMIT = 2.0  # seconds of processor time from exec to 'ready to serve'


def processor_seconds(node):
    with open(f"/proc/{node.process.pid}/stat", encoding="ascii") as stat:
        fields = stat.read().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def restart(victims):
    for node in victims:
        node.start(wait=False)
    dearest = 0.0
    for node in victims:
        node.wait_until_ready()
        dearest = max(dearest, processor_seconds(node))
    return dearest


def storm(cluster, load, rng, duration):
    kills, dearest, whole = 0, 0.0, 0
    end = time.monotonic() + duration
    while time.monotonic() < end:
        load.wait_for_progress(30)
        time.sleep(rng.uniform(0.1, 1.2))
        every_one = rng.random() < 0.2 or whole == 0 and time.monotonic() > end - duration / 2
        victims = list(cluster.nodes) if every_one else [rng.choice(cluster.nodes)]
        for node in victims:
            node.kill()
        kills += len(victims)
        whole += every_one
        time.sleep(rng.uniform(0.0, 1.5))
        dearest = max(dearest, restart(victims))
    print(f"  {kills} kills, {whole} times all at once", flush=True)
    print(f"  the dearest start took {dearest:.2f} s of a processor", flush=True)
    assert dearest < START_LIMIT, f"a start took {dearest:.2f} s of a processor"


def main():
    rng = seeded()
    with Cluster(3) as cluster:
        cluster.start_all()
        cluster.wait_for_leader()
        with Load(cluster, rng, elements=True) as load:
            storm(cluster, load, rng, seconds(14))
            recovered = load.wait_for_progress(50)
            print(f"  going on {recovered:.2f} s after the last start", flush=True)
        cluster.wait_until_whole()
        load.judge()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
