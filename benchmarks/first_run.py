#!/usr/bin/env python3
"""Time and validation loss of llama3/first_run, which uses Muon, beside the AdamW settings of llama3/small on the same data.

benchmarks/first_run.py [OVERRIDE...]     overrides apply to both runs, for example debug.seed=1
"""

import json
import os
import pathlib
import resource
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[1]
RHEA = pathlib.Path(os.environ.get("RHEA_BIN", ROOT / "build" / "bin")) / "rhea"
SHARED = [
    "dataset.path=/usr/share/dictd/wn.dict.dz",
    r"dataset.document_start=^\S",
    "validation.enable=true",
    "validation.share=0.002",
    "training.max_seconds=0",
]
RUNS = {"AdamW": ["--config", "llama3/small", "validation.freq=500"], "Muon": ["--config", "llama3/first_run"]}


def cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def train(folder: pathlib.Path, options: list[str]) -> tuple[int, float, float, float]:
    """Returns steps, validation loss, seconds and CPU seconds. Each run trains its own tokenizer, as a first run does."""
    command = [str(RHEA), "run", "pretrain", *options, f"job.dump_folder={folder}/run", f"dataset.cache_folder={folder}/cache"]
    start, cpu_start = time.monotonic(), cpu_seconds()
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        sys.exit(result.stderr)
    seconds, cpu = time.monotonic() - start, cpu_seconds() - cpu_start
    last = json.loads((folder / "run/metrics.jsonl").read_text().splitlines()[-1])
    return last["step"], last["validation_loss"], seconds, cpu


def main() -> None:
    print("| optimizer | steps | validation loss | seconds | CPU seconds |\n|---|---|---|---|---|")
    for name, options in RUNS.items():
        with tempfile.TemporaryDirectory() as folder:
            steps, loss, seconds, cpu = train(pathlib.Path(folder), [*options, *SHARED, *sys.argv[1:]])
        print(f"| {name} | {steps:,} | {loss:.3f} | {seconds:.1f} | {cpu:.1f} |", flush=True)


if __name__ == "__main__":
    main()
