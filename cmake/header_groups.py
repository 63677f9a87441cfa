#!/usr/bin/env python3
"""Which headers can be compiled one behind the other so that each still shows that it includes what
it uses: no header of a group mentions a name that came before it by no include of its own.

    cmake/header_groups.py src KNOWN HEADER...

The headers are named from src. KNOWN are those of others, separated by ',', that each file has
before its first line. Prints a group a line, its headers separated by ';'.
"""
import dataclasses
import functools
import re
import sys
from pathlib import Path

from batches import Source

INCLUDE = re.compile(r'^#include (?:"([^"]+)"|<([^>]+)>)', re.MULTILINE)

# A header that brings more than this many new files into every group begins one of its own, so that
# no processor waits for one group.
NEW_FILES = 60


@dataclasses.dataclass(frozen=True)
class Header:
    """What a header of the project brings and mentions."""
    name: str
    names: frozenset[str]  # that it declares itself
    words: frozenset[str]
    ours: frozenset[str]  # headers of the project that are there behind it, itself among them
    others: frozenset[str]  # all other headers that these include


@dataclasses.dataclass
class Group:
    headers: list[str] = dataclasses.field(default_factory=list)
    ours: set[str] = dataclasses.field(default_factory=set)
    others: set[str] = dataclasses.field(default_factory=set)

    def add(self, header: Header) -> None:
        self.headers.append(header.name)
        self.ours |= header.ours
        self.others |= header.others


class Headers:
    def __init__(self, src: Path, known: set[str]) -> None:
        self.src = src
        self.known = known
        self.read = functools.cache(self._read)

    def _read(self, name: str) -> Header:
        path = self.src / name
        ours, others = {name}, set[str]()
        for own, other in INCLUDE.findall(path.read_text(encoding="utf-8")):
            if own and (self.src / own).exists():
                included = self.read(own)
                ours |= included.ours
                others |= included.others
            elif (own or other) not in self.known:
                others.add(own or other)
        source = Source(path)
        return Header(name, frozenset(source.names), frozenset(source.words), frozenset(ours),
                      frozenset(others))

    def would_lean_on(self, header: Header, group: Group) -> bool:
        """Whether something of the group could hide that an include is missing."""
        return (not group.others <= header.others
                or any(not header.words.isdisjoint(self.read(name).names)
                       for name in group.ours - header.ours))


def groups_of(src: Path, known: set[str], names: list[str]) -> list[list[str]]:
    headers = Headers(src, known)
    groups: list[Group] = []
    for header in sorted(map(headers.read, names), key=lambda each: (len(each.ours), each.name)):
        fitting = [group for group in groups
                   if len(header.ours - group.ours) <= NEW_FILES
                   and not headers.would_lean_on(header, group)]
        if not fitting:
            fitting = [Group()]
            groups += fitting
        min(fitting, key=lambda group: len(header.ours - group.ours)).add(header)
    return [group.headers for group in groups]


if __name__ == "__main__":
    for each in groups_of(Path(sys.argv[1]), set(sys.argv[2].split(",")), sys.argv[3:]):
        print(";".join(each))
