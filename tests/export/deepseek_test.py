"""DeepSeek and GLM in the forms in which they are published."""

import dataclasses
import itertools
import json
import re

import gguf
import numpy as np
import pytest
import torch
from architectures_test import check_llama_cpp, load, logprobs, of_tokens, require_close, served_logprobs
from common import ONE_THREAD, chat, export, finetune, rhea
from episode_setup import ENVIRONMENT, with_environment
from grpo_setup import completions
from safetensors.torch import load_file, save_file
from stand_ins import first_document, published
from tiny_models import FAMILIES, write_model
from transformers import AutoConfig, AutoModelForCausalLM

SHARED = dict(attention_bias=False, hidden_act="silu", kv_lora_rank=512, qk_rope_head_dim=64, tie_word_embeddings=False)
DEEPSEEK = SHARED | dict(aux_loss_alpha=0.001, ep_size=1, moe_layer_freq=1, seq_aux=True, max_position_embeddings=163840)
YARN = dict(type="yarn", factor=40, beta_fast=32, beta_slow=1, original_max_position_embeddings=4096)
PUBLISHED = {
    "deepseek_v2": dict(
        DEEPSEEK,
        hidden_size=2048,
        intermediate_size=10944,
        num_hidden_layers=27,
        num_attention_heads=16,
        num_key_value_heads=16,
        q_lora_rank=None,
        first_k_dense_replace=1,
        moe_intermediate_size=1408,
        n_routed_experts=64,
        n_shared_experts=2,
        num_experts_per_tok=6,
        n_group=1,
        topk_group=1,
        topk_method="greedy",
        scoring_func="softmax",
        norm_topk_prob=False,
        rope_theta=10000,
        rope_scaling=dict(YARN, mscale=0.707, mscale_all_dim=0.707),
    ),
    "deepseek_v3": dict(
        DEEPSEEK,
        num_nextn_predict_layers=1,
        topk_method="noaux_tc",
        scoring_func="sigmoid",
        rope_scaling=dict(YARN, mscale=1.0, mscale_all_dim=1.0),
    ),
    "glm4_moe_lite": dict(
        SHARED,
        num_nextn_predict_layers=1,
        topk_method="noaux_tc",
        first_k_dense_replace=1,
        partial_rotary_factor=1.0,
        rope_theta=1000000,
        rope_scaling=None,
    ),
}


@pytest.mark.parametrize("model_type", PUBLISHED)
def test_a_published_config_has_the_parameters_of_transformers(tmp_path, model_type):
    (tmp_path / "config.json").write_text(json.dumps(PUBLISHED[model_type] | dict(model_type=model_type)))
    with torch.device("meta"):
        model = AutoModelForCausalLM.from_config(AutoConfig.from_pretrained(tmp_path))
    plan = rhea("validate", "job.recipe=pretrain", f"model.config={tmp_path}", "--memory=100000").stdout
    assert re.search(r"^parameters +(\S+)", plan, re.MULTILINE)[1] == f"{sum(map(torch.numel, model.state_dict().values())):,}"


def test_layers_for_multi_token_prediction_are_skipped(tmp_path):
    write_model(FAMILIES["glm4_moe_lite"], tmp_path / "base")
    expected, path = logprobs(load(tmp_path / "base")), tmp_path / "base/model.safetensors"
    extra = {f"model.layers.3.{name}.weight": torch.ones(2, 2) for name in ("eh_proj", "self_attn.o_proj")}
    save_file({name: values.clone() for name, values in load_file(path).items()} | extra, path)
    require_close(served_logprobs(tmp_path / "base"), of_tokens(expected), "rhea serve")


def rewrite(source, target, settings, change_tensors):
    """A setting of None is left out. `change_tensors` maps the arrays by name to others, which may be (blocks, type)."""
    reader, writer = gguf.GGUFReader(source), gguf.GGUFWriter(target, "deepseek2")
    for name, field in reader.fields.items():
        value = settings.get(name.removeprefix("deepseek2."), field.contents())
        if not name.startswith("GGUF.") and name != "general.architecture" and value is not None:
            writer.add_key_value(name, value, field.types[0], field.types[-1] if len(field.types) > 1 else None)
    for name, values in change_tensors({tensor.name: np.array(tensor.data) for tensor in reader.tensors}).items():
        data, kind = values if isinstance(values, tuple) else (values, None)
        writer.add_tensor(name, data, raw_dtype=kind)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()


def joined(tensors):
    for name in [name for name in tensors if "attn_k_b" in name]:
        halves = tensors.pop(name).transpose(0, 2, 1), tensors.pop(name.replace("k_b", "v_b"))
        tensors[name.replace("k_b", "kv_b")] = np.concatenate(halves, 1).reshape(-1, halves[1].shape[-1])
    return tensors


def test_an_older_gguf_file_has_one_matrix_for_keys_and_values(tmp_path):
    family = dataclasses.replace(FAMILIES["deepseek_v2"], config={})  # as V2-Lite, with one projection for the queries
    write_model(family, tmp_path / "base")
    export(tmp_path / "base", tmp_path / "base.gguf")
    sizes = dict(head_count_kv=4, key_length=48, value_length=32, key_length_mla=None, value_length_mla=None)
    absent = dict.fromkeys(["expert_gating_func", "expert_weights_norm", "expert_group_count", "expert_group_used_count"])
    settings = {f"attention.{name}": size for name, size in sizes.items()} | absent
    rewrite(tmp_path / "base.gguf", tmp_path / "older.gguf", settings, joined)
    expected = logprobs(load(tmp_path / "base"))
    check_llama_cpp(family, tmp_path / "base.gguf", expected, "the export in llama.cpp")
    check_llama_cpp(family, tmp_path / "older.gguf", expected, "the rewritten file in llama.cpp")
    require_close(served_logprobs(tmp_path / "older.gguf"), of_tokens(expected), "rhea serve")


def test_the_halves_may_be_quantized(tmp_path):
    write_model(FAMILIES["deepseek_v3"], tmp_path / "base")
    export(tmp_path / "base", tmp_path / "base.gguf")
    kind = gguf.GGMLQuantizationType.Q4_0

    def with_halves(name, convert):
        def change(tensors):
            return tensors | {key: convert(gguf.quantize(tensors[key], kind)) for key in tensors if re.search("attn_[kv]_b", key)}

        rewrite(tmp_path / "base.gguf", tmp_path / name, {}, change)
        return torch.tensor(served_logprobs(tmp_path / name))

    rounded = with_halves("rounded.gguf", lambda blocks: gguf.dequantize(blocks, kind))
    assert (rounded - of_tokens(logprobs(load(tmp_path / "base")))).abs().max() > 0.01
    require_close(with_halves("blocks.gguf", lambda blocks: (blocks, kind)), rounded, "Q4_0")


def test_groups_that_llama_cpp_ranks_otherwise_are_not_exported(tmp_path):
    write_model(FAMILIES["deepseek_v2"], tmp_path / "base")
    config = tmp_path / "base/config.json"
    config.write_text(
        json.dumps(json.loads(config.read_text()) | dict(topk_method="group_limited_greedy", n_group=4, topk_group=2))
    )
    result = rhea("export", tmp_path / "base", tmp_path / "base.gguf", check=False)
    assert result.returncode != 0 and "no model that computes the same" in result.stderr


@pytest.mark.parametrize("name", ["deepseek_v3", "glm4_moe_lite"])
def test_a_flipped_choice_does_not_fail_the_check_of_the_result(tmp_path, name):
    """With bf16 weights, some of the probe's tokens go to other experts in the written model."""
    write_model(FAMILIES[name], tmp_path / "base")
    chats = [{"messages": chat(f"Add {i} and 1", f"It is {i + 1}.")} for i in range(40)]
    (tmp_path / "chats.jsonl").write_text("".join(json.dumps(record) + "\n" for record in chats))
    settings = ["model.path=base", "dataset.path=chats.jsonl", "adapter.kind=none", "training.dtype=bfloat16", "result.answers=0"]
    for steps in range(1, 5):
        length = [f"training.steps={steps}", "training.global_batch_size=4", "eval.enable=false"]
        rhea("finetune", *settings, *length, f"job.dump_folder=run-{steps}", cwd=tmp_path, env=ONE_THREAD)
        assert (tmp_path / f"run-{steps}/model/model.safetensors").exists()


ROLES = "[gMASK] <sop> <|system|> <|user|> <|assistant|> <|observation|>"
GLM = dataclasses.replace(FAMILIES["glm4_moe_lite"], template=published("glm4moe"), eos="<|endoftext|>", special=ROLES)
CALL = {"type": "function", "function": {"name": "look", "arguments": {"at": "sky"}}}
CALLING = [{"role": "user", "content": "A"}, {"role": "assistant", "content": "", "tool_calls": [CALL]}]


@pytest.mark.parametrize(
    "messages",
    [chat("A", "B", "C", "D"), CALLING, [*CALLING, {"role": "tool", "content": "C"}, {"role": "assistant", "content": "D"}]],
)
def test_glm_learns_to_end_its_turn(tmp_path, messages):
    """The oracle is TRL's variant of the template, which writes and marks these tokens."""
    tokenizer = write_model(GLM, tmp_path / "base")
    (tmp_path / "marked.jinja").write_text(published("glm4moe_training"))

    def trained_roles(run, *settings):
        finetune(tmp_path / "base", [messages], tmp_path / run, "dataset.train_on=assistant", "result.answers=0", *settings)
        targets = itertools.compress(*first_document(tmp_path / f"{run}-cache"))
        return [token for token in map(tokenizer.id_to_token, targets) if token in ROLES.split()]

    assert trained_roles("own") == trained_roles("marked", f"dataset.chat_template={tmp_path}/marked.jinja") != []


@pytest.mark.parametrize(
    ("role", "expected"), [("user", "B<|user|>\nok 1"), ("tool", "B<|user|><|observation|>\n<tool_response>")]
)
def test_a_reply_to_glm_keeps_its_role(tmp_path, role, expected):
    tokenizer = write_model(GLM, tmp_path / "base")
    ends = [tokenizer.token_to_id(token) for token in ("<|endoftext|>", "<|user|>", "<|observation|>")]
    (tmp_path / "base/generation_config.json").write_text(json.dumps({"eos_token_id": ends}))
    finetune(tmp_path / "base", [chat("A", "B")], tmp_path / "tuned", "adapter.kind=none", "result.answers=0", steps=20)
    environment = with_environment(tmp_path)
    (tmp_path / "environment.py").write_text(ENVIRONMENT.replace('"role": "user"', f'"role": "{role}"'))
    (tmp_path / "prompts.jsonl").write_text(json.dumps({"prompt": [{"role": "user", "content": "A"}]}) + "\n")
    step = ["training.steps=1", "validation.enable=false", "grpo.temperature=0.1", "grpo.max_new_tokens=60", "result.answers=0"]
    files = ["model.path=tuned", "dataset.path=prompts.jsonl", "dataset.cache_folder=cache", "job.dump_folder=run"]
    rhea("grpo", *files, *step, *environment, "grpo.save_completions_freq=1", cwd=tmp_path, env=ONE_THREAD)
    assert expected in completions(tmp_path / "run", 1)[0]["completion"]
