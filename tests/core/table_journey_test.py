"""From a table to a model that is scored, applied, served and exported."""

import contextlib
import csv
import json
import os
import pathlib
import zipfile
from xml.etree import ElementTree

import pytest
from program import rhea
from server import CHAT, TEXT, serve, user
from ticket_runs import read_json, scored_rows, train
from tiny_base import make_base, read_lines

pytestmark = pytest.mark.core

COLUMNS = ["dataset.inputs=subject,body", "dataset.outputs=team,count"]
BODIES = ["aaaaaa", "bbbbbb"]
CELLS = [{"team": "pay", "count": 3}, {"team": "post", "count": None}]
MESSAGE = "subject: m7\nbody: bbbbbb"


def ticket(number):
    return {"subject": f"m{number}", "body": BODIES[number % 2]}


def labelled(numbers):
    return [ticket(number) | CELLS[number % 2] for number in numbers]


def write_csv(name, rows):
    with open(name, "w", newline="") as file:
        writer = csv.DictWriter(file, rows[0])
        writer.writeheader()
        writer.writerows(rows)
    return name


def read_csv(name, separator=","):
    with open(name, newline="", encoding="utf-8-sig") as file:
        return list(csv.DictReader(file, delimiter=separator))


@pytest.fixture(scope="module", autouse=True)
def trained(tmp_path_factory):
    with contextlib.chdir(tmp_path_factory.mktemp("table")):
        table = write_csv("t.csv", labelled(range(100)))
        train(
            "run", make_base("base", dim=64), table, *COLUMNS, "validation.share=0.4", "training.steps=120", "optimizer.lr=0.006"
        )
        yield


@pytest.fixture(scope="module")
def server():
    with serve("run") as running:
        yield running


def test_the_run_beats_its_base():
    results = read_json("run/eval/results.json")
    assert [model["metrics"]["json_match"]["value"] for model in results["models"]] == [0, 1]
    assert results["comparisons"][0].items() >= {"metric": "json_match", "difference": 1, "within_noise": False}.items()
    assert "better" in results["verdict"]


def test_each_row_is_either_trained_or_held_out():
    shown = rhea("data", "inspect", "--rows", 100, "--config", "run/config.toml").stdout
    trained_rows = {number for number in range(100) if f"subject: m{number}\n" in shown}
    assert 25 < len(scored_rows("run/eval")) < 55
    assert trained_rows == set(range(100)) - scored_rows("run/eval")


def test_eval_counts_and_lists_the_mistakes():
    rows = labelled(range(200, 210))
    rows[2]["team"] = "post"
    rows[5]["count"] = 3
    rows[6]["count"] = None
    rhea("eval", "run", f"dataset.path={write_csv('test.csv', rows)}", "eval.output=scores")
    outputs = [example["outputs"][-1] for example in read_lines("scores/examples.jsonl")]
    assert {number for number, output in enumerate(outputs) if not output["correct"]} == {2, 5, 6}
    assert read_json("scores/results.json")["models"][-1]["metrics"]["json_match"]["value"] == pytest.approx(0.7)
    assert {row["subject"] for row in read_csv("scores/mistakes.csv")} == {"m202", "m205", "m206"}
    rhea("report", "scores")
    assert "m205" in pathlib.Path("report.html").read_text()


@pytest.mark.parametrize("model", ["run", "run.gguf"])
def test_predict_and_the_server_fill_in_the_same_cells(server, model):
    if model != "run":
        rhea("export", "run", model, "--type", "F32")
    numbers = [1001, 300, 302, 11111, 305, 30000, 307]
    rows = [ticket(number) for number in numbers]
    rhea("predict", model, f"dataset.path={write_csv('new.csv', rows)}", "--output", f"{model}.csv", "predict.batch_size=3")
    served = server.call("/v1/predict", {"rows": rows})["rows"]
    for expected, filled, answer in zip(labelled(numbers), read_csv(f"{model}.csv"), served, strict=True):
        assert filled.items() >= {name: str(cell or "") for name, cell in expected.items()}.items()
        assert answer["cells"] == {name: expected[name] for name in CELLS[0]}
        assert float(filled["confidence"]) == pytest.approx(answer["confidence"], abs=1e-3)  # the file has four digits


def test_a_response_is_the_same_whole_streamed_and_in_the_responses_api(server):
    request = {"messages": user(MESSAGE), "temperature": 0}
    (choice,) = server.call(CHAT, request)["choices"]
    text = choice["message"]["content"]
    assert (json.loads(text)["team"], choice["finish_reason"]) == ("post", "stop")

    *events, last = server.exchange("POST", CHAT, request | {"stream": True})[1].decode().strip().split("\n\n")
    chunks = [json.loads(event.removeprefix("data: "))["choices"][0] for event in events]
    assert "".join(chunk["delta"].get("content") or "" for chunk in chunks) == text
    assert (chunks[-1]["finish_reason"], last) == ("stop", "data: [DONE]")

    response = server.call("/v1/responses", {"input": MESSAGE, "temperature": 0})
    assert (response["output"][0]["content"][0]["text"], response["status"]) == (text, "completed")


def predict(folder, rows, *settings, status=0):
    files = [f"dataset.path={write_csv(folder / 'rows.csv', rows)}", "--output", folder / "out.jsonl"]
    result = rhea("predict", "run", *files, *settings, check=False)
    assert result.returncode == status, result.stderr
    return read_lines(folder / "out.jsonl")


def test_no_prediction_passes_for_a_column_of_the_user(tmp_path, server):
    given = ticket(300) | {"Team": "mine", "confidence": "high"}
    served = server.call("/v1/predict", {"row": ticket(300)})
    added = {"predicted_team": "pay", "predicted_count": 3, "predicted_confidence": served["confidence"], "prediction_note": None}
    added |= {f"{name}_confidence": served["cell_confidence"][name] for name in CELLS[0]}
    assert predict(tmp_path, [given]) == [pytest.approx(given | added, abs=1e-4)]


@pytest.mark.parametrize(
    ("setting", "expected"),
    [
        ("predict.temperature=0.01", {"team": "pay", "confidence_kind": "raw"}),
        ("predict.system=Hi", {"confidence_kind": "raw"}),
        ('predict.schema={"const": 7}', {"response": "7", "confidence_kind": "raw", "prediction_note": "not a JSON object: 7"}),
        ('predict.schema={"const": {"count": "x"}}', {"prediction_note": "count has a different type from training"}),
        ('predict.schema={"const": {"team": "law"}}', {"prediction_note": "forced by a constraint: team"}),
        ("predict.max_new_tokens=3", {"team": None, "confidence": 0, "prediction_note": "cut off"}),
        ("predict.confidence=false", {"team": "pay", "confidence": "absent"}),
    ],
)
def test_predict_says_what_not_to_trust(tmp_path, setting, expected):
    (row,) = predict(tmp_path, [ticket(300)], setting)
    assert {name: row.get(name, "absent") for name in expected} == expected


@pytest.mark.parametrize("setting", ["dataset.inputs=s,b", "dataset.column_map=body=b,subject=s"])
def test_renamed_inputs_are_prompted_by_their_trained_names(tmp_path, server, setting):
    empty, row = predict(tmp_path, [{"id": 1, "b": "", "s": ""}, {"id": 2, "b": "bbbbbb", "s": "m7"}], setting, status=1)
    assert row["confidence"] == pytest.approx(server.call("/v1/predict", {"row": ticket(7)})["confidence"], abs=1e-4)
    assert (empty["team"], empty["confidence"]) == (None, None)
    assert empty["prediction_note"].startswith("no response")


def test_a_chat_is_calibrated_only_if_it_is_decoded_as_in_training(server):
    def row(**options):
        return server.call(CHAT, {"messages": user(f" {MESSAGE}\n")} | options)["choices"][0]["row"]

    direct = server.call("/v1/predict", {"row": ticket(7)})
    assert direct["calibrated"] and row()["calibrated"]
    assert row()["cell_confidence"] == pytest.approx(direct["cell_confidence"], abs=1e-5)
    changes = {"temperature": 0.01, "logit_bias": {9: 1}, "stop": "~", "logprobs": True, "reasoning_effort": "none"}
    for name, value in (changes | {"presence_penalty": 0.1, "messages": user(MESSAGE) * 2}).items():
        assert not row(**{name: value})["calibrated"], name
    for cut in row(stop=":"), row(max_tokens=3):
        assert (cut["cut_off"], cut["confidence"]) == (True, 0)


def test_a_json_object_has_every_column(server):
    (choice,) = server.call(CHAT, {"messages": user(MESSAGE), "response_format": {"type": "json_object"}})["choices"]
    assert json.loads(choice["message"]["content"]) == CELLS[1]


def test_the_server_has_the_base_beside_the_run(server):
    run, base = server.call("/v1/models")["data"]
    assert run["table"] == {"inputs": ["subject", "body"], "outputs": ["team", "count"]}
    assert (run["parent"], base["parent"]) == (base["id"], None)
    request = {"prompt": MESSAGE, "temperature": 0, "logprobs": 0, "max_tokens": 1}
    with serve("base") as alone:
        replies = [server.call(TEXT, request), server.call(TEXT, request | {"model": base["id"]}), alone.call(TEXT, request)]
    tuned, beside, expected = (reply["choices"][0]["logprobs"]["token_logprobs"] for reply in replies)
    assert beside == pytest.approx(expected, abs=1e-5) != tuned


def test_the_surest_mistakes_come_first_and_notes_on_them_are_kept(tmp_path):
    rows = [ticket(number) | CELLS[0] | {"row": "=1"} for number in (301, 300, 11111, 505)]
    command = ["eval", "run", f"dataset.path={write_csv(tmp_path / 't.csv', rows)}", f"eval.output={tmp_path}/out"]
    command.append("dataset.columns=row")
    rhea(*command)
    sheet = tmp_path / "out/mistakes.csv"
    outputs = dict(enumerate((example["outputs"][-1] for example in read_lines(tmp_path / "out/examples.jsonl")), 2))
    order = sorted([2, 4, 5], key=lambda number: -outputs[number]["confidence"])
    found = [(int(row["rhea_row"]), row["row"], row["team"], row["predicted_team"]) for row in read_csv(sheet)]
    assert found == [(number, "'=1", "pay", "post") for number in order]
    columns = ["dataset.inputs=subject,rhea_row", "dataset.outputs=row", "validation.enable=false"]
    shown = rhea("data", "inspect", "model.path=base", f"dataset.path={sheet}", *columns).stdout
    assert "=1" in shown and "'=1" not in shown
    sheet.write_text("my notes")
    os.utime(tmp_path / "out/results.json", (0, 0))  # file times are coarse
    rhea(*command)
    assert (tmp_path / "out/mistakes-1.csv").read_text() == "my notes"


@pytest.mark.parametrize(("separator", "price", "point"), [(";", "2", ","), (";", "2.5", "."), ("|", "2,5", ".")])
def test_added_numbers_have_the_files_decimal_mark(tmp_path, separator, price, point):
    (tmp_path / "in.csv").write_text(f"subject;body;price\nm2;aaaaaa;{price}\nm4;aaaaaa;\n".replace(";", separator))
    dictated = 'predict.schema={"const": {"team": "1.5", "count": 3}}'
    for name, settings in ("free.csv", []), ("dictated.csv", [dictated]):
        rhea("predict", "run", f"dataset.path={tmp_path}/in.csv", "--output", tmp_path / name, *settings)
    rows = read_csv(tmp_path / "free.csv", separator)
    assert [(row["price"], row["team"], row["confidence"][1]) for row in rows] == [(price, "pay", point), ("", "pay", point)]
    assert read_csv(tmp_path / "dictated.csv", separator)[0]["team"] == "1.5"  # a text


def test_a_workbook_has_typed_cells_and_takes_further_columns(tmp_path):
    source = write_csv(tmp_path / "in.csv", [ticket(2) | {"code": "007", "price": 2.5}])
    for output in tmp_path / "once.xlsx", tmp_path / "twice.xlsx":
        rhea("predict", "run", f"dataset.path={source}", "--output", output, "predict.confidence=false")
        source = output
    with zipfile.ZipFile(output) as workbook:
        sheet = ElementTree.fromstring(workbook.read("xl/worksheets/sheet1.xml"))
    cells = {cell.get("r"): cell.findtext(".//{*}t") or float(cell.findtext("{*}v")) for cell in sheet.iterfind(".//{*}c/*/..")}
    assert [cells.get(f"{column}2") for column in "ABCDEFGHI"] == ["m2", "aaaaaa", "007", 2.5, "pay", 3, None, "pay", 3]
    assert (cells["E1"], cells["H1"]) == ("team", "predicted_team")
