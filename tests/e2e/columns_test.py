"""dataset.weight_column and dataset.columns."""

import json
import time

import numpy as np
import pytest
from finetune_replicas_test import FinetuneJob
from program import losses, metrics, require
from safetensors.numpy import load_file
from tiny_base import exported, finetune, prepare, require_error, settings, warnings_of

# One step of plain SGD over all records: the change of the weights is the gradient.
ONE_STEP = """adapter.kind=none adapter.train_tokens=none optimizer.name=SGD optimizer.lr=1 optimizer.weight_decay=0
    training.max_norm=0 training.steps=1 dataset.epochs=1 training.global_batch_size=32 validation.enable=false""".split()


def record(i):
    return {"system": "Be brief. " * 3, "prompt": f"Is {i} fine?", "response": f"{i * 7} is" + " so" * (i % 4)}


def write(path, records):
    path.write_text("".join(json.dumps(each) + "\n" for each in records))
    return f"dataset.path={path}"


def step_of(folder, name, *overrides):
    result = finetune(folder, *ONE_STEP, f"job.dump_folder={folder}/{name}", *overrides)
    require("unused fields" not in result.stderr, result.stderr)
    return losses(folder / name)[1][0], exported(folder, folder / name)


def require_same_step(label, found, expected, start):
    """Only the order of fp32 sums differs."""
    require(abs(found[0] - expected[0]) < 1e-5, f"{label}: the loss is {found[0]}, not {expected[0]}")
    for name, weights in expected[1].items():
        error, gradient = np.linalg.norm(found[1][name] - weights), np.linalg.norm(weights - start[name])
        require(error < 1e-3 * gradient, f"{label}: the gradient of {name} is off by {error / gradient}")


def weights_leave_out_keep_and_double(folder):
    folder = prepare(folder)
    start = exported(folder, folder / "base")
    expected = step_of(folder, "repeated", write(folder / "repeated.jsonl", [record(i) for i in range(18) for _ in range(i % 3)]))
    weighted = [write(folder / "weighted.jsonl", [record(i) | {"w": i % 3} for i in range(18)]), "dataset.weight_column=w"]
    layouts = {
        "packed": [],
        "unshared": ["training.share_prefixes=false", "dataset.packing=none", "training.local_batch_size=4"],
        "fsdp": ["--nproc=2", "parallelism.data_parallel_shard_degree=2"],
        **{kind: ["--nproc=2", f"parallelism.{kind}_parallel_degree=2"] for kind in ("tensor", "pipeline", "context")},
    }
    for label, overrides in layouts.items():
        require_same_step(label, step_of(folder, label, *weighted, *overrides), expected, start)
    rows = [f"{record(i)['system']},{record(i)['prompt']},{record(i)['response']}, {i % 3 / 4}\n" for i in range(18)]
    (folder / "quarters.csv").write_text("system,prompt,response,Weight\n" + "".join(rows))
    found = step_of(folder, "csv", f"dataset.path={folder}/quarters.csv", "dataset.weight_column=weight")
    require_same_step("fractions in a CSV file", found, expected, start)


@pytest.mark.core
def weights_follow_labels_through_concatenation(folder):
    """All documents fit into one sequence, since a cut would depend on their order."""
    folder = prepare(folder)
    texts = [{"text": f"text {i} is" + " long" * i} for i in range(6)]
    common = ["dataset.packing=concat", "dataset.overlong=split", "training.seq_len=256"]
    repeated = write(folder / "repeated.jsonl", [text for i, text in enumerate(texts) for _ in range(i % 3)])
    weighted = write(folder / "weighted.jsonl", [text | {"w": i % 3} for i, text in enumerate(texts)])
    found = step_of(folder, "weighted", weighted, "dataset.weight_column=w", *common)
    require_same_step("concat", found, step_of(folder, "repeated", repeated, *common), exported(folder, folder / "base"))


def weights_go_with_other_data_features(folder):
    folder = prepare(folder)
    left_out = [{"prompt": "no response", "w": 0}, record(0) | {"system": "Another.", "w": 0}]
    weighted = [write(folder / "data.jsonl", left_out + [record(i) | {"w": 1 + 99 * (i == 3)} for i in range(18)])]
    weighted.append("dataset.weight_column=w")
    finetune(folder, *weighted, f"validation.path={folder}/chats.jsonl", "--nproc=2", "training.global_batch_size=18")
    recorded = json.loads((folder / "run/adapter/rhea.json").read_text())
    require(recorded["system_prompt"] == record(0)["system"], "a record that is left out changes the default system prompt")
    first = next(line for line in metrics(folder / "run") if "loss" in line)
    require(first["loss"] <= first["max_loss"] < 1.3 * first["loss"], first)  # a random model finds all records alike
    (folder / "notes.txt").write_text("Some notes. " * 50)
    mixture = [f"dataset.path={folder}/data.jsonl,{folder}/notes.txt", "dataset.weights=1,1", "validation.enable=false"]
    finetune(folder, *weighted, *mixture, f"job.dump_folder={folder}/mixture")


def bad_weights_are_rejected(folder):
    folder = prepare(folder)
    cases = {"-1": "at least 0", '"many"': "expected a number", "null": "expected a number", '"nan"': "finite"}
    for value, words in cases.items():
        path = write(folder / "bad.jsonl", [record(0) | {"w": 1}, record(1) | {"w": json.loads(value)}])
        result = finetune(folder, path, "dataset.weight_column=w", check=False)
        require_error(result, words)
        require_error(result, "bad.jsonl:2")
    (folder / "notes.txt").write_text("Some notes.")
    require_error(finetune(folder, f"dataset.path={folder}/notes.txt", "dataset.weight_column=w", check=False), "need records")


@pytest.mark.core
def other_weights_are_other_data(folder):
    folder = prepare(folder)
    path = write(folder / "data.jsonl", [record(i) | {"w": 1} for i in range(18)])
    finetune(folder, path, "dataset.weight_column=w")
    next((folder / "cache").glob("*.columns")).write_text("1 {}\n")
    output = finetune(folder, path, "dataset.weight_column=w", "training.steps=5").stderr
    require("tokenizes the data again" in output, output)
    write(folder / "data.jsonl", [record(i) | {"w": 1 + i} for i in range(18)])
    require_error(finetune(folder, path, "dataset.weight_column=w", "training.steps=6", check=False), "data")


def direction_of_epoch(folder, name, *overrides):
    """At this constant, small rate, the steps of an epoch add up to the gradient over all records."""
    rate = ["optimizer.lr=1e-4", "lr_scheduler.warmup_steps=0", "lr_scheduler.decay_ratio=0"]
    finetune(folder, *ONE_STEP, *rate, "training.steps=8", "dataset.packing=none", f"job.dump_folder={folder}/{name}", *overrides)
    start, end = (load_file(folder / model / "model.safetensors") for model in ("base", f"{name}/model"))
    change = np.concatenate([(end[tensor] - start[tensor]).ravel() for tensor in sorted(start)])
    return change / np.linalg.norm(change)


def test_weights_apply_with_one_example_per_step(tmp_path):
    records = [{"prompt": f"Q{i}", "response": ["abcd", "wxyz"][i % 2], "w": [8, 1 / 8][i % 2]} for i in range(8)]
    weighted = [write(prepare(tmp_path) / "weighted.jsonl", records), "dataset.weight_column=w"]
    together = direction_of_epoch(tmp_path, "together", *weighted)
    one_by_one = direction_of_epoch(tmp_path, "one_by_one", *weighted, "training.global_batch_size=1")
    assert together @ one_by_one > 0.99


@pytest.mark.parametrize(
    ("setting", "warns"),
    [("training.max_norm=1", True), ("training.max_norm=0", False), ("training.global_batch_size=16", False)],
)
def test_clipping_small_weighted_steps_is_warned_of(tmp_path, setting, warns):
    data = write(prepare(tmp_path) / "weighted.jsonl", [record(i) | {"w": 1 + i} for i in range(18)])
    result = finetune(tmp_path, data, "dataset.weight_column=w", "training.steps=1", "validation.enable=false", setting)
    assert bool(warnings_of(result, "gradient clipping")) == warns


@pytest.fixture
def weighted_job(tmp_path):
    data = write(prepare(tmp_path) / "weighted.jsonl", [record(i) | {"w": 1 + i % 3} for i in range(18)])
    endless = ["training.steps=1000000", "checkpoint.interval=1000000", "validation.enable=false"]
    job = FinetuneJob(tmp_path, "job", settings(tmp_path, data, "dataset.weight_column=w", *endless), replicas=2)
    job.kill(1)  # while it loads, so that it joins late
    yield job
    job.end()


@pytest.mark.timing
def test_a_replica_heals_with_weights(weighted_job):
    job = weighted_job
    job.wait_for_steps([0])
    job.processes[1] = job.start(1)
    job.wait_for(lambda: "fetching the state" in job.log(1), "the start of healing")
    goal, deadline = job.step(0) + 3, time.monotonic() + 5
    job.wait_for(lambda: job.step(1) >= goal or time.monotonic() > deadline, "further steps")
    job.require_equal_weights()
    assert job.step(1) >= goal
