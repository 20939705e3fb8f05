"""A folder that already holds something. Each command goes on correctly, or is refused with a sentence that says what to type; and
then nothing in the folder has changed."""
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time

import pytest
from program import BIN, as_root, fill, losses, require, rhea, small_disk, tiny


def contents(folder):
    """Every file with its bytes, but for the lock, which names the process that had it last."""
    files = sorted(path for path in pathlib.Path(folder).rglob("*") if path.is_file() and path.name != "run.lock")
    return {str(path.relative_to(folder)): path.read_bytes() for path in files}


def run(folder, check=True, cwd=None, **values):
    return rhea("run", "pretrain", *tiny(folder, **{"training__steps": 6, "checkpoint__interval": 2, **values}), check=check, cwd=cwd)


def refused(folder, message, **values):
    used = pathlib.Path(values.get("job__dump_folder", f"{folder}/run"))
    before = contents(used)
    result = run(folder, check=False, **values)
    require(result.returncode == 2 and re.search(message, result.stderr), f"{values}: expected {message!r}, status {result.returncode}:\n{result.stderr}")
    require(contents(used) == before, f"{values}: a refused run changed {used}")


def steps(used):
    return sorted(int(path.name[5:]) for path in pathlib.Path(used).glob("checkpoint/step-*") if path.is_dir())


def the_same_command_again(folder):
    run(folder)
    before = contents(f"{folder}/run")
    said = run(folder).stderr
    require("nothing to do" in said and "training.steps = 6" in said, said)
    require(contents(f"{folder}/run") == before, "a run that was complete changed its folder")
    said = run(folder, training__steps=8).stderr
    require("after step 6" in said and max(losses(f"{folder}/run")) == 8, said)


@pytest.mark.core
def another_experiment(folder):
    run(folder)
    refused(folder, r"holds a finished run of 6 steps with other settings \(optimizer\.lr = 0\.001 .*job\.dump_folder", optimizer__lr=0.001)
    refused(folder, r"finished run .*debug\.seed", debug__seed=7)
    refused(folder, r"holds a llama3 debugmodel_tiny model, but this run trains a gpt2 debugmodel model: choose another job\.dump_folder", model__name="gpt2",
            model__flavor="debugmodel")
    refused(folder, r"of another shape \(model\.vocab_size = 400 \(was 300\)\)", model__vocab_size=400)
    refused(folder, r"already holds a run with checkpoints.*another job\.dump_folder", checkpoint__enable="false")
    refused(folder, r"a run with other settings \(optimizer\.lr = 0\.001 .*rhea resume", training__steps=8, optimizer__lr=0.001)
    said = rhea("resume", f"{folder}/run", "training.steps=8", "optimizer.lr=0.001").stderr
    require("continues with other settings: training.steps = 8 (was 6), optimizer.lr = 0.001 (was 0.0008)" in said, said)


@pytest.mark.core
def a_model_keeps_its_tokenizer(folder):
    """More data, resumed as the message advises; another start; another tokenizer: the words of an id stay what they were."""
    texts = pathlib.Path(folder) / "texts"
    texts.mkdir()
    shutil.move(f"{folder}/texts.jsonl", texts / "a.jsonl")
    data = dict(dataset__path=texts)
    run(folder, **data)
    own = (pathlib.Path(folder) / "run/checkpoint/step-6/tokenizer.json").read_bytes()
    (texts / "b.jsonl").write_text(json.dumps({"text": "zebra xylophone " * 400}) + "\n")
    failed = run(folder, check=False, training__steps=8, **data)
    require(failed.returncode != 0 and "checkpoint.exclude_from_loading=data" in failed.stderr, failed.stderr)
    run(folder, training__steps=8, checkpoint__exclude_from_loading="data", **data)
    require((pathlib.Path(folder) / "run/checkpoint/step-8/tokenizer.json").read_bytes() == own, "a new tokenizer was put under the model")
    start = dict(checkpoint__initial_load_path=f"{folder}/run", job__dump_folder=f"{folder}/second", **data)
    run(folder, training__steps=2, **start)
    require((pathlib.Path(folder) / "second/tokenizer/tokenizer.json").read_bytes() == own, "a run that starts from a model trained a tokenizer")
    rhea("tokenize", "--train", 280, "--output", f"{folder}/other", texts / "b.jsonl")
    other = dict(tokenizer__path=f"{folder}/other")
    refused(folder, r"is not the tokenizer that the model was trained with.*exclude_from_loading=tokenizer", **other, **{**start, "job__dump_folder": f"{folder}/third"})
    refused(folder, r"is not the tokenizer that the model was trained with", training__steps=10, **data, **other)
    run(folder, training__steps=2, checkpoint__exclude_from_loading="tokenizer", **other, **{**start, "job__dump_folder": f"{folder}/third"})
    require((pathlib.Path(folder) / "third/tokenizer/tokenizer.json").read_bytes() != own, "the tokenizer that was asked for is not used")


@pytest.mark.core
def going_back_once(folder):
    run(folder)
    whole = losses(f"{folder}/run")
    back = dict(training__steps=8, checkpoint__load_step=2)
    said = run(folder, **back).stderr
    require("after step 2" in said and "left-1" in said, said)
    require(steps(f"{folder}/run") == [2, 4, 6, 8], steps(f"{folder}/run"))
    require((pathlib.Path(folder) / "run/checkpoint/left-1/metrics.jsonl").exists(), "the lines of the steps that were left are gone")
    require({step: loss for step, loss in losses(f"{folder}/run").items() if step <= 4}.keys() == {1, 2, 3, 4} and whole[2] == losses(f"{folder}/run")[2], "other steps")
    said = run(folder, **{**back, "training__steps": 10}).stderr
    require("after step 8" in said, f"the same command went back again:\n{said}")
    said = rhea("run", "pretrain", "--config", f"{folder}/run/config.toml", "training.steps=12").stderr
    require("after step 10" in said and "load_step" not in (pathlib.Path(folder) / "run/config.toml").read_text(), said)
    said = run(folder, **{**back, "training__steps": 14}).stderr  # from the shell's history, after a start that asked for nothing
    require("after step 12" in said, f"the same command went back again:\n{said}")
    refused(folder, r"load_step = 3: .*no complete checkpoint of that step; there are: 14, 12", training__steps=16, checkpoint__load_step=3)


@pytest.mark.core
def another_place(folder):
    """The folder is moved, the command typed elsewhere, the data given by a relative path."""
    folder = pathlib.Path(folder)
    values = dict(dataset__path="texts.jsonl", job__dump_folder="run", dataset__cache_folder="cache")
    run(folder, cwd=folder, **values)
    elsewhere = folder / "elsewhere"
    elsewhere.mkdir()
    said = rhea("run", "pretrain", "--config", "../run/config.toml", "training.steps=8", cwd=elsewhere).stderr
    require("after step 6" in said and not list(elsewhere.iterdir()), f"a run of its own began:\n{said}")
    shutil.move(folder / "run", elsewhere / "moved")
    said = rhea("run", "pretrain", "--config", elsewhere / "moved/config.toml", "training.steps=10", cwd="/").stderr
    require("after step 8" in said and max(losses(elsewhere / "moved")) == 10, said)
    shutil.copytree(elsewhere / "moved", folder / "copy")
    said = rhea("run", "pretrain", "--config", folder / "copy/checkpoint/step-10/config.toml", "training.steps=12").stderr
    require(max(losses(folder / "copy")) == 12 and max(losses(elsewhere / "moved")) == 10, said)


def without_checkpoints(folder):
    said = run(folder, checkpoint__enable="false").stderr
    require("the trained model will not be saved" in said, said)
    before = (pathlib.Path(folder) / "run/metrics.jsonl").read_bytes()
    said = run(folder, optimizer__lr=0.002).stderr
    require("earlier-1" in said and (pathlib.Path(folder) / "run/earlier-1/metrics.jsonl").read_bytes() == before, f"the earlier run's lines are gone:\n{said}")


@pytest.mark.core
def weights_only(folder):
    run(folder, checkpoint__last_save_model_only="true")
    require("nothing to do" in run(folder, checkpoint__last_save_model_only="true").stderr, "the same command does something")
    said = run(folder, training__steps=8).stderr
    require("after step 4" in said and max(losses(f"{folder}/run")) == 8, said)
    run(folder, checkpoint__last_save_model_only="true", checkpoint__interval=100, job__dump_folder=f"{folder}/only")
    refused(folder, r"holds only the weights.*exclude_from_loading=optimizer", training__steps=8, job__dump_folder=f"{folder}/only")
    run(folder, training__steps=8, checkpoint__exclude_from_loading="optimizer", checkpoint__async_mode="disabled", job__dump_folder=f"{folder}/only")
    require(steps(f"{folder}/only") == [6, 8], steps(f"{folder}/only"))


@pytest.mark.core
def what_a_kill_leaves(folder):
    """On a disk that cannot exchange two folders, a checkpoint may be waiting under another name."""
    run(folder, checkpoint__interval=100)
    used = pathlib.Path(folder) / "run"
    (used / "checkpoint/step-6").rename(used / "checkpoint/step-6.replaced")
    said = run(folder, training__steps=8).stderr
    require("after step 6" in said, said)
    os.unlink(used / "metrics.jsonl")
    said = run(folder, training__steps=10, checkpoint__load_step=6).stderr
    require("after step 6" in said and (used / "checkpoint/left-1/step-8").is_dir(), said)
    refused(folder, r"checkpoints are in its folder checkpoint\. To continue that run, set checkpoint\.folder=checkpoint", checkpoint__folder="elsewhere", training__steps=12)


def nothing_is_left_of_a_refusal(folder):
    new = pathlib.Path(folder) / "new"
    for values in (dict(dataset__path=f"{folder}/nowhere"), dict(checkpoint__load_step=3), dict(tokenizer__path=f"{folder}/nowhere")):
        result = run(folder, check=False, job__dump_folder=new, **values)
        require(result.returncode == 2 and not new.exists(), f"{values}: status {result.returncode}, left {list(new.rglob('*')) if new.exists() else ''}")


def broken_checkpoints(folder):
    run(folder)
    used = pathlib.Path(folder) / "run/checkpoint"
    os.truncate(used / "step-6/model-00001-of-00001.safetensors", 100)
    said = run(folder, training__steps=8).stderr
    require("after step 4" in said, said)
    for step in used.glob("step-*"):
        (step / "index.json").write_text("{}")
    refused(folder, r"no complete checkpoint found.*is broken", training__steps=10)


def a_running_process(folder):
    values = tiny(folder, training__steps=100000)
    first = subprocess.Popen([BIN / "rhea", "run", "pretrain", *values], stderr=subprocess.PIPE, text=True)
    deadline = time.time() + 60
    while not os.path.exists(f"{folder}/run/metrics.jsonl") or not losses(f"{folder}/run"):
        require(time.time() < deadline, "no step within a minute")
        time.sleep(0.05)
    second = rhea("run", "pretrain", *values, check=False)
    require(second.returncode == 2 and f"another run is using this folder (process {first.pid} on " in second.stderr, second.stderr)
    first.send_signal(signal.SIGTERM)
    first.communicate(timeout=60)
    require(first.returncode == 75 and "nothing to do" not in run(folder, training__steps=max(losses(f"{folder}/run")) + 1).stderr, "it did not go on")


@as_root
def disks(folder):
    """Read-only, full at the start, and full in the middle."""
    with small_disk(folder, "12m") as disk:
        on_disk = dict(model__flavor="debugmodel_2l", job__dump_folder=disk / "run")  # 22 MB per checkpoint
        refused(folder, r"a checkpoint takes 0\.02 GiB, but only 0\.01 GiB are free.*checkpoint\.enable=false", **on_disk)
    with small_disk(folder, "100m") as disk:
        run(folder, **on_disk)
        subprocess.run(["mount", "-o", "remount,bind,ro", disk], check=True)
        refused(folder, r"job\.dump_folder: .*[Rr]ead-only", training__steps=8, **on_disk)
        # Room for two beside the earlier end: the oldest go, and the run goes on.
        subprocess.run(["mount", "-o", "remount,bind,rw", disk], check=True)
        said = run(folder, training__steps=20, **on_disk).stderr
        require("the disk is full, so 1 old checkpoint was removed to free space" in said and steps(disk / "run")[-1] == 20, said)
        # No room at all: training goes on, and says so; at the end it fails, and what is there is whole.
        saved = steps(disk / "run")
        fill(disk, leave=1 << 20)
        result = run(folder, check=False, training__steps=30, checkpoint__keep_latest_k=0, **on_disk)
        require(result.returncode == 1 and "Training continues; Rhea will try to save again" in result.stderr and "disk is full" in result.stderr, result.stderr)
        require(steps(disk / "run") == saved, "a broken checkpoint was left")
        os.unlink(disk / "filler")
        said = run(folder, training__steps=30, **on_disk).stderr
        require(f"after step {saved[-1]}" in said, said)


def data_beside_it(folder):
    """The run writes into the folder that it reads its texts from."""
    texts = pathlib.Path(folder) / "texts"
    texts.mkdir()
    shutil.move(f"{folder}/texts.jsonl", texts / "a.jsonl")
    values = dict(dataset__path=".", job__dump_folder="outputs", dataset__cache_folder="outputs/cache")
    run(folder, cwd=texts, **values)
    said = run(folder, cwd=texts, **{**values, "training__steps": 8}).stderr
    require("after step 6" in said and "(1 files)" not in said, f"the run read its own files:\n{said}")
    refused(folder, r"job\.dump_folder = .* is also in dataset\.path", dataset__path=texts, job__dump_folder=texts)
