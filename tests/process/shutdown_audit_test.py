"""A node that stops while an admin change waits for another node records that change in its audit
log, because the change may still take effect."""

import contextlib
import http.client
import json
import pathlib

from backups import create_keyspace
from harness import Cluster, wait_until


def stop_during(node, paused, path, body):
    paused.pause()
    with contextlib.closing(http.client.HTTPConnection(node.host, node.http)) as connection:
        connection.request("POST", path, json.dumps(body))
        # The node reads connections in the order in which it accepts them.
        assert node.status() and node.status()
        assert node.stop() == 0, node.last_line()
    paused.resume()
    events = [json.loads(line) for line in (node.audit / "audit.log").read_text().splitlines()]
    assert f"POST {path}" in [event.get("action") for event in events], events
    node.start()


def main():
    with Cluster(3) as cluster:
        for node in cluster.nodes:
            node.audit = pathlib.Path(cluster.folder) / f"audit-{node.name}"
            node.flags = [*node.flags, "--audit-dir", str(node.audit)]
        cluster.start_all()
        create_keyspace(cluster, "shop", 17)

        leader = cluster.wait_for_leader()
        shard = wait_until(lambda: next((each for each in leader.listed("shards")
                                         if each["leader"] not in (None, leader.name)), None),
                           "another node leads a shard")
        stop_during(leader, cluster.node(shard["leader"]), "/admin/shard/transfer",
                    {"shard": shard["id"], "to": leader.name})

        leader = cluster.wait_for_leader()
        follower = next(node for node in cluster.nodes if node is not leader)
        follower.wait_until_serving()
        stop_during(follower, leader, "/admin/user/set", {"name": "app", "rules": ["on"]})
    print("ok")


if __name__ == "__main__":
    main()
