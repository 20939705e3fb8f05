#!/usr/bin/env python3
"""Runs the same training with fp32 AdamW, and with bf16 weights and 8-bit moments: step time, memory and held-out loss.

six_bytes.py finetune model.path=MODEL dataset.path=DATA adapter.kind=none training.steps=100
six_bytes.py pretrain --config llama3/small dataset.path=TEXT validation.enable=true
"""

import argparse
import json
import re
import statistics
import tempfile
from itertools import pairwise
from pathlib import Path

from measure import RHEA, measure

BF16, EIGHT_BITS = "training.dtype=bfloat16", "optimizer.name=AdamW8bit"
VARIANTS = {"fp32": [], "both": [BF16, EIGHT_BITS], "bf16": [BF16], "8bit": [EIGHT_BITS]}


def report(name: str, command: list[str]) -> None:
    with tempfile.TemporaryDirectory() as folder:
        run = measure([RHEA, *command, *VARIANTS[name], f"job.dump_folder={folder}/run", "metrics.log_freq=1"])
        lines = [json.loads(line) for line in Path(folder, "run/metrics.jsonl").read_text().splitlines()]
    times = [line["time"] for line in lines if "grad_norm" in line]
    seconds = statistics.median(after - before for before, after in pairwise(times))
    planned = re.findall(r"([\d.]+) GiB at most", run.output)[-1]
    held_out = [line["validation_loss"] for line in lines if "validation_loss" in line]
    loss = f", held-out loss {held_out[-1]:.4f}" if held_out else ""
    print(f"{name}: {seconds:.3f} s per step, peak {run.peak_gib:.2f} GiB of {planned} planned{loss}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--variants", default="fp32,both", help=f"some of {','.join(VARIANTS)}")
    parser.add_argument("command", nargs=argparse.REMAINDER, help="the arguments of rhea")
    arguments = parser.parse_args()
    for name in arguments.variants.split(","):
        report(name, arguments.command)


if __name__ == "__main__":
    main()
