"""Linked clusters are upgraded one after the other. The standby and the second site keep working
while one side of each link runs the last release and the other side has the new cluster version.

OSTRAKA_RELEASED names the released program; if it names several, the last is used.
"""

import itertools
import sys

from harness import binary, wait_until
from released_data_test import version
from released_features import Deployment, changed_keys, check_user, stream_end
from upgrade_test import released_programs


def upgrade(cluster, write):
    """Replaces the program node by node, with writes after each node, and raises the version."""
    before = version(cluster)
    for node in cluster.nodes:
        assert node.stop() == 0, node.last_line()
        node.program = binary()
        node.flags += ["--raise-version-after", "0"]
        node.start()
        write()
    wait_until(lambda: (version(cluster) or 0) > before, "the cluster version is raised")


def check_order(old, primary_first):
    with Deployment(old) as deployment:
        parts, names = [], (f"part{number}" for number in itertools.count())

        def write():
            parts.append(next(names))
            deployment.write(parts[-1])
            deployment.check(parts)

        deployment.create()
        sides = [[deployment.primary], [deployment.standby, deployment.site]]
        for side in sides if primary_first else reversed(sides):
            # A cluster that becomes a standby may refuse the IDs that it gave out before.
            cursor, first = stream_end(deployment.primary), len(parts)
            write()
            for cluster in side:
                upgrade(cluster, write)
            write()
            changed = changed_keys(deployment.primary, cursor)
            assert {f"text:{part}" for part in parts[first:]} <= changed
            parts.append(next(names))
            deployment.switch_over_and_back(parts[-1])
            deployment.check(parts)
            check_user(deployment.primary)
    print(f"  the primary was upgraded {'first' if primary_first else 'last'}", flush=True)


def main():
    for primary_first in (True, False):
        check_order(released_programs()[-1], primary_first)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
