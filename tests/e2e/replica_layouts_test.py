"""Replicas of several ranks keep their inner groups in step when another replica is killed at a random point."""

import os
import signal

import pytest
from program import LONG, losses, repeats, rhea, tiny
from replica_job import Job

pytestmark = pytest.mark.scalable

LAYOUTS = {
    "ddp": {"comm__collectives": "native"},
    "fsdp": {"comm__collectives": "native", "parallelism__data_parallel_shard_degree": 2},
    "tensor": {"parallelism__tensor_parallel_degree": 2},
    "context": {"parallelism__context_parallel_degree": 2},
    "pipeline": {"parallelism__pipeline_parallel_degree": 2},
}


@pytest.mark.parametrize("layout", LAYOUTS if LONG else ["ddp"])
def test_losses_are_those_of_one_process(folder, layout):
    # Six microbatches do not divide among four ranks. DDP reduces embeddings of this size during backward, with padded rows.
    settings = {"training__global_batch_size": 12, "optimizer__lr": 2e-4, "lr_scheduler__total_steps": 10**6}
    settings["model__vocab_size"] = 2050
    job = Job(folder, "job", 2, ranks=2, min_replicas=2, **settings, **LAYOUTS[layout])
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
