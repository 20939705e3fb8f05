"""A run that is forked from a loaded program behaves as one that is launched."""

import fcntl
import os
import pathlib
import subprocess

import psutil
import pytest
from program import BIN, rhea, tensors, tiny, wait_until_step, with_fork_server

LAUNCHED = {"RHEA_FORK": "0"}


def test_the_weights_are_bitwise_identical(folder):
    compare_weights(folder, ranks=1)


def test_the_weights_of_two_ranks_are_bitwise_identical(folder):
    compare_weights(folder, ranks=2)


def compare_weights(folder, ranks):
    weights = []
    for name, variables in (("launched", LAUNCHED), ("first", {}), ("second", {})):
        directory = pathlib.Path(folder, name)
        directory.mkdir()
        rhea("pretrain", f"--nproc={ranks}", *tiny(folder, job__dump_folder="my run"), env=variables, cwd=directory)
        weights.append(tensors(directory / "my run/checkpoint/step-20"))
    assert weights[0] and weights[0] == weights[1] == weights[2]


def test_an_error_keeps_its_status_and_message(folder):
    launched, forked = (rhea("pretrain", *tiny(folder, job__device="cuda:99"), env=env, check=False) for env in (LAUNCHED, {}))
    assert forked.returncode == launched.returncode != 0
    assert forked.stderr.split("ERROR")[1] == launched.stderr.split("ERROR")[1]


@pytest.mark.timeout(200)
def test_the_run_is_forked_and_ends_with_its_client(folder):
    command = [BIN / "rhea", "pretrain", *tiny(folder, training__steps=10**7)]
    client = subprocess.Popen(command, env=with_fork_server(os.environ | {"RHEA_FORK": "1"}))
    wait_until_step(client, f"{folder}/run", 1)
    assert psutil.Process(client.pid).name() == "rhea"
    client.kill()
    with open(f"{folder}/run/run.lock") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # waits for the end of the run


def test_forked_ranks_stop_when_the_launcher_asks(folder):
    command = [BIN / "rhea", "pretrain", "--nproc=2", *tiny(folder, training__steps=10**7)]
    launcher = subprocess.Popen(command, env=with_fork_server(os.environ | {"RHEA_FORK": "1"}))
    wait_until_step(launcher, f"{folder}/run", 1)
    assert [rank.name() for rank in psutil.Process(launcher.pid).children()] == ["rhea", "rhea"]
    launcher.terminate()
    assert launcher.wait(120) == 75
    assert list(pathlib.Path(folder).glob("run/checkpoint/step-*"))
