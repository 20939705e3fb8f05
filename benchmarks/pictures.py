#!/usr/bin/env python3
"""Measures fine-tuning of SmolVLM-256M-Instruct on a CSV file with the columns image and text.

    pictures.py speed train.csv              three epochs of LoRA at one tile, in Rhea and in transformers with PEFT
    pictures.py score test.csv EXPORT        the character error rate of an exported folder or GGUF file in its own runtime
"""

import argparse
import base64
import csv
import json
import os
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

from measure import RHEA, measure

MODEL = "HuggingFaceTB/SmolVLM-256M-Instruct"
EPOCHS, BATCH, TOKENS = 3, 4, 40
PROMPT = [{"role": "user", "content": [{"type": "image"}]}]


def read_rows(table: Path) -> list[tuple[str, str]]:
    with open(table, encoding="utf-8") as file:
        return [(str(table.parent / row["image"]), row["text"]) for row in csv.DictReader(file)]


def load(name: str | Path) -> tuple[Any, Any]:
    from transformers import AutoModelForImageTextToText, AutoProcessor

    return AutoModelForImageTextToText.from_pretrained(name, dtype="float32"), AutoProcessor.from_pretrained(name)


def train_with_peft(table: Path) -> None:
    """The encoder is frozen, and only the responses get logits."""
    import torch
    from peft import LoraConfig, get_peft_model

    torch.set_flush_denormal(True)
    model, processor = load(MODEL)
    model = get_peft_model(model, LoraConfig(r=16, lora_alpha=32, target_modules=r".*text_model.*_proj"))
    optimizer = torch.optim.AdamW([weight for weight in model.parameters() if weight.requires_grad], fused=True)
    prompt = processor.apply_chat_template(PROMPT, add_generation_prompt=True)
    rows = read_rows(table) * EPOCHS
    for first in range(0, len(rows), BATCH):
        images = [[image] for image, _ in rows[first : first + BATCH]]
        responses = [f" {text}<end_of_utterance>\n" for _, text in rows[first : first + BATCH]]
        options = {"padding": True, "return_tensors": "pt"}
        texts = [prompt + response for response in responses]
        inputs = processor(text=texts, images=images, do_image_splitting=False, do_resize=False, **options)
        labels = processor.tokenizer(responses, **options).input_ids
        logits = model(**inputs, use_cache=False, logits_to_keep=labels.shape[1] + 1).logits[:, :-1]
        padding = processor.tokenizer.pad_token_id
        torch.nn.functional.cross_entropy(logits.flatten(0, 1), labels.flatten(), ignore_index=padding).backward()
        optimizer.step()
        optimizer.zero_grad()


def compare_speed(table: Path) -> None:
    from huggingface_hub.constants import HF_HOME

    with tempfile.TemporaryDirectory() as folder:
        os.environ.update(HF_HOME=HF_HOME, XDG_CACHE_HOME=folder)
        settings = [f"model.path={MODEL}", f"dataset.path={table}", "dataset.inputs=image", "dataset.outputs=text"]
        settings += [f"dataset.epochs={EPOCHS}", "validation.enable=false", f"dataset.cache_folder={folder}/tokens"]
        commands: dict[str, list[str | Path]] = {
            "Rhea": [RHEA, "finetune", *settings, f"job.dump_folder={folder}/first"],
            "Rhea again": [RHEA, "finetune", *settings, f"job.dump_folder={folder}/second"],
            "transformers with PEFT": [sys.executable, __file__, "peft", table],
        }
        for name, command in commands.items():
            result = measure(command)
            print(f"{name}: {result.cpu_seconds:.0f} CPU s, {result.peak_gib:.2f} GiB", flush=True)


def transformers_reader(folder: Path) -> Callable[[str], str]:
    model, processor = load(folder)
    prompt = processor.apply_chat_template(PROMPT, add_generation_prompt=True)

    def read(image: str) -> str:
        inputs = processor(text=prompt, images=[image], return_tensors="pt")
        ids = model.generate(**inputs, max_new_tokens=TOKENS, do_sample=False)[0, inputs.input_ids.shape[1] :]
        return str(processor.decode(ids, skip_special_tokens=True))

    return read


def llama_cpp_reader(gguf: Path) -> Callable[[str], str]:
    import xllamacpp

    params = xllamacpp.CommonParams()
    params.model.path, params.mmproj.path = str(gguf), str(gguf.with_name(f"mmproj-{gguf.name}"))
    params.cpuparams.n_threads = params.cpuparams_batch.n_threads = int(os.environ.get("OMP_NUM_THREADS", "2"))
    params.n_ctx, params.n_parallel, params.warmup, params.verbosity = 2048, 1, False, -1
    server = xllamacpp.Server(params)

    def read(image: str) -> str:
        url = "data:image/jpeg;base64," + base64.b64encode(Path(image).read_bytes()).decode()
        messages = [{"role": "user", "content": [{"type": "image_url", "image_url": {"url": url}}]}]
        reply = server.handle_chat_completions({"messages": messages, "max_tokens": TOKENS, "temperature": 0})
        return str(reply["choices"][0]["message"]["content"])

    return read


def score(table: Path, export: Path) -> None:
    from nltk import edit_distance

    read = llama_cpp_reader(export) if export.suffix == ".gguf" else transformers_reader(export)
    edits, characters = 0, 0
    for image, text in read_rows(table):
        response = read(image).strip()
        edits += edit_distance(response, text)
        characters += len(text)
        print(json.dumps({"text": text, "response": response, "rate_so_far": round(edits / characters, 4)}), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("measurement", choices=["speed", "peft", "score"])
    parser.add_argument("table", type=Path)
    parser.add_argument("export", type=Path, nargs="?")
    arguments = parser.parse_args()
    if arguments.measurement == "speed":
        compare_speed(arguments.table)
    elif arguments.measurement == "peft":
        train_with_peft(arguments.table)
    else:
        score(arguments.table, arguments.export)


if __name__ == "__main__":
    main()
