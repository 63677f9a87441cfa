"""Imports redis-py for the process tests, from whichever Python has it installed."""

import os
import sys

from harness import skip


def missing(package):
    """After a failed import, reruns the test with Debian's Python or skips it."""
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
    """A client that sends each command once. Since version 6 redis-py retries unanswered commands,
    which a counting test could not distinguish from a bug."""
    return redis.Redis(port=port, retry=Retry(NoBackoff(), 0), **options)
