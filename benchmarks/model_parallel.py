#!/usr/bin/env python3
"""Tensor and pipeline parallelism on two ranks of one thread each, in fp32: Rhea beside PyTorch (pytorch_parallel.py).

Memory is the peak of the larger rank. Both sides have the same microbatches and pipeline stages.
"""

import argparse
import json
import os
import re
import statistics
import sys
import tempfile
from pathlib import Path

from measure import RHEA, measure

# Rows and tokens of a microbatch, layers, and how many of them the head is worth in FLOPs.
WORKS = {"debugmodel": (1, 2048, 6, 0), "134M": (1, 512, 12, 4)}
MICROBATCHES = 4


def run_rhea(kind: str, model: str, steps: int, folder: str) -> tuple[float, float, float]:
    """Returns the seconds of a step, and the measured and the planned GiB."""
    rows, seq, _, head = WORKS[model]
    run = Path(tempfile.mkdtemp(dir=folder))
    settings = f"""parallelism.{kind}_parallel_degree=2 model.flavor={model} model.document_mask=false tokenizer.vocab_size=2048
        dataset.path={folder}/text.txt dataset.cache_folder={folder}/cache training.local_batch_size={rows} training.seq_len={seq}
        training.global_batch_size={MICROBATCHES * rows} training.steps={steps + 1} training.mixed_precision_param=float32
        optimizer.lr=1e-4 lr_scheduler.warmup_steps=0 metrics.log_freq=1 metrics.final_plot=false checkpoint.enable=false
        job.dump_folder={run}""".split()
    if kind == "pipeline":
        stages = "parallelism.pipeline_parallel"
        settings += [f"{stages}_first_stage_less_layers=0", f"{stages}_last_stage_less_layers={head}"]
    result = measure([RHEA, "run", "pretrain", "--nproc", "2", *settings])
    lines = [json.loads(line) for line in (run / "metrics.jsonl").read_text().splitlines()]
    seconds = statistics.median(MICROBATCHES * rows * seq / (2 * line["tps"]) for line in lines[1:])
    return seconds, result.peak_gib, float(re.findall(r"([\d.]+) GiB at most", result.output)[0])


def run_pytorch(kind: str, model: str, steps: int) -> tuple[float, float]:
    rows, seq, layers, head = WORKS[model]
    launcher = [sys.executable, "-m", "torch.distributed.run", "--standalone", "--nproc-per-node=2"]
    sizes = map(str, (MICROBATCHES, rows, seq, steps, (layers + head) // 2))
    result = measure([*launcher, Path(__file__).with_name("pytorch_parallel.py"), kind, model, *sizes])
    return statistics.median(json.loads(re.findall(r'\{"seconds".*', result.output)[0])["seconds"]), result.peak_gib


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--model", choices=WORKS, default="134M")
    parser.add_argument("--kinds", nargs="+", choices=["tensor", "pipeline"], default=["tensor", "pipeline"])
    parser.add_argument("--steps", type=int, default=3, help="timed steps, after one that warms up")
    args = parser.parse_args()
    os.environ["OMP_NUM_THREADS"] = "1"
    print("| parallelism | Rhea s/step | PyTorch s/step | speedup | Rhea GiB | planned GiB | PyTorch GiB |\n" + "|---" * 7 + "|")
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "text.txt").write_text(" ".join(str(i * i) for i in range(100_000)))
        for kind in args.kinds:
            ours, our_gib, planned = run_rhea(kind, args.model, args.steps, folder)
            theirs, their_gib = run_pytorch(kind, args.model, args.steps)
            figures = (ours, theirs, theirs / ours, our_gib, planned, their_gib)
            print(f"| {kind} | {' | '.join(f'{figure:.2f}' for figure in figures)} |", flush=True)


if __name__ == "__main__":
    main()
