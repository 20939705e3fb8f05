"""Makes the site's sidebar from the README's table of pages, so that both always agree."""

import re
import sys
from pathlib import Path

LINK = re.compile(r"\[([^\]]+)\]\(([^)#]+)\.md\)")
API = ["Python API <reference/python>", "C++ API <reference/cpp/index>"]


def read_parts(readme: str) -> dict[str, list[tuple[str, str]]]:
    """Returns the titles and pages in each row of the table."""
    section = readme.partition("\n## Documentation\n")[2].partition("\n## ")[0]
    rows = re.findall(r"^\| (.+?) \| (.*\.md\).*) \|$", section, re.MULTILINE)
    if not rows:
        sys.exit('site: README.md needs a table of parts and their pages under "## Documentation"')
    return {part: LINK.findall(links) for part, links in rows}


def toctree(caption: str, entries: list[str]) -> str:
    return "\n".join(["", "```{toctree}", f":caption: {caption}", ":hidden:", "", *entries, "```", ""])


def navigation(readme: str, markdown: list[Path]) -> str:
    """The generated reference comes before the last part. Pages that the table lacks come last, as the folders' READMEs do."""
    parts = read_parts(readme)
    trees = [toctree(part, [f"{title} <{page}>" for title, page in links]) for part, links in parts.items()]
    trees.insert(-1, toctree("API", API))
    listed = {"README", *(page for links in parts.values() for _, page in links)}
    others = [page for path in markdown if (page := str(path.with_suffix(""))) not in listed]
    return "".join([*trees, toctree("design notes", [f"{page.removesuffix('/README')} <{page}>" for page in others])])
