#!/usr/bin/env python3
"""Measures a first build, and the rebuild after a new optimizer key, in clones that are set up but have no build/ yet.

    build_time.py CLONE [OTHER_CLONE...]

CPU seconds vary with the machine's load. So the clones start each kind of build together, and a faster clone repeats it until the
slowest has finished. Every build gets an empty compiler cache.
"""

import shutil
import sys
import tempfile
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import fmean

from measure import Measurement, measure

HEADER = "rhea/config/train_config.h"
SECTION = "struct OptimizerConfig {\n"


def build(clone: Path) -> Measurement:
    with tempfile.TemporaryDirectory() as cache:
        run = measure(["env", f"CCACHE_DIR={cache}", f"{clone}/tools/build.sh", "release", "programs"])
    if "Cannot download" in run.output:
        sys.exit(f"{clone} was built without a dependency:\n{run.output}")
    return run


def first_build(clone: Path) -> Measurement:
    if (clone / "build").exists():
        shutil.rmtree(clone / "build")
    return build(clone)


def new_key(clone: Path) -> Measurement:
    header = clone / HEADER
    original = header.read_text()
    try:
        header.write_text(original.replace(SECTION, f"{SECTION}  double new_key = 0.0;\n"))
        return build(clone)
    finally:
        header.write_text(original)


def run_together(step: Callable[[Path], Measurement], clones: list[Path]) -> list[list[Measurement]]:
    unfinished = set(clones)

    def repeat(clone: Path) -> list[Measurement]:
        try:
            runs = [step(clone)]
        finally:
            unfinished.discard(clone)
        while unfinished:
            runs.append(step(clone))
        return runs

    with ThreadPoolExecutor(len(clones)) as pool:
        return list(pool.map(repeat, clones))


def mean_cpu_seconds(runs: list[Measurement], shared_seconds: float) -> float:
    """Weights each run by the part of it during which all clones were building. The rest of a last run has less load."""
    weights = []
    for run in runs:
        overlap = min(run.seconds, shared_seconds)
        weights.append(overlap / run.seconds)
        shared_seconds -= overlap
    return fmean([run.cpu_seconds for run in runs], weights)


def compare(name: str, step: Callable[[Path], Measurement], clones: list[Path]) -> None:
    results = run_together(step, clones)
    shared_seconds = max(runs[0].seconds for runs in results)
    baseline = mean_cpu_seconds(results[0], shared_seconds)
    for clone, runs in zip(clones, results, strict=True):
        mean = mean_cpu_seconds(runs, shared_seconds)
        each = ", ".join(f"{run.cpu_seconds:.0f}" for run in runs)
        peak = max(run.peak_gib for run in runs)
        print(f"{clone}, {name}: {mean:.0f} CPU s ({mean / baseline:.3f}x; runs: {each}), largest job {peak:.2f} GiB", flush=True)


def main() -> None:
    clones = [Path(name) for name in sys.argv[1:]]
    if not clones:
        sys.exit(__doc__)
    for clone in clones:
        if (clone / "build").exists() or SECTION not in (clone / HEADER).read_text():
            sys.exit(f"{clone} must have no build/, and OptimizerConfig in {HEADER}")
    compare("first build", first_build, clones)
    compare("new key", new_key, clones)


if __name__ == "__main__":
    main()
