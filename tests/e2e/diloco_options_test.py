"""DiLoCo's fragments, its 8-bit all-reduce and the overlap of that with training."""

import json
import pathlib
import shutil

import numpy as np
import pytest
from diloco_test import DilocoJob
from program import ROOT, rhea, tensors, tiny
from replica_job import LIMIT

pytestmark = pytest.mark.timing

LOCAL_SGD = {
    "optimizer__name": "SGD",
    "optimizer__lr": 0.5,
    "lr_scheduler__warmup_steps": 0,
    "lr_scheduler__decay_ratio": 0,
    "checkpoint__interval": 1,
    "checkpoint__keep_latest_k": 0,
}
PLAIN_AVERAGE = {"fault_tolerance__outer_lr": 1, "fault_tolerance__outer_momentum": 0}


def weights_of(checkpoint):
    found = sorted(tensors(checkpoint).items())
    return np.concatenate([np.frombuffer(data, np.float32) for name, data in found if name.startswith("model:")])


def train(folder, name, replicas, rounds, **settings):
    """Returns the weights after each round."""
    job = DilocoJob(folder, name, replicas, rounds, min_replicas=replicas, **LOCAL_SGD, **PLAIN_AVERAGE, **settings)
    job.finish()
    return [weights_of(checkpoint) for checkpoint in job.checkpoints()]


def test_delayed_steps_count_in_the_next_round(folder):
    """One replica of Local SGD is plain SGD, and its agreed weights are as many steps behind as the delay."""
    rhea("pretrain", *tiny(folder, **LOCAL_SGD, training__steps=8, checkpoint__enable="true"))
    found = train(folder, "delayed", 1, 3, fault_tolerance__sync_steps=3, fault_tolerance__fragment_sync_delay=1)
    for weights, step in zip(found, (2, 5, 8), strict=True):
        assert np.abs(weights - weights_of(f"{folder}/run/checkpoint/step-{step}")).max() < 1e-5


@pytest.mark.parametrize(("replicas", "ranks"), [(3, 1), pytest.param(2, 2, marks=pytest.mark.long)])
def test_eight_bits_only_round_the_average(folder, replicas, ranks):
    settings = {"fault_tolerance__sync_steps": 2, "fault_tolerance__fragment_sync_delay": 1}
    settings |= {"ranks": ranks, "parallelism__data_parallel_shard_degree": ranks}
    exact = train(folder, "exact", replicas, 2, **settings)
    rounded = train(folder, "rounded", replicas, 2, **settings, fault_tolerance__should_quantize="true")
    assert 0 < np.linalg.norm(rounded[0] - exact[0]) < 0.02 * np.linalg.norm(exact[1] - exact[0])


def test_fragments_have_equal_bytes(folder):
    found = train(folder, "fragments", 1, 4, fault_tolerance__sync_steps=1, fault_tolerance__num_fragments=3)
    changed = np.diff(found, axis=0) != 0
    assert changed.sum(axis=0).max() == 1
    assert changed.mean(axis=1) == pytest.approx([1 / 3] * 3, abs=0.02)


def test_each_fragment_needs_a_round(folder):
    result = rhea("run", "pretrain_diloco", *tiny(folder, training__steps=2, fault_tolerance__num_fragments=3), check=False)
    assert result.returncode == 2 and "each fragment needs a round" in result.stderr, result.stderr


def test_a_job_fails_only_if_every_local_step_overflows(folder):
    """The gradient of a single label overflows at the first loss scales."""
    few = {"training__seq_len": 1, "training__local_batch_size": 1, "training__global_batch_size": 1}
    few |= {"model__name": "gpt2", "training__mixed_precision_param": "float16"}
    for sync_steps, status in ((1, 2), (20, 0)):
        job = DilocoJob(folder, f"of-{sync_steps}", 1, steps=1, **few, fault_tolerance__sync_steps=sync_steps)
        assert job.processes[0].wait(LIMIT) == status and "update skipped" in job.log(0), job.tail(0)
        assert ("because their fp16 gradients overflowed" in job.log(0)) == (status == 2)


def test_a_job_without_targets_fails(folder):
    path = pathlib.Path(folder, "long.jsonl")
    path.write_text(json.dumps({"question": "word " * 3000, "output": "yes"}) + "\n")
    data = {"dataset__path": path, "dataset__format": "instruct", "dataset__prompt_template": "{{ question }}"}
    data |= {"dataset__packing": "concat", "tokenizer__path": f"{folder}/tokenizer", "training__seq_len": 8}
    rhea("tokenize", "--train", 300, "--output", f"{folder}/tokenizer", f"{folder}/texts.jsonl")
    job = DilocoJob(folder, "untrained", 1, steps=2, **data, fault_tolerance__sync_steps=2)
    assert job.processes[0].wait(LIMIT) == 2 and "because they had no targets" in job.log(0), job.tail(0)


def test_a_stored_run_with_other_fragments_trains_on(folder):
    """The fixture has the first checkpoint of such a job, and the last loss after that release had resumed it."""
    shutil.unpack_archive(ROOT / "tests/data/versions/3d9d9048/diloco.tar.xz", folder)
    recorded = json.loads(pathlib.Path(folder, "resumed.json").read_text())
    job = DilocoJob(folder, "run", 1, steps=5, **recorded["settings"])
    job.finish()
    assert "after step 1" in job.log(0)
    assert job.logged(0)[5]["loss"] == pytest.approx(recorded["last_loss"], rel=0.02)  # today's fragments are balanced by bytes
