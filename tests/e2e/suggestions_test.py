"""A suggested command has Rhea's names, and is one that Rhea accepts."""

import os
import shutil
import subprocess

import pytest
from program import BIN, rhea
from tiny_base import prepare, read_lines, settings


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return prepare(tmp_path_factory.mktemp("suggestions"))


def suggestion(folder, *typed):
    result = rhea(*typed, check=False, cwd=folder)
    assert result.returncode == 2 and not result.stdout, result.stderr
    return result.stderr.partition("\nTry:\n")[2].strip()


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("fintune base chats.jsonl", "finetune base chats.jsonl"),
        ("train --model base --data chats.jsonl", "finetune model.path=base dataset.path=chats.jsonl"),
        ("train --config llama3/small data=*.jsonl", "pretrain --config llama3/small 'dataset.path=*.jsonl'"),
        ("sft org/model hf://datasets/org/set --nproc 2", "finetune org/model hf://datasets/org/set --nproc 2"),
        ("run finetune base chats.jsonl lr = 1e-4", "run finetune base chats.jsonl optimizer.lr=1e-4"),
        ("run generate model=base temp=0.5", "run generate generate.model=base generate.temperature=0.5"),
    ],
)
def test_a_command_gets_our_name(folder, typed, meant):
    assert suggestion(folder, *typed.split()) == f"rhea {meant}"


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("--epochs 3 --Learning-Rate=1e-4", "dataset.epochs=3 optimizer.lr=1e-4"),
        ("--steps 5", "training.steps=5"),
        ("training.stpes=5", "training.steps=5"),
        ("--load_in_4bit --bf16 True", "model.quantize=q4_0 training.mixed_precision_param=bfloat16"),
        ("--shuffle --verbose epochs=2", "dataset.shuffle=true --verbose dataset.epochs=2"),
        ("--job.dump_folder lr=3 --lr 3", "--job.dump_folder lr=3 optimizer.lr=3"),
    ],
)
def test_settings_get_our_keys(folder, typed, meant):
    command = "finetune base chats.jsonl"
    assert suggestion(folder, *f"{command} {typed}".split()) == f"rhea {command} {meant}"


@pytest.mark.parametrize(
    "typed",
    [
        "sft base",
        "sft nowhere chats.jsonl",
        "sft base nothing.jsonl",
        "sft base org/set",
        "sft base chats.jsonl --eval_data nothing.jsonl",
        "sft base chats.jsonl --lr -1",
        "sft base chats.jsonl --push_to_hub",
        "sft base chats.jsonl --nproc 0",
        "sft base chats.jsonl --config nothing.toml",
        "kd base chats.jsonl",
        "kd base chats.jsonl --teacher nowhere",
    ],
)
def test_no_command_is_suggested_that_would_be_rejected(folder, typed):
    assert not suggestion(folder, *typed.split())


@pytest.mark.parametrize(
    "typed", ["--warmup_ratio 1", "--bf16 False", "--limit 10", "--lr 1 --learning_rate 2", "optimizer.beta3=0.5", "--help"]
)
def test_no_command_is_suggested_that_may_mean_something_else(folder, typed):
    assert not suggestion(folder, "sft", "base", "chats.jsonl", *typed.split())


def test_a_suggested_command_trains_when_it_is_pasted(folder):
    shutil.copy(folder / "chats.jsonl", folder / "Tom's $chats.jsonl")
    typed = ["train", "--model", "base", "--dataset", "Tom's $chats.jsonl", "--output_dir", "my run"]
    line = suggestion(folder, *typed, *settings(folder)[4:], f"dataset.cache_folder={folder}/cache")
    environment = os.environ | {"PATH": f"{BIN}:{os.environ['PATH']}", "OMP_NUM_THREADS": "1"}
    subprocess.run(["bash", "-c", line], cwd=folder, env=environment, check=True)
    assert "Tom's $chats.jsonl" in (folder / "my run/config.toml").read_text() and (folder / "my run/adapter").is_dir()


def test_a_program_gets_the_settings_as_data(folder, tmp_path):
    typed = ["finetune", "base", "chats.jsonl", "epochs=3", "lr=-1", "lora_target_modules=q_proj,v_proj", "training.steps=2"]
    result = rhea(*typed, check=False, cwd=folder, env={"RHEA_OUTCOME_FILE": str(tmp_path / "outcome.jsonl")})
    meant = {"dataset.epochs": 3, "adapter.targets": ["q_proj", "v_proj"]}
    assert result.returncode == 2 and {"event": "suggestion", "settings": meant} in read_lines(tmp_path / "outcome.jsonl")
