"""Runs the program as a command-line tool, synchronously or in the background."""

import subprocess

from harness import binary, die_with_parent

FAILED, USAGE, UNREACHABLE = 1, 2, 3
SECONDS_MAX = 120
# The other commands use a node's HTTP address.
SPEAK_REDIS = ("export", "import", "txn")


def run(*words, text=""):
    return subprocess.run([binary(), *map(str, words)], input=text, capture_output=True, text=True,
                          timeout=SECONDS_MAX, check=False, preexec_fn=die_with_parent)


def tool(node, *words, text=""):
    port = node.redis if words[0] in SPEAK_REDIS else node.http
    return run(*words, "--endpoint", f"127.0.0.1:{port}", text=text)


def order(node, *words, text=""):
    """Returns the output. The command must succeed."""
    done = tool(node, *words, text=text)
    assert done.returncode == 0, (words, done.stdout, done.stderr)
    return done.stdout


def begin(*words, prefix=()):
    return subprocess.Popen([*prefix, binary(), *map(str, words)], stdout=subprocess.PIPE,
                            text=True, stderr=subprocess.STDOUT, preexec_fn=die_with_parent)


def end(process, code=0, *said):
    output = process.communicate(timeout=SECONDS_MAX)[0]
    assert process.returncode == code, (process.args, process.returncode, output)
    for words in said:
        assert words in output, (process.args, words, output)
    return output
