#!/usr/bin/env python3
"""Trains SmolLM2-135M-Instruct on preference pairs in several ways, and judges what each model writes.

    preferences.py DATA FOLDER courtesy --methods default stage plain chosen

DATA is that of quality/tasks.py. The pairs of `courtesy` are those in which only the chosen response has a courtesy word.
Those of `brevity` are two samples of the model itself, of which the shorter is chosen. Questions about capitals show what a run
has cost.
"""

import argparse
import json
import random
import re
import statistics
from dataclasses import dataclass
from pathlib import Path

from banking_task import MODEL
from measure import RHEA, measure
from responses import Record, read_records, respond, write_records

COURTESY = re.compile(r"\b(would|could|might|may|please|kindly|thank|happy to|certainly|indeed|of course|perhaps)\b|'d\b", re.I)
CAPITALS = {
    "Greece": "Athens", "Portugal": "Lisbon", "Poland": "Warsaw", "Austria": "Vienna", "Hungary": "Budapest", "Ireland": "Dublin",
    "Finland": "Helsinki", "Belgium": "Brussels", "Peru": "Lima", "Chile": "Santiago", "Cuba": "Havana", "Kenya": "Nairobi",
    "Iran": "Tehran", "Iraq": "Baghdad", "Thailand": "Bangkok", "Vietnam": "Hanoi", "Norway": "Oslo", "Sweden": "Stockholm",
    "Egypt": "Cairo", "Russia": "Moscow", "Spain": "Madrid", "Italy": "Rome", "France": "Paris", "Germany": "Berlin",
    "Japan": "Tokyo", "China": "Beijing", "Romania": "Bucharest", "Bulgaria": "Sofia", "Syria": "Damascus", "Lebanon": "Beirut",
    "Nepal": "Kathmandu", "Ghana": "Accra", "Venezuela": "Caracas", "Serbia": "Belgrade", "Croatia": "Zagreb",
}  # fmt: skip
PAIRS, TEST_PROMPTS, CAPITAL_QUESTIONS = 150, 60, 24


@dataclass
class Preference:
    pairs: list[Record]
    prompts: list[str]  # of the test
    tokens: int  # of a test response


def politeness_records(data: Path) -> list[Record]:
    return read_records(data / "politeness/train.jsonl") + read_records(data / "politeness/test.jsonl")


def courtesy(data: Path, _folder: Path) -> Preference:
    def differs_in_courtesy(pair: Record) -> bool:
        others = f"{pair['rejected']} {pair['prompt']}"
        return bool(COURTESY.search(pair["chosen"])) and not COURTESY.search(others) and "\n" not in pair["chosen"]

    by_size = sorted(filter(differs_in_courtesy, politeness_records(data)), key=lambda pair: sum(map(len, pair.values())))
    kept = by_size[: PAIRS + TEST_PROMPTS]
    random.Random(0).shuffle(kept)
    return Preference(kept[:PAIRS], [pair["prompt"] for pair in kept[PAIRS:]], 28)


def brevity(data: Path, folder: Path) -> Preference:
    tokens = 64
    prompts = random.Random(0).sample([record["prompt"] for record in politeness_records(data)], 180 + TEST_PROMPTS)
    saved = folder / "own_pairs.jsonl"
    if not saved.exists():
        asked = prompts[TEST_PROMPTS:]
        samples, _ = respond(MODEL, asked + asked, tokens, "predict.temperature=0.8")
        ranked = [sorted(two, key=len) for two in zip(samples, samples[len(asked) :], strict=False)]
        pairs = [{"prompt": p, "chosen": short, "rejected": long} for p, (short, long) in zip(asked, ranked, strict=True)]
        write_records(saved, (pair for pair in pairs if 0 < 1.25 * len(pair["chosen"]) < len(pair["rejected"])))
    return Preference(read_records(saved), prompts[:TEST_PROMPTS], tokens)


def train(method: str, preference: Preference, run: Path, settings: list[str]) -> float:
    """Returns the CPU seconds of the whole commands."""
    pairs = write_records(run.with_suffix(".pairs.jsonl"), preference.pairs)
    chosen = write_records(
        run.with_suffix(".chosen.jsonl"), ({"prompt": pair["prompt"], "response": pair["chosen"]} for pair in preference.pairs)
    )

    def rhea(recipe: str, model: str | Path, data: Path, output: Path, *own: str) -> float:
        places = [f"model.path={model}", f"dataset.path={data}", f"job.dump_folder={output}"]
        return measure([RHEA, recipe, *places, f"dataset.cache_folder={output}.cache", *own, *settings]).cpu_seconds

    if method == "stage":
        first = run.with_suffix(".stage")
        seconds = rhea("finetune", MODEL, chosen, first, "dataset.epochs=1", "validation.enable=false", "result.answers=0")
        return seconds + rhea("dpo", first, pairs, run, "dpo.loss=sigmoid", "dataset.epochs=1")
    if method == "chosen":
        return rhea("finetune", MODEL, chosen, run)
    return rhea("dpo", MODEL, pairs, run, *(["dpo.loss=sigmoid"] if method == "plain" else []))


def judge(model: str | Path, preference: Preference, output: Path) -> Record:
    texts, _ = respond(model, preference.prompts, preference.tokens)
    trained = json.dumps(preference.pairs)
    countries = [country for country in CAPITALS if country not in trained][:CAPITAL_QUESTIONS]
    questions = [f"What is the capital of {country}?" for country in countries]
    answers, _ = respond(model, questions, 128)
    write_records(
        output, ({"prompt": p, "response": r} for p, r in zip(preference.prompts + questions, texts + answers, strict=True))
    )
    return {
        "courteous": sum(bool(COURTESY.search(text)) for text in texts),
        "words": round(statistics.mean(len(text.split()) for text in texts), 1),
        "capitals": sum(CAPITALS[country] in answer for country, answer in zip(countries, answers, strict=True)),
    }


def main() -> None:
    tasks = {"courtesy": courtesy, "brevity": brevity}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("folder", type=Path, help="for the runs and their responses")
    parser.add_argument("task", choices=list(tasks))
    parser.add_argument("--methods", nargs="+", choices=["base", "default", "stage", "plain", "chosen"], default=["default"])
    parser.add_argument("--seeds", nargs="+", type=int, default=[0, 1])
    parser.add_argument("--settings", nargs="+", default=[])
    arguments = parser.parse_args()
    arguments.folder.mkdir(parents=True, exist_ok=True)
    preference = tasks[arguments.task](arguments.data, arguments.folder)
    for method in arguments.methods:
        for seed in [0] if method == "base" else arguments.seeds:
            run = arguments.folder / f"{arguments.task}-{method}-{seed}"
            seconds = 0.0 if method == "base" else train(method, preference, run, [f"debug.seed={seed}", *arguments.settings])
            scores = judge(MODEL if method == "base" else run, preference, run.with_suffix(".responses.jsonl"))
            print(
                json.dumps({"task": arguments.task, "method": method, "seed": seed, "cpu_seconds": round(seconds)} | scores),
                flush=True,
            )


if __name__ == "__main__":
    main()
