"""The README shows the real loop, the manual stays short, and the pages that messages and comments name exist."""

import re
import subprocess
import textwrap

import pytest
from commands_test import FENCE, anchors_of
from program import ROOT

README = (ROOT / "README.md").read_text(encoding="utf-8")
PAGE_NAME = r"\b((tests/)?docs|rhea|benchmarks|packaging|examples)/[A-Za-z_/]+\.md(#[a-z0-9-]+)?"
WORD_LIMITS = {"docs/*.md": 22_000, "docs/limits.md": 2_000, "benchmarks/README.md": 3_500}


def test_the_readme_shows_the_whole_loop_of_the_recipe():
    recipe = (ROOT / "recipes/finetune.cpp").read_text(encoding="utf-8")
    loop = re.search(r"^  while \(.*?^  }\n", recipe, re.MULTILINE | re.DOTALL)[0]
    assert [block[3] for block in FENCE.finditer(README) if block[1] == "cpp"] == [textwrap.dedent(loop)]


def test_the_readme_links_every_page():
    assert [page.name for page in ROOT.glob("docs/*.md") if f"(docs/{page.name})" not in README] == []


@pytest.mark.parametrize(("pattern", "limit"), WORD_LIMITS.items())
def test_the_manual_stays_short(pattern, limit):
    pages = [page for page in ROOT.glob(pattern) if page.name != "config.md"]
    assert 0 < sum(len(page.read_text(encoding="utf-8").split()) for page in pages) <= limit


def test_pages_that_sources_name_exist():
    search = ["git", "grep", "--untracked", "-IoE", PAGE_NAME, "--", ".", ":!*.md", ":!tests/data"]
    mentions = subprocess.check_output(search, cwd=ROOT, text=True).splitlines()
    missing = []
    for mention in mentions:
        page, _, anchor = mention.partition(":")[2].partition("#")
        if not (ROOT / page).exists() or (anchor and anchor not in anchors_of(ROOT / page)):
            missing.append(mention)
    assert missing == []
