"""Real nodes with default settings stay within the counts per operation that hold on a busy machine
too. Each limit is far from both today's count and that of the fault that it guards against."""

import json
import os
import subprocess
import sys
import tempfile

from harness import die_with_parent

PROGRAM = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "bench", "counts.py")


def main():
    with tempfile.NamedTemporaryFile("r") as result:
        subprocess.run([sys.executable, PROGRAM, "shards", "pipelines", "splits", "large",
                        "--quick", "--client", os.environ["OSTRAKA_BINARY"], "--json", result.name],
                       check=True, preexec_fn=die_with_parent)
        single, uniform, zipfian, even, large = json.load(result)["rows"]
    assert single["entries"] < 0.4, f"the commands of several nodes do not share entries: {single}"
    assert zipfian["entries"] < 5 * uniform["entries"], f"pipelines abort each other: {zipfian}"
    assert even["shards"] == 6, f"an even load has split shards: {even}"
    assert large["read_bytes"] < 30_000, f"a GET reads whole indexes: {large}"
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
