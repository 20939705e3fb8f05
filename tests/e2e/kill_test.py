"""A run killed with SIGKILL at random moments, in the middle of saving too, and resumed each time, ends with the same
bits as one that was never killed: weights, optimizer state, losses.
"""
import os
import pathlib
import random
import signal
import subprocess
import time

import pytest
from program import BIN, logged_step, losses, repeats, require, rhea, scratch, tensors, tiny, wait_until_step, write_texts

pytestmark = [pytest.mark.scalable, pytest.mark.timing]

KILLS = repeats(short=9, long=50)
STEPS = 100 + 10 * KILLS


def during_startup(process, run):
    time.sleep(random.uniform(0.05, 0.3))


def during_a_step(process, run):
    wait_until_step(process, run, logged_step(run) + 2)
    time.sleep(random.uniform(0, 0.01))


def during_a_save(process, run):
    """Leaves the process suspended with a checkpoint half written."""
    stale = set(run.glob("checkpoint/*.tmp-*"))
    during_a_step(process, run)
    while True:
        process.send_signal(signal.SIGSTOP)
        require(process.returncode is None and os.WIFSTOPPED(os.waitpid(process.pid, os.WUNTRACED)[1]), "no save was caught")
        if set(run.glob("checkpoint/*.tmp-*")) - stale:
            return
        process.send_signal(signal.SIGCONT)
        time.sleep(0.001)


def test_killed_runs_end_bitwise_identical():
    os.environ["OMP_NUM_THREADS"] = "2"
    with scratch() as folder:
        write_texts(folder)
        common = dict(training__steps=STEPS, training__global_batch_size=4, checkpoint__enable="true", checkpoint__keep_latest_k=3)
        rhea("run", "pretrain", *tiny(folder, **common))
        whole = pathlib.Path(folder) / "run"
        killed = pathlib.Path(folder) / "killed"
        overrides = tiny(folder, **common, checkpoint__interval=1, job__dump_folder=killed)
        for number in range(KILLS):
            process = subprocess.Popen([BIN / "rhea", "run", "pretrain", *overrides], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            wait_for_moment = (during_startup, during_a_step, during_a_save)[number % 3]
            wait_for_moment(process, killed)
            process.kill()
            require(process.wait() == -signal.SIGKILL, f"the run exited with {process.returncode} before kill {number + 1}")
        result = rhea("run", "pretrain", *overrides)
        require(losses(killed) == losses(whole), f"losses differ after {KILLS} kills\n{result.stderr}")
        ours, theirs = tensors(killed / f"checkpoint/step-{STEPS}"), tensors(whole / f"checkpoint/step-{STEPS}")
        require(ours.keys() == theirs.keys() and len(ours) > 50, "the last checkpoints hold other tensors")
        different = [name for name in ours if ours[name] != theirs[name]]
        require(not different, f"{len(different)} tensors differ after {KILLS} kills: {different[:3]}")
        print(f"{KILLS} kills, {len(ours)} tensors and {len(losses(whole))} losses bit for bit the same")
