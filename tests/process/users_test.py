"""ACL users (--aclfile) on three nodes, through redis-py: command and key permissions, also in
scripts; a reload by SIGHUP; an invalid file; and a killed leader."""

import signal
import sys

from harness import Cluster, Node, wait_until
from redis_py import connect, redis
from start_test import expect_refusal

USAGE = 2
FIRST = """# made for this test
user default on nopass ~* &* +@all
user shop on >first ~shop:* +@all -@dangerous
user report on >first ~shop:* +@read
"""
SECOND = FIRST.replace("user report on >first ~shop:* +@read\n", "").replace("-@dangerous", "-del")


def refused(client, *words):
    """Returns the command's error message."""
    try:
        return f"no error but {client.execute_command(*words)}"
    except (redis.exceptions.ResponseError, redis.exceptions.AuthenticationError) as error:
        return str(error)


def login(node: Node, user):
    return connect(node.redis, username=user, password="first", decode_responses=True)


def check_rights(cluster):
    for node in cluster.nodes:
        shop = login(node, "shop")
        shop.set("shop:a", node.name)
        assert "access one of the keys" in refused(shop, "SET", "other", "1")
        assert "'flushall' command" in refused(shop, "FLUSHALL")
        assert shop.eval("return redis.call('get', KEYS[1])", 1, "shop:a") == node.name
        assert "can't access" in refused(shop, "EVAL", "return redis.call('get', 'other')", 0)
        report = login(node, "report")
        assert report.get("shop:a") == node.name
        assert "'set' command" in refused(report, "SET", "shop:a", "1")
        assert "invalid username-password" in refused(
            connect(node.redis), "AUTH", "shop", "wrong")


def main():
    with Cluster(3) as cluster:
        file = cluster.nodes[0].folder.parent / "users.acl"
        for node in cluster.nodes:
            node.flags += ["--aclfile", str(file)]
        file.write_text(FIRST + "user more +@nonsense\n")
        expect_refusal(["server", "--data-dir", str(file.parent / "d"), "--aclfile", str(file)],
                       USAGE, "users.acl: line 5: user more, '+@nonsense'")
        file.write_text(FIRST)
        cluster.start_all()
        cluster.wait_for_leader()
        check_rights(cluster)

        reports = [login(node, "report") for node in cluster.nodes]
        assert all(report.get("shop:a") for report in reports)
        file.write_text(SECOND)
        for node in cluster.nodes:
            node.process.send_signal(signal.SIGHUP)
        for node, report in zip(cluster.nodes, reports):
            wait_until(lambda node=node: "report" not in connect(
                node.redis, decode_responses=True).acl_users(), "the new file is read")
            assert "'del' command" in refused(login(node, "shop"), "DEL", "shop:a")
            try:
                raise AssertionError(f"a removed user reads {report.get('shop:a')}")
            except redis.exceptions.RedisError:
                pass

        file.write_text("user shop on >first +@nonsense\n")
        leader = cluster.wait_for_leader().name
        others = [node for node in cluster.nodes if node.name != leader]
        others[0].process.send_signal(signal.SIGHUP)
        wait_until(lambda: b"the users are unchanged" in others[0].output(),
                   "the wrong file is named")
        cluster.node(leader).kill()
        cluster.wait_for_leader(other_than=leader)
        for node in others:
            shop = login(node, "shop")
            shop.set("shop:b", node.name)
            assert "access one of the keys" in refused(shop, "GET", "other")
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
