"""Runs of dbd1301c open, evaluate, and resume to what that release reached. tests/data/versions/make_dbd1301c.py wrote them."""

import json
import subprocess
import sys

import pytest
import with_teacher
from program import BIN, logged_step, losses
from tiny_base import read_lines
from versions_3d9d9048_test import near, predict_table, read_json
from versions_51d3e38b_test import finish_run
from versions_test import Workspace, approximately, check_resume, expected_of
from with_teacher import TEACHER

ASKED = "dataset.path=asked.jsonl"
HOSTED = {
    "predict": ["predict", TEACHER, ASKED, "predict.batch_size=1", "--output", "answers.jsonl"],
    "eval": ["eval", TEACHER, ASKED, "eval.batch_size=1", "dataset.cache_folder=replies", "eval.output=hosted"],
}
# The runs that ended at step 4, each with a score that `rhea eval` must reproduce.
FINISHED = {
    "added_tokens": "loss",
    "logs": "loss",
    "student": "loss",
    "sheet": "json_match",
    "sigmoid_sft": "accuracy",
    "reader_3": None,  # its pairs were scored by their last message alone
    "episodes": "reward",
    "measured_limit": "reward",
}


def ask_teacher(workspace, mode, *arguments):
    command = ["unshare", "-n", sys.executable, with_teacher.__file__, mode, BIN / "rhea", *arguments]
    return json.loads(workspace.run(*command).stdout)


def finish_budget(workspace):
    run = workspace.folder / "budget"
    stopped_at = logged_step(run)
    assert f"after step {stopped_at}" in workspace.rhea("resume", "budget").stderr
    assert logged_step(run) > stopped_at
    return losses(run)


def score(evaluation, metric):
    return read_json(evaluation / "results.json")["models"][-1]["metrics"][metric]["value"]


def damage(path):
    data = bytearray(path.read_bytes())
    data[len(data) * 3 // 4] ^= 1
    path.write_bytes(data)


@pytest.fixture
def workspace(tmp_path):
    opened = Workspace(tmp_path)
    opened.extract("dbd1301c/runs.tar.xz")
    return opened


@pytest.mark.parametrize(("name", "metric"), FINISHED.items())
def test_a_finished_run_evaluates_and_resumes(workspace, name, metric):
    workspace.rhea(
        "eval", name, "eval.dtype=float32", "eval.output=scores", *(["eval.reward=true"] if metric == "reward" else [])
    )
    if metric:
        assert score(workspace.folder / "scores", metric) == near(score(workspace.folder / name / "eval", metric))
    workspace.rhea("report", name, "--output", "report.html")
    check_resume(workspace, name, expected_of(workspace, name)["losses"], rel_tol=1e-3, abs_tol=1e-5)


def test_an_unfinished_table_in_lines_ends_as_in_its_release(workspace):
    found, expected = finish_run(workspace, "stopped_lines", "resume", "stopped_lines"), expected_of(workspace, "stopped_lines")
    found["scores"] = {metric: found["scores"][metric] for metric in expected["scores"]}  # later releases add scores
    assert found == near(expected)


def test_a_table_in_lines_predicts_with_its_calibration(workspace):
    assert predict_table(workspace, "lines", "again.csv") == near(expected_of(workspace, "lines"))


def test_a_timed_run_keeps_its_steps_and_can_learn_chats(workspace):
    found, expected = finish_budget(workspace), approximately(expected_of(workspace, "budget"), 1e-2)
    assert found.keys() == expected.keys()
    assert all(found[step] == expected[step] for step in range(1, 41))  # later, the rounding of another CPU adds up
    workspace.rhea("eval", "budget", "eval.output=scores")
    workspace.rhea("finetune", "model.path=budget", "dataset.path=chats.jsonl", "training.steps=1", "validation.enable=false")


def test_results_are_verified_and_an_earlier_copy_stays(workspace):
    run = workspace.folder / "added_tokens"
    assert workspace.generate("added_tokens/adapter") == expected_of(workspace, "added_tokens")["text"]
    damage(run / "adapter/adapter_model.safetensors")
    workspace.resume("added_tokens")
    assert [path.name for path in run.glob("changed-1/adapter/*")] == ["notes.txt"]
    assert (run / "earlier-1/adapter/adapter_model.safetensors").exists()


def test_cached_tokens_are_reused(workspace):
    def files():
        return {path: path.stat().st_ino for path in (workspace.folder / "tokens").glob("*.checksums")}

    before = files()
    check_resume(workspace, "from_cache", expected_of(workspace, "from_cache")["losses"])
    assert before and files() == before


def test_shards_are_read_and_verified(workspace):
    check_resume(workspace, "from_shards", expected_of(workspace, "from_shards")["losses"])
    (shard,) = workspace.folder.glob("shards/*.bin")
    damage(shard)
    command = workspace.mounted(BIN / "rhea", "resume", "from_shards", "training.steps=9")
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert result.returncode == 1 and shard.name in result.stderr


@pytest.mark.parametrize("command", HOSTED)
def test_saved_replies_are_not_asked_for_again(workspace, command):
    for path in workspace.folder.rglob("*replies*"):
        path.touch()  # the archive has no dates
    assert ask_teacher(workspace, "finish", *HOSTED[command]) == ["late", "last"]
    if command == "eval":
        assert score(workspace.folder / "hosted", "exact_match") == 1
    else:
        assert len(read_lines(workspace.folder / "answers.jsonl")) == 4
