"""Real servers under faults, while an operator issues admin commands concurrently and clients use
every kind of keyspace. When the faults have ended, every accepted operation has finished or failed,
every key is readable and writable, the histories are correct, and no node has aborted.

The seed fixes the schedule and the choices, but not the timing. docs/testing.md has the details."""

import argparse
import collections
import contextlib
import os
import random
import sys
import threading
import time
import traceback

from keyspace_kinds import HOME, KEYSPACES, RANGES, SLOTS
from namespaces import Network, enter
from nemesis_caches import CacheClient
from nemesis_changes import Bank
from nemesis_checks import Checks
from nemesis_clients import Clients
from nemesis_cluster import HOSTS, MEMBER, ZONES, NemesisCluster, Violation
from nemesis_disasters import DISASTERS, Disasters
from nemesis_etcd import EtcdWorkload
from nemesis_faults import FAULTS, Faults
from nemesis_health import HealthWatch
from nemesis_log_replicas import PLAIN, TWO_LAYERS, TWO_SITES, by_zone
from nemesis_operator import OPERATIONS, Operator
from nemesis_ranges import RangeClient
from nemesis_redis import PROGRAM as REDIS_SERVER, RedisReplica
from nemesis_retries import RetryingClient
from nemesis_sentinel import SentinelClient
from nemesis_sites import SecondSite
from nemesis_standby import Standby
from nemesis_store import NAME as STORE_NAME, Store
from s3_server import BUCKET, S3Server, weed
from slow_disk import slow_disk_library

CLIENTS = 6
OPERATION_GAP, FAULT_GAP = 0.4, 2  # mean seconds from one to the next


def schedule(rng, names, gap, seconds):
    """(time, name) in order. Every name comes once before any comes again, and at least once."""
    count = max(len(names), round(seconds / gap)) if names else 0
    drawn = []
    while len(drawn) < count:
        drawn += rng.sample(names, len(names))
    return list(zip(sorted(rng.uniform(0, seconds) for _ in range(count)), drawn))


class Tasks:
    """Threads whose failures fail the run. At most one thread per name runs at a time."""

    def __init__(self):
        self.threads = {}
        self.failures = []
        self.succeeded = collections.Counter()

    def start(self, name, action, *arguments):
        def guarded():
            try:
                self.succeeded[name] += bool(action(*arguments))
            except Exception as error:  # raised again by running()
                self.failures.append(error)
        if name not in self.running():
            self.threads[name] = threading.Thread(target=guarded, daemon=True)
            self.threads[name].start()

    def running(self):
        names = [name for name, thread in self.threads.items() if thread.is_alive()]
        if self.failures:
            raise self.failures[0]
        return names


class Run:
    def __init__(self, cluster, options, seed):
        self.cluster, self.options = cluster, options
        self.rng = random.Random(seed)
        self.ending = threading.Event()
        self.clients = Clients(cluster)
        self.operator = Operator(cluster, self.ending)
        self.checks = Checks(cluster, self.clients, options.patience)
        self.sentinel = SentinelClient(cluster, self.checks)
        self.faults = Faults(cluster, self.clients, self.sentinel, self.ending)
        self.disasters = Disasters(cluster, self.operator, self.checks)
        self.etcd = EtcdWorkload(cluster, self.checks) if cluster.serves_etcd else None
        self.banks = [Bank(cluster, self.checks, RANGES, may_expire=False),
                      Bank(cluster, self.checks, HOME, may_expire="cut" in options.operations)]
        self.standby = None if options.no_standby else Standby(cluster, self.checks, self.banks)
        self.site = None if options.no_sites else SecondSite(cluster, self.checks)
        self.replicas = [RedisReplica(bank) for bank in self.banks if options.has_redis]
        self.retrying = RetryingClient(cluster, self.checks)
        self.cache = CacheClient(cluster, self.checks)
        self.ranges = RangeClient(cluster, self.checks)
        self.health = HealthWatch(cluster, self.checks)
        self.tasks = Tasks()

    def fork(self):
        """Random numbers for one task, so that its timing does not change the others' choices."""
        return random.Random(self.rng.getrandbits(64))

    def set_up(self):
        self.cluster.found()
        self.disasters.grow_to(4)
        for keyspace in self.cluster.keyspaces[1:]:
            self.checks.wait(lambda k=keyspace: self.is_missing(k), f"{keyspace.name} is created")
        self.checks.settle()
        for keyspace, ledger in self.clients.ledgers.items():
            node = self.cluster.members()[0]
            self.checks.through(node, keyspace, lambda client, book=ledger, at=node: any(
                book.write(client, at)[0] != "ok" for _ in range(26)), "takes its first keys")
        for bank in self.banks:
            bank.set_up()
        if self.etcd:
            self.etcd.set_up()
        if self.site:
            self.site.set_up()

    def is_missing(self, keyspace):
        if any(each["name"] == keyspace.name for each in self.cluster.listed("keyspaces")):
            return False
        # Released programs lack these flags, so the shared table of keyspaces does not have them.
        newer = {"ranges": ("--engine", "multi-paxos"),
                 "slots": ("--split-tags", "--member-order", "redis", "--pipeline-order",
                           "per-key"),
                 "chained": ("--pipeline-order", "per-key")}
        if self.cluster.store:
            shared = RANGES if self.cluster.seed % 2 else SLOTS
            newer[shared.name] += ("--storage", "shared", "--store", STORE_NAME)
        return not self.operator.order(random.Random(0), "keyspace", "create", keyspace.name,
                                       "--db", keyspace.database, *keyspace.flags,
                                       *newer.get(keyspace.name, ()))

    def storm(self):
        """Clients, faults and operations at once. Returns when all of them have ended."""
        seconds = self.options.seconds
        operations = [name for name in self.options.operations if name in OPERATIONS]
        events = (schedule(self.fork(), operations, OPERATION_GAP, seconds) +
                  schedule(self.fork(), self.options.faults, FAULT_GAP, seconds))
        if TWO_SITES in self.cluster.keyspaces and self.has_all_zones():
            self.checks.insist("keyspace", "alter", TWO_SITES.name, *by_zone(*ZONES))
        self.ending.clear()
        for number in range(CLIENTS):
            self.tasks.start(f"client {number}", self.clients.run, self.fork(), self.ending)
        self.tasks.start("health", self.health.run, self.fork(), self.ending)
        self.tasks.start("export", self.clients.export, self.fork(), self.ending)
        self.tasks.start("retrying client", self.retrying.run, self.fork(), self.ending)
        self.tasks.start("cache client", self.cache.run, self.fork(), self.ending)
        self.tasks.start("range client", self.ranges.run, self.fork(), self.ending)
        self.tasks.start("Sentinel client", self.sentinel.run, self.fork(), self.ending)
        for bank in self.banks:
            name = bank.keyspace.name
            self.tasks.start(f"transfers in {name}", bank.run_transfers, self.fork(), self.ending)
            self.tasks.start(f"consumer of {name}", bank.run_consumer, self.fork(), self.ending)
        for name, client in self.etcd.clients().items() if self.etcd else ():
            self.tasks.start(name, client, self.fork(), self.ending)
        for replica in self.replicas:
            self.tasks.start(replica.name, replica.run, self.fork(), self.ending)
        if self.standby:
            self.tasks.start("standby", self.standby.run, self.fork(), self.ending, seconds / 2)
        if self.site:
            self.tasks.start("second site", self.site.run, self.fork(), self.ending)
        began = time.monotonic()
        for due, name in sorted(events):
            time.sleep(max(0, began + due - time.monotonic()))
            self.cluster.check_nodes()
            if name in FAULTS:
                self.tasks.start(name, self.faults.strike, name, self.fork())
            else:
                self.tasks.start(name, getattr(self.operator, name), self.fork())
        time.sleep(max(0.5, began + seconds - time.monotonic()))
        self.ending.set()
        self.cluster.note("the faults end")
        self.checks.wait(lambda: self.running_commands("zones" in operations),
                         "every command has ended")

    def running_commands(self, has_zones):
        """Also resets the drawn zone settings. They may be impossible with the nodes that are
        left, and the removal of a zone's last node then waits for the operator."""
        running = self.tasks.running()
        if running and self.has_all_zones():
            return running
        for keyspace in (RANGES, SLOTS) if has_zones else ():
            self.checks.insist("keyspace", "alter", keyspace.name, "--zone-replicas", "",
                               "--read-replicas", "", "--prefer-leader", "")
        if not self.has_all_zones():
            self.end_two_sites()
        return running

    def has_all_zones(self):
        return {node.zone for node in self.cluster.in_state(MEMBER)
                if not node.draining} == set(ZONES)

    def end_two_sites(self):
        """Without a node in each zone, that keyspace cannot be placed."""
        if TWO_SITES in self.cluster.keyspaces:
            self.checks.insist("keyspace", "alter", TWO_SITES.name, *PLAIN)

    def check_temporary_keyspaces(self):
        while self.operator.restored:
            self.checks.check_ledger(self.cluster.members()[0], self.operator.restored.pop())

        def drop_the_rest():
            names = [each["name"] for each in self.cluster.listed("keyspaces")]
            left = [name for name in names if name.startswith("temporary")]
            for name in left:
                self.operator.order(random.Random(0), "keyspace", "drop", name, "--yes")
            return left or not names
        self.checks.wait(drop_the_rest, "temporary keyspaces are dropped")

    def check_banks(self, keyspaces=KEYSPACES):
        for bank in self.banks:
            if bank.keyspace in keyspaces:
                bank.check(self.fork())

    def expect_expired_cursors(self):
        for bank in self.banks:
            bank.may_expire = True

    def play(self):
        chosen = self.options.operations
        self.set_up()
        for _ in range(self.options.rounds):
            self.storm()
            self.checks.settle()
            self.checks.check_data(self.fork())
            if self.etcd:
                self.etcd.check(self.fork())
            self.check_banks()
            self.retrying.check(self.fork())
            self.cache.check(self.fork())
            self.ranges.check(self.fork())
            self.sentinel.check(self.fork())
            self.operator.user_changes.check()
            if self.site:
                self.site.check(self.fork())
            self.checks.check_replicas()
            self.check_temporary_keyspaces()
            if self.cluster.store:
                self.checks.check_tables()
            if self.standby:
                self.standby.check(self.fork())
            for replica in self.replicas:
                replica.check(self.fork())
            self.health.check(self.fork())
            if "lose" in chosen:
                self.end_two_sites()
                self.expect_expired_cursors()
                self.disasters.lose(self.fork())
                if self.etcd:
                    self.etcd.resume_after_recovery()
            if "wipe" in chosen:
                self.expect_expired_cursors()
                self.disasters.wipe(self.fork())
        self.clients.judge()
        if "rebuild" in chosen:
            rng = self.fork()
            self.checks.wait(lambda: not self.operator.backups and not self.operator.backup(rng),
                             "there is a backup")
        self.expect_expired_cursors()
        # Each of these two leaves only some of the keyspaces, so the seed chooses between them.
        if "attach" in chosen and ("recover" not in chosen or self.cluster.seed % 3 == 0):
            self.disasters.attach(self.fork())
        elif "recover" in chosen:
            self.check_banks(self.disasters.recover(self.fork()))
        if "rebuild" in chosen:
            self.disasters.rebuild(self.fork())
            self.check_banks()
        if self.etcd and "rebuild" in chosen:
            self.etcd.check_restored(before=self.operator.backups[-1][1])
        self.cluster.check_nodes()
        done = {name: self.tasks.succeeded[name] for name in (*chosen, *self.options.faults)
                if name not in DISASTERS}
        print(f"  done: {done}\n  errors of clients: {dict(self.clients.errors)}", flush=True)
        assert not done or any(done.values()), "nothing was tested"


def subset_of(known):
    """Parses 'a,b' as those names, 'all,-a' as all but a, and 'none'."""
    def parse(text):
        names = set()
        for word in text.split(","):
            if word.removeprefix("-") not in (*known, "all", "none"):
                raise argparse.ArgumentTypeError(f"'{word}' is not one of {', '.join(known)}")
            if word.startswith("-"):
                names.discard(word[1:])
            else:
                names.update(known if word == "all" else [word])
        return [name for name in known if name in names]
    return parse


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=int(os.environ.get("OSTRAKA_SEED", 1)))
    parser.add_argument("--runs", type=int, default=1, help="with consecutive seeds")
    parser.add_argument("--rounds", type=int, default=1, help="of faults and checks in each run")
    parser.add_argument("--seconds", type=float, default=20, help="of faults in each round")
    parser.add_argument("--patience", type=float, default=240,
                        help="seconds for each step of the repair after the faults")
    parser.add_argument("--operations", type=subset_of(OPERATIONS + DISASTERS),
                        default="all,-lose,-wipe",
                        help=f"all, none, NAME or -NAME of: {', '.join(OPERATIONS + DISASTERS)}")
    parser.add_argument("--faults", type=subset_of(FAULTS), default="all",
                        help=f"the same of: {', '.join(FAULTS)}")
    parser.add_argument("--no-etcd", action="store_true",
                        help="without an etcd keyspace, as for a release that has none")
    parser.add_argument("--no-standby", action="store_true", help="without a standby cluster")
    parser.add_argument("--no-sites", action="store_true", help="without a multi-leader keyspace")
    parser.add_argument("--no-store", action="store_true",
                        help="without a keyspace that has shared storage")
    parser.add_argument("--no-log-replicas", action="store_true",
                        help="without the keyspaces that have log-only replicas")
    parser.add_argument("--no-redis", dest="has_redis", action="store_false",
                        help="without a redis-server that follows with REPLICAOF")
    options = parser.parse_args()
    options.faults = [name for name in options.faults if name != "store" or not options.no_store]
    impossible = {"attach": options.no_store, "log_replicas": options.no_log_replicas}
    options.operations = [name for name in options.operations if not impossible.get(name)]
    return options


def passes(network, options, seed):
    has_slow_disks = seed % 2 == 0 and bool(slow_disk_library())
    print(f"seed {seed}{', with slow disks' if has_slow_disks else ''}", flush=True)
    try:
        with NemesisCluster(network, not options.no_etcd, seed, has_slow_disks) as cluster:
            cluster.store = None if options.no_store else Store(cluster.folder)
            if cluster.store and seed % 3 != 2:
                cluster.store.encrypt(cluster.program)
            if not options.no_log_replicas:
                cluster.keyspaces += (TWO_SITES, TWO_LAYERS) if cluster.store else (TWO_SITES,)
            run = Run(cluster, options, seed)
            try:
                with contextlib.ExitStack() as followers:
                    for follower in filter(None, (run.standby, run.site, *run.replicas)):
                        followers.enter_context(follower)
                    if weed():
                        followers.enter_context(S3Server())
                        cluster.s3_url = f"s3://{BUCKET}"
                    run.play()
                cluster.check_scheduled_backups()
            finally:
                run.ending.set()
    except AssertionError as failure:
        if not isinstance(failure, Violation):
            traceback.print_exc()
        print(f"FAILED seed {seed}: {failure}", flush=True)
        return False
    return True


def main():
    options = parse_options()
    enter(network=True, tools=("ip", "nft"))
    if options.has_redis and REDIS_SERVER is None:
        print("REPLICAOF is left out, because redis-server is not installed", flush=True)
        options.has_redis = False
    if not weed():
        print("backups to S3 are left out, because SeaweedFS is not installed", flush=True)
    network = Network(HOSTS)
    # Stops at the first failure: the threads of a failed run may still be at work.
    if not all(passes(network, options, options.seed + i) for i in range(options.runs)):
        return 1
    print("ok")
    return 0


if __name__ == "__main__":
    sys.exit(main())
