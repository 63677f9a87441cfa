"""A real S3 server for tests: SeaweedFS on loopback, with one bucket and one user."""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import urllib.error
import urllib.request

from harness import HANG_SECONDS, die_with_parent, free_ports, wait_until

BUCKET = "backups"
MISSING = "SeaweedFS is not installed; scripts/test installs it if micromamba is there"
SERVICES = ("master", "volume", "filer", "s3")
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def find_program(package, name):
    """The path of the program, or None."""
    installed = pathlib.Path(__file__).parents[2] / "build" / package / "bin"
    return shutil.which(name, path=f"{installed}:{os.environ['PATH']}")


def weed():
    return find_program("seaweedfs", "weed")


def use_endpoint(port):
    for name in [name for name in os.environ if name.startswith(("AWS_", "OSTRAKA_STORE_"))]:
        del os.environ[name]
    os.environ.update(AWS_ENDPOINT_URL=f"http://127.0.0.1:{port}",
                      AWS_ACCESS_KEY_ID="test", AWS_SECRET_ACCESS_KEY="se/cr+et",
                      AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull,
                      AWS_EC2_METADATA_DISABLED="true", no_proxy="*")


class S3Server:
    """While it runs, this process's AWS variables lead to it and to nothing else."""

    def __init__(self, volume_mb=128):
        self.folder = tempfile.mkdtemp(prefix="ostraka-s3-")
        ports = free_ports(2 * len(SERVICES))
        self.ports = dict(zip(SERVICES, ports))
        config = pathlib.Path(self.folder) / "users.json"
        config.write_text(json.dumps({"identities": [{
            "name": "test", "credentials": [{"accessKey": "test", "secretKey": "se/cr+et"}],
            "actions": ["Admin", "Read", "Write", "List"]}]}))
        self.command = [weed(), "server", f"-dir={self.folder}", "-ip=127.0.0.1", "-s3",
                        f"-s3.config={config}", "-s3.port.iceberg=0", "-master.telemetry=false",
                        f"-master.volumeSizeLimitMB={volume_mb}", "-volume.max=100",
                        "-volume.minFreeSpace=0"]
        for service, port, grpc in zip(SERVICES, ports, ports[len(SERVICES):]):
            self.command += [f"-{service}.port={port}", f"-{service}.port.grpc={grpc}"]
        self.process = None

    def __enter__(self):
        use_endpoint(self.ports["s3"])
        self.start()
        return self

    def __exit__(self, kind, *_):
        self.stop()
        if kind is not None:
            print(pathlib.Path(self.folder, "log").read_text(errors="replace")[-2000:])
        shutil.rmtree(self.folder, ignore_errors=True)

    def start(self):
        with open(f"{self.folder}/log", "ab") as log:
            self.process = subprocess.Popen(self.command, cwd=self.folder, stdout=log, stderr=log,
                                            stdin=subprocess.DEVNULL, preexec_fn=die_with_parent)
        wait_until(self.is_ready, "the S3 server is ready")

    def is_ready(self):
        assert self.process.poll() is None, "the S3 server has ended"
        try:
            self.write("ready", b"x")  # also creates the bucket
            DIRECT.open(f"http://127.0.0.1:{self.ports['s3']}/status", timeout=HANG_SECONDS).close()
        except OSError:
            return False
        return True

    def stop(self):
        self.process.kill()
        self.process.wait()

    def _filer(self, method, key, body=None):
        """Reaches the objects without the code under test."""
        request = urllib.request.Request(
            f"http://127.0.0.1:{self.ports['filer']}/buckets/{BUCKET}/{key}", body,
            {"Accept": "application/json", "Content-Type": "application/octet-stream"},
            method=method)
        with DIRECT.open(request, timeout=HANG_SECONDS) as reply:
            return reply.read()

    def read(self, key):
        return self._filer("GET", key)

    def write(self, key, body):
        self._filer("PUT", key, body)

    def delete(self, key):
        self._filer("DELETE", key)

    def names(self, folder):
        try:
            entries = json.loads(self._filer("GET", f"{folder}/?limit=10000"))["Entries"]
        except urllib.error.HTTPError as error:
            if error.code != 404:
                raise
            return []
        return sorted(entry["FullPath"].rsplit("/", 1)[1] for entry in entries or ())
