#!/usr/bin/env python3
"""Makes test data with the features of cluster versions 4 and 5, for later releases.

    tests/released/make_features.py --binary PATH/ostraka --release 0.3.0

writes tests/released/RELEASE/features.tar.xz. README.md says what is in it;
tests/process/released_features_test.py opens it.
"""

import argparse
import json
import os
import pathlib
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "process"))

from backups import ask  # noqa: E402: found by the line above
from make_data import pack  # noqa: E402
from released_features import KEY_FILE, ORDERS, PARTS, STREAM, Deployment, stream_end  # noqa: E402
from shared_storage_test import wait_until_flushed  # noqa: E402


def back_up(deployment: Deployment) -> None:
    for words in (("encrypted", "--encryption-key-file", KEY_FILE),
                  ("continuous", "--continuous", "6h")):
        deployment.order(deployment.primary, "backup", "create", *words, redis=True)


def fill(deployment: Deployment) -> dict[str, object]:
    """The first part is in checkpoints, tables and full backups. The others are in the logs and in
    incremental backups."""
    primary = deployment.primary
    deployment.create()
    deployment.write(PARTS[0])
    deployment.check(PARTS[:1])
    wait_until_flushed(primary.nodes)
    back_up(deployment)
    for node in deployment.nodes:
        assert node.stop() == 0, node.last_line()
    deployment.start()
    cursor = stream_end(primary)
    deployment.write(PARTS[1])
    time.sleep(1)  # the time to restore is well apart from all writes
    between_ms = time.time_ns() // 1_000_000
    time.sleep(1)
    deployment.write(PARTS[2])
    ask(primary.nodes[0], ORDERS,
        ("XREADGROUP", "GROUP", "indexer", "worker", "COUNT", 2, "STREAMS", STREAM, ">"))
    deployment.check(PARTS)
    back_up(deployment)
    primary.wait_until_whole()
    time.sleep(0.5)  # followers learn what is committed, and logs seal their last batch
    deployment.kill()
    return {"parts": PARTS, "cursor": cursor, "between_ms": between_ms, "made": time.time()}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--binary", required=True, help="the program of the release")
    parser.add_argument("--release", required=True, help="its version")
    arguments = parser.parse_args()
    os.environ["OSTRAKA_BINARY"] = os.path.abspath(arguments.binary)
    (HERE / arguments.release).mkdir(exist_ok=True)
    with Deployment(fixed=True) as deployment:
        folder = deployment.folder
        (folder / "content.json").write_text(json.dumps(fill(deployment)))
        names = sorted(entry.name for entry in folder.iterdir() if entry.suffix != ".log")
        pack(folder, names, HERE / arguments.release / "features.tar")
    return 0


if __name__ == "__main__":
    sys.exit(main())
