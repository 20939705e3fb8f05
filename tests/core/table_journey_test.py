"""From a table to a model that is scored, applied, served and exported."""

import contextlib
import csv
import json
import pathlib

import pytest
from program import rhea
from server import CHAT, serve, user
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


def read_csv(name):
    with open(name, newline="", encoding="utf-8-sig") as file:
        return list(csv.DictReader(file))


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
