"""Validation leaves out the texts that training has too, and a table's cell is trained on as it stands."""

import contextlib
import random

import pytest
from grpo_setup import write_records
from program import rhea
from tiny_base import make_base, require_error, warnings_of


@pytest.fixture(autouse=True)
def workspace(tmp_path):
    with contextlib.chdir(tmp_path):
        make_base("base", context=4096)
        yield


def text(seed):
    letters = random.Random(seed)
    sentences = (" ".join("".join(letters.choices("abcdefgh", k=5)) for _ in range(10)) for _ in range(8))
    return ". ".join(sentences) + "."


def write_texts(path, texts):
    write_records(path, [{"text": each} for each in texts])
    return path


def train(*settings, run="run", check=True):
    brief = ["training.steps=1", "training.seq_len=512", "result.answers=0", "dataset.cache_folder=cache"]
    return rhea("finetune", "model.path=base", *brief, f"job.dump_folder={run}", *settings, check=check)


def validate_on(texts):
    data = write_texts("train.jsonl", map(text, range(10)))
    return train(f"dataset.path={data}", f"validation.path={write_texts('other.jsonl', texts)}")


def test_copies_of_training_text_are_not_scored():
    counted = "2 of 4 validation examples are near or exact duplicates of training examples, so they are not scored"
    result = validate_on([text(0), text(1) + " Sent from my phone.", text(20), text(21)])
    assert warnings_of(result, counted) and not warnings_of(result, "too optimistic")
    assert warnings_of(rhea("resume", "run", "training.steps=2"), counted)
    rhea("eval", "run", "eval.output=again")


def test_copies_leave_a_set_that_is_checked_in_parts():
    other = write_texts("other.jsonl", [text(0), text(1), *map(str, range(50_000))])
    data = write_texts("train.jsonl", map(text, range(10)))
    result = train(f"dataset.path={data}", f"validation.path={other}", "validation.steps=1", "eval.enable=false")
    assert warnings_of(result, "2 of 50,002 validation examples are near or exact duplicates of training examples, so they are")


def test_a_set_of_only_copies_is_scored_with_a_warning():
    result = validate_on([text(0), text(1)])
    assert warnings_of(result, "2 of 2 validation examples are near or exact duplicates of training examples, so the validation")


def train_on_table(rows, outputs, **options):
    write_records("table.jsonl", rows)
    return train("dataset.path=table.jsonl", "dataset.inputs=q", f"dataset.outputs={outputs}", "validation.share=0", **options)


def test_a_cell_that_only_ends_reasoning_stops():
    rows = [{"q": "Which tag?", "a": "Hm.\n</think>\nThere."}, {"q": "Why?", "a": "To end it."}]
    require_error(train_on_table(rows, "a", check=False), "but none that begins it")


def test_a_corrected_prediction_is_no_warning():
    predicted = {"predicted_a": "z", "predicted_b": "y", "prediction_note": ""}
    rows = [{"q": f"Is {i}?", "a": "x", "b": "y", **predicted} for i in range(4)]
    assert not warnings_of(train_on_table(rows, "a,b"), "predicted_NAME")
