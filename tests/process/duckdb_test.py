"""DuckDB runs the queries of docs/guides/parallel-scans.md on a JSON lines export."""

import os
import pathlib
import re
import sys

from backups import ask, at, running
from harness import skip
from program import begin, end

try:
    import duckdb
except ImportError:
    skip("duckdb is not installed: scripts/test --full --stage applications installs it")

GUIDE = pathlib.Path(__file__).resolve().parents[2] / "docs/guides/parallel-scans.md"


def main():
    with running(1) as cluster:
        node = cluster.nodes[0]
        orders = [("HSET", f"order:{i}", "total", i) for i in range(100)]
        ask(node, 0, *orders, ("SET", b"\xff", b"\x00\xfe"), ("ZADD", "ranks", "inf", "a"),
            ("SADD", "large", *range(2500)))
        end(begin("export", pathlib.Path(cluster.folder, "orders"), "--format", "jsonl",
                  "--parallel", 8, *at(node)))
        os.chdir(cluster.folder)
        queries = re.search(r"```sql\n(.*?);\n```", GUIDE.read_text(), re.DOTALL)[1].split(";")
        with duckdb.connect() as database:
            _, types, total = (database.execute(query).fetchall() for query in queries)
            assert sorted(types) == [("hash", 100), ("set", 1), ("string", 1), ("zset", 1)], types
            assert total == [(sum(range(100)),)], total
            binary = database.execute("SELECT from_base64(key), from_base64(value ->> '$') "
                                      "FROM kv WHERE key_encoding = 'base64'").fetchall()
            assert binary == [(b"\xff", b"\x00\xfe")], binary
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
