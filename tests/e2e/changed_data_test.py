"""The best weights and the length that a fine-tune found do not outlive its data."""

import json
import random
import shutil

import pytest
from program import losses, rhea, tensors
from tiny_base import make_base

SETTINGS = """model.path=base dataset.path=data.jsonl dataset.cache_folder=cache training.seq_len=128 training.global_batch_size=2
    optimizer.lr=3e-3 training.mixed_precision_param=float32 result.answers=0 eval.max_new_tokens=1 metrics.log_freq=1""".split()


def write_answers(path, letters, numbers=range(120)):
    rng = random.Random(numbers[0])
    records = [{"prompt": f"Q{i}", "completion": "".join(rng.choices(letters, k=8))} for i in numbers]
    path.write_text("".join(json.dumps(record) + "\n" for record in records))


def train(folder, name, *overrides):
    rhea("finetune", *SETTINGS, "validation.path=held_out.jsonl", f"job.dump_folder={name}", *overrides, cwd=folder)
    return folder / name


@pytest.fixture
def run(tmp_path):
    """A run that has found its length. Its training data has since been replaced."""
    make_base(tmp_path / "base")
    write_answers(tmp_path / "held_out.jsonl", "abcd", range(200, 212))
    write_answers(tmp_path / "data.jsonl", "abcd")
    run = train(tmp_path, "run", "checkpoint.interval=5", "checkpoint.keep_latest_k=2")
    write_answers(tmp_path / "data.jsonl", "wxyz")
    return run


def remove_results(run):
    shutil.rmtree(run / "adapter")
    for name in ("result.json", "eval/results.json"):
        (run / name).unlink()


@pytest.mark.xfail(strict=True, raises=AssertionError, reason="a run that restarts at step 0 keeps best/ from the old data")
def test_a_restarted_run_inherits_no_weights(tmp_path, run):
    remove_results(run)
    shutil.rmtree(run / "checkpoint")  # as after a kill before the first checkpoint
    restarted = tensors(train(tmp_path, "run", "checkpoint.interval=5") / "adapter")
    fresh = tensors(train(tmp_path, "fresh") / "adapter")
    assert [name for name in fresh if restarted[name] != fresh[name]] == []


@pytest.mark.xfail(strict=True, raises=AssertionError, reason="the length that was found is restored for other data")
def test_a_resume_on_other_data_searches_again_or_is_refused(tmp_path, run):
    old_length = max(losses(run))
    remove_results(run)
    shutil.rmtree(run / f"checkpoint/step-{old_length}")  # as after a kill late in the decay
    result = rhea("resume", run, "checkpoint.exclude_from_loading=data", cwd=tmp_path, check=False)
    is_refused = result.returncode == 2
    if not is_refused:
        result.check_returncode()
    assert is_refused or max(losses(run)) > old_length
