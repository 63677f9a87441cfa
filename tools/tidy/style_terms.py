"""Writing rules: retired phrases in prose, and the header comments of the protocols.

Prose is Markdown text and C++ comments. String literals, code blocks and code spans are not prose,
because released replies, metrics and flags keep their old words.
"""

import re
from collections.abc import Sequence
from typing import NamedTuple, Protocol

from style_source import LITERALS

# Lower-case pattern -> standard term. A space also matches a line break. List only phrases that
# have no other meaning in this field, so that the rule needs no exceptions.
RETIRED = {
    "home shards?": "meta shard",
    "staged writes?": "write intent",
    "stand-ins?": "fallback replica",
    "made good(?! (?:progress|use))": "re-replicated",
    "janitors?": "transaction recovery",
    "errands?": "async call",
    "turned away": "lock conflict, or rejected",
    "keep(?:s|ing)? (?:the|its|their) past": "retain old versions (MVCC)",
    "reads? (?:of|from) the past": "read at a timestamp (MVCC)",
    "former rows?": "old version (MVCC)",
    "fix(?:es|ed|ing)? (?:a|the) moment": "choose a snapshot timestamp",
    "closed moments?": "closed timestamp",
    "news of keys": "keyspace notifications",
    "events of keys": "keyspace notifications",
    "copies (?:of values )?in clients": "client-side caching",
    "appointed (?:shard|keyspace|engine)s?": "primary-backup",
    "parted (?:copy|copies|replicas?)": "diverged replica",
    "memory tables?": "memtable",
    "merges? of files": "compaction",
}


class ProtocolComment(NamedTuple):
    path: str
    name: str  # starts a line of the file's header comment


PROTOCOLS = (
    ProtocolComment("src/routing/txn/commit/two_phase_commit.h", "Two-phase commit"),
    ProtocolComment("src/routing/txn/commit/parallel_commit.h", "Parallel commit"),
    ProtocolComment("src/storage/kv/reshard/split.h", "Shard split"),
    ProtocolComment("src/storage/kv/reshard/merge.h", "Shard merge"),
    ProtocolComment("src/cluster/controller/controller.h", "Replica move"),
    ProtocolComment("src/cluster/controller/controller.h", "Shard split"),
    ProtocolComment("src/cluster/controller/merge_controller.h", "Shard merge"),
    ProtocolComment("src/routing/leaderless/requests/coordinator.h", "Leaderless reads and writes"),
    ProtocolComment("src/cluster/standby/roles/switchover.h", "Switchover"),
    ProtocolComment("src/cluster/standby/roles/promotion.h", "Promotion"),
)

# No leading \b: a literal prefix makes the search many times faster. retired_phrases() checks the
# start of the word.
PHRASES = [(re.compile(pattern.replace(" ", r"[\s/*>]+") + r"\b"), term)
           for pattern, term in RETIRED.items()]
CODE_BLOCK = re.compile(r"^[ \t>]*(`{3,}|~{3,})[^`\n]*\n.*?(?:^[ \t>]*\1|\Z)", re.M | re.S)
# A code span may wrap, but it ends within its paragraph or comment.
CODE_SPAN = re.compile(r"(?<!`)(`+)(?!`)(?:[^\n\0]|\n(?![ \t/]*\n))+?(?<!`)\1(?!`)")
LINK_TARGET = re.compile(r"\]\([^)\s]*\)|https?://\S+")
HEADER_COMMENT = re.compile(r"(?://.*\n)*")
SECTIONS = {
    "'Invariant:' with a statement": re.compile(r"\bInvariants?:(?: +|\n// - )\S"),
    "'Failures:' with a list": re.compile(r"^// Failures:\n// - \S", re.M),
}


class SourceFile(Protocol):
    path: str
    text: str
    is_cpp: bool


def masked(text: str) -> str:
    """Keeps the line breaks and indentation. The mask is no space, so no phrase can span it."""
    return re.sub(r"\S", "\0", text)


def comments_of(text: str) -> str:
    parts, end = [], 0
    for found in LITERALS.finditer(text):
        if found.group().startswith("/"):
            parts += [masked(text[end:found.start()]), found.group()]
            end = found.end()
    return "".join(parts)


def prose_of(source: SourceFile) -> str:
    """The text with everything but prose masked. Line numbers are preserved."""
    text = comments_of(source.text) if source.is_cpp else source.text
    for pattern in (CODE_BLOCK, CODE_SPAN, LINK_TARGET):
        text = pattern.sub(lambda found: masked(found.group()), text)
    return text


def retired_phrases(source: SourceFile) -> list[str]:
    # Masking is slow, so it is done only for the few files that contain a phrase at all.
    text = source.text.lower()
    candidates = [(pattern, term) for pattern, term in PHRASES if pattern.search(text)]
    if not candidates:
        return []
    prose = prose_of(source).lower()
    violations = []
    for pattern, term in candidates:
        for found in pattern.finditer(prose):
            if re.match(r"[\w-]", prose[found.start() - 1:found.start()]):
                continue
            line = prose.count("\n", 0, found.start()) + 1
            phrase = " ".join(re.findall(r"[\w-]+", found.group()))
            violations.append(f"{source.path}:{line}: retired-term: '{phrase}' is retired; "
                              f"the standard term is: {term}")
    return violations


def protocol_problems(text: str, name: str, names: Sequence[str]) -> list[str]:
    """A protocol's part of the header comment ends where another of the file's `names` starts."""
    header = HEADER_COMMENT.match(text)
    titles = "|".join(re.escape(each) for each in names)
    parts = re.split(rf"^// ({titles})[:.]", header.group() if header else "", flags=re.M)
    part = dict(zip(parts[1::2], parts[2::2])).get(name)
    if part is None:
        return [f"no line of the header comment starts with '{name}:'"]
    return [f"the comment on '{name}' lacks {section}"
            for section, pattern in SECTIONS.items() if not pattern.search(part)]


def protocol_comments(sources: Sequence[SourceFile],
                      protocols: Sequence[ProtocolComment]) -> list[str]:
    texts = {source.path: source.text for source in sources}
    violations = []
    for path, name in protocols:
        if path in texts:
            names = [each.name for each in protocols if each.path == path]
            problems = protocol_problems(texts[path], name, names)
        else:
            problems = [f"the file for '{name}' is missing; if it has moved, update PROTOCOLS in "
                        "tools/tidy/style_terms.py"]
        violations += [f"{path}:1: protocol-comment: {problem}" for problem in problems]
    return violations


def check(sources: Sequence[SourceFile], protocols: Sequence[ProtocolComment]) -> list[str]:
    violations = protocol_comments(sources, protocols)
    for source in sources:
        if source.is_cpp or source.path.endswith(".md"):
            violations += retired_phrases(source)
    return violations
