"""go-redis, configured with one sentinel, discovers the others, follows +switch-master and
survives a killed master. It downloads Go modules, so only `scripts/test --full` runs it."""

import pathlib
import shutil
import subprocess

from harness import Cluster, skip
from sentinel_clients import (FLAGS, ClientProcess, check_kill, check_switch, wait_for_master,
                              wait_for_writes)


def main():
    if shutil.which("go") is None:
        skip("Go is not installed")
    with Cluster(3, flags=FLAGS) as cluster:
        program = f"{cluster.folder}/go-redis"
        subprocess.run(["go", "build", "-buildvcs=false", "-o", program, "."], check=True,
                       cwd=pathlib.Path(__file__).resolve().parent / "go_redis")
        cluster.start_all()
        wait_for_master(cluster)
        client = ClientProcess("go-redis", [program], [cluster.nodes[0].redis])
        wait_for_writes(cluster, client, "before", at_master=True)
        check_switch(cluster, [client])
        check_kill(cluster, [client])
    print("ok")


if __name__ == "__main__":
    main()
