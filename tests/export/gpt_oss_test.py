"""gpt-oss as it is published, with its experts in MXFP4. transformers, the gguf package and llama.cpp each decode them."""

import json
import re

import gguf
import pytest
import torch
from architectures_test import (
    CHATS,
    TOKENS,
    check_llama_cpp,
    load,
    logprobs,
    of_tokens,
    require_close,
    require_same_steps,
    served_logprobs,
)
from common import ONE_THREAD, export, finetune, rhea
from family_models import GPT_OSS_YARN, AutoModelForCausalLM
from llama_cpp import next_token, start, write_f32_copy
from mxfp4_folders import publish_in_mxfp4
from peft import PeftModel
from safetensors.torch import load_file, save_file
from tiny_models import FAMILIES, like, write_model
from transformers import Mxfp4Config

FAMILY = FAMILIES["gpt_oss"]
EXPERTS = "adapter.targets=all-linear,experts"
INT16_TOLERANCE = 5e-3  # quantized weights meet activations in int16


@pytest.fixture(scope="module")
def published(tmp_path_factory):
    folder = tmp_path_factory.mktemp("gpt_oss") / "published"
    write_model(FAMILY, folder)
    return publish_in_mxfp4(folder)


def dequantized(folder):
    options = dict(dtype=torch.float32, quantization_config=Mxfp4Config(dequantize=True))
    return AutoModelForCausalLM.from_pretrained(folder, **options).float()


def expert_types(path):
    return {tensor.tensor_type.name for tensor in gguf.GGUFReader(path).tensors if tensor.name.endswith("_exps.weight")}


def export_as(kind, model, path):
    rhea("export", model, path, "--type", kind, "--no-eval", env=ONE_THREAD)
    return path


def test_the_experts_keep_their_blocks(published, tmp_path):
    expected, path = logprobs(dequantized(published)), export_as("F16", published, tmp_path / "model.gguf")
    require_close(served_logprobs(published), of_tokens(expected), "the folder", INT16_TOLERANCE)
    assert expert_types(path) == {"MXFP4"}
    assert next_token(start(path, threads=1, context=512), TOKENS) == expected[-1].argmax()
    export(path, tmp_path / "back")
    back = load(tmp_path / "back")
    for ours, theirs in zip(back.model.layers, dequantized(published).model.layers, strict=True):
        assert all(map(torch.equal, ours.mlp.experts.parameters(), theirs.mlp.experts.parameters()))
    require_close(served_logprobs(path), of_tokens(logprobs(back)), "the GGUF file", INT16_TOLERANCE)
    write_f32_copy(path, tmp_path / "f32.gguf")  # llama.cpp rounds the activations of MXFP4 to 8 bits
    check_llama_cpp(FAMILY, tmp_path / "f32.gguf", logprobs(back), "the blocks as the gguf package decodes them")


def test_lora_trains_as_on_the_dequantized_weights(published, tmp_path):
    export(published, tmp_path / "plain")
    assert "quantization_config" not in json.loads((tmp_path / "plain/config.json").read_text())
    options = [EXPERTS, "training.global_batch_size=2", "metrics.log_freq=1", "optimizer.lr=1e-3"]
    finetune(tmp_path / "plain", CHATS, tmp_path / "expected", *options, steps=2)
    for name, layout in dict(alone=[], experts=["--nproc", 2, "parallelism.expert_parallel_degree=2"]).items():
        finetune(published, CHATS, tmp_path / name, *options, *layout, steps=2)
        require_same_steps(tmp_path / name, tmp_path / "expected", name, steps=[1, 2])


def test_an_export_does_not_round_the_adapter_away(published, tmp_path):
    finetune(published, CHATS, tmp_path / "run", EXPERTS, steps=3)
    merged = PeftModel.from_pretrained(dequantized(published), tmp_path / "run/adapter").merge_and_unload()
    before, after = (model.model.layers[0].mlp.experts.gate_up_proj for model in (dequantized(published), merged))
    for kind, of_experts in dict(Q4_K_M="Q8_0", Q8_0="Q8_0", BF16="BF16").items():
        assert expert_types(export_as(kind, tmp_path / "run", tmp_path / f"{kind}.gguf")) == {of_experts}
        export(tmp_path / f"{kind}.gguf", tmp_path / kind)
        exported = load(tmp_path / kind).model.layers[0].mlp.experts.gate_up_proj
        assert (exported - after).norm() < 0.15 * (before - after).norm()


def test_an_adapter_on_attention_leaves_the_experts_in_mxfp4(published, tmp_path):
    finetune(published, CHATS, tmp_path / "run")
    assert expert_types(export_as("Q4_0", tmp_path / "run", tmp_path / "tuned.gguf")) == {"MXFP4"}


def test_the_routers_bias_is_saved_in_fp32(published, tmp_path):
    before = load_file(published / "model.safetensors")
    after = load_file(export_as("BF16", published, tmp_path / "bf16") / "model.safetensors")
    name = "model.layers.0.mlp.router.bias"
    assert torch.equal(after[name], before[name]) and after["model.layers.0.mlp.experts.down_proj"].dtype == torch.bfloat16


def test_llama_cpp_rounds_the_ends_of_yarn(tmp_path):
    """Rhea reads such a file as the model was trained."""
    for name, truncate in dict(exact=False, rounded=True).items():
        scaling = GPT_OSS_YARN | dict(truncate=truncate, original_max_position_embeddings=256)  # so that short texts differ
        write_model(like("gpt_oss", "gpt-oss", "gpt_oss", config=dict(rope_parameters=scaling)), tmp_path / name)
    exact, rounded = logprobs(load(tmp_path / "exact")), logprobs(load(tmp_path / "rounded"))
    assert (exact - rounded)[-1].abs().max() > 5e-3
    export(tmp_path / "exact", tmp_path / "exact.gguf")
    check_llama_cpp(FAMILY, tmp_path / "exact.gguf", rounded, "llama.cpp")
    require_close(served_logprobs(tmp_path / "exact.gguf"), of_tokens(exact), "rhea serve")


def test_validate_plans_the_blocks(tmp_path):
    """The experts have 38M weights: 0.02 GiB in MXFP4, and 0.07 in bf16."""
    sizes = dict(num_local_experts=32, hidden_size=256, intermediate_size=768)
    write_model(like("gpt_oss", "gpt-oss", "gpt_oss", config=sizes), tmp_path / "base")
    publish_in_mxfp4(tmp_path / "base")
    (tmp_path / "chats.jsonl").write_text("".join(json.dumps({"messages": messages}) + "\n" for messages in CHATS))
    data = [f"dataset.path={tmp_path}/chats.jsonl", "validation.enable=false", f"job.dump_folder={tmp_path}/run"]
    plan = rhea("validate", "job.recipe=finetune", f"model.path={tmp_path}/base", *data, env=ONE_THREAD).stdout
    assert re.search(r"weights (\S+),", plan)[1] == "0.02"


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (lambda scales: scales[:, :, :1].contiguous(), r"expected MXFP4 blocks \[6, 64, 3, 16\] and scales \[6, 64, 3\]"),
        (lambda scales: scales.float(), "in uint8, found"),
        (lambda _: None, "1 missing: model.layers.1.mlp.experts.down_proj_scales"),
    ],
)
def test_wrong_scales_are_rejected(tmp_path, change, message):
    write_model(FAMILY, tmp_path / "base")
    path, name = publish_in_mxfp4(tmp_path / "base") / "model.safetensors", "model.layers.1.mlp.experts.down_proj_scales"
    tensors = {key: tensor.clone() for key, tensor in load_file(path).items()}
    tensors[name] = change(tensors[name])
    save_file({key: tensor for key, tensor in tensors.items() if tensor is not None}, path)
    assert re.search(message, rhea("generate", tmp_path / "base", "Hi", check=False).stderr)
