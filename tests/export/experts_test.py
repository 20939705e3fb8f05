"""Mixtures of experts in the forms that other programs write, and what must survive their training and export."""

import gguf
import numpy as np
import pytest
import torch
from architectures_test import (
    CHATS,
    FULL,
    check_llama_cpp,
    load,
    logprobs,
    of_tokens,
    require_close,
    require_same_steps,
    served_logprobs,
)
from common import export, finetune
from safetensors.torch import load_file
from tiny_models import FAMILIES, write_model


def rewrite_as_published(source, target):
    """llama.cpp's converter may fuse gate and up, stores the shared expert's gate as a vector, and has no width of an MLP."""
    reader = gguf.GGUFReader(source)
    architecture = reader.fields["general.architecture"].contents()
    writer = gguf.GGUFWriter(target, architecture)
    for name, field in reader.fields.items():
        if not name.startswith("GGUF.") and name not in ("general.architecture", "qwen35moe.feed_forward_length"):
            writer.add_key_value(name, field.contents(), field.types[0], field.types[-1] if len(field.types) > 1 else None)
    tensors = {tensor.name: np.array(tensor.data) for tensor in reader.tensors}
    for name, values in tensors.items():
        if "ffn_gate_exps" in name:
            fused = np.concatenate([values, tensors[name.replace("gate", "up")]], 1)
            writer.add_tensor(name.replace("gate", "gate_up"), fused)
        elif "ffn_up_exps" not in name:
            writer.add_tensor(name, values.reshape(-1) if "inp_shexp" in name else values)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()


@pytest.mark.parametrize("name", ["qwen3_5_moe", "gemma4_moe"])
def test_a_gguf_file_with_fused_experts(tmp_path, name):
    write_model(FAMILIES[name], tmp_path / "base")
    export(tmp_path / "base", tmp_path / "base.gguf")
    rewrite_as_published(tmp_path / "base.gguf", tmp_path / "fused.gguf")
    expected = logprobs(load(tmp_path / "base"))
    check_llama_cpp(FAMILIES[name], tmp_path / "fused.gguf", expected, "the rewritten file in llama.cpp")
    require_close(served_logprobs(tmp_path / "fused.gguf"), of_tokens(expected), "rhea serve")


@pytest.mark.parametrize("name", ["qwen3_5_moe", "gemma4_moe", "lfm2_moe"])
def test_expert_parallelism_trains_as_one_process(tmp_path, name):
    write_model(FAMILIES[name], tmp_path / "base")
    finetune(tmp_path / "base", CHATS, tmp_path / "alone", *FULL, steps=2)
    finetune(tmp_path / "base", CHATS, tmp_path / "split", *FULL, "--nproc", 2, "parallelism.expert_parallel_degree=2", steps=2)
    require_same_steps(tmp_path / "split", tmp_path / "alone", "expert parallelism", steps=[1, 2])


def test_the_choice_bias_is_neither_trained_nor_rounded(tmp_path):
    write_model(FAMILIES["lfm2_moe"], tmp_path / "base")
    finetune(tmp_path / "base", CHATS, tmp_path / "run", *FULL, "optimizer.weight_decay=0.5", "result.dtype=bfloat16", steps=2)
    before, after = (load_file(tmp_path / folder / "model.safetensors") for folder in ("base", "run/model"))
    name = "model.layers.1.feed_forward.expert_bias"
    assert after[name].dtype == torch.float32 and torch.equal(after[name], before[name])


@pytest.mark.parametrize("name", ["qwen3_moe", "granite_moe"])
def test_qlora_quantizes_the_experts(tmp_path, name):
    """The oracle is PEFT, on weights that llama.cpp's Python package has rounded."""
    write_model(FAMILIES[name], tmp_path / "base")
    finetune(tmp_path / "base", CHATS, tmp_path / "run", "model.quantize=q4_0", steps=2)
    model = load(tmp_path / "base", tmp_path / "run/adapter")
    unrounded, q4_0 = logprobs(model), gguf.GGMLQuantizationType.Q4_0
    for path, weight in model.named_parameters():
        if weight.dim() == 3 or "base_layer.weight" in path and "self_attn" in path:
            weight.data = torch.from_numpy(gguf.dequantize(gguf.quantize(weight.data.numpy(), q4_0), q4_0))
    assert (logprobs(model) - unrounded).abs().max() > 0.05
    require_close(served_logprobs(tmp_path / "run"), of_tokens(logprobs(model)), "the run", 5e-3)  # int16 activations
