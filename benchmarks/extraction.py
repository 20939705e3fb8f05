#!/usr/bin/env python3
"""Runs one epoch of LoRA on an extraction task in Rhea and in TRL, at each precision.

DATA is a JSONL file of prompt and completion, such as Snips (benchmarks/README.md). TRL groups examples by length and
has no activation checkpointing, its fastest setting found. Rhea's time is that of the whole command, and TRL's that of
trainer.train().

With --examples, both train on that many random examples, and both times are those of the steps alone. That suits a larger model:

extraction.py DATA --model HuggingFaceTB/SmolLM2-1.7B-Instruct --examples 32 --rhea auto
"""

import argparse
import json
import random
import re
import statistics
import sys
import tempfile
from pathlib import Path

from banking_task import MODEL
from measure import RHEA, Measurement, measure, seconds_of_steps


def train_with_trl(model: str, data: Path, folder: Path, batch_size: int, precision: str) -> None:
    from datasets import Dataset
    from peft import LoraConfig
    from trl import SFTConfig, SFTTrainer

    records = [json.loads(line) for line in data.read_text().splitlines()]
    chats = [
        {
            "prompt": [{"role": "user", "content": record["prompt"]}],
            "completion": [{"role": "assistant", "content": record["completion"]}],
        }
        for record in records
    ]
    config = SFTConfig(
        output_dir=str(folder),
        use_cpu=True,
        bf16=precision == "bfloat16",
        gradient_checkpointing=False,
        learning_rate=2e-3,
        warmup_steps=5,
        num_train_epochs=1,
        save_strategy="no",
        report_to=[],
        per_device_train_batch_size=batch_size,
        train_sampling_strategy="group_by_length",
        model_init_kwargs={"dtype": precision},
    )
    lora = LoraConfig(r=16, lora_alpha=32, target_modules="all-linear")
    trainer = SFTTrainer(model, args=config, train_dataset=Dataset.from_list(chats), peft_config=lora)
    print(f"\nseconds {trainer.train().metrics['train_runtime']}")


def run_trl(model: str, data: Path, folder: Path, batch_size: int, precision: str) -> Measurement:
    run = measure([sys.executable, __file__, data, "--model", model, "--trl-worker", folder, str(batch_size), precision])
    run.seconds = float(re.findall(r"^seconds (\S+)", run.output, re.MULTILINE)[0])
    return run


def run_rhea(
    model: str, data: Path, folder: Path, precision: str, steps_only: bool, replays: bool = False
) -> tuple[Measurement, list[float]]:
    """Also returns the MFU of each logged step. TRL replays nothing, so Rhea does that only if asked."""
    run = measure(
        [
            RHEA,
            "finetune",
            f"model.path={model}",
            f"dataset.path={data}",
            f"dataset.cache_folder={folder}/cache",
            f"job.dump_folder={folder}/run",
            f"training.mixed_precision_param={precision}",
            "dataset.epochs=1",
            *([] if replays else ["adapter.replay=0"]),
            "validation.enable=false",
            "metrics.log_freq=1",
            *(["result.answers=0"] if steps_only else []),
        ]
    )
    if replays and "Replay is on" not in run.output:
        raise RuntimeError(f"the run did not replay by default:\n{run.output}")
    if steps_only:
        run.seconds = seconds_of_steps(folder / "run")
    return run, [float(mfu) for mfu in re.findall(r"mfu: ([\d.]+)%", run.output)]


def write_sample(data: Path, count: int, folder: Path) -> Path:
    lines = data.read_text().splitlines()
    sample = folder / "sample.jsonl"
    sample.write_text("".join(line + "\n" for line in random.Random(0).sample(lines, min(count, len(lines)))))
    return sample


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--model", default=MODEL)
    parser.add_argument("--examples", type=int, default=0, help="time the steps on so many examples; 0: a whole epoch")
    parser.add_argument("--rhea", nargs="+", default=["float32", "auto"], help="Rhea's precisions")
    parser.add_argument("--trl", nargs="+", default=["float32"], choices=["float32", "bfloat16"], help="the fastest counts")
    parser.add_argument("--trl-worker", nargs=3, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.trl_worker:
        folder, batch_size, precision = arguments.trl_worker
        train_with_trl(arguments.model, arguments.data, Path(folder), int(batch_size), precision)
        return
    with tempfile.TemporaryDirectory() as name:
        model, is_sample = arguments.model, arguments.examples > 0
        data = write_sample(arguments.data, arguments.examples, Path(name)) if is_sample else arguments.data
        ours = {precision: run_rhea(model, data, Path(name) / precision, precision, is_sample) for precision in arguments.rhea}
        steps = len(ours[arguments.rhea[0]][1])
        examples_per_step = round(len(data.read_text().splitlines()) / steps)
        theirs = {precision: run_trl(model, data, Path(name), examples_per_step, precision) for precision in arguments.trl}
    print(f"{model}: {steps} steps of about {examples_per_step} examples")
    for precision, run in theirs.items():
        print(f"TRL, {precision}: {run.seconds:.0f} s, {run.peak_gib:.2f} GiB")
    fastest = min(theirs.values(), key=lambda run: run.seconds)
    for precision, (run, mfus) in ours.items():
        print(
            f"Rhea, {precision}: {run.seconds:.0f} s, {run.peak_gib:.2f} GiB, median MFU {statistics.median(mfus):.0f} %: "
            f"{fastest.seconds / run.seconds:.1f} times as fast, in {run.peak_gib / fastest.peak_gib:.0%} of the memory"
        )


if __name__ == "__main__":
    main()
