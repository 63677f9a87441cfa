"""`etcdctl check datascale` writes 10,000 keys, and reads the node's memory from /metrics."""

import sys

from etcd_servers import EtcdCluster


def main():
    with EtcdCluster(1) as cluster:
        cluster.start_all()
        output = cluster.etcdctl()("check", "datascale", "--auto-compact", "--auto-defrag")
        assert "PASS: Approximate system memory used" in output, output[-500:]
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
