"""Collects the site's sources in FOLDER/source, and runs Sphinx on them. tools/site.sh calls this: build.py FOLDER"""

import shutil
import sys
from pathlib import Path

from cpp_reference import write_cpp_reference
from navigation import navigation
from pages import HOME, Pages
from sphinx.cmd.build import build_main

HERE = Path(__file__).resolve().parent
MARKER = ".rhea-site"


def empty_folder(folder: Path) -> None:
    """Deletes only what an earlier build has written."""
    if folder.exists() and any(folder.iterdir()) and not (folder / MARKER).exists():
        sys.exit(f"site: {folder} holds other files. Name a new or empty folder.")
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    (folder / MARKER).touch()


def write_sources(tree: Path, folder: Path) -> None:
    pages = Pages(tree, folder / "source")
    pages.write_all()
    write_cpp_reference(tree, folder / "source/reference/cpp")
    shutil.copy(HERE / "python.rst", folder / "source/reference")
    with open(folder / "source" / HOME, "a", encoding="utf-8") as home:
        home.write(navigation((tree / "README.md").read_text(encoding="utf-8"), pages.markdown))


def main() -> None:
    folder = Path(sys.argv[1]).resolve()
    empty_folder(folder)
    write_sources(HERE.parents[1], folder)
    options = ["--quiet", "--fail-on-warning", f"--conf-dir={HERE}", f"--doctree-dir={folder}/doctrees"]
    if build_main([*options, f"{folder}/source", f"{folder}/html"]) != 0:
        sys.exit(f"site: failed. A page in {folder}/source has the name and the line numbers of its original.")
    print(f"site: open {folder}/html/index.html")


if __name__ == "__main__":
    main()
