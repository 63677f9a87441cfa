"""redis-rb, which checks ROLE on every connection, writes to the master and reads from replicas."""

import pathlib
import shutil
import subprocess

from harness import skip
from sentinel_clients import check_client_that_checks_roles

CLIENT = pathlib.Path(__file__).resolve().parent / "sentinel_client.rb"


def main():
    if not shutil.which("ruby") or subprocess.run(
            ["ruby", "-e", "require 'redis'"], capture_output=True, check=False).returncode != 0:
        skip("redis-rb is not installed (Debian: ruby-redis)")
    check_client_that_checks_roles("redis-rb", ["ruby", CLIENT])
    print("ok")


if __name__ == "__main__":
    main()
