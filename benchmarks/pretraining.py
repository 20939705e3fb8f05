#!/usr/bin/env python3
"""Measures the held-out bits per byte of llama3/auto against its time, on one thread. Prints a JSON line per run.

    pretraining.py compare FOLDER --baseline OTHER_BUILD/bin/rhea --corpus prose --budgets 0.167 1
    pretraining.py sweep FOLDER --seconds 8 35 200
    pretraining.py plot RESULTS.jsonl >benchmarks/pretraining.svg

compare  times 650 steps of llama3/small, and gives llama3/auto multiples of that time.
sweep    runs llama3/auto, then again with one of its choices halved or doubled. rhea/config/scaling/ is fitted to this.

FOLDER keeps the corpora and their tokens.
"""

import argparse
import json
import math
import os
import tempfile
import tomllib
from dataclasses import asdict, dataclass
from pathlib import Path

from measure import RHEA, measure, seconds_of_steps
from quality.corpora import CORPORA, write_corpus
from quality.scatter import scatter_plot

SWEPT = [
    "model.dim",
    "optimizer.lr",
    "model.n_layers",
    "model.vocab_size",
    "training.local_batch_size",
    "optimizer.weight_decay",
]


@dataclass
class Run:
    corpus: str
    config: str
    settings: list[str]
    bits_per_byte: float
    seconds: float  # of the steps
    cpu_seconds: float  # of the whole command
    chosen: dict[str, float]


def pretrain(rhea: Path, corpus: Path, config: str, settings: list[str]) -> Run:
    """Takes bits per byte from the loss and the file's size, so that builds without that metric can be compared."""
    held_out = corpus / "heldout.txt"
    files = [f"dataset.path={corpus}/train.txt", f"validation.path={held_out}", f"dataset.cache_folder={corpus}/cache"]
    only_at_end = ["validation.enable=true", "validation.freq=1000000", "metrics.final_sample_tokens=0"]
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        whole = measure([rhea, "pretrain", "--config", config, *files, *only_at_end, f"job.dump_folder={folder}", *settings])
        last = json.loads((folder / "metrics.jsonl").read_text(encoding="utf-8").splitlines()[-1])
        saved = tomllib.loads((folder / "config.toml").read_text(encoding="utf-8"))
        seconds = seconds_of_steps(folder)
    bits = last["validation_loss"] * last["validation_tokens"] / math.log(2) / held_out.stat().st_size
    chosen = {key: saved[key.split(".")[0]][key.split(".")[1]] for key in [*SWEPT, "training.steps"]}
    run = Run(corpus.name, config, settings, round(bits, 4), round(seconds, 1), round(whole.cpu_seconds, 1), chosen)
    print(json.dumps(asdict(run)), flush=True)
    return run


def compare(corpus: Path, baseline: Path, budgets: list[float]) -> None:
    small = pretrain(baseline, corpus, "llama3/small", ["training.steps=650"])
    for budget in budgets:
        pretrain(RHEA, corpus, "llama3/auto", [f"training.max_seconds={budget * small.seconds:.1f}"])


def sweep(corpus: Path, seconds: float, keys: list[str], settings: list[str]) -> None:
    """The choices depend on the measured speed. So the width stays, and for a rate also the other sizes and the steps."""
    budget = f"training.max_seconds={seconds}"
    chosen = pretrain(RHEA, corpus, "llama3/auto", [budget, *settings]).chosen
    same_steps = [f"{key}={value}" for key, value in chosen.items() if not key.startswith("optimizer.")]
    for key in keys:
        kept = same_steps if key.startswith("optimizer.") else [budget, f"model.dim={chosen['model.dim']}"]
        for factor in (0.5, 2):
            value = type(chosen[key])(factor * chosen[key])
            if value > 0:
                pretrain(RHEA, corpus, "llama3/auto", [*kept, *settings, f"{key}={value}"])


def plot(results: Path) -> None:
    series: dict[str, list[tuple[float, float]]] = {}
    for line in results.read_text(encoding="utf-8").splitlines():
        run = Run(**json.loads(line))
        if len(run.settings) == 1:
            series.setdefault(f"{run.config} on {run.corpus}", []).append((run.seconds, run.bits_per_byte))
    print(scatter_plot(series, "CPU seconds of training", "held-out bits per byte"))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("command", choices=["compare", "sweep", "plot"])
    parser.add_argument("path", type=Path)
    parser.add_argument("--corpus", choices=list(CORPORA), default="prose")
    parser.add_argument("--baseline", type=Path, default=RHEA, help="the rhea that trains llama3/small")
    parser.add_argument("--budgets", nargs="*", type=float, default=[1 / 6, 1], help="in multiples of the baseline's time")
    parser.add_argument("--seconds", nargs="+", type=float, default=[8, 35, 200], help="the budgets of the sweep")
    parser.add_argument("--keys", nargs="*", choices=SWEPT, default=SWEPT)
    parser.add_argument("--settings", nargs="+", default=[], help="for every run of the sweep, such as model.dim=96")
    arguments = parser.parse_args()
    if arguments.command == "plot":
        plot(arguments.path)
        return
    os.environ["OMP_NUM_THREADS"] = "1"
    corpus = arguments.path / arguments.corpus
    write_corpus(arguments.corpus, corpus)
    if arguments.command == "compare":
        compare(corpus, arguments.baseline, arguments.budgets)
        return
    for seconds in arguments.seconds:
        sweep(corpus, seconds, arguments.keys, arguments.settings)


if __name__ == "__main__":
    main()
