#!/usr/bin/env python3
"""Compares generation's CPU time on all threads and on one, while another process keeps a CPU busy."""

import argparse
import os
import statistics
import subprocess
import sys

from banking_task import MODEL
from measure import RHEA, measure


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rhea", default=RHEA, help="another build's program")
    parser.add_argument("--repeats", type=int, default=3)
    arguments = parser.parse_args()
    command = [arguments.rhea, "generate", MODEL, "Once upon a time", "generate.max_new_tokens=48", "generate.temperature=0"]
    ratios = []
    with subprocess.Popen([sys.executable, "-c", "while True: pass"]) as neighbor:
        try:
            os.sched_setaffinity(neighbor.pid, {max(os.sched_getaffinity(0))})
            for _ in range(arguments.repeats):
                one = measure(["env", "OMP_NUM_THREADS=1", *command]).cpu_seconds
                team = measure(["env", "-u", "OMP_NUM_THREADS", *command]).cpu_seconds
                print(f"CPU seconds: {one:.2f} on one thread, {team:.2f} on all", flush=True)
                ratios.append(team / one)
        finally:
            neighbor.kill()
    print(f"median ratio {statistics.median(ratios):.2f}")


if __name__ == "__main__":
    main()
