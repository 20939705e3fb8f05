"""Files as trackers, spreadsheets and other trainers write them are read, or get advice."""

import pathlib

import numpy as np
import pytest
import tiny_base
from program import rhea
from ticket_runs import COLUMNS, read_json, scored_rows, train, write_tickets
from tiny_base import read_lines, require_error
from tokenizers import Tokenizer


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    tiny_base.make_base("base")


def write(name, *lines):
    pathlib.Path(name).write_text("\n".join([*lines, ""]))
    return name


def rows_read_from(name):
    train("run", "base", name, *COLUMNS, f"validation.path={name}")
    return [example["columns"] for example in read_lines("run/eval/examples.jsonl")]


def test_only_used_columns_need_unique_names():
    assert rows_read_from(write("t.csv", "Sprint,subject,Sprint,body,team", "1,a,2,b,c"))[0]["body"] == "b"
    require_error(train("bad", "base", write("u.csv", "subject,body,team,team", "a,b,c,d"), *COLUMNS, check=False), "two columns")


@pytest.mark.parametrize(("cell", "text"), [('"Fast" it is not',) * 2, ('"open',) * 2, ('"a ""b""\tc"', 'a "b"\tc')])
def test_quotes_in_tsv(cell, text):
    rows = rows_read_from(write("t.tsv", "subject\tbody\tteam", f"a\t{cell}\tx", "b\tplain\ty"))
    assert [row["body"] for row in rows] == [text, "plain"]


def test_east_asian_dates_and_times():
    import openpyxl  # the core tier lacks it

    book = openpyxl.Workbook()
    book.active.append(["subject", "body", "team"])
    book.active.append([45691, 0.5, "x"])
    for cell, built_in in ("A2", 31), ("B2", 32):
        book.active[cell].number_format = "0"
        book.active[cell]._style.numFmtId = built_in
    book.save("t.xlsx")
    assert rows_read_from("t.xlsx") == [{"subject": "2025-02-03", "body": "12:00", "team": "x"}]


@pytest.mark.core
def test_a_folder_is_validated_on_its_own_file():
    pathlib.Path("data").mkdir()
    for name, first in ("train", 0), ("valid", 100), ("test", 200):
        write_tickets(f"data/{name}.csv", range(first, first + 20))
    train("run", "base", "data", *COLUMNS)
    train("run", "base", "data", *COLUMNS, "training.steps=3")
    assert scored_rows("run/eval") == set(range(100, 120))


@pytest.mark.parametrize(("settings", "first"), [([], 1), (["validation.split=test"], 2)])
def test_a_split_column(settings, first):
    rows = [f"{i},b," + [f"t{i % 2},train", "x,dev", "y,Test"][i % 3] for i in range(180)]
    for steps in 2, 3:
        train("run", "base", write("t.csv", "subject,body,team,split", *rows), *COLUMNS, *settings, f"training.steps={steps}")
    assert scored_rows("run/eval") == set(range(first, 180, 3))
    assert read_json("run/table_schema.json")["outputs"][0]["values"] == ["t0", "t1"]


@pytest.mark.core
def test_a_split_column_holds_beside_a_file_without_one():
    rows = [f'{i},"a\nb",' + ["post,train", "x,dev"][i % 2] for i in range(60)]
    paths = write("t.csv", "subject,body,team,split", *rows) + "," + write_tickets("more.csv", range(100, 130))
    for steps in 2, 3:
        train("run", "base", paths, *COLUMNS, f"training.steps={steps}")
    assert read_json("run/table_schema.json")["outputs"][0]["values"] == ["billing", "post", "tech"]
    assert [example["row"] for example in read_lines("run/eval/examples.jsonl")] == list(range(3, 62, 2))
    require_error(train("all", "base", "t.csv", *COLUMNS, "dataset.split=", "validation.split=Dev", check=False), "trained on")


def test_a_sheet_is_a_split():
    import openpyxl  # the core tier lacks it

    book = openpyxl.Workbook(write_only=True)
    for name, numbers in ("train", range(9)), ("test", range(20, 24)):
        sheet = book.create_sheet(name)
        for row in [["subject", "body", "team"], *([number, "b", "x"] for number in numbers)]:
            sheet.append(row)
    book.save("t.xlsx")
    train("run", "base", "t.xlsx", *COLUMNS, "dataset.subset=train", "validation.split=test")
    assert scored_rows("run/eval") == set(range(20, 24))


@pytest.mark.core
def test_nanogpt_tokens():
    ids = Tokenizer.from_file("base/tokenizer.json").encode("first, then the rest. " * 200).ids
    np.array(ids, np.uint16).tofile("train.bin")
    shown = rhea(
        "data", "inspect", "llama3/debugmodel", "dataset.path=train.bin", "tokenizer.path=base", "dataset.cache_folder=cache"
    )
    assert "first, then the rest." in shown.stdout


def test_advice_on_files_of_other_trainers():
    require_error(train("ids", "base", write("i.jsonl", '{"input_ids": [1], "labels": [1]}'), check=False), "token ids")
    chats = write("c.csv", "text", *(f"### Human: {i}### Assistant: Yes" for i in range(20)))
    require_error(train("run", "base", chats, check=False), "a chat written out")
    pointer = ["version https://git-lfs.github.com/spec/v1", "oid sha256:" + "0" * 64, "size 12345"]
    require_error(train("data", "base", write("p.parquet", *pointer), check=False), "git lfs pull")
    write("base/model.safetensors", *pointer)
    require_error(train("model", "base", chats, "dataset.format=text", check=False), "git lfs pull")
