"""Random tables that mix the kinds of columns, repeats, rare labels and dirty cells, scored again from predict's output."""

import collections
import csv
import pathlib
import random
import re
import statistics

import pytest
import tiny_base
from program import repeats, rhea
from ticket_runs import read_json, train
from tiny_base import require_error, warnings_of

KINDS = {"team": "label", "tags": "set", "id": "copy", "sum": "amount", "say": "prose"}
WORDS = ["we", "do", "go", "so", "up", "on", "it", "us", "my"]
LEARN = ["adapter.kind=none", "optimizer.lr=4e-3", "optimizer.beta2=0.95", "training.steps=150"]


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    tiny_base.make_base("base")


def random_rows(draw, numbers):
    rows = []
    for number in numbers:
        row = {"text": f"K{number} {'xz'[number % 2] * 3}", "team": ["bills", "post"][number % 2], "id": f"K{number}"}
        row["tags"] = "; ".join(draw.sample(["p", "q", "r"], draw.choice([1, 2, 2])))
        row["sum"] = f"{draw.choice([2.5, 2.5, draw.uniform(1, 9)]):.{draw.randint(1, 2)}f}"
        row["say"] = " ".join(draw.choices(WORDS, k=4))
        rows += [dict(row) for _ in range(draw.choice([1, 1, 1, 4]))]
    return rows


def write_rows(name, rows):
    with open(name, "w", newline="", encoding="utf-8") as file:
        writer = csv.DictWriter(file, list(rows[0]))
        writer.writeheader()
        writer.writerows(rows)
    return name


def read_rows(name):
    with open(name, newline="", encoding="utf-8-sig") as file:
        return list(csv.DictReader(file))


def value_of(column, cell):
    if column == "tags":
        return set(cell.split("; ")) - {""}
    if column == "sum":
        return float(cell) if re.fullmatch(r"\d{1,15}(\.\d*)?", cell) else 0  # more digits make a code, not an amount
    return cell


def overlap(expected, predicted):
    word = r"(?:[^\W_]|(?<=\d)\.(?=\d))+"  # 2.5 is one
    right, given = (collections.Counter(re.findall(word, text.lower())) for text in (expected, predicted))
    return 2 * (right & given).total() / (right + given).total()


def score(rows, outputs, median, is_declared):
    """Returns the metrics, and whether each row is right."""
    pairs = {name: [(value_of(name, row[name]), value_of(name, row[f"predicted_{name}"])) for row in rows] for name in outputs}
    right = [all(pairs[name][i][0] == pairs[name][i][1] for name in outputs if name != "say") for i in range(len(rows))]
    literal = {name: [row[name] == row[f"predicted_{name}"] for row in rows] for name in outputs}
    if not is_declared:
        right = [all(cells) for cells in zip(*literal.values(), strict=True)]
    scores = {f"{name}.exact_match": statistics.mean(cells) for name, cells in literal.items()}
    scores["json_match"] = statistics.mean(right)
    if "tags" in outputs:
        common = sum(len(expected & given) for expected, given in pairs["tags"])
        scores["tags.precision"] = common / sum(len(given) for _, given in pairs["tags"])
        scores["tags.recall"] = common / sum(len(expected) for expected, _ in pairs["tags"])
    if "sum" in outputs:
        scores["sum.abs_error"] = statistics.mean(abs(expected - given) for expected, given in pairs["sum"])
        scores["sum.constant_error"] = statistics.mean(abs(expected - median) for expected, _ in pairs["sum"])
    if "say" in outputs:
        scores["say.token_f1"] = statistics.mean(overlap(*pair) for pair in pairs["say"])
    return scores, right


@pytest.mark.scalable
@pytest.mark.parametrize("seed", range(repeats(3, 24)))
def test_an_independent_scorer_agrees(seed):
    draw = random.Random(seed)
    outputs = ["team", *draw.sample(list(KINDS)[1:], 2 + seed % 3)]
    rows = random_rows(draw, range(100, 260))
    dirty, *rare = draw.sample(range(len(rows)), 4)
    rows[dirty]["team"] = draw.choice(["bilsl", "Post", "psot"])
    for index in rare:
        rows[index]["team"] = "law"
    test = write_rows("test.csv", random_rows(draw, range(300, 340)))
    columns = ["dataset.inputs=text", f"dataset.outputs={','.join(outputs)}", f"validation.path={test}"]
    is_declared = seed % 2 == 1
    if is_declared:
        columns.append("dataset.output_kinds=" + ",".join(f"{name}={KINDS[name]}" for name in outputs))
    log = train("run", "base", write_rows("t.csv", rows), *columns, *LEARN)
    assert warnings_of(log, f't.csv:{dirty + 2}: the column "team"')
    assert f"{len(rows) - 160} of {len(rows)} rows repeat" in log.stderr
    kinds = {name: rule["kind"] for name, rule in read_json("run/table_schema.json")["kinds"].items()}
    # A row that repeats an earlier one but for its case adds no label. The guess would then forbid its answer, so it is dropped.
    is_respelled_repeat = rows[dirty]["team"] == "Post" and rows[dirty] | {"team": "post"} in rows[:dirty]
    is_dropped = is_respelled_repeat and not is_declared
    assert ('column "team": dropped the guess' in log.stderr) == is_dropped
    assert kinds == {name: KINDS[name] for name in outputs} | ({"team": "exact"} if is_dropped else {})

    rhea("predict", "run", f"dataset.path={test}", "--output", "out.csv")
    expected, right = score(read_rows("out.csv"), outputs, statistics.median(float(row["sum"]) for row in rows), is_declared)
    results = read_json("run/eval/results.json")
    model = results["models"][-1]
    assert {name: model["metrics"][name]["value"] for name in expected} == pytest.approx(expected)
    assert results["distinct_inputs"] == model["confidence"]["calibration_examples"] == 40
    wrong = [number for number, is_right in enumerate(right, 2) if not is_right]
    assert sorted(int(row["row"]) for row in read_rows("run/eval/mistakes.csv")) == wrong


def test_one_key_corrects_a_kind():
    data = [write_rows("t.csv", random_rows(random.Random(0), range(60))), "dataset.inputs=text", "dataset.outputs=team,sum"]
    assert "team (prose); sum (amount)" in train("run", "base", *data, "dataset.output_kinds=team=prose").stderr
    assert read_json("run/eval/results.json")["primary"] == "field_recall"  # the amount is only a guess
    rhea("eval", "run", "dataset.output_kinds=team=prose,sum=amount", "eval.output=declared")
    assert read_json("declared/results.json")["primary"] == "sum.abs_error"
    require_error(train("bad", "base", *data, "dataset.output_kinds=team=amount", check=False), "no numbers")


def test_unlabelled_rows_are_not_trained_as_empty_answers():
    rows = [{"text": f"From A{i} to B{i}", "from": f"A{i}" * (i < 40), "to": f"B{i}" * (i < 30)} for i in range(80)]
    rows[0]["from"] = ""
    data = [write_rows("t.csv", rows), "dataset.inputs=text", "dataset.outputs=from,to"]
    require_error(train("run", "base", *data, check=False), "t.csv:42: 40 of 80 rows have no output")
    assert warnings_of(train("run", "base", *data, "dataset.empty_rows=skip"), "the row has no output")


def test_a_stray_cell_and_an_unfinished_column_are_named():
    rows = [{"text": f"m{i}", "team": "xz"[i % 2], "late": "yn"[i % 2] * (i < 40), "code": 4000 + i % 25} for i in range(99)]
    rows[5]["team"] = "ask again"
    table = [write_rows("t.csv", rows), "dataset.inputs=text", "dataset.outputs=*"]
    assert '"late" is empty in its last 59 rows' in train("stopped", "base", *table, check=False).stderr
    log = train("run", "base", *table, "dataset.empty_rows=answer")
    assert warnings_of(log, 't.csv:7: the column "team"')
    assert "(amount" not in log.stderr
    assert "team (one of ask again | x | z" in train("next", "run", "t.csv", "dataset.output_kinds=team=label").stderr


def test_runs_with_other_declarations_are_scored_alike_or_not_compared():
    table = write_rows("t.csv", random_rows(random.Random(0), range(80)))
    data = [table, "dataset.inputs=text", "dataset.outputs=team,sum", "validation.share=0.5", "eval.max_new_tokens=2"]
    train("guessed", "base", *data)
    train("declared", "base", *data, "dataset.output_kinds=sum=amount")
    rhea("eval", "guessed", "declared", "eval.max_new_tokens=2", "eval.output=both")
    results = read_json("both/results.json")
    assert results["declared_kinds"] == "sum=amount"
    assert [model["confidence"]["calibration_examples"] > 0 for model in results["models"]] == [False, True]
    rhea("report", "guessed", "declared")
    assert "has the best" not in pathlib.Path("report.html").read_text()
