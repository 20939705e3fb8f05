"""A corrected command works when it is pasted into a shell. tests/unit/cli has the rules."""

import os
import shutil
import subprocess

import pytest
from program import BIN, rhea
from tiny_base import prepare, settings


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = prepare(tmp_path_factory.mktemp("guesses"))
    shutil.copy(folder / "chats.jsonl", folder / "Tom's $chats.jsonl")
    rhea("finetune", *settings(folder), cwd=folder)
    return folder


def correction(folder, *guess):
    result = rhea(*guess, check=False, cwd=folder)
    assert result.returncode == 2 and "\nTry:\n" in result.stderr, result.stderr
    return result.stderr.partition("\nTry:\n")[2].splitlines()[0].strip()


def paste(folder, line):
    environment = os.environ | {"PATH": f"{BIN}:{os.environ['PATH']}", "OMP_NUM_THREADS": "1"}
    result = subprocess.run(["bash", "-c", line], cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == 0, f"{line}\n{result.stderr}"
    return result.stdout


def test_another_trainer_s_command_trains(folder):
    guess = ["train", "--model", "base", "--dataset", "Tom's $chats.jsonl", "--output_dir", "my run", "--lr", "1e-4"]
    paste(folder, correction(folder, *guess, *settings(folder)[4:], f"dataset.cache_folder={folder}/cache"))
    saved = (folder / "my run/config.toml").read_text()
    assert "Tom's $chats.jsonl" in saved and (folder / "my run/adapter").is_dir()


def test_a_dry_run_validates(folder):
    assert paste(folder, correction(folder, "finetune", *settings(folder), "--dry-run")).endswith("valid\n")


def test_a_prompt_is_answered(folder):
    paste(folder, correction(folder, "run", "run", "What's 2 + 2?", "-n", "2"))


def test_a_merge_exports(folder):
    paste(folder, correction(folder, "fuse", "--model", "base", "--adapter-path", "run", "--save-path", "fused"))
    assert (folder / "fused/model.safetensors").exists()


def test_resume_knows_the_keys_of_its_run(folder):
    assert correction(folder, "resume", "run", "--max_steps", "6") == "rhea resume run training.steps=6"


@pytest.mark.parametrize("command", [["finetune"], ["validate", "finetune"], ["predict"]])
def test_a_dataset_on_the_hub_gets_its_prefix(folder, command):
    assert correction(folder, *command, "base", "org/name") == f"rhea {' '.join(command)} base hf://datasets/org/name"


def test_a_program_gets_no_correction(folder):
    result = rhea("sft", "base", check=False, cwd=folder, env={"RHEA_OUTCOME_FILE": str(folder / "outcome.jsonl")})
    assert result.returncode == 2 and "Try:" not in result.stderr
