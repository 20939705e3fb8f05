"""What a run chooses by default: its best weights, and the resolution of its pictures."""

import contextlib
import tomllib
from pathlib import Path

import pytest
from grpo_setup import write_records
from PIL import Image
from program import rhea, tensors
from ticket_runs import QUIET, read_json
from tiny_base import make_base, read_lines
from tiny_vision import COLUMNS, make_vision_base, train, write_rows


@pytest.fixture(autouse=True)
def workspace(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    with contextlib.chdir(tmp_path):
        yield


def overfit(run, *settings):
    """The held-out answers have the form of the trained ones, but other letters, so their loss falls and then rises."""
    data = ["dataset.path=train.jsonl", "validation.path=test.jsonl", "eval.kind=generation", "eval.max_new_tokens=2"]
    schedule = ["adapter.kind=none", "optimizer.lr=5e-3", "dataset.epochs=40", "training.seq_len=256", "checkpoint.interval=50"]
    rhea("finetune", "base", *data, *schedule, *QUIET, f"job.dump_folder={run}", *settings)
    results = read_json(f"{run}/eval/results.json")
    return results["step"], results["models"][-1]["metrics"]["loss"]["value"]


def test_a_run_of_several_epochs_keeps_its_best_weights():
    make_base("base")
    write_records("train.jsonl", [{"prompt": f"{i}?", "response": "It is aaaa bbbb."} for i in range(16)])
    write_records("test.jsonl", [{"prompt": f"{i}!", "response": f"It is {i}xyz {i}uvw."} for i in range(100, 200)])
    best_step, best_loss = overfit("best")
    last_step, last_loss = overfit("last", "eval.keep_best=false")
    assert best_step < last_step and best_loss < last_loss
    history = [entry for entry in read_lines("best/eval/history.jsonl") if entry["step"] > 0]
    assert 4 <= len(history) <= 8
    weights = tensors("best/model")
    assert overfit("best") == (best_step, best_loss) and tensors("best/model") == weights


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
