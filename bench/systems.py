"""The systems that bench/compare starts: how each is started fresh, what it tells about itself.

Every system has three members (Redis and Valkey: one) on loopback with their data below one folder.
They run with their defaults, except for what `settings` of each says.
"""
import argparse
import contextlib
import itertools
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import time
import urllib.error
import urllib.request

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
RELEASE = os.path.join(ROOT, "build", "release", "bin", "ostraka")
OSTRAKA = os.path.abspath(os.environ.get("OSTRAKA_BINARY", RELEASE))
CLIENT = RELEASE if os.path.exists(RELEASE) else OSTRAKA  # runs `ostraka bench`
PEER_FOLDER = os.path.abspath(os.environ.get("OSTRAKA_PEERS", os.path.join(ROOT, "build", "peers")))
START_SECONDS = 60
REST_SECONDS, REST_LOOK_SECONDS = 180, 5
REST_LOOKS = 2     # in a row: some begin to merge only when nothing has been written for a while
REST_SHARE = 0.1   # of a core, all members together: less is rest
KEYSPACE = "bench"
DATABASE = 18
NEVER_CUT = ("--split-ops", "0", "--split-bytes", "0")
STREAMS_MAX = 128  # in flight on a connection that clients share: below HTTP/2's initial window
# Below those that the system gives to outgoing connections: one member's could else take the port
# of another that has not started yet.
PORTS = itertools.cycle(range(10000, 20000))


def add_program_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--ostraka", default=OSTRAKA, metavar="PROGRAM",
                        help="the server to measure (OSTRAKA_BINARY, or the release build)")
    parser.add_argument("--client", metavar="PROGRAM",
                        help="the ostraka that generates load (the release build if it exists, so "
                             "that all servers get the same client; otherwise --ostraka)")


def use_programs(args: argparse.Namespace) -> None:
    global OSTRAKA, CLIENT
    OSTRAKA = os.path.abspath(args.ostraka)
    CLIENT = os.path.abspath(args.client or (RELEASE if os.path.exists(RELEASE) else OSTRAKA))
    for program in (OSTRAKA, CLIENT):
        if not shutil.which(program):
            sys.exit(f"{program} is not built: "
                     "cmake --preset release && cmake --build --preset release --target ostraka")


def peer_program(name: str) -> str:
    """The newer build that scripts/install-deps --bench has installed, or the name to find in PATH.
    Each peer has a folder, because Valkey's package also contains a redis-server."""
    path = os.path.join(PEER_FOLDER, name.split("-")[0].removesuffix("ctl"), "bin", name)
    return path if os.path.exists(path) else name


def free_ports(count):
    found = []
    for port in itertools.islice(PORTS, 10000):
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", port))
            found.append(port)
        if len(found) == count:
            return found
    sys.exit(f"there are no {count} free ports")


def fetch(port: int, path: str) -> str:
    with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=5) as answer:
        return answer.read().decode()


def metric(text, name):
    """The sum of a metric's samples in Prometheus' text format."""
    return sum(float(line.rsplit(" ", 1)[1]) for line in text.splitlines()
               if line.startswith(name) and line[len(name):len(name) + 1] in (" ", "{"))


def first_line(command):
    done = subprocess.run(command, capture_output=True, text=True, check=False,
                          env={**os.environ, "ETCDCTL_API": "3"})
    return (done.stdout.splitlines() or [command[0]])[0].strip()


class System:
    """Processes of one system. Subclasses say how they are started and ask the members."""
    flag = ""        # of `ostraka bench`
    program = None   # that has to be installed
    replicated = True
    connections = None  # that the clients share, for (writes, reads); None: each has its own
    settings = ""       # what is not as shipped, and how it is asked
    value_bytes_max = None  # that it takes, or that the client can send to it
    transfers = False   # leadership can be handed over by a command
    load_flags = ()     # of `ostraka bench`, for every load
    has_leader = True   # otherwise clients connect to all members

    def __init__(self, folder):
        self.folder = folder
        self.commands = []
        self.processes = []
        self.ports = []
        os.makedirs(folder)

    def shape(self, in_flight, clients, reads=False):
        """(connections, requests in flight on each). Where a protocol numbers its requests, clients
        share connections: that gives etcd and ZooKeeper their best rate and the client its lowest
        cost; see docs/benchmarks.md."""
        connections = clients
        if self.connections:
            shared = self.connections[1 if reads else 0]
            connections = max(min(shared, in_flight), -(-in_flight // STREAMS_MAX))
        return connections, in_flight // connections

    def add_flags(self, *flags):
        """For every member, before start()."""
        for command in self.commands:
            command.extend(flags)

    def start(self):
        try:
            for i in range(len(self.commands)):
                self.processes.append(self._spawn(i))
            self.wait_ready()
            self.set_up()
        except BaseException:
            self.stop()
            raise

    def _spawn(self, i):
        log = open(os.path.join(self.folder, f"member{i}.log"), "ab")
        return subprocess.Popen(self.commands[i], stdout=log, stderr=log, cwd=self.folder)

    def wait_ready(self):
        """Until every member serves and one leads."""
        attempts = START_SECONDS * 10  # not a deadline: a stopped machine does not use them up
        waiting = list(range(len(self.commands)))
        while waiting or self.leader() is None:
            waiting = [i for i in waiting if not self._asked(self.serves, i)]
            attempts -= 1
            if any(self.processes[i].poll() is not None for i in waiting):
                sys.exit(f"{type(self).__name__}: a member has exited\n{self._last_words()}")
            if attempts == 0:
                sys.exit(f"{type(self).__name__}: after {START_SECONDS} s not every member serves "
                         f"or nobody leads\n{self._last_words()}")
            time.sleep(0.1)
        time.sleep(2)  # whatever a fresh or returned member has left to do

    def _last_words(self):
        """The last lines of the members' logs: the folder does not outlive the failure."""
        lines = []
        for i in range(len(self.commands)):
            with open(os.path.join(self.folder, f"member{i}.log"), errors="replace") as log:
                lines += [f"member {i}: {line.rstrip()}" for line in log.readlines()[-3:]]
        return "\n".join(lines)

    @staticmethod
    def _asked(question, i):
        try:
            return question(i)
        except (OSError, ValueError, urllib.error.URLError):
            return None

    def leader(self):
        """The index of the member that leads, None while nobody does."""
        return next((i for i in range(len(self.commands)) if self._asked(self.leads, i)), None)

    def endpoints(self, who="leader"):
        """Of the leader, of the followers, or of all, as `ostraka bench` takes them."""
        who = who if self.has_leader else "all"
        leader = None if who == "all" else self.leader()
        chosen = [p for i, p in enumerate(self.ports)
                  if who == "all" or (i == leader) == (who == "leader")]
        return ",".join(f"127.0.0.1:{port}" for port in chosen)

    def end(self, i, how=signal.SIGKILL):
        self.processes[i].send_signal(how)
        self.processes[i].wait()

    def pause(self, i, on):
        self.processes[i].send_signal(signal.SIGSTOP if on else signal.SIGCONT)

    def restart(self, i):
        self.processes[i] = self._spawn(i)
        self.wait_ready()

    def restart_seconds(self, i):
        """Until the member serves its clients."""
        began = time.monotonic()
        self.processes[i] = self._spawn(i)
        while not (self._asked(self.serves, i) and self._asked(self.answers_reads, i)):
            if time.monotonic() > began + START_SECONDS:
                sys.exit(f"{type(self).__name__}: a member does not serve {START_SECONDS} s after "
                         f"its start\n{self._last_words()}")
            time.sleep(0.02)
        return time.monotonic() - began

    def transfer(self):
        """Hands the leadership to another member, by the command that operators use."""
        leader = self.leader()
        done = subprocess.run(self.transfer_command(leader, (leader + 1) % len(self.commands)),
                              capture_output=True, text=True, check=False,
                              env={**os.environ, "ETCDCTL_API": "3"})
        return None if done.returncode == 0 else (done.stderr or done.stdout).strip()

    def cpu_seconds(self):
        """Of each member since its start."""
        result = []
        for process in self.processes:
            with open(f"/proc/{process.pid}/stat") as stat:
                fields = stat.read().rsplit(")", 1)[1].split()
            result.append((int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK"))
        return result

    def rest(self):
        """Until the members have nothing left to do in the background: what a load leaves to be
        merged, rewritten or saved. Seconds that it took; at most REST_SECONDS."""
        used, quiet = sum(self.cpu_seconds()), 0
        for waited in range(REST_LOOK_SECONDS, REST_SECONDS + 1, REST_LOOK_SECONDS):
            time.sleep(REST_LOOK_SECONDS)
            before, used = used, sum(self.cpu_seconds())
            quiet = quiet + 1 if used - before < REST_SHARE * REST_LOOK_SECONDS else 0
            if quiet == REST_LOOKS:
                break
        return waited

    def resident_mb(self):
        """Of the largest member."""
        pages = []
        for process in self.processes:
            with open(f"/proc/{process.pid}/statm") as statm:
                pages.append(int(statm.read().split()[1]))
        return max(pages) * os.sysconf("SC_PAGE_SIZE") / 1e6

    def _total(self, question, combine):
        values = [self._asked(question, i) for i in range(len(self.commands))]
        values = [v for v in values if v is not None]
        return combine(values) if values else None

    def syncs(self):
        """fsync and fdatasync calls of all members; None: the system does not count them."""
        return self._total(self.member_syncs, sum)

    def elections(self):
        """A number that grows with each election: term, epoch or leader changes; None: not
        replicated."""
        return self._total(self.member_elections, max) if self.replicated else None

    def stop(self):
        if "LLVM_PROFILE_FILE" in os.environ:  # a killed process would write no profile
            for process in self.processes:
                process.terminate()
            for process in self.processes:
                process.wait(START_SECONDS)
        for process in self.processes:
            process.kill()  # a stopped one as well
        for process in self.processes:
            process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)

    def set_up(self) -> None:
        """Runs once, when the members serve."""

    def serves(self, i):
        raise NotImplementedError

    def leads(self, i):
        raise NotImplementedError

    def answers_reads(self, _):
        return True

    def transfer_command(self, leader, to):
        raise NotImplementedError

    def member_syncs(self, _):
        return None

    def member_elections(self, _):
        return None


class Ostraka(System):
    flag = "--redis"
    settings = "as shipped; a connection for each client"
    transfers = True
    engine = "raft"

    def __init__(self, folder, nodes=3):
        super().__init__(folder)
        peers, self.ports, self.http = free_ports(nodes), free_ports(nodes), free_ports(nodes)
        cluster = ",".join(f"n{i + 1}=127.0.0.1:{p}" for i, p in enumerate(peers))
        for i in range(nodes):
            self.commands.append([
                OSTRAKA, "server", "--name", f"n{i + 1}", "--data-dir", f"{folder}/d{i + 1}",
                "--cluster", cluster, "--redis", f"127.0.0.1:{self.ports[i]}",
                "--http", f"127.0.0.1:{self.http[i]}", "--engine", self.engine])
        self.first_peer = peers[0]

    def join(self, *flags: str) -> None:
        """One more node, of which clients are not told."""
        peer, redis, http = (f"127.0.0.1:{port}" for port in free_ports(3))
        number = len(self.commands) + 1
        self.commands.append([
            OSTRAKA, "server", "--name", f"n{number}", "--data-dir", f"{self.folder}/d{number}",
            "--join", f"127.0.0.1:{self.first_peer}", "--peer", peer, "--redis", redis,
            "--http", http, *flags])
        self.processes.append(self._spawn(number - 1))

    def serves(self, i):
        return bool(fetch(self.http[i], "/ready"))  # an error status raises

    def answers_reads(self, i):
        with socket.create_connection(("127.0.0.1", self.ports[i]), 5) as s:
            s.sendall(b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n")
            return s.recv(16).startswith(b"$")

    def transfer_command(self, leader, to):
        return [OSTRAKA, "leader", "transfer", "--to", f"n{to + 1}",
                "--endpoint", f"127.0.0.1:{self.http[leader]}"]

    def create_keyspace(self, database, shards, *flags):
        """Cut by slots. Returns when every shard has a leader, as each member sees it."""
        command = [OSTRAKA, "keyspace", "create", KEYSPACE, "--db", str(database), "--partition",
                   "slots", "--shards", str(shards), "--endpoint", f"127.0.0.1:{self.http[0]}",
                   *flags]
        why = ""
        for _ in range(START_SECONDS * 10):
            if self._asked(self.keyspace, 0) is None:  # refused while the members enter themselves
                why = subprocess.run(command, capture_output=True, text=True, check=False).stderr
            if all(self._is_led(self._asked(self.keyspace, i)) for i in range(len(self.http))):
                return
            time.sleep(0.1)
        sys.exit(f"after {START_SECONDS} s not each of {shards} shards has a leader\n{why}"
                 f"{self._last_words()}")

    @staticmethod
    def _is_led(keyspace):
        return keyspace is not None and keyspace["led"] == keyspace["shards"] > 0

    def keyspace(self, i=0):
        """What a member tells about the one that was created; None: it does not know it yet."""
        told = json.loads(fetch(self.http[i], "/admin/keyspaces"))["keyspaces"]
        return next((k for k in told if k["name"] == KEYSPACE), None)

    def leads(self, i):
        return metric(fetch(self.http[i], "/metrics"), "ostraka_raft_leader") == 1

    def member_syncs(self, i):
        return metric(fetch(self.http[i], "/metrics"), "ostraka_log_syncs_total")

    def member_elections(self, i):
        return metric(fetch(self.http[i], "/metrics"), "ostraka_raft_term")

    version = staticmethod(lambda: first_line([OSTRAKA, "version"]))


class MultiPaxos(Ostraka):
    engine = "multi-paxos"
    settings = f"--engine {engine}; {Ostraka.settings}"


class Zab(Ostraka):
    engine = "zab"
    settings = f"--engine {engine}; {Ostraka.settings}"


class Sharded(Ostraka):
    settings = f"a keyspace of six shards; {Ostraka.settings}, at all nodes"
    load_flags = ("--db", str(DATABASE))
    replicated = has_leader = transfers = False  # the rows about one leader do not apply

    def set_up(self) -> None:
        self.create_keyspace(DATABASE, 6)


class Etcd(System):
    flag = "--etcd"
    program = peer_program("etcd")
    connections = (2, 2)
    settings = "--quota-backend-bytes 8 GiB, --log-level error; clients share connections"
    value_bytes_max = 16_000  # one frame of HTTP/2: what the client sends
    transfers = True

    def __init__(self, folder):
        super().__init__(folder)
        peers, self.ports = free_ports(3), free_ports(3)
        cluster = ",".join(f"e{i}=http://127.0.0.1:{p}" for i, p in enumerate(peers))
        for i in range(3):
            peer, client = f"http://127.0.0.1:{peers[i]}", f"http://127.0.0.1:{self.ports[i]}"
            self.commands.append([
                self.program, "--name", f"e{i}", "--data-dir", f"{folder}/e{i}",
                "--initial-cluster", cluster, "--initial-advertise-peer-urls", peer,
                "--listen-peer-urls", peer, "--listen-client-urls", client,
                "--advertise-client-urls", client, "--quota-backend-bytes", str(8 << 30),
                "--log-level", "error"])

    def serves(self, i):
        return json.loads(fetch(self.ports[i], "/health"))["health"] == "true"

    def transfer_command(self, leader, to):
        status = json.loads(first_line(
            [peer_program("etcdctl"), "--endpoints", f"127.0.0.1:{self.ports[to]}", "endpoint",
             "status", "--write-out", "json"]))
        member = status[0]["Status"]["header"]["member_id"]
        return [peer_program("etcdctl"), "--endpoints", f"127.0.0.1:{self.ports[leader]}",
                "move-leader", f"{member:x}"]

    def leads(self, i):
        return metric(fetch(self.ports[i], "/metrics"), "etcd_server_is_leader") == 1

    def member_syncs(self, i):
        text = fetch(self.ports[i], "/metrics")
        return (metric(text, "etcd_disk_wal_fsync_duration_seconds_count") +
                metric(text, "etcd_disk_backend_commit_duration_seconds_count"))

    def member_elections(self, i):
        # Not etcd_server_leader_changes_seen_total: a restart resets that counter, so the highest
        # count need not grow when the member that has it is killed.
        url = f"http://127.0.0.1:{self.ports[i]}/v3/maintenance/status"
        with urllib.request.urlopen(url, data=b"{}", timeout=5) as answer:
            return int(json.load(answer)["raftTerm"])

    version = staticmethod(lambda: first_line([Etcd.program, "--version"]))


class Zookeeper(System):
    flag = "--zookeeper"
    program = "java"
    connections = (8, 16)
    settings = ("tickTime 2000, initLimit 10, syncLimit 5, preAllocSize 65536, any number of "
                "clients, -Xmx2g; clients share connections")
    value_bytes_max = 1_000_000  # jute.maxbuffer

    def __init__(self, folder):
        super().__init__(folder)
        self.ports, quorum, election = free_ports(3), free_ports(3), free_ports(3)
        servers = "".join(f"server.{i + 1}=127.0.0.1:{quorum[i]}:{election[i]}\n" for i in range(3))
        for i in range(3):
            data = f"{folder}/z{i + 1}"
            os.makedirs(data)
            with open(f"{data}/myid", "w") as f:
                f.write(str(i + 1))
            with open(f"{folder}/z{i + 1}.cfg", "w") as f:
                f.write(f"tickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir={data}\n"
                        f"clientPort={self.ports[i]}\nclientPortAddress=127.0.0.1\n"
                        f"maxClientCnxns=0\nadmin.enableServer=false\n"
                        f"4lw.commands.whitelist=*\npreAllocSize=65536\n{servers}")
            self.commands.append([
                "java", "-Xmx2g", "-cp", "/etc/zookeeper/conf:/usr/share/java/*",
                "-Dzookeeper.log.dir=" + folder,
                "org.apache.zookeeper.server.quorum.QuorumPeerMain", f"{folder}/z{i + 1}.cfg"])

    def _ask(self, i, word):
        """One of the four-letter words; a table of its lines."""
        with socket.create_connection(("127.0.0.1", self.ports[i]), 5) as s:
            s.settimeout(5)
            s.sendall(word)
            text = b"".join(iter(lambda: s.recv(65536), b"")).decode()
        separator = "\t" if word == b"mntr" else ": "
        return dict(line.split(separator, 1) for line in text.splitlines() if separator in line)

    def serves(self, i):
        return "Mode" in self._ask(i, b"srvr")

    def leads(self, i):
        return self._ask(i, b"srvr").get("Mode") == "leader"

    def member_syncs(self, i):
        count = self._ask(i, b"mntr").get("zk_cnt_fsynctime")
        return None if count is None else float(count)

    def member_elections(self, i):
        return int(self._ask(i, b"srvr")["Zxid"], 16) >> 32  # the epoch

    version = staticmethod(
        lambda: first_line(["dpkg-query", "-W", "-f", "ZooKeeper ${Version}", "zookeeper"]))


class Redis(System):
    flag = "--redis"
    program = peer_program("redis-server")
    replicated = False
    members = 1
    settings = "one server, --save '' --appendonly yes --appendfsync always"

    def __init__(self, folder):
        super().__init__(folder)
        self.ports = free_ports(self.members)
        for i, port in enumerate(self.ports):
            os.makedirs(f"{folder}/r{i}")
            self.commands.append([self.program, "--bind", "127.0.0.1", "--port", str(port),
                                  "--save", "", "--appendonly", "yes", "--appendfsync", "always",
                                  "--dir", f"{folder}/r{i}"])

    def ask(self, i: int, command: str) -> str:
        """Every reply to an inline command. QUIT makes the server end the stream."""
        with socket.create_connection(("127.0.0.1", self.ports[i]), 5) as s:
            s.sendall(f"{command}\r\nQUIT\r\n".encode())
            return b"".join(iter(lambda: s.recv(65536), b"")).decode()

    def serves(self, i):
        return self.ask(i, "PING").startswith("+PONG")

    def leads(self, i):
        return i == 0 and self.serves(i)

    def wait_for(self, i: int, command: str, *texts: str) -> None:
        for _ in range(START_SECONDS * 10):
            reply = self.ask(i, command)
            if all(text in reply for text in texts):
                return
            if reply.startswith("-"):
                break
            time.sleep(0.1)
        sys.exit(f"{self.version()}: {command} gives {reply[:200]!r}, not {texts}")

    @classmethod
    def version(cls) -> str:
        return first_line([cls.program, "--version"]).split(" sha")[0]


class Valkey(Redis):
    program = peer_program("valkey-server")


class RedisWaitAof(Redis):
    """As in Ostraka, a write is acknowledged when two of three members have synced it."""
    members = 3
    load_flags = ("--wait-aof", "1")
    settings = "a primary and two replicas, --appendfsync always --hz 100; WAITAOF 1 1 after writes"

    def __init__(self, folder: str) -> None:
        super().__init__(folder)
        # An idle server notices the timeout of a WAITAOF only --hz times a second.
        self.add_flags("--repl-diskless-sync-delay", "0", "--hz", "100")
        for command in self.commands[1:]:
            command.extend(("--replicaof", "127.0.0.1", str(self.ports[0])))

    def set_up(self) -> None:
        self.wait_for(0, "WAITAOF 1 0 1", "*2")  # an error before Redis 7.2
        self.wait_for(0, "SET ready 1\r\nWAITAOF 1 2 1000", ":1\r\n:2\r\n")


class RedisCluster(Redis):
    members = 3
    load_flags = ("--cluster",)
    has_leader = False
    settings = "three primaries without replicas, --appendfsync always; clients route by slot"
    SLOTS = 16384

    def __init__(self, folder: str) -> None:
        super().__init__(folder)
        self.bus = free_ports(self.members)
        for command, port in zip(self.commands, self.bus):
            command.extend(("--cluster-enabled", "yes", "--cluster-port", str(port),
                            "--cluster-announce-ip", "127.0.0.1"))

    def set_up(self) -> None:
        for i in range(self.members):
            first, end = (self.SLOTS * n // self.members for n in (i, i + 1))
            self.wait_for(i, f"CLUSTER ADDSLOTSRANGE {first} {end - 1}", "+OK\r\n+OK")
            self.wait_for(i, f"CLUSTER MEET 127.0.0.1 {self.ports[0]} {self.bus[0]}", "+OK\r\n+OK")
        for i in range(self.members):
            self.wait_for(i, "CLUSTER INFO", "cluster_state:ok")


PEERS = {"etcd": Etcd, "zookeeper": Zookeeper, "redis": Redis}
ENGINES = {"multi-paxos": MultiPaxos, "zab": Zab}  # Ostraka under its other engines
OPTIONAL = {"sharded": Sharded, "valkey": Valkey, "redis-waitaof": RedisWaitAof,
            "redis-cluster": RedisCluster}
SYSTEMS = {"ostraka": Ostraka, **PEERS, **ENGINES, **OPTIONAL}
