"""A promoted cluster calls the addresses of its old primary until it is detached."""

import contextlib
import socket
import sys

from backups import running
from harness import HANG_SECONDS, wait_until
from standbys import follow, standby_order

QUIET_SECONDS = 5  # the calls are a fraction of a second apart


def is_called(listener, seconds):
    listener.settimeout(seconds)
    with contextlib.suppress(socket.timeout):
        listener.accept()[0].close()
        return True
    return False


def check_detach_ends_the_fencing_calls():
    with running(1) as primary, running(1) as standby:
        follow(standby, primary)
        old = primary.nodes[0]
        old.kill()
        standby_order(standby, "promote", "--yes")
        with socket.create_server((old.host, old.redis)) as listener:
            assert all(is_called(listener, HANG_SECONDS) for _ in range(3))
            standby_order(standby, "detach")
            wait_until(lambda: not is_called(listener, QUIET_SECONDS), "the calls end")


def main():
    check_detach_ends_the_fencing_calls()
    print("ok")


if __name__ == "__main__":
    sys.exit(main())
