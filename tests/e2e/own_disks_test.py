"""DDP on machines that share no files: each rank has a working directory with its own copy of the inputs."""

import os
import shutil
import subprocess

import pytest
import tiny_base
from program import BIN, reserve_port, rhea


@pytest.fixture
def machines(tmp_path):
    return [tiny_base.prepare(tmp_path / name) for name in "ab"]


def train(machines, *settings, second=()):
    """Returns the statuses and the logs."""
    port = reserve_port()
    ranks = []
    for rank, machine in enumerate(machines):
        environment = os.environ | {"RANK": str(rank), "WORLD_SIZE": "2", "MASTER_ADDR": "127.0.0.1", "MASTER_PORT": str(port)}
        command = [BIN / "rhea", "finetune", *tiny_base.settings(".", *settings), *(second if rank else ())]
        ranks.append(subprocess.Popen(command, cwd=machine, env=environment, stderr=subprocess.PIPE, text=True))
    said = "".join(rank.communicate(timeout=120)[1] for rank in ranks)
    return [rank.returncode for rank in ranks], said


def test_a_run_resumes_and_ships_its_best_weights(machines, tmp_path):
    shared = tiny_base.prepare(tmp_path / "shared")
    for folder in [*machines, shared]:
        tiny_base.write_chats(folder / "other.jsonl", count=4, question="And {}?", answer="Qzx wvk jjj")
    settings = ["validation.path=other.jsonl", "eval.freq=2", "eval.keep_best=true", "eval.metric=loss", "optimizer.lr=0.5"]
    for steps in 4, 12:
        for folders in [shared, shared], machines:
            statuses, said = train(folders, *settings, f"training.steps={steps}")
            assert statuses == [0, 0], said
    assert "after step 4" in said and "the results are written from its weights" in said
    for name in "adapter/adapter_model.safetensors", "eval/history.jsonl":
        assert (machines[0] / "run" / name).read_bytes() == (shared / "run" / name).read_bytes()
    tiny_base.require_error(rhea("export", machines[1] / "run", tmp_path / "stale", check=False), "machine of rank 0")

    statuses, said = train(machines, *settings, "training.steps=12")
    assert statuses == [0, 0] and "nothing to do" in said

    before = tiny_base.contents(machines[0] / "run")
    assert "has a run of its own" in train(machines[::-1], *settings, "training.steps=14")[1]
    assert tiny_base.contents(machines[0] / "run") == before


@pytest.mark.parametrize("difference", ["base model", "data", "optimizer.lr"])
def test_ranks_that_differ_are_rejected(machines, difference):
    tiny_base.make_base(machines[1] / "base", seed=int(difference == "base model"))
    tiny_base.write_chats(machines[1] / "chats.jsonl", answer="Yep." if difference == "data" else "Yes.")
    statuses, said = train(
        machines, "checkpoint.enable=false", second=["optimizer.lr=0.05"] if difference == "optimizer.lr" else []
    )
    name = "dataset tokens" if difference == "data" else difference
    assert 2 in statuses and 0 not in statuses and f"rank 1 has different settings or inputs: {name} = " in said


def test_a_resume_with_saved_settings_other_data_and_a_lost_disk(machines):
    settings = [
        "eval.freq=2",
        "eval.keep_best=true",
        "eval.metric=loss",
        "checkpoint.keep_latest_k=0",
        "validation.path=other.jsonl",
    ]
    for machine in machines:
        tiny_base.write_chats(machine / "other.jsonl", count=4, question="And {}?")
    assert train(machines, *settings, "training.steps=8", "optimizer.beta2=0.9")[0] == [0, 0]
    for machine in machines:
        tiny_base.write_chats(machine / "chats.jsonl", answer="Yep.")
    settings += ["training.steps=10", "checkpoint.exclude_from_loading=data"]
    assert "run it again" in train(machines, *settings)[1]
    statuses, said = train(machines, *settings)
    assert statuses == [0, 0], said

    shutil.rmtree(machines[0] / "run")
    last_copy = tiny_base.contents(machines[1] / "run")
    assert "rank 1 has a later checkpoint" in train(machines, *settings)[1]
    assert tiny_base.contents(machines[1] / "run") == last_copy
