"""Three nodes under a light mixed load for hours, with backups, a standby, a second site and a
fault every few minutes. No data is lost, and memory, file descriptors, threads, disk use and
latency level off. docs/testing.md has the details."""

import argparse
import contextlib
import os
import pathlib
import random
import sys
import threading
import time
import traceback

import soak_series
from harness import RedisError
from keyspace_kinds import SLOTS, connect
from nemesis_cluster import Violation
from soak_cluster import SoakCluster
from soak_load import PATIENCE, SoakLoad

FAULTS = ("kill", "restart", "pause", "move_leaders", "lose_store", "pause_follower")
FAULT_GAP, SAMPLE_GAP, PROBE_GAP, PROGRESS_GAP = 150, 15, 0.25, 300  # seconds
BACKUP_AGE_MAX = 600  # seconds; ten scheduled backups
JUDGED_MINUTES_MIN = 90  # the warm-up of a shorter run ends before retention has taken effect
MB = 1 << 20


def disk_mb(folder):
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += os.stat(os.path.join(parent, name)).st_blocks * 512
    return total / MB


def resources(node):
    process = pathlib.Path(f"/proc/{node.process.pid}")
    status = dict(line.split(":", 1) for line in (process / "status").read_text().splitlines())
    log_mb = disk_mb(node.folder / "wal")
    return {f"{node.name}_rss_mb": int(status["VmRSS"].split()[0]) / 1024,
            f"{node.name}_fds": len(os.listdir(process / "fd")),
            f"{node.name}_threads": int(status["Threads"]),
            f"{node.name}_disk_mb": disk_mb(node.folder) - log_mb,
            f"{node.name}_wal_mb": log_mb}


class Faults:
    """One at a time. Each method returns when its fault has ended."""

    def __init__(self, cluster, load, rng):
        self.cluster, self.rng = cluster, rng
        self.followers = load.standby.node, load.site.node

    def last(self, what, seconds_max):
        seconds = self.rng.uniform(1, seconds_max)
        self.cluster.say(f"fault: {what} for {seconds:.0f} s")
        time.sleep(seconds)

    def kill(self, is_graceful=False):
        node = self.rng.choice([n for n in self.cluster.nodes if n is not self.cluster.steady])
        if is_graceful:
            node.killed = True
            code = node.stop()
        else:
            self.cluster.kill(node)
        self.last(f"{node.name} is {'stopped' if is_graceful else 'killed'}", 30)
        self.cluster.launch(node)
        node.wait_until_ready()
        assert not is_graceful or code == 0, f"{node.name} stopped with exit code {code}"

    def restart(self):
        self.kill(is_graceful=True)

    def pause(self, nodes=None):
        node = self.rng.choice(nodes or self.cluster.nodes)
        node.pause()
        self.last(f"{node.name} is paused", 20)
        node.resume()

    def pause_follower(self):
        self.pause(self.followers)

    def move_leaders(self):
        node = self.rng.choice(self.cluster.nodes)
        self.cluster.say(f"fault: leaders move to {node.name}")
        self.cluster.admin(node, "leader", "transfer", "--to", node.name)
        for shard in self.cluster.listed("shards"):
            if self.rng.random() < 0.5:
                self.cluster.admin(node, "shard", "transfer", shard["id"], "--to", node.name)

    def lose_store(self):
        self.cluster.store.set_reachable(False)
        self.last("the store is unreachable", 40)
        self.cluster.store.set_reachable(True)


class Soak:
    """A failure is reported at once, but the run goes on: it may have more to show."""

    def __init__(self, cluster, options):
        self.cluster, self.options = cluster, options
        self.rng = random.Random(options.seed)
        self.ending = threading.Event()
        self.load = SoakLoad(cluster, self.ending)
        self.faults = Faults(cluster, self.load, self.fork())
        self.failures = []
        self.began = self.next_progress = 0

    def fork(self):
        return random.Random(self.rng.getrandbits(64))

    def guarded(self, name, action, *arguments):
        try:
            action(*arguments)
        except Exception:  # fails the run at its end
            self.failures.append(name)
            self.cluster.say(f"FAILED: {name}\n{traceback.format_exc()[-3000:]}")
            return False
        return True

    def keep_running(self, name, client, rng):
        while not self.guarded(name, client, rng) and not self.ending.wait(FAULT_GAP):
            pass

    def latencies(self, seconds):
        """Of a client that writes and reads through the steady node for that long."""
        times = {"write": [], "read": []}
        end = time.monotonic() + seconds
        with contextlib.suppress(OSError, RedisError), \
                connect(self.cluster.steady, SLOTS.database) as client:
            while time.monotonic() < end:
                key = f"probe:{len(times['read'])}"
                for kind, command in (("write", ("SET", key, "x")), ("read", ("GET", key))):
                    sent = time.monotonic()
                    client.call(*command)
                    times[kind].append((time.monotonic() - sent) * 1000)
                time.sleep(PROBE_GAP)
        time.sleep(max(0, end - time.monotonic()))
        return {f"{kind}_p{share}_ms": soak_series.percentile(found, share / 100) if found else None
                for kind, found in times.items() for share in (50, 95)}

    def sample(self, file, seconds):
        row = self.latencies(seconds)
        self.cluster.check_nodes()
        self.load.standby.check_running()
        self.load.site.check_running()
        for node in (*self.cluster.nodes, *self.faults.followers):
            row |= resources(node)
        row = {"minute": (time.monotonic() - self.began) / 60, **row,
               "backups_disk_mb": disk_mb(self.cluster.backups),
               "store_disk_mb": disk_mb(self.cluster.store.objects)}
        shown = {name: "" if value is None else round(value, 2) for name, value in row.items()}
        if file.tell() == 0:
            print(*shown, sep=",", file=file)
        print(*shown.values(), sep=",", file=file, flush=True)
        if time.monotonic() >= self.next_progress:
            self.next_progress = time.monotonic() + PROGRESS_GAP
            self.cluster.say(" ".join(f"{name}={value}" for name, value in shown.items()
                                      if name.startswith(("minute", "n1", "write", "b", "store"))))

    def alternate_samples_and_faults(self, file):
        seconds = self.options.minutes * 60
        gap = min(FAULT_GAP, seconds / 12)
        self.began = time.monotonic()
        faults = []
        while True:
            calm_until = time.monotonic() + gap
            while time.monotonic() < calm_until:
                self.sample(file, min(SAMPLE_GAP, gap))
                if time.monotonic() >= self.began + seconds:
                    return
            faults = faults or self.rng.sample(FAULTS, len(FAULTS))
            fault = faults.pop()
            self.guarded(fault, getattr(self.faults, fault))
            self.guarded(f"the cluster settles after {fault}", self.load.checks.settle)

    def check_backups(self):
        newest = max(each.stat().st_mtime for each in self.cluster.backups.glob("point-*/manifest"))
        assert time.time() - newest < BACKUP_AGE_MAX, "the scheduled backups have stopped"
        for node in self.cluster.nodes:  # so that no point is pruned while it is verified
            self.cluster.retire(node)
        code, output = self.cluster.tool("backup", "verify", self.cluster.backups)
        if code != 0:
            raise Violation(output)

    def check_series(self):
        growing = soak_series.report(self.options.csv)
        if self.options.minutes < JUDGED_MINUTES_MIN:
            print(f"growth fails only a run of at least {JUDGED_MINUTES_MIN} minutes", flush=True)
        elif growing:
            raise Violation(f"these series do not level off: {', '.join(growing)}")

    def play(self):
        self.load.set_up()
        threads = [threading.Thread(target=self.keep_running, args=(name, client, self.fork()),
                                    daemon=True) for name, client in self.load.clients().items()]
        for thread in threads:
            thread.start()
        with open(self.options.csv, "w", encoding="utf-8") as file:
            self.alternate_samples_and_faults(file)
        self.ending.set()
        for thread in threads:
            thread.join(2 * PATIENCE)
            assert not thread.is_alive(), "a client gets no reply"
        self.cluster.say(f"steps: {dict(self.load.done)}")
        for name, check in {**self.load.final_checks(self.fork()),
                            "the backups are recent and intact": self.check_backups,
                            "the series are judged": self.check_series}.items():
            if self.guarded(name, check):
                self.cluster.say(name)
        assert not self.failures, f"seed {self.options.seed} failed: {sorted(set(self.failures))}"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=float, default=120)
    parser.add_argument("--seed", type=int, default=1, help="fixes the choices, but not the timing")
    parser.add_argument("--csv", default="soak.csv", help="file for the samples")
    options = parser.parse_args()
    with SoakCluster(options.seed) as cluster:
        cluster.say(f"seed {options.seed}, {options.minutes:g} minutes, in {cluster.folder}")
        cluster.found()
        soak = Soak(cluster, options)
        with soak.load.standby, soak.load.site:
            try:
                soak.play()
            finally:
                soak.ending.set()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
