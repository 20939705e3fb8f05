"""Fails the Nth read, write, listing or rename of a command. It must give the identical result, or a clear error and that result
when it is repeated. SEED and RHEA_REPEATS choose other and more calls."""

import collections
import errno
import os
import random
import re
import shutil

import pytest

from faulty_storage import (
    ATTEMPTS,
    FINETUNE,
    FOREVER,
    PRETRAINING,
    SHARDED,
    TUNING,
    Fault,
    differences,
    result_files,
    run_in,
    run_with,
    trace_calls,
    write_inputs,
)
from program import repeats

pytestmark = pytest.mark.scalable

COMMANDS = {
    "finetune": FINETUNE,
    "resume": ["resume", "run", "training.steps=6"],
    "pretrain": ["pretrain", *PRETRAINING],
    "sharded": SHARDED,
    "dpo": ["dpo", *TUNING, "dataset.path=pairs.jsonl", "dataset.overlong=truncate"],
    "grpo": [
        "grpo",
        *TUNING,
        "dataset.path=prompts.jsonl",
        "grpo.rewards=regex",
        "grpo.regex=[a-z]",
        "grpo.group_size=2",
        "grpo.max_new_tokens=4",
        "grpo.save_completions_freq=2",
    ],
    "eval": ["eval", "run", "eval.output=scores", "dataset.cache_folder=cache"],
    "export": ["export", "run", "merged"],
    "export_gguf": ["export", "run", "merged.gguf"],
    "predict": ["predict", "run", "dataset.path=new.csv", "--output", "predicted.xlsx"],
    "tokenize": ["tokenize", "base", "--output", "shards", "--tokens-per-shard", "3000", "texts.jsonl"],
}
KINDS = ["read", "write", "list", "rename", "rename_folder", "stat"]


def choose_faults(calls, count, generator):
    """Takes the kinds in turn, and gives each file the same chance."""
    counts = collections.Counter(calls)
    kinds = sorted({kind for kind, _ in calls if kind in KINDS})
    generator.shuffle(kinds)
    for number in range(count):
        call = generator.choice(sorted(call for call in counts if call[0] == kinds[number % len(kinds)]))
        code = generator.choice([errno.EIO, errno.ENOSPC]) if call[0] == "write" else errno.EIO
        first = 1 + int(generator.random() * counts[call])
        yield Fault(*call, first=first, count=generator.choice([1, ATTEMPTS, ATTEMPTS, FOREVER]), code=code)


def excused_files(said):
    """Returns the beginnings of the names that may differ, because a warning has announced it."""
    excused = [f"run/checkpoint/step-{step}/" for step in re.findall(r"WARN.*of step (2) .*Training continues", said)]
    if "Saving only the weights" in said:
        excused += [f"run/checkpoint/step-{step}/{name}" for step in (4, 6) for name in ("optimizer", "index")]
    return tuple(excused)


def check_outcome(root, command, fault, expected):
    """Returns whether the fault was met."""
    result = run_with(fault, root, *command)
    story = f"{fault}\n{result.stderr}"
    if result.returncode != 0:
        assert result.returncode == 1, story
        assert re.search(rf"(?is)error.*({os.strerror(fault.code)}|cannot (read|write))", result.stderr), story
        repeated = run_in(root, *command, check=False)
        story += f"\nrepeated:\n{repeated.stderr}"
        assert repeated.returncode == 0, story
    different = [name for name in differences(result_files(root), expected) if not name.startswith(excused_files(result.stderr))]
    if "cannot remove" in result.stderr:
        different = [name for name in different if name in expected or "/step-" not in name]
    assert not different, f"{different} after {story}"
    return result.is_hit


@pytest.mark.parametrize("name", COMMANDS)
def test_a_failed_call_does_not_change_the_result(tmp_path, name):
    command = COMMANDS[name]
    root = write_inputs(tmp_path / "root")
    if command[1] == "run":
        run_in(root, *FINETUNE)
    before = shutil.copytree(root, tmp_path / "before")
    calls = trace_calls(root, *command)
    expected = result_files(root)
    assert differences(result_files(before), expected)
    hits = 0
    for fault in choose_faults(calls, repeats(3, 120), random.Random(f"{name} {os.environ.get('SEED', 1)}")):
        shutil.rmtree(root)
        shutil.copytree(before, root)
        hits += check_outcome(root, command, fault, expected)
    assert hits > 0


def test_a_lock_that_cannot_be_checked_is_an_error(tmp_path):
    fault = Fault("stat", "shards/.shards.lock", count=FOREVER)
    result = run_with(fault, write_inputs(tmp_path / "root"), *COMMANDS["tokenize"])
    assert result.returncode == 1 and "cannot lock: Input/output error" in result.stderr
