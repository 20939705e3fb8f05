"""Replicas cannot tell whether one that they lost during the vote has committed the step, so they must commit the same."""

import pytest
from program import BIN
from replica_job import Job

pytestmark = pytest.mark.timing

DILOCO = {"fault_tolerance__sync_steps": 2, "fault_tolerance__num_fragments": 2}
DDP = {"ranks": 2, "parallelism__data_parallel_shard_degree": 1, "parallelism__data_parallel_replicate_degree": 2}
FSDP = {"ranks": 2, "parallelism__data_parallel_shard_degree": 2, "training__global_batch_size": 16}


def train(folder, name, runner, settings, **environment):
    job = type("Doomed", (Job,), {"recipe": BIN / runner})(folder, name, 2, steps=3, min_replicas=2, started=1, **settings)
    job.processes.append(job.start(1, **environment))
    if environment:
        job.wait_for(lambda: job.processes[1].poll() is not None, "its end")
        job.processes[1] = job.start(1)
    weights = job.finish()
    assert ("step 3: keeping the gradients" in job.log(0)) == bool(environment)
    return weights, {key: job.logged(0)[3][key] for key in ("loss", "grad_norm")}


@pytest.mark.parametrize(
    ("runner", "settings"), [("lost_round_runner", DILOCO), ("lost_round_runner", DILOCO | DDP), ("lost_vote_runner", FSDP)]
)
def test_the_next_quorum_commits_the_gradients_of_a_lost_vote(folder, runner, settings):
    assert train(folder, "lost", runner, settings, RHEA_TEST_DIES_AT="3") == train(folder, "whole", runner, settings)
