"""Which files `rhea export` reads, writes and leaves alone."""

import dataclasses
import json
import pathlib

import gguf
import numpy as np
from common import chat, export, finetune, require, require_equal
from tiny_models import CHATML, FAMILIES, byte_level, isolated, render, write_model


def exported(root, name, **changes):
    base = pathlib.Path(root) / name
    write_model(dataclasses.replace(FAMILIES[name], **changes), base)
    export(base, base.with_suffix(".gguf"))
    return base.with_suffix(".gguf")


def metadata(path):
    return {key: field.contents() for key, field in gguf.GGUFReader(path).fields.items() if not key.startswith("GGUF.")}


def reexported(path, keys, extra_tensors=()):
    """Exports a copy of the file that has other metadata. Returns the result's metadata and the log."""
    changed, again = path.with_suffix(".changed.gguf"), path.with_suffix(".again.gguf")
    writer = gguf.GGUFWriter(changed, keys["general.architecture"])
    for key, value in keys.items():
        if key != "general.architecture":
            writer.add_key_value(key, value, gguf.GGUFValueType.get_type(value))
    for tensor in gguf.GGUFReader(path).tensors:
        writer.add_tensor(tensor.name, tensor.data)
    for name in extra_tensors:
        writer.add_tensor(name, np.zeros((2, 3, 4, 4), np.float32))
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()
    log = export(changed, again)
    return metadata(again), log.stdout + log.stderr


def without(keys, *parts):
    return {key: value for key, value in keys.items() if not any(part in key for part in parts)}


def reads_ollamas_gemma3(root):
    family = FAMILIES["gemma3"]
    scaled = dict(max_position_embeddings=131072, rope_scaling=dict(rope_type="linear", factor=8.0))
    small = {"gemma3.rope.global.freq_base": 1e6, "gemma3.rope.local.freq_base": 1e4, "gemma3.final_logit_softcapping": 30.0}
    large = {"gemma3.mm.tokens_per_image": 256, "gemma3.vision.block_count": 1}
    for layers, config, own in ((26, {}, small), (6, scaled, large)):
        path = exported(f"{root}/{layers}", "gemma3", layers=layers, config=family.config | config)
        expected = metadata(path)
        keys = without(expected, ".rope.", "epsilon", "chat_template") | own
        for name, surplus in dict(tokens="<image_soft_token>", scores=0.0, token_type=3).items():
            keys[f"tokenizer.ggml.{name}"] = [*keys[f"tokenizer.ggml.{name}"], surplus]
        found, _ = reexported(path, keys, ["v.patch_embedding.weight", "mm.mm_input_projection.weight"])
        require_equal(without(found, "chat_template"), without(expected, "chat_template"), "metadata")
        supplied = dataclasses.replace(family, template=found["tokenizer.chat_template"])
        messages = chat("Hello", "Hi", "And now?", system="Be brief.")
        require_equal(render(supplied, messages), render(family, messages), "prompt")


def reads_ollamas_olmo3(root):
    path = exported(root, "olmo3")
    keys = {key.replace("olmo2.", "olmo3."): value for key, value in metadata(path).items()}
    keys |= {
        "general.architecture": "olmo3",
        "olmo3.rope.scaling.attn_factor": 1.2079441541679836,
        "tokenizer.ggml.pre": "default",
    }
    require_equal(reexported(path, keys)[0], metadata(path), "metadata")


def missing_pre_tokenizer_is_inferred_or_reported(root):
    for name, expected in (("llama3", "llama-bpe"), ("qwen2", "default")):
        path = exported(root, name)
        found, log = reexported(path, without(metadata(path), "tokenizer.ggml.pre"))
        require_equal(found["tokenizer.ggml.pre"], expected, name)
        require(("names no pre-tokenizer" in log) == (expected == "default"), log)


def never_overwrites(root):
    path = exported(root, "smollm2")
    base, modelfile = path.with_suffix(""), path.with_suffix(".Modelfile")
    finetune(base, [chat("Hello", "Hi")], path.parent / "run")
    for model, destination in (
        (base, f"{root}/missing/../smollm2"),
        (f"{root}/run", f"{root}/missing/../smollm2/"),
        (path, f"{root}/missing/../smollm2.gguf"),
        (path, f"{path}/"),
        (path, path),
    ):
        result = export(model, destination, check=False)
        require(result.returncode == 2 and "exists already" in result.stderr, f"{destination}: {result.stdout}{result.stderr}")
    text = modelfile.read_text()
    modelfile.write_text("edited")
    path.unlink()
    export(base, path)
    require_equal((modelfile.read_text(), path.with_suffix(".2.Modelfile").read_text()), ("edited", text), "Modelfiles")


def ministral_keeps_its_layer_types(root):
    types = ["full_attention", "sliding_attention"]
    path = exported(root, "mistral", layers=2, config=dict(layer_types=types, sliding_window=1024))
    config = path.with_suffix("") / "config.json"
    config.write_text(json.dumps(json.loads(config.read_text()) | dict(sliding_window=8)))
    result = export(config.parent, f"{root}/windowed.gguf", check=False)
    require("llama.cpp has no model that computes the same" in result.stderr, result.stderr)


def problems_are_reported_before_training(root):
    cases = [
        (dict(tokenizer=byte_level(isolated(r"\w+"))), "cannot be exported as GGUF"),
        (dict(template=CHATML.replace("<|im_end|>", "<|im_end|>{{ loop.index }}")), "without a Modelfile"),
    ]
    for i, (changes, expected) in enumerate(cases):
        folder = pathlib.Path(root) / str(i)
        write_model(dataclasses.replace(FAMILIES["smollm2"], **changes), folder / "base")
        log = finetune(folder / "base", [chat("Hello", "Hi")], folder / "run")
        require(expected in log.stdout + log.stderr, log.stdout + log.stderr)
