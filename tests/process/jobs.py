"""The jobs that the workers of python_apps_test.py run."""

import pathlib

from harness import wait_until


def square(journal, number):
    """Logs each execution outside the database under test."""
    with open(journal, "a", encoding="ascii") as file:
        file.write(f"{number}\n")
    return number * number


def square_when_told(journal, number, sign):
    result = square(journal, number)
    wait_until(pathlib.Path(sign).exists, "the job may end")
    return result


def done(journal):
    return sorted(map(int, pathlib.Path(journal).read_text(encoding="ascii").split()))
