"""next_example_indices() announces what the next step deals out, and changes nothing."""

import json
import re
from concurrent.futures import ThreadPoolExecutor

import pytest
from indexed_test import train
from program import losses, tensors
from replica_job import lighthouse_for

TWO_EPOCHS = ["dataset.epochs=2", "training.global_batch_size=80", "metrics.log_freq=1"]
LOGGED = {"LOG_INDICES": "1", "LOG_RANK": "0"}


@pytest.fixture(autouse=True)
def here(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def logged_indices(log):
    pairs = re.findall(r"dealt (\[.*\]) and next (\[.*\])", log)
    return [json.loads(dealt) for dealt, _ in pairs], [json.loads(announced) for _, announced in pairs]


@pytest.mark.parametrize("ranks", [1, 2])
def test_each_rank_learns_its_own_next_indices(ranks):
    result = train(f"--nproc={ranks}", *TWO_EPOCHS, env=LOGGED | {"LOG_RANK": str(ranks - 1)})
    dealt, announced = logged_indices(result.stderr)
    assert len(dealt[1]) == 80 // ranks and announced == [*dealt[1:], []]
    train(f"--nproc={ranks}", *TWO_EPOCHS, "job.dump_folder=silent")
    last = f"checkpoint/step-{len(dealt) - 1}"
    assert losses("run") == losses("silent") and tensors(f"run/{last}") == tensors(f"silent/{last}") != {}


def test_a_resumed_run_announces_its_first_step():
    _, before = logged_indices(train(*TWO_EPOCHS, "training.steps=2", env=LOGGED).stderr)
    dealt, announced = logged_indices(train(*TWO_EPOCHS, env=LOGGED).stderr)
    assert before[-1] == announced[0] == dealt[1]


def test_a_replica_learns_the_whole_step():
    steps, _ = logged_indices(train(*TWO_EPOCHS, "job.dump_folder=plain", env=LOGGED).stderr)
    with lighthouse_for(2) as job, ThreadPoolExecutor() as pool:
        commands = [[*TWO_EPOCHS, *job, f"fault_tolerance.replica_id={number}"] for number in range(2)]
        for result in pool.map(lambda command: train(*command, env=LOGGED | {"AS_REPLICA": "1"}), commands):
            dealt, announced = logged_indices(result.stderr)
            assert len(dealt[0]) == 40 and announced == [*steps[2:], []]
