#!/usr/bin/env python3
"""Times the same LoRA steps with and without quantization-aware training, in alternating rounds."""

import argparse
import json
import statistics
import tempfile
from pathlib import Path

from banking_task import MODEL
from measure import RHEA, measure

WARMUP_STEPS = 2


def step_seconds(model: str, data: Path, kind: str, steps: int) -> float:
    with tempfile.TemporaryDirectory() as folder:
        settings = [f"model.path={model}", f"dataset.path={data}", f"job.dump_folder={folder}/run", f"model.qat={kind}"]
        settings += [f"training.steps={WARMUP_STEPS + steps}", "metrics.log_freq=1", f"dataset.cache_folder={folder}/cache"]
        measure([RHEA, "finetune", *settings, "validation.enable=false", "eval.enable=false", "result.answers=0"])
        lines = [json.loads(line) for line in Path(folder, "run/metrics.jsonl").read_text().splitlines()]
    times: list[float] = [line["time"] for line in lines if "grad_norm" in line]
    return (times[-1] - times[WARMUP_STEPS - 1]) / steps


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("data", type=Path)
    parser.add_argument("--model", default=MODEL)
    parser.add_argument("--types", nargs="+", default=["q4_0", "q4_k_m"])
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--steps", type=int, default=5)
    arguments = parser.parse_args()
    rounds = [
        {kind: step_seconds(arguments.model, arguments.data, kind, arguments.steps) for kind in ["none", *arguments.types]}
        for _ in range(arguments.rounds)
    ]
    print(f"without QAT: {statistics.median(each['none'] for each in rounds):.2f} s per step")
    for kind in arguments.types:
        added = sorted(each[kind] / each["none"] - 1 for each in rounds)
        print(f"{kind}: {statistics.median(added):+.0%} ({added[0]:+.0%} to {added[-1]:+.0%})")


if __name__ == "__main__":
    main()
