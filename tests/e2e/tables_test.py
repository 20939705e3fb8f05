"""dataset.inputs and dataset.outputs train on a table, and `rhea predict` returns the user's table with the outputs."""

import csv
import datetime
import json
import shlex
import subprocess

import openpyxl
import pytest
import tiny_base
from program import BIN, ROOT, rhea, rhea_predict
from server import wait_for
from tiny_base import read_lines, require_error, warnings_of

HEADER = ["id", "s", "b", "team", "n", "ok"]
ROWS = [[i, "ab"[i % 2] * 6, f"m{i}", ["=pay", "post"][i % 2], [3, ""][i % 2], ["TRUE", "FALSE"][i % 2]] for i in range(80)]
AS_JSON = "dataset.response_form=json"
COLUMNS = ["dataset.inputs=s,b", "dataset.outputs=team,n,ok"]
SEVEN = 'predict.schema={"const": 7}'


def write_csv(path, rows):
    with open(path, "w", newline="", encoding="utf-8") as file:
        csv.writer(file).writerows(rows)
    return path


def train(root, table, run, *settings, **options):
    return tiny_base.finetune(root, f"dataset.path={table}", f"job.dump_folder={run}", *settings, **options)


def inspect(root, table, *settings, **options):
    given = tiny_base.settings(root, f"dataset.path={table}", "validation.enable=false", "training.seq_len=256", *settings)
    given.append(f"job.dump_folder={root}/new")
    return rhea("data", "inspect", "finetune/smollm2_135m_lora", *given, "--tokens", "500", **options)


def predict(model, source, output, *settings, **options):
    return rhea_predict(model, f"dataset.path={source}", "--output", output, *settings, **options)


def cells_of(path):
    return [list(row) for row in openpyxl.load_workbook(path).active.values]


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    folder = tiny_base.prepare(tmp_path_factory.mktemp("tables"), dim=64)
    table = write_csv(folder / "t.csv", [["Exported", "today"], HEADER, *ROWS])
    settings = ["training.steps=120", "optimizer.lr=0.006", "checkpoint.interval=120", "validation.share=0.5", AS_JSON]
    (folder / "log").write_text(train(folder, table, folder / "run", *COLUMNS, *settings).stderr)
    return folder


def test_the_schema_is_logged(root):
    assert "s, b -> team (one of =pay | post); n (amount, or empty); ok (boolean)" in (root / "log").read_text()


def test_an_input_that_is_always_empty_is_named(root, tmp_path):
    table = write_csv(tmp_path / "t.csv", [["s", "b", "rare", "team"], ["x", "", "", "pay"], ["y", "", "z", "post"]])
    settings = ["dataset.inputs=s,b,rare", "dataset.outputs=team", "training.steps=1", "validation.enable=false"]
    log = train(root, table, tmp_path / "run", *settings).stderr
    assert 'the input column "b" is empty in every row' in log and log.count("is empty in every row") == 1


def test_a_row_becomes_one_exchange(root, tmp_path):
    rows = [["q", "r", "zip", "to", "from"], ["Rome to Oslo", "x", "02138", "Oslo", "Rome"], ["Hi", "", "10115", "", ""]]
    table = write_csv(tmp_path / "t.csv", [*rows, ["unlabelled", "", "", "", ""]])
    result = inspect(root, table, "dataset.inputs=q,r", "dataset.outputs=*")
    assert "zip: 02138\nto: Oslo\nfrom: Rome" in result.stdout
    assert "zip: 10115\nto:\nfrom:" in result.stdout
    assert "q: Hi<|im_end|>" in result.stdout
    assert warnings_of(result, "the row has no output")
    assert "zip:" not in inspect(root, table, "dataset.inputs=q,r", "dataset.outputs=zip").stdout, "stale tokens"


def test_rows_without_any_slot_are_examples(root, tmp_path):
    rows = [["q", "day", "city"], ["Oslo 2025-02-03", "2025-02-03 00:00:00", "Oslo"], ["Hi", "", ""]]
    result = inspect(root, write_csv(tmp_path / "t.csv", rows), "dataset.inputs=q", "dataset.outputs=*", AS_JSON)
    assert '{"day": "2025-02-03", "city": "Oslo"}' in result.stdout
    assert '{"day": null, "city": null}<|im_end|>' in result.stdout


@pytest.mark.parametrize("columns", ["dataset.inputs=mail dataset.outputs=team", "dataset.column_map=prompt=mail,response=team"])
def test_named_columns_find_the_header(root, tmp_path, columns):
    (tmp_path / "t.csv").write_text("Author;Ann\nDay;1\nmail;team\nHi, you;post\n")
    assert "Hi, you<|im_end|>" in inspect(root, tmp_path / "t.csv", *columns.split()).stdout


def test_an_unknown_table_gets_a_command_with_all_its_text(root, tmp_path):
    rows = [["ticket_id", "subject", "the body, full", "team", "priority"], [1, "Late", "It has not come", "post", "low"]]
    table = write_csv(tmp_path / "t.csv", rows)
    advice = shlex.split(inspect(root, table, check=False).stderr.rsplit(", add ", 1)[1])
    assert advice == ['dataset.inputs=subject,"the body, full"', "dataset.outputs=team,priority"]
    assert "the body, full: It has not come" in inspect(root, table, *advice).stdout


@pytest.mark.parametrize(
    ("setting", "words"),
    [
        ("dataset.outputs=taem", 'did you mean "team"'),
        ("dataset.outputs=", "needs both"),
        ("dataset.column_map=prompt=s", "leave those out"),
        ("dataset.format=text", "only with dataset.format=chat"),
    ],
)
def test_wrong_columns_are_rejected(root, setting, words):
    require_error(inspect(root, root / "t.csv", *COLUMNS, setting, check=False), words)


def test_other_columns_do_not_resume_a_run(root):
    before = (root / "run/table_schema.json").read_text()
    require_error(rhea("resume", root / "run", "dataset.outputs=team", "training.steps=130", check=False), "data")
    assert (root / "run/table_schema.json").read_text() == before


def test_sets_close_only_on_the_evidence_of_training_rows(root, tmp_path):
    def run(name, held_out):
        rows = [["q", "label", "tail", "copied"]]
        for i in range(80):
            prompt = f"{'xy'[i % 2]} {i}"
            rows.append([prompt, "leak" if prompt in held_out else "AB"[i % 2], f"r{i}" if i < 8 else "usual", prompt[0]])
        settings = ["dataset.inputs=q", "dataset.outputs=*", "validation.share=0.2", "eval.max_new_tokens=1"]
        result = train(root, write_csv(tmp_path / f"{name}.csv", rows), tmp_path / name, *settings)
        assert bool(warnings_of(result, 'cannot write, such as "leak"')) == bool(held_out)
        return {example["prompt"] for example in read_lines(tmp_path / name / "eval/examples.jsonl")}

    run("second", held_out=run("first", held_out=set()))
    assert (tmp_path / "second.csv").read_text().count("leak") > 5
    schema = json.loads((tmp_path / "second/table_schema.json").read_text())
    assert [column["values"] for column in schema["outputs"]] == [["A", "B"], [], []]


@pytest.mark.parametrize("outputs", ["team", "team,ok"])
def test_eval_and_predict_constrain_an_untrained_model_alike(root, tmp_path, outputs):
    run = tmp_path / "run"
    test = write_csv(tmp_path / "test.csv", [HEADER, *([0, "c" * i, *ROWS[i][2:]] for i in range(1, 7))])
    settings = [f"dataset.outputs={outputs}", f"validation.path={test}", "eval.max_new_tokens=200", "training.steps=1"]
    train(root, root / "t.csv", run, *COLUMNS, *settings, "training.seq_len=256")
    rhea("eval", run, f"dataset.path={test}", "eval.max_new_tokens=200", "eval.output=scores", cwd=tmp_path)
    predict(run, test, tmp_path / "out.jsonl", "predict.column=said", "predict.max_new_tokens=200")
    rows = read_lines(tmp_path / "out.jsonl")
    assert {row.get("predicted_team", row["said"]) for row in rows} <= {"=pay", "post"}
    assert {row["confidence_kind"] for row in rows} == {"raw"}
    for folder in run / "eval", tmp_path / "scores":
        assert responses_in(folder) == [row["said"] for row in rows]


def responses_in(folder):
    return [example["outputs"][-1]["text"].strip() for example in read_lines(folder / "examples.jsonl")]


@pytest.mark.parametrize("form", ["run", "run/adapter", "run/checkpoint", "x.gguf", "exported"])
def test_every_form_remembers_the_table(root, tmp_path, form):
    if not form.startswith("run"):
        rhea("export", root / "run", root / form, "--type", "F32", cwd=tmp_path)
    source = write_csv(tmp_path / "new.csv", [["B", "note", "S"], ["m2", "x", "aaaaaa"], ["m3", "y", "bbbbbb"], ["", "z", ""]])
    log = predict(root / form, source, tmp_path / "out.jsonl").stderr
    rows = read_lines(tmp_path / "out.jsonl")
    assert [(row["team"], row["n"], row["ok"]) for row in rows] == [("=pay", 3, True), ("post", None, False), (None,) * 3]
    assert 0.5 < rows[0]["confidence"] <= rows[0]["team_confidence"] <= 1
    assert ("confidence_kind" in rows[0]) == (form == "run/checkpoint")
    assert rows[2]["prediction_note"] == "no response: the input is empty"
    assert 'columns used: "s", "b"; ignored: "note"' in log
    assert r"s: aaaaaa\nb: m2<|im_end|>" in log


def test_inputs_may_be_renamed_but_not_missing(root, tmp_path):
    source = write_csv(tmp_path / "new.csv", [["s", "text"], ["aaaaaa", "m2"]])
    require_error(predict(root / "run", source, tmp_path / "out.csv", check=False), 'the column "b" is missing')
    log = predict(root / "run", source, tmp_path / "out.csv", "dataset.inputs=s,text", "predict.max_new_tokens=3").stderr
    assert r"s: aaaaaa\nb: m2" in log
    assert (tmp_path / "out.csv").read_text().splitlines()[1] == "aaaaaa,m2,,,,0,0,0,0,cut off"


def test_a_workbook_comes_back_with_its_cells(root, tmp_path):
    book = openpyxl.Workbook()
    book.active.append(["notes", "beside"])
    sheet = book.create_sheet("Tickets")
    day = datetime.datetime(2025, 2, 3)
    own = [["Report", 2025], [], ["s", "b", "zip", "day", "team"], ["aaaaaa", "m2", 2138, day, True], [], []]
    for row in [*own, ["bbbbbb", "m3", "007", 0.25, "<r>a & b</r>"]]:
        sheet.append(row)
    sheet["C4"].number_format = "00000"
    sheet["D7"].number_format = "0%"
    book.save(tmp_path / "in.xlsx")
    predict(root / "run", tmp_path / "in.xlsx", tmp_path / "out.xlsx")
    found = openpyxl.load_workbook(tmp_path / "out.xlsx")["Tickets"]
    for cell in (cell for row in sheet for cell in row):
        assert (found[cell.coordinate].value, found[cell.coordinate].number_format) == (cell.value, cell.number_format)
    assert [cell.value for cell in found[3][5:9]] == ["predicted_team", "predicted_n", "predicted_ok", "confidence"]
    assert [(cell.value, cell.data_type) for cell in found[4][5:8]] == [("=pay", "s"), (3, "n"), (True, "b")]
    assert found["F7"].value == "post"
    predict(root / "run", tmp_path / "in.xlsx", tmp_path / "out.jsonl")
    assert [row["predicted_team"] for row in read_lines(tmp_path / "out.jsonl")] == ["=pay", None, None, "post"]


@pytest.mark.parametrize(
    ("source", "encoding", "expected"),
    [
        (
            'Nr;question\r\n"01";Größe?\r\n;\r\n2;"a\nb"',
            "utf-8-sig",
            '\ufeffNr;question;response;prediction_note\r\n"01";Größe?;7;\r\n;;;\r\n2;"a\nb";7;',
        ),
    ],
    ids=["excel"],
)
def test_a_csv_keeps_its_rows_and_dialect(root, tmp_path, source, encoding, expected):
    (tmp_path / "in.csv").write_bytes(source.encode(encoding))
    predict(root / "base", tmp_path / "in.csv", tmp_path / "out.csv", SEVEN)
    assert (tmp_path / "out.csv").read_bytes().decode() == expected


def test_other_inputs_keep_their_rows_too(root, tmp_path):
    (tmp_path / "in.csv").write_text("question\n007\n\n12\n")
    predict(root / "base", tmp_path / "in.csv", tmp_path / "a.xlsx", SEVEN)
    assert cells_of(tmp_path / "a.xlsx")[1:] == [["007", "7", None], [None] * 3, [12, "7", None]]
    predict(root / "base", tmp_path / "in.csv", tmp_path / "b.jsonl", SEVEN)
    assert [row["response"] for row in read_lines(tmp_path / "b.jsonl")] == ["7", None, "7"]
    (tmp_path / "a.txt").write_text("Dear shop,\n\nhello\n")
    predict(root / "base", "a.txt", "c.xlsx", SEVEN, "predict.per_file=true", cwd=tmp_path)
    header = ["file", "prompt", "response", "prediction_note"]
    assert cells_of(tmp_path / "c.xlsx") == [header, ["a.txt", "Dear shop,\n\nhello", "7", None]]


@pytest.mark.parametrize(
    ("record", "setting", "status", "words"),
    [
        ({"user": "u1", "text": "Hi"}, SEVEN, 2, "dataset.inputs=text"),
    ],
)
def test_a_doubtful_prompt_is_reported(root, tmp_path, record, setting, status, words):
    (tmp_path / "in.jsonl").write_text(json.dumps(record))
    result = predict(root / "base", tmp_path / "in.jsonl", tmp_path / "out.csv", SEVEN, setting, check=False)
    assert (result.returncode, words in result.stderr) == (status, True), result.stderr


def test_a_killed_run_ends_with_the_same_workbook(root, tmp_path):
    source = write_csv(tmp_path / "in.csv", [HEADER, *ROWS * 3])
    predict(root / "run", source, tmp_path / "whole.xlsx", "predict.batch_size=4")
    output = tmp_path / "killed.xlsx"
    command = [BIN / "rhea", "predict", root / "run", f"dataset.path={source}", "--output", output, "predict.batch_size=4"]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as process:
        wait_for((tmp_path / "killed.xlsx.unfinished/.progress.json").exists, "saved rows")
        process.kill()
    require_error(predict(root / "run", source, output, "predict.confidence=false", check=False), "input or settings")
    assert "resuming after" in predict(root / "run", source, output, "predict.batch_size=4").stderr
    assert cells_of(output) == cells_of(tmp_path / "whole.xlsx")


def test_python_returns_the_users_frame(root, tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(ROOT / "packaging")
    monkeypatch.chdir(tmp_path)
    import pandas as pd
    import rhea_llm

    frame = pd.DataFrame(ROWS[:2], columns=HEADER, index=[9, 9]).astype({"s": "category"})
    run = rhea_llm.Run(root / "run")
    filled = run.predict(frame)
    pd.testing.assert_frame_equal(filled[HEADER], frame)
    assert list(filled["predicted_team"]) == ["=pay", "post"]
    assert json.loads(run.chat("s: bbbbbb\nb: m3")) == {"team": "post", "ok": False}
    lists = {"column_map": {"prompt": ["s", "b"], "response": "team"}}
    short = {"training": {"steps": 1, "seq_len": 128}, "validation": {"enable": False}, "result": {"answers": 0}}
    assert rhea_llm.finetune(root / "base", frame, "lists", dataset=lists, **short).config["dataset"]["inputs"] == ["s", "b"]
    single = rhea_llm.Run("lists")
    assert "confidence" in single.predict(frame.rename(columns={"s": "t"}), inputs=["t", "b"])
    prompts = pd.Series([{"s": "a", "b": "m"}, {"s": "b", "b": "m"}], index=[7, 3])
    assert list(single.predict(prompts).index) == [7, 3]


def test_a_response_to_another_schema_is_kept(root, tmp_path):
    table = write_csv(tmp_path / "t.csv", [["s", "b"], ["a", "m"]])
    predict(root / "run", table, tmp_path / "o.jsonl", 'predict.schema={"const": {"other": 7}}')
    assert json.loads(read_lines(tmp_path / "o.jsonl")[0]["response"]) == {"other": 7}


def test_eval_names_the_missing_output(root, tmp_path):
    table = write_csv(tmp_path / "t.csv", [["s", "b"], ["a", "m"]])
    assert 'no column "team"' in rhea("eval", root / "run", f"dataset.path={table}", check=False).stderr


def test_a_nested_single_turn_is_a_prompt(root, tmp_path):
    (tmp_path / "t.jsonl").write_text(json.dumps({"question": [[{"role": "user", "content": "Tide?"}]]}))
    assert r"user\nTide?<|im_end|>" in predict(root / "base", tmp_path / "t.jsonl", tmp_path / "o.csv", SEVEN).stderr


def test_chat_answers_each_row_on_its_own(root):
    rows = ["s: bbbbbb\\\nb: m3\n", "s: aaaaaa\\\nb: m4\n"] * 3
    together = rhea("chat", root / "run", input="".join(rows))
    assert together.stdout.split() == rhea("chat", root / "run", input="/reset\n".join(rows)).stdout.split()
    assert "forgotten" not in together.stderr


def test_chat_keeps_to_the_schema(root):
    responses = rhea("chat", root / "run", "chat.temperature=50", "chat.max_new_tokens=1", input="Hello\n" * 60).stdout
    assert set(responses.split()) == {"{"}


def test_a_table_saved_as_text_is_not_read_as_prompts(root, tmp_path):
    settings = ["dataset.inputs=b", "dataset.outputs=team", "training.steps=1", "validation.enable=false"]
    train(root, root / "t.csv", tmp_path / "run", *settings)
    for text, suffix in ("id\tB\r\n1\tm1", ".tsv"), ("b\nm1", ".tsv"), ("id,b\n1,m1", ".csv"), ("b;id\nm1;1", ".csv"):
        (tmp_path / "sheet.txt").write_text(text)
        result = predict(tmp_path / "run", tmp_path / "sheet.txt", tmp_path / "out.csv", check=False)
        assert result.returncode == 2 and f"rename the file to {suffix}" in result.stderr
    (tmp_path / "lines.txt").write_text("plan b, please\nb\n")
    predict(tmp_path / "run", tmp_path / "lines.txt", tmp_path / "out.csv")
    (tmp_path / "prose.jsonl").write_text('{"prompt": "a, b, and c"}\n')
    predict(tmp_path / "run", tmp_path / "prose.jsonl", tmp_path / "prose.csv")


def test_eval_warns_of_labels_that_the_model_cannot_write(root, tmp_path):
    table = write_csv(tmp_path / "t.csv", [HEADER, ROWS[0], [1, "bbbbbb", "m1", "Post", "", "false"]])
    log = rhea("eval", root / "run", f"dataset.path={table}", "eval.max_new_tokens=1", cwd=tmp_path).stderr
    assert log.count("cannot write") == 1 and '"team" has values that the model cannot write, such as "Post"' in log
