"""The archives of released_keyspaces_test.py for which the default run has no time."""

import sys

from released_keyspaces_test import main

if __name__ == "__main__":
    sys.exit(main(quick=False))
