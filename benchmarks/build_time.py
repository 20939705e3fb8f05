#!/usr/bin/env python3
"""Measures a first build, and the rebuild after a new config key, in clones that are set up but have no build/ yet.

    build_time.py CLONE [OTHER_CLONE...]

The clones build at the same time, so that a machine whose speed drifts slows them alike. Each gets an empty compiler cache.
"""

import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from measure import Measurement, measure

SECTION = "struct OptimizerConfig {\n"


def measure_builds(clone: Path) -> dict[str, Measurement]:
    header = clone / "rhea/config/train_config.h"
    original = header.read_text()
    if (clone / "build").exists() or SECTION not in original:
        sys.exit(f"{clone} must have no build/, and OptimizerConfig in {header}")
    with tempfile.TemporaryDirectory() as cache:
        command = ["env", f"CCACHE_DIR={cache}", f"{clone}/tools/build.sh", "release", "programs"]
        first = measure(command)
        try:
            header.write_text(original.replace(SECTION, f"{SECTION}  double new_key = 0.0;\n"))
            return {"first build": first, "new key": measure(command)}
        finally:
            header.write_text(original)


def main() -> None:
    clones = [Path(name) for name in sys.argv[1:]]
    if not clones:
        sys.exit(__doc__)
    with ThreadPoolExecutor(len(clones)) as pool:
        results = list(pool.map(measure_builds, clones))
    for clone, builds in zip(clones, results, strict=True):
        for name, build in builds.items():
            ratio = build.cpu_seconds / results[0][name].cpu_seconds
            print(f"{clone}, {name}: {build.cpu_seconds:.0f} CPU s ({ratio:.2f}x), largest job {build.peak_gib:.2f} GiB")


if __name__ == "__main__":
    main()
