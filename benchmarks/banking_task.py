#!/usr/bin/env python3
"""Prepares and scores a fine-tuning task, BANKING77 intents with SmolLM2-135M-Instruct, and trains its TRL baseline.

BANKING77 is by PolyAI (Casanueva et al. 2020, CC BY 4.0). benchmarks/README.md has the commands.
QVAC fabric is not among the baselines: up to 0.53.0, it cannot fine-tune the Llama architecture.
"""
import argparse
import csv
import json
import random
import time
from pathlib import Path
from typing import Any

Chat = list[dict[str, str]]

MODEL = "HuggingFaceTB/SmolLM2-135M-Instruct"
SYSTEM = ("You route messages for the support desk of an online bank. Read the customer's message and decide what it is about. "
          "Reply with the name of the intent and nothing else, in lower case, with underscores between the words. "
          "Do not greet the customer, do not explain your choice, and never ask a question back.")
EXAMPLES_PER_INTENT = {"train": 8, "test": 2}
SCORING_BATCH_SIZE = 32


def read_intents(path: Path) -> dict[str, list[str]]:
    intents: dict[str, list[str]] = {}
    with path.open(newline="", encoding="utf-8") as file:
        for record in csv.DictReader(file):
            intents.setdefault(record["category"], []).append(record["text"].strip())
    return intents


def make_chat(text: str, intent: str, system: str = SYSTEM) -> Chat:
    turns = [{"role": "user", "content": text}, {"role": "assistant", "content": intent}]
    return [{"role": "system", "content": system}, *turns]


def write_data(source: Path, folder: Path, system: str = SYSTEM) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    rng = random.Random(0)
    for split, count in EXAMPLES_PER_INTENT.items():
        intents = read_intents(source / f"{split}.csv")
        chats = [make_chat(text, intent, system) for intent, texts in intents.items() for text in rng.sample(texts, count)]
        rng.shuffle(chats)
        (folder / f"{split}.jsonl").write_text("".join(json.dumps({"messages": chat}) + "\n" for chat in chats))


def read_chats(path: Path) -> list[Chat]:
    return [json.loads(line)["messages"] for line in path.read_text().splitlines()]


def load_with_unsloth() -> dict[str, Any]:
    """Returns SFTTrainer's model arguments. Call it before importing TRL, which Unsloth patches."""
    import torch
    from unsloth import FastLanguageModel

    model, tokenizer = FastLanguageModel.from_pretrained(MODEL, max_seq_length=1024, dtype=torch.float32, load_in_4bit=False)
    model = FastLanguageModel.get_peft_model(model, r=16, lora_alpha=32, use_gradient_checkpointing=False)
    return {"model": model, "processing_class": tokenizer}


def train_with_trl(folder: Path, epochs: float, packing: bool, unsloth: bool) -> None:
    loaded = load_with_unsloth() if unsloth else None
    from datasets import Dataset
    from peft import LoraConfig
    from trl import SFTConfig, SFTTrainer

    data = Dataset.from_list([{"prompt": chat[:2], "completion": chat[2:]} for chat in read_chats(folder / "train.jsonl")])
    config = SFTConfig(output_dir=str(folder / "trl"), use_cpu=True, bf16=False, gradient_checkpointing=False, learning_rate=5e-4,
                       warmup_steps=5, num_train_epochs=epochs, save_strategy="no", report_to=[],
                       model_init_kwargs=None if unsloth else {"dtype": "float32"}, packing=packing,
                       per_device_train_batch_size=1 if packing else 8)
    lora = LoraConfig(r=16, lora_alpha=32, target_modules="all-linear")
    trainer = SFTTrainer(args=config, train_dataset=data, **(loaded or {"model": MODEL, "peft_config": lora}))
    start = time.process_time()
    print("seconds", trainer.train().metrics["train_runtime"])
    per_epoch = (time.process_time() - start) / trainer.state.epoch
    print(f"CPU seconds per epoch {per_epoch:.0f}, from {trainer.state.global_step} steps")
    trainer.model.save_pretrained(folder / "trl")


def score(folder: Path, adapter: str) -> None:
    from peft import PeftModel
    from transformers import AutoModelForCausalLM, AutoTokenizer

    tokenizer = AutoTokenizer.from_pretrained(MODEL, padding_side="left")
    model = PeftModel.from_pretrained(AutoModelForCausalLM.from_pretrained(MODEL, dtype="float32"), adapter).merge_and_unload()
    chats = sorted(read_chats(folder / "test.jsonl"), key=lambda chat: len(chat[1]["content"]))  # less padding
    correct = 0
    for first in range(0, len(chats), SCORING_BATCH_SIZE):
        batch = chats[first : first + SCORING_BATCH_SIZE]
        inputs = tokenizer.apply_chat_template([chat[:2] for chat in batch], add_generation_prompt=True, padding=True,
                                               return_tensors="pt", return_dict=True)
        tokens = model.generate(**inputs, max_new_tokens=20, do_sample=False)[:, inputs["input_ids"].shape[1] :]
        responses = tokenizer.batch_decode(tokens, skip_special_tokens=True)
        correct += sum(response.strip() == chat[2]["content"] for response, chat in zip(responses, batch, strict=True))
    print(f"accuracy {correct / len(chats):.3f} ({correct} of {len(chats)})")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    data = commands.add_parser("data", help="write train.jsonl and test.jsonl")
    baseline = commands.add_parser("trl", help="train a LoRA adapter with TRL into FOLDER/trl")
    scoring = commands.add_parser("score", help="print an adapter's exact-match accuracy with greedy decoding")
    for command in (data, baseline, scoring):
        command.add_argument("folder", type=Path, help="the task's working folder")
    data.add_argument("source", type=Path, help="the folder with BANKING77's train.csv and test.csv")
    baseline.add_argument("--epochs", type=float, default=1.0)
    baseline.add_argument("--packing", action="store_true", help="one packed sequence of 1,024 tokens per step")
    baseline.add_argument("--unsloth", action="store_true", help="use Unsloth's CPU mode; install it in another environment")
    scoring.add_argument("adapter", help="a PEFT adapter folder")
    arguments = parser.parse_args()
    if arguments.command == "data":
        write_data(arguments.source, arguments.folder)
    elif arguments.command == "trl":
        train_with_trl(arguments.folder, arguments.epochs, arguments.packing, arguments.unsloth)
    else:
        score(arguments.folder, arguments.adapter)


if __name__ == "__main__":
    main()
