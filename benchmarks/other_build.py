#!/usr/bin/env python3
"""Compares the CPU time of this build and another. Both run at the same time, on one core, whose speed may vary.

other_build.py OTHER/bin/rhea predict row --run outputs/requests --table examples/requests/test.csv
"""

import argparse
import os
import tempfile
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from banking_task import MODEL
from measure import RHEA, ROOT, Measurement
from speed import works


def works_by_name(grpo_model: Path) -> dict[str, Callable[[works.Inputs], Measurement]]:
    return {
        "predict": works.predict,
        "row": works.served_row,
        "decode": works.long_decoding,
        "small_steps": works.small_steps,
        "qlora_steps": partial(works.small_steps, settings=["model.quantize=q4_0"]),
        "full_steps": partial(works.small_steps, settings=["adapter.kind=none"]),
        "expert_steps": partial(works.small_steps, model=works.MIXTURE, settings=["adapter.targets=all-linear,experts"]),
        "chats": works.lora_on_chats,
        "mixture": partial(works.lora_on_chats, model=works.MIXTURE, epochs=2),
        "first_run": works.first_run,
        "export": works.calibrated_export,
        "long_step": works.lora_step,
        "large_step": partial(works.lora_step, model=works.LARGE_MODEL, tokens=512),
        "grpo": partial(works.grpo_step, model=grpo_model, checkpointing="none"),
        "grpo_checkpointed": partial(works.grpo_step, model=grpo_model, checkpointing="full"),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("other", type=Path)
    parser.add_argument("works", nargs="+", choices=list(works_by_name(Path())))
    parser.add_argument("--run", type=Path, default=ROOT / "outputs/requests", help="of the first tutorial")
    parser.add_argument("--other-run", type=Path, help="for the other build, if it cannot open that run")
    parser.add_argument("--table", type=Path, default=ROOT / "examples/requests/test.csv")
    parser.add_argument("--grpo-model", type=Path, default=MODEL)
    parser.add_argument("--precision", default="auto", help="of this build, except in GRPO")
    arguments = parser.parse_args()
    os.environ["OMP_NUM_THREADS"] = "1"
    os.sched_setaffinity(0, [max(os.sched_getaffinity(0))])
    for name in arguments.works:
        with tempfile.TemporaryDirectory() as first, tempfile.TemporaryDirectory() as second, ThreadPoolExecutor(2) as pool:
            sides = [
                works.Inputs(RHEA, Path(first), arguments.run, arguments.table, arguments.precision),
                works.Inputs(arguments.other, Path(second), arguments.other_run or arguments.run, arguments.table),
            ]
            ours, theirs = pool.map(works_by_name(arguments.grpo_model)[name], sides)
        print(
            f"{name}: {theirs.cpu_seconds / ours.cpu_seconds:.2f} times as fast, {ours.cpu_seconds:.2f} against "
            f"{theirs.cpu_seconds:.2f} CPU s, {ours.peak_gib:.2f} against {theirs.peak_gib:.2f} GiB",
            flush=True,
        )


if __name__ == "__main__":
    main()
