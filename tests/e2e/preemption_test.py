"""What a job script relies on: SIGUSR1, the status of an unfinished run, and checkpoints by minutes."""

import fcntl
import itertools
import json
import os
import pathlib
import signal
import subprocess
import sys
import time

import psutil
import pytest
import tiny_base
from program import BIN, ROOT, logged_step, rhea, tensors, tiny, wait_until, wait_until_step

pytestmark = pytest.mark.timing

DISTINCT = "job.fail_if_unfinished=true"


def start_training(folder, *command):
    process = subprocess.Popen(command, env=os.environ | {"PYTHONPATH": str(ROOT / "packaging")})
    wait_until_step(process, f"{folder}/run", 2)
    return process


def start_pretraining(folder, *options):
    return start_training(folder, BIN / "rhea", "pretrain", *tiny(folder, training__steps=10**6), *options)


def has_saved_last_step(folder):
    return bool(tensors(f"{folder}/run/checkpoint/step-{logged_step(f'{folder}/run')}"))


@pytest.mark.parametrize("options, status", [(["job.fail_if_unfinished=false"], 0), (["--nproc=2"], 75)])
def test_sigusr1_saves_and_stops(folder, capfd, options, status):
    process = start_pretraining(folder, *options)
    process.send_signal(signal.SIGUSR1)
    assert process.wait(60) == status
    assert has_saved_last_step(folder) and "ERROR" not in capfd.readouterr().err


def test_a_stopped_rank_is_not_restarted(folder):
    process = start_pretraining(folder, "--restarts=1", DISTINCT)
    psutil.Process(process.pid).children()[0].terminate()
    assert process.wait(60) == 75 and has_saved_last_step(folder)


def test_signals_after_the_warning_do_not_abort_the_save(folder):
    process = start_pretraining(folder, "--nproc=2")
    first, second = psutil.Process(process.pid).children()
    second.suspend()
    for number in signal.SIGUSR1, signal.SIGTERM, signal.SIGUSR1:
        first.send_signal(number)
        time.sleep(1.2)  # signals within a second count as one
    second.resume()
    assert process.wait(60) == 75 and has_saved_last_step(folder)


def test_a_stop_before_the_first_step_is_unfinished(folder):
    run = pathlib.Path(folder, "run")
    run.mkdir()
    with open(run / "run.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        process = psutil.Popen([BIN / "rhea", "pretrain", *tiny(folder), DISTINCT])
        wait_until(lambda: process.poll() is not None or any(file.path == lock.name for file in process.open_files()))
        process.send_signal(signal.SIGUSR1)
        assert process.wait(60) == 75


@pytest.mark.parametrize("recipe", ["pretrain", "finetune"])
def test_a_finished_run_exits_with_0(folder, recipe):
    settings = tiny(folder, training__steps=2) if recipe == "pretrain" else tiny_base.settings(tiny_base.prepare(folder))
    for expected in "reached training.steps", "nothing to do":
        result = rhea(recipe, *settings, DISTINCT, check=False)
        assert result.returncode == 0 and expected in result.stderr, result.stderr


def test_python_passes_on_the_signal_and_the_status(folder):
    keys = {"training.steps": 10**6, "training.seq_len": 32, "metrics.log_freq": 1, "job.fail_if_unfinished": True}
    keys |= {"model.flavor": "debugmodel_tiny", "model.vocab_size": 300, "dataset.cache_folder": f"{folder}/cache"}
    script = f"import rhea_llm; rhea_llm.pretrain('{folder}/texts.jsonl', '{folder}/run', **{keys})"
    process = start_training(folder, sys.executable, "-c", script)
    process.send_signal(signal.SIGUSR1)
    assert process.wait(60) == 75 and has_saved_last_step(folder)


def test_sharded_ranks_agree_on_checkpoints_by_minutes(folder):
    options = ["checkpoint.interval_minutes=0.005", "checkpoint.interval=1000000", "checkpoint.keep_latest_k=0"]
    process = start_pretraining(folder, "--nproc=2", "parallelism.data_parallel_shard_degree=2", *options)

    def indexes():
        return [path / "index.json" for path in pathlib.Path(folder).glob("run/checkpoint/step-*") if path.name[5:].isdigit()]

    wait_until(lambda: len(indexes()) >= 3)
    seconds = sorted(json.loads(index.read_text())["values"]["progress"]["seconds"] for index in indexes())
    process.terminate()
    assert process.wait(60) == 75
    assert all(later - earlier >= 0.3 for earlier, later in itertools.pairwise([0, *seconds])), seconds
