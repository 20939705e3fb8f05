"""Replica groups that are killed and come back end where a run without failures ends."""
import contextlib
import os
import pathlib
import random
import re
import signal
import socket
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request

import pytest
from program import as_root, losses, metrics, require, rhea, tensors, tiny, write_texts
from replica_job import LIMIT, LONG, Job, RestartingJob

pytestmark = [pytest.mark.scalable, pytest.mark.timing]


def without_failures_they_are_ranks(folder):
    """Bit for bit; with one process each, and with two that share a copy of the model."""
    for ranks in (1, 2):
        shared = {"training__steps": 20, "checkpoint__enable": "true", "parallelism__data_parallel_shard_degree": ranks}
        rhea("run", "pretrain", "--nproc", 2 * ranks, *tiny(folder, job__dump_folder=f"{folder}/ranks-{ranks}", parallelism__data_parallel_replicate_degree=2, **shared),
             env={"OMP_NUM_THREADS": "1"})
        wanted = tensors(f"{folder}/ranks-{ranks}/checkpoint/step-20")
        job = Job(folder, f"calm-{ranks}", 2, min_replicas=2, ranks=ranks, parallelism__data_parallel_replicate_degree=1, steps=20, **shared)
        require(job.finish() == wanted, f"groups of {ranks} have other weights than `pretrain --nproc {2 * ranks}`")


def one_lost_rank_ends_its_group(folder):
    """The others go on, and give each rank of the group that comes back its part of the state."""
    job = Job(folder, "ranks", 2, ranks=2, parallelism__data_parallel_shard_degree=2)
    job.wait_for_steps()
    for _ in range(5 if LONG else 1):
        victim = random.randrange(2)
        status = job.kill_one_rank(victim)
        require(status == 128 + signal.SIGKILL, f"group {victim} ended with {status}:\n{job.tail(victim)}")
        job.heal(victim)
    job.require_equal_weights()
    job.end()


def a_group_that_is_stopped_comes_back(folder):
    """It still has its connections, and the others would wait for it as long as for a step."""
    job = Job(folder, "stopped", 3, comm__train_timeout_seconds=10**4)
    job.wait_for_steps()
    for victim in range(3 if LONG else 1):
        healed = job.log(victim).count("got the state")
        job.processes[victim].send_signal(signal.SIGSTOP)
        job.wait_for_steps([(victim + 1) % 3])
        job.processes[victim].send_signal(signal.SIGCONT)
        job.wait_for_steps()
        require(job.log(victim).count("got the state") > healed, f"group {victim} did not heal:\n{job.tail(victim)}")
    job.require_equal_weights()  # what a stopped group sent late did not count
    job.end()


def stop_during_rendezvous(job):
    job.wait_for(lambda: any(group["is_asking"] for group in job.status()["groups"]), "the first group to ask")
    job.processes[0].send_signal(signal.SIGSTOP)
    job.processes.append(job.start(1))
    # On a busy machine, the first group's heartbeat may expire before the second one asks.
    job.wait_for(lambda: (status := job.status())["quorum_id"] or status["losses"], "a quorum")
    job.processes.append(job.start(2))
    job.wait_for_steps([1, 2])
    job.processes[0].send_signal(signal.SIGCONT)
    job.wait_for_steps()
    job.require_equal_weights()
    job.end()


def a_group_stopped_during_the_rendezvous_is_left_out(folder):
    """It has asked for a quorum, so the others connect to its store, which accepts them and never answers."""
    stop_during_rendezvous(Job(folder, "rendezvous", 3, min_replicas=2, started=1, comm__train_timeout_seconds=10**4))
    if LONG:
        class TorchftJob(Job):
            recipe = "pretrain_torchft"

        stop_during_rendezvous(TorchftJob(folder, "torchft", 3, min_replicas=2, started=1, comm__train_timeout_seconds=5))


@contextlib.contextmanager
def full_disk(job, number):
    """For the copies of a group's state."""
    source = job.run(number) / "state" / "rank-0"
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64k", "none", source], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", "--lazy", source], check=True)


@as_root
def another_group_gives_its_state(folder):
    """Where the disk is full, no copy can be made."""
    job = Job(folder, "full", 3)
    job.wait_for_steps()
    for number in (1, 2) if LONG else (1,):
        job.kill(0)
        # Before the disk fills up: a kill during the commit may leave one survivor a step behind, in need of the other's state.
        job.wait_for_steps([1, 2])
        with full_disk(job, number):
            job.heal(0)
            # The other donor may be done while this one still retries its save.
            job.wait_for(lambda: "does not get its state from here" in job.log(number), "the failure of the copy")
    job.end()


@as_root
def test_without_a_copy_the_rejoin_gives_up_and_says_why(folder):
    """In float16 the source waits for the other group, instead of training on. No try waits for the copy."""
    for precision in ("float32", "float16"):
        job = Job(folder, precision, 2, started=1, training__mixed_precision_param=precision)
        job.wait_for_steps([0])
        with full_disk(job, 0):
            job.processes.append(job.start(1, "comm.train_timeout_seconds=2"))
            require(job.processes[1].wait(LIMIT) == 1 and "could not save a copy" in job.log(1), job.tail(1))
        job.processes[1] = job.start(1)
        job.wait_for_steps()
        job.end()


def others_are_refused(folder):
    """Those that train already go on as if nobody had come."""
    job = Job(folder, "same", 2)
    job.wait_for_steps()
    overrides = ["optimizer.lr=0.1"] + (["model.flavor=debugmodel", "debug.seed=7", "fault_tolerance.group_size=3"] if LONG else [])
    strangers = [(job.recipe, override) for override in overrides]
    for job.recipe, override in [*strangers, ("pretrain_diloco", "fault_tolerance.sync_steps=5"), ("pretrain_torchft", "training.steps=9")]:
        stranger = job.start(0, override, f"job.dump_folder={folder}/{job.recipe}-{override.partition('=')[0]}")
        require(stranger.wait(LIMIT) == 2, f"a group with {override} is not refused:\n{job.tail(0)}")
        job.wait_for_steps()
    require("optimizer.lr = 0.0008 (here 0.1)" in job.log(0), "the setting that differs is not named")
    job.end()


def the_page_ends_a_group(folder):
    """Only with the job's token, which the groups need for each other's state too."""
    dead_proxy = socket.socket()
    dead_proxy.bind(("127.0.0.1", 0))  # never listens
    os.environ |= {"RHEA_JOB_TOKEN": "a secret", "http_proxy": f"http://127.0.0.1:{dead_proxy.getsockname()[1]}"}  # no proxy leads to other groups
    job = Job(folder, "ended", 2)
    del os.environ["RHEA_JOB_TOKEN"], os.environ["http_proxy"]
    job.wait_for(lambda: min(map(job.step, range(2))) > 5, "the first steps")
    name = next(group["replica_id"] for group in job.status()["groups"] if group["replica_id"].startswith("replica-1:"))

    def end(token, **headers):
        data = urllib.parse.urlencode({"group": name}).encode()
        headers["Authorization"] = f"Bearer {token}"
        try:
            with urllib.request.urlopen(urllib.request.Request(job.page() + "end", data, headers)) as answer:
                return answer.status
        except urllib.error.HTTPError as error:
            return error.code

    require(end("another") == 401 and end("a secret", Origin="http://elsewhere") == 403, "anybody can end a group")
    require(job.processes[1].poll() is None, "the group has ended")
    require(end("a secret") in (200, 202) and job.processes[1].wait(LIMIT) == 75, "the group has not stopped")
    job.processes[1] = job.start(1)  # without the token
    require(job.processes[1].wait(LIMIT) == 2 and "RHEA_JOB_TOKEN" in job.log(1), f"a group without the token is not refused:\n{job.tail(1)}")
    job.end()


def steps_do_not_need_the_lighthouse(folder):
    """Only who comes back does."""
    job = RestartingJob(folder, "alone", 2)
    job.wait_for(lambda: min(job.step(0), job.step(1)) > 10, "the first steps")
    for number in range(5 if LONG else 1):
        job.lighthouse.kill()
        job.lighthouse.wait()
        begun, away = job.step(0), time.time() + (10 if LONG and number == 0 else 1.5)
        job.wait_for(lambda: job.step(0) > begun + 20 and time.time() > away, f"restart {number}: steps without a lighthouse")
        job.start_lighthouse()
        begun = job.step(0)
        job.wait_for(lambda: job.step(0) > begun + 5, f"restart {number}: steps with a new lighthouse")
    for number in range(2):
        require("lost" not in job.log(number) and "try again" not in job.log(number), f"group {number} lost an attempt:\n{job.tail(number)}")
    job.kill(1)
    job.heal(1)  # with a group that the new lighthouse does not know
    job.end()


def killed_groups_come_back(folder):
    """The losses of each step are those of a run on one rank; nobody's weights differ in a bit."""
    settings = dict(training__global_batch_size=24, optimizer__lr=2e-4, lr_scheduler__total_steps=3000)
    job, found = Job(folder, "killed", 3, **settings), []
    job.wait_for_steps()
    for number, end in enumerate([signal.SIGKILL, signal.SIGTERM] * (10 if LONG else 1)):
        victim = number % 3
        job.processes[victim].send_signal(end)
        status = job.processes[victim].wait(LIMIT)
        require(status == (75 if end == signal.SIGTERM else -end), f"group {victim} got {end.name} and ended with {status}:\n{job.tail(victim)}")
        found += job.logged(victim).values()
        job.heal(victim)
    for process in job.processes:
        process.terminate()
    job.finish(status=75)
    found += [line for number in range(3) for line in job.logged(number).values()]
    steps = max(line["step"] for line in found)
    rhea("run", "pretrain", *tiny(folder, **settings, training__steps=steps), env={"OMP_NUM_THREADS": "1"})
    wanted = losses(f"{folder}/run")
    largest = max(abs(line["loss"] - wanted[line["step"]][0]) for line in found)
    print(f"  {steps} steps, losses at most {largest:.1e} from those of one rank")
    # Another order of sums moves the loss by about 1e-6, one lost update by more than 1e-3.
    require(largest < 1e-4, "the groups have other losses than one rank")
    require(all(line["lr"] == wanted[line["step"]][2] for line in found), "the groups have other learning rates than one rank")


def each_row_is_taken_once(folder):
    """Weights that do not change give each set of rows a loss of its own. The data begins again while groups come and go."""
    write_texts(folder, documents=150)
    settings = dict(optimizer__lr=0, training__global_batch_size=16)
    job, found = Job(folder, "groups", 3, **settings, checkpoint__interval=5), []
    job.wait_for_steps()
    for number in range(10 if LONG else 1):
        job.kill(number % 3)
        found += job.logged(number % 3).values()  # a group that starts again forgets the steps after the checkpoint
        job.heal(number % 3)
    job.wait_for(job.checkpoints, "a checkpoint")
    for number in range(3):  # all of them are lost, and go on from the disk
        job.kill(number)
        found += job.logged(number).values()
    job.processes = [job.start(number) for number in range(3)]
    job.wait_for_steps()
    job.end()
    job.require_equal_weights()
    found += [line for number in range(3) for line in job.logged(number).values()]
    taken = {line["step"] for line in found}
    rhea("run", "pretrain", *tiny(folder, **settings, training__steps=max(taken)), env={"OMP_NUM_THREADS": "1"})
    wanted = {line["step"]: line for line in metrics(f"{folder}/run") if "loss" in line}
    require(len({line["loss"] for line in wanted.values()}) > 0.9 * len(wanted), "the rows of a step cannot be told by their loss")
    for line in found:
        same = wanted[line["step"]]
        require(line["tokens"] == same["tokens"] and abs(line["loss"] - same["loss"]) < 1e-6 * same["loss"], f"other rows were taken: {line}\ninstead of {same}")
    require(taken == set(wanted), f"no group made the steps {set(wanted) - taken}")


def resources(process):
    """Threads, open files, MiB."""
    status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
    return int(re.search(r"Threads:\s+(\d+)", status)[1]), len(os.listdir(f"/proc/{process.pid}/fd")), int(re.search(r"VmRSS:\s+(\d+)", status)[1]) / 1024


def survivors_do_not_grow(folder):
    """However often another group comes and goes."""
    # Only the larger model's state would show as leaked memory.
    job = Job(folder, "grown", 2, checkpoint__enable="false", model__flavor="debugmodel_2l" if LONG else "debugmodel_tiny")
    job.wait_for_steps()
    used = []
    for _ in range(25 if LONG else 4):
        job.kill(1)
        job.heal(1)
        used.append(resources(job.processes[0]))
    first = used[4 if LONG else 0]
    print(f"  threads, open files, MiB: {first} at first, {used[-1]} after {len(used)} restarts")
    job.wait_for(lambda: all(now <= before + slack for now, before, slack in zip(resources(job.processes[0]), first, (2, 2, 20))),
                 "the group that was always there to release its resources")
    job.end()
