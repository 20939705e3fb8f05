"""Selects what the C++ reference shows: the public headers, and the types that their declarations use."""

import re
from pathlib import Path

from cpp_header import Entry, read_header

TYPE = re.compile(r"(template <.*>\s*)?(struct|class|enum|using) ")


def includes_of(path: Path) -> set[str]:
    return set(re.findall(r'^#include ["<]rhea/(.+\.h)', path.read_text(encoding="utf-8"), re.MULTILINE))


def public_headers(tree: Path) -> set[str]:
    """Returns the listed headers and those that the recipes include, as paths below rhea/."""
    listed = set(re.findall(r"^[^#\s]+", (tree / "cmake/public_headers.txt").read_text(), re.MULTILINE))
    return listed.union(*map(includes_of, [tree / "include/rhea/recipe.h", *tree.glob("recipes/*.cpp")]))


def read_with_includes(library: Path, headers: set[str]) -> dict[str, list[Entry]]:
    entries, queue = {}, list(headers)
    while queue:
        header = queue.pop()
        if header not in entries and (library / header).exists():
            entries[header] = read_header((library / header).read_text(encoding="utf-8"))
            queue += includes_of(library / header)
    return entries


def words_of(entry: Entry) -> set[str]:
    code = re.sub("//.*", "", "\n".join(entry.code))
    return set(re.findall(r"\w+", code)).union(*map(words_of, entry.members))


def types_among(entries: list[Entry], words: set[str]) -> list[Entry]:
    types = [entry for entry in entries if entry.code and TYPE.match(entry.code[0])]
    return [entry for entry in types if entry.names[0].rpartition("::")[2] in words]


def public_api(tree: Path) -> dict[str, list[Entry]]:
    """Returns the entries of each header, in alphabetical order. A type that is shown may use further ones."""
    public = public_headers(tree)
    installed = sorted(read_with_includes(tree / "rhea", public).items())
    words: set[str] = set()
    while True:
        shown = {header: entries if header in public else types_among(entries, words) for header, entries in installed}
        used = {word for entries in shown.values() for entry in entries for word in words_of(entry)}
        if used == words:
            return {header: entries for header, entries in shown.items() if entries}
        words = used
