"""Replicas cannot tell whether one that they lost during the vote has committed the step, so they must commit the same."""

import pytest
from program import BIN
from replica_job import Job


class DoomedJob(Job):
    recipe = BIN / "lost_vote_runner"


def train(folder, name, ranks, **environment):
    settings = {"fault_tolerance__sync_steps": 2, "fault_tolerance__num_fragments": 2}
    job = DoomedJob(folder, name, 2, steps=3, min_replicas=2, ranks=ranks, started=1, **settings)
    job.processes.append(job.start(1, **environment))
    if environment:
        job.wait_for(lambda: job.processes[1].poll() is not None, "its end")
        job.processes[1] = job.start(1)
    weights = job.finish()
    return weights, {key: job.logged(0)[3][key] for key in ("loss", "grad_norm")}


@pytest.mark.parametrize("ranks", [1, 2])
def test_the_next_quorum_commits_the_gradients_of_a_lost_vote(folder, ranks):
    assert train(folder, "lost", ranks, RHEA_TEST_DIES_AT="3") == train(folder, "whole", ranks)
