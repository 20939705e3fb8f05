"""MODEL, DATA, FILE and RECIPE without their keys."""

import csv
import json
import shutil

import pytest
from program import rhea
from tiny_base import prepare, settings


def other_settings(folder):
    return settings(folder)[2:]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = prepare(tmp_path_factory.mktemp("short"))
    rhea("finetune", "base", "chats.jsonl", *other_settings(folder), cwd=folder)
    return folder


def test_both_forms_are_one_run(folder):
    before = (folder / "run/config.toml").read_text()
    assert f'path = "{folder}/base"' in before and f'"{folder}/chats.jsonl"' in before
    for form in (["model.path=base", "dataset.path=chats.jsonl"], ["base", "dataset.path=chats.jsonl"], ["base", "chats.jsonl"]):
        rhea("finetune", *form, *other_settings(folder), cwd=folder)
        assert (folder / "run/config.toml").read_text() == before
    longer = rhea(
        "finetune", "model.path=base", "dataset.path=chats.jsonl", *other_settings(folder), "training.steps=5", cwd=folder
    )
    assert "resum" in longer.stderr


@pytest.mark.parametrize("data", ["chats.jsonl", "a, b.jsonl", "held"])
def test_eval_tells_data_from_models(folder, data):
    (folder / "held").mkdir(exist_ok=True)
    for copy in ("a, b.jsonl", "held/chats.jsonl"):
        shutil.copy(folder / "chats.jsonl", folder / copy)
    output = folder / f"scores of {data}"
    rhea(
        "eval",
        "base",
        "run",
        data,
        "eval.max_examples=2",
        f"eval.output={output}",
        f"dataset.cache_folder={folder}/cache",
        cwd=folder,
    )
    results = json.loads((output / "results.json").read_text())
    assert len(results["models"]) == 2 and data in json.dumps(results)


def test_predict_names_its_output(folder):
    (folder / "new.csv").write_text("prompt\nIs 3 fine?\nIs 4 fine?\n")
    for output, options in (("new_predictions.csv", []), ("mine.csv", ["--output", "mine.csv"])):
        rhea("predict", "run", "new.csv", "predict.max_new_tokens=2", *options, cwd=folder)
        with open(folder / output, encoding="utf-8-sig", newline="") as file:
            assert [row["prompt"] for row in csv.DictReader(file)] == ["Is 3 fine?", "Is 4 fine?"]


def test_validate_and_inspect_take_a_recipe(folder):
    command = ["base", "chats.jsonl", f"dataset.cache_folder={folder}/cache", "job.dump_folder=new"]
    assert rhea("validate", "finetune", *command, cwd=folder).stdout.endswith("valid\n")
    assert "fine?" in rhea("data", "inspect", "finetune", *command, cwd=folder).stdout
    assert "chosen" in rhea("validate", "dpo", *command, cwd=folder, check=False).stderr
    assert "distill.teacher" in rhea("validate", "distill", *command, cwd=folder, check=False).stderr
    assert "not a training recipe" in rhea("validate", "chat", "base", cwd=folder, check=False).stderr


def test_a_config_keeps_the_name_of_a_recipe(tmp_path):
    (tmp_path / "configs").mkdir()
    (tmp_path / "configs/pretrain.toml").write_text("[training]\nstepz = 7\n")
    assert "stepz" in rhea("validate", "pretrain", cwd=tmp_path, check=False).stderr


def test_another_recipe_is_told_that_the_folder_is_taken(folder, tmp_path):
    pairs = [{"prompt": f"Is {i} open?", "chosen": "Yes.", "rejected": "No."} for i in range(20)]
    (tmp_path / "pairs.jsonl").write_text("".join(json.dumps(pair) + "\n" for pair in pairs))
    rhea("finetune", folder / "base", folder / "chats.jsonl", "eval.find_length=true", "training.steps=2", cwd=tmp_path)
    assert "holds a run of the finetune recipe" in rhea("dpo", folder / "base", "pairs.jsonl", cwd=tmp_path, check=False).stderr


@pytest.mark.parametrize(("name", "is_rejected"), [("gguf", True), ("Q4_K_M", True), ("q4_k_m/", False)])
def test_a_folder_that_is_named_like_a_format(folder, tmp_path, name, is_rejected):
    result = rhea("export", folder / "run", name, cwd=tmp_path, check=False)
    assert ("is a format, not a destination" in result.stderr) == is_rejected
    assert (tmp_path / name / "config.json").exists() != is_rejected


def test_data_may_be_a_list(folder):
    (folder / "more.jsonl").write_text(json.dumps({"prompt": "Tea?", "completion": "Yes."}) + "\n")
    assert "more.jsonl" in rhea("data", "inspect", "finetune", "base", "chats.jsonl,more.jsonl", cwd=folder).stderr


def test_a_third_word_is_not_trained_on(folder):
    result = rhea("finetune", "base", "chats.jsonl", "chats.jsonl", cwd=folder, check=False)
    assert result.returncode == 2
