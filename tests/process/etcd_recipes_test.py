"""Runs the examples of docs/etcd/recipes.md in one shell, against a server on a free port. Every
command must succeed, and the commands of `console` blocks must print what the page shows."""

import contextlib
import os
import signal
import subprocess
import sys

from etcd_servers import EtcdCluster
from harness import die_with_parent
from manual_examples_test import SECONDS, examples_of

PAGE = "docs/etcd/recipes.md"
SHOWN_ADDRESS = "127.0.0.1:2379"


def script_and_transcript(examples):
    """The script prints the place of each `console` command before that command's output."""
    script, transcript = [], []
    for example in examples:
        if example.output is not None:
            script.append(f"echo {example.place}")
            transcript += [example.place, *example.output]
        script.append(example.command)
    return "\n".join(script), transcript


def main():
    script, expected = script_and_transcript(examples_of(PAGE))
    assert script.startswith(f"export ETCDCTL_ENDPOINTS={SHOWN_ADDRESS}\n"), "sets no endpoint"
    with EtcdCluster(1) as cluster:
        environment = {**cluster.etcdctl().environment, "ETCDCTL_DIAL_TIMEOUT": "30s",
                       "ETCDCTL_COMMAND_TIMEOUT": "30s"}
        cluster.start_all()
        script = script.replace(SHOWN_ADDRESS, f"127.0.0.1:{cluster.nodes[0].etcd}")
        with open(f"{cluster.folder}/transcript", "w+", encoding="utf-8") as output:
            shell = subprocess.Popen(["bash", "-e", "-c", script], cwd=cluster.folder,
                                     env=environment, stdin=subprocess.DEVNULL, stdout=output,
                                     start_new_session=True, preexec_fn=die_with_parent)
            try:
                code = shell.wait(SECONDS)
            except subprocess.TimeoutExpired:
                code = "timeout"
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(shell.pid, signal.SIGKILL)  # with the page's background jobs
            output.seek(0)
            printed = output.read().splitlines()
        assert (code, printed) == (0, expected), f"exit: {code}\n{printed}\nexpected\n{expected}"
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
