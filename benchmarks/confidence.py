#!/usr/bin/env python3
"""Measures on test rows whether calibration improves the raw confidence, and what the thresholds that a run prints accept.

    confidence.py DATA FOLDER requests snips banking

quality/tasks.py names the data. Runs and predictions that FOLDER already has are reused.
"""

import argparse
import csv
import json
import random
from pathlib import Path

import numpy as np
from banking_task import MODEL, read_intents
from measure import RHEA, measure
from quality import tasks
from quality.tasks import Row, Task, read_csv


def requests(data: Path) -> tuple[Task, list[Row]]:
    return tasks.requests(data), read_csv(tasks.TUTORIAL.with_name("test.csv"))


def snips(data: Path) -> tuple[Task, list[Row]]:
    whole = tasks.snips(data)
    columns = ["text", "intent", "object_type", "object_name", "artist"]
    rows = [{name: row.get(name, "") for name in columns} for row in whole.train + whole.test]
    return Task(["text"], rows[:150], rows[-300:]), rows[150:210]


def banking(data: Path) -> tuple[Task, list[Row]]:
    rng = random.Random(0)
    train, test = (read_intents(data / f"banking77/{split}.csv") for split in ("train", "test"))
    names = rng.sample(sorted(train), 20)

    def rows(intents: dict[str, list[str]], per_intent: int) -> list[Row]:
        return [{"text": text, "category": name} for name in names for text in rng.sample(intents[name], per_intent)]

    labelled = rows(train, 15)
    return Task(["text"], labelled[1::3] + labelled[2::3], rows(test, 15)), labelled[::3]


TABLES = {"requests": (requests, 6), "snips": (snips, 2), "banking": (banking, 2)}  # with their epochs


def train(task: Task, held_out: list[Row], epochs: int, folder: Path) -> None:
    task.write(folder)
    with (folder / "held_out.csv").open("w", newline="", encoding="utf-8") as file:
        writer = csv.DictWriter(file, task.inputs + task.outputs)
        writer.writeheader()
        writer.writerows(held_out)
    data = [f"dataset.path={folder}/train.csv", f"validation.path={folder}/held_out.csv", f"dataset.cache_folder={folder}/cache"]
    settings = [f"dataset.inputs={task.inputs[0]}", "dataset.outputs=*", f"dataset.epochs={epochs}"]
    run = measure([RHEA, "finetune", f"model.path={MODEL}", *data, *settings, f"job.dump_folder={folder}/run"])
    print(f"trained in {run.cpu_seconds:.0f} CPU seconds")


def raw_confidence(calibrated: np.ndarray, run: Path) -> np.ndarray:
    """Inverts the run's curve, which saves predicting twice."""
    description = json.loads((run / "adapter/rhea.json").read_text(encoding="utf-8"))["description"]
    curve = description["result.calibration"]["curves"]["response"]
    largest_rise = 3
    logits = -np.log(1 / calibrated.clip(1e-5, 1 - 1e-5) - 1)
    raw_logits = np.maximum((logits - curve["intercept"]) / curve["slope"], logits - largest_rise)
    return np.asarray(1 / (1 + np.exp(-raw_logits)))


def predict(task: Task, folder: Path) -> tuple[np.ndarray, np.ndarray]:
    """Returns each test row's confidence, and whether it is right."""
    output = folder / "predicted.csv"
    if not output.exists():
        measure([RHEA, "predict", folder / "run", f"dataset.path={folder}/test.csv", "--output", output])
    rows, outputs = read_csv(output), task.outputs
    is_right = [all(row[name].strip() == row[f"predicted_{name}"] for name in outputs) for row in rows]
    return np.array([float(row["confidence"]) for row in rows]), np.array(is_right)


def score(task: Task, folder: Path) -> None:
    calibrated, is_right = predict(task, folder)
    raw = raw_confidence(calibrated, folder / "run")
    raw_error, error = (raw - is_right) ** 2, (calibrated - is_right) ** 2
    standard_error = (error - raw_error).std() / len(error) ** 0.5
    print(f"{folder.name}: {is_right.mean():.1%} of {len(is_right)} test rows are right")
    print(f"  Brier score: raw {raw_error.mean():.4f}, calibrated {error.mean():.4f} (difference +- {standard_error:.4f})")
    results = json.loads((folder / "run/eval/results.json").read_text(encoding="utf-8"))
    for row in results["models"][-1]["confidence"]["coverage"]:
        accepted = calibrated >= row["threshold"]
        print(f"  above {row['threshold']}: {accepted.mean():.1%} of all, {accepted[~is_right].mean():.1%} of the wrong ones")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path, help="the folder with the public datasets")
    parser.add_argument("folder", type=Path, help="where the runs and their predictions stay")
    parser.add_argument("tables", nargs="+", choices=list(TABLES))
    arguments = parser.parse_args()
    for name in arguments.tables:
        load, epochs = TABLES[name]
        task, held_out = load(arguments.data)
        folder = arguments.folder / name
        if not (folder / "run/eval/results.json").exists():
            train(task, held_out, epochs, folder)
        score(task, folder)


if __name__ == "__main__":
    main()
