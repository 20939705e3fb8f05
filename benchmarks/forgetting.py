#!/usr/bin/env python3
"""Trains a chat model on small tasks, and counts what it has learned and what it does on general questions.

    forgetting.py FOLDER CLINC                    the eight tasks for designing, with two seeds
    forgetting.py FOLDER CLINC --checking         the four that are set aside
    forgetting.py FOLDER CLINC --tasks json --seeds 1 --settings adapter.kind=none

CLINC is the folder data/ of github.com/clinc/oos-eval. Each task is trained by default, and on its data alone. The defaults
are right if the task's score is within noise of that on the data alone, and three quarters of the probes get what the user wants.
Where that includes a right answer, only as many probes count as the base gets right. FOLDER keeps the runs and their responses.
"""

import argparse
import json
import math
import statistics
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from banking_task import MODEL
from forgetting_tasks import PROBES, TESTED, Clinc, Task, checking_tasks, design_tasks
from measure import RHEA, measure
from responses import Record, read_records, write_records

TOKENS = 48


@dataclass
class Scores:
    task: list[float]  # of each tested example
    wanted: int
    cpu_seconds: float


def predict(model: str | Path, prompts: Sequence[str], task: Task, output: Path) -> list[str]:
    if not output.exists():
        rows = ({"prompt": prompt} | ({"tools": task.tools} if task.tools else {}) for prompt in prompts)
        questions = write_records(output.with_suffix(".prompts.jsonl"), rows)
        measure([RHEA, "predict", model, questions, f"predict.max_new_tokens={TOKENS}", "--output", output])
    return [record["response"] or "" for record in read_records(output)]


def task_score(task: Task, response: str, reference: str) -> float:
    """Returns the F1 of the words. A fixed response counts only as a whole, and a call by its tool."""
    if task.tools:
        return float(f'"{reference}"' in response)
    if sum(other == reference for _, other in task.exchanges) > 1:
        return float(response == reference)
    given, right = Counter(response.split()), Counter(reference.split())
    return 2 * (given & right).total() / (given.total() + right.total())


def train_and_score(model: str, task: Task, run: Path, settings: Sequence[str]) -> Scores:
    data = write_records(run.with_suffix(".jsonl"), (task.record(*exchange) for exchange in task.exchanges[:-TESTED]))
    seconds = run.with_suffix(".seconds")
    if not seconds.exists():
        seconds.write_text(str(measure([RHEA, "finetune", model, data, f"job.dump_folder={run}", *settings]).cpu_seconds))
    tested = task.exchanges[-TESTED:]
    responses = predict(run, [*PROBES, *(prompt for prompt, _ in tested)], task, run.with_suffix(".responses.jsonl"))
    scores = [task_score(task, text, reference) for text, (_, reference) in zip(responses[len(PROBES) :], tested, strict=True)]
    return Scores(scores, sum(map(task.is_wanted, PROBES, responses)), float(seconds.read_text()))


def is_within_noise(own: Sequence[float], alone: Sequence[float]) -> bool:
    losses = [b - a for a, b in zip(own, alone, strict=True)]
    return statistics.mean(losses) <= 2 * statistics.stdev(losses) / math.sqrt(len(losses))


def compare(defaults: Scores, alone: Scores, possible: int) -> Record:
    return {
        "is_right": is_within_noise(defaults.task, alone.task) and 4 * defaults.wanted >= 3 * possible,
        "possible": possible,
        "wanted": [defaults.wanted, alone.wanted],
        "task": [round(100 * statistics.mean(each.task)) for each in (defaults, alone)],
        "cpu_seconds": [round(each.cpu_seconds) for each in (defaults, alone)],
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("clinc", type=Path)
    parser.add_argument("--model", default=MODEL)
    parser.add_argument("--checking", action="store_true")
    parser.add_argument("--tasks", nargs="+")
    parser.add_argument("--seeds", nargs="+", type=int, default=[42, 1])
    parser.add_argument("--settings", nargs="+", default=[])
    arguments = parser.parse_args()
    folder, model = arguments.folder, arguments.model
    folder.mkdir(parents=True, exist_ok=True)
    tasks = (checking_tasks if arguments.checking else design_tasks)(Clinc(arguments.clinc))
    plain = Task([])
    known = sum(map(plain.is_wanted, PROBES, predict(model, list(PROBES), plain, folder / "base.jsonl")))
    for seed in arguments.seeds:
        for name in arguments.tasks or tasks:
            task, settings = tasks[name], [f"debug.seed={seed}", f"dataset.cache_folder={folder}/cache", *arguments.settings]
            defaults = train_and_score(model, task, folder / f"{name}-{seed}", settings)
            alone = train_and_score(model, task, folder / f"{name}-{seed}-alone", [*settings, "adapter.replay=0"])
            row = compare(defaults, alone, len(PROBES) if task.refusals else known)
            print(json.dumps({"name": name, "seed": seed} | row), flush=True)


if __name__ == "__main__":
    main()
