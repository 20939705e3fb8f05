"""Writes random models with the layers of Qwen3-30B-A3B, and a text for them."""

import itertools
import json
import random
import string
from pathlib import Path

import gguf
import numpy as np
import torch
from measure import RHEA, measure
from tokenizers import Tokenizer, decoders, models, pre_tokenizers
from transformers import AutoConfig, AutoModelForCausalLM

WORDS = ["".join(pair) for pair in itertools.product(string.ascii_lowercase, string.ascii_uppercase)]
LAYERS = dict(hidden_size=2048, num_hidden_layers=2, num_attention_heads=32, num_key_value_heads=4, head_dim=128, vocab_size=1024)
CONFIGS: dict[str, dict[str, object]] = {
    "mixture": dict(
        model_type="qwen3_moe", num_experts=128, num_experts_per_tok=8, moe_intermediate_size=768, norm_topk_prob=True
    ),
    "dense": dict(model_type="qwen3", intermediate_size=8 * 768),
}


def write_tokenizer(folder: Path) -> None:
    """Each word is one token. The first 256 tokens are bytes, and those after the words are special."""
    vocabulary = {token: index for index, token in enumerate([*sorted(pre_tokenizers.ByteLevel.alphabet()), *WORDS])}
    tokenizer = Tokenizer(models.BPE(vocabulary, [(word[0], word[1]) for word in WORDS]))
    tokenizer.pre_tokenizer, tokenizer.decoder = pre_tokenizers.ByteLevel(add_prefix_space=False), decoders.ByteLevel()
    tokenizer.add_special_tokens([f"<{index}>" for index in range(len(vocabulary), LAYERS["vocab_size"])])
    tokenizer.save(str(folder / "tokenizer.json"))
    (folder / "tokenizer_config.json").write_text(json.dumps({"eos_token": "<1023>"}))


def write_text(path: Path) -> None:
    generator, zipf = random.Random(0), [1 / rank for rank in range(1, len(WORDS) + 1)]
    path.write_text("".join(json.dumps({"text": "".join(generator.choices(WORDS, zipf, k=511))}) + "\n" for _ in range(40)))


def write_weights(folder: Path, name: str) -> None:
    """Large embeddings let the token decide its experts. Only words have large logits, so that a sample does not end."""
    with torch.device("meta"):
        model = AutoModelForCausalLM.from_config(AutoConfig.for_model(**LAYERS, **CONFIGS[name]), dtype=torch.bfloat16)
    torch.manual_seed(0)
    for path, weight in model.to_empty(device="cpu").named_parameters():
        if weight.dim() == 1:
            weight.data.fill_(1)
        else:
            weight.data.normal_(0, 1 if "embed" in path else 0.02)
    model.lm_head.weight.data[:256] = model.lm_head.weight.data[256 + len(WORDS) :] = 0
    model.save_pretrained(folder)


def quantized(folder: Path, name: str) -> Path:
    """Returns the Q4_K_M file of the mixture or the dense model. Its Hugging Face folder lies beside it."""
    path = folder / f"{name}.gguf"
    if not path.exists():
        write_weights(folder / name, name)
        write_tokenizer(folder / name)
        write_text(folder / "text.jsonl")
        measure([RHEA, "export", folder / name, path, "--type", "Q4_K_M"])
    return path


def full_size(folder: Path, layers: int = 48, vocab_size: int = 151936) -> Path:
    """Repeats the mixture's two layers and the rows of its tables. One layer has down projections in Q6_K, as half of 48 do."""
    path, reader = folder / "full.gguf", gguf.GGUFReader(quantized(folder, "mixture"))
    if path.exists():
        return path
    added = range(LAYERS["vocab_size"], vocab_size)
    values = {name: field.contents() for name, field in reader.fields.items() if not name.startswith("GGUF.")}
    values |= {"qwen3moe.block_count": layers, "qwen3moe.vocab_size": vocab_size}
    values["tokenizer.ggml.tokens"] += [f"[PAD{index}]" for index in added]
    values["tokenizer.ggml.token_type"] += [int(gguf.TokenType.UNUSED)] * len(added)
    writer = gguf.GGUFWriter(path, values.pop("general.architecture"))
    for name in values.keys() & reader.fields.keys():
        types = reader.fields[name].types
        writer.add_key_value(name, values[name], types[0], types[-1] if len(types) > 1 else None)
    for tensor in reader.tensors:
        if tensor.name.startswith("blk."):
            _, first, rest = tensor.name.split(".", 2)
            for layer in range(int(first), layers, 2):
                writer.add_tensor(f"blk.{layer}.{rest}", tensor.data, raw_dtype=tensor.tensor_type)
        else:
            data = tensor.data if tensor.data.ndim == 1 else np.resize(tensor.data, (vocab_size, tensor.data.shape[1]))
            writer.add_tensor(tensor.name, data, raw_dtype=tensor.tensor_type)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()
    return path
