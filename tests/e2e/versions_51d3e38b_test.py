"""Runs of 51d3e38b open whole, and resume to what that release reached. tests/data/versions/make_51d3e38b.py wrote them."""

import pathlib

import json
import shutil

import pytest
from program import logged_step, losses
from tiny_base import read_lines
from versions_3d9d9048_test import near, predict_table, read_json
from versions_test import Workspace, check_resume, expected_of, history

SHARED = ["dataset.cache_folder=cache", "training.mixed_precision_param=float32", "metrics.log_freq=1", "adapter.rank=4"]
COLUMNS = ["dataset.inputs=request", "dataset.outputs=intent,place,tags,fee,code,reply"]
COLUMNS += ["dataset.output_kinds=tags=set,fee=amount,code=exact,reply=prose"]  # the label and the copy are guessed
REWARD = ["grpo.rewards=regex", "grpo.regex=^[^o]*$", "grpo.max_new_tokens=4"]
# All else is a default, which a run keeps when a later release changes it.
UNFINISHED = {
    "table": ["finetune", *SHARED, *COLUMNS, "model.path=table_base", "dataset.path=requests.csv", "dataset.epochs=3"],
    "child": ["finetune", *SHARED, "model.path=parent", "dataset.path=requests.csv,more.csv", "dataset.epochs=1"],
    "dpo": ["dpo", *SHARED, "model.path=base", "dataset.path=pairs.jsonl", "training.seq_len=128"],
    "grpo": ["grpo", *SHARED, *REWARD, "model.path=base", "dataset.path=prompts.jsonl", "training.seq_len=64"],
}
# Another matmul kernel rounds differently. Sooner or later that changes a sampled token, and then only the schedules must agree.
SAME_SAMPLES = 16
HAS_INT8 = "avx2" in pathlib.Path("/proc/cpuinfo").read_text()


def finish_run(workspace, name, *command):
    """Continues an unfinished run, and returns what it trained on, selected and scored."""
    run = workspace.folder / name
    stopped_at = logged_step(run)
    assert f"after step {stopped_at}" in workspace.rhea(*command).stderr
    assert logged_step(run) > stopped_at and not list(run.rglob("*earlier*"))
    results = read_json(run / "eval/results.json")
    found = {
        "losses": [[loss, norm, f"{lr:.6g}"] for loss, norm, lr in losses(run).values()],
        "evaluated": sorted(history(run)),
        "selected": results["step"],
        "held_out": [example["prompt"] for example in read_lines(run / "eval/examples.jsonl")],
        "scores": {metric: score["value"] for metric, score in results["models"][-1]["metrics"].items()},
    }
    if (run / "table_schema.json").exists():
        found["predictions"] = predict_table(workspace, name, f"{name}.csv")
    return found


@pytest.fixture
def workspace(tmp_path):
    opened = Workspace(tmp_path)
    opened.extract("51d3e38b/runs.tar.xz")
    return opened


@pytest.mark.parametrize("name", UNFINISHED)
@pytest.mark.parametrize("by", ["resume", "same_command"])
def test_an_unfinished_run_ends_as_in_its_release(workspace, name, by):
    command = ["resume", name] if by == "resume" else [*UNFINISHED[name], f"job.dump_folder={name}"]
    found, expected = finish_run(workspace, name, *command), expected_of(workspace, name)
    found["scores"] = {metric: found["scores"][metric] for metric in expected["scores"]}  # later releases add scores
    if name == "grpo":
        for run in found, expected:
            run["losses"][SAME_SAMPLES:] = [lr for _, _, lr in run["losses"][SAME_SAMPLES:]]
    assert found == near(expected)


@pytest.mark.parametrize("model", ["parent", "parent/adapter"])
def test_a_finished_table_run_predicts_every_kind_of_column(workspace, model):
    assert predict_table(workspace, model, "again.csv") == near(expected_of(workspace, "parent"))


def test_a_curve_that_guessed_kinds_have_graded_is_not_called_calibrated(workspace: Workspace) -> None:
    path = workspace.folder / "parent/adapter/rhea.json"
    curves = dict.fromkeys(["response", "present_field", "absent_field"], {"slope": 1, "intercept": 0})
    saved = read_json(path)
    saved["description"]["result.calibration"] = {"examples": 30, "curves": curves, "without_fold": [curves] * 5}
    path.write_text(json.dumps(saved))
    shutil.copytree(path.parent, workspace.folder / "copy")  # only its run says which kinds were declared
    for model, examples in ("parent", 30), ("copy", 0):
        workspace.rhea("eval", model, "dataset.path=more.csv", "eval.max_examples=4", f"eval.output={model}-scores")
        scores = read_json(workspace.folder / f"{model}-scores/results.json")["models"][-1]
        assert scores["confidence"]["calibration_examples"] == examples


def test_a_child_of_an_export_knows_which_kinds_were_declared(workspace):
    workspace.rhea("export", "parent", "merged")
    brief = ["dataset.path=more.csv", "training.steps=1", "validation.enable=false"]
    workspace.rhea("finetune", *SHARED, *brief, "model.path=merged", "job.dump_folder=next")
    kinds = read_json(workspace.folder / "next/table_schema.json")["kinds"]
    assert {name for name, rule in kinds.items() if rule["declared"]} == {"tags", "fee", "code", "reply"}


# With 8 bits, another CPU's order of sums can move a value to the next integer.
@pytest.mark.parametrize(
    ("name", "tolerance"),
    [
        ("own_shape", 1e-4),
        ("diloco", 2e-3),
        pytest.param("int8", 2e-2, marks=pytest.mark.skipif(not HAS_INT8, reason="this CPU has no int8 kernels")),
    ],
)
def test_a_run_generates_and_resumes(workspace, name, tolerance):
    expected = expected_of(workspace, name)
    assert workspace.generate(expected["model"]) == expected["text"]
    check_resume(workspace, name, expected["losses"], rel_tol=tolerance)
