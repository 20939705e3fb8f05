#!/usr/bin/env python3
"""Fine-tunes on the banking task with Rhea and with TRL, and scores both on its test set.

SOURCE is the folder with BANKING77's train.csv and test.csv. Times are those of whole commands, except that TRL's is its own
train_runtime, without imports and loading.
"""

import argparse
import json
import re
import sys
import tempfile
from pathlib import Path

from banking_task import MODEL, SYSTEM, write_data
from measure import RHEA, measure

TASK = [sys.executable, str(Path(__file__).with_name("banking_task.py"))]
# TRL's epoch and rate, on all examples and without evaluation.
EQUAL_SETTINGS = ["dataset.epochs=1", "optimizer.lr=5e-4", "validation.enable=false"]


def score(model: str, data: Path, folder: Path, metric: str = "accuracy") -> tuple[float, float]:
    """Returns the metric in percent, and the seconds that it took."""
    run = measure(
        [
            RHEA,
            "eval",
            model,
            f"dataset.path={data}",
            f"dataset.cache_folder={folder}/cache",
            f"eval.output={folder}/scores",
            "eval.with_base=false",
        ]
    )
    return 100 * json.loads((folder / "scores/results.json").read_text())["models"][0]["metrics"][metric]["value"], run.seconds


def run_rhea(name: str, folder: Path, settings: list[str]) -> float:
    run = measure(
        [
            RHEA,
            "finetune",
            f"model.path={MODEL}",
            f"dataset.path={folder}/train.jsonl",
            f"job.dump_folder={folder}/{name}",
            f"dataset.cache_folder={folder}/cache",
            *settings,
        ]
    )
    accuracy = score(f"{folder}/{name}", folder / "test.jsonl", folder)[0]
    print(f"Rhea, {name}: {run.seconds:.1f} s, {run.peak_gib:.2f} GiB, accuracy {accuracy:.1f} %", flush=True)
    return run.seconds


def run_trl(folder: Path, options: list[str]) -> float:
    run = measure([*TASK, "trl", str(folder), *options])
    seconds = float(re.findall(r"^seconds (\S+)", run.output, re.MULTILINE)[0])
    accuracy, ours = score(f"{folder}/trl", folder / "test.jsonl", folder)
    print(f"TRL: {seconds:.1f} s, {run.peak_gib:.2f} GiB, accuracy {accuracy:.1f} %", flush=True)
    theirs = measure([*TASK, "score", str(folder), f"{folder}/trl"])
    print(
        f"scoring it: rhea eval {ours:.1f} s, transformers {theirs.seconds:.1f} s ({theirs.seconds / ours:.1f} x), "
        f"{theirs.output.splitlines()[-1]}",
        flush=True,
    )
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("source", type=Path)
    parser.add_argument(
        "--short-prompt", action="store_true", help="an empty system prompt, which leaves almost no shared prefix"
    )
    parser.add_argument("--packing", action="store_true", help="let TRL pack its examples")
    parser.add_argument("--defaults", action="store_true", help="also run Rhea without any setting")
    parser.add_argument(
        "--arc", type=Path, help="with --defaults: ARC-Easy as JSONL (query, choices, gold), to measure forgetting"
    )
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        write_data(arguments.source, folder, "" if arguments.short_prompt else SYSTEM)
        ours = run_rhea("equal", folder, [*EQUAL_SETTINGS, f"training.seq_len={288 if arguments.short_prompt else 832}"])
        theirs = run_trl(folder, ["--packing"] if arguments.packing else [])
        print(f"Rhea is {theirs / ours:.1f} times as fast", flush=True)
        if arguments.defaults:
            print(f"that is {run_rhea('defaults', folder, []) / theirs:.0%} of TRL's epoch", flush=True)
        if arguments.defaults and arguments.arc:
            before, after = (score(model, arguments.arc, folder, "acc")[0] for model in (MODEL, f"{folder}/defaults"))
            print(f"ARC-Easy: {before:.1f} % before, {after:.1f} % after")


if __name__ == "__main__":
    main()
