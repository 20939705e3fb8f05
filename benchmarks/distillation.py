#!/usr/bin/env python3
"""Compares three ways to pass a larger model's answers on to SmolLM2-135M-Instruct, at about equal cost.

    distillation.py TASK FOLDER

TASK is a folder of reasoning_task.py. Each method gets only its prompts, and its cost includes generating the responses.

    answers     fine-tunes on the teacher's responses, for two epochs
    distill     minimizes the forward KL divergence on those, for one epoch
    on_policy   minimizes the reverse KL divergence on the student's own samples, drawn again after half of the prompts
"""

import argparse
import json
import re
from pathlib import Path

from banking_task import MODEL
from measure import RHEA, measure
from responses import read_records, respond, write_records

TEACHER = "HuggingFaceTB/SmolLM2-360M-Instruct"
PROMPTS, TOKENS = 160, 32


def train(recipe: str, model: str | Path, prompts: list[str], responses: list[str], run: Path, *settings: str) -> float:
    records = ({"prompt": prompt, "response": response} for prompt, response in zip(prompts, responses, strict=True))
    data = write_records(run.with_suffix(".jsonl"), records)
    places = [f"model.path={model}", f"dataset.path={data}", f"dataset.cache_folder={run}.cache", f"job.dump_folder={run}"]
    common = ["validation.enable=false", "result.answers=0", "training.seq_len=512", "optimizer.lr=1e-3"]
    teacher = [f"distill.teacher={TEACHER}"] if recipe == "distill" else []
    return measure([RHEA, recipe, *places, *common, *teacher, *settings]).cpu_seconds


def train_on_policy(prompts: list[str], run: Path) -> float:
    model: str | Path = MODEL
    seconds = 0.0
    for half, output in (prompts[: PROMPTS // 2], run.with_name("first_half")), (prompts[PROMPTS // 2 :], run):
        samples, sampling = respond(model, half, TOKENS, "predict.temperature=1")
        seconds += sampling + train("distill", model, half, samples, output, "dataset.epochs=1", "distill.loss=reverse_kl")
        model = output
    return seconds


def last_number(text: str) -> str:
    return str(["", *re.findall(r"-?\d+", text)][-1])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("task", type=Path)
    parser.add_argument("folder", type=Path, help="a new folder for the runs")
    arguments = parser.parse_args()
    folder: Path = arguments.folder
    folder.mkdir(parents=True)
    prompts = [record["prompt"] for record in read_records(arguments.task / "train.jsonl")[:PROMPTS]]
    test = read_records(arguments.task / "test.jsonl")

    def report(name: str, model: str | Path, seconds: float) -> None:
        texts, _ = respond(model, [record["prompt"] for record in test], TOKENS)
        write_records(folder / f"{name}.responses.jsonl", ({"response": text} for text in texts))
        right = sum(last_number(text) == record["answer"] for text, record in zip(texts, test, strict=True))
        print(json.dumps({"method": name, "right": right, "of": len(test), "cpu_seconds": round(seconds)}), flush=True)

    report("student", MODEL, 0)
    report("teacher", TEACHER, 0)
    responses, labelling = respond(TEACHER, prompts, TOKENS)
    for name, recipe, epochs in ("answers", "finetune", 2), ("distill", "distill", 1):
        seconds = train(recipe, MODEL, prompts, responses, folder / name, f"dataset.epochs={epochs}")
        report(name, folder / name, labelling + seconds)
    report("on_policy", folder / "on_policy", train_on_policy(prompts, folder / "on_policy"))


if __name__ == "__main__":
    main()
