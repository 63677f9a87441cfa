"""S3 over TLS, server-side encryption, storage classes, and temporary credentials from every
source. One proxy on loopback plays S3, STS, the container agent and the metadata service."""

import json
import os
import pathlib
import sys
import tempfile
import urllib.request

from backups import ask, create, running
from certificates import Authority
from harness import HANG_SECONDS, RedisError, skip, wait_until
from nemesis_store import store_warnings
from program import FAILED, USAGE, begin, end
from s3_server import BUCKET, DIRECT
from s3_services_test import MOTO, moto, proxy, s3_error
from shared_storage_test import (ARCHIVE, FLAGS, VALUES, check_values, create_archive, metric,
                                 reply_to, restart)

CHECKED = f"s3://{BUCKET}/check"
ROLE = "arn:aws:iam::123456789012:role/ostraka"
INSTANCE_ROLES = "/latest/meta-data/iam/security-credentials/"


class Issuer:
    """S3 accepts only the latest session token, whatever the expiration says."""

    def __init__(self, folder):
        self.folder, self.generation, self.is_down = folder, 0, False
        self.rotate()

    def rotate(self):
        self.generation += 1
        keys = {"AccessKeyId": "test", "SecretAccessKey": "secret",
                "SessionToken": f"session{self.generation}", "Expiration": "2999-01-01T00:00:00Z"}
        for name, text in (("identity", f"identity{self.generation}\n"),
                           ("output", json.dumps({"Version": 1, **keys})),
                           ("keys", "[default]\naws_access_key_id = test\naws_secret_access_key = "
                                    f"secret\naws_session_token = {keys['SessionToken']}\n")):
            (self.folder / "new").write_text(text)
            (self.folder / "new").rename(self.folder / name)
        self.keys = keys

    def act(self, request, send):
        headers, keys = request.headers, self.keys
        if "x-amz-date" in headers:
            is_valid = headers["x-amz-security-token"] == keys["SessionToken"]
            return send() if is_valid else s3_error(400, "ExpiredToken")
        if self.is_down:
            return 503, {}, b""
        if request.command == "POST":
            fields = "".join(f"<{name}>{value}</{name}>" for name, value in keys.items())
            for tag in ("Credentials", "AssumeRoleWithWebIdentityResult",
                        "AssumeRoleWithWebIdentityResponse"):
                fields = f"<{tag}>{fields}</{tag}>"
            return 200, {}, fields.encode()
        if request.path == "/latest/api/token":
            return 200, {}, b"instance"
        if (headers["x-aws-ec2-metadata-token"] != "instance"
                and headers["authorization"] != f"identity{self.generation}"):
            return 401, {}, b""
        reply = {**keys, "Token": keys["SessionToken"], "SessionToken": None}
        return 200, {}, b"db" if request.path == INSTANCE_ROLES else json.dumps(reply).encode()

    def select(self, source):
        """Every address that the source needs is that of the proxy."""
        url, identity = os.environ["AWS_ENDPOINT_URL"], str(self.folder / "identity")
        (self.folder / "config").write_text(
            f'[default]\ncredential_process = cat "{self.folder}/output"\n')
        del os.environ["AWS_ACCESS_KEY_ID"], os.environ["AWS_SECRET_ACCESS_KEY"]
        os.environ.update({
            "file": {"AWS_SHARED_CREDENTIALS_FILE": str(self.folder / "keys")},
            "process": {"AWS_CONFIG_FILE": str(self.folder / "config")},
            "web": {"AWS_WEB_IDENTITY_TOKEN_FILE": identity, "AWS_ROLE_ARN": ROLE},
            "container": {"AWS_CONTAINER_CREDENTIALS_FULL_URI": f"{url}/v1/credentials",
                          "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": identity},
            "instance": {"OSTRAKA_STORE_INSTANCE_ROLE": "true",
                         "AWS_EC2_METADATA_SERVICE_ENDPOINT": url}}[source])


def check_renewal(port, folder, source):
    """A running node uploads tables and makes backups after its credentials were withdrawn."""
    issuer = Issuer(folder)
    flags = (*FLAGS, "--backup-dir", f"s3://{BUCKET}/{source}-backups", "--backup-every", "1s")
    with proxy(port, issuer.act):
        issuer.select(source)
        with running(1, flags) as cluster:
            node = cluster.nodes[0]
            create_archive(cluster, f"s3://{BUCKET}/{source}")
            issuer.rotate()
            written = metric(node, "ostraka_store_written_bytes_total")
            last = node.status().get("last_backup")
            ask(node, ARCHIVE, ("SET", "after", "the rotation"))
            wait_until(lambda: metric(node, "ostraka_store_written_bytes_total") > written,
                       "another table")
            wait_until(lambda: node.status().get("last_backup") != last, "another backup")


def check_outage_of_the_source(port, folder):
    issuer = Issuer(folder)
    with proxy(port, issuer.act):
        issuer.select("container")
        with running(1, (*FLAGS, "--store-cache-mb", "0")) as cluster:
            node = cluster.nodes[0]
            create_archive(cluster, f"s3://{BUCKET}/outage")
            restart(node)
            issuer.is_down = True
            assert reply_to(node, "GET", "key0500") == VALUES["key0500"]
            issuer.rotate()
            refusal = reply_to(node, "GET", "key0999")
            assert isinstance(refusal, RedisError) and "STOREDOWN" in str(refusal), refusal
            wait_until(lambda: "no credentials from the container" in str(store_warnings(node)),
                       "the status names the source")
            issuer.is_down = False
            wait_until(lambda: reply_to(node, "GET", "key0999") == VALUES["key0999"], "it reads")
            check_values(node)


def check_another_implementation_of_sts(port, folder):
    with proxy(port, lambda request, send: send()):
        Issuer(folder).select("web")
        end(begin("store", "check", CHECKED), 0, "works")
        (folder / "identity").unlink()
        end(begin("store", "check", CHECKED), FAILED, "identity is missing or empty")


def check_tls(port, folder):
    authority = Authority(folder, "authority")
    for name, code, said in (("IP:127.0.0.1", 0, "works"), ("DNS:other", USAGE, "127.0.0.1")):
        with proxy(port, lambda request, send: send(), authority.issue(name[:2], name)):
            end(begin("store", "check", CHECKED), USAGE, "certificate")
            os.environ["AWS_CA_BUNDLE"] = str(authority.cert)
            end(begin("store", "check", CHECKED), code, said)


def check_encryption_and_classes(port):
    stored = set()

    def act(request, send):
        if request.command == "PUT":
            stored.add(request.path.split("?")[0])
        return send()

    def attributes(suffix):
        found = set()
        for path in filter(lambda each: each.endswith(suffix), stored):
            request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", method="HEAD",
                                             headers={"Authorization": authorization})
            with DIRECT.open(request, timeout=HANG_SECONDS) as reply:
                found.add(tuple(reply.headers[f"x-amz-{name}"] for name in (
                    "server-side-encryption-aws-kms-key-id", "storage-class")))
        return found

    authorization = "AWS4-HMAC-SHA256 Credential=test/20270101/us-east-1/s3/aws4_request"
    with proxy(port, act):
        os.environ.update(OSTRAKA_STORE_KMS_KEY_ID="alias/db",
                          OSTRAKA_STORE_BACKUP_CLASS="STANDARD_IA",
                          OSTRAKA_STORE_TABLE_CLASS="INTELLIGENT_TIERING")
        with running(1, FLAGS) as cluster:
            node = cluster.nodes[0]
            create_archive(cluster, f"s3://{BUCKET}/classes")
            ask(node, 0, *(("SET", i, os.urandom(1 << 20)) for i in range(17)))  # several parts
            end(create(f"s3://{BUCKET}/classed-backups", node))
    small = {("alias/db", None)}
    assert attributes("manifest") == small
    assert attributes(".rows") - small == {("alias/db", "STANDARD_IA")}
    assert attributes(".table") - small == {("alias/db", "INTELLIGENT_TIERING")}


def main():
    if MOTO is None:
        skip("moto is not installed; scripts/test --campaign installs it")
    with moto() as port, tempfile.TemporaryDirectory() as top:
        folder = pathlib.Path(top)
        check_tls(port, folder)
        check_encryption_and_classes(port)
        check_another_implementation_of_sts(port, folder)
        for source in ("file", "process", "web", "container", "instance"):
            check_renewal(port, folder, source)
        check_outage_of_the_source(port, folder)
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
