"""A replica that comes late continues the job's steps and training time."""

import pytest
from replica_job import LIMIT, Job, RestartingJob

pytestmark = pytest.mark.timing


class SoloJob(RestartingJob):
    """One replica runs at a time, so a new lighthouse need not listen long for others."""

    lighthouse_options = ("--heartbeat_timeout_ms=1000",)


def hide_checkpoint(folder, steps):
    """Lets replica 0 train and end. Returns the job, and its checkpoint, which is moved out of the shared folder."""
    job = SoloJob(folder, "job", 2, started=1, lr_scheduler__total_steps=10**6)
    job.wait_for_steps(steps=steps)
    job.processes[0].terminate()
    assert job.processes[0].wait(LIMIT) == 75
    saved = job.checkpoints()[-1]
    return job, saved.rename(job.folder / saved.name)


def publish_before_quorum(job, saved):
    """The checkpoint appears after replica 1 has looked for one, and before its first quorum."""
    job.lighthouse.terminate()
    job.lighthouse.wait()
    job.processes.append(job.start(1))
    job.wait_for((job.run(1) / "state").exists, "the start of replica 1")
    saved.rename(job.folder / "checkpoint" / saved.name)
    job.start_lighthouse()


def test_a_late_replica_does_not_train_saved_steps_again(folder):
    job, saved = hide_checkpoint(folder, steps=3)
    publish_before_quorum(job, saved)
    job.wait_for(lambda: job.processes[1].poll() is not None or job.step(1), "the quorum", [0])
    assert (job.processes[1].poll(), job.step(1)) == (1, 0)
    assert f"{saved.name} is ahead" in job.log(1)
    job.processes[1] = job.start(1)
    job.wait_for_steps([1])
    job.end()
    assert min(job.logged(1)) == job.step(0) + 1


def test_a_checkpoint_that_appears_after_the_quorum_counts(folder):
    job, saved = hide_checkpoint(folder, steps=200)
    job.processes.append(job.start(1, "training.global_batch_size=256"))  # slow steps
    job.wait_for(lambda: job.step(1), "a step")
    saved.rename(job.folder / "checkpoint" / saved.name)
    job.wait_for(lambda: job.processes[1].poll() is not None or job.step(1) > job.step(0), "the exit", [0])
    assert job.processes[1].poll() == 1
    assert f"{saved.name} is ahead" in job.log(1)
    job.end()


def test_a_corrupt_later_checkpoint_stops_no_replica(folder):
    job, saved = hide_checkpoint(folder, steps=3)
    weights = next(saved.glob("*.safetensors"))
    weights.write_bytes(weights.read_bytes()[:-4] + b"oops")
    publish_before_quorum(job, saved)
    job.wait_for_steps([1])
    job.end()
    assert min(job.logged(1)) == 1


def test_load_step_goes_back_behind_later_checkpoints(folder):
    job = Job(folder, "job", 2, started=1, steps=4, checkpoint__interval=2)
    assert job.processes[0].wait(LIMIT) == 0
    job.processes.append(job.start(1, "checkpoint.load_step=2"))
    job.finish()
    assert list(job.logged(1)) == [3, 4]


def test_training_time_continues_after_healing(folder):
    job = Job(folder, "job", 2, started=1)
    job.wait_for_steps(steps=20)
    job.processes.append(job.start(1))
    job.wait_for_steps()
    job.kill(0)
    job.wait_for_steps([1])
    job.end()
    times = [line["time"] for line in job.logged(1).values()]
    assert times == sorted(times)
    assert times[-1] > job.logged(0)[job.step(0)]["time"]
