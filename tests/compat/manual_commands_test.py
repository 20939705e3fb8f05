"""Runs the rhea commands in the manuals of releases, shortened as today's are, with tiny models from a local hub.

Each release lists the pages that have new commands.
Left out are those that need the network or a GPU, and those that compile a program, which recipes_35987b3_test.py runs.
"""

import contextlib
import json
import os
from unittest import mock

import program
import pytest
import tiny_base
from commands_test import Terminal, make_clone, start_hub

pytestmark = pytest.mark.long

PAGES = {
    f"{release}/{name}": page
    for release in ("3d9d9048", "51d3e38b", "dbd1301c", "12c692da")
    for name, page in json.loads((program.ROOT / "tests/compat" / release / "commands.json").read_text(encoding="utf-8")).items()
}


@pytest.fixture(scope="module", autouse=True)
def hub():
    with mock.patch.object(program, "LONG", False):  # the long suite's hub has the real SmolLM2
        started = start_hub()
    with program.scratch() as home, contextlib.closing(started):
        with mock.patch.dict(os.environ, HF_ENDPOINT=started.address, HF_HOME=home, HF_TOKEN="", no_proxy="127.0.0.1"):
            yield


@pytest.mark.parametrize("name", PAGES)
def test_page(tmp_path, session_folder, name):
    page = PAGES[name]
    make_clone(tmp_path, session_folder / "released_tokens")
    for run in page["runs"]:
        tiny_base.finetune(tiny_base.prepare(tmp_path / "given"), f"job.dump_folder={tmp_path / run}", "validation.share=0.2")
    for file, text in page["files"].items():
        (tmp_path / file).write_text(text, encoding="utf-8")
    with contextlib.closing(Terminal(tmp_path)) as terminal:
        problems = [problem for command in page["commands"] for problem in terminal.check(command, [])]
    assert not problems, "\n".join(problems)
