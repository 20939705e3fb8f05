#!/usr/bin/env python3
"""One epoch of DPO with Rhea and with TRL: SmolLM2-135M-Instruct, LoRA of rank 16 on all linear layers, bf16.

PAIRS is a JSONL file with the strings prompt, chosen and rejected. Rhea's time is that of the whole command, with tokenization
and the reference pass; TRL's is that of trainer.train(), without imports, loading and tokenization. TRL's batch has as many pairs
as Rhea's has on average.
"""

import argparse
import json
import re
import resource
import sys
import tempfile
import time
from pathlib import Path

from measure import RHEA, measure

MODEL = "HuggingFaceTB/SmolLM2-135M-Instruct"
LEARNING_RATE = 1e-4


def train_with_trl(pairs: Path, batch_size: int, checkpointing: bool) -> None:
    import torch
    from datasets import Dataset
    from peft import LoraConfig
    from transformers import AutoModelForCausalLM, AutoTokenizer
    from trl import DPOConfig, DPOTrainer

    roles = {"prompt": "user", "chosen": "assistant", "rejected": "assistant"}
    records = [json.loads(line) for line in pairs.read_text().splitlines()]
    chats = [{name: [{"role": role, "content": record[name]}] for name, role in roles.items()} for record in records]
    config = DPOConfig(
        output_dir=str(pairs.parent / "trl"),
        use_cpu=True,
        bf16=True,
        num_train_epochs=1,
        learning_rate=LEARNING_RATE,
        per_device_train_batch_size=batch_size,
        gradient_checkpointing=checkpointing,
        save_strategy="no",
        report_to=[],
    )
    trainer = DPOTrainer(
        AutoModelForCausalLM.from_pretrained(MODEL, dtype=torch.bfloat16),
        args=config,
        train_dataset=Dataset.from_list(chats),
        processing_class=AutoTokenizer.from_pretrained(MODEL),
        peft_config=LoraConfig(r=16, lora_alpha=32, target_modules="all-linear", task_type="CAUSAL_LM"),
    )
    start, cpu_start = time.perf_counter(), time.process_time()
    trainer.train()
    print(f"\nseconds {time.perf_counter() - start} {time.process_time() - cpu_start}")


def compare(pairs: Path, checkpointing: bool) -> None:
    run = pairs.parent / "rhea"
    ours = measure(
        [
            RHEA,
            "dpo",
            f"model.path={MODEL}",
            f"dataset.path={pairs}",
            f"dataset.cache_folder={pairs.parent}/cache",
            f"job.dump_folder={run}",
            f"optimizer.lr={LEARNING_RATE}",
            "dataset.epochs=1",
            "training.mixed_precision_param=bfloat16",
            "validation.enable=false",
        ]
    )
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    our_cpu = usage.ru_utime + usage.ru_stime
    steps = json.loads((run / "metrics.jsonl").read_text().splitlines()[-1])["step"]
    print(f"Rhea: {steps} steps, {ours.seconds:.1f} s, {our_cpu:.1f} s of CPU time, {ours.peak_gib:.2f} GiB", flush=True)

    batch_size = round(len(pairs.read_text().splitlines()) / steps)
    options = ["--checkpointing"] if checkpointing else []
    theirs = measure([sys.executable, __file__, pairs, f"--trl-batch-size={batch_size}", *options])
    seconds, cpu = map(float, re.findall(r"^seconds (\S+) (\S+)", theirs.output, re.MULTILINE)[0])
    print(f"TRL: batches of {batch_size}, {seconds:.1f} s, {cpu:.1f} s of CPU time, {theirs.peak_gib:.2f} GiB")
    print(
        f"Rhea is {seconds / ours.seconds:.1f} times as fast ({cpu / our_cpu:.1f} by CPU time), "
        f"in {ours.peak_gib / theirs.peak_gib:.0%} of the memory"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pairs", type=Path)
    parser.add_argument("--count", type=int, help="use only the first pairs")
    parser.add_argument("--checkpointing", action="store_true", help="TRL's default: less memory, more time")
    parser.add_argument("--trl-batch-size", type=int, help="run only TRL, in this process")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        pairs = Path(folder) / "pairs.jsonl"
        pairs.write_text("".join(arguments.pairs.read_text().splitlines(keepends=True)[: arguments.count]))
        if arguments.trl_batch_size:
            train_with_trl(pairs, arguments.trl_batch_size, arguments.checkpointing)
        else:
            compare(pairs, arguments.checkpointing)


if __name__ == "__main__":
    main()
