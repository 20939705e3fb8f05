"""A workbook's structure and a folder's files say what is data."""

import contextlib
import re
from pathlib import Path

import openpyxl
import pytest
from grpo_setup import write_records
from openpyxl.worksheet.table import Table
from program import rhea
from tiny_base import make_base, require_error

FAQ = [["prompt", "response", "cost"], ["Tea?", "word_tea", 1], ["Total", "word_total", 2]]


@pytest.fixture(autouse=True)
def workspace(tmp_path):
    with contextlib.chdir(tmp_path):
        make_base("base", context=4096)
        yield


def inspect(*arguments, check=True):
    return rhea("data", "inspect", "finetune", "base", *arguments, "validation.share=0", "--tokens", 10**4, check=check)


def words(result):
    return set(re.findall(r"word_([a-z]+)", result.stdout))


def write_sheet(rows, table=None):
    book = openpyxl.Workbook()
    for row in rows:
        book.active.append(row)
    if table:
        book.active.add_table(table)
    book.save("a.xlsx")
    return "a.xlsx"


@pytest.mark.parametrize("total", ["=SUM(C2:C3)", "=SUBTOTAL(9,$C$2:$C$3)", 3])
def test_a_row_of_totals_is_skipped_and_counted(total):
    table = Table(displayName="Faq", ref="A1:C4", totalsRowCount=1) if total == 3 else None
    result = inspect(write_sheet([*FAQ, ["All", "word_all", total]], table))
    assert words(result) == {"tea", "total"}
    assert "row 4: rows of totals are skipped (1)" in result.stderr


@pytest.mark.parametrize("formula", ["=SUM(D2:D3)", "=SUM(C2:D3)", "=SUM(Other!C2:C3)", "=SUM(C5:C9)"])
def test_other_sums_in_an_unused_column_change_nothing(formula):
    result = inspect(write_sheet([*FAQ, ["Rum?", "word_rum", formula]]))
    assert words(result) == {"tea", "total", "rum"}
    assert "stored result" not in result.stderr


@pytest.mark.parametrize("columns", [[], ["dataset.inputs=prompt", "dataset.outputs=response"]])
def test_a_formula_without_a_result_stops_where_it_is_used(columns):
    result = inspect(write_sheet([*FAQ, ["Rum?", "=B2", 3]]), *columns, check=False)
    require_error(result, 'the column "response" has a formula without a stored result')


def test_text_beside_records_is_read_only_when_it_is_named():
    Path("set").mkdir()
    write_records("set/corpus.jsonl", [{"text": "word_corpus"}])
    Path("set/notes.txt").write_text("word_notes")
    require_error(inspect("set", check=False), "only notes: notes.txt. To read the records alone, name 'set/*.jsonl'")
    assert words(inspect("set/*.jsonl")) == {"corpus"}
    assert words(inspect("dataset.path=set/*.jsonl,set/notes.txt")) == {"corpus", "notes"}


def test_documents_and_archives_beside_records_are_skipped():
    Path("set").mkdir()
    write_records("set/faq.jsonl", [{"prompt": "Tea?", "response": "word_tea"}])
    for name in "paper.pdf", "raw.zip":
        Path("set", name).write_text("x")
    result = inspect("set")
    assert words(result) == {"tea"}
    assert "not supported: paper.pdf, raw.zip" in result.stderr
    Path("set/more.xls").write_text("x")
    require_error(inspect("set", check=False), "this folder has .xls files")
