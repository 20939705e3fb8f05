"""Runs a command to its end and measures it."""

import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
RHEA = ROOT / "build/bin/rhea"


@dataclass
class Measurement:
    seconds: float
    peak_gib: float
    output: str
    cpu_seconds: float


def measure(command: Sequence[str | Path]) -> Measurement:
    """Exits with the command's output if it fails."""
    with tempfile.TemporaryFile("w+") as log:
        start = time.perf_counter()
        process = subprocess.Popen(command, stdout=log, stderr=log)
        _, status, usage = os.wait4(process.pid, 0)
        seconds = time.perf_counter() - start
        process.returncode = os.waitstatus_to_exitcode(status)
        log.seek(0)
        output = log.read()
    if process.returncode != 0:
        sys.exit(f"{' '.join(map(str, command))} failed:\n{output}")
    return Measurement(seconds, usage.ru_maxrss / 2**20, output, usage.ru_utime + usage.ru_stime)


def seconds_of_steps(run: Path) -> float:
    """Returns a run's training time, without its start and its results."""
    lines = map(json.loads, (run / "metrics.jsonl").read_text().splitlines())
    return float(max(line["time"] for line in lines if "grad_norm" in line))
