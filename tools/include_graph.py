#!/usr/bin/env python3
"""Checks the actual #include lines of src/ against the declared dependencies, and draws them.

Reads the manifest that CMake writes (module, dep, test_dep and private lines). The check fails if a
module includes a header of a module that it does not declare, if product code includes another
module's INTERNAL_HEADERS, if there is a cycle, or if a top-level folder uses a later one. The graph
goes to a dot file.
"""

import argparse
import pathlib
import re
import sys

INCLUDE = re.compile(r'^\s*#\s*include\s+"([^"]+)"', re.M)
# The order of src/README.md.
FOLDERS = ["base", "model", "protocol", "codec", "port", "platform", "storage", "replication",
           "routing", "gateway", "cluster", "node", "lab", "sim", "cli"]


def read_manifest(path):
    """Returns layers, deps and test_deps, each by module, and the set of private headers."""
    layers, deps, test_deps, private = {}, {}, {}, set()
    for line in pathlib.Path(path).read_text().splitlines():
        words = line.split()
        if not words:
            continue
        if words[0] == "module":
            layers[words[1]] = words[2]
            deps.setdefault(words[1], set())
            test_deps.setdefault(words[1], set())
        elif words[0] == "dep":
            deps[words[1]].add(words[2])
        elif words[0] == "test_dep":
            test_deps[words[1]].add(words[2])
        elif words[0] == "private":
            private.add(words[2].removeprefix("src/"))
    return layers, deps, test_deps, private


def module_of(path, modules):
    """The module whose folder holds the path (relative to src), the deepest one."""
    parts = path.split("/")[:-1]
    while parts:
        name = "/".join(parts)
        if name in modules:
            return name
        parts.pop()
    return None


def is_test(path, owner):
    """Also what stands in a module's own folder `testing`."""
    if path.startswith(f"{owner}/testing/"):
        return True
    name = path.rsplit("/", 1)[-1]
    return name.startswith("test_") or name.endswith(("_test.cc", "_test.h", "_fuzz.cc"))


def check(root, layers, deps, test_deps, private):
    """Returns (violations, edges); an edge is (from, to) and is seen in non-test code."""
    violations, edges = [], set()
    src = pathlib.Path(root) / "src"
    for file in sorted(p for p in src.rglob("*") if p.suffix in (".h", ".cc")):
        path = file.relative_to(src).as_posix()
        owner = module_of(path, layers)
        if owner is None:
            continue  # the style check reports files that belong to no module
        text = file.read_text(errors="replace")
        for found in INCLUDE.finditer(text):
            target = module_of(found.group(1), layers)
            if target is None or target == owner:
                continue
            allowed = deps[owner] | (test_deps[owner] if is_test(path, owner) else set())
            line = text.count("\n", 0, found.start(1)) + 1
            if not is_test(path, owner):
                edges.add((owner, target))
                if found.group(1) in private:
                    violations.append(f'src/{path}:{line}: private-header: "{found.group(1)}" is '
                                      f"in the INTERNAL_HEADERS of module {target}")
            if target not in allowed:
                violations.append(
                    f'src/{path}:{line}: include-edge: "{found.group(1)}" is of module {target}, '
                    f"which {owner} does not declare in DEPS"
                )
    violations += [f"include cycle: {' -> '.join(c)}" for c in cycles(edges)]
    return violations, edges


def misordered(edges: set[tuple[str, str]]) -> list[str]:
    """The edges that break the order of the top-level folders, or name an unknown folder."""
    def is_ordered(user: str, used: str) -> bool:
        return user in FOLDERS and used in FOLDERS[:FOLDERS.index(user) + 1]

    return [f"folder-order: {a} uses {b}; see src/README.md" for a, b in sorted(edges)
            if not is_ordered(a.split("/")[0], b.split("/")[0])]


def cycles(edges):
    """One cycle for each strongly connected walk found by depth-first search."""
    out, done = [], set()
    following = {}
    for a, b in edges:
        following.setdefault(a, []).append(b)

    def walk(node, path):
        if node in path:
            out.append(path[path.index(node):] + [node])
            return
        if node in done:
            return
        for succ in sorted(following.get(node, [])):
            walk(succ, path + [node])
        done.add(node)

    for start in sorted(following):
        walk(start, [])
    return out


def to_dot(layers, edges):
    lines = ["digraph ostraka {", "  rankdir=BT;", "  node [shape=box];"]
    for layer in sorted(set(layers.values())):
        names = " ".join(f'"{m}";' for m in sorted(layers) if layers[m] == layer)
        lines.append(f"  {{ rank=same; {names} }}  // layer {layer}")
    lines += [f'  "{a}" -> "{b}";' for a, b in sorted(edges)]
    return "\n".join(lines + ["}", ""])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--root", default=".")
    parser.add_argument("--manifest", required=True)
    parser.add_argument("--dot")
    args = parser.parse_args()
    layers, deps, test_deps, private = read_manifest(args.manifest)
    violations, edges = check(args.root, layers, deps, test_deps, private)
    violations += misordered(edges)
    if args.dot:
        pathlib.Path(args.dot).write_text(to_dot(layers, edges))
    for module in sorted(layers, key=lambda m: (layers[m], m)):
        used = " ".join(sorted(b for a, b in edges if a == module))
        print(f"{layers[module]:3} {module}: {used or '-'}")
    for violation in violations:
        print(violation, file=sys.stderr)
    return 1 if violations else 0


if __name__ == "__main__":
    sys.exit(main())
