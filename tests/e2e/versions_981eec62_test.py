"""Runs of 981eec62 open, evaluate, and resume to what that release reached. tests/data/versions/make_981eec62.py wrote them."""

import shutil

import pytest
from program import BIN, logged_step, losses
from safetensors.torch import load_file
from versions_3d9d9048_test import near
from versions_12c692da_test import evaluated, predicted
from versions_dbd1301c_test import ask_teacher
from versions_test import MOUNT_POINT, Workspace, approximately, check_exports, check_resume, expected_of
from with_teacher import TEACHER

ENVIRONMENT = {"XDG_CACHE_HOME": f"{MOUNT_POINT}/cache/user"}
SCORED = ["chats", "full", "reader_2", "unchecked", "mixture", "pictures", "shards"]
RESUMED = [*SCORED, "dpo", "grpo", "gpt_oss", "deepseek", "stream", "replicas", "own"]
EXPORTED = ["chats", "full", "dpo", "mixture", "deepseek", "shards"]
PREDICTING = {"table": "new.csv", "classifier": "new_labels.csv"}
EMBEDDING = """model.path=base embedding.pairs=queries.jsonl embedding.dim=4 adapter.rank=2 dataset.cache_folder=cache
    training.steps=4 lr_scheduler.total_steps=8 lr_scheduler.warmup_steps=2 dataset.epochs=0 training.global_batch_size=4
    training.local_batch_size=4 training.mixed_precision_param=float32 metrics.log_freq=1 job.dump_folder=embedding""".split()
DRAFTS = ["dataset.chat_template=t.jinja", "validation.enable=false", "training.seq_len=256", "dataset.cache_folder=cache"]
KILLED = ["predict", TEACHER, "dataset.path=many.jsonl", "predict.batch_size=1", "--output", "killed.jsonl"]


def install_own_recipe(workspace):
    """The archive leaves out the folder cache/."""
    (workspace.folder / "cache").mkdir(exist_ok=True)
    shutil.copy(BIN / "example_embedding", workspace.folder / "cache/embedding")


def flow_checkpoint(workspace):
    return max(workspace.folder.glob("flow/checkpoint/step-*")).name


def finish_stopped(workspace):
    stopped_at = logged_step(workspace.folder / "stopped")
    assert f"after step {stopped_at}" in workspace.rhea("resume", "stopped").stderr
    return losses(workspace.folder / "stopped")


def tokens_of_drafts(workspace):
    shown = ["dataset.packing=none", "dataset.shuffle=false", "--rows", "2", "--tokens", "256"]
    text = workspace.rhea("data", "inspect", "model.path=long_base", "dataset.path=drafts.csv", *DRAFTS, *shown).stdout
    return [row.partition("\n")[2] for row in text.split("\n-- ")[1:]]


@pytest.fixture
def workspace(tmp_path, monkeypatch):
    for name, value in ENVIRONMENT.items():
        monkeypatch.setenv(name, value)
    opened = Workspace(tmp_path)
    opened.extract("981eec62/runs.tar.xz")
    return opened


@pytest.mark.parametrize("name", RESUMED)
def test_a_run_opens_and_resumes(workspace, name):
    expected = expected_of(workspace, name)
    assert workspace.generate(expected["model"]) == expected["text"]
    if name in SCORED:
        assert evaluated(workspace, name) == near(expected["evaluation"], tolerance=2e-4)
    if name in EXPORTED:
        check_exports(workspace, name, expected["text"])
    check_resume(workspace, name, expected["losses"], rel_tol=1e-3, abs_tol=1e-5)  # GRPO's terms nearly cancel


@pytest.mark.parametrize("name", PREDICTING)
def test_a_model_predicts(workspace, name):
    assert predicted(workspace, name, PREDICTING[name]) == near(expected_of(workspace, name))


def test_a_stopped_run_finishes(workspace):
    assert finish_stopped(workspace) == approximately(expected_of(workspace, "stopped"), 1e-2)  # after 60 steps


def test_a_pretrained_model_on_indexed_examples_resumes(workspace):
    install_own_recipe(workspace)
    check_resume(workspace, "embedding", expected_of(workspace, "embedding"), rel_tol=1e-3)


def test_a_module_exports_the_same_tensors(workspace):
    earlier = Workspace(workspace.folder / "earlier")
    earlier.extract("12c692da/runs.tar.xz")
    workspace.rhea("export", f"earlier/flow/checkpoint/{flow_checkpoint(earlier)}", "again.safetensors", "--type=BF16")
    found, expected = (load_file(workspace.folder / f"{name}.safetensors") for name in ("again", "flow"))
    assert found.keys() == expected.keys()
    assert all(found[name].allclose(expected[name], rtol=2**-7, atol=0) for name in found)  # one step of bf16


def test_drafts_with_reasoning_and_tools_train_the_same_tokens(workspace):
    found = tokens_of_drafts(workspace)
    assert found == expected_of(workspace, "drafts") and "Hm." in found[0] and "tool_call" in "".join(found)


def test_a_killed_prediction_asks_only_for_missing_replies(workspace):
    assert ask_teacher(workspace, "finish", *KILLED) == expected_of(workspace, "killed")
