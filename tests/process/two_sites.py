"""Five nodes in two data centres, a and b, and at the site of a witness, w."""

from harness import wait_until

ZONES = "abwab"  # of n1, n2, and so on
TWO_SITES = ("--zone-replicas", "a=2,b=2", "--log-replicas", "w=1")


def label_nodes(cluster):
    for node, zone in zip(cluster.nodes, ZONES):
        node.zone = zone
        node.flags += ["--label", f"zone={zone}{',witness=true' if zone == 'w' else ''}"]


def await_labels(cluster):
    wait_until(lambda: sum(bool(row["labels"]) for row in cluster.nodes[0].listed("nodes"))
               == len(ZONES), "all nodes have labels")


def nodes_of(cluster, zone):
    return [node for node in cluster.nodes if node.zone == zone]


def await_placement(node, keyspace, voters, log_only):
    """Returns the keyspace's only shard, once it is at rest with these replicas."""
    def placed():
        shard, = node.admin("keyspace/show", {"name": keyspace})["shards"]
        without_data = shard.get("log_only", [])
        return (len(shard["copies"]) == voters and len(without_data) == log_only and
                shard["leader"] not in (None, *without_data) and not shard["troubles"] and shard)
    return wait_until(placed, f"{keyspace} has {voters} voters, of which {log_only} are log-only")
