#!/usr/bin/env python3
"""Writes an extraction dataset as a workbook, and scores a table that `rhea predict` has filled in.

    tables.py make train.jsonl test.jsonl FOLDER
    rhea finetune model.path=MODEL dataset.path=FOLDER/train.xlsx dataset.inputs=text 'dataset.outputs=*' job.dump_folder=RUN
    rhea predict RUN dataset.path=FOLDER/test.xlsx --output predicted.xlsx
    tables.py score predicted.xlsx

`make` reads records with a prompt and a JSON completion, and gives each key a column. `sample` draws rows from a sorted table,
such as BANKING77's test file. `score` compares each column NAME with predicted_NAME, in .xlsx or .csv.
"""

import argparse
import json
from pathlib import Path

import pandas as pd


def read_table(path: Path) -> pd.DataFrame:
    read = pd.read_excel if path.suffix == ".xlsx" else pd.read_csv
    return read(path, dtype=str, keep_default_na=False)


def make(train: Path, test: Path, folder: Path) -> None:
    splits = {}
    for name, path in ("train", train), ("test", test):
        records = map(json.loads, path.read_text(encoding="utf-8").splitlines())
        splits[name] = pd.DataFrame({"text": record["prompt"]} | json.loads(record["completion"]) for record in records)
    both = pd.concat(splits)
    folder.mkdir(parents=True, exist_ok=True)
    for name in splits:
        both.loc[name].to_excel(folder / f"{name}.xlsx", index=False)
        print(f"{folder / name}.xlsx: {len(splits[name])} rows, {len(both.columns) - 1} output columns")


def sample(table: Path, output: Path, rows: int) -> None:
    read_table(table).sample(rows, random_state=0).to_csv(output, index=False)


def score(table: Path, label: str | None) -> None:
    frame = read_table(table)
    pairs = {label: "response"} if label else {name: f"predicted_{name}" for name in frame if f"predicted_{name}" in frame}
    if not pairs or "confidence" not in frame:
        raise SystemExit(f"{table} needs the columns NAME, predicted_NAME and confidence. For a response column, add --label")
    is_right = pd.DataFrame({name: frame[name].str.strip() == frame[own].str.strip() for name, own in pairs.items()}).all(axis=1)
    confidence = pd.to_numeric(frame["confidence"]).fillna(0)
    # Shuffled first, so that ties do not follow the order of a sorted file.
    confident = confidence.sample(frac=1, random_state=0).nlargest(len(frame) // 2).index
    accuracy = is_right.mean()
    margin = 1.96 * (accuracy * (1 - accuracy) / len(frame)) ** 0.5
    print(f"{len(frame)} rows, {len(pairs)} output columns")
    print(f"exact match: {accuracy:.1%} +- {margin:.1%}")
    print(f"error rate: {1 - accuracy:.1%}; of the more confident half: {1 - is_right[confident].mean():.1%}")
    print(f"mean confidence: {confidence.mean():.1%} ({'raw' if 'confidence_kind' in frame else 'calibrated'})")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(required=True)
    for function, paths in (make, ["train", "test", "folder"]), (sample, ["table", "output"]), (score, ["table"]):
        command = commands.add_parser(function.__name__)
        command.set_defaults(function=function)
        for name in paths:
            command.add_argument(name, type=Path)
    commands.choices["sample"].add_argument("--rows", type=int, default=1000)
    commands.choices["score"].add_argument("--label", help="the column with which to compare the column `response`")
    arguments = vars(parser.parse_args())
    arguments.pop("function")(**arguments)


if __name__ == "__main__":
    main()
