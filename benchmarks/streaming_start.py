#!/usr/bin/env python3
"""Streams one large file from a mock hub on loopback at 20 MB/s: the time to the first step, and whether a resume is exact."""

import argparse
import gzip
import os
import shutil
import sys
import tempfile
from pathlib import Path

import pyarrow.parquet
from measure import RHEA, ROOT, measure

sys.path.insert(0, str(ROOT / "tests/parity"))
from hub_server import Hub, Repository, encode_texts

BYTES_PER_SECOND = 20e6


def parquet_file(documents: list[str], size: float) -> pyarrow.Buffer:
    """Repeats the documents, in row groups of 1,000 like FineWeb's."""
    table = pyarrow.table({"text": documents})
    sink = pyarrow.BufferOutputStream()
    with pyarrow.parquet.ParquetWriter(sink, table.schema, use_dictionary=False) as writer:
        while sink.tell() < size:
            writer.write_table(table, row_group_size=1000)
    return sink.getvalue()


def gzip_file(documents: list[str], size: float) -> bytes:
    member = gzip.compress(encode_texts("a.json", documents), 4)
    return member * (int(size / len(member)) + 1)


def train(run: Path, steps: int, settings: list[str]) -> float:
    """Starts with empty caches. Returns the seconds of the whole command."""
    cache = run.with_name("cache")
    shutil.rmtree(cache, ignore_errors=True)
    os.environ["HF_HUB_CACHE"] = f"{cache}/hub"
    own = [f"job.dump_folder={run}", f"dataset.cache_folder={cache}", f"training.steps={steps}"]
    return measure([RHEA, "pretrain", *settings, *own]).seconds


def saved_tensors(run: Path) -> list[bytes]:
    files = sorted(run.glob("checkpoint/step-3/*.safetensors"))
    if not files:
        sys.exit(f"{run} has no checkpoint of step 3")
    return [file.read_bytes() for file in files]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("text", type=Path)
    parser.add_argument("tokenizer")
    parser.add_argument("--vocab-size", type=int, default=49152)
    arguments = parser.parse_args()
    text = arguments.text.read_text(errors="replace")
    documents = [text[start : start + 4000] for start in range(0, len(text), 4000)]
    settings = ["dataset.path=hf://datasets/org/web", "dataset.streaming=true", f"tokenizer.path={arguments.tokenizer}"]
    settings += ["model.flavor=debugmodel_tiny", f"model.vocab_size={arguments.vocab_size}", "training.seq_len=128"]
    settings += ["lr_scheduler.total_steps=1000", "checkpoint.enable=true", "metrics.final_sample_tokens=0"]
    for name, make, size in ("train.parquet", parquet_file, 2e9), ("train.json.gz", gzip_file, 3e8):
        repository = Repository({name: make(documents, size)})
        megabytes = repository.entry(name)["size"] / 1e6  # hashes the file before the clock starts
        hub = Hub({"datasets/org/web": repository})
        hub.slow = 100_000 / BYTES_PER_SECOND
        os.environ.update(HF_ENDPOINT=hub.address, no_proxy="127.0.0.1")
        with tempfile.TemporaryDirectory() as folder:
            resumed, calm = Path(folder, "resumed"), Path(folder, "calm")
            seconds = train(resumed, 1, settings)
            print(f"{name}, {megabytes:.0f} MB: one step takes {seconds:.1f} s from the start, and {hub.sent / 1e6:.0f} MB")
            train(resumed, 3, settings)
            train(calm, 3, settings)
            print(f"a resume is bitwise identical: {saved_tensors(resumed) == saved_tensors(calm)}", flush=True)
        hub.close()


if __name__ == "__main__":
    main()
