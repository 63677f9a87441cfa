"""Layout rules for src/: crowded folders, and classes that are spread over many source files."""

import collections
import posixpath
import re
from typing import Protocol

FOLDER_FILES_MAX = 40
CLASS_FILES_MAX = 2
# A replication engine is one state machine whose steps are grouped in files by message type.
ENGINES = "src/protocol/"
# A definition at namespace level: clang-format starts it in the first column.
METHOD = re.compile(r"^(?=[A-Za-z\[])[^=(;\n]*?(?<![\w:])((?:[A-Z]\w*::)+)~?\w+\(", re.MULTILINE)
NAMESPACE = re.compile(r"^namespace ([\w:]+) \{", re.MULTILINE)


class SourceFile(Protocol):
    path: str
    code: str
    is_cpp: bool
    is_header: bool


def crowded_folders(sources: list[SourceFile]) -> list[str]:
    counts = collections.Counter(posixpath.dirname(source.path) for source in sources)
    return [f"{folder}:1: folder-size: {count} C++ files, at most {FOLDER_FILES_MAX}; group them "
            "in subfolders by subject"
            for folder, count in counts.items() if count > FOLDER_FILES_MAX]


def spread_classes(sources: list[SourceFile]) -> list[str]:
    files = collections.defaultdict(list)
    for source in sources:
        if not source.is_header and not source.path.startswith(ENGINES):
            namespace = "::".join(NAMESPACE.findall(source.code)[:1])
            for scope in set(METHOD.findall(source.code)):
                files[namespace, scope.removesuffix("::")].append(source.path)
    return [f"{paths[0]}:1: class-spread: {name} has methods in {len(paths)} source files, at most "
            f"{CLASS_FILES_MAX}; split it into classes"
            for (_, name), paths in files.items() if len(paths) > CLASS_FILES_MAX]


def check(sources: list[SourceFile]) -> list[str]:
    ours = [source for source in sources if source.is_cpp and source.path.startswith("src/")]
    return crowded_folders(ours) + spread_classes(ours)
