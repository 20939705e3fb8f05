"""Runs written by earlier releases (tests/data/versions) generate, export, and resume to the losses that the release reached."""
import contextlib
import json
import math
import os
import pathlib
import re
import subprocess
import sys
import tarfile
from concurrent.futures import ThreadPoolExecutor

import pytest
from program import BIN, ROOT, losses, require, tensors

VERSIONS = ROOT / "tests/data/versions"
# Runs record the absolute paths of their inputs. This folder exists on every Debian system and holds no checkout.
MOUNT_POINT = "/var/local"
TRACKER_PYTHON = ROOT / ".venv/trackers/bin/python"
PREDICT = ["predict", "base", "dataset.path=questions.jsonl", "--output", "answers.jsonl", "predict.max_new_tokens=3",
           "predict.batch_size=2", "predict.dtype=float32"]


@contextlib.contextmanager
def lighthouse():
    """Starts a lighthouse for two replicas on loopback, and yields the override that names it."""
    command = [BIN / "rhea", "lighthouse", "--bind=127.0.0.1:0", "--status_port=0", "--min_replicas=2"]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as process:
        try:
            port = next(found[1] for line in process.stderr if (found := re.search(r"listening at \S*:(\d+)", line)))
            yield f"fault_tolerance.lighthouse=http://127.0.0.1:{port}"
        finally:
            process.kill()


class Workspace:
    """A folder that Rhea sees at MOUNT_POINT, in a private mount namespace."""

    def __init__(self, folder):
        self.folder = pathlib.Path(folder)
        self.resume_log = ""

    def extract(self, archive):
        with tarfile.open(VERSIONS / archive) as files:
            files.extractall(self.folder)

    def mounted(self, *command):
        script = f'mount --bind "$0" {MOUNT_POINT} && cd {MOUNT_POINT} && exec "$@"'
        return ["unshare", "-rm", "sh", "-c", script, self.folder, *command]

    def run(self, *command, env=None):
        result = subprocess.run(self.mounted(*command), capture_output=True, text=True, timeout=120, env=env)
        require(result.returncode == 0, f"{' '.join(map(str, command))} exited with {result.returncode}:\n{result.stderr}")
        return result

    def rhea(self, *arguments):
        return self.run(BIN / "rhea", *arguments)

    def python(self, code):
        """Runs code with the rhea_llm of the checkout that built the programs, and with W&B offline."""
        package = {"PYTHONPATH": str(BIN.parents[1] / "packaging"), "RHEA_TRACKER_PYTHON": str(TRACKER_PYTHON)}
        offline = {"WANDB_MODE": "offline", "WANDB_ERROR_REPORTING": "false"}
        caches = dict.fromkeys(["XDG_CACHE_HOME", "WANDB_CONFIG_DIR"], f"{MOUNT_POINT}/cache")
        return self.run(sys.executable, "-c", f"import rhea_llm\n{code}", env=os.environ | package | offline | caches)

    def together(self, commands):
        with ThreadPoolExecutor(len(commands)) as pool:
            return list(pool.map(lambda command: self.rhea(*command), commands))

    def generate(self, model):
        options = ["generate.temperature=0", "generate.max_new_tokens=8", "generate.dtype=float32"]
        return self.rhea("generate", model, "the quick", *options).stdout

    def resume(self, run):
        """Resumes from step 4 to step 8, and returns the loss, gradient norm and learning rate of each step."""
        replicas = [f"{run}/{path.name}" for path in sorted((self.folder / run).glob("replica-*"))]
        if replicas:
            with lighthouse() as address:
                results = self.together([["resume", replica, "training.steps=8", address] for replica in replicas])
        else:
            results = [self.rhea("resume", run, "training.steps=8")]
        for result in results:
            require("after step 4" in result.stderr, f"{run} did not resume from its checkpoint:\n{result.stderr}")
        self.resume_log = results[0].stderr
        return losses(self.folder / (replicas[0] if replicas else run))


def check_exports(workspace, run, text):
    for exported in ("exported", "exported.gguf"):
        workspace.rhea("export", run, exported, "--type", "F32")
        found = workspace.generate(exported)
        require(found == text, f"{run} as {exported} generates {found!r} instead of {text!r}")


def check_resume(workspace, run, expected, rel_tol=1e-4, abs_tol=0.0):
    found = workspace.resume(run)
    require(sorted(found) == list(range(1, 9)), f"{run} logged steps {sorted(found)}")
    for step, values in found.items():
        # A different CPU may sum in a different order.
        pairs = zip(values, expected[str(step)], strict=True)
        close = all(math.isclose(a, b, rel_tol=rel_tol, abs_tol=abs_tol) for a, b in pairs)
        require(close, f"{run}, step {step}: {values} instead of {expected[str(step)]}")


def check_b81f442(folder, run, *parts):
    """Checks the run, and the parts of it that open as a model."""
    workspace = Workspace(folder)
    workspace.extract("b81f442/runs.tar.xz")
    expected = json.loads((workspace.folder / "expected.json").read_text())[run]
    for model in (run, *(f"{run}/{part}" for part in parts)):
        found = workspace.generate(model)
        require(found == expected["text"], f"{model} generates {found!r} instead of {expected['text']!r}")
    check_exports(workspace, run, expected["text"])
    check_resume(workspace, run, expected["losses"])


def lora_run_of_b81f442(folder):
    check_b81f442(folder, "lora", "adapter")


def full_finetune_of_b81f442(folder):
    check_b81f442(folder, "full", "model")


def sharded_checkpoint_of_b81f442(folder):
    check_b81f442(folder, "sharded", "checkpoint/step-4")


def replica_checkpoint_of_b81f442(folder):
    check_b81f442(folder, "replicas", "checkpoint/step-4")


def pretraining_run_of_e799f44(folder):
    workspace = Workspace(folder)
    workspace.extract("e799f44/gpt2_sgd.tar.xz")
    check_exports(workspace, "gpt2_sgd", workspace.generate("gpt2_sgd/checkpoint/step-4"))
    check_resume(workspace, "gpt2_sgd", json.loads((workspace.folder / "gpt2_sgd/losses_to_step_8.json").read_text()))


def open_35987b3(folder):
    workspace = Workspace(folder)
    workspace.extract("35987b3/runs.tar.xz")
    return workspace


def history(run):
    """Returns the lines of the evaluation history by step."""
    return {json.loads(line)["step"]: line for line in (run / "eval/history.jsonl").read_text().splitlines()}


def best_weights(run):
    return {path.name: tensors(path) for path in (run / "best").iterdir()}


def check_35987b3(workspace, run, **tolerances):
    expected = json.loads((workspace.folder / "expected.json").read_text())[run]
    found = workspace.generate(run)
    require(found == expected["text"], f"{run} generates {found!r} instead of {expected['text']!r}")
    check_resume(workspace, run, expected["losses"], **tolerances)


def check_selection_of_35987b3(workspace, run, best_step, **tolerances):
    """Resumes a run with eval.keep_best. Its old evaluations must stay, and still compete with the new ones."""
    path = workspace.folder / run
    old_history, old_best, old_adapter = history(path), best_weights(path), tensors(path / "adapter")
    check_35987b3(workspace, run, **tolerances)
    new_history, new_best = history(path), best_weights(path)
    require(sorted(new_history) == [0, 2, 4, 6, 8], f"{run} has evaluations of steps {sorted(new_history)}")
    for step in (2, 4):  # the base, step 0, is scored again at the end
        require(new_history[step] == old_history[step], f"{run}: {old_history[step]} became {new_history[step]}")
    require(list(new_best) == [f"step-{best_step}"], f"{run}/best holds {list(new_best)} instead of step {best_step}")
    require(not list(path.rglob("*.earlier")), f"{run}: files were set aside although no setting changed")
    if best_step <= 4:
        require(new_best == old_best and all(old_best.values()), f"{run}: the best weights changed")
        require(old_adapter and tensors(path / "adapter") == old_adapter, f"{run}: the adapter is not that of the best step")


def lora_run_of_35987b3(folder):
    check_selection_of_35987b3(open_35987b3(folder), "lora", best_step=2)


def dora_run_of_35987b3(folder):
    check_35987b3(open_35987b3(folder), "dora")


def qlora_run_of_35987b3(folder):
    check_35987b3(open_35987b3(folder), "qlora")


def dpo_run_of_35987b3(folder):
    workspace = open_35987b3(folder)
    (cache,) = workspace.folder.glob("dpo_cache/reference-*")
    before = cache.read_bytes()
    check_selection_of_35987b3(workspace, "dpo", best_step=8)
    require(re.search(rf"\b0 computed, .*{cache.name}", workspace.resume_log), f"the cache was not used:\n{workspace.resume_log}")
    require(list(cache.parent.glob("reference-*")) == [cache] and cache.read_bytes() == before, "the cache was written again")


def distillation_run_of_35987b3(folder):
    check_selection_of_35987b3(open_35987b3(folder), "distill", best_step=8)


def grpo_run_of_35987b3(folder):
    # The loss is a sum of terms of size 1 that nearly cancel.
    check_selection_of_35987b3(open_35987b3(folder), "grpo", best_step=2, abs_tol=1e-6)


def muon_run_of_35987b3(folder):
    check_35987b3(open_35987b3(folder), "muon")


def tensor_parallel_checkpoint_of_35987b3(folder):
    check_35987b3(open_35987b3(folder), "tensor_parallel")


def moe_run_of_35987b3(folder):
    check_35987b3(open_35987b3(folder), "moe")


def report_opens_evaluations_of_35987b3(folder):
    workspace = open_35987b3(folder)
    for source, results in (("evaluation", "evaluation/results.json"), ("lora", "lora/eval/results.json")):
        workspace.rhea("report", source, "--output", f"{source}.html")
        page = (workspace.folder / f"{source}.html").read_text()
        models = json.loads((workspace.folder / results).read_text())["models"]
        for shown in ("Q" * 30, *(f"{model['metrics']['loss']['value']:.3f}" for model in models)):
            require(shown in page, f"the report of {source} does not show {shown}")


def finish_length_search(workspace):
    log = workspace.rhea("resume", "search").stderr
    run = workspace.folder / "search"
    steps = {
        "resumed": int(re.search(r"after step (\d+)", log)[1]),
        "checked": sorted(history(run)),
        "selected": json.loads((run / "eval/results.json").read_text())["step"],
    }
    return {"steps": steps, "losses": losses(run), "text": workspace.generate("search")}


def finish_python_run(workspace):
    code = "run = rhea_llm.Run('python'); print(run.scores['tuned']['loss']); run.resume(training={'steps': 8})"
    score = float(workspace.python(code).stdout.splitlines()[0])
    newest = max(workspace.folder.glob("python/wandb/offline-run-*/*.wandb"))
    records = json.loads(subprocess.check_output([TRACKER_PYTHON, ROOT / "tests/python/wandb_records.py", newest]))
    sent = {"ids": sorted(set(records["ids"])), "steps": [row["_step"] for row in records["history"]]}
    return {"score": score, "sent": sent, "losses": losses(workspace.folder / "python")}


def finish_predictions(workspace):
    log = workspace.rhea(*PREDICT).stderr
    return {"resumed": re.findall(r"resuming after (\d+)", log), "rows": (workspace.folder / "answers.jsonl").read_text()}


@pytest.fixture
def ead3562(tmp_path):
    workspace = Workspace(tmp_path)
    workspace.extract("ead3562/runs.tar.xz")
    return workspace


def expected_of(workspace, run):
    return json.loads((workspace.folder / "expected.json").read_text())[run]


def approximately(logged, tolerance=1e-4):
    """A different CPU may sum in a different order."""
    return {int(step): pytest.approx(tuple(values), rel=tolerance) for step, values in logged.items()}


# With QAT and bf16 weights, another order of summation can round a weight to its other neighbor.
# Without their optimizer state, these two runs differ by over 0.1.
@pytest.mark.parametrize(
    ("run", "tolerance"), [("qat", 2e-2), ("compact", 5e-3), ("streaming", 1e-4), ("weighted", 1e-4), ("replicas", 1e-4)]
)
def test_run_of_ead3562_generates_and_resumes(ead3562, run, tolerance):
    expected = expected_of(ead3562, run)
    assert ead3562.generate(expected["model"]) == expected["text"]
    check_resume(ead3562, run, expected["losses"], rel_tol=tolerance)


def test_length_search_of_ead3562_finds_the_same_length(ead3562):
    expected = expected_of(ead3562, "search")
    found = finish_length_search(ead3562)
    assert found["steps"] == expected["steps"]
    assert found["losses"] == approximately(expected["losses"], tolerance=1e-2)  # rounding errors grow over 68 steps
    assert found["text"] == expected["text"]
    assert not list(ead3562.folder.rglob("*.earlier"))


def test_python_run_of_ead3562_continues_its_tracked_run(ead3562):
    expected = expected_of(ead3562, "python")
    found = finish_python_run(ead3562)
    assert found["score"] == expected["score"]
    assert found["sent"] == expected["sent"]
    assert found["losses"] == approximately(expected["losses"])


def test_unfinished_predictions_of_ead3562_resume(ead3562):
    assert finish_predictions(ead3562) == expected_of(ead3562, "predict")
