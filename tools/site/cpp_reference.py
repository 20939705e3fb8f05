"""Writes the reference of the public headers, with a page for each module."""

import itertools
import re
from collections.abc import Iterator
from pathlib import Path

from cpp_header import Entry
from public_api import public_api

CODE_OR_MARKUP = re.compile(r"`[^`]*`|([\\*_<>\[\]|#&])")
INDEX = """\
# C++ API

These pages are generated from the public headers. Of any other header, they show only the types that the public ones use.
Most recipes need only `#include <rhea/recipe.h>`, and every name is in the namespace `rhea`.
[Build from the parts](/docs/library.md) is the tutorial, and [Modules](/rhea/README.md) describes the design.

| module | contents |
|---|---|
{rows}

```{{toctree}}
:hidden:
:glob:

*
```
"""


def prose(comment: list[str]) -> Iterator[str]:
    """A comment is plain text with `code`. Its indented lines are code or a table."""
    for is_indented, lines in itertools.groupby(comment, lambda line: line.startswith("  ")):
        text = "\n".join(line.removeprefix("  ") for line in lines)
        if is_indented:
            yield f"```{'cpp' if re.search(r'[;{]( +//.*)?$', text, re.MULTILINE) else 'text'}\n{text}\n```"
        else:
            yield CODE_OR_MARKUP.sub(lambda match: "\\" * bool(match[1]) + match[0], text)


def describe(entry: Entry) -> Iterator[str]:
    """Members are indented, as a block quote."""
    yield from prose(entry.comment)
    if entry.code:
        yield "\n".join(["```cpp", *entry.code, "```"])
    if members := "\n\n".join(block for member in entry.members for block in describe(member)):
        yield re.sub("^", "> ", members, flags=re.MULTILINE)


def header_section(header: str, entries: list[Entry]) -> Iterator[str]:
    yield f"## `{header}`"
    for entry in entries:
        if names := list(dict.fromkeys(entry.names)):
            yield f"```{{index}} {', '.join(names)}\n```"  # so that a search leads to this heading
            yield "### " + ", ".join(f"`{each}`" for each in names)
        yield from describe(entry)


def module_page(module: str, headers: dict[str, list[Entry]]) -> str:
    """Its table of contents lists only the headers, because Sphinx copies it for every page of the site."""
    blocks = [block for header, entries in headers.items() for block in header_section(header, entries)]
    return "\n\n".join(["---\ntocdepth: 2\n---", f"# Module rhea/{module}", *blocks])


def write_cpp_reference(tree: Path, pages: Path) -> None:
    contents = dict(re.findall(r"^\| \d+ \| \[(\w+)\]\S+ \| (.*) \|$", (tree / "rhea/README.md").read_text(), re.MULTILINE))
    pages.mkdir(parents=True)
    rows = []
    for module, headers in itertools.groupby(public_api(tree).items(), lambda item: item[0].partition("/")[0]):
        (pages / f"{module}.md").write_text(module_page(module, dict(headers)), encoding="utf-8")
        rows.append(f"| [{module}]({module}.md) | {contents.get(module, '')} |")
    (pages / "index.md").write_text(INDEX.format(rows="\n".join(rows)), encoding="utf-8")
