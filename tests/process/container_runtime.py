"""Runs the commands of container manifests without a container engine.

Each container gets its own network, mount and host-name namespaces, a read-only root directory with
this machine's /usr and the tested program, and an unprivileged user. A shared hosts file takes the
place of DNS. The test must have called namespaces.enter(network=True)."""

import itertools
import os
import pathlib
import shlex
import shutil
import subprocess

from harness import binary
from namespaces import Network, run

USER = 10001
# By IP version: the start of every address, and the arguments of `ip address add` that follow it.
SUBNETS = {4: ("10.77.0.", "/24"), 6: ("fd77::", "/64 nodad")}


class Runtime:
    def __init__(self, folder, slots):
        self.folder = pathlib.Path(folder)
        self.network = Network(slots)
        self.hosts = self.folder / "hosts"
        self.hosts.touch(0o644)
        self.numbers = itertools.cycle(range(20, 250))
        self.ip_version = 4  # containers have no address of the other version
        self.containers = {}
        run("ip", "address", "add", "fd77::254/64", "nodad", "dev", "br0")

    def outside(self):
        """The address at which containers reach the test. They know it as `outside`."""
        return f"{SUBNETS[self.ip_version][0]}254"

    def container(self, name, dns_name):
        if dns_name not in self.containers:
            self.containers[dns_name] = Container(self, name, dns_name, len(self.containers))
        return self.containers[dns_name]

    def publish(self):
        """Only running containers have a name. The file is shared, so it is rewritten in place."""
        self.hosts.write_text(f"{self.outside()} outside\n" + "".join(
            f"{each.host} {each.dns_name}\n" for each in self.containers.values() if each.process))

    def clear(self, show_logs=False):
        for each in self.containers.values():
            each.kill()
            if show_logs:
                print(f"--- {each.name}\n{each.output()[-2500:]}")
        self.containers = {}


class Container:
    def __init__(self, runtime, name, dns_name, slot):
        self.runtime, self.name, self.dns_name = runtime, name, dns_name
        self.prefix = runtime.network.prefixes[slot]
        self.root, self.volume = runtime.folder / dns_name, runtime.folder / f"{dns_name}.volume"
        self.mounts = {"/data": self.volume}
        self.log = runtime.folder / f"{dns_name}.log"
        self.log.touch()
        self.process, self.host, self.environment = None, None, {}
        for folder in ("usr", "proc", "dev", "data", "etc", "opt"):
            (self.root / folder).mkdir(parents=True)
        for link in ("bin", "lib", "lib64"):
            (self.root / link).symlink_to(f"usr/{link}")
        for file in ("etc/hosts", "opt/ostraka", "dev/null", "dev/urandom"):
            (self.root / file).touch()
        (self.root / "etc/nsswitch.conf").write_text("hosts: files\n")
        self.new_volume()

    def new_volume(self):
        """Like a fresh file system whose group the kubelet has set."""
        shutil.rmtree(self.volume, ignore_errors=True)
        (self.volume / "lost+found").mkdir(parents=True)
        os.chown(self.volume, 0, USER)
        self.volume.chmod(0o2775)

    def add_volume(self, path):
        """A further writable volume, which is emptied. Returns its folder."""
        folder = self.root.with_name(self.root.name + path.replace("/", "."))
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir()
        os.chown(folder, 0, USER)
        folder.chmod(0o2775)
        (self.root / path.lstrip("/")).mkdir(parents=True, exist_ok=True)
        self.mounts[path] = folder
        return folder

    def add_file(self, path, content, mode):
        file = self.root / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)
        os.chown(file, 0, USER)
        file.chmod(mode)

    def command(self, words):
        # The mounts exist only in the command's own namespace, so deleting `root` is harmless.
        root = self.root
        steps = [["hostname", self.name], ["mount", "--bind", "-o", "ro", "/usr", root / "usr"],
                 ["mount", "-t", "proc", "proc", root / "proc"],
                 ["mount", "--bind", "-o", "ro", binary(), root / "opt/ostraka"],
                 ["mount", "--bind", self.runtime.hosts, root / "etc/hosts"],
                 ["mount", "--bind", "/dev/null", root / "dev/null"],
                 ["mount", "--bind", "/dev/urandom", root / "dev/urandom"],
                 *(["mount", "--bind", folder, root / path.lstrip("/")]
                   for path, folder in self.mounts.items()),
                 ["exec", "chroot", f"--userspec={USER}:{USER}", root, "env", "-i",
                  "PATH=/opt:/usr/bin", *(f"{k}={v}" for k, v in self.environment.items()), *words]]
        script = " && ".join(shlex.join(map(str, step)) for step in steps)
        return [*self.prefix, "unshare", "--mount", "--uts", "sh", "-c", script]

    def start(self, words):
        """Every start gets a new IP address."""
        subnet, rest = SUBNETS[self.runtime.ip_version]
        self.host = f"{subnet}{next(self.runtime.numbers)}"
        run(*self.prefix, "ip", "address", "flush", "dev", "eth0")
        run(*self.prefix, "ip", "address", "add", *f"{self.host}{rest}".split(), "dev", "eth0")
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.command(words), stdin=subprocess.DEVNULL,
                                            stdout=log, stderr=log)
        self.runtime.publish()

    def attempt(self, *words):
        """Like `docker exec`. Returns the completed process."""
        self.check_running()
        return subprocess.run(self.command(words), stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, check=False)

    def must(self, *words):
        done = self.attempt(*words)
        assert done.returncode == 0, f"{words} in {self.name}: {done.stdout}{done.stderr}"
        return done.stdout

    def execute(self, *words):
        """Returns the output, or None if the command fails."""
        done = self.attempt(*words)
        return done.stdout if done.returncode == 0 else None

    def check_running(self):
        assert self.process.poll() is None, f"{self.name} ended: {self.output()[-500:]}"

    def stop(self):
        self.process.terminate()
        assert self.process.wait() == 0, f"{self.name} did not stop cleanly"
        self.kill()

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None
            self.runtime.publish()

    def output(self):
        return self.log.read_text(errors="replace")
