"""A run inherits from the model that it starts from, and a row keeps its identity from run to run."""

import contextlib
import json
import pathlib

import pytest
from grpo_setup import write_records
from program import rhea, tensors
from ticket_runs import COLUMNS, read_json, scored_rows, train, write_tickets
from tiny_base import make_base, read_lines, require_error, warnings_of


@pytest.fixture(scope="module", autouse=True)
def parent(tmp_path_factory):
    with contextlib.chdir(tmp_path_factory.mktemp("inheritance")):
        make_base("base")
        train("parent", "base", write_tickets("all.csv", range(100, 300)), *COLUMNS, "dataset.system_prompt=Go")
        write_tickets("batch.csv", range(500, 540), teams=2)
        yield


def labels_of(run):
    return json.loads(read_json(f"{run}/adapter/rhea.json")["description"]["result.table_schema"])["outputs"][0]["values"]


def evaluate(*arguments, **options):
    return rhea("eval", *arguments, "dataset.cache_folder=cache", "eval.output=scores", **options)


@pytest.mark.parametrize("form", ["parent", "parent/adapter", "merged", "merged.gguf"])
def test_a_child_keeps_columns_prompt_and_labels(tmp_path, form):
    is_export = form.startswith("merged")
    alone = ["adapter.replay=0"] if is_export else []  # an export does not name its data
    if is_export:
        rhea("export", "parent", form, "--type=F32")
    result = train(tmp_path, form, "batch.csv", *alone)
    assert labels_of(tmp_path) == ["billing", "post", "tech"]
    assert read_json(tmp_path / "adapter/rhea.json")["system_prompt"] == "Go"
    assert bool(warnings_of(result, '(team: "tech")')) == is_export
    assert bool(warnings_of(result, "not checked")) == is_export
    assert ("not checked" in str(read_json(tmp_path / "eval/results.json")["advice"])) == is_export
    assert (tmp_path / "eval/parent").exists() != is_export
    assert "nothing to do" in train(tmp_path, form, "batch.csv", *alone).stderr


def test_a_round_that_lacks_a_label_trains_on_both_files():
    train("added", "parent", "batch.csv")
    train("added", "parent", "batch.csv", "training.steps=3")
    train("named", "parent", "all.csv,batch.csv")
    rhea("resume", "named", "training.steps=3")
    assert tensors("added/adapter") == tensors("named/adapter")
    assert scored_rows("added/eval") <= scored_rows("parent/eval") | set(range(500, 540))
    assert warnings_of(train("lacking", "parent", "batch.csv", "adapter.replay=0"), "lack labels")


def test_the_parents_rows_are_scored_unless_the_child_trained_on_them(tmp_path):
    held_out = sorted(scored_rows("parent/eval"))
    table = write_tickets("some.csv", [*held_out[:5], *range(600, 620)])
    said = train(tmp_path, "parent", table, "validation.path=batch.csv").stdout
    assert "On 15 held-out examples of the earlier round parent" in " ".join(said.split())
    assert scored_rows(tmp_path / "eval/parent") == set(held_out[5:])
    published = {each["prompt"]: each["outputs"][1]["logprob"] for each in read_lines("parent/eval/examples.jsonl")}
    for example in read_lines(tmp_path / "eval/parent/examples.jsonl"):
        assert example["outputs"][0]["logprob"] == pytest.approx(published[example["prompt"]], rel=1e-4)


@pytest.mark.parametrize("recipe", ["dpo", "grpo"])
def test_pairs_and_prompts_widen_the_table(tmp_path, recipe):
    answers = {"chosen": "legal", "rejected": "post"} if recipe == "dpo" else {"answer": "legal"}
    write_records(tmp_path / "data.jsonl", [{"prompt": f"subject: Hi\nbody: sue {i}"} | answers for i in range(20)])
    rewards = ["grpo.rewards=regex", "grpo.regex=a", "grpo.max_new_tokens=2"] if recipe == "grpo" else []
    train(tmp_path / "run", "parent", tmp_path / "data.jsonl", *rewards, recipe=recipe)
    assert labels_of(tmp_path / "run") == ["billing", "legal", "post", "tech"]
    assert "subject: Re 500" in rhea("predict", tmp_path / "run", "dataset.path=batch.csv", "--output", tmp_path / "o.csv").stderr
    evaluate(tmp_path / "run", "dataset.path=batch.csv")
    assert {each["outputs"][-1]["text"] for each in read_lines("scores/examples.jsonl")} <= set(labels_of(tmp_path / "run"))


def test_chats_give_a_table_model_another_task(tmp_path):
    write_records(tmp_path / "chats.jsonl", [{"prompt": f"Hi {i}", "response": "Hello"} for i in range(20)])
    assert warnings_of(train(tmp_path / "run", "parent", tmp_path / "chats.jsonl"), "another task")
    assert "result.table_schema" not in read_json(tmp_path / "run/adapter/rhea.json")["description"]


@pytest.mark.parametrize("inputs", ["subject", "body"])
@pytest.mark.core
def test_a_trained_row_is_not_held_out_under_other_columns(tmp_path, inputs):
    table = write_tickets("grown.csv", range(309, 99, -1))
    result = train(tmp_path, "parent", table, f"dataset.inputs={inputs}", "dataset.outputs=team", "validation.share=0.5")
    assert scored_rows("parent/eval") <= scored_rows(tmp_path / "eval") <= scored_rows("parent/eval") | set(range(300, 310))
    assert not warnings_of(result, "not checked")


def test_rows_without_the_parents_key_are_not_checked(tmp_path):
    rows = [line.split(",") for line in pathlib.Path("all.csv").read_text().splitlines()]
    pathlib.Path("narrow.csv").write_text("".join(f"{subject},{team}\n" for subject, _, team in rows))
    assert warnings_of(train(tmp_path, "parent", "narrow.csv", "dataset.inputs=subject", "dataset.outputs=team"), "not checked")
    assert warnings_of(evaluate(tmp_path), "not checked")


@pytest.mark.parametrize("numbers", [range(100, 300), range(340, 120, -1)], ids=["same", "edited"])
@pytest.mark.core
def test_runs_with_other_inputs_compare_on_the_rows_that_both_held_out(tmp_path, numbers):
    train(tmp_path, "base", write_tickets("other.csv", numbers), "dataset.inputs=subject", "dataset.outputs=team")
    evaluate("parent", tmp_path)
    assert scored_rows("scores") == scored_rows("parent/eval") & scored_rows(tmp_path / "eval")
    assert len(scored_rows("scores")) >= 14
    own = {each["columns"]["subject"]: each["outputs"][1]["logprob"] for each in read_lines(tmp_path / "eval/examples.jsonl")}
    for example in read_lines("scores/examples.jsonl"):
        assert example["outputs"][1]["logprob"] == pytest.approx(own[example["columns"]["subject"]], rel=1e-3)


def test_eval_reads_renamed_columns_as_the_trained_ones():
    evaluate("parent", "dataset.path=batch.csv")
    expected = [each["outputs"] for each in read_lines("scores/examples.jsonl")]
    write_tickets("renamed.csv", range(500, 540), teams=2, header="title,message,queue")
    renamed = ["parent", "dataset.path=renamed.csv", "dataset.outputs=queue"]
    evaluate(*renamed, "dataset.inputs=title,message")
    assert [each["outputs"] for each in read_lines("scores/examples.jsonl")] == expected
    assert warnings_of(evaluate(*renamed, "dataset.inputs=title"), "another task")


@pytest.mark.parametrize("name", ["Team", "queue"])
def test_a_renamed_output_keeps_its_labels(tmp_path, name):
    table = write_tickets("queues.csv", range(500, 540), teams=2, header=f"subject,body,{name}")
    train(tmp_path, "parent", table, "dataset.inputs=subject,body", f"dataset.outputs={name}")
    assert labels_of(tmp_path) == ["billing", "post", "tech"]
    assert scored_rows(tmp_path / "eval/parent") == scored_rows("parent/eval")


def test_pairs_of_prose_do_not_open_a_set_of_labels(tmp_path):
    write_records(tmp_path / "p.jsonl", [{"prompt": f"Hi {i}", "chosen": f"Hello {i}", "rejected": "No"} for i in range(20)])
    assert warnings_of(train(tmp_path / "run", "parent", tmp_path / "p.jsonl", recipe="dpo"), "another task")


def test_numbers_that_are_saved_again_are_the_same_rows(tmp_path):
    for name, zero in ("a.csv", "0"), ("b.csv", ""):
        pathlib.Path(name).write_text("x,y,team\n" + "".join(f"{i}.5{zero},{i % 7}.1{zero},t{i % 2}\n" for i in range(100)))
    train(tmp_path / "a", "base", "a.csv", "dataset.inputs=x,y", "dataset.outputs=team")
    train(tmp_path / "b", tmp_path / "a", "b.csv", "validation.share=0.3")
    assert scored_rows(tmp_path / "b/eval") == scored_rows(tmp_path / "a/eval")
    assert warnings_of(evaluate(tmp_path / "a", "dataset.path=b.csv"), "trained on 90 of these 100")
    assert warnings_of(train(tmp_path / "c", tmp_path / "a", "b.csv", "dataset.inputs=x", "dataset.outputs=team"), "not checked")


def test_a_student_is_prompted_as_its_teacher_was(tmp_path):
    distill = ["base", "batch.csv", "distill.teacher=parent"]
    train(tmp_path / "same", *distill, recipe="distill")
    assert read_json(tmp_path / "same/adapter/rhea.json")["system_prompt"] == "Go"
    other = train(tmp_path / "other", *distill, "dataset.system_prompt=Stop", recipe="distill", check=False)
    require_error(other, "would be prompted with other settings")
