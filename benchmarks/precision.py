#!/usr/bin/env python3
"""Compares the precisions of LoRA with fp32: the first gradient, or the held-out loss after one epoch."""

import argparse
import json
import tempfile
from pathlib import Path

import numpy as np
from banking_task import MODEL
from measure import RHEA, ROOT, measure
from safetensors.numpy import load_file
from speed import works

PLAIN = ["adapter.replay=0", "eval.enable=false", "checkpoint.enable=false", "result.answers=0"]
TASKS = ["requests", "dictionary"]


def finetune(folder: Path, model: str, precision: str, *settings: str) -> Path:
    run = Path(tempfile.mkdtemp(dir=folder))
    files = [f"dataset.path={folder}/train.jsonl", f"dataset.cache_folder={folder}/cache", f"job.dump_folder={run}"]
    measure([RHEA, "finetune", f"model.path={model}", f"training.mixed_precision_param={precision}", *files, *PLAIN, *settings])
    return run


def write_task(folder: Path, task: str) -> None:
    if task == "requests":
        train, test = (works.chats_of(ROOT / f"examples/requests/{name}.csv") for name in ("train", "test"))
    else:
        chats = works.dictionary_chats(180)
        train, test = [chat for i, chat in enumerate(chats) if i % 3], chats[::3]
    for name, records in ("train", train), ("test", test):
        (folder / f"{name}.jsonl").write_text("".join(json.dumps(record) + "\n" for record in records))


def first_gradient(folder: Path, model: str, precision: str, microbatch: int = 2, shares_prefixes: bool = True) -> np.ndarray:
    """After one step of SGD, LoRA's second matrices are a multiple of their gradient."""
    settings = [
        "optimizer.name=SGD",
        "training.steps=1",
        "training.max_norm=0",
        "training.seq_len=256",
        "validation.enable=false",
    ]
    settings += ["training.global_batch_size=2", f"training.local_batch_size={microbatch}"]
    run = finetune(folder, model, precision, *settings, f"training.share_prefixes={str(shares_prefixes).lower()}")
    weights = load_file(run / "adapter/adapter_model.safetensors")
    return np.concatenate([weights[name].ravel() for name in sorted(weights) if "lora_B" in name]).astype(np.float64)


def compare_gradients(folder: Path, model: str) -> None:
    write_task(folder, "requests")
    exact = first_gradient(folder, model, "float32")
    print("| precision | cosine with fp32 | between two splits | the same without shared prefixes |\n|---|---|---|---|")
    for precision in ("float32", "int16", "auto", "bfloat16", "int8"):
        pairs = [[first_gradient(folder, model, precision, size, shares) for size in (2, 1)] for shares in (True, False)]
        cosine = exact @ pairs[0][0] / np.linalg.norm(exact) / np.linalg.norm(pairs[0][0])
        distances = " | ".join(f"{np.linalg.norm(whole - split) / np.linalg.norm(whole):.0e}" for whole, split in pairs)
        print(f"| `{precision}` | {cosine:.5f} | {distances} |", flush=True)


def held_out_loss(folder: Path, model: str, precision: str, seed: int) -> float:
    run = finetune(folder, model, precision, "dataset.epochs=1", f"validation.path={folder}/test.jsonl", f"debug.seed={seed}")
    lines = [json.loads(line) for line in (run / "metrics.jsonl").read_text().splitlines()]
    return float([line["validation_loss"] for line in lines if "validation_loss" in line][-1])


def compare_losses(folder: Path, model: str, tasks: list[str]) -> None:
    print("| task | `float32`, two seeds | `auto` |\n|---|---|---|")
    for task in tasks:
        write_task(folder, task)
        cells = [", ".join(f"{held_out_loss(folder, model, name, seed):.4f}" for seed in (1, 2)) for name in ("float32", "auto")]
        print(f"| {task} | {' | '.join(cells)} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("measure", choices=["gradients", "losses"])
    parser.add_argument("--model", default=MODEL)
    parser.add_argument("--tasks", nargs="+", choices=TASKS, default=TASKS, help="of the losses")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        if arguments.measure == "gradients":
            compare_gradients(Path(folder), arguments.model)
        else:
            compare_losses(Path(folder), arguments.model, arguments.tasks)


if __name__ == "__main__":
    main()
