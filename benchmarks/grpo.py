#!/usr/bin/env python3
"""GRPO on configs/grpo/larger_number.toml: the first steps beside TRL, or with --learn a whole run and its test score.

Both sides train the same LoRA adapter on the same prompts and rewards, and sample their own completions. Times are CPU seconds on
one thread: of Rhea's whole command, and of TRL's training loop without imports and loading.
"""

import argparse
import json
import os
import re
import sys
import tempfile
import time
import tomllib
from pathlib import Path
from typing import Any

from measure import RHEA, ROOT, measure

CONFIG = ROOT / "configs/grpo/larger_number.toml"


def train_trl(folder: Path, steps: int, dtype: str) -> None:
    from datasets import Dataset
    from peft import LoraConfig
    from trl import GRPOConfig, GRPOTrainer

    config = tomllib.loads(CONFIG.read_text())
    grpo = config["grpo"]

    def reward(completions: list[list[dict[str, str]]], answer: list[str], **_: Any) -> list[float]:
        texts = [messages[0]["content"] for messages in completions]
        return [
            float(text.strip() == wanted) + float(bool(re.search(grpo["regex"], text))) * grpo["reward_weights"][1]
            for text, wanted in zip(texts, answer, strict=True)
        ]

    records = map(json.loads, (folder / "train.jsonl").read_text().splitlines())
    data = Dataset.from_list([record | {"prompt": [{"role": "user", "content": record["prompt"]}]} for record in records])
    arguments = GRPOConfig(
        output_dir=str(folder / "trl"),
        use_cpu=True,
        bf16=dtype == "bfloat16",
        model_init_kwargs={"dtype": dtype},
        gradient_checkpointing=False,
        max_steps=steps,
        per_device_train_batch_size=grpo["group_size"],
        gradient_accumulation_steps=config["training"]["global_batch_size"],
        num_generations=grpo["group_size"],
        max_completion_length=grpo["max_new_tokens"],
        learning_rate=config["optimizer"]["lr"],
        save_strategy="no",
        report_to=[],
    )
    adapter = LoraConfig(r=16, lora_alpha=32, target_modules="all-linear")
    trainer = GRPOTrainer(config["model"]["path"], reward, arguments, data, peft_config=adapter)
    start = time.process_time()
    trainer.train()
    print(f"\nseconds {time.process_time() - start}")


def train_rhea(folder: Path, name: str, *settings: str) -> tuple[float, float]:
    """Returns the CPU seconds and the peak memory."""
    places = [f"dataset.path={folder}/train.jsonl", f"dataset.cache_folder={folder}/cache", f"job.dump_folder={folder}/{name}"]
    before = os.times()
    run = measure([RHEA, "grpo", "--config", CONFIG, *places, *settings])
    after = os.times()
    return after.children_user + after.children_system - before.children_user - before.children_system, run.peak_gib


def compare(folder: Path, steps: int, dtypes: list[str]) -> None:
    print("| dtype | side | CPU seconds per step | peak GiB |\n|---|---|---|---|")
    for dtype in dtypes:
        settings = [f"training.steps={steps}", f"training.mixed_precision_param={dtype}", "validation.enable=false"]
        seconds, peak = train_rhea(folder, dtype, *settings)
        print(f"| {dtype} | Rhea | {seconds / steps:.2f} | {peak:.2f} |", flush=True)
        trl = measure([sys.executable, __file__, dtype, f"--steps={steps}", f"--trl={folder}"])
        seconds = float(re.findall(r"^seconds (\S+)", trl.output, re.MULTILINE)[0])
        print(f"| {dtype} | TRL | {seconds / steps:.2f} | {trl.peak_gib:.2f} |", flush=True)


def learn(folder: Path) -> None:
    seconds, peak = train_rhea(folder, "run", "validation.enable=false")
    print(f"trained in {seconds:.0f} CPU seconds and {peak:.2f} GiB")
    data = [f"dataset.path={folder}/test.jsonl", f"dataset.cache_folder={folder}/cache"]
    print(measure([RHEA, "eval", folder / "run", *data, "eval.kind=generation", f"eval.output={folder}/scores"]).output)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("dtypes", nargs="*", default=["float32", "bfloat16"])
    parser.add_argument("--steps", type=int, default=3)
    parser.add_argument("--learn", action="store_true")
    parser.add_argument("--trl", type=Path, help=argparse.SUPPRESS)
    args = parser.parse_args()
    os.environ["OMP_NUM_THREADS"] = "1"
    if args.trl:
        return train_trl(args.trl, args.steps, args.dtypes[0])
    with tempfile.TemporaryDirectory() as name:
        measure([ROOT / "tools/larger_number.sh", name])
        return learn(Path(name)) if args.learn else compare(Path(name), args.steps, args.dtypes)


if __name__ == "__main__":
    main()
