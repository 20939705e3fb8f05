"""Tracks runs with an MLflow server on loopback and in W&B's offline folders."""

import collections
import contextlib
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import time
import urllib.error
import urllib.request

import pytest
from program import BIN, ROOT, logged_step, metrics, require, reserve_port, rhea, scratch, tiny, wait_until_step
from rhea_llm import Run, run_files
from tiny_base import finetune, prepare, require_error, settings, write_chats

PYTHON = ROOT / ".venv/trackers/bin/python"
BOTH = ["metrics.enable_wandb=true", "metrics.enable_mlflow=true", "validation.freq=10", "checkpoint.interval=50"]
NO_TELEMETRY = {"MLFLOW_DISABLE_TELEMETRY": "true", "DO_NOT_TRACK": "true", "WANDB_ERROR_REPORTING": "false"}


def eventually(condition, what, seconds=180):
    deadline = time.time() + seconds
    while not (result := condition()):
        require(time.time() < deadline, f"timed out waiting for {what}")
        time.sleep(0.1)
    return result


class Server(contextlib.AbstractContextManager):
    def __init__(self, folder):
        port = reserve_port()
        self.url = f"http://127.0.0.1:{port}"
        command = [PYTHON, "-m", "mlflow", "server", f"--port={port}", "--workers=1", "--backend-store-uri=sqlite:///mlflow.db"]
        environment = dict(os.environ, MLFLOW_SERVER_ENABLE_JOB_EXECUTION="false")
        with open(f"{folder}/server.log", "w") as log:
            self.process = subprocess.Popen(command, cwd=folder, env=environment, stdout=log, stderr=log, start_new_session=True)

    def __exit__(self, *_):
        self.signal(signal.SIGKILL)
        self.process.wait()

    def signal(self, number):
        os.killpg(self.process.pid, number)

    def ask(self, route, body=None):
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"{self.url}/api/2.0/mlflow/{route}", data, {"Content-Type": "application/json"})
        try:
            with urllib.request.urlopen(request, timeout=60) as response:
                return json.load(response)
        except urllib.error.URLError:
            return {}

    def runs(self, experiment):
        found = self.ask(f"experiments/get-by-name?experiment_name={experiment}")
        return found and self.ask("runs/search", {"experiment_ids": [found["experiment"]["experiment_id"]]}).get("runs", [])

    def history(self, experiment, key):
        runs = self.runs(experiment)
        found = runs and self.ask(f"metrics/get-history?run_id={runs[0]['info']['run_id']}&metric_key={key}&max_results=25000")
        return sorted((int(entry["step"]), entry["value"]) for entry in (found or {}).get("metrics", []))


def offline_records(run):
    files = sorted(run.glob("wandb/offline-run-*/*.wandb"))
    return json.loads(subprocess.check_output([PYTHON, pathlib.Path(__file__).with_name("wandb_records.py"), *files]))


def require_each_step_once(run, server, experiment):
    (tracked,) = server.runs(experiment)
    records = offline_records(run)
    for key in "loss", "validation_loss":
        expected = [(line["step"], line[key]) for line in metrics(run) if key in line]
        require(expected and server.history(experiment, key) == expected, f"MLflow's {key} differs")
        require([(row["_step"], row[key]) for row in records["history"] if key in row] == expected, f"W&B's {key} differs")
    require(len(set(records["ids"])) == 1 and tracked["info"]["status"] == "FINISHED", (records["ids"], tracked["info"]))
    score = json.loads((run / "eval/results.json").read_text())["models"][1]["metrics"]["loss"]["value"]
    require(server.history(experiment, "eval/tuned/loss")[-1][1] == score == records["summary"]["eval/tuned/loss"], "no scores")
    params = {entry["key"]: entry["value"] for entry in tracked["data"]["params"]}
    require(params["training.seq_len"] == "128" and records["config"]["training"]["seq_len"] == 128, "no config")
    return collections.ChainMap(*({entry["key"]: entry["value"]} for entry in tracked["data"]["tags"]))


def start(folder, *overrides):
    with open(folder / "log", "a") as log:
        return subprocess.Popen([BIN / "rhea", "finetune", *settings(folder, *BOTH, *overrides)], stdout=log, stderr=log)


def children_of(process):
    return map(int, pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split())


def train_until_tracked(folder, server, experiment, step):
    """Returns the trainer, suspended soon after this step, once the server has it."""
    process = start(folder, "training.steps=200")
    wait_until_step(process, folder / "run", step)
    process.send_signal(signal.SIGSTOP)
    eventually(lambda: len(server.history(experiment, "loss")) >= step, f"step {step}")
    return process


def each_step_arrives_once_after_kills(folder, server):
    folder, os.environ["MLFLOW_EXPERIMENT_NAME"] = prepare(folder), "kills"
    for step, kills_sender in (70, False), (130, True):
        process = train_until_tracked(folder, server, "kills", step)
        for child in children_of(process) if kills_sender else []:
            os.killpg(child, signal.SIGKILL)
        process.kill()
        process.wait()
    rhea("resume", folder / "run", "training.steps=190", "lr_scheduler.total_steps=200")
    tags = require_each_step_once(folder / "run", server, "kills")
    require(tags["resumed.training.steps"] == "190", tags)


def training_does_not_wait_for_a_server_that_hangs(folder, server):
    folder, os.environ["MLFLOW_EXPERIMENT_NAME"] = prepare(folder), "hangs"
    process = train_until_tracked(folder, server, "hangs", 20)
    server.signal(signal.SIGSTOP)
    process.send_signal(signal.SIGCONT)
    eventually(lambda: (folder / "run/eval/results.json").exists(), "the results")
    require(logged_step(folder / "run") == 200, "training stopped")
    server.signal(signal.SIGCONT)
    require(process.wait() == 0, (folder / "log").read_text())
    require_each_step_once(folder / "run", server, "hangs")


def a_run_is_sent_later(folder, server):
    folder, os.environ["MLFLOW_EXPERIMENT_NAME"] = prepare(folder), "later"
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        down = {"MLFLOW_TRACKING_URI": f"http://127.0.0.1:{closed.getsockname()[1]}"}
        output = finetune(folder, "metrics.enable_mlflow=true", env=down).stderr
    require(f"rhea track {folder}/run --mlflow" in output, output)
    for _ in range(2):
        rhea("track", folder / "run", "--mlflow", "--wandb")
    require_each_step_once(folder / "run", server, "later")


def by_key(tracked, kind):
    return {entry["key"]: entry["value"] for entry in tracked["data"][kind]}


def final_losses(server, experiment):
    """Returns the score of each tracked run, the newest first."""
    return [by_key(tracked, "metrics")["eval/tuned/loss"] for tracked in server.runs(experiment)]


@pytest.mark.parametrize(
    "kind",
    ["copy", pytest.param("rollback", marks=pytest.mark.long), pytest.param("rollback_without_state", marks=pytest.mark.long)],
)
def test_a_fork_gets_its_own_run(tmp_path, server, kind):
    os.environ["MLFLOW_EXPERIMENT_NAME"] = kind
    run = prepare(tmp_path) / "run"
    finetune(tmp_path, "metrics.enable_mlflow=true", f"metrics.enable_wandb={json.dumps(kind == 'rollback')}")
    before = Run(run).scores["tuned"]["loss"]
    if kind == "rollback_without_state":
        (run / "mlflow.json").unlink(missing_ok=True)
    if kind == "copy":
        run = shutil.copytree(run, tmp_path / "copy")
        rhea("resume", run, "training.steps=6")
    else:
        rhea("resume", run, "checkpoint.load_step=2", "optimizer.lr=1e-5")
    assert final_losses(server, kind) == [Run(run).scores["tuned"]["loss"], before]
    fork, parent = server.runs(kind)
    assert by_key(fork, "tags")["mlflow.parentRunId"] == parent["info"]["run_id"]
    assert parent["info"]["status"] == "FINISHED"
    if kind == "rollback":
        records = offline_records(run)
        assert records["config"]["rhea_parent"] == records["ids"][0] != records["ids"][-1]


def test_a_moved_run_keeps_its_id_and_gets_new_scores(tmp_path, server):
    os.environ["MLFLOW_EXPERIMENT_NAME"] = "moved"
    for answer in "Yes", "No":
        write_chats(tmp_path / f"{answer}.jsonl", 4, "And {}?", answer)
    finetune(prepare(tmp_path), "metrics.enable_mlflow=true", f"validation.path={tmp_path}/Yes.jsonl")
    run = (tmp_path / "run").rename(tmp_path / "moved")
    rhea("resume", run, f"validation.path={tmp_path}/No.jsonl")
    assert final_losses(server, "moved") == [Run(run).scores["tuned"]["loss"]]


def test_an_interrupted_run_is_not_finished(tmp_path, server):
    os.environ["MLFLOW_EXPERIMENT_NAME"] = "interrupted"
    finetune(prepare(tmp_path))
    with subprocess.Popen([BIN / "rhea", "resume", tmp_path / "run", "training.steps=100000"]) as process:
        wait_until_step(process, tmp_path / "run", 6)
        process.terminate()
    rhea("track", tmp_path / "run", "--mlflow")
    assert server.runs("interrupted")[0]["info"]["status"] == "KILLED"


@pytest.mark.parametrize("limit", ["training.steps=7", "training.max_tokens=900", "training.max_flops=1e8", "dataset.epochs=1"])
def test_pretraining_is_finished_at_its_limit(folder, limit):
    keys = tiny(folder, training__steps=1000, training__local_batch_size=8, metrics__log_freq=5, checkpoint__enable="true")
    rhea("pretrain", *keys, limit)
    run = pathlib.Path(folder, "run")
    assert run_files.is_finished(run)
    shutil.rmtree(run / "checkpoint")
    (run / "metrics.jsonl").write_text(json.dumps(metrics(run)[0]) + "\n")
    assert not run_files.is_finished(run)


def a_missing_client_or_address_is_rejected(folder):
    folder = prepare(folder)
    cases = [
        ("wandb", {"RHEA_TRACKER_PYTHON": sys.executable}, "-m pip install wandb"),
        ("wandb", {"RHEA_TRACKER_PYTHON": "nothing"}, "RHEA_TRACKER_PYTHON"),
        ("mlflow", {"MLFLOW_TRACKING_URI": ""}, "MLFLOW_TRACKING_URI"),
    ]
    (folder / "wandb").mkdir()
    for name, variables, words in cases:
        require_error(finetune(folder, f"metrics.enable_{name}=true", env=variables, check=False, cwd=folder), words)


@pytest.fixture(scope="module", autouse=True)
def server():
    os.environ.update(NO_TELEMETRY, WANDB_MODE="offline", RHEA_TRACKER_PYTHON=str(PYTHON), no_proxy="127.0.0.1")
    with scratch() as name, Server(name) as mlflow:
        eventually(lambda: mlflow.ask("experiments/get?experiment_id=0"), "MLflow")
        os.environ.update(MLFLOW_TRACKING_URI=mlflow.url, XDG_CACHE_HOME=name, WANDB_CONFIG_DIR=name)
        yield mlflow
