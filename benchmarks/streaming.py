#!/usr/bin/env python3
"""Streams a text from a mock hub on loopback: time to the first step, and throughput beside the same run on cached tokens."""

import argparse
import json
import os
import statistics
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from measure import RHEA, ROOT, measure

sys.path.insert(0, str(ROOT / "tests/parity"))
from hub_server import Hub, Repository


def shards(text: str, count: int, size: int) -> dict[str, bytes]:
    """Returns JSONL files of about `size` bytes, with documents of 2,000 characters."""
    lines = [json.dumps({"text": text[start : start + 2000]}) + "\n" for start in range(0, len(text), 2000)]
    per_file = max(1, size // 2000)
    distinct = ["".join(lines[start : start + per_file]).encode() for start in range(0, len(lines), per_file)]
    return {f"train-{i:06}.jsonl": distinct[i % len(distinct)] for i in range(count)}


def listed_once(files: dict[str, bytes]) -> Repository:
    """The mock would sort all files for each request."""
    repository = Repository(files)
    entries = repository.tree()
    repository.tree = lambda *_: entries
    return repository


def train(folder: str, tokenizer: str, steps: int, cpus: list[int], overrides: list[str]) -> tuple[float, float, float]:
    """Returns the seconds of the whole command and of its steps after the first, and its peak GiB."""
    run = Path(tempfile.mkdtemp(dir=folder))
    settings = ["--config=llama3/small", f"tokenizer.path={tokenizer}", f"training.steps={steps}", f"job.dump_folder={run}/run"]
    settings += ["metrics.log_freq=1", "metrics.final_sample_tokens=0", "checkpoint.enable=false"]
    pinned = ["taskset", "--cpu-list", ",".join(map(str, cpus))]
    measured = measure([*pinned, RHEA, "pretrain", *settings, f"dataset.cache_folder={run}/cache", *overrides])
    times = [json.loads(line)["time"] for line in (run / "run/metrics.jsonl").read_text().splitlines()]
    return measured.seconds, times[-1] - times[0], measured.peak_gib


def compare(folder: str, tokenizer: str, steps: int, cpus: list[int]) -> float:
    """Runs both at once on half of the CPUs each, so that they meet the same noise. Returns the ratio of their throughputs."""
    cached = [f"dataset.path={folder}/all.jsonl", f"dataset.cache_folder={folder}/cache"]
    streamed = ["dataset.path=hf://datasets/org/files1000", "dataset.streaming=true"]
    half = len(cpus) // 2
    with ThreadPoolExecutor() as pool:
        baseline = pool.submit(train, folder, tokenizer, steps, cpus[:half], cached)
        _, seconds, peak = train(folder, tokenizer, steps, cpus[-half:], streamed)
    ratio = baseline.result()[1] / seconds
    print(f"throughput over that on cached tokens: {ratio:.3f}; peak {peak:.2f} GiB", flush=True)
    return ratio


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("text", type=Path)
    parser.add_argument("tokenizer", help="with a vocabulary that fits llama3/small")
    parser.add_argument("--file-bytes", type=int, default=20_000)
    parser.add_argument("--steps", type=int, default=100)
    parser.add_argument("--rounds", type=int, default=4)
    arguments = parser.parse_args()
    text = arguments.text.read_text(errors="replace")
    sets = {count: shards(text, count, arguments.file_bytes) for count in (1000, 10000, 100000)}
    hub = Hub({f"datasets/org/files{count}": listed_once(files) for count, files in sets.items()})
    hub.page_size = 1000
    cpus = sorted(os.sched_getaffinity(0))
    with tempfile.TemporaryDirectory() as folder:
        os.environ.update(HF_ENDPOINT=hub.address, HF_HOME=f"{folder}/hf", no_proxy="127.0.0.1")
        for count in sets:
            streamed = [f"dataset.path=hf://datasets/org/files{count}", "dataset.streaming=true"]
            seconds = train(folder, arguments.tokenizer, 1, cpus, streamed)[0]
            print(f"{count} files: one step takes {seconds:.1f} s from the start")
        Path(folder, "all.jsonl").write_bytes(b"".join(sets[1000].values()))
        train(folder, arguments.tokenizer, 1, cpus, [f"dataset.path={folder}/all.jsonl", f"dataset.cache_folder={folder}/cache"])
        ratios = []
        for _ in range(arguments.rounds):
            ratios.append(compare(folder, arguments.tokenizer, arguments.steps, cpus))
            cpus.reverse()
        print(f"median: {statistics.median(ratios):.3f}")


if __name__ == "__main__":
    main()
