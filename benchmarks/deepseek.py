#!/usr/bin/env python3
"""Pre-training of deepseek_v3/debugmodel, on one thread.

speed    a step of 1,024 tokens, beside transformers on the exported model at each of its settings
loads    the busiest expert of any layer in the last steps of a short run, with the balancing bias and without
"""

import argparse
import itertools
import json
import os
import statistics
import tempfile
import time
from pathlib import Path

import torch
from measure import RHEA, measure
from transformers import AutoModelForCausalLM

ROWS, SEQ_LEN = 4, 256
DTYPES = ("float32", "bfloat16")


def pretrain(run: Path, *settings: str) -> list[dict[str, float]]:
    output = [f"job.dump_folder={run}", f"dataset.cache_folder={run.parent}/cache", "metrics.final_sample_tokens=0"]
    measure([RHEA, "pretrain", "--config", "deepseek_v3/debugmodel", "checkpoint.enable=false", *output, *settings])
    return [line for line in map(json.loads, (run / "metrics.jsonl").read_text().splitlines()) if "grad_norm" in line]


def median_step(times: list[float]) -> float:
    return statistics.median(after - before for before, after in itertools.pairwise(times))


def time_transformers(folder: Path, dtype: str, experts: str, compiles: bool) -> float:
    model = AutoModelForCausalLM.from_pretrained(folder, dtype=torch.float32, experts_implementation=experts).train()
    forward = torch.compile(model) if compiles else model
    optimizer = torch.optim.AdamW(model.parameters(), fused=True)
    times = []
    for _ in range(7):
        tokens = torch.randint(model.config.vocab_size, (ROWS, SEQ_LEN))
        with torch.autocast("cpu", torch.bfloat16, enabled=dtype == "bfloat16"):
            loss = forward(input_ids=tokens, labels=tokens, use_cache=False).loss
        loss.backward()
        torch.nn.utils.clip_grad_norm_(model.parameters(), 1.0, foreach=True)
        optimizer.step()
        optimizer.zero_grad()
        times.append(time.perf_counter())
    return median_step(times[1:])


def compare_speed(folder: Path, compiles: bool) -> None:
    for dtype in DTYPES:
        run = folder / dtype
        steps = pretrain(run, f"training.mixed_precision_param={dtype}", "checkpoint.enable=true")
        ours = median_step([step["time"] for step in steps])
        measure([RHEA, "export", run, run / "exported", "--type", "F32"])
        for experts in ("grouped_mm", "eager"):
            theirs = time_transformers(run / "exported", dtype, experts, compiles)
            print(
                f"{dtype}: Rhea {ours:.2f} s, transformers with {experts} {theirs:.2f} s, ratio {theirs / ours:.2f}", flush=True
            )


def compare_loads(folder: Path) -> None:
    for rate in (0.001, 0):
        steps = pretrain(folder / f"rate-{rate}", f"optimizer.expert_bias_rate={rate}", "training.steps=200")[-20:]
        loads, loss = [step["train_max_load"] for step in steps], statistics.mean(step["loss"] for step in steps)
        print(f"rate {rate}: {min(loads):.2f} to {max(loads):.2f} times the mean load, loss {loss:.3f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", choices=["speed", "loads"])
    parser.add_argument("--compile", action="store_true", help="gives transformers torch.compile")
    arguments = parser.parse_args()
    os.environ["OMP_NUM_THREADS"] = "1"
    torch.set_num_threads(1)
    with tempfile.TemporaryDirectory() as folder:
        if arguments.part == "speed":
            compare_speed(Path(folder), arguments.compile)
        else:
            compare_loads(Path(folder))


if __name__ == "__main__":
    main()
