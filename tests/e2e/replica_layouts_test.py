"""Replicas of several ranks keep their inner groups in step when another replica is killed at a random point."""

import os
import signal
import subprocess

import pytest
from program import BIN, LONG, losses, repeats, reserve_port, rhea, tiny
from replica_job import LIMIT, Job, rank_environments

pytestmark = [pytest.mark.scalable, pytest.mark.timing]

LAYOUTS = {
    "ddp": {"comm__collectives": "native"},
    "fsdp": {"comm__collectives": "native", "parallelism__data_parallel_shard_degree": 2},
    "tensor": {"parallelism__tensor_parallel_degree": 2},
    "context": {"parallelism__context_parallel_degree": 2},
    "pipeline": {"parallelism__pipeline_parallel_degree": 2},
}


class FlatJob(Job):
    recipe = BIN / "flat_replica_runner"


ALL_CASES = [(kind, layout) for kind in (Job, FlatJob) for layout in LAYOUTS]


@pytest.mark.parametrize(("kind", "layout"), ALL_CASES if LONG else [(Job, "ddp"), (FlatJob, "fsdp")])
def test_losses_are_those_of_one_process(folder, kind, layout):
    # Six microbatches do not divide among four ranks. DDP reduces embeddings of this size during backward, with padded rows.
    settings = {"training__global_batch_size": 12, "optimizer__lr": 2e-4, "lr_scheduler__total_steps": 10**6}
    settings["model__vocab_size"] = 2050
    job = kind(folder, "job", 2, ranks=2, min_replicas=2, **settings, **LAYOUTS[layout])
    job.wait_for_steps()
    for kill in range(repeats(1, 4)):
        job.kill_one_rank(kill % 2)
        job.processes[kill % 2] = job.start(kill % 2)
        job.wait_for_steps()
    job.end()
    job.require_equal_weights()
    found = job.logged(0) | job.logged(1)
    rhea("run", "pretrain", *tiny(folder, **settings, training__steps=max(found)))
    expected = losses(f"{folder}/run")
    for step, line in found.items():  # summation order moves them by about 1e-6
        assert (line["loss"], line["grad_norm"]) == pytest.approx(expected[step][:2], rel=2e-5)


@pytest.mark.long
def test_one_suspended_rank_does_not_end_the_other_replica(folder):
    job = Job(folder, "job", 2, ranks=2, comm__train_timeout_seconds=12, **LAYOUTS["fsdp"])
    job.wait_for_steps()
    os.kill(job.ranks(0)[1], signal.SIGSTOP)
    job.wait_for_steps([1])
    job.end()


def test_the_default_mesh_holds_all_ranks_in_replica_order():
    port = str(reserve_port())
    ranks = [
        subprocess.Popen([BIN / "replica_mesh_runner", replica, port], env=os.environ | own, stdout=subprocess.PIPE, text=True)
        for replica in "01"
        for own in rank_environments(2)
    ]
    for rank, process in enumerate(ranks):
        group = f"rank {rank} of 4, sum 4, recv {(rank - 1) % 4}, all_to_all [0, 1, 2, 3]"
        assert process.communicate(timeout=LIMIT)[0].splitlines() == ["met 4: 0.0 0.1 1.0 1.1", "alone 2", group, group]
        assert process.returncode == 0


def test_another_topology_is_refused(folder):
    job = Job(folder, "job", 2, ranks=2, min_replicas=2, started=1)
    job.recipe = FlatJob.recipe
    job.processes.append(job.start(1))
    assert job.processes[1].wait(LIMIT) == 2
    assert "replica topology" in job.log(1)
    job.end()
