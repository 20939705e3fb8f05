"""A run, its adapter/, model/ and exports describe themselves alike, and every command reads that description."""

import json
import shutil

import gguf
import grpo_setup
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
import tiny_models
from grpo_setup import write_records
from program import rhea
from quantized_files import export, scores
from tiny_base import exported, finetune, prepare, read_lines, same_weights, warnings_of, write_chats

TICKETS = [{"question": "Which team?", "body": f"{i} {'abcd'[i % 4] * (i % 7)}", "input": f"team {i}"} for i in range(24)]
FORMS = ["run", "adapter", "model", "folder", "x.gguf"]
TOKENS = "max_new_tokens=6"


@pytest.fixture
def root(tmp_path):
    return prepare(tmp_path)


def predict(root, model, *settings, source="chats.jsonl"):
    (root / "out.jsonl").unlink(missing_ok=True)
    result = rhea("predict", model, f"dataset.path={source}", "--output", "out.jsonl", f"predict.{TOKENS}", *settings, cwd=root)
    return [row["response"] for row in read_lines(root / "out.jsonl")], result


def evaluated(root, model):
    scores(root, root / model, f"dataset.path={root}/chats.jsonl", f"eval.{TOKENS}")
    return [(line["prompt"], line["outputs"][0]["text"]) for line in read_lines(root / "scores/examples.jsonl")]


@pytest.fixture(scope="module", params=["columns", "template"])
def trained(request, tmp_path_factory):
    """Returns a folder with a run and its other forms, and the prompts and responses of the run's evaluation."""
    root = prepare(tmp_path_factory.mktemp(request.param))
    write_records(root / "chats.jsonl", TICKETS)
    (root / "prompt.jinja").write_text("{{ question }} {{ body }}: ")
    reading = {
        "columns": ["dataset.column_map=prompt=body,response=input"],
        "template": [f"dataset.prompt_template={root}/prompt.jinja", "dataset.column_map=output=input"],
    }
    training = ["training.steps=60", "optimizer.lr=0.02", "checkpoint.interval=60", "validation.share=0"]
    finetune(root, *reading[request.param], *training, "result.merged_model=true", "result.dtype=float32")
    expected = evaluated(root, "run")
    (root / "prompt.jinja").unlink()
    for name in ("adapter", "model"):
        shutil.copytree(root / "run" / name, root / name)
    export(root / "adapter", root / "x.gguf", "F32")
    export(root / "run", root / "folder", "F32")
    return root, expected


@pytest.mark.parametrize("form", FORMS)
def test_every_form_builds_the_trained_prompt(trained, form):
    root, expected = trained
    assert predict(root, form)[0] == [response for _, response in expected]
    assert evaluated(root, form) == expected


def test_shared_files_hold_one_description_and_no_path(trained):
    root, _ = trained
    files = [root / "x.gguf", *root.glob("run/*.gguf"), *(path for form in FORMS[1:4] for path in (root / form).iterdir())]
    assert [path.name for path in files if bytes(root) in path.read_bytes()] == ["adapter_config.json"]
    assert not [path for path in files if b"Which team?" in path.read_bytes()]
    description = json.loads(gguf.GGUFReader(root / "x.gguf").fields["rhea.description"].contents())
    assert description["result.step"] == 60
    for form in FORMS[1:4]:
        assert json.loads((root / form / "rhea.json").read_text())["description"] == description


def test_an_earlier_result_keeps_the_answer_out_of_the_prompt(root):
    write_records(root / "chats.jsonl", TICKETS)
    finetune(root, "dataset.column_map=prompt=body,response=input")
    (root / "run/adapter/rhea.json").unlink()
    export(root / "run/adapter", root / "x.gguf", "F32")
    write_records(root / "new.jsonl", [{"body": "a"}, {"body": "a", "input": "x" * 3000}])
    for model, settings in (("run", []), ("x.gguf", []), ("run", ["dataset.column_map=prompt=body"])):
        (alone, with_answer), result = predict(root, model, *settings, source="new.jsonl")
        assert alone == with_answer
        assert 'prompt: "body"' in result.stderr


def test_a_template_is_tokenized_as_in_training(root, monkeypatch):
    """This tokenizer adds BOS, and merges the template's last space into the response."""
    monkeypatch.setattr(tiny_models, "CORPUS", tiny_models.CORPUS + " a" * 9)
    tiny_models.write_model(tiny_models.FAMILIES["llama3"], root / "llama3")
    write_records(root / "chats.jsonl", [{"n": i, "output": "assistant model"} for i in range(24)])
    (root / "prompt.jinja").write_text("{{ n }} user ")
    finetune(root, f"model.path={root}/llama3", f"dataset.prompt_template={root}/prompt.jinja", "validation.share=0")
    export(root / "run", root / "x.gguf", "F32")
    assert predict(root, "x.gguf")[0] == [response for _, response in evaluated(root, "run")]
    run, file = scores(root, root / "run", root / "x.gguf", f"dataset.path={root}/chats.jsonl")
    assert file["loss"] == pytest.approx(run["loss"], rel=1e-4)
    (root / "prompt.jinja").write_text("{{ n }} system ")
    assert 'template "{{ n }} user "' in predict(root, "run/checkpoint")[1].stderr


def test_a_run_keeps_the_text_of_its_template(root):
    write_records(root / "chats.jsonl", TICKETS)
    (root / "prompt.jinja").write_text("{{ body }}\n")
    reading = [f"dataset.prompt_template={root}/prompt.jinja", "dataset.column_map=output=input", "validation.share=0"]
    finetune(root, *reading)
    (root / "prompt.jinja").write_text("{{ question }}\n")
    assert "with other settings" in finetune(root, *reading, check=False).stderr
    rhea("resume", root / "run", "training.steps=5")
    description = json.loads((root / "run/adapter/rhea.json").read_text())["description"]
    assert (description["result.step"], description["dataset.prompt_template"]) == (5, "{{ body }}\n")


def test_predict_writes_an_empty_row_as_json(root):
    write_records(root / "chats.jsonl", [{"prompt": "Hi"}, {}])
    assert predict(root, "base")[0][1] is None


def test_predict_warns_of_a_binary_column(root):
    pq.write_table(pa.table({"key": [bytes(16)], "prompt": ["Hi"]}), root / "rows.parquet")
    assert warnings_of(predict(root, "base", source="rows.parquet")[1], '"key" is left out')


def test_a_validation_file_needs_no_weights(root):
    write_records(root / "weighted.jsonl", [{"prompt": f"Q{i}", "response": "No.", "w": 1 + i % 2} for i in range(24)])
    finetune(root, f"dataset.path={root}/weighted.jsonl", "dataset.weight_column=w", f"validation.path={root}/chats.jsonl")
    assert scores(root, root / "run")[0]["loss"] > 0
    assert "passed its check" in export(root / "run", root / "x.gguf", "Q8_0").stderr


def test_one_example_does_not_pass_an_export(root):
    write_chats(root / "chats.jsonl", count=12)
    write_chats(root / "one.jsonl", count=1, question="Was {} fine?")
    finetune(root, f"validation.path={root}/one.jsonl")
    assert warnings_of(export(root / "run", root / "x.gguf", "Q4_0"), "too few examples to tell")


@pytest.mark.parametrize(("regex", "answer"), [("[a-z]", "passed its check"), ("^never$", "earns no reward")])
def test_an_export_is_checked_by_its_reward(tmp_path, regex, answer):
    root = grpo_setup.prepare(tmp_path)
    write_records(root / "prompts.jsonl", [{"prompt": f"Say {i}."} for i in range(60)])
    grpo_setup.grpo(root, f"grpo.regex={regex}", "validation.enable=true", "validation.share=0.5")
    result = export(root / "run/adapter", root / "x.gguf", "Q8_0")
    assert "reward of" in result.stdout + result.stderr
    assert answer in result.stderr
    assert "no reference answers" in rhea("eval", "x.gguf", "dataset.path=prompts.jsonl", cwd=root, check=False).stderr


def test_runs_are_compared_by_the_content_of_their_data(root):
    for name, question in (("a", "Is {} fine?"), ("b", "Is {} fine?"), ("c", "Is {} nice?")):
        write_chats(root / f"{name}.jsonl", count=60, question=question)
        finetune(root, f"dataset.path={root}/{name}.jsonl", f"job.dump_folder={root}/{name}")
    a, b = scores(root, root / "a", root / "b")
    assert a == b
    assert "validated on different data" in rhea("eval", "a", "c", cwd=root, check=False).stderr


def test_an_export_is_not_scored_with_the_prompts_of_another_run(root):
    write_records(root / "tickets.jsonl", [{"title": f"T{i}", "body": f"B{i}", "team": "a"} for i in range(24)])
    for name, prompt in (("a", "body"), ("b", "title")):
        data = [f"dataset.path={root}/tickets.jsonl", f"dataset.column_map=prompt={prompt},response=team"]
        finetune(root, *data, "validation.share=0.2", "validation.split_by=position", f"job.dump_folder={root}/{name}")
    shutil.copytree(root / "b/adapter", root / "copy")
    assert "makes other prompts" in rhea("eval", "a", "copy", cwd=root, check=False).stderr


def test_an_interrupted_extension_opens_only_by_its_parts(root):
    finetune(root)
    shutil.copytree(root / "run", root / "longer")
    rhea("resume", root / "longer", "training.steps=6")
    shutil.copytree(root / "longer/checkpoint/step-6", root / "run/checkpoint/step-6")
    assert not same_weights(exported(root, root / "run/checkpoint/step-6"), exported(root, root / "run/adapter"))
    assert "has not finished" in rhea("export", root / "run", root / "x.gguf", check=False).stderr


def test_an_interrupted_run_names_its_best_weights(root):
    write_chats(root / "other.jsonl", question="Was {} fine?", answer="Quick, jump!")
    selection = [f"validation.path={root}/other.jsonl", "eval.keep_best=true", "eval.freq=4", "eval.metric=loss"]
    finetune(root, *selection, "training.steps=40", "optimizer.lr=0.02", "checkpoint.interval=40")
    assert not (root / "run/best/step-40").exists()
    best = exported(root, root / "run")
    shutil.rmtree(root / "run/adapter")
    (root / "run/result.json").unlink()
    named = rhea("export", root / "run", root / "x.gguf", check=False).stderr.split()[-1]
    assert same_weights(exported(root, named), best)


@pytest.mark.parametrize("family", ["gemma3", "gemma4"])
def test_a_model_is_a_teacher_for_its_export(root, family):
    tiny_models.write_model(tiny_models.FAMILIES[family], root / family)
    export(root / family, root / "x.gguf", "F32")
    (found,) = scores(root, root / "x.gguf", f"eval.teacher={root / family}", f"dataset.path={root}/chats.jsonl")
    assert found["kl"] < 1e-4
