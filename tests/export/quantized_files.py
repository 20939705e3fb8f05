"""Models wide enough for K-quants, and their quantized files as the gguf package reads them."""

import dataclasses
import json
import random

import common
import gguf
import numpy as np
import tiny_base
from safetensors.numpy import save_file


@dataclasses.dataclass
class Shape:
    dim: int = 256
    hidden: int = 256
    layers: int = 8
    tied: bool = True
    experts: int = 0


def write_wide_model(folder, shape):
    """Writes a random Llama, or Mixtral, with the tokenizer of tiny_base."""
    folder.mkdir(parents=True)
    dim, hidden = shape.dim, shape.hidden
    layer = {f"self_attn.{x}_proj": (dim, dim) for x in "qkvo"}
    if shape.experts:
        layer["block_sparse_moe.gate"] = (shape.experts, dim)
        for expert in range(shape.experts):
            sizes = {"w1": (hidden, dim), "w2": (dim, hidden), "w3": (hidden, dim)}
            layer |= {f"block_sparse_moe.experts.{expert}.{name}": size for name, size in sizes.items()}
    else:
        layer |= {"mlp.gate_proj": (hidden, dim), "mlp.up_proj": (hidden, dim), "mlp.down_proj": (dim, hidden)}
    layer |= {"input_layernorm": (dim,), "post_attention_layernorm": (dim,)}
    sizes = {"model.embed_tokens": (tiny_base.VOCAB, dim), "model.norm": (dim,)}
    sizes |= {} if shape.tied else {"lm_head": (tiny_base.VOCAB, dim)}
    sizes |= {f"model.layers.{i}.{name}": size for i in range(shape.layers) for name, size in layer.items()}
    rng = np.random.default_rng(0)
    tensors = {name: rng.normal(0, dim**-0.5, size) if len(size) > 1 else np.ones(size) for name, size in sizes.items()}
    tensors["model.layers.0.self_attn.o_proj"][:3] = [[0.0], [0.25], [-0.25]]  # rows without a range
    save_file({f"{name}.weight": x.astype(np.float32) for name, x in tensors.items()}, folder / "model.safetensors")
    config = dict(
        model_type="mixtral" if shape.experts else "llama",
        vocab_size=tiny_base.VOCAB,
        hidden_size=dim,
        intermediate_size=hidden,
        num_hidden_layers=shape.layers,
        num_attention_heads=2,
        num_key_value_heads=2,
        max_position_embeddings=256,
        tie_word_embeddings=shape.tied,
        bos_token_id=0,
        eos_token_id=0,
    )
    config |= dict(num_local_experts=shape.experts, num_experts_per_tok=2) if shape.experts else {}
    (folder / "config.json").write_text(json.dumps(config))
    tiny_base.write_tokenizer(folder)
    return folder


def write_task(path, count=120):
    """Writes chats whose answers a small model learns within a hundred steps."""
    rng = random.Random(0)
    words = {"a": "red", "b": "green", "c": "blue", "d": "white"}
    asked = [(rng.choice("abcd"), i) for i in range(count)]
    chats = [common.chat(f"{i} {key}", f"It is {words[key]}.") for key, i in asked]
    path.write_text("".join(json.dumps({"messages": messages}) + "\n" for messages in chats))


def types_of(path):
    return {tensor.name: tensor.tensor_type.name for tensor in gguf.GGUFReader(path).tensors}


def values_of(path):
    return {tensor.name: gguf.quants.dequantize(tensor.data, tensor.tensor_type) for tensor in gguf.GGUFReader(path).tensors}


def relative_error(found, exact):
    return float(np.linalg.norm(found - exact) / np.linalg.norm(exact))


def export(model, path, kind, *options, **run_options):
    return common.rhea("export", model, path, "--type", kind, *options, env=common.ONE_THREAD, **run_options)


def scores(folder, *arguments):
    """Returns the metrics of each model that `rhea eval` scores."""
    output = folder / "scores"
    settings = [f"eval.output={output}", "eval.with_base=false", f"dataset.cache_folder={folder}/cache"]
    common.rhea("eval", *arguments, *settings, env=common.ONE_THREAD)
    models = json.loads((output / "results.json").read_text())["models"]
    return [{name: metric["value"] for name, metric in model["metrics"].items()} for model in models]
