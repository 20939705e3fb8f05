"""Which recipe and how many ranks ./run_train.sh starts, and torchtitan's command for two fault-tolerant replicas."""

import atexit
import os
import pathlib
import shutil
import subprocess

import pytest
from program import BIN, ROOT, losses, require, reserve_port, rhea, tiny
from replica_job import start_lighthouse
from server import wait_for

pytestmark = pytest.mark.timing

CONFIGS = ROOT / "configs/llama3"


def copy_script(folder):
    """Returns the script in a tree in which setting up and building do nothing."""
    tree = pathlib.Path(folder, "tree")
    for name in ("tools", "build"):
        (tree / name).mkdir(parents=True)
    for name in ("setup.sh", "build.sh"):
        (tree / "tools" / name).symlink_to(shutil.which("true"))
    (tree / "build/bin").symlink_to(BIN)
    return shutil.copy(ROOT / "run_train.sh", tree)


def environment(**variables):
    inherited = {name: value for name, value in os.environ.items() if name not in ("RECIPE", "CONFIG_FILE", "NPROC", "NGPU")}
    return inherited | {"OMP_NUM_THREADS": "1"} | {name: str(value) for name, value in variables.items()}


def the_config_names_the_recipe(folder):
    script, plain, replica = copy_script(folder), CONFIGS / "debugmodel.toml", CONFIGS / "debugmodel_ft.toml"

    def run(*arguments, **variables):
        return subprocess.run([script, *arguments], env=environment(**variables), capture_output=True, text=True, cwd=folder)

    for recipe, arguments, variables in [
        ("pretrain", [], {}),
        ("pretrain", [], dict(CONFIG_FILE=plain)),
        ("finetune", [], dict(CONFIG_FILE=ROOT / "configs/finetune/first_run.toml")),
        ("pretrain_fault_tolerant", [], dict(CONFIG_FILE=replica)),
        ("pretrain_fault_tolerant", ["training.steps=1", "--config", replica], {}),
        ("pretrain_fault_tolerant", ["--fault_tolerance.enable"], dict(CONFIG_FILE=plain)),
        ("pretrain_torchft", [], dict(CONFIG_FILE=replica, RECIPE="pretrain_torchft")),
    ]:
        result = run(*arguments, "--help", **variables)
        require(result.stdout.startswith(f"{recipe}:"), f"{arguments} {variables}: {result.stdout[:80]}{result.stderr}")
    for variables in (dict(NGPU="wrong"), dict(NPROC="wrong", NGPU=1)):
        require('--nproc: expected an integer from 1 to 4096, got "wrong"' in run("--help", **variables).stderr, variables)
    for arguments in (["pretrain", "--config", replica], ["finetune", "--fault_tolerance.enable"]):
        result = rhea(*arguments, check=False)
        require(result.returncode == 2 and f"rhea run {arguments[0]}_fault_tolerant" in result.stderr, result.stderr)


def torchtitans_command_trains_two_replicas(folder):
    script = copy_script(folder)
    address = f"127.0.0.1:{reserve_port()}"

    def start(number):
        flags = ["--fault_tolerance.enable", f"--fault_tolerance.replica_id={number}", "--fault_tolerance.group_size=2"]
        variables = environment(NGPU=2, CONFIG_FILE=CONFIGS / "debugmodel_ft.toml", TORCHFT_LIGHTHOUSE=f"http://{address}")
        command = [script, *flags, "--parallelism.data_parallel_shard_degree=2", *tiny(folder, training__steps=3)]
        with open(f"{folder}/{number}.log", "w") as log:
            process = subprocess.Popen(command, env=variables, stdout=log, stderr=log, cwd=folder)
        atexit.register(process.kill)
        return process

    replicas, log = [start(0)], pathlib.Path(folder, "0.log")

    def wait_for_message(words):
        wait_for(lambda: words in log.read_text() or replicas[0].poll() is not None, words)
        require(words in log.read_text(), log.read_text())

    wait_for_message("waiting for `rhea lighthouse` to run")
    require("no quorum yet" not in log.read_text(), log.read_text())
    start_lighthouse(f"{folder}/lighthouse.log", "--min_replicas=2", f"--bind={address}")
    wait_for_message("no quorum yet")
    replicas.append(start(1))
    for number, process in enumerate(replicas):
        require(process.wait(timeout=120) == 0, pathlib.Path(folder, f"{number}.log").read_text())
    first, second = (losses(f"{folder}/run/replica-{number}") for number in range(2))
    require(list(first) == [1, 2, 3] and first == second, f"the replicas' losses: {first}, {second}")
