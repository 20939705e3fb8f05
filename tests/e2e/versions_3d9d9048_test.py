"""Runs of 3d9d9048 open whole, and resume to what that release reached. tests/data/versions/make_fixtures.py wrote them."""

import csv
import json
import re
import shutil

import openpyxl
import pytest
from program import BIN, logged_step, losses, tensors
from safetensors.numpy import load_file
from tiny_base import read_lines
from versions_test import Workspace, approximately, check_resume, expected_of, history

TABLE = [
    "dataset.inputs=request",
    "dataset.outputs=intent,place,time",
    "dataset.cache_folder=cache",
    "training.mixed_precision_param=float32",
    "metrics.log_freq=1",
]
# The packing, the batch, the learning rate and the length are defaults, which a run keeps when a later release changes them.
TRAIN_TABLE = ["finetune", "model.path=table_base", "dataset.path=requests.csv", "validation.share=0.25", "adapter.rank=4"]
TRAIN_TABLE += TABLE
FILL_WORKBOOK = "predict table dataset.path=new.xlsx --output filled.xlsx predict.batch_size=2 predict.dtype=float32".split()


def read_json(path):
    return json.loads(path.read_text())


def near(value, tolerance=2e-3):
    """Compares nested floats loosely: another CPU sums in another order, and a calibration is rounded to three decimals."""
    if isinstance(value, dict):
        return {name: near(each, tolerance) for name, each in value.items()}
    if isinstance(value, list):
        return [near(each, tolerance) for each in value]
    return pytest.approx(value, rel=tolerance, abs=tolerance) if isinstance(value, float) else value


def read_predictions(path):
    with path.open(newline="") as file:
        rows = list(csv.DictReader(file))
    return [{name: float(cell) if name.endswith("confidence") else cell for name, cell in row.items()} for row in rows]


def predict_table(workspace, model, output):
    workspace.rhea("predict", model, "dataset.path=new.csv", "--output", output, "predict.dtype=float32")
    return read_predictions(workspace.folder / output)


def scored_responses(evaluation):
    names = ["text", "correct", "confidence", "field_confidence"]
    examples = read_lines(evaluation / "examples.jsonl")
    for example in examples:
        example["columns"].pop("id", None)  # the release also wrote this unused column
    return [[each["columns"], each["reference"], *(each["outputs"][-1][name] for name in names)] for each in examples]


def evaluate_table(workspace):
    workspace.rhea("eval", "table", "eval.with_base=false", "eval.dtype=float32", "eval.output=scores")
    return scored_responses(workspace.folder / "scores")


def finish_workbook(workspace):
    log = workspace.rhea(*FILL_WORKBOOK).stderr
    sheet = openpyxl.load_workbook(workspace.folder / "filled.xlsx").active
    rows = [[f"{cell.value} as {cell.number_format}" if cell.is_date else cell.value for cell in row] for row in sheet]
    return {"resumed": int(re.search(r"resuming after (\d+)", log)[1]), "rows": rows}


def install_own_recipe(workspace):
    shutil.copy(BIN / "own_state_runner", workspace.folder / "own_state")


def finish_own_state(workspace):
    found = {"text": workspace.generate("state"), "losses": workspace.resume("state"), "state": {}}
    for path in workspace.folder.glob("state/checkpoint/step-8/*.safetensors"):
        found["state"] |= {name: tensor.tolist() for name, tensor in load_file(path).items() if "recipe:" in name}
    return found


def checkpoint_index(workspace, run, step):
    return read_json(workspace.folder / run / f"checkpoint/step-{step}/index.json")


@pytest.fixture
def workspace(tmp_path):
    opened = Workspace(tmp_path)
    opened.extract("3d9d9048/runs.tar.xz")
    return opened


@pytest.mark.parametrize("model", ["table", "table/adapter", "exported.gguf"])
def test_a_table_run_keeps_its_columns_and_calibration(workspace, model):
    if model == "exported.gguf":
        workspace.rhea("export", "table", model, "--type", "F32")
    expected = read_predictions(workspace.folder / "filled.csv")
    assert "confidence_kind" not in expected[0]  # which marks a raw confidence
    assert predict_table(workspace, model, "again.csv") == near(expected)


def test_a_table_run_scores_the_same_held_out_rows(workspace):
    expected = expected_of(workspace, "table")
    for columns, *_ in expected:
        del columns["id"]
    assert evaluate_table(workspace) == near(expected)


def test_the_mistakes_of_a_table_run_open(workspace):
    wrong = [columns["request"] for columns, _, _, correct, *_ in expected_of(workspace, "table") if not correct]
    printed = workspace.python("for row in rhea_llm.Run('table').errors: print(row['request'])").stdout
    assert printed.splitlines() == wrong
    workspace.rhea("report", "table")
    assert wrong[0] in (workspace.folder / "report.html").read_text()


def test_a_finished_table_run_stays_finished(workspace):
    run = workspace.folder / "table"
    before = losses(run), history(run), tensors(run / "adapter")
    workspace.rhea(*TRAIN_TABLE, "job.dump_folder=table")
    assert (losses(run), history(run), tensors(run / "adapter")) == before
    assert predict_table(workspace, "table", "again.csv") == near(read_predictions(workspace.folder / "filled.csv"))


@pytest.mark.parametrize(
    "command", [["resume", "stopped_table"], [*TRAIN_TABLE, "job.dump_folder=stopped_table"]], ids=["resume", "same_command"]
)
def test_a_stopped_table_run_ends_as_the_uninterrupted_one(workspace, command):
    run, whole = workspace.folder / "stopped_table", workspace.folder / "table"
    stopped_at = logged_step(run)
    assert f"after step {stopped_at}" in workspace.rhea(*command).stderr
    assert losses(run) == approximately(losses(whole), tolerance=2e-3)  # rounding errors grow with the steps
    assert sorted(history(run)) == sorted(history(whole))
    assert read_json(run / "eval/results.json")["step"] == read_json(whole / "eval/results.json")["step"]
    assert scored_responses(run / "eval") == near(scored_responses(whole / "eval"))
    assert predict_table(workspace, run.name, "again.csv") == near(read_predictions(workspace.folder / "filled.csv"))
    assert not list(run.rglob("*earlier*"))


def test_an_unfinished_workbook_resumes(workspace):
    assert finish_workbook(workspace) == near(expected_of(workspace, "workbook"))
    assert not (workspace.folder / "filled.xlsx.unfinished").exists()


def test_registered_state_continues(workspace):
    install_own_recipe(workspace)
    expected, found = expected_of(workspace, "state"), finish_own_state(workspace)
    assert found["text"] == expected["text"]
    assert found["losses"] == approximately(expected["losses"])
    assert found["state"] and found["state"] == near(expected["state"], tolerance=1e-4)


def test_a_sharded_checkpoint_exports_and_resumes(workspace):
    assert checkpoint_index(workspace, "sharded", 4)["version"] == 2
    expected = expected_of(workspace, "sharded")
    workspace.rhea("export", "sharded/checkpoint/step-4", "exported", "--type", "F32")
    assert tensors(workspace.folder / "exported") == tensors(workspace.folder / "sharded/model")
    assert workspace.generate("sharded/checkpoint/step-4") == expected["text"]
    check_resume(workspace, "sharded", expected["losses"])


def test_a_sliced_stream_resumes_within_its_files(workspace):
    expected = expected_of(workspace, "sliced")
    assert workspace.generate("sliced") == expected["text"]
    check_resume(workspace, "sliced", expected["losses"])
    stopped, ended = (checkpoint_index(workspace, "sliced", step)["values"]["data"]["window"] for step in (4, 8))
    assert 0 < stopped < ended
