"""With --log-format json, every line of a server is a JSON object, whatever bytes it quotes."""

import datetime
import json
import pathlib
import signal
import subprocess

from harness import HANG_SECONDS, Cluster, binary, wait_until
from program import FAILED, USAGE

EVERY_BYTE = bytes(range(256))
FORGED = '"}\n{"level":"error","message":"forged"}\r\n\\\u2028\u00e9'


def records(output):
    assert output.endswith(b"\n") and output.isascii(), output
    parsed = [json.loads(line) for line in output[:-1].split(b"\n")]
    for record in parsed:
        assert list(record) == ["time", "level", "message"], record
        assert record["level"] in ("debug", "info", "warning", "error"), record
        datetime.datetime.strptime(record["time"], "%Y-%m-%dT%H:%M:%S.%fZ")
    return parsed


def check_running(node):
    password = pathlib.Path(f"{node.folder}.{FORGED}")
    password.write_text("secret")
    node.flags += ["--log-format", "json", "--log-level", "debug", "--requirepass-file", password]
    node.start()
    with node.client() as client:
        client.call("AUTH", "secret")
        for text in (EVERY_BYTE, FORGED, b"\xe2\x82", "x" * 100_000):
            client.insist("EVAL", "redis.log(redis.LOG_WARNING, ARGV[1])", 0, text)
    password.unlink()
    node.process.send_signal(signal.SIGHUP)
    wait_until(lambda: b"SIGHUP" in node.output(), "the failed reload is logged")
    assert node.stop() == 0
    logged = records(node.output())
    assert sum(each["message"].startswith("script: ") and each["level"] == "warning"
               for each in logged) >= 4, logged
    assert any(FORGED in each["message"] and each["level"] == "error" for each in logged), logged
    assert all(each["message"] != "forged" for each in logged)


def check_failed_starts(folder):
    configuration = folder / "ostraka.toml"
    configuration.write_text('log-format = "json"\nlog-level = "loud"\n')
    as_json = ["--log-format", "json"]
    for flags, code, said in (
            ([*as_json, "--no-such-flag"], USAGE, "unknown flag"),
            (["--reactors", "many", *as_json], USAGE, "not a number"),
            ([*as_json, "--config", folder / "absent"], USAGE, "cannot be read"),
            ([*as_json, "--engine", EVERY_BYTE[1:]], USAGE, "--engine"),
            ([*as_json, "--engine", "x" * 20_000], USAGE, "--engine"),
            (["--config", configuration], USAGE, "--log-level"),
            ([*as_json, "--peer", "127.0.0.1:0", "--redis", "127.0.0.1:0", "--http", "127.0.0.1:0",
              "--data-dir", b"/dev/null/\xff\n"], FAILED, "data directory")):
        done = subprocess.run([binary(), "server", *flags], capture_output=True, cwd=folder,
                              timeout=HANG_SECONDS, check=False)
        assert done.returncode == code, (flags, done)
        assert any(said in each["message"] and each["level"] == "error"
                   for each in records(done.stderr)), done.stderr
    done = subprocess.run([binary(), "server", "--log-format", "xml"], capture_output=True,
                          cwd=folder, timeout=HANG_SECONDS, check=False)
    assert done.returncode == USAGE and done.stderr.startswith(b"ostraka: --log-format"), done


def main():
    with Cluster(1) as cluster:
        check_running(cluster.nodes[0])
        check_failed_starts(pathlib.Path(cluster.folder))
    print("ok")


if __name__ == "__main__":
    main()
