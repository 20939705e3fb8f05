"""Copies the repository's Markdown for Sphinx. A link to a source file or a folder gets a page that shows it."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

HOME = Path("index.md")
# Code comes first, so that nothing within it counts as a link.
CODE_OR_LINK = re.compile(r"^```.*?^```$|`[^`\n]*`|\]\((?![a-z]+:)(?P<path>[^)#\s]+)(?P<anchor>#[^)\s]*)?\)", re.M | re.S)
PICTURES = {".png", ".svg"}
LANGUAGES = {".h": "cpp", ".cpp": "cpp", ".py": "python", ".sh": "bash", ".toml": "toml", ".yml": "yaml"}
UNLISTED = "---\norphan: true\nnosearch: true\nhide-toc: true\n---\n"


def page_of(path: Path) -> Path:
    """Returns the page that shows a path of the repository. Web servers hide names that begin with a dot."""
    if path == Path("README.md"):
        return HOME
    if path.suffix in {".md", *PICTURES}:
        return path
    return Path("files", f"{str(path).removeprefix('.')}.md")


class Pages:
    def __init__(self, tree: Path, source: Path) -> None:
        self.tree, self.source = tree, source
        command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
        names = subprocess.check_output(command, cwd=tree, text=True).split("\0")
        self.files = sorted(Path(name) for name in names if (tree / name).is_file())
        self.markdown = [path for path in self.files if path.suffix == ".md" and path.parts[0] != "tests"]

    def write_all(self) -> None:
        for path in self.markdown:
            self.write_markdown(path)

    def write_markdown(self, path: Path) -> None:
        text = (self.tree / path).read_text(encoding="utf-8")
        self.make_room(path).write_text(CODE_OR_LINK.sub(lambda match: self.relink(path, match), text), encoding="utf-8")

    def make_room(self, path: Path) -> Path:
        page = self.source / page_of(path)
        page.parent.mkdir(parents=True, exist_ok=True)
        return page

    def relink(self, origin: Path, match: re.Match[str]) -> str:
        if not match["path"]:
            return match[0]
        target = Path(os.path.normpath(origin.parent / match["path"]))
        if not (self.tree / target).exists():
            sys.exit(f"site: {origin} links to {match['path']}, which does not exist")
        if target not in self.markdown:
            self.write_target(target)
        return f"]({os.path.relpath(page_of(target), page_of(origin).parent)}{match['anchor'] or ''})"

    def write_target(self, path: Path) -> None:
        if path.suffix in PICTURES:
            shutil.copy(self.tree / path, self.make_room(path))
            return
        if (self.tree / path).is_dir():
            text = "".join(f"{file.relative_to(path)}\n" for file in self.files if file.is_relative_to(path))
        else:
            text = (self.tree / path).read_text(encoding="utf-8")
        listing = f"{UNLISTED}# `{path}`\n\n`````{LANGUAGES.get(path.suffix, 'text')}\n{text}\n`````\n"
        self.make_room(path).write_text(listing, encoding="utf-8")
