"""A replica that a signal stops has saved its last committed step, whatever it was doing or waiting for."""

import os
import signal
import time

import pytest
from finetune_replicas_test import FinetuneJob, prepare
from program import LONG, find_below, rhea, tensors, tiny
from replica_job import LIMIT, Job

pytestmark = [pytest.mark.scalable, pytest.mark.timing]

RECIPES = ["pretrain_fault_tolerant", "pretrain_diloco", "finetune_fault_tolerant", "pretrain_torchft"]
NO_TIMEOUT = 10**4


def start_pair(folder, recipe, **options):
    """Returns two replicas that train, save only when they end, and cannot train alone."""
    if recipe == FinetuneJob.recipe:
        endless = f"dataset.epochs=0 training.steps=1000000 checkpoint.interval=1000000 comm.train_timeout_seconds={NO_TIMEOUT}"
        job = FinetuneJob(folder, "job", [*prepare(folder), *endless.split()], replicas=2, min_replicas=2)
    else:
        kind = type("RecipeJob", (Job,), {"recipe": recipe})
        job = kind(folder, "job", 2, min_replicas=2, comm__train_timeout_seconds=NO_TIMEOUT, **options)
    job.wait_for_steps()
    return job


def saved_step(job):
    names = [index.parent.name for index in find_below(job.folder, "checkpoint/step-*/index.json")]
    return max((int(name[5:]) for name in names if name[5:].isdigit()), default=0)


def stop(job, number):
    job.processes[number].terminate()
    assert job.processes[number].wait(LIMIT) == 75, job.tail(number)


def wait_for_request(job, number):
    job.wait_for(lambda: any(group["is_asking"] for group in job.status()["groups"]), "a request for a quorum", [number])


def suspend_while_healing(job, number):
    job.kill(number)
    offset = len(job.log(number))
    job.processes[number] = job.start(number)
    while "2 replica groups from step" not in job.log(number)[offset:]:
        assert job.processes[number].poll() is None, job.tail(number)
        time.sleep(0.001)
    job.processes[number].send_signal(signal.SIGSTOP)


def training(job, victim):
    stop(job, victim)


def waiting(job, victim):
    job.kill(1 - victim)
    wait_for_request(job, victim)
    stop(job, victim)


def serving(job, victim):
    """The victim has the only state, and the other replica hangs while it fetches that."""
    suspend_while_healing(job, 1 - victim)
    stop(job, victim)


def healing(job, victim):
    """The state stays in the other replica, which saves it when it stops too."""
    suspend_while_healing(job, victim)
    job.processes[victim].terminate()
    job.processes[victim].send_signal(signal.SIGCONT)
    assert job.processes[victim].wait(LIMIT) == 75, job.tail(victim)
    wait_for_request(job, 1 - victim)
    stop(job, 1 - victim)
    assert saved_step(job) >= job.step(1 - victim) > 0


MOMENTS = [waiting, training, healing, serving]
ALL_CASES = [(recipe, moment, victim) for recipe in RECIPES for moment in MOMENTS for victim in (0, 1)]
SHORT_CASES = [(recipe, moment, 1) for recipe, moment in zip(RECIPES, MOMENTS, strict=True)]


@pytest.mark.parametrize(("recipe", "moment", "victim"), ALL_CASES if LONG else SHORT_CASES)
def test_the_last_committed_step_is_saved(folder, recipe, moment, victim):
    job = start_pair(folder, recipe)
    moment(job, victim)
    job.end()
    assert saved_step(job) >= max(job.step(victim), 1), job.tail(victim)


def test_one_rank_stops_a_waiting_replica(folder):
    """Its checkpoint has nothing of the step that failed."""
    settings = {"parallelism__data_parallel_shard_degree": 2, "lr_scheduler__total_steps": 10**6}
    job = start_pair(folder, RECIPES[0], ranks=2, **settings)
    job.kill_one_rank(0)
    wait_for_request(job, 1)
    os.kill(job.ranks(1)[1], signal.SIGTERM)
    assert job.processes[1].wait(LIMIT) == 75, job.tail(1)
    job.end()
    step = job.step(1)
    assert saved_step(job) == step
    if LONG:
        plain = tiny(folder, training__steps=step, checkpoint__enable="true", **settings)
        rhea("run", "pretrain", "--nproc=4", *plain, "parallelism.data_parallel_replicate_degree=2", env={"OMP_NUM_THREADS": "1"})
        assert tensors(job.checkpoints()[-1]) == tensors(f"{folder}/run/checkpoint/step-{step}")


def test_replicas_that_stop_together_save_once(folder):
    job = start_pair(folder, RECIPES[0])
    for process in job.processes:
        process.terminate()
    job.finish(status=75)
    assert saved_step(job) == job.step(0) == job.step(1)
    assert (job.log(0) + job.log(1)).count("the last checkpoint is") == 1
