"""CSV and TSV files against Python's csv: random tables in every way of writing them, read row by row."""
import csv
import json
import pathlib
import random
import subprocess
import tempfile

from program import BIN, require

PIECES = ["a", "bc", " ", ",", ";", "\t", "\n", "\r\n", '"', '""', "\\", "é", "你好", "👋🏽", "\x01", "'", "0.5", "x" * 300, ""]


def tables(count):
    random.seed(7)
    for number in range(count):
        columns, rows = random.randint(1, 6), random.randint(0, 40)
        field = lambda: "".join(random.choices(PIECES, k=random.randint(0, 6)))
        header = [f"c{field()}{i}" if columns > 1 else "text" for i in range(columns)]
        # Of one column an empty field is an empty line, which is no row.
        yield header, [[field() + ("." if columns == 1 else "") for _ in range(columns)] for _ in range(rows)]


def read(runner, path):
    result = subprocess.run([runner, path], capture_output=True, text=True, encoding="utf-8")
    require(result.returncode == 0, f"{path}: {result.stderr}\n{path.read_bytes()!r}")
    return [json.loads(line) for line in result.stdout.split("\n")[:-1]]


def test_rows_equal_those_of_python():
    count = 0
    with tempfile.TemporaryDirectory() as name:
        for number, (header, rows) in enumerate(tables(150)):
            for suffix, separator in (("csv", ","), ("tsv", "\t")):
                path = pathlib.Path(name) / f"{number}.{suffix}"
                options = dict(delimiter=separator, lineterminator=random.choice(["\n", "\r\n"]), quoting=random.choice([csv.QUOTE_MINIMAL, csv.QUOTE_ALL]))
                with open(path, "w", encoding=random.choice(["utf-8", "utf-8-sig"]), newline="") as file:
                    csv.writer(file, **options).writerows([header, *rows])
                with open(path, encoding="utf-8-sig", newline="") as file:
                    expected = [dict(row) for row in csv.DictReader(file, delimiter=separator) if any(row.values())]  # blank rows are skipped
                if suffix == "tsv" and "look like separate rows" in subprocess.run([BIN / "record_runner", path], capture_output=True, text=True).stderr:
                    require(any("\t" in cell and "\n" in cell for row in rows for cell in row), f"{path.read_bytes()!r} is not ambiguous")
                    continue
                found = read(BIN / "record_runner", path)
                require(found == expected, f"{path.read_bytes()!r}:\n{found}\nexpected\n{expected}")
                count += len(found)
    print(f"{count} rows of 300 tables are Python's")
