#!/usr/bin/env python3
"""Reading text into packed rows on one core, beside what training takes: is 20 times the debugmodel's speed kept up with?

  benchmarks/reading.py [--megabytes N] [--rounds N]

The documents of benchmarks/tokenization.py as JSONL (plain and gzip) and Parquet (Snappy, Zstandard) are read, encoded with a
byte-level BPE of 2,048 entries, the debugmodel's, and packed into rows of 2,048, by one process bound to one processor. The debugmodel trains in
bf16 with all threads, on the same documents, before and after.
"""
import argparse
import gzip
import json
import os
import pathlib
import statistics
import subprocess
import tempfile

import pyarrow
import pyarrow.parquet

from tokenization import BIN, ROOT, documents, rhea

ENTRIES = 2048  # the debugmodel's
NEEDED = 20  # times the debugmodel's speed


def run(program, *arguments, cores=None):
    command = [BIN / program, *arguments]
    if cores is not None:
        command = ["taskset", "--cpu-list", cores, *command]
    return subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, text=True, check=True).stdout


def trained_tokens_per_second(tokenizer, texts, folder):
    run("rhea", "run", "pretrain", "--config", "llama3/debugmodel", f"tokenizer.path={tokenizer}", f"dataset.path={texts}",
        f"job.dump_folder={folder}", f"dataset.cache_folder={folder}/cache", "training.steps=4", "metrics.final_plot=false",
        "checkpoint.enable=false")
    speeds = [json.loads(line)["tps"] for line in (folder / "metrics.jsonl").read_text().splitlines()]
    return statistics.median(speeds[1:])


def read(tokenizer, texts, packing, folder):
    """Tokens a second: of reading and encoding, of packing what is encoded, of both."""
    result = json.loads(run("rows_benchmark", "--config", ROOT / "configs/llama3/debugmodel.toml", f"tokenizer.path={tokenizer}", f"dataset.path={texts}",
                            f"dataset.packing={packing}", f"dataset.cache_folder={folder}/cache", f"job.dump_folder={folder}", cores="0"))
    tokens, encoding, packing = result["tokens"], result["encoding_seconds"], result["packing_seconds"]
    return tokens / encoding, tokens / packing, tokens / (encoding + packing)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--megabytes", type=int, default=40)
    parser.add_argument("--rounds", type=int, default=3)
    args = parser.parse_args()
    os.environ["NO_COLOR"] = "1"
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        texts = list(documents(args.megabytes))
        lines = "".join(json.dumps({"text": text}) + "\n" for text in texts)
        table = pyarrow.table({"text": texts})
        files = [folder / file for file in ("texts.jsonl", "texts.jsonl.gz", "snappy.parquet", "zstd.parquet")]
        files[0].write_text(lines)
        files[1].write_bytes(gzip.compress(lines.encode(), 6))
        for file in files[2:]:
            pyarrow.parquet.write_table(table, file, compression=file.stem)
        rhea("--train", ENTRIES, "--output", folder / "tokenizer", files[0])
        before = trained_tokens_per_second(folder / "tokenizer", files[0], folder / "before")
        rates = {}
        for round in range(args.rounds):
            for file in files:
                for packing in ("concat", "first_fit", "best_fit"):
                    rate = read(folder / "tokenizer", file, packing, folder / f"{file.name}-{packing}-{round}")
                    rates.setdefault((file.name, packing), []).append(rate)
        after = trained_tokens_per_second(folder / "tokenizer", files[0], folder / "after")
        needed = NEEDED * max(before, after)
        print(f"The debugmodel trains at {before:,.0f} tokens a second before and {after:,.0f} after: {NEEDED} times that is {needed:,.0f}.\n")
        print("| from | into rows by | reading and encoding, tok/s | packing, tok/s | both | of what is needed |\n|---|---|---|---|---|---|")
        for (file, packing), measured in rates.items():
            reading, rows, both = (statistics.median(column) for column in zip(*measured))
            print(f"| {file} | {packing} | {reading:,.0f} | {rows:,.0f} | {both:,.0f} | {both / needed:.1f} x |")


if __name__ == "__main__":
    main()
