"""A second call on the same output, with a different reward or without a setting."""

import os
import re
import subprocess
import sys

import pytest
import rhea_llm
from program import ROOT
from rhea_llm import api
from rhea_llm.fingerprint import fingerprint
from tiny_base import prepare

CELL = """
import functools, re
WEIGHTS = {"length": 1}
PATTERN = re.compile("a+")
calls = []

class Bonus:
    def __init__(self, size):
        self.size = size
    def __call__(self, text):
        return self.size * (text in {"x", "y", "z"})

@functools.cache
def length(text, most=9):
    return min(len(text), most) * WEIGHTS["length"]

def make(bonus):
    def score(completions, offset):
        calls.append(completions)
        return [length(text) + bonus(text) + offset + len(PATTERN.findall(text)) for text in completions]
    return score

reward = functools.partial(make(Bonus(2)), offset=3)
"""
EDITS = [(": 1}", ": 2}"), ("a+", "b+"), ('"z"', '"w"'), ("=9", "=8"), ("min(", "max("), ("(2)", "(4)"), ("=3", "=4")]


def run_cell(source=CELL):
    namespace = {"__name__": "notebook"}
    exec(source, namespace)
    return namespace["reward"]


@pytest.fixture
def train(tmp_path):
    prepare(tmp_path, tied=False)

    def call(recipe, steps=2, **more):
        training = {"steps": steps, "seq_len": 64, "global_batch_size": 2, "mixed_precision_param": "float32"}
        keys = {"training": training, "dataset.cache_folder": tmp_path / "cache", "result.answers": 0}
        if recipe is rhea_llm.grpo:
            keys["grpo"] = {"group_size": 2, "max_new_tokens": 4}
        return recipe(tmp_path / "base", tmp_path / "chats.jsonl", tmp_path / "run", **keys, **more)

    return call


@pytest.mark.parametrize("edit", EDITS)
def test_an_edit_changes_the_fingerprint(edit):
    assert fingerprint(run_cell(CELL.replace(*edit))) != fingerprint(run_cell())


def test_a_new_process_has_the_same_fingerprint():
    script = f"# moved down\n{CELL}\nfrom rhea_llm.fingerprint import fingerprint\nprint(fingerprint(reward))"
    printed = subprocess.check_output([sys.executable, "-c", script], env=os.environ | {"PYTHONPATH": str(ROOT / "packaging")})
    assert printed.decode().strip() == fingerprint(run_cell())


def test_a_different_reward_is_a_changed_setting(train, capsys):
    reward = run_cell()
    for same in reward, reward, run_cell():
        run = train(rhea_llm.grpo, reward=same, optimizer={"lr": 1e-6})
    other = run_cell(CELL.replace("offset=3", "offset=-100"))
    with pytest.raises(rhea_llm.ConfigError, match='finished run .* other settings .*reward_command = '):
        train(rhea_llm.grpo, reward=other)
    assert run.resume(reward=other, training={"steps": 3}).scores["tuned"]["reward"] < 0
    assert re.search("continues with other settings.*reward_command", capsys.readouterr().err)


def test_a_run_without_a_fingerprint_resumes(train, monkeypatch):
    overrides = api.overrides
    with monkeypatch.context() as patch:
        patch.setattr(api, "overrides", lambda keys: overrides(keys | {"grpo.reward_command": rhea_llm.reward.COMMAND}))
        train(rhea_llm.grpo, reward=run_cell())
    with pytest.warns(UserWarning, match="cannot check"):
        run = train(rhea_llm.grpo, reward=run_cell()).resume(reward=run_cell(), training={"steps": 3})
    assert run.metrics[-1]["step"] == 3


def test_a_removed_setting_returns_to_its_default(train):
    train(rhea_llm.finetune, optimizer={"lr": 1e-6, "beta1": 0.9}, metrics={"log_freq": 1})
    train(rhea_llm.finetune, optimizer={"lr": 1e-6})
    with pytest.raises(rhea_llm.ConfigError, match="finished run .* other settings .*optimizer.lr"):
        train(rhea_llm.finetune)
    with pytest.raises(rhea_llm.ConfigError, match=r"optimizer.lr = 0.002 \(was"):
        train(rhea_llm.finetune, steps=3, nproc=2)
