#!/usr/bin/env python3
"""Runs the rhea commands in e799f44's documentation, each page in a scratch folder. Training runs get a tiny model.

    released_commands_test.py [PAGE ...]
"""
import json
import os
import pathlib
import random
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
from program import BIN, ROOT, require, scratch


def texts():
    """Returns files with enough distinct words for a vocabulary of 2,048 tokens."""
    rng = random.Random(1)
    words = ["".join(rng.choices("aeioubdfgklmnprst", k=5)) for _ in range(3000)]
    return {f"my_texts/{number}.txt": " ".join(rng.choices(words, k=600)) for number in range(40)}


def shortened(command, number, cache):
    """Later commands train for more steps, so that one that resumes a run has work left."""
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


def main():
    pages = json.loads((ROOT / "tests/compat/e799f44/commands.json").read_text(encoding="utf-8"))
    failures = []
    with scratch() as cache:
        for name in sys.argv[1:] or pages:
            with scratch() as folder:
                failures += run_page(pages[name], folder, cache)
            print(f"{name}: {len(pages[name]['commands'])} commands", flush=True)
    require(not failures, "\n".join(failures))


if __name__ == "__main__":
    main()
