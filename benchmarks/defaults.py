#!/usr/bin/env python3
"""Compares fine-tuning settings on four tasks, and measures forgetting on ARC-Easy.

DATA has the folders banking77 (train.csv, test.csv), gsm8k (train.jsonl), politeness (train.jsonl with prompt, chosen and
rejected) and arc_easy (test.jsonl). The task "tone" labels politeness's responses as polite or rude.
Each SETTINGS argument is one run, such as "optimizer.lr=1e-3 dataset.epochs=3".
"""

import argparse
import itertools
import json
import tempfile
from pathlib import Path

from banking_task import MODEL, make_chat, read_chats, read_intents, write_data
from measure import RHEA, measure
from responses import write_records


def write_task(task: str, data: Path, folder: Path) -> None:
    """Writes train.jsonl and dev.jsonl. Banking's dev set has none of the examples that the benchmark tests on."""
    if task == "banking":
        write_data(data / "banking77", folder)
        tested = {chat[1]["content"] for chat in read_chats(folder / "test.jsonl")}
        intents = read_intents(data / "banking77/test.csv")
        chats = [
            make_chat(text, intent) for intent, texts in intents.items() for text in [t for t in texts if t not in tested][::13]
        ]
        write_records(folder / "dev.jsonl", [{"messages": chat} for chat in chats])
        return
    with (data / ("politeness" if task == "tone" else task) / "train.jsonl").open() as file:
        records = [json.loads(line) for line in file]
    if task == "politeness":
        records = [{"prompt": record["prompt"], "completion": record["chosen"]} for record in records]
    if task == "tone":
        labels = itertools.cycle([("chosen", "polite"), ("rejected", "rude")])
        records = [{"prompt": record[key], "completion": label} for record, (key, label) in zip(records, labels, strict=False)]
    train, dev = (100, 30) if task == "gsm8k" else (300, 120)
    write_records(folder / "train.jsonl", records[:train])
    write_records(folder / "dev.jsonl", records[-dev:])


def score(model: str, path: Path, folder: Path, *settings: str) -> dict[str, float]:
    measure(
        [
            RHEA,
            "eval",
            model,
            f"dataset.path={path}",
            f"dataset.cache_folder={folder}/cache",
            f"eval.output={folder}/scores",
            "eval.with_base=false",
            "eval.dtype=bfloat16",
            *settings,
        ]
    )
    metrics = json.loads((folder / "scores/results.json").read_text())["models"][0]["metrics"]
    return {name: metric["value"] for name, metric in metrics.items()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("data", type=Path)
    parser.add_argument("task", choices=["banking", "gsm8k", "politeness", "tone"])
    parser.add_argument("settings", nargs="+")
    parser.add_argument("--model", default=MODEL)
    parser.add_argument("--arc", type=int, default=0, help="how many ARC-Easy questions to score after each run")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        write_task(arguments.task, arguments.data, folder)
        for number, settings in enumerate(arguments.settings):
            run = f"{folder}/run{number}"
            measure(
                [
                    RHEA,
                    "finetune",
                    f"model.path={arguments.model}",
                    f"dataset.path={folder}/train.jsonl",
                    f"job.dump_folder={run}",
                    f"dataset.cache_folder={folder}/cache",
                    "validation.enable=false",
                    *settings.split(),
                ]
            )
            has_labels = arguments.task in ("banking", "tone")
            scores = score(run, folder / "dev.jsonl", folder, *([] if has_labels else ["eval.max_new_tokens=1"]))
            line = f"{arguments.task} [{settings}] loss {scores['loss']:.4f}" + (
                f", accuracy {scores['accuracy']:.3f}" if has_labels else ""
            )
            if arguments.arc:
                arc = score(run, arguments.data / "arc_easy/test.jsonl", folder, f"eval.max_examples={arguments.arc}")
                line += f", ARC-Easy {arc['acc']:.3f}"
            print(line, flush=True)


if __name__ == "__main__":
    main()
