"""The start of a job of several ranks: its rendezvous, late ranks, and the limit on open files."""

import fcntl
import os
import pathlib
import re
import resource
import shutil
import signal
import socket
import subprocess
import sys
import time

import pytest
from program import BIN, logged_step, reserve_port, rhea, tiny, wait_until, wait_until_step
from replica_job import start_lighthouse

pytestmark = pytest.mark.timing

FSDP = "parallelism.data_parallel_shard_degree=2"

# Rank 0 first tries to take the job's port, as another program could.
PORT_THIEF = """
import os, socket, sys
if os.environ["RANK"] == "0":
    thief = socket.socket()
    thief.set_inheritable(True)
    try:
        thief.bind(("127.0.0.2", int(os.environ["MASTER_PORT"])))
    except OSError as error:
        print(error, flush=True)
os.execv(os.environ["RECIPE"], [os.environ["RECIPE"], *sys.argv[1:]])
"""


def start_ranks(folder, arguments_by_rank):
    """Returns the processes, and a function that reads their common log."""
    port = str(reserve_port())
    world = os.environ | {"WORLD_SIZE": str(len(arguments_by_rank)), "MASTER_ADDR": "127.0.0.1", "MASTER_PORT": port}
    log = pathlib.Path(folder, "log")
    with open(log, "a") as output:
        ranks = [
            subprocess.Popen([BIN / "rhea", *arguments], env=world | {"RANK": str(rank)}, stderr=output)
            for rank, arguments in enumerate(arguments_by_rank)
        ]
    return ranks, log.read_text


def test_the_launcher_reserves_its_port(folder):
    program = pathlib.Path(folder, "thief")
    program.write_text(f"#!{sys.executable}{PORT_THIEF}")
    program.chmod(0o755)
    result = rhea("run", program, "--nproc=2", *tiny(folder, training__steps=1), env={"RECIPE": str(BIN / "rhea-pretrain")})
    assert "Address already in use" in result.stdout
    assert logged_step(f"{folder}/run") == 1


def test_a_port_in_use_is_not_reported_as_a_timeout(folder):
    port = reserve_port()
    world = {"WORLD_SIZE": "2", "RANK": "0", "MASTER_ADDR": "127.0.0.1", "MASTER_PORT": str(port)}
    with socket.create_server(("127.0.0.1", port)):
        result = rhea("pretrain", *tiny(folder), env=world, check=False)
    assert result.returncode == 1
    assert f"127.0.0.1:{port}" in result.stderr and "MASTER_PORT" in result.stderr
    assert "timeout" not in result.stderr


def test_a_rank_gives_up_on_a_server_that_never_answers(folder):
    port = reserve_port()
    world = {"WORLD_SIZE": "2", "RANK": "1", "MASTER_ADDR": "127.0.0.1", "MASTER_PORT": str(port)}
    with socket.create_server(("127.0.0.1", port)):
        result = rhea("pretrain", *tiny(folder, comm__init_timeout_seconds=1), env=world, check=False, timeout=30)
    assert result.returncode == 1 and "the rendezvous server does not answer" in result.stderr


def test_lighthouses_do_not_share_a_status_port(tmp_path):
    log = tmp_path / "log"
    options = ["--min_replicas=1", "--bind=127.0.0.1:0"]
    start_lighthouse(log, *options)
    port = re.search(r"status page: \S+:(\d+)/", log.read_text())[1]
    result = rhea("lighthouse", *options, f"--status_port={port}", check=False, timeout=30)
    assert result.returncode == 2 and "the port is taken" in result.stderr


@pytest.mark.parametrize("nodes", ["127.0.0.1,127.0.0.[2-3]", "127.0.[0-1].[1,5-7],localhost"])
def test_the_rendezvous_is_on_the_first_node_of_a_slurm_step(folder, nodes):
    port = str(reserve_port())
    step = {"SLURM_STEP_NUM_TASKS": "2", "SLURM_PROCID": "0", "SLURM_STEP_NODELIST": nodes, "MASTER_PORT": port}
    settings = tiny(folder, comm__init_timeout_seconds=2, comm__train_timeout_seconds=1)
    result = rhea("pretrain", *settings, env=step | {"SLURM_JOB_ID": "7", "SLURM_STEP_ID": "0", "RHEA_FORK": "0"}, check=False)
    assert f"still waiting for 2 ranks to connect to 127.0.0.1:{port} after 1 s" in result.stderr
    assert result.returncode == 1 and f"not all ranks connected to 127.0.0.1:{port}" in result.stderr


@pytest.mark.parametrize("size, late", [(2, 1), pytest.param(8, 0, marks=pytest.mark.long)])
def test_a_rank_whose_data_is_late_is_named_and_awaited(folder, size, late):
    """On 8 ranks, FSDP and context parallelism share a flattened group that is not the world."""
    rhea("pretrain", *tiny(folder, training__steps=1, job__dump_folder=f"{folder}/first"))
    (tokens,) = shutil.copytree(f"{folder}/cache", pathlib.Path(folder, "own")).rglob("*.tokens")
    tokens.unlink()
    command = ["pretrain", *tiny(folder, training__steps=1, comm__train_timeout_seconds=3), FSDP]
    command += ["parallelism.context_parallel_degree=2"] * (size == 8)
    with open(f"{tokens}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        ranks, log = start_ranks(folder, [command + [f"dataset.cache_folder={folder}/own"] * (i == late) for i in range(size)])
        wait_until(lambda: re.search(rf"ERROR|still waiting for rank {late} after \d+ s \(busy ranks: 1 of", log()), log)
    assert [rank.wait(60) for rank in ranks] == [0] * size, log()


@pytest.mark.parametrize("collectives", ["ordered", pytest.param("native", marks=pytest.mark.long)])
def test_only_the_first_step_has_the_startup_timeout(folder, collectives):
    settings = tiny(folder, training__steps=1000, training__global_batch_size=400, comm__train_timeout_seconds=2)
    (first, second), log = start_ranks(folder, [["pretrain", *settings, FSDP, f"comm.collectives={collectives}"]] * 2)
    wait_until(pathlib.Path(folder, "run/metrics.jsonl").exists, log)
    time.sleep(0.1)  # into the step, which has 100 microbatches
    second.send_signal(signal.SIGSTOP)
    time.sleep(5)
    assert logged_step(f"{folder}/run") == 0
    second.send_signal(signal.SIGCONT)
    wait_until_step(first, f"{folder}/run", 1)
    second.send_signal(signal.SIGSTOP)
    assert first.wait(60) == 3 and re.search("rank 1 hangs.*comm.train_timeout_seconds", log()), log()


def train_with_open_files(folder, soft, hard):
    def set_limit():
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))

    command = [BIN / "rhea", "pretrain", "--nproc=2", *tiny(folder, training__steps=1), FSDP]
    return subprocess.run(command, preexec_fn=set_limit, capture_output=True, text=True, timeout=120, check=False)


def test_the_limit_on_open_files_is_raised_or_named(folder):
    rejected = train_with_open_files(folder, soft=20, hard=32)
    advice = re.search(r"the limit is 32\. Raise the hard limit \(ulimit -Hn\) to (\d+)", rejected.stderr)
    assert rejected.returncode == 2 and advice, rejected.stderr
    followed = train_with_open_files(folder, soft=20, hard=int(advice[1]))
    assert followed.returncode == 0, followed.stderr
