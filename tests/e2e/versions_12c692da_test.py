"""Runs of 12c692da open, evaluate, and resume to what that release reached. tests/data/versions/make_12c692da.py wrote them."""

import json
import os
import shutil
import subprocess
import sys

import pytest
import with_teacher
from program import BIN, logged_step, losses, metrics
from tiny_base import read_lines, require_error
from versions_3d9d9048_test import near, read_json, read_predictions
from versions_dbd1301c_test import ask_teacher
from versions_test import MOUNT_POINT, Workspace, approximately, check_resume, expected_of
from with_teacher import TEACHER

ENVIRONMENT = {"XDG_CACHE_HOME": f"{MOUNT_POINT}/user_cache", "PYTHONPATH": str(BIN.parents[1] / "packaging")}
INDEXED = ["flow", "flow_fsdp"]
PICTURES = ["smolvlm", "qwen"]
IMAGE_TOKENS = {"smolvlm": 20, "qwen": 16}
REPLICAS = ["dpo", "distill", "grpo"]
BRIEF = """training.steps=4 lr_scheduler.total_steps=8 lr_scheduler.warmup_steps=2 dataset.epochs=0 adapter.rank=2
    optimizer.lr=0.01 training.mixed_precision_param=float32 metrics.log_freq=1 dataset.cache_folder=cache result.answers=0
    validation.share=0.25 eval.max_new_tokens=4 eval.general_questions=false""".split()
BUNDLED = ["finetune", "--config", "finetune/smollm2_135m_lora", *BRIEF, "model.path=base", "dataset.path=chats.jsonl"]
BUNDLED += ["job.dump_folder=bundled"]
CLASSIFY = ["classifier", "model.path=long_base", "dataset.path=labels.csv", "dataset.cache_folder=states"]
# The mock's reply to "empty" is always a failure.
FAILING = {
    "finished": ["predict", TEACHER, "dataset.path=asked.jsonl", "--output", "finished.jsonl"],
    "killed": ["predict", TEACHER, "dataset.path=many.jsonl", "predict.batch_size=1", "--output", "killed.jsonl"],
    "eval": ["eval", TEACHER, "dataset.path=asked.jsonl", "dataset.cache_folder=replies", "eval.output=hosted"],
}
ASK_FROM_PYTHON = f"import rhea_llm; assert rhea_llm.predict({TEACHER!r}, ['first', 'empty'])[0] == 'Re: first'"


def install_own_recipes(workspace):
    """The archive leaves out the folder cache/."""
    (workspace.folder / "cache").mkdir(exist_ok=True)
    for name in "flow", "own_head":
        shutil.copy(BIN / f"{name}_runner", workspace.folder / "cache" / name)


def ask_from_python(workspace):
    command = ["unshare", "-n", sys.executable, with_teacher.__file__, "finish", sys.executable, "-c", ASK_FROM_PYTHON]
    return json.loads(workspace.run(*command).stdout)


def fail_to_resume(workspace, *arguments):
    return subprocess.run(workspace.mounted(BIN / "rhea", "resume", *arguments), capture_output=True, text=True, check=False)


def finish_indexed(workspace, name, *settings):
    """Returns all that shows which examples a step or a validation had, and the best step."""
    run = workspace.folder / name
    stopped_at = logged_step(run)
    log = workspace.rhea("resume", name, *settings).stderr
    assert f"after step {stopped_at}" in log and "chosen anew" not in log
    names = ["step", "loss", "grad_norm", "lr", "examples", "validation_loss", "validation_examples"]
    lines = [{name: line[name] for name in names if name in line} for line in metrics(run)]
    return {"stopped_at": stopped_at, "lines": lines, "best": [path.name for path in (run / "best").iterdir()]}


def predicted(workspace, model, table):
    (workspace.folder / "predicted.csv").unlink(missing_ok=True)
    workspace.rhea("predict", model, f"dataset.path={table}", "--output", "predicted.csv", "predict.dtype=float32")
    return read_predictions(workspace.folder / "predicted.csv")


def evaluated(workspace, name, *settings):
    workspace.rhea("eval", name, "eval.dtype=float32", f"eval.output={name}-scores", *settings)
    results = read_json(workspace.folder / f"{name}-scores/results.json")
    return {
        "losses": [model["metrics"]["loss"]["value"] for model in results["models"]],
        "references": [example["reference"] for example in read_lines(workspace.folder / f"{name}-scores/examples.jsonl")],
    }


def evaluated_adapter(workspace, name):
    """Scores a copy, which has no run around it."""
    shutil.copytree(workspace.folder / name / "adapter", workspace.folder / f"{name}-copy")
    return evaluated(workspace, f"{name}-copy", "dataset.path=new_pictures.csv", "eval.max_new_tokens=4")


def opened_in_python(workspace, name):
    code = f"run = rhea_llm.Run({name!r}); import json; print(json.dumps([run.ending, run.warnings, run.verdict, run.summary]))"
    return json.loads(workspace.python(code).stdout)


def inodes(folder, pattern):
    return {path: path.stat().st_ino for path in folder.glob(pattern)}


@pytest.fixture
def workspace(tmp_path, monkeypatch):
    for name, value in ENVIRONMENT.items():
        monkeypatch.setenv(name, value)
    opened = Workspace(tmp_path)
    opened.extract("12c692da/runs.tar.xz")
    install_own_recipes(opened)
    for path in tmp_path.glob("replies/*.jsonl"):
        os.utime(path)  # the archive has no dates, and these replies expire
    return opened


@pytest.mark.parametrize("name", INDEXED)
def test_an_indexed_run_goes_on_within_its_epoch(workspace, name):
    assert finish_indexed(workspace, name) == near(expected_of(workspace, name), tolerance=2e-4)


def test_a_sharded_indexed_run_goes_on_in_one_process(workspace):
    found = finish_indexed(workspace, "flow_fsdp", "--nproc=1", "parallelism.data_parallel_shard_degree=1")
    assert found == near(expected_of(workspace, "flow_fsdp"), tolerance=2e-4)


@pytest.mark.parametrize("name", INDEXED)
def test_the_best_weights_of_an_indexed_run_still_compete(workspace, name):
    (best,) = (workspace.folder / name).glob("best/step-*")
    spoiling = ["optimizer.lr=100", f"training.steps={logged_step(workspace.folder / name) + 2}"]
    assert f"lowest validation loss, from {name}/best/{best.name}" in workspace.rhea("resume", name, *spoiling).stderr


def test_a_child_starts_from_the_best_weights_of_an_indexed_run(workspace):
    (best,) = workspace.folder.glob("flow/best/step-*")
    child = [
        "--config",
        "flow/config.toml",
        f"checkpoint.initial_load_path=flow/best/{best.name}",
        "job.dump_folder=child",
        "training.steps=1",
    ]
    assert f"started from flow/best/{best.name}" in workspace.rhea("run", "cache/flow", *child).stderr


@pytest.mark.parametrize("model", ["classifier", "classifier/model"])
def test_a_classifier_predicts(workspace, model):
    assert predicted(workspace, model, "new_labels.csv") == near(expected_of(workspace, "classifier"))


def test_a_classifier_knows_its_rows_and_finds_its_states(workspace):
    export = ["export", "classifier", "exported"]
    refused = subprocess.run(workspace.mounted(BIN / "rhea", *export), capture_output=True, text=True, check=False)
    require_error(refused, "holds 9 of the training rows")
    workspace.rhea(*export, "--with-training-rows")
    same_prompt = [*CLASSIFY, "classifier.prompt_file=labels.csv", "classifier.prompt_rows=9"]
    assert "nothing to do" in workspace.rhea(*same_prompt, "job.dump_folder=classifier").stderr
    before = inodes(workspace.folder, "states/states-*/*.safetensors")
    workspace.rhea(*same_prompt, "job.dump_folder=again")
    assert before and inodes(workspace.folder, "states/states-*/*.safetensors") == before
    assert predicted(workspace, "again", "new_labels.csv") == near(expected_of(workspace, "classifier"))


@pytest.mark.parametrize("name", PICTURES)
def test_a_run_on_pictures_evaluates_and_resumes_from_its_caches(workspace, name):
    expected, cached = expected_of(workspace, name), ["tokens/*.checksums", "user_cache/rhea/pictures/features/*/*"]
    before = [inodes(workspace.folder, pattern) for pattern in cached]
    assert evaluated(workspace, name) == near(expected["evaluation"])
    check_resume(workspace, name, expected["losses"], rel_tol=1e-3)
    assert all(before) and [inodes(workspace.folder, pattern) for pattern in cached] == before


@pytest.mark.parametrize("name", PICTURES)
def test_an_adapter_keeps_its_picture_columns_and_resolution(workspace, name):
    assert evaluated_adapter(workspace, name) == near(expected_of(workspace, name)["adapter"], tolerance=2e-4)
    child = [f"model.path={name}-copy", "dataset.path=pictures.csv", "training.steps=1", "validation.enable=false"]
    workspace.rhea("finetune", *child, "result.answers=0", "job.dump_folder=child")
    found, expected = (read_json(workspace.folder / run / "adapter/preprocessor_config.json") for run in ("child", name))
    assert (found["size"], found["rhea_image_tokens"]) == (expected["size"], IMAGE_TOKENS[name])


def test_replay_goes_on_with_its_saved_weight_and_the_same_chats(workspace):
    """Deciding anew would turn replay off, because the base is no assistant."""
    workspace.rhea("resume", "replay", "adapter.replay=-1", "training.steps=8")
    assert losses(workspace.folder / "replay") == approximately(expected_of(workspace, "replay")["losses"], 1e-3)


def test_a_recipe_resumes_with_its_own_parameter_and_the_same_columns(workspace):
    data = workspace.folder / "labelled.jsonl"
    text = data.read_text()
    data.write_text(text.replace('"label": 1', '"label": 22'))
    require_error(fail_to_resume(workspace, "head", "training.steps=8"), "dataset.columns")
    data.write_text(text)
    child = ["model.path=head", "dataset.path=labelled.jsonl", "dataset.columns=label", "training.steps=1"]
    child += ["validation.enable=false", "training.mixed_precision_param=float32"]  # the recipe's head has no other
    assert "is not loaded" in workspace.rhea("run", "cache/own_head", *child).stderr
    check_resume(workspace, "head", expected_of(workspace, "head")["losses"], rel_tol=1e-3)


def test_every_response_of_a_chat_is_scored_again(workspace):
    expected = expected_of(workspace, "turns")
    assert evaluated(workspace, "turns") == near(expected["evaluation"])
    check_resume(workspace, "turns", expected["losses"], rel_tol=1e-3)


def test_python_and_the_report_read_the_outcome_and_the_summary(workspace):
    ending, warnings, verdict, summary = opened_in_python(workspace, "turns")
    expected = expected_of(workspace, "turns")["python"]
    assert warnings and [ending, warnings, verdict, {name: summary[name] for name in expected[-1]}] == expected
    workspace.rhea("report", "turns", "--output", "report.html")
    assert summary["headline"] in (workspace.folder / "report.html").read_text()


def test_a_run_that_went_on_with_other_data_says_so(workspace):
    assert evaluated(workspace, "continued") == near(expected_of(workspace, "continued"))
    findings = read_json(workspace.folder / "continued-scores/results.json")["summary"]["findings"]
    assert any("other data" in finding["text"] for finding in findings)


def test_the_command_with_a_bundled_config_continues_its_run(workspace):
    assert "after step 4" in workspace.rhea(*BUNDLED, "training.steps=8").stderr
    assert losses(workspace.folder / "bundled") == approximately(expected_of(workspace, "bundled")["losses"], 1e-3)


def test_grpo_counts_its_earlier_steps_without_signal(workspace):
    require_error(fail_to_resume(workspace, "unrewarded", "training.steps=20"), "null")
    assert logged_step(workspace.folder / "unrewarded") == expected_of(workspace, "unrewarded")


@pytest.mark.parametrize("name", REPLICAS)
def test_replicas_of_post_training_resume(workspace, name):
    expected = expected_of(workspace, name)
    assert workspace.generate(expected["model"]) == expected["text"]
    check_resume(workspace, name, expected["losses"], rel_tol=1e-3, abs_tol=1e-5)  # GRPO's terms nearly cancel


@pytest.mark.parametrize("name", ["finished", "killed"])
def test_predict_asks_only_for_missing_replies(workspace, name):
    asked = ask_teacher(workspace, "finish", *FAILING[name])
    assert {"asked": asked, "rows": read_lines(workspace.folder / f"{name}.jsonl")} == expected_of(workspace, name)


def test_a_claim_keeps_the_replies_of_an_evaluation(workspace):
    other = [*FAILING["eval"], "eval.max_examples=1", "eval.output=other"]
    assert "empty" not in ask_teacher(workspace, "finish", *other)  # so it would delete replies that nobody claims
    assert ask_teacher(workspace, "finish", *FAILING["eval"]) == ["empty"]


def test_python_finds_its_saved_replies(workspace):
    assert ask_from_python(workspace) == ["empty"]


def test_a_qlora_run_of_a_mixture_keeps_its_experts_as_stored(tmp_path):
    workspace = Workspace(tmp_path)
    workspace.extract("12c692da/experts.tar.xz")
    expected = expected_of(workspace, "qlora")
    assert workspace.generate("qlora") == expected["text"]
    check_resume(workspace, "qlora", expected["losses"], rel_tol=1e-3)
