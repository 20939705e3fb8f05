#!/usr/bin/env python3
"""CPU time and private memory of a first start and of a resume, on a small corpus and a large one.

  .venv/bin/python benchmarks/corpus_resume.py [--format megatron|llmc|text] [--documents 160000 16000000] [SETTING...]

Each start trains a tiny model for one step. Resumes are medians, and their ratios are to the first corpus.
"""

import argparse
import json
import os
import re
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

BIN = Path(os.environ.get("RHEA_BIN", Path(__file__).resolve().parents[1] / "build/bin"))
BOS, EOS = 298, 299
TINY = """model.flavor=debugmodel_tiny model.vocab_size=300 training.seq_len=32 training.local_batch_size=1
    training.mixed_precision_param=float32 lr_scheduler.warmup_steps=0 checkpoint.enable=true metrics.final_plot=false"""


def write_tokenizer(folder: Path) -> None:
    """Token i is the word wi."""
    special = {"<s>": BOS, "</s>": EOS}
    tokenizer = {
        "added_tokens": [{"id": number, "content": text, "special": True} for text, number in special.items()],
        "pre_tokenizer": {"type": "WhitespaceSplit"},
        "model": {"type": "WordLevel", "vocab": {f"w{i}": i for i in range(BOS)} | special, "unk_token": "w0"},
    }
    folder.mkdir()
    (folder / "tokenizer.json").write_text(json.dumps(tokenizer))
    (folder / "tokenizer_config.json").write_text(json.dumps({"bos_token": "<s>", "eos_token": "</s>"}))


def write_megatron_index(path: Path, lengths: NDArray[np.int64]) -> None:
    with path.open("wb") as file:
        file.write(b"MMIDIDX\0\0" + struct.pack("<QBQQ", 1, 8, len(lengths), len(lengths) + 1))
        lengths.astype("<i4").tofile(file)
        (2 * (np.cumsum(lengths) - lengths)).tofile(file)
        np.arange(len(lengths) + 1).tofile(file)


def write_corpus(folder: Path, kind: str, documents: int, length: int) -> None:
    folder.mkdir()
    if kind == "text":
        (folder / "a.jsonl").write_text((json.dumps({"text": " ".join(["w1"] * length)}) + "\n") * documents)
        return
    with (folder / "a.bin").open("wb") as file:
        if kind == "megatron":
            file.truncate(2 * documents * length)  # sparse
            write_megatron_index(folder / "a.idx", np.full(documents, length))
        else:
            file.write(struct.pack("<256i", 20240520, 1, documents * (length + 1), *[0] * 253))
            np.tile(np.array([1] * length + [EOS], "<u2"), documents).tofile(file)


@dataclass
class Cost:
    cpu_seconds: float
    private_mib: float
    mapped_mib: float


def measure_start(settings: list[str]) -> Cost:
    """Samples the memory, because the kernel keeps no peak of its private part."""
    peaks = {"RssAnon": 0.0, "RssFile": 0.0}
    with tempfile.TemporaryFile("w+") as log:
        environment = os.environ | {"OMP_NUM_THREADS": "1"}
        process = subprocess.Popen([BIN / "rhea-pretrain", *settings], stdout=log, stderr=log, env=environment)
        ended = 0
        while not ended:
            for name, kib in re.findall(r"(RssAnon|RssFile):\s+(\d+)", Path(f"/proc/{process.pid}/status").read_text()):
                peaks[name] = max(peaks[name], int(kib) / 1024)
            time.sleep(0.002)
            ended, status, usage = os.wait4(process.pid, os.WNOHANG)
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode != 0:
            log.seek(0)
            sys.exit(log.read())
    return Cost(usage.ru_utime + usage.ru_stime, peaks["RssAnon"], peaks["RssFile"])


def settings_for(folder: Path) -> list[str]:
    places = {"tokenizer.path": "tokenizer", "dataset.path": "data", "dataset.cache_folder": "cache", "job.dump_folder": "run"}
    return [*TINY.split(), *(f"{key}={folder / name}" for key, name in places.items())]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--format", choices=["megatron", "llmc", "text"], default="megatron")
    parser.add_argument("--documents", type=int, nargs="+", default=[160_000, 16_000_000])
    parser.add_argument("--tokens", type=int, default=12, help="of each document")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("settings", nargs="*")
    arguments = parser.parse_args()
    print("| documents | first start, CPU s | private MiB | resume, CPU s | private MiB |\n|---|---|---|---|---|")
    seconds, mib = [], []
    for documents in arguments.documents:
        with tempfile.TemporaryDirectory() as name:
            folder = Path(name)
            write_tokenizer(folder / "tokenizer")
            write_corpus(folder / "data", arguments.format, documents, arguments.tokens)
            settings = [*settings_for(folder), *arguments.settings]
            first, *resumes = (measure_start([*settings, f"training.steps={i + 1}"]) for i in range(arguments.rounds + 1))
        seconds.append(statistics.median(cost.cpu_seconds for cost in resumes))
        mib.append(statistics.median(cost.private_mib for cost in resumes))
        print(
            f"| {documents:,} | {first.cpu_seconds:.2f} | {first.private_mib:.0f} "
            f"| {seconds[-1]:.2f} ({seconds[-1] / seconds[0]:.2f}x) | {mib[-1]:.0f} ({mib[-1] / mib[0]:.2f}x) |"
        )


if __name__ == "__main__":
    main()
