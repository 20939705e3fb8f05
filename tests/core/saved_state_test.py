"""A checkpoint holds all state of each feature, and the checkpoint.* keys decide which of it a run takes."""

import contextlib
import json
import pathlib
import statistics
import struct

import pytest
from grpo_setup import curve, write_records
from program import losses, rhea, tensors, tiny, write_texts
from tiny_base import prepare, settings

pytestmark = pytest.mark.core

MIXTURE = "dataset.path=texts.jsonl,others.jsonl dataset.weights=2,1"


@pytest.fixture(autouse=True)
def inputs(tmp_path):
    with contextlib.chdir(prepare(tmp_path)):
        write_texts(".", documents=9, seed=2).rename("others.jsonl")
        write_texts(".", documents=12)
        write_records("pairs.jsonl", [{"prompt": f"Q{i}", "chosen": "Yes", "rejected": "No"} for i in range(7)])
        write_records("weighted.jsonl", [{"prompt": f"Q{i}", "response": "Yes", "w": 1 + i} for i in range(7)])
        write_records("prompts.jsonl", [{"prompt": f"Q{i}"} for i in range(7)])
        yield


def train(run, steps, options="", recipe="pretrain"):
    base = tiny(".") if recipe == "pretrain" else settings(".", "validation.enable=false", "eval.enable=false")
    own = ["lr_scheduler.total_steps=10", f"training.steps={steps}", f"job.dump_folder={run}"]
    rhea(recipe, *base, *own, *options.split())


def saved_values(run, step):
    return json.loads(pathlib.Path(run, f"checkpoint/step-{step}/index.json").read_text())["values"]


def saved_steps(run):
    return sorted(int(path.name.removeprefix("step-")) for path in pathlib.Path(run, "checkpoint").glob("step-*[0-9]"))


def check_same_state(step):
    found, expected = (saved_values(run, step) for run in ("run", "whole"))
    for values in (found, expected):
        del values["progress"]["seconds"]
        values.pop("request", None)
    assert found == expected
    assert tensors(f"run/checkpoint/step-{step}") == tensors(f"whole/checkpoint/step-{step}")


def check_resume(options, recipe="pretrain", stop=5, end=9):
    train("whole", end, options, recipe)
    train("run", stop, options, recipe)
    assert f"after step {stop}" in rhea("resume", "run", f"training.steps={end}").stderr
    assert losses("run") == losses("whole")
    check_same_state(end)


@pytest.mark.parametrize(
    "options",
    [
        f"{MIXTURE} optimizer.name=Muon",
        f"{MIXTURE} dataset.packing=best_fit optimizer.name=SGD optimizer.momentum=0.9",
        f"{MIXTURE} dataset.streaming=true tokenizer.path=base checkpoint.async_mode=disabled",
        "dataset.packing=greedy optimizer.name=AdamW8bit --nproc=2 parallelism.data_parallel_shard_degree=2",
        "dataset.packing=first_fit training.dtype=bfloat16 training.mixed_precision_param=bfloat16",
    ],
    ids=["muon", "sgd", "streaming", "8bit_shards", "bf16"],
)
def test_pretraining_resumes_bitwise(options):
    check_resume(options)


@pytest.mark.parametrize(
    ("recipe", "options"),
    [
        ("finetune", "dataset.path=weighted.jsonl dataset.weight_column=w adapter.kind=dora adapter.train_tokens=<|im_end|>"),
        ("dpo", "dataset.path=pairs.jsonl adapter.kind=none optimizer.lr=1e-3"),
        ("grpo", "dataset.path=prompts.jsonl grpo.rewards=regex grpo.regex=[a-z] grpo.max_new_tokens=2 grpo.group_size=4"),
    ],
    ids=["dora", "dpo", "grpo"],
)
def test_finetuning_resumes_bitwise(recipe, options):
    check_resume(f"training.global_batch_size=2 {options}", recipe)


def test_the_loss_scale_keeps_counting():
    check_resume("training.mixed_precision_param=float16")
    assert saved_values("run", 9)["loss_scale"] == {"scale": 2**16, "steps_since_change": 9}


@pytest.mark.parametrize("name", ["loss", "grad_norm"])
def test_skipped_outliers_count_as_steps(name):
    options = f"optimizer.skip_{name}_zscore=0.3 optimizer.lr=1e-9 lr_scheduler.total_steps=202 training.seq_len=8"
    check_resume(options, stop=140, end=150)
    values = curve("run", name)
    windows = {i: values[i - 128 : i] for i in range(128, 150)}
    outliers = [i for i, window in windows.items() if values[i] > statistics.fmean(window) + 0.3 * statistics.pstdev(window)]
    assert outliers[0] < 140 <= outliers[-1]
    progress = saved_values("run", 150)["progress"]
    assert [progress[key] for key in ("schedule_step", "tokens", "skipped_steps")] == [150, 150 * 16, len(outliers)]
    assert [rate / 1e-9 for rate in curve("run", "lr")[2:]] == pytest.approx([1 - i / 200 for i in range(148)])


def test_the_clock_continues():
    train("run", 60)
    rhea("resume", "run", "training.steps=61")
    assert saved_values("run", 61)["progress"]["seconds"] > saved_values("run", 60)["progress"]["seconds"]
    assert curve("run", "time") == sorted(curve("run", "time"))


@pytest.mark.parametrize(("excluded", "expected"), [("optimizer", (2, 5, 10)), ("lr_scheduler", (5, 2, 10)), ("data", (5, 5, 4))])
def test_only_the_excluded_state_begins_again(excluded, expected):
    train("run", 3)
    exclusion = f"checkpoint.exclude_from_loading={excluded}"
    if excluded == "data":
        write_texts(".", documents=12, seed=3)
    train("run", 4, exclusion)
    rhea("resume", "run", "training.steps=5")
    values = saved_values("run", 5)
    (updates,) = struct.unpack("<f", tensors("run/checkpoint/step-5")["optimizer:step"])
    rows = values["data"]["rows"] - values["data"].get("stage", {"first_row": 0})["first_row"]
    assert (updates, values["progress"]["schedule_step"], rows) == expected


def test_a_new_run_takes_the_whole_state_or_the_weights():
    train("whole", 6, "checkpoint.interval=3")
    start = "checkpoint.initial_load_path=whole/checkpoint/step-3"
    train("run", 6, f"{start} checkpoint.initial_load_model_only=false")
    check_same_state(6)
    train("weights", 1, f"{start} lr_scheduler.warmup_from_zero=true checkpoint.last_save_model_only=true")
    expected = {name: data for name, data in tensors("whole/checkpoint/step-3").items() if name.startswith("model")}
    assert tensors("weights/checkpoint/step-1") == expected
    assert saved_values("weights", 1)["data"]["rows"] == 2


@pytest.mark.parametrize(
    ("options", "steps"),
    [
        ("checkpoint.interval=2 checkpoint.keep_latest_k=0", [2, 4, 6, 7]),
        ("checkpoint.interval=2 checkpoint.keep_latest_k=1", [7]),
        ("checkpoint.interval_minutes=1e-9 checkpoint.keep_latest_k=3", [5, 6, 7]),
        ("checkpoint.interval_minutes=600", [7]),
    ],
)
def test_which_checkpoints_stay(options, steps):
    train("run", 7, options)
    assert saved_steps("run") == steps


def test_outliers_are_judged_by_the_loss_of_all_ranks():
    options = "optimizer.skip_loss_zscore=0.3 optimizer.lr=1e-9 lr_scheduler.total_steps=200"
    options += " training.seq_len=8 training.global_batch_size=4"
    train("run", 150, f"{options} --nproc=2")
    train("whole", 150, options)
    assert curve("run", "skipped") == curve("whole", "skipped")
    assert any(curve("run", "skipped"))
