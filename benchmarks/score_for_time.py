#!/usr/bin/env python3
"""Measures the test score of a fine-tune against its CPU time, with only the model, the file and its columns given.

    score_for_time.py DATA requests snips --trainers build/bin/rhea OTHER_BUILD/bin/rhea encoder

Prints a JSON line per run. Rhea's time is that of the whole `rhea finetune`, and the encoder's that of its training loop.
"""

import argparse
import json
import statistics
import tempfile
from pathlib import Path

from banking_task import MODEL
from measure import RHEA, measure
from quality.tasks import TASKS, Task, read_csv


def score_cells(rhea: str, task: Task, folder: Path) -> dict[str, float]:
    measure([rhea, "predict", folder / "run", f"dataset.path={folder}/test.csv", "--output", folder / "predicted.csv"])
    rows = read_csv(folder / "predicted.csv")
    outputs = task.outputs
    return {
        "rows_right": task.accuracy([{name: row[f"predicted_{name}"] for name in outputs} for row in rows]),
        "confidence": statistics.mean(float(row["confidence"] or 0) for row in rows),
    }


def score_loss(rhea: str, folder: Path) -> dict[str, float]:
    files = [f"dataset.path={folder}/test.csv", f"dataset.cache_folder={folder}/cache", f"eval.output={folder}/scores"]
    measure([rhea, "eval", folder / "run", *files, "eval.with_base=false", "eval.max_new_tokens=1"])
    results = json.loads((folder / "scores/results.json").read_text(encoding="utf-8"))
    return {"loss": results["models"][0]["metrics"]["loss"]["value"]}


def run_rhea(rhea: str, task: Task, folder: Path, settings: list[str]) -> dict[str, float]:
    task.write(folder)
    files = [f"dataset.path={folder}/train.csv", f"dataset.cache_folder={folder}/cache", f"job.dump_folder={folder}/run"]
    columns = [f"dataset.inputs={','.join(task.inputs)}", "dataset.outputs=*"]
    training = measure([rhea, "finetune", f"model.path={MODEL}", *files, *columns, *settings])
    scores = score_loss(rhea, folder) if task.is_free_text else score_cells(rhea, task, folder)
    return scores | {"cpu_seconds": training.cpu_seconds}


def run_encoder(task: Task, seed: int) -> dict[str, float]:
    from quality.encoder import train_and_predict  # loads transformers

    predictions, seconds = train_and_predict(task, seed)
    return {"rows_right": task.accuracy(predictions), "cpu_seconds": seconds}


def settings_for(trainer: str, task: Task, arguments: argparse.Namespace) -> list[str]:
    if trainer == "encoder":
        return []
    has_form = Path(trainer).resolve() == RHEA.resolve() and len(task.outputs) > 1  # releases may lack the key
    form = [f"dataset.response_form={arguments.form}"] if has_form else []
    return [*form, *arguments.settings]


def compare(name: str, arguments: argparse.Namespace, parent: Path) -> None:
    task = TASKS[name](arguments.data)
    for seed in arguments.seeds:
        for trainer in arguments.trainers:
            settings = settings_for(trainer, task, arguments)
            if trainer != "encoder":
                folder = Path(tempfile.mkdtemp(prefix=f"{name}-", dir=parent))
                scores = run_rhea(trainer, task, folder, [f"debug.seed={seed}", *settings])
            elif task.is_free_text:
                continue
            else:
                scores = run_encoder(task, seed)
            run = {"task": name, "trainer": trainer, "seed": seed, "settings": settings}
            print(json.dumps(run | {key: round(value, 4) for key, value in scores.items()}), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path, help="the folder with the public datasets")
    parser.add_argument("tasks", nargs="+", choices=list(TASKS))
    parser.add_argument("--trainers", nargs="+", default=[str(RHEA), "encoder"], help="paths of rhea, or encoder")
    parser.add_argument("--seeds", nargs="+", type=int, default=[0, 1])
    parser.add_argument("--settings", nargs="+", default=[], help="for rhea finetune, such as dataset.epochs=3")
    parser.add_argument("--form", choices=["lines", "json"], default="lines", help="of this build's responses")
    parser.add_argument("--keep", type=Path, help="an existing folder in which the runs and their predictions stay")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        for name in arguments.tasks:
            compare(name, arguments, arguments.keep or Path(scratch))


if __name__ == "__main__":
    main()
