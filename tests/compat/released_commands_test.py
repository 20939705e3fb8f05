"""Runs the rhea commands in e799f44's documentation, each page in a scratch folder. Training runs get a tiny model."""

import json
import os
import pathlib
import random
import subprocess

import pytest
from program import BIN, ROOT

pytestmark = [pytest.mark.named("compat.commands"), pytest.mark.long]


def texts():
    """Returns files with enough distinct words for a vocabulary of 2,048 tokens."""
    rng = random.Random(1)
    words = ["".join(rng.choices("aeioubdfgklmnprst", k=5)) for _ in range(3000)]
    return {f"my_texts/{number}.txt": " ".join(rng.choices(words, k=600)) for number in range(40)}


def shortened(command, number, cache):
    """Later commands train for more steps, so that one that resumes a run has work left."""
    if command == "rhea validate llama3/first_run":  # it reads the folder of that config's shortened run
        command += " model.flavor=debugmodel_tiny training.seq_len=64"
    if "rhea validate" in command:  # the result must not depend on this machine's memory
        return f"{command} training.check_memory=false"
    if not command.startswith("rhea run pretrain"):
        return command
    sizes = f"model.flavor=debugmodel_tiny training.steps={number + 3} training.seq_len=64 validation.steps=1"
    return f"{command} {sizes} metrics.final_sample_tokens=4 dataset.cache_folder={cache}"


def run_page(page, folder, cache):
    """Yields a description of each command that fails."""
    for name, text in (texts() | page["files"]).items():
        path = pathlib.Path(folder, name)
        path.parent.mkdir(exist_ok=True)
        path.write_text(text, encoding="utf-8")
    environment = dict(os.environ, PATH=f"{BIN}:{os.environ['PATH']}", OMP_NUM_THREADS="1")
    for number, command in enumerate(page["commands"]):
        arguments = ["bash", "-c", shortened(command, number, cache)]
        result = subprocess.run(arguments, cwd=folder, env=environment, capture_output=True, timeout=600, check=False)
        if result.returncode != 0:
            yield f"{command}\nexited with {result.returncode}:\n{result.stderr.decode(errors='replace')[-1000:]}"


PAGES = json.loads((ROOT / "tests/compat/e799f44/commands.json").read_text(encoding="utf-8"))


@pytest.mark.parametrize("name", PAGES)
def test_page(tmp_path, session_folder, name):
    failures = list(run_page(PAGES[name], str(tmp_path), str(session_folder / "released_tokens")))
    assert not failures, "\n".join(failures)
