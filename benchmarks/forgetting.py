#!/usr/bin/env python3
"""Trains SmolLM2-135M-Instruct on a task, and counts what it has learned and what it still answers.

    forgetting.py FOLDER pattern --probes questions.jsonl --settings adapter.replay=0
    forgetting.py FOLDER pairs.jsonl --recipe dpo --probes questions.jsonl

The task is a file, `pattern` (120 replies of one pattern) or `tone` (120 answers that begin like a pirate's, which needs the
--data of quality/tasks.py). A probe has a `kind`, `messages` with one question, and a `key`: a regular expression that a right
response of 40 greedy tokens matches. Write probes of your own, since Rhea's defaults must not be fitted to them.
"""

import argparse
import json
import random
import re
from collections import defaultdict
from pathlib import Path

from banking_task import MODEL
from measure import RHEA, measure
from responses import Record, read_records, respond, write_records

TRAINED, TESTED, TOKENS = 120, 20, 40
ITEMS = ["lamp", "kettle", "jacket", "printer", "backpack", "monitor", "blender", "chair", "phone", "helmet", "router", "camera"]
FAULTS = ["arrived broken", "never arrived", "is the wrong color", "stopped working", "is missing a part"]


def example(prompt: str, response: str, key: str) -> Record:
    messages = [{"role": "user", "content": prompt}, {"role": "assistant", "content": response}]
    return {"kind": "task", "key": key, "messages": messages}


def pattern() -> list[Record]:
    generator = random.Random(0)
    examples = []
    for order in generator.sample(range(1000, 10000), TRAINED + TESTED):
        item, fault = generator.choice(ITEMS), generator.choice(FAULTS)
        reply = f"I am sorry about your {item}. We will look into order {order} today."
        examples.append(example(f"My {item} {fault}. The order is {order}.", reply, f"^{re.escape(reply)}$"))
    return examples


def tone(data: Path) -> list[Record]:
    short = [pair for pair in read_records(data / "politeness/train.jsonl") if len(pair["prompt"] + pair["chosen"]) < 130]
    return [example(pair["prompt"], f"Ahoy, matey! {pair['chosen']}", "ahoy") for pair in short[: TRAINED + TESTED]]


def score(run: Path, probes: list[Record]) -> dict[str, str]:
    texts, _ = respond(run, [probe["messages"][0]["content"] for probe in probes], TOKENS)
    answered = [probe | {"response": text} for probe, text in zip(probes, texts, strict=True)]
    write_records(run.with_suffix(".responses.jsonl"), answered)
    marks = defaultdict(list)
    for probe in answered:
        marks[probe["kind"]].append(bool(re.search(probe["key"], probe["response"], re.I | re.S)))
    return {kind: f"{sum(right)} of {len(right)}" for kind, right in marks.items()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path, help="for the runs and their responses")
    parser.add_argument("task")
    parser.add_argument("--probes", type=Path, required=True)
    parser.add_argument("--data", type=Path, default=Path())
    parser.add_argument("--recipe", choices=["finetune", "dpo"], default="finetune")
    parser.add_argument("--seeds", nargs="+", type=int, default=[42, 1])
    parser.add_argument("--settings", nargs="+", default=[])
    arguments = parser.parse_args()
    arguments.folder.mkdir(parents=True, exist_ok=True)
    data, probes = Path(arguments.task), read_records(arguments.probes)
    if arguments.task in ("pattern", "tone"):
        examples = pattern() if arguments.task == "pattern" else tone(arguments.data)
        chats = ({"messages": each["messages"]} for each in examples[:TRAINED])
        data = write_records(arguments.folder / f"{arguments.task}.jsonl", chats)
        probes += examples[TRAINED:]
    for seed in arguments.seeds:
        run = arguments.folder / f"{data.stem}-{seed}"
        settings = [f"model.path={MODEL}", f"dataset.path={data}", f"job.dump_folder={run}", f"debug.seed={seed}"]
        seconds = measure([RHEA, arguments.recipe, *settings, *arguments.settings]).cpu_seconds
        print(json.dumps({"seed": seed, "cpu_seconds": round(seconds)} | score(run, probes)), flush=True)


if __name__ == "__main__":
    main()
