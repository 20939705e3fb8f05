"""The first section of docs/library.md at its full size."""

import os
import re
import subprocess

import program
import pytest
from commands_test import FENCE, commands_of, edit_copy

pytestmark = pytest.mark.long


def test_the_changed_block_leads_and_chats(tmp_path):
    section = (program.ROOT / "docs/library.md").read_text().partition("\n## Write a program")[0]
    (tmp_path / "tools").symlink_to(program.ROOT / "tools")
    environment = os.environ | {"PATH": f"{program.BIN}:{os.environ['PATH']}"}
    outputs = {}
    for language, info, body in FENCE.findall(section):
        if "file=" in info:
            (tmp_path / info.partition("file=")[2]).write_text(body)
        for command in commands_of(body) if language in ("bash", "sh") else []:
            outputs[command] = subprocess.check_output(command, shell=True, cwd=tmp_path, env=environment, text=True)
            edit_copy(command, section, tmp_path)
    report, reply = (next(text for command, text in outputs.items() if word in command) for word in ("rhea report", "rhea chat"))
    assert re.search(r"^my_llama.cpp (is best|leads), .* the seeds' noise", report, re.MULTILINE), report
    assert "(noun)" in reply
