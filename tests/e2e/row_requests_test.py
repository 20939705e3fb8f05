"""Every command gives a row the same length limit, and scoring can declare a kind that training did not."""

import contextlib
import pathlib
import re

import pytest
from program import rhea
from server import CHAT, serve, user
from ticket_runs import read_json, train
from tiny_base import make_base, read_lines

LEARN = ["training.steps=6", "optimizer.lr=0.01", "adapter.kind=none"]
NOTE = "z" * 60  # the model learns to repeat the letter, but not when to stop


@pytest.fixture(scope="module", autouse=True)
def rambling_model(tmp_path_factory):
    with contextlib.chdir(tmp_path_factory.mktemp("rows")):
        pathlib.Path("t.csv").write_text("text,note\n" + "".join(f"m{number},{NOTE} {number * 7}\n" for number in range(20, 60)))
        pathlib.Path("test.csv").write_text("text,note\nm7,a\n")
        train("run", make_base("base"), "t.csv", "dataset.inputs=text", "dataset.outputs=note", *LEARN)
        yield


def scored(*settings):
    rhea("eval", "run", "dataset.cache_folder=cache", "eval.output=scores", *settings)
    return [example["outputs"][-1] for example in read_lines("scores/examples.jsonl")]


def predicted(name, *settings):
    rhea("predict", "run", "dataset.path=test.csv", "predict.column=said", "--output", name, *settings)
    return read_lines(name)[0]["said"]


def test_every_command_cuts_a_row_off_at_the_same_token():
    (output,) = scored("dataset.path=test.csv")
    with serve("run") as server:
        chat = server.call(CHAT, {"messages": user("m7")})
        row = server.call("/v1/predict", {"row": {"text": "m7"}})
    assert output["cut_off"] and row["cut_off"]
    assert output["text"] == predicted("out.jsonl") == row["cells"]["note"] == chat["choices"][0]["message"]["content"].strip()
    limit = chat["usage"]["completion_tokens"]
    assert len(NOTE) < limit < 3 * len(NOTE)
    typed = rhea("chat", "run", input="m7\n")
    assert int(re.search(r"cut off after (\d+)", typed.stdout + typed.stderr)[1]) == limit
    assert len(predicted("long.jsonl", "predict.max_new_tokens=1024")) > len(output["text"])


@pytest.mark.parametrize("data", [[], ["dataset.path=test.csv"]])
def test_a_declared_kind_changes_the_score_but_not_the_response(data):
    guessed = scored(*data)
    declared = scored(*data, "dataset.output_kinds=note=label")
    assert read_json("scores/results.json")["primary"] == "accuracy"
    assert "accuracy" not in guessed[0]["scores"]
    assert [output["text"] for output in declared] == [output["text"] for output in guessed]


def test_a_kind_needs_its_column():
    result = rhea("eval", "run", "dataset.cache_folder=cache", "dataset.output_kinds=nope=set", check=False)
    assert result.returncode == 2 and 'no output "nope"' in result.stderr
