"""Runs of ead3562 keep reading their data as that release did. tests/data/versions/make_value_fixtures.py wrote them."""

import pytest
from tiny_base import read_lines
from versions_test import Workspace, check_resume, expected_of

TEST_FILES = "dataset.path=labels.parquet,objects.parquet,lists.jsonl,corpus/merged.xlsx"


def references(workspace, model, *settings):
    workspace.rhea("eval", model, "eval.output=scores", "eval.kind=generation", "eval.max_new_tokens=1", *settings)
    return [example["reference"] for example in read_lines(workspace.folder / "scores/examples.jsonl")]


def without_the_call(texts):
    """That release scored only the last response of a chat, and so not the tool call before it."""
    call = '<tool_call>\n{"name": "tide", "arguments": {"port": "Brest"}}\n</tool_call>'
    assert texts.count(call) == texts.count("Soon.")
    return [text for text in texts if text != call]


@pytest.fixture
def earlier(tmp_path):
    workspace = Workspace(tmp_path)
    workspace.extract("ead3562/values.tar.xz")
    return workspace


@pytest.mark.parametrize("run", ["chats", "pairs", "texts", "stream"])
def test_a_run_resumes_on_its_tokens(earlier, run):
    check_resume(earlier, run, expected_of(earlier, run), rel_tol=1e-3)  # DPO subtracts nearly equal sums
    assert "reader_version = 1" in (earlier.folder / run / "checkpoint/step-8/config.toml").read_text()


def test_a_run_and_its_export_are_scored_on_what_was_trained(earlier):
    expected = expected_of(earlier, "references")
    assert without_the_call(references(earlier, "chats")) == expected["held_out"]
    earlier.rhea("export", "chats", "exported")
    for model in "chats", "exported":
        assert without_the_call(references(earlier, model, TEST_FILES)) == expected["files"]
    assert "good" in set(references(earlier, "base", TEST_FILES)) - set(expected["files"])  # with the same token cache


def test_the_first_command_keeps_the_version_and_the_length(earlier):
    log = earlier.rhea(*expected_of(earlier, "command"), "training.steps=5", "job.dump_folder=chats").stderr
    assert "after step 4" in log
    assert "longer than 1024 tokens" in log


@pytest.mark.parametrize(("start", "version"), [("chats", 1), ("base", 5)], ids=["chats-1", "base-5"])
def test_a_run_on_its_parents_data_inherits_the_version(earlier, start, version):
    earlier.rhea(*expected_of(earlier, "command"), f"model.path={start}", "training.steps=1", "job.dump_folder=child")
    assert f"reader_version = {version}" in (earlier.folder / "child/config.toml").read_text()


def test_a_table_is_trained_on_the_values_of_its_schema(earlier):
    table = ["dataset.path=labels.parquet", "dataset.inputs=prompt", "dataset.outputs=response", "dataset.reader_version=1"]
    earlier.rhea("finetune", "model.path=base", *table, "training.steps=1", "validation.enable=false", "job.dump_folder=table")
    assert set(references(earlier, "table", "dataset.path=labels.parquet")) == {"bad", "good"}
