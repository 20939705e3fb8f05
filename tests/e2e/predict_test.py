"""`rhea predict` writes the same rows with the server's responses, in flat memory, and resumes after a kill."""

import csv
import json
import subprocess

import pytest
import tiny_base
from processes import peak_kib
from program import BIN, require, rhea
from server import CHAT, serve, user, wait_for
from tiny_base import read_lines, require_error

SHORT = "predict.max_new_tokens=6"


def write_rows(path, rows):
    with open(path, "w") as file:  # row by row: a child's peak memory starts at its parent's
        file.writelines(json.dumps(row) + "\n" for row in rows)


def predict(root, source, output, *settings, model="base", **options):
    return rhea("predict", model, f"dataset.path={source}", "--output", output, *settings, cwd=root, **options)


def read_csv(path):
    with open(path, newline="", encoding="utf-8") as file:
        return list(csv.DictReader(file))


@pytest.mark.core
def rows_keep_their_columns_and_get_the_servers_response(folder):
    root = tiny_base.prepare(folder)
    prompts = ["Is it fine?", 'A "b", c', "größe"]
    with serve("base", cwd=root) as server:
        replies = [server.call(CHAT, {"messages": user(prompt), "temperature": 0, "max_tokens": 6}) for prompt in prompts]
    expected = [reply["choices"][0]["message"]["content"].strip(" \t\r\n") for reply in replies]
    rows = [{"id": i, "Question": prompt, "answer": "No", "meta": {"a": [1.5, None]}} for i, prompt in enumerate(prompts)]
    write_rows(root / "rows.jsonl", rows)
    write_rows(
        root / "chats.jsonl", [{"messages": [*user(prompt), {"role": "assistant", "content": "No"}]} for prompt in prompts]
    )
    turns = [{"role": role, "content": "No"} for role in ("assistant", "user", "assistant")]
    write_rows(root / "turns.jsonl", [{"prompt": user(prompt), "completion": turns} for prompt in prompts])
    (root / "rows.json").write_text(json.dumps(rows, indent=2))
    (root / "lines.txt").write_text("\ufeff" + "\r\n\r\n".join(prompts))
    (root / "one.csv").write_text('sentence\nIs it fine?\n"A ""b"", c"\ngröße\n')
    for source in ("rows.jsonl", "chats.jsonl", "turns.jsonl", "rows.json", "lines.txt", "one.csv"):
        predict(root, source, f"out/{source}.jsonl", SHORT)
        found = read_lines(root / f"out/{source}.jsonl")
        require([row.pop("response") for row in found] == expected, f"{source} has other responses than the server")
        notes = ["cut off" if reply["choices"][0]["finish_reason"] == "length" else None for reply in replies]
        require([row.pop("prediction_note") for row in found] == notes, f"{source} does not mark what was cut off")
        require(not source.startswith("rows") or found == rows, f"{source} has lost columns: {found}")
    predict(root, "rows.jsonl", "out.csv", SHORT)
    first = read_csv(root / "out.csv")[1]
    require((first["id"], first["Question"], json.loads(first["meta"])) == ("1", prompts[1], rows[1]["meta"]), f"{first}")


@pytest.mark.core
def a_fine_tune_reads_its_columns_and_its_output_trains(folder):
    root = tiny_base.prepare(folder)
    write_rows(root / "chats.jsonl", [{"text": f"Is {i} fine?", "label": "Yes."} for i in range(24)])
    tiny_base.finetune(
        root, "dataset.column_map=prompt=text,response=label", "training.steps=60", "optimizer.lr=0.02", "checkpoint.interval=60"
    )
    write_rows(root / "new.jsonl", [{"id": i, "text": f"Is {i} fine?"} for i in range(30, 50)])
    predict(root, "new.jsonl", "labelled.jsonl", model="run")
    require({row["response"] for row in read_lines(root / "labelled.jsonl")} == {"Yes."}, (root / "labelled.jsonl").read_text())
    tiny_base.finetune(
        root, f"dataset.path={root}/labelled.jsonl", "dataset.column_map=prompt=text", f"job.dump_folder={root}/student"
    )


def a_response_is_never_a_formula(folder):
    root = tiny_base.prepare(folder)
    tiny_base.write_chats(root / "chats.jsonl", answer="=1+1")
    tiny_base.finetune(root, "training.steps=60", "optimizer.lr=0.02", "checkpoint.interval=60")
    for model, settings, cell in (("run", [], "'=1+1"), ("base", ['predict.schema={"const": -1.5}'], "-1.5")):
        predict(root, "chats.jsonl", f"{model}.csv", *settings, model=model)
        require({row["response"] for row in read_csv(root / f"{model}.csv")} == {cell}, (root / f"{model}.csv").read_text())


def test_a_response_keeps_the_indent_of_its_first_line(tmp_path):
    root = tiny_base.prepare(tmp_path)
    tiny_base.write_chats(root / "chats.jsonl", answer=" X\nY")
    tiny_base.finetune(root, "training.steps=100", "optimizer.lr=0.02", "checkpoint.interval=100")
    predict(root, "chats.jsonl", "out.jsonl", model="run")
    assert {row["response"] for row in read_lines(root / "out.jsonl")} == {" X\nY"}


def test_copied_text_is_never_a_formula(tmp_path):
    root = tiny_base.prepare(tmp_path)
    write_rows(root / "rows.jsonl", [{"prompt": "=1+1", "@id": -2e-9}])
    for output, delimiter in (("out.csv", ","), ("out.tsv", "\t")):
        predict(root, "rows.jsonl", output, SHORT)
        with open(root / output, newline="") as file:
            row = next(csv.DictReader(file, delimiter=delimiter))
        require((row["prompt"], float(row["'@id"])) == ("'=1+1", -2e-9), f"{row}")


@pytest.mark.core
def bad_rows_are_reported_and_nothing_is_overwritten(folder):
    root = tiny_base.prepare(folder)
    write_rows(root / "rows.jsonl", [{"prompt": "Hi"}, {"id": 2}, {"prompt": "x" * 400}])
    result = predict(root, "rows.jsonl", "out.jsonl", SHORT, check=False)
    log = result.stderr
    require(result.returncode == 1, log)
    require([row["response"] is None for row in read_lines(root / "out.jsonl")] == [False, True, True], log)
    for words in (
        "rows.jsonl:2: no response",
        "rows.jsonl:3: no response",
        "2 of 3 rows have no response",
        "1 of 3 responses are cut",
    ):
        require(words in log, f"{words!r} is missing:\n{log}")
    write_rows(root / "odd.jsonl", [{"a": "x", "b": "y"}])
    write_rows(root / "empty.jsonl", [{"prompt": ""}])
    for source, output, words in [
        ("rows.jsonl", "rows.jsonl", "exists already"),
        ("out.jsonl", "new.jsonl", "predict.column"),
        ("odd.jsonl", "new.jsonl", "dataset.column_map"),
        ("empty.jsonl", "new.jsonl", "none of the 1 rows"),
        ("rows.jsonl", "new.parquet", ".jsonl or .csv"),
    ]:
        require_error(predict(root, source, output, check=False), words)
    require(not list(root.glob("new*")), "a failure leaves files")


def start(root, source, output, *settings):
    command = [BIN / "rhea", "predict", "base", f"dataset.path={source}", "--output", output, *settings]
    return subprocess.Popen(command, cwd=root, stderr=subprocess.DEVNULL)


def saved_rows(root):
    progress = root / "killed.csv.unfinished/.progress.json"
    return json.loads(progress.read_text())["rows"] if progress.exists() else 0


def a_killed_run_ends_with_the_same_file(folder):
    root = tiny_base.prepare(folder)
    write_rows(root / "rows.jsonl", [{"prompt": f"Q{i}"} for i in range(2000)])
    settings = [SHORT, "predict.temperature=1", "predict.batch_size=4"]
    predict(root, "rows.jsonl", "whole.csv", *settings)
    for rows in (1, 400):
        process = start(root, "rows.jsonl", "killed.csv", *settings)
        wait_for(lambda rows=rows: saved_rows(root) >= rows, "saved rows")
        process.kill()
        process.wait()
        require(not (root / "killed.csv").exists(), "the run was not killed in time, or its output appears unfinished")
        with open(root / "killed.csv.unfinished/rows.unfinished", "a") as file:
            file.write("half a ro")
    require_error(
        predict(root, "rows.jsonl", "killed.csv", *settings, "predict.seed=1", check=False), "another model, input or settings"
    )
    require("resuming after" in predict(root, "rows.jsonl", "killed.csv", *settings).stderr, "the run starts again")
    require((root / "killed.csv").read_bytes() == (root / "whole.csv").read_bytes(), "the files differ")


def memory_stays_flat(folder):
    root = tiny_base.prepare(folder)
    peaks = []
    for count in (600, 6000):
        write_rows(root / f"{count}.jsonl", ({"prompt": f"Q{i}", "notes": "x" * 10000} for i in range(count)))
        settings = [f"dataset.path={count}.jsonl", "--output", f"{count}.csv", "predict.max_new_tokens=2"]
        peaks.append(peak_kib(BIN / "rhea", "predict", "base", *settings, cwd=root))
    require(peaks[1] < 1.1 * peaks[0], f"the peak grows with the rows: {peaks} KiB")
