#!/usr/bin/env python3
"""Groups the sources of a module into unity-build batches: batches.py BYTES FILE...

Prints one batch per line, of at most BYTES bytes, with its files separated by ';'. No file uses a
name that is private to an earlier file of its batch and visible to it. So names in unnamed
namespaces may repeat within a module, and batching never changes what a name refers to.
"""
import dataclasses
import re
import sys
from pathlib import Path

NAME = r"(\w+)"
DEFINE = re.compile(r"#define " + NAME)
USING = re.compile(r"using (?:[\w:]*::)?" + NAME + r"(?: = .*)?;")
NAMESPACE = re.compile(r"namespace ([\w:]*) ?\{$")
TYPE = re.compile(r"(?:struct|class|enum class|enum|union) " + NAME + r"\b(?!::)")
UNSCOPED_ENUM = re.compile(r"^enum (?!class )[^{;]*\{([^}]*)\}", re.MULTILINE)
MEMBER = re.compile(r"[\w:<>,&* \[\]]*?\w+::~?\w+\(")
FUNCTION_OR_VALUE = re.compile(
    r"(?:[\w:<>,*& \[\]()]+? )?[&*]?" + NAME + r"(?:\[\w*\])?(?:\(| =|\{|;| \{)")
FREE_FUNCTION = re.compile(r"(?:[\w:<>,* &]+ )[&*]?" + NAME + r"\(")


@dataclasses.dataclass(frozen=True)
class Private:
    """A name that only its file is meant to see."""
    name: str
    namespace: str  # ends with "::"; empty for macros and outside of namespaces
    meaning: str  # two files may both declare the name if this is equal
    is_function: bool = False


def name_in(line: str) -> re.Match[str] | None:
    """Matches a namespace-level declaration. The first group is the declared name."""
    if found := DEFINE.match(line) or USING.match(line):
        return found
    if not line or not (line[0].isalpha() or line[0] in "[_:"):
        return None
    if line.startswith(("namespace", "extern", "template", "using namespace", "static_assert",
                        "TEST", "TYPED_TEST", "INSTANTIATE_", "RC_GTEST")):
        return None
    if MEMBER.match(line.split("=")[0]) and not FREE_FUNCTION.match(line):
        return None
    return TYPE.match(line) or FUNCTION_OR_VALUE.match(line)


def private_in(line: str, namespaces: list[str], path: Path) -> Private | None:
    found = name_in(line)
    if found is None:
        return None
    if found.re is DEFINE:
        return Private(found[1], "", str(path))
    if found.re is USING:
        return Private(found[1], joined(namespaces), line)
    is_function = found[0].endswith("(")
    if is_function and "" not in namespaces and not line.startswith("static "):
        return None  # a header declares it
    return Private(found[1], joined(namespaces), str(path), is_function)


def joined(namespaces: list[str]) -> str:
    return "".join(f"{name}::" for name in namespaces if name)


class Source:
    def __init__(self, path: Path) -> None:
        self.path = path
        text = path.read_text(encoding="utf-8")
        self.bytes = len(text)
        text = re.sub(r'R"(\w*)\(.*?\)\1"', '""', text, flags=re.DOTALL)
        self.names = {found[1] for line in text.split("\n") if (found := name_in(line))}
        self.privates: set[Private] = set()
        self.namespaces = {""}
        inside: list[str] = []
        for line in text.split("\n"):
            if opened := NAMESPACE.match(line):
                inside.append(opened[1])
                self.namespaces.add(joined(inside))
            elif line.startswith("}  // namespace"):
                inside.pop()
            elif private := private_in(line, inside, path):
                self.privates.add(private)
        code = re.sub(r"""//.*|'\\?"'|"(?:[^"\\\n]|\\.)*\"""", "", text)
        for enumerators in UNSCOPED_ENUM.findall(code):
            self.privates |= {Private(name, "", str(path))
                              for name in re.findall(r"(?:^|,)\s*" + NAME, enumerators)}
        self.words = set(re.findall(r"(?<![\w.>:])[A-Za-z_]\w*", code))
        self.called = set(re.findall(r"(?<![\w.>:])([A-Za-z_]\w*)[(<]", code))
        self.called |= {private.name for private in self.privates}

    def met_in(self, later: "Source") -> list[str]:
        """The private names that could change the meaning of a later file. A variable with the
        name of a function hides that function."""
        return [private.name for private in self.privates
                if private.name in (later.called if private.is_function else later.words)
                and private not in later.privates
                and any(each.startswith(private.namespace) for each in later.namespaces)]


def place_in(batch: list[Source], source: Source) -> int | None:
    """A position after all files that must not see the source, and before all it must not see."""
    last = next((at for at, other in enumerate(batch) if other.met_in(source)), len(batch))
    return None if any(source.met_in(other) for other in batch[last:]) else last


def batches_of(most: int, paths: list[Path]) -> list[list[Source]]:
    batches: list[list[Source]] = []
    for source in map(Source, paths):
        for batch in batches:
            fits = source.bytes + sum(other.bytes for other in batch) <= most
            if fits and (place := place_in(batch, source)) is not None:
                batch.insert(place, source)
                break
        else:
            batches.append([source])
    return batches


if __name__ == "__main__":
    for each in batches_of(int(sys.argv[1]), [Path(name) for name in sys.argv[2:]]):
        print(";".join(str(source.path) for source in each))
