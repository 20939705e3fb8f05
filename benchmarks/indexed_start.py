"""Measures the first start of a tiny run on indexed examples, by their number. Build the target indexed_runner first.

python benchmarks/indexed_start.py 1000000 40000000
"""

import argparse
import os
import statistics
import tempfile

from measure import RHEA, Measurement, measure

VALIDATIONS = {
    "none": ["validation.enable=false"],
    "a share of 0.01, ten batches": ["validation.enable=true", "validation.steps=10"],
    "1,000 examples": ["validation.enable=true", "validation.max_examples=1000"],
}


def start_anew(settings: list[str]) -> Measurement:
    with tempfile.TemporaryDirectory() as folder:
        folders = [f"job.dump_folder={folder}/run", f"dataset.cache_folder={folder}/cache"]
        return measure([RHEA, "run", RHEA.parent / "indexed_runner", "training.steps=2", *folders, *settings])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("examples", type=int, nargs="*", default=[1_000_000, 40_000_000])
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    for name, settings in VALIDATIONS.items():
        for examples in arguments.examples:
            os.environ.update(EXAMPLES=str(examples), OMP_NUM_THREADS="1")
            runs = [start_anew(settings) for _ in range(arguments.rounds)]
            seconds = statistics.median(run.cpu_seconds for run in runs)
            peak = max(run.peak_gib for run in runs)
            print(f"validation: {name}; {examples:,} examples: {seconds:.2f} CPU seconds, {peak:.2f} GiB")


if __name__ == "__main__":
    main()
