"""The replicas of pretrain_torchft end with one model, where torchft's protocol alone would let them diverge."""

import signal

import pytest
from program import tensors
from replica_job import LIMIT, Job

pytestmark = pytest.mark.timing


class TorchftJob(Job):
    recipe = "pretrain_torchft"


class RestartingTorchftJob(TorchftJob):
    restarts_lighthouse = True
    lighthouse_options = ("--heartbeat_timeout_ms=8000",)


class QuicklyRestartingJob(RestartingTorchftJob):
    lighthouse_options = ("--heartbeat_timeout_ms=1000",)


def state(job, number, step):
    return tensors(job.run(number) / f"checkpoint/step-{step}")


@pytest.mark.parametrize(
    ("sides", "healed"),
    [([[0], [1]], [1, 2]), ([[0], [1, 2]], [0]), ([[0, 1, 2]], [])],
    ids=["tie_and_joiner", "majority", "equal"],
)
def test_replicas_at_one_step_with_different_weights_heal(folder, sides, healed):
    for side in sides:
        job = TorchftJob(folder, "job", 3, steps=3, min_replicas=len(side), started=0)
        job.processes = [job.start(number) for number in side]
        job.wait_for_exits()
    job = TorchftJob(folder, "job", 3, steps=8, min_replicas=3)
    job.wait_for_exits()
    first, *others = (state(job, number, 8) for number in range(3))
    assert first and not [name for other in others for name in first if other[name] != first[name]]
    assert [number for number in range(3) if "different weights after step 3" in job.log(number)] == healed
    assert [number for number in range(3) if "got the state after step 4" in job.log(number)] == healed


def test_a_replica_warns_if_the_others_finish_before_it_heals(folder):
    for number in range(2):
        job = TorchftJob(folder, "job", 2, steps=3, started=0)
        job.processes = [job.start(number)]
        job.wait_for_exits()
    job = QuicklyRestartingJob(folder, "job", 2, steps=4, min_replicas=2, started=1)
    job.processes.append(job.start(1, "checkpoint.load_step=3"))  # otherwise it would learn that its job has finished
    job.wait_for(lambda: job.processes[0].poll() == 0, "the winner's end")
    job.lighthouse.kill()
    job.lighthouse.wait()
    job.min_replicas = 1
    job.start_lighthouse()
    job.wait_for_exits()
    assert "no replica is left to heal from" in job.log(1)


def test_a_replica_with_other_updates_is_rejected_and_the_job_goes_on(folder):
    job = TorchftJob(folder, "job", 2, started=1, optimizer__lr=0.02)
    job.wait_for_steps()
    stranger = job.start(1, "optimizer.lr=0.01", "debug.seed=7")
    try:
        assert stranger.wait(LIMIT) == 2
    finally:
        stranger.kill()
    assert "replica-0 has optimizer.lr = 0.02 (here 0.01), so " in job.log(1)
    job.wait_for_steps()
    job.end()


def test_a_joiner_does_not_train_alone_under_a_restarted_lighthouse(folder):
    job = RestartingTorchftJob(folder, "job", 2, started=1)
    job.wait_for_steps()
    job.lighthouse.kill()
    job.lighthouse.wait()
    job.processes.append(job.start(1))
    job.wait_for(lambda: "waiting for `rhea lighthouse`" in job.log(1), "the joiner")
    job.processes[0].send_signal(signal.SIGSTOP)  # so that the joiner asks first
    reached = job.step(0)
    job.start_lighthouse()
    job.wait_for(lambda: job.step(1) or job.status()["reason"], "its request")
    job.processes[0].send_signal(signal.SIGCONT)
    job.wait_for_steps()
    assert min(job.logged(1)) > reached
