#!/usr/bin/env python3
"""Measures the README's table on SmolLM2-135M and a Granite mixture.

Each baseline runs at several settings, and its fastest counts. It needs the run of the first tutorial, and 20 GiB for PEFT's
long sequence.
"""

import argparse
import json
import re
import sys
import tempfile
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

import extraction
from banking_task import MODEL
from measure import RHEA, ROOT, Measurement, measure
from speed import works

CPU_INFO = Path("/proc/cpuinfo").read_text()
# PyTorch emulates bf16 many times more slowly than it computes fp32.
BASELINE_DTYPES = ["float32", "bfloat16"] if "bf16" in CPU_INFO else ["float32"]
PRECISIONS = ["auto", "int8"] if "avx2" in CPU_INFO else ["auto"]
CHATS_PER_STEP = 12  # about as many as Rhea packs


def run_script(name: str, *arguments: object) -> Measurement:
    """Returns the last of the times that the script prints."""
    run = measure([sys.executable, ROOT / "benchmarks" / name, *map(str, arguments)])
    return replace(run, seconds=json.loads(re.findall(r'^{"seconds".*', run.output, re.MULTILINE)[0])["seconds"][-1])


def write_chats(inputs: works.Inputs) -> Path:
    path = inputs.folder / "chats.jsonl"
    path.write_text("".join(json.dumps(record) + "\n" for record in works.chats_of(inputs.table)))
    return path


def chats_in_rhea(inputs: works.Inputs, model: str = MODEL, replays: bool = False) -> Measurement:
    return extraction.run_rhea(model, write_chats(inputs), inputs.folder, inputs.precision, steps_only=True, replays=replays)[0]


def chats_in_trl(inputs: works.Inputs, dtype: str, model: str = MODEL) -> dict[str, Measurement]:
    return {f"TRL, {dtype}": extraction.run_trl(model, write_chats(inputs), inputs.folder, CHATS_PER_STEP, dtype)}


def document_in_peft(_inputs: works.Inputs, dtype: str) -> dict[str, Measurement]:
    arguments = [dtype, 1, works.LONG, 2, "--config", MODEL]  # the second step counts
    return {
        f"PEFT, {dtype}, eager": run_script("peft_llama.py", *arguments),
        f"PEFT, {dtype}, compiled": run_script("peft_llama.py", *arguments, "--compile"),
    }


def predict_in_transformers(inputs: works.Inputs, dtype: str) -> dict[str, Measurement]:
    prompts = inputs.folder / "prompts.json"
    prompts.write_text(json.dumps(works.requests_of(inputs.table)))
    arguments = [inputs.run / "adapter", prompts, dtype]
    return {
        f"transformers, {dtype}, batches of {size}": run_script("speed/transformers_predict.py", *arguments, size)
        for size in (32, 64)
    }


RunRhea = Callable[[works.Inputs], Measurement]
RunBaselines = Callable[[works.Inputs, str], dict[str, Measurement]]
WORKS: dict[str, tuple[RunRhea, RunBaselines]] = {
    "chats": (chats_in_rhea, chats_in_trl),
    "replay": (partial(chats_in_rhea, replays=True), chats_in_trl),
    "mixture": (partial(chats_in_rhea, model=works.MIXTURE), partial(chats_in_trl, model=works.MIXTURE)),
    "document": (works.lora_step, document_in_peft),
    "predict": (works.predict, predict_in_transformers),
}


def compare(work: str, inputs: works.Inputs) -> None:
    run_rhea, run_baselines = WORKS[work]
    runs: dict[str, Measurement] = {}
    for dtype in BASELINE_DTYPES:
        runs |= run_baselines(inputs, dtype)
    fastest = min(run.seconds for run in runs.values())
    for precision in PRECISIONS:
        folder = Path(tempfile.mkdtemp(dir=inputs.folder))
        runs[f"Rhea, {precision}"] = run_rhea(replace(inputs, folder=folder, precision=precision))
    for name, run in runs.items():
        print(f"| {work} | {name} | {run.seconds:.1f} | {fastest / run.seconds:.2f} | {run.peak_gib:.2f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--works", nargs="+", choices=list(WORKS), default=list(WORKS))
    parser.add_argument("--run", type=Path, default=ROOT / "outputs/requests", help="of the first tutorial")
    parser.add_argument("--table", type=Path, default=ROOT / "examples/requests/test.csv")
    arguments = parser.parse_args()
    if "predict" in arguments.works and not (arguments.run / "adapter").is_dir():
        parser.error(f"{arguments.run} has no adapter: follow docs/getting_started.md, or give --run")
    print(*re.findall(r"model name\s*: (.*)", CPU_INFO)[:1])
    print("| work | program | seconds | speedup | peak GiB |\n|---|---|---|---|---|")
    for work in arguments.works:
        with tempfile.TemporaryDirectory() as folder:
            compare(work, works.Inputs(RHEA, Path(folder), arguments.run, arguments.table))


if __name__ == "__main__":
    main()
