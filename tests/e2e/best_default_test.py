"""What a run chooses by default: its best weights, and the resolution of its pictures."""

import contextlib
import tomllib
from pathlib import Path

import pytest
from grpo_setup import write_records
from PIL import Image
from program import rhea, tensors
from server import serve
from ticket_runs import QUIET, read_json
from tiny_base import make_base, read_lines, require_error
from tiny_vision import COLUMNS, color_rows, make_vision_base, train, write_rows


@pytest.fixture(autouse=True)
def workspace(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    with contextlib.chdir(tmp_path):
        yield


def overfit(run, *settings):
    """The held-out answers have the form of the trained ones, but other letters, so their loss falls and then rises."""
    data = ["dataset.path=train.jsonl", "validation.path=test.jsonl", "eval.kind=generation", "eval.max_new_tokens=2"]
    schedule = ["adapter.kind=none", "optimizer.lr=5e-3", "training.seq_len=256", "checkpoint.interval=50"]
    rhea("finetune", "base", *data, *schedule, *QUIET, f"job.dump_folder={run}", *settings)
    results = read_json(f"{run}/eval/results.json")
    return results["step"], results["models"][-1]["metrics"]["loss"]["value"]


@pytest.mark.parametrize("length", [["dataset.epochs=40"], ["training.steps=160"], ["training.steps=160", "eval.freq=20"]])
def test_a_run_of_several_epochs_keeps_its_best_weights(length):
    make_base("base")
    write_records("train.jsonl", [{"prompt": f"{i}?", "response": "It is aaaa bbbb."} for i in range(16)])
    write_records("test.jsonl", [{"prompt": f"{i}!", "response": f"It is {i}xyz {i}uvw."} for i in range(100, 200)])
    best_step, best_loss = overfit("best", *length)
    last_step, last_loss = overfit("last", *length, "eval.keep_best=false")
    assert best_step < last_step and best_loss < last_loss
    history = [entry for entry in read_lines("best/eval/history.jsonl") if entry["step"] > 0]
    assert 4 <= len(history) <= 8
    weights = tensors("best/model")
    assert overfit("best", *length) == (best_step, best_loss) and tensors("best/model") == weights


@pytest.mark.parametrize(("side", "tiles_per_edge"), [(96, 1), (97, 2), (1000, 3)])
def test_the_pictures_decide_their_resolution(side, tiles_per_edge):
    make_vision_base("base")  # whose tiles have 32 pixels, and whose published resolution has three of them per edge
    for i, width in enumerate([10, side, side, 2000]):
        Image.new("RGB", (width, 8), (60 * i, 0, 0)).save(f"{i}.png")
    data = write_rows("t.csv", [{"image": f"{i}.png", "color": "red"} for i in (0, 0, 1, 2, 3)])
    for steps in 1, 2:
        train("base", data, "run", *COLUMNS, f"training.steps={steps}")
    assert read_json("run/adapter/preprocessor_config.json")["size"] == {"longest_edge": 32 * tiles_per_edge}
    assert (tomllib.loads(Path("run/config.toml").read_text())["model"]["image_tokens"] > 0) == (tiles_per_edge > 1)


def test_a_run_from_a_checkpoint_keeps_its_resolution():
    make_vision_base("base")
    train("base", write_rows("t.csv", color_rows(range(3))), "first", *COLUMNS, "model.image_tokens=40")
    train("base", write_rows("u.csv", color_rows(range(3, 6))), "next", *COLUMNS, "checkpoint.initial_load_path=first")
    assert read_json("next/adapter/preprocessor_config.json") == read_json("first/adapter/preprocessor_config.json")


def test_no_row_is_answered_without_its_picture_by_accident():
    make_vision_base("base")
    rows = [row | {"image": Path(row["image"]).name, "hint": "warm"} for row in color_rows(range(3))]
    train("base", write_rows("t.csv", rows), "run", "dataset.inputs=image,hint", COLUMNS[1], "dataset.picture_folder=pictures")
    other = f"dataset.path={write_rows('u.csv', rows)}"  # equal names need not be the same pictures
    for command in (["eval", "run", other], ["predict", "run", other, "--output", "out.csv"]):
        require_error(rhea(*command, check=False), "add dataset.picture_folder=pictures")
    with serve("run") as server:
        assert "picture is missing" in server.error(400, "/v1/predict", {"row": {"image": None, "hint": "warm"}})
        assert "color" in server.call("/v1/predict", {"row": {"image": [], "hint": "warm"}})["cells"]
    write_records("chats.jsonl", [{"prompt": "What is in pictures/0.png then?", "response": "red"}])
    require_error(rhea("eval", "./base", "dataset.path=chats.jsonl", check=False), "which the model does not see")
    rhea("eval", "./base", "dataset.path=chats.jsonl", "dataset.read_pictures=false")
    gaps = write_rows("gaps.csv", [{"image": cell, "hint": "warm"} for cell in ("", "[]")])
    assert rhea("predict", "run", gaps, "--output", "gaps.jsonl", check=False).returncode == 1
    assert ["is missing" in (row["prediction_note"] or "") for row in read_lines("gaps.jsonl")] == [True, False]
