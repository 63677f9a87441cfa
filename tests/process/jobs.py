"""What the workers of python_apps_test.py do."""

import pathlib


def square(journal, number):
    """Leaves a line each time, outside the database that is tested."""
    with open(journal, "a", encoding="ascii") as file:
        file.write(f"{number}\n")
    return number * number


def done(journal):
    return sorted(map(int, pathlib.Path(journal).read_text(encoding="ascii").split()))
