"""A recipe's own state is saved, restored, resharded and healed, and the published scores are those of the written weights."""

import json

import numpy as np
import pytest
from finetune_replicas_test import FinetuneJob
from program import BIN, logged_step, rhea, tensors
from safetensors.numpy import load_file
from tiny_base import exported, prepare, same_weights, settings, write_chats

pytestmark = pytest.mark.timing

FULL = ["adapter.kind=none", "training.global_batch_size=2"]
FSDP = ["--nproc=2", "parallelism.data_parallel_shard_degree=2"]


@pytest.fixture
def root(tmp_path):
    write_chats(tmp_path / "test.jsonl", 4, "Was {} good?")
    return prepare(tmp_path)


def train(root, name, *overrides, **options):
    own = f"training.steps=6 lr_scheduler.total_steps=6 optimizer.lr=1e-2 validation.path={root}/test.jsonl".split()
    return rhea("run", BIN / "ema_runner", *settings(root, *own, f"job.dump_folder={root / name}", *overrides), **options)


def tuned_loss(folder):
    return json.loads((folder / "results.json").read_text())["models"][-1]["metrics"]["loss"]["value"]


def test_a_resumed_run_continues_its_average(root):
    train(root, "whole")
    train(root, "parts", "training.steps=3")
    train(root, "parts")
    assert tensors(root / "parts/adapter") == tensors(root / "whole/adapter")


def test_a_recipe_without_the_average_says_that_it_drops_it(root):
    train(root, "run", "training.steps=3")
    assert "does not register" not in train(root, "run", "training.steps=4").stderr
    result = rhea("resume", root / "run", "--recipe", "finetune", "training.steps=6")
    assert "does not register the saved state" in result.stderr


def test_the_average_is_resharded(root):
    train(root, "whole", *FULL, "checkpoint.interval=1", "checkpoint.keep_latest_k=0")
    train(root, "parts", *FULL, "training.steps=2")
    train(root, "parts", *FULL, *FSDP, "training.steps=4")
    train(root, "parts", *FULL)
    name = "model.layers.0.mlp.up_proj.weight"
    expected = load_file(root / "base/model.safetensors")[name]
    for step in range(1, 7):
        expected += (0.01 + 0.5 / step) * (exported(root, root / f"whole/checkpoint/step-{step}")[name] - expected)
    np.testing.assert_allclose(load_file(root / "parts/model/model.safetensors")[name], expected, atol=1e-4)


@pytest.mark.parametrize("overrides", [[], FULL, FULL + FSDP])
def test_the_published_score_is_that_of_the_written_weights(root, overrides):
    train(root, "run", "eval.freq=3", *overrides)
    result = root / "run" / ("model" if overrides else "adapter")
    rhea("eval", result, f"dataset.path={root}/test.jsonl", "eval.output=scores", cwd=root)
    assert tuned_loss(root / "run/eval") == pytest.approx(tuned_loss(root / "scores"), abs=1e-3)
    assert not same_weights(exported(root, result), exported(root, root / "run/checkpoint/step-6"))


def test_the_best_epoch_does_not_replace_the_average(root):
    write_chats(root / "test.jsonl", 10, "Was {} good?", "Qq#Zz")  # which training makes worse
    train(root, "default", "training.steps=12", "lr_scheduler.total_steps=12")
    train(root, "last", "training.steps=12", "lr_scheduler.total_steps=12", "eval.keep_best=false")
    assert len((root / "default/eval/history.jsonl").read_text().splitlines()) > 2
    assert tensors(root / "default/adapter") == tensors(root / "last/adapter")


def test_the_master_weights_of_a_rounded_result_are_the_average(root):
    train(root, "exact", *FULL)
    train(root, "rounded", *FULL, "result.dtype=bfloat16")
    assert same_weights(exported(root, root / "rounded"), exported(root, root / "exact/model"))


@pytest.mark.parametrize(
    ("variant", "overrides", "words"),
    [
        ("end_step", [], "has not called end_step"),
        ("end_run", [], "has not called end_run"),
        ("misnamed", FULL + FSDP, "differs between ranks"),
        ("", ["checkpoint.last_save_model_only=true"], "would drop the recipe's state"),
    ],
)
def test_state_that_would_be_lost_is_an_error(root, variant, overrides, words):
    result = train(root, "run", *overrides, env={"EMA": variant}, check=False)
    assert result.returncode != 0 and words in result.stderr


def test_a_replica_that_rejoins_gets_the_average(root, monkeypatch):
    monkeypatch.setenv("EMA", "replica")
    monkeypatch.setattr(FinetuneJob, "recipe", BIN / "ema_runner")
    own = "training.steps=1000000 training.global_batch_size=2 checkpoint.interval=50 checkpoint.keep_latest_k=0".split()
    job = FinetuneJob(root, "job", settings(root, *own), replicas=2)
    job.kill(1)
    job.wait_for(lambda: logged_step(job.run(0)) > 5, "steps of one replica", alive=[0])
    job.processes[1] = job.start(1)
    job.wait_for(lambda: logged_step(job.run(1)) > 0, "the heal")
    step = (logged_step(job.run(1)) // 50 + 1) * 50
    checkpoints = [job.run(number) / f"checkpoint/step-{step}" for number in range(2)]
    job.wait_for(lambda: all(path.exists() for path in checkpoints), "a checkpoint of both")
    job.end()
    assert tensors(checkpoints[1])["optimizer:value.recipe:updates"] == step.to_bytes(8, "little")
    assert tensors(checkpoints[0]) == tensors(checkpoints[1])
