"""What a table run does to learn more from its rows: null slots, copied columns and small steps."""

import csv
import json
import re
import shutil
import tomllib

import pytest
import tiny_base
from program import rhea, tensors
from tiny_base import read_lines

COLUMNS = ["dataset.inputs=q", "dataset.outputs=*", "dataset.response_form=json"]


def trip(i):
    """Trains go to a place, on every other row from one. Hotels have only a place, of other names."""
    if i % 2:
        return {"q": f"bed {i} in H{i}", "k": "hotel", "to": f"H{i}", "fro": ""}
    origin = f"F{i}" if i % 4 else ""
    return {"q": f"{origin} go {i} T{i}".strip(), "k": "train", "to": f"T{i}", "fro": origin}


TRIPS = [*map(trip, range(60)), {"q": "any bed", "k": "hotel", "to": "", "fro": ""}]


def write_table(path, rows):
    with path.open("w", newline="", encoding="utf-8") as file:
        writer = csv.DictWriter(file, rows[0])
        writer.writeheader()
        writer.writerows(rows)
    return path


def settings(root, table, run, *overrides, without=()):
    given = tiny_base.settings(root, f"dataset.path={table}", f"job.dump_folder={run}", "checkpoint.interval=999", *COLUMNS)
    return [*(setting for setting in given if setting.split("=")[0] not in without), *overrides]


def trained_rows(root, table, *overrides):
    """Returns the prompt and the targets of each example that three epochs train on, in their order."""
    given = settings(root, table, table.parent / "none", "dataset.epochs=3", "validation.enable=false", *overrides)
    shown = rhea("data", "inspect", "finetune/smollm2_135m_lora", *given, "--rows", "999", "--tokens", "999").stdout
    exchanges = re.findall(r"user\s*(.*?)<\|im_end\|>.*?\u203a(\{.*?\})<\|im_end\|>", shown.partition("\nrow ")[2], re.DOTALL)
    assert len(exchanges) > 2 * len(table.read_text().splitlines()), shown
    return [(prompt, json.loads(response)) for prompt, response in exchanges]


def schema_of(run):
    return json.loads((run / "table_schema.json").read_text())


def config_of(run):
    return tomllib.loads((run / "config.toml").read_text())


def predicted(model, table, output, *overrides):
    rhea("predict", model, f"dataset.path={table}", "--output", output, "predict.max_new_tokens=90", *overrides)
    return read_lines(output)


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    folder = tiny_base.prepare(tmp_path_factory.mktemp("table_learning"), dim=64)
    write_table(folder / "trips.csv", TRIPS)
    config = folder / "base/config.json"
    config.write_text(json.dumps(json.loads(config.read_text()) | {"max_position_embeddings": 2048}))
    return folder


@pytest.fixture(scope="module")
def run(root):
    learning = ["training.steps=200", "training.seq_len=256", "optimizer.lr=0.006", "validation.share=0.3"]
    rhea("finetune", *settings(root, root / "trips.csv", root / "run", *learning))
    return root / "run"


def test_empty_slots_are_null_where_the_label_has_them(root):
    rows = {prompt: list(cells.items()) for prompt, cells in trained_rows(root, root / "trips.csv")}
    assert rows["F2 go 2 T2"] == [("k", "train"), ("to", "T2"), ("fro", "F2")]
    assert rows["go 4 T4"] == [("k", "train"), ("to", "T4"), ("fro", None)]
    assert rows["any bed"] == [("k", "hotel"), ("to", None)]


def test_a_null_is_no_field_in_the_scores(run):
    examples = read_lines(run / "eval/examples.jsonl")
    assert any("null" in example["outputs"][-1]["text"] for example in examples)
    filled = sum(bool(json.loads(example["reference"]).get("fro")) for example in examples)
    fields = json.loads((run / "eval/results.json").read_text())["models"][-1]["fields"]
    assert [field["expected"] for field in fields if field["name"] == "fro"] == [filled]


def test_small_steps_resume_and_fork_bitwise(root, tmp_path):
    def train(name, *overrides, **options):
        given = settings(root, root / "trips.csv", tmp_path / name, without=("training.steps", "training.seq_len"))
        common = ["dataset.epochs=3", "checkpoint.interval=17", "checkpoint.keep_latest_k=0", "eval.enable=false"]
        return rhea("finetune", *given, *common, *overrides, **options)

    train("whole")
    config = config_of(tmp_path / "whole")
    assert (config["training"]["seq_len"], config["optimizer"]["lr"]) == (384, 1.2e-3)
    shutil.copytree(tmp_path / "whole/checkpoint/step-17", tmp_path / "killed/checkpoint/step-17")
    shutil.copy(tmp_path / "whole/config.toml", tmp_path / "killed")
    train("killed")
    train("fork", f"checkpoint.initial_load_path={tmp_path}/whole/checkpoint/step-17", "checkpoint.initial_load_model_only=false")
    whole, killed, fork = (tensors(tmp_path / name / "adapter") for name in ("whole", "killed", "fork"))
    assert whole == killed == fork


@pytest.mark.parametrize("key", ["dataset.path", "validation.path"])
def test_small_steps_hold_the_longest_row(root, tmp_path, key):
    table = write_table(tmp_path / "long.csv", [*TRIPS, trip(1) | {"q": "H1" + " z" * 180}])
    given = settings(root, root / "trips.csv", tmp_path / "run", without=("training.steps", "training.seq_len"))
    rhea("finetune", *given, f"{key}={table}", "dataset.epochs=1", "eval.enable=false")
    assert config_of(tmp_path / "run")["training"]["seq_len"] == 832


@pytest.mark.parametrize("outputs", ["*", "to"])
def test_a_copied_column_holds_only_text_of_its_row(root, run, tmp_path, outputs):
    if outputs == "to":
        run = tmp_path / "single"
        given = settings(root, root / "trips.csv", run, "dataset.outputs=to", "training.steps=60", "optimizer.lr=0.006")
        rhea("finetune", *given, "dataset.system_prompt=H1 T2")
    places = ["Oslo", "Köln", 'a "b"', "c\\d", "東京", "e\nf"]
    table = write_table(tmp_path / "new.csv", [trip(1) | {"q": f"bed in {place}", "to": place} for place in places])
    rows = predicted(run, table, tmp_path / "kept.jsonl", "predict.column=said")
    cells = [(row.get("predicted_to", row["said"]), row["q"]) for row in rows]
    assert any(cell for cell, _ in cells)
    assert all(cell in text or cell in " ".join(text.split()) for cell, text in cells if cell)
    free = predicted(run, table, tmp_path / "free.jsonl", "predict.column=said", "dataset.constrain_copies=false")
    assert any((row.get("predicted_to", row["said"]) or "") not in row["q"] for row in free)
    for expected, constrains in (rows, "true"), (free, "false"):
        given = [f"dataset.path={table}", f"dataset.constrain_copies={constrains}", f"eval.output={constrains}"]
        rhea("eval", run, *given, "eval.max_new_tokens=90", "eval.with_base=false", cwd=tmp_path)
        scored = [example["outputs"][0]["text"] for example in read_lines(tmp_path / constrains / "examples.jsonl")]
        assert scored == [row["said"] for row in expected]
    said = rhea("chat", run, "chat.temperature=0", "chat.max_new_tokens=90", input="bed in Oslo\n").stdout
    assert said.strip() == rows[0]["said"]


def test_an_export_remembers_that_copies_are_free(run, tmp_path):
    shutil.copytree(run, tmp_path / "run")
    rhea("resume", tmp_path / "run", "dataset.constrain_copies=false")
    rhea("export", tmp_path / "run", tmp_path / "x.gguf", "--type", "F32")
    table = write_table(tmp_path / "new.csv", [{"q": "bed 1 in Xy"}])
    assert predicted(tmp_path / "x.gguf", table, tmp_path / "out.jsonl")[0]["to"] not in "bed 1 in Xy"


@pytest.mark.parametrize("parent", ["run", "run/adapter", "merged", "merged.gguf"])
def test_a_run_from_a_table_model_only_widens_its_schema(root, run, tmp_path, parent):
    if parent.startswith("merged"):
        rhea("export", run, root / parent, "--type", "F32")
    ferries = [{"fro": f"F{i}", "to": "abroad", "k": "ferry", "q": f"ship from F{i}"} for i in range(30)]
    given = settings(root, write_table(tmp_path / "t.csv", ferries), tmp_path / "child", f"model.path={root / parent}")
    rhea("finetune", *given, "validation.enable=false", *(["adapter.replay=0"] if parent.startswith("merged") else []))
    expected = schema_of(run)
    assert expected["copied"] == ["to", "fro"]
    expected["copied"] = ["fro"]
    expected["kinds"]["to"]["kind"] = "exact"
    expected["outputs"][0]["values"] = ["ferry", "hotel", "train"]
    assert schema_of(tmp_path / "child") == expected


def test_a_few_held_out_rows_do_not_end_a_run(root, tmp_path):
    """The labels are arbitrary, so the held-out loss soon stops falling."""
    table = write_table(tmp_path / "t.csv", [{"q": f"row {i}", "k": f"label {i * i % 7 % 2}"} for i in range(150)])

    def steps(name, *overrides):
        rhea("finetune", *settings(root, table, tmp_path / name, *overrides, without=("training.steps", "dataset.epochs")))
        return read_lines(tmp_path / name / "metrics.jsonl")[-1]["step"]

    fast = ["optimizer.lr=0.006", "training.seq_len=512", "eval.find_length=true", "dataset.small_dataset_epochs=20"]
    assert steps("decided", *fast, "eval.reliable_examples=0") < steps("run", *fast)
    history = read_lines(tmp_path / "run/eval/history.jsonl")[1:]
    best = max(history, key=lambda entry: entry["metrics"]["reference_probability"]["value"])
    assert best["step"] < history[-1]["step"] == json.loads((tmp_path / "run/eval/results.json").read_text())["step"]


@pytest.mark.parametrize(("before", "after"), [("<think>\n\n</think>\n\n", ""), ("", " [END]")], ids=["thought", "terminator"])
def test_a_response_with_text_of_the_template_is_no_copy(root, tmp_path, before, after):
    turn = "{% if m.role == 'assistant' %}" + before + "{{ m.content }}" + after + "{% else %}{{ m.content }}{% endif %}"
    (tmp_path / "t.jinja").write_text(tiny_base.CHATML.replace("{{ m.content }}", turn))
    given = ["dataset.outputs=to", f"dataset.chat_template={tmp_path}/t.jinja", "validation.enable=false"]
    rhea("finetune", *settings(root, root / "trips.csv", tmp_path / "run", *given))
    assert "copied" not in schema_of(tmp_path / "run")


def test_models_of_both_layouts_are_compared_under_their_own(root, run, tmp_path):
    def responses(name, *arguments):
        rhea("eval", *arguments, f"eval.output={name}", "eval.max_new_tokens=60", "eval.with_base=false", cwd=tmp_path)
        return [example["outputs"][-1]["text"] for example in read_lines(tmp_path / name / "examples.jsonl")]

    start = shutil.copytree(run / "adapter", tmp_path / "start")
    earlier = {key: value for key, value in schema_of(run).items() if key not in ("nulls", "copied", "kinds")}
    record = json.loads((start / "rhea.json").read_text())
    record["description"]["result.table_schema"] = json.dumps(earlier)
    (start / "rhea.json").write_text(json.dumps(record))
    given = [f"model.path={start}", "dataset.outputs=k,to,fro", "validation.share=0.3"]
    rhea("finetune", *settings(root, root / "trips.csv", tmp_path / "old", *given))
    kinds = schema_of(run)["kinds"]
    kinds["to"]["kind"] = kinds["fro"]["kind"] = "exact"
    assert schema_of(tmp_path / "old") == earlier | {"kinds": kinds}
    alone = responses("alone", run)
    assert responses("runs", "old", run) == responses("adapter", "old", run / "adapter") == alone
    assert responses("free", run, "dataset.constrain_copies=false") != alone
