#!/usr/bin/env python3
"""LoRA and decoding of a mixture of experts with the layers of Qwen3-30B-A3B, beside a dense model, PEFT and llama.cpp.

The weights are random. The dense model has as many active parameters. The text follows Zipf's law, so the experts' loads are
uneven. A step has 512 tokens, with rank 16 on the linear layers and rank 2 on the experts. The sides take turns on one thread.

  steps    two layers in Q4_K_M, in the default precision and in int8
  peft     the same step in transformers and PEFT, at each setting; needs 20 GiB
  decode   one sequence, through each side's server
  full     all 48 layers and the whole vocabulary, on all threads; writes 19 GB
"""

import argparse
import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path

import random_mixture
from measure import RHEA, ROOT, Measurement, measure

ROUNDS = 3
EXPERTS = "adapter.targets=all-linear,experts"


def train(folder: Path, model: Path, *settings: str, steps: int = 3) -> tuple[float, Measurement]:
    """Returns the median seconds of a step. The first one warms up."""
    with tempfile.TemporaryDirectory() as run:
        data = [f"dataset.path={folder}/text.jsonl", "dataset.format=text", f"dataset.cache_folder={folder}/cache"]
        batch = ["training.seq_len=512", "training.local_batch_size=1", "training.global_batch_size=1", f"training.steps={steps}"]
        output = ["metrics.log_freq=1", "validation.enable=false", "result.answers=0", f"job.dump_folder={run}"]
        result = measure([RHEA, "finetune", f"model.path={model}", *data, *batch, *output, *settings])
        lines = map(json.loads, Path(run, "metrics.jsonl").read_text().splitlines())
        times = [line["time"] for line in lines if "grad_norm" in line]
    return statistics.median(after - before for before, after in zip(times, times[1:], strict=False)), result


def compare_steps(folder: Path) -> None:
    mixture, dense = random_mixture.quantized(folder, "mixture"), random_mixture.quantized(folder, "dense")
    for precision in ("auto", "int8"):
        setting = f"training.mixed_precision_param={precision}"
        rounds = [(train(folder, mixture, setting, EXPERTS)[0], train(folder, dense, setting)[0]) for _ in range(ROUNDS)]
        ours, bound = (statistics.median(side) for side in zip(*rounds, strict=True))
        print(f"{precision}: {ours:.2f} s, dense {bound:.2f} s, ratio {ours / bound:.2f}", flush=True)


def compare_with_peft(folder: Path) -> None:
    ours, result = train(folder, random_mixture.quantized(folder, "mixture"), EXPERTS)
    print(f"Rhea: {ours:.2f} s, {result.peak_gib:.1f} GiB", flush=True)
    for dtype in ("float32", "bfloat16"):
        for experts in ("grouped_mm", "eager"):
            options = ["--config", f"{folder}/mixture/config.json", "--experts", experts]
            command = [sys.executable, str(ROOT / "benchmarks/peft_llama.py"), dtype, "1", "512", "2", *options]
            try:
                output = subprocess.run(command, capture_output=True, text=True, check=True, timeout=100 * ours).stdout
            except subprocess.SubprocessError as error:
                print(f"PEFT, {dtype}, {experts}: {type(error).__name__}", flush=True)
                continue
            theirs = json.loads(output.splitlines()[-1])["seconds"][-1]
            print(f"PEFT, {dtype}, {experts}: {theirs:.1f} s, {theirs / ours:.1f} times as long", flush=True)


def milliseconds_per_token(address: str) -> float:
    body = json.dumps({"prompt": "aA", "max_tokens": 128, "temperature": 1, "top_k": 40}).encode()
    request = urllib.request.Request(f"{address}/v1/completions", body, {"Content-Type": "application/json"})
    start = time.perf_counter()
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as reply:
        tokens: int = json.load(reply)["usage"]["completion_tokens"]
    return 1000 * (time.perf_counter() - start) / tokens


def compare_decoding(folder: Path) -> None:
    sys.path[:0] = [str(ROOT / "tests/parity"), str(ROOT / "tests/e2e")]
    import llama_cpp
    from server import serve

    model = random_mixture.quantized(folder, "mixture")
    theirs = llama_cpp.start(model, threads=int(os.environ["OMP_NUM_THREADS"]), context=512, exact=False)
    with serve(model) as ours:
        rounds = [[milliseconds_per_token(address) for address in (ours.url, theirs.listening_address)] for _ in range(9)]
    rhea, llama = (statistics.median(side) for side in zip(*rounds, strict=True))
    print(f"decoding: {rhea:.2f} ms per token, llama.cpp {llama:.2f} ms, ratio {rhea / llama:.2f}", flush=True)


def train_full_size(folder: Path) -> None:
    model = random_mixture.full_size(folder)
    del os.environ["OMP_NUM_THREADS"]
    seconds, result = train(folder, model, EXPERTS)
    print(*re.findall(r"(?:threads|trainable parameters|planned memory).*", result.output), sep="\n")
    print(f"full size: {512 / seconds:.1f} tokens per second, {result.peak_gib:.1f} GiB")


PARTS: dict[str, Callable[[Path], None]] = {
    "steps": compare_steps,
    "peft": compare_with_peft,
    "decode": compare_decoding,
    "full": train_full_size,
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="+", choices=list(PARTS))
    parser.add_argument("--cache", type=Path, help="a folder that keeps the models for later calls")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        for part in arguments.parts:
            os.environ["OMP_NUM_THREADS"] = "1"
            PARTS[part](arguments.cache or Path(temporary))


if __name__ == "__main__":
    main()
