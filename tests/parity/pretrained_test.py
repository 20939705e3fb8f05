"""Published models against transformers: logits, greedy text and the folder that is written again.

For each family transformers makes a random model with everything that goes wrong easily: heads whose size is not dim / heads, fewer
key-value heads, windows shorter than the text, norm weights that are not one. Each config.json is tried as transformers 5 writes it,
and as 4 did, without the keys that have the family's defaults.
"""
import json
import os
import shutil
import subprocess

import pytest
import torch
from safetensors.torch import load_file, save_file
from transformers import AutoConfig, AutoModelForCausalLM
from program import BIN, forked

torch.set_num_threads(1)  # the models are too small for two
SEQ, DOCUMENTS, NEW_TOKENS = 80, (0, 17, 49), 64
SIZES = dict(vocab_size=256, hidden_size=64, intermediate_size=112, num_hidden_layers=4, num_attention_heads=4, num_key_value_heads=2,
             max_position_embeddings=512, head_dim=24, pad_token_id=None, bos_token_id=None, eos_token_id=None)
LLAMA3 = dict(rope_type="llama3", rope_theta=10000.0, factor=8.0, low_freq_factor=1.0, high_freq_factor=4.0,
              original_max_position_embeddings=64)
YARN = dict(rope_type="yarn", rope_theta=500000.0, factor=8.0, original_max_position_embeddings=64, beta_fast=16.0)
LINEAR = dict(rope_type="linear", rope_theta=1000000.0, factor=4.0)
LONG = dict(rope_type="longrope", rope_theta=10000.0, partial_rotary_factor=0.75, short_factor=[1.0 + i / 20 for i in range(6)],
            long_factor=[1.0 + i for i in range(6)])

CASES = {
    "llama": dict(model_type="llama", attention_bias=True, mlp_bias=True, rope_parameters=LLAMA3),
    "llama_tied": dict(model_type="llama", num_key_value_heads=4, tie_word_embeddings=True, in_parts=True, dtype=torch.bfloat16),
    "mistral": dict(model_type="mistral", sliding_window=12),
    "qwen2": dict(model_type="qwen2", use_sliding_window=True, sliding_window=12, max_window_layers=2, rope_parameters=dict(YARN)),
    "qwen3": dict(model_type="qwen3", rope_parameters=LINEAR),
    "gemma3_text": dict(model_type="gemma3_text", num_hidden_layers=7, sliding_window=12, query_pre_attn_scalar=32,
                        rope_parameters=dict(full_attention=LINEAR, sliding_attention=dict(rope_type="default", rope_theta=10000.0))),
    "gemma3": dict(model_type="gemma3", num_hidden_layers=7, sliding_window=12, query_pre_attn_scalar=24),
    "olmo2": dict(model_type="olmo2"),
    "olmo3": dict(model_type="olmo3", sliding_window=12,
                  rope_parameters=dict(full_attention=dict(YARN), sliding_attention=dict(rope_type="default", rope_theta=500000.0))),
    "phi3": dict(model_type="phi3", sliding_window=12),
    "phi4": dict(model_type="phi3", head_dim=16, tie_word_embeddings=True, original_max_position_embeddings=256, rope_parameters=dict(LONG),
                 trained_with="short"),
    "phi4_tuned_long": dict(model_type="phi3", head_dim=16, original_max_position_embeddings=256, rope_parameters=dict(LONG),
                            trained_with="long"),
    "phi4_long": dict(model_type="phi3", head_dim=16, original_max_position_embeddings=32, rope_parameters=dict(LONG)),
    "smollm3": dict(model_type="smollm3"),
    "gpt2": dict(model_type="gpt2"),
}


def make_config(case):
    options = {k: v for k, v in CASES[case].items() if k not in ("in_parts", "dtype", "trained_with")}
    kind = options.pop("model_type")
    if kind == "gpt2":
        return AutoConfig.for_model("gpt2", vocab_size=256, n_embd=64, n_layer=4, n_head=4, n_positions=512, bos_token_id=None,
                                    eos_token_id=None)
    if kind == "gemma3":
        vision = dict(model_type="siglip_vision_model", hidden_size=16, intermediate_size=16, num_hidden_layers=1, num_attention_heads=2,
                      image_size=32, patch_size=16)
        return AutoConfig.for_model("gemma3", text_config=SIZES | options, vision_config=vision, mm_tokens_per_image=4)
    return AutoConfig.for_model(kind, **(SIZES | options))


def make_model(case):
    torch.manual_seed(sum(case.encode()))
    config = make_config(case)
    model = AutoModelForCausalLM.from_config(config, dtype=torch.float32).eval()
    with torch.no_grad():
        for name, parameter in model.named_parameters():
            if parameter.dim() == 1:
                is_plain_norm = "norm" in name or "ln_" in name
                offset = 1 if is_plain_norm and name.endswith("weight") and "gemma" not in case else 0
                parameter.copy_(offset + (0.05 if name.endswith("bias") else 0.3) * torch.randn_like(parameter))
            else:  # small embeddings, or a tied head sees nothing but the last token
                scale = 0.2 if "embed" in name or "wte" in name else 1.5
                parameter.copy_(torch.randn_like(parameter) * scale * parameter.shape[-1] ** -0.5)
    return model


def as_transformers_4(config, kind):
    """The older keys, and none that has the family's default."""
    inner = config.get("text_config", config)
    rope = inner.pop("rope_parameters", None)
    if rope and "full_attention" in rope:
        near, far = rope["sliding_attention"], rope["full_attention"]
        inner["rope_theta"] = far["rope_theta"]
        if "gemma" in kind:
            inner["rope_local_base_freq"] = near["rope_theta"]
            inner["sliding_window_pattern"] = 6
        rope = far
        del inner["layer_types"]
    if rope:
        rope = dict(rope)
        inner["rope_theta"] = rope.pop("rope_theta")
        inner |= {"partial_rotary_factor": rope.pop("partial_rotary_factor")} if "partial_rotary_factor" in rope else {}
        if rope["rope_type"] == "longrope":
            rope["type"] = rope.pop("rope_type")
            rope.pop("original_max_position_embeddings", None)
        inner["rope_scaling"] = None if rope.get("rope_type") == "default" else rope
    inner["torch_dtype"] = inner.pop("dtype", None)
    defaults = AutoConfig.for_model(inner["model_type"])
    for key in list(inner):
        if key != "model_type" and key in vars(defaults) and vars(defaults)[key] == inner[key]:
            del inner[key]
    return config


def logits_of(model, tokens):
    with torch.no_grad():
        return model(input_ids=tokens).logits


def greedy(model, prompt):
    with torch.no_grad():
        return model.generate(prompt, attention_mask=torch.ones_like(prompt), max_new_tokens=NEW_TOKENS, do_sample=False, eos_token_id=None,
                              pad_token_id=0)


def with_long_factors(folder):
    """The model of a folder with LongRoPE's long factors for texts of any length."""
    config = AutoConfig.from_pretrained(folder)
    config.rope_parameters["short_factor"] = config.rope_parameters["long_factor"]
    return AutoModelForCausalLM.from_pretrained(folder, config=config, dtype=torch.float32).eval()


def prepare(folder, case):
    """Writes the model and what the runner is to read; returns what it should compute."""
    model = make_model(case).to(CASES[case].get("dtype", torch.float32))
    model.save_pretrained(folder, max_shard_size="100KB" if CASES[case].get("in_parts") else "1GB")
    if "dtype" in CASES[case]:
        model = AutoModelForCausalLM.from_pretrained(folder, dtype=torch.float32).eval()
    if "trained_with" in CASES[case]:
        with open(f"{folder}/rhea.json", "w") as file:
            json.dump({"rope_factors": CASES[case]["trained_with"]}, file)
    if case in ("phi4_long", "phi4_tuned_long"):  # the context selects them for the first, and the fine-tune for the second
        model = with_long_factors(folder)
    tokens = torch.randint(256, (1, SEQ))
    starts = torch.zeros(1, SEQ, dtype=torch.int32)
    for start in DOCUMENTS:
        starts[0, start:] = start
    save_file({"tokens": tokens, "starts": starts, "prompt": tokens[:, :40].clone()}, f"{folder}/inputs.safetensors",
              metadata={"max_seq_len": str(SIZES["max_position_embeddings"])})
    ends = DOCUMENTS[1:] + (SEQ,)
    expected = {"logits": logits_of(model, tokens), "greedy": greedy(model, tokens[:, :40])}
    expected["packed"] = torch.cat([logits_of(model, tokens[:, a:b]) for a, b in zip(DOCUMENTS, ends)], 1)
    older = folder + "_4"
    shutil.copytree(folder, older)
    with open(f"{folder}/config.json") as file:
        config = as_transformers_4(json.load(file), case)
    with open(f"{older}/config.json", "w") as file:
        json.dump(config, file)
    return expected


def tensors_of(folder):
    tensors = {}
    for name in os.listdir(folder):
        if name.startswith("model") and name.endswith(".safetensors"):
            tensors |= load_file(f"{folder}/{name}")
    return {n.replace("language_model.model.", "model.").replace("model.language_model.", "model."): t for n, t in tensors.items()
            if "vision_tower" not in n and "multi_modal_projector" not in n}


def check(folder, expected):
    problems = []
    outputs = load_file(f"{folder}/outputs.safetensors")
    for name, wanted in expected.items():
        if name == "greedy":
            if not torch.equal(outputs[name], wanted):
                problems.append(f"greedy text differs from token {int((outputs[name] != wanted).nonzero()[0][1])} on")
            continue
        error = ((outputs[name] - wanted).abs().max() / wanted.abs().max()).item()
        if not error <= 1e-5:
            problems.append(f"{name}: {error:.1e} apart")
    before, after = tensors_of(folder), tensors_of(f"{folder}/saved")
    if before.keys() != after.keys():
        problems.append(f"other tensors are saved: {sorted(before.keys() ^ after.keys())[:5]}")
    problems += [f"{n} is saved with other values" for n in before.keys() & after.keys() if not torch.equal(before[n].float(), after[n])][:3]
    if folder.endswith("_4"):
        return problems
    # Another layout of the same weights (Phi-3's joined matrices in parts) may be rounded otherwise.
    for saved, tolerance in (("saved", 0), ("written", 1e-6)):
        again = AutoModelForCausalLM.from_pretrained(f"{folder}/{saved}", dtype=torch.float32).eval()
        inputs = load_file(f"{folder}/inputs.safetensors")
        if not torch.allclose(logits_of(again, inputs["tokens"]), expected["logits"], rtol=0, atol=tolerance * expected["logits"].abs().max()):
            problems.append(f"{saved}: transformers computes other logits")
    return problems


@pytest.mark.parametrize("case", CASES)
def test_family(tmp_path, case):
    folders = [f"{tmp_path}/{case}", f"{tmp_path}/{case}_4"]
    expected = prepare(folders[0], case)
    subprocess.run(**forked(BIN / "pretrained_runner", *folders), check=True)
    problems = [f"{os.path.basename(folder)}: {problem}" for folder in folders for problem in check(folder, expected)]
    assert not problems, "; ".join(problems)
