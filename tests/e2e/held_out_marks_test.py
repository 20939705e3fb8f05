"""What is marked as test data is not trained on, by any recipe and however the data is named."""

import contextlib
import csv
import gzip
import re
from pathlib import Path

import openpyxl
import pytest
from grpo_setup import write_records
from program import rhea
from tiny_base import make_base, read_lines, require_error

COLUMNS = ["dataset.inputs=text", "dataset.outputs=label"]


@pytest.fixture(autouse=True)
def workspace(tmp_path):
    with contextlib.chdir(tmp_path):
        make_base("base", context=4096)
        yield


def rows(word, count, *more, labels=("billing", "repair")):
    return [[f"{word} {i}", labels[i % len(labels)], *more] for i in range(count)]


def write(path, table, *more):
    Path(path).parent.mkdir(exist_ok=True)
    with open(path, "w", newline="") as file:
        csv.writer(file).writerows([["text", "label", *more], *table])
    return path


def inspect(*arguments, check=True):
    return rhea("data", "inspect", "finetune", "base", *arguments, "--rows", 300, "--tokens", 10**4, check=check)


def trained_words(*arguments):
    return set(re.findall(r"[A-Z]+ROW", inspect(*arguments).stdout))


MARKED = rows("TRAINROW", 40, "train") + rows("TESTROW", 10, "Test")


@pytest.mark.parametrize("path", ["d", "d/*.csv", "d/all.csv"])
def test_the_column_holds_for_any_path(path):
    write("d/all.csv", MARKED, "split")
    assert trained_words(path, *COLUMNS) == {"TRAINROW"}


@pytest.mark.parametrize(
    ("mark", "arguments"), [("Test", ["d/all.csv"]), ("test", ["d"]), ("testing", ["d/all.csv", "dataset.split=test"])]
)
def test_eval_scores_the_test_rows(mark, arguments):
    write("d/all.csv", rows("TRAINROW", 6, "train") + rows("DEVROW", 2, "validation") + rows("TESTROW", 4, mark), "split")
    write("d/more.csv", rows("TRAINROW", 2, "train"), "split")
    rhea("eval", "base", *arguments, *COLUMNS, "eval.output=scores", "eval.max_new_tokens=4")
    assert [example["prompt"] for example in read_lines("scores/examples.jsonl")] == [f"TESTROW {i}" for i in range(4)]


def test_eval_drops_no_named_file():
    write("all.csv", rows("TRAINROW", 6, "train") + rows("TESTROW", 4, "test"), "split")
    write("more.csv", rows("EXTRAROW", 2))
    refusal = rhea("eval", "base", "all.csv,more.csv", *COLUMNS, check=False)
    require_error(refusal, "but more.csv has no such rows. Evaluate the files separately")
    write("more.csv", rows("EXTRAROW", 2, "test"), "split")
    rhea("eval", "base", "all.csv,more.csv", *COLUMNS, "eval.output=scores", "eval.max_new_tokens=4")
    assert len(read_lines("scores/examples.jsonl")) == 6


def test_eval_keeps_to_the_test_file_of_a_folder_beside_a_file():
    write("d/train.csv", rows("TRAINROW", 6))
    write("d/test.csv", rows("TESTROW", 2))
    for more in write("plain.csv", rows("MOREROW", 2)), write("marked.csv", rows("MOREROW", 2, "holdout"), "split"):
        require_error(rhea("eval", "base", f"{more},d", *COLUMNS, check=False), f"but {more} has no such split")
    write("more.csv", rows("TRAINROW", 2, "train") + rows("MOREROW", 2, "test"), "split")
    require_error(rhea("eval", "base", "more.csv,marked.csv", *COLUMNS, check=False), "but more.csv has no such rows")
    rhea("eval", "base", "d,more.csv", *COLUMNS, "eval.output=scores", "eval.max_new_tokens=4")
    assert set(re.findall(r"[A-Z]+ROW", Path("scores/examples.jsonl").read_text())) == {"TESTROW", "MOREROW"}


def test_eval_takes_a_folder_of_subfolders_as_data():
    for split in "train", "test":
        Path("d", split).mkdir(parents=True)
    write("d/train/part.csv", rows("TRAINROW", 6))
    write("d/test/part.csv", rows("TESTROW", 4))
    rhea("eval", "base", "d", *COLUMNS, "eval.output=scores", "eval.max_new_tokens=4")
    assert [example["prompt"] for example in read_lines("scores/examples.jsonl")] == [f"TESTROW {i}" for i in range(4)]


def test_the_column_holds_in_a_named_sheet():
    book = openpyxl.Workbook()
    for sheet, table in (book.active, rows("OTHERROW", 40, "train")), (book.create_sheet("Data"), MARKED):
        for row in ["text", "label", "split"], *table:
            sheet.append(row)
    book.save("a.xlsx")
    assert trained_words("a.xlsx", *COLUMNS, "dataset.subset=Data") == {"TRAINROW"}


def test_only_later_records_have_the_mark():
    records = [{"prompt": f"TRAINROW {i}", "response": "a"} | ({"split": None} if i % 2 else {}) for i in range(40)]
    write_records("a.jsonl", [*records, {"prompt": "TESTROW", "response": "a", "split": "holdout"}])
    assert trained_words("a.jsonl") == {"TRAINROW"}
    Path("a.jsonl.gz").write_bytes(gzip.compress(Path("a.jsonl").read_bytes()))
    assert trained_words("a.jsonl.gz") == {"TRAINROW"}


def test_only_later_records_have_another_mark():
    records = [{"prompt": f"row {i}", "response": "a"} for i in range(1100)]
    write_records("a.jsonl", [*records, {"prompt": "row", "response": "a", "is_test": True}])
    require_error(inspect("a.jsonl", check=False), "marks rows as test data")
    paths = write("a.csv", rows("row", 4)) + "," + write("b.csv", rows("other", 4, "test"), "set")
    require_error(inspect(f"dataset.path={paths}", *COLUMNS, check=False), "marks rows as test data")


def test_the_mark_may_be_in_the_metadata():
    splits = ["train"] * 20 + ["test"]
    write_records(
        "a.jsonl", [{"prompt": f"{s.upper()}ROW {i}", "response": "a", "metadata": {"split": s}} for i, s in enumerate(splits)]
    )
    assert trained_words("a.jsonl") == {"TRAINROW"}


def test_marks_without_training_rows_stop():
    data = write("a.csv", rows("DEVROW", 30, "dev") + rows("TESTROW", 10, "test"), "split")
    require_error(inspect(data, *COLUMNS, check=False), "would be trained on")
    assert trained_words(data, *COLUMNS, "dataset.split=dev") == {"DEVROW"}
    assert trained_words(data, *COLUMNS, "dataset.split=") == {"DEVROW", "TESTROW"}


def test_the_names_of_test_files():
    pairs = [
        "data:test_data",
        "TrainData:TestData",
        "trainset:testset",
        "tickets:tickets (test)",
        "march:held-out",
        "v1.2:v1.2_test",
        "a:Test set/b",
    ]
    for folder, pair in enumerate([*pairs, "testimonials:dev_blog"]):
        for name, word in zip(pair.split(":"), ("TRAINROW", "TESTROW"), strict=True):
            write(f"d{folder}/{name}.csv", rows(word, 20))
        if pair in pairs:
            require_error(inspect(f"d{folder}", *COLUMNS, check=False), "whose name says")
    assert trained_words(f"d{len(pairs)}", *COLUMNS) == trained_words("d0", *COLUMNS, "dataset.split=") == {"TRAINROW", "TESTROW"}
    require_error(inspect("d0/*.csv", *COLUMNS, "dataset.split=train", check=False), "whose name says")
    require_error(rhea("classifier", "base", "d0", "job.dump_folder=run", check=False), "whose name says")


def test_a_folder_is_scored_on_its_test_file_and_kept_for_a_second_round():
    write("d/train.csv", rows("TRAINROW", 40))
    write("d/test.csv", rows("TESTROW", 6))
    rhea("finetune", "base", "d", *COLUMNS, "training.steps=2", "job.dump_folder=run")
    rhea("eval", "run", "d", "eval.output=scores", "eval.with_base=false")
    assert set(re.findall(r"[A-Z]+ROW", Path("scores/examples.jsonl").read_text())) == {"TESTROW"}
    new = write("new.csv", rows("NEWROW", 30, labels=["legal"]))
    shown = rhea("data", "inspect", "finetune", "run", new, "--rows", 300, "--tokens", 10**4).stdout
    assert set(re.findall(r"[A-Z]+ROW", shown)) == {"TRAINROW", "NEWROW"}


@pytest.mark.parametrize("labels", [("Where is my order?", "Refund", "Repair"), ("18-24", "25-34", "35-44")])
def test_recurring_values_are_labels(labels):
    assert "label (one of" in inspect(write("a.csv", rows("row", 90, labels=labels)), *COLUMNS).stderr


def test_the_labels_of_a_set_have_one_spelling():
    labels = ["late fee, repair", "late\u00a0fee, repair", "repair", "late fee"]
    assert "\u00a0" not in inspect(write("a.csv", rows("row", 60, labels=labels)), *COLUMNS).stdout


def test_a_column_map_asks_what_a_status_means():
    data = write("a.csv", rows("KEPTROW", 9, "shipped", "saw") + rows("MARKEDROW", 9, "cancelled", "saw"), "status", "tools")
    refusal = inspect(data, "dataset.column_map=prompt=text,response=label", check=False)
    skipping, keeping = re.findall(r"dataset.column_map=[\w=,]+", refusal.stderr)
    assert trained_words(data, skipping) == {"KEPTROW"}
    assert trained_words(data, keeping) == {"KEPTROW", "MARKEDROW"}


def test_a_short_first_row_is_not_lost():
    Path("new.csv").write_text("refund please\nmy parcel is late\n")
    require_error(rhea("predict", "base", "new.csv", "--output", "out.csv", check=False), "may be a prompt")


def test_test_rows_among_unmarked_ones_stop():
    Path("a.csv").write_text("text,label,set\n" + "".join(f"row {i},a,{'test' * (i % 3 == 1)}\n" for i in range(12)))
    require_error(inspect("a.csv", *COLUMNS, check=False), "marks rows as test data")


@pytest.mark.parametrize(
    ("column", "cells", "stops"),
    [
        ("Set", ["Training set", "Test set"], True),
        ("Set", ["exclude", "Train", "Test"], True),
        ("is_test", [False, True], True),
        ("passed_test", [False, True], False),
        ("topic", ["train", "test", "bus", "car", "blood test"], False),
    ],
)
def test_other_marks_of_test_rows_stop(column, cells, stops):
    result = inspect(write("a.csv", [row for cell in cells for row in rows("row", 4, cell)], column), *COLUMNS, check=False)
    assert (result.returncode, "marks rows as test data" in result.stderr) == (2 * stops, stops), result.stderr


def test_splits_under_another_name_stop():
    chosen = [write("a.csv", MARKED, "Set"), *COLUMNS, "dataset.split=train"]
    require_error(inspect(*chosen, check=False), "marks rows as test data")
    assert trained_words(*chosen, "dataset.split=") == {"TRAINROW", "TESTROW"}
    resplit = write("b.csv", [[*row, "train"] for row in MARKED], "earlier", "split")
    assert trained_words(resplit, *COLUMNS, "dataset.split=train") == {"TRAINROW", "TESTROW"}
    for name in "train", "test", "more":
        write(f"d/{name}.csv", rows(f"{name.upper()}ROW", 20))
    require_error(inspect("d", *COLUMNS, check=False), "more.csv belongs to no split")
    assert trained_words("d", *COLUMNS, "dataset.split=train") == {"TRAINROW"}
    Path("d/more.csv").write_text("id,prediction\n1,0\n")
    assert trained_words("d", *COLUMNS) == {"TRAINROW"}


def test_a_run_is_known_by_its_rows_and_not_by_its_folder():
    write("d/tickets.csv", rows("TRAINROW", 40))
    rhea("finetune", "base", "d", *COLUMNS, "training.steps=2", "job.dump_folder=run")

    def second_round(table):
        return rhea("data", "inspect", "finetune", "run", write("new.csv", table), check=False)

    require_error(second_round(rows("TRAINROW", 30, labels=["repair"])), "corrects one of its earlier rows")
    assert second_round(rows("NEWROW", 30, labels=["repair"])).returncode == 0
    scored = rhea("eval", "run", write("d/gold.csv", rows("GOLDROW", 6)), "eval.with_base=false")
    assert "was trained on" not in scored.stdout + scored.stderr
    require_error(second_round(rows("NEWROW", 30, labels=["repair"])), "gold.csv is newer than the model")
    two = "dataset.path=new.csv," + write("more.csv", rows("MOREROW", 9, labels=["repair"]))
    require_error(rhea("data", "inspect", "finetune", "run", two, check=False), "gold.csv is newer than the model")


def test_a_second_round_keeps_the_labels_of_an_open_column():
    first = write("first.csv", rows("TRAINROW", 40) + rows("RAREROW", 2, labels=["roofing", "glazing"]))
    rhea("finetune", "base", first, *COLUMNS, "training.steps=2", "job.dump_folder=run")
    Path(first).touch()
    new = write("new.csv", rows("NEWROW", 30, labels=["repair"]))
    assert "TRAINROW" in rhea("data", "inspect", "finetune", "run", new, "--rows", 300, "--tokens", 10**4).stdout
