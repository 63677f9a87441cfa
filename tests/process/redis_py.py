"""redis-py for tests of the program, whichever Python it is installed for."""

import os
import sys

from harness import skip


def missing(package):
    """An import has failed: runs the test again with Debian's own Python, or skips it."""
    if os.path.exists("/usr/bin/python3") and "OSTRAKA_TEST_AGAIN" not in os.environ:
        os.environ["OSTRAKA_TEST_AGAIN"] = "1"
        os.execv("/usr/bin/python3", ["/usr/bin/python3", *sys.argv])
    skip(f"{package} is not installed")


try:
    import redis
    from redis.backoff import NoBackoff
    from redis.retry import Retry
except ImportError:
    missing("python3-redis")


def connect(port, **options):
    """A client that sends each command once. Since version 6 redis-py repeats by itself what got no
    answer, and a test that counts could not tell that from a fault."""
    return redis.Redis(port=port, retry=Retry(NoBackoff(), 0), **options)
