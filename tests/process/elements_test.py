"""The list and set checker (elements.py) reports every violation and no false positives."""

import itertools
from unittest import mock

from elements import Elements


def answer(outcome, reply=None):
    return lambda *_: (outcome, reply)


def main():
    items = Elements("list", popped=True)
    with mock.patch("time.monotonic_ns", side_effect=itertools.count()):
        for outcome in ("ok", "info", "ok", "ok", "fail"):
            items.add(answer(outcome))
    items.take(answer("ok", b"1"))
    items.take(answer("ok", 0), 3)
    for left in ([3, 4], [2, 3, 4], [3, 4, 2]):
        assert items.verdict(left) is None, left
    assert items.verdict([4]) == "lost [3]"
    assert items.verdict([3, 3, 4]) == "doubled [3]"
    assert items.verdict([1, 3, 4]) == "doubled [1]"
    assert items.verdict([3, 4, 5]) == "never added [5]"
    assert items.verdict([4, 3]) == "a newer one in front of 3"
    items.take(answer("info"))
    assert items.verdict([4]) is None and items.verdict([]) == "lost [3, 4]"
    items.take(answer("info"), 4)
    assert items.verdict([]) is None
    print("ok")


if __name__ == "__main__":
    main()
