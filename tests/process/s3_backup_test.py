"""`ostraka store check` and `ostraka backup` with a real S3 server: wrong settings, a killed tool,
a stopped server, a second writer, damaged objects, encryption and retention."""

import json
import os
import signal
import sys
import tempfile
from unittest import mock

from backup_test import contents, fill, pad
from backups import ask, create, empty, restore, running
from harness import free_ports, skip, wait_until
from program import FAILED, UNREACHABLE, USAGE, begin, end
from s3_server import BUCKET, MISSING, S3Server, weed

SLOWLY = ("--rate-mb", 0.2, "--file-mb", 0.05)


def numbers(url, *flags):
    listed = json.loads(end(begin("backup", "list", url, "--json", *flags)))
    return [point["point"] for point in listed["points"]]


def check_store_and_wrong_settings(node):
    url = f"s3://{BUCKET}/check"
    end(begin("store", "check", url, "--objects", 1010), 0, "listing: ok", f"{url} works")
    for variables, code, said in (
            ({"AWS_SECRET_ACCESS_KEY": "wrong"}, FAILED, "SignatureDoesNotMatch"),
            ({"AWS_ACCESS_KEY_ID": ""}, USAGE, "no S3 credentials"),
            ({"AWS_ENDPOINT_URL": f"http://127.0.0.1:{free_ports(1)[0]}", "AWS_MAX_ATTEMPTS": "2"},
             UNREACHABLE, "unavailable after 2 attempts"),
            ({"AWS_ENDPOINT_URL": f"http://127.0.0.1:{node.http}"}, FAILED, "unexpected reply")):
        with mock.patch.dict(os.environ, variables):
            end(begin("store", "check", url), code, said)
            end(begin("backup", "list", url), code, said)
    end(begin("backup", "list", "s3://no-such-bucket/a"), USAGE, "NoSuchBucket")
    end(create("gs://bucket/a", node), USAGE, "begins with s3://")
    end(begin("backup", "verify", url), FAILED, "no completed backup")


def check_interruptions(s3, url, source):
    def row_files():
        return sum(name.endswith(".rows") for name in s3.names("shop/point-000001"))
    first = create(url, source, *SLOWLY)
    wait_until(lambda: row_files() >= 2, "the backup has saved files")
    end(create(url, source), FAILED, "another backup is writing")
    first.kill()
    end(first, -signal.SIGKILL)
    end(create(url, source), 0, "waiting up to 20 s", "resuming point 1", "point 1 at")


def check_outage(s3, url, source):
    s3.stop()
    with mock.patch.dict(os.environ, AWS_MAX_ATTEMPTS="2"):
        end(create(url, source), UNREACHABLE, "is unavailable")
    with mock.patch.dict(os.environ, AWS_MAX_ATTEMPTS="20"):
        backup = create(url, source)
    s3.start()
    end(backup, 0, "incremental since point 2")


def check_damage(s3, url, target):
    key = "shop/point-000001/" + s3.names("shop/point-000001")[0]
    intact = s3.read(key)
    s3.write(key, bytes([intact[0] ^ 1]) + intact[1:])
    end(begin("backup", "verify", url), FAILED, "checksum mismatch")
    end(restore(url, target), FAILED, "nothing was written")
    s3.delete(key)
    end(begin("backup", "verify", url), FAILED, "is missing")
    end(begin("backup", "prune", url, "--keep-last", 1), FAILED, "nothing was deleted")
    s3.write(key, intact)


def check_retention(s3, url, source):
    end(begin("backup", "prune", url), USAGE, "--keep")
    end(begin("backup", "prune", url, "--keep", 7), USAGE, "a duration")
    end(begin("backup", "prune", url, "--keep-last", 1), 0, "restore points kept: 3")
    end(create(url, source, "--rate-mb", 0, "--full", "--keep", "1d"), 0, "kept: 4")
    end(begin("backup", "prune", url, "--keep-last", 1, "--dry-run"), 0, "would delete point 1")
    assert numbers(url) == [1, 2, 3, 4]
    end(create(url, source, "--rate-mb", 0, "--keep-last", 1), 0, "deleted point 1", "kept: 2")
    assert numbers(url) == [4, 5] and not s3.names("shop/point-000001")
    end(begin("backup", "verify", url), 0, "point 5 is intact")


def check_encrypted_multipart_upload(s3, source, target):
    url = f"s3://{BUCKET}/secret"
    ask(source, 1, *(("SET", f"large{i}", os.urandom(1 << 20)) for i in range(18)),
        ("SET", "plain", "a recognisable value"))
    with tempfile.TemporaryDirectory() as folder:
        key = ("--encryption-key-file", f"{folder}/key")
        end(begin("key", "generate", *key))
        end(create(url, source, "--rate-mb", 0, *key))
        stored = [s3.read(f"secret/point-000001/{n}") for n in s3.names("secret/point-000001")]
        assert max(map(len, stored)) > 16 << 20
        assert not any(b"recognisable" in each or b"OSTRKBAK" in each for each in stored)
        end(create(url, source), FAILED, "it is encrypted")
        end(begin("key", "rotate", *key))
        end(begin("key", "retire", *key, url, "--yes"), FAILED)
        end(begin("key", "rewrap", *key, url), 0, "switched to")
        end(begin("key", "retire", *key, url, "--yes"))
        end(restore(url, target, "--db", 1, *key), 0, "19 keys")
    assert contents(target, 1) == contents(source, 1)


def main():
    if weed() is None:
        skip(MISSING)
    url = f"s3://{BUCKET}/shop"
    with S3Server() as s3, running(1) as one, running(1) as other:
        source, target = one.nodes[0], other.nodes[0]
        check_store_and_wrong_settings(source)
        fill(source, 0, 500)
        pad(source, 0, 100_000)
        check_interruptions(s3, url, source)
        ask(source, 0, ("DEL", "timed", *(f"pad:{i}" for i in range(100, 100_000))))
        end(create(url, source), 0, "incremental since point 1")
        second = contents(source, 0)
        check_outage(s3, url, source)
        check_damage(s3, url, target)
        end(restore(url, target, "--point", 2), 0, "restored point 2")
        assert contents(target, 0) == second
        empty(target, 0)
        check_retention(s3, url, source)
        end(restore(url, target), 0, "restored point 5")
        assert contents(target, 0) == contents(source, 0)
        check_encrypted_multipart_upload(s3, source, target)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
