#!/usr/bin/env python3
"""LoRA on a random model of gpt-oss-20b's full size, in the published form: a Hugging Face folder with its experts in MXFP4.

The text follows Zipf's law, so the experts' loads are uneven. A step has 512 tokens, with rank 16 on attention and rank 4 on the
experts. It takes three steps on all threads, and writes 14 GB.
"""

import argparse
import json
import re
import tempfile
from pathlib import Path

import torch
from experts import EXPERTS, train
from random_mixture import write_text, write_tokenizer
from safetensors.torch import save_file
from transformers import AutoConfig, AutoModelForCausalLM

LAYERS = 24


def random_tensors(name: str, shape: torch.Size) -> dict[str, torch.Tensor]:
    """Large embeddings let the token decide its experts. The exponents give the experts' weights a deviation near 0.02."""
    if len(shape) == 3:
        blocks = (shape[0], shape[2], shape[1] // 32)
        return {
            f"{name}_blocks": torch.randint(256, (*blocks, 16), dtype=torch.uint8),
            f"{name}_scales": torch.randint(119, 121, blocks, dtype=torch.uint8),
        }
    values = torch.empty(shape, dtype=torch.bfloat16)
    return {name: values.fill_(1) if "norm" in name else values.normal_(0, 10 if "embed" in name else 0.02)}


def write_weights(folder: Path) -> None:
    """All layers have the same values, each in a file of its own."""
    config = AutoConfig.for_model("gpt_oss", num_hidden_layers=LAYERS, num_local_experts=32)
    with torch.device("meta"):
        parameters = dict(AutoModelForCausalLM.from_config(config).named_parameters())
    config.quantization_config = {"quant_method": "mxfp4"}
    config.save_pretrained(folder)
    torch.manual_seed(0)
    first_layer: dict[str, torch.Tensor] = {}
    others: dict[str, torch.Tensor] = {}
    for name, parameter in parameters.items():
        if ".layers." not in name:
            others |= random_tensors(name, parameter.shape)
        elif ".layers.0." in name:
            first_layer |= random_tensors(name, parameter.shape)
    layers = [{name.replace(".0.", f".{layer}."): values for name, values in first_layer.items()} for layer in range(LAYERS)]
    files = {f"model-{number}.safetensors": tensors for number, tensors in enumerate([others, *layers])}
    for file, tensors in files.items():
        save_file(tensors, folder / file)
    weight_map = {name: file for file, tensors in files.items() for name in tensors}
    (folder / "model.safetensors.index.json").write_text(json.dumps({"weight_map": weight_map}))


def train_full_size(folder: Path) -> None:
    model = folder / "gpt-oss-20b"
    if not model.exists():
        write_weights(model)
        write_tokenizer(model)
        write_text(folder / "text.jsonl")
    seconds, result = train(folder, model, EXPERTS)
    print(*re.findall(r"(?:threads|trainable parameters|planned memory).*", result.output), sep="\n")
    print(f"gpt-oss-20b: {512 / seconds:.1f} tokens per second, {result.peak_gib:.1f} GiB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cache", type=Path, help="a folder that keeps the model for later calls")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        train_full_size(arguments.cache or Path(temporary))


if __name__ == "__main__":
    main()
