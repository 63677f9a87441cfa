#!/usr/bin/env python3
"""Groups headers that can be compiled together without hiding a missing include: no header of a
group uses a name that only an earlier header of the group provides.

    cmake/header_groups.py src KNOWN HEADER...

Header paths are relative to src. KNOWN is the comma-separated list of precompiled third-party
headers. Prints one group per line, with its headers separated by ';'.
"""
import dataclasses
import functools
import re
import sys
from pathlib import Path

from batches import Source

INCLUDE = re.compile(r'^#include (?:"([^"]+)"|<([^>]+)>)', re.MULTILINE)

# A header that would add more than this many files to every group starts a new group, so that no
# single group keeps the other CPUs waiting.
NEW_FILES = 60


@dataclasses.dataclass(frozen=True)
class Header:
    """The names and includes that a project header provides, and the names that it uses."""
    name: str
    names: frozenset[str]  # names that the header itself declares
    words: frozenset[str]
    ours: frozenset[str]  # project headers that it includes transitively, and itself
    others: frozenset[str]  # the external headers that those include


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
        """Whether the group could hide a missing include of the header."""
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
