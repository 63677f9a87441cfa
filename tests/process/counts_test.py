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
        single, _, zipfian, even, large = json.load(result)["rows"]
    assert single["entries"] < 0.4, f"the commands of several nodes do not share entries: {single}"
    # Without batches, every pipeline of 16 commands conflicts: over 0.06 per command. The number of
    # entries would not show that, because a busy machine makes the batches small.
    assert zipfian["conflicts"] < 0.035, f"pipelines abort each other: {zipfian}"
    assert even["shards"] == 6, f"an even load has split shards: {even}"
    assert large["read_bytes"] < 30_000, f"a GET reads whole indexes: {large}"
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
