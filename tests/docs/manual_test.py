"""The README shows the real loop, and the pages that messages and comments name exist."""

import re
import subprocess
import textwrap

from commands_test import FENCE, anchors_of
from program import ROOT

README = (ROOT / "README.md").read_text(encoding="utf-8")
PAGE_NAME = r"\b((tests/)?docs|rhea|benchmarks|packaging|examples)/[A-Za-z_/]+\.md(#[a-z0-9-]+)?"


def test_the_readme_shows_the_whole_loop_of_the_recipe():
    recipe = (ROOT / "recipes/finetune.cpp").read_text(encoding="utf-8")
    loop = re.search(r"^  while \(.*?^  }\n", recipe, re.MULTILINE | re.DOTALL)[0]
    assert [block[3] for block in FENCE.finditer(README) if block[1] == "cpp"] == [textwrap.dedent(loop)]


def test_the_readme_links_every_page():
    assert [page.name for page in ROOT.glob("docs/*.md") if f"(docs/{page.name})" not in README] == []


def test_pages_that_sources_name_exist():
    search = ["git", "grep", "--untracked", "-IoE", PAGE_NAME, "--", ".", ":!*.md", ":!tests/data"]
    mentions = subprocess.check_output(search, cwd=ROOT, text=True).splitlines()
    missing = []
    for mention in mentions:
        page, _, anchor = mention.partition(":")[2].partition("#")
        if not (ROOT / page).exists() or (anchor and anchor not in anchors_of(ROOT / page)):
            missing.append(mention)
    assert missing == []
