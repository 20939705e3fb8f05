"""The families of family_models.py against transformers: logits, gradients, greedy text and saved folders.

transformers lets recurrent state leak between packed documents, so the oracle for a packed batch is each document alone.
"""

import json
import subprocess

import pytest
import torch
from family_models import MODELS, make_model
from safetensors.torch import load_file, save_file
from transformers import AutoModelForCausalLM
from program import BIN, forked

torch.set_num_threads(1)
SEQ, PROMPT, NEW_TOKENS = 100, 40, 64
# Documents shorter than a convolution, and of less than one, exactly one and several chunks of the delta rule.
BORDERS = [(0, 1, 3, 35, SEQ), (0, 77, SEQ)]
# Relative to each tensor's largest value: fp32 sums in another order, and bf16's three digits through all layers.
GRADIENT_TOLERANCES = dict(gradients=1e-4, recomputed=1e-4, split=1e-4, shared=1e-4, fp64=1e-4)
# A flipped choice weighs more in these: transformers' own gradients in bf16 have the cosines 0.95 and 0.93.
LEAST_COSINES = dict(gemma4_moe=0.9, scaled_router=0.9, deepseek_v3=0.95)
# Its first layer magnifies rounding: with all experts chosen, transformers gets 0.94 in fp32 from weights rounded to bf16.
LEAST_COSINES |= dict.fromkeys(["qwen3_5_moe", "qwen3_5_moe_fused", "qwen3_5_moe_multimodal"], 0.9)
CASES = {name: (name, {}) for name in MODELS} | {
    "qwen3_5_odd_sizes": ("qwen3_5", dict(linear_key_head_dim=20, linear_value_head_dim=83, linear_num_value_heads=2)),
    "balanced": ("qwen3_moe", dict(router_aux_loss_coef=0.5)),
    "idle_experts": ("olmoe", dict(num_experts=128, num_experts_per_tok=1, num_hidden_layers=1, intermediate_size=8)),
    "scaled_router": ("lfm2_moe", dict(norm_topk_prob=False, routed_scaling_factor=2.5, use_expert_bias=False)),
    "deepseek_v2_groups": (
        "deepseek_v2",
        dict(topk_method="group_limited_greedy", n_group=4, topk_group=2, routed_scaling_factor=2.0),
    ),
    "qwen3_5_multimodal": ("qwen3_5", {}),
    "qwen3_5_moe_multimodal": ("qwen3_5_moe", {}),
    **{f"{name}_fused": (name, {}) for name in ("mixtral", "granite_moe", "qwen3_5_moe", "lfm2_moe")},
    "gemma4_multimodal": ("gemma4", {}),
    "ministral3_multimodal": ("ministral3", {}),
}


def make_inputs():
    tokens, starts = torch.randint(256, (2, SEQ)), torch.zeros(2, SEQ, dtype=torch.int32)
    tokens[1, :30] = tokens[0, 35:65]  # a prefix to share
    for row, borders in enumerate(BORDERS):
        for start in borders[:-1]:
            starts[row, start:] = start
    labels = torch.randint(256, (2, SEQ))
    labels[:, 5:20] = -100
    return dict(tokens=tokens, starts=starts, labels=labels)


def balance_loss(config, router_logits, labeled):
    """The sum over one sequence: its labels times the mean over the layers of E sum_e f_e P_e."""
    total = 0
    for logits in router_logits:
        probabilities = logits[labeled].softmax(-1)
        chosen = probabilities.topk(config.num_experts_per_tok).indices
        fractions = chosen.flatten().bincount(minlength=config.num_experts) / len(chosen)
        total += config.num_experts * (fractions * probabilities.mean(0)).sum()
    return config.router_aux_loss_coef * labeled.sum() * total / len(router_logits)


def packed_logits_and_loss(model, inputs, is_balanced):
    rows, loss = [], 0
    for tokens, labels, borders in zip(inputs["tokens"], inputs["labels"], BORDERS, strict=True):
        options = dict(output_router_logits=True) if is_balanced else {}
        outputs = [model(tokens[None, a:b], use_cache=False, **options) for a, b in zip(borders, borders[1:], strict=False)]
        rows.append(torch.cat([output.logits[0] for output in outputs]))
        loss += torch.nn.functional.cross_entropy(rows[-1], labels, reduction="sum")
        if is_balanced:
            layers = zip(*(output.router_logits for output in outputs), strict=True)
            loss += balance_loss(model.config, [torch.cat(layer) for layer in layers], labels != -100)
    return torch.stack(rows).detach(), loss / (inputs["labels"] != -100).sum()


def greedy(model, tokens):
    """Without a cache, which transformers does not have for every model whose layers all use attention."""
    with torch.no_grad():
        for _ in range(NEW_TOKENS):
            tokens = torch.cat([tokens, model(tokens, use_cache=False).logits[:, -1:].argmax(-1)], 1)
    return tokens[:, PROMPT:]


def as_multimodal(folder, family):
    """Rewrites the folder as the published ones are: a text_config, other tensor names, and tensors that text does not need."""
    model_type, prefix, others = {
        "qwen3_5": ("qwen3_5", "model.language_model.", ["model.visual.pos_embed.weight", "mtp.fc.weight"]),
        "qwen3_5_moe": ("qwen3_5_moe", "model.language_model.", ["model.visual.pos_embed.weight", "mtp.fc.weight"]),
        "gemma4": (
            "gemma4",
            "model.language_model.",
            ["model.embed_audio.weight", "model.language_model.layers.3.self_attn.k_proj.weight"],
        ),
        "ministral3": ("mistral3", "language_model.model.", ["vision_tower.ln_pre.weight"]),
    }[family]
    text = json.loads((folder / "config.json").read_text())
    if family == "gemma4":
        del text["per_layer_config"]
        text["global_head_dim"] = 32
    config = dict(model_type=model_type, text_config=text, vision_config=dict(depth=2), image_token_id=7)
    (folder / "config.json").write_text(json.dumps(config))
    tensors = {name.replace("model.", prefix, 1): tensor for name, tensor in load_file(folder / "model.safetensors").items()}
    save_file(tensors | {name: torch.ones(2) for name in others}, folder / "model.safetensors")


def prepare(folder, case):
    """Writes the model and the runner's inputs. Returns the expected outputs."""
    family, overrides = CASES[case]
    model, inputs = make_model(family, **overrides), make_inputs()
    model.save_pretrained(folder)
    weights = load_file(folder / "model.safetensors")
    weights = {name: tensor.clone() for name, tensor in weights.items()}
    save_file(inputs, folder / "inputs.safetensors")
    if case.endswith("_fused"):
        model.save_pretrained(folder, save_original_format=False)
    if case.endswith("_multimodal"):
        as_multimodal(folder, family)
    if case == "balanced":
        config = json.loads((folder / "config.json").read_text())
        (folder / "config.json").write_text(json.dumps(config | dict(output_router_logits=True)))
    text = greedy(model, inputs["tokens"][:, :PROMPT])
    logits = model(inputs["tokens"], use_cache=False).logits.detach()
    scalars = [buffer.requires_grad_() for name, buffer in model.named_buffers() if name.endswith("layer_scalar")]
    packed, loss = packed_logits_and_loss(model, inputs, case == "balanced")
    loss.backward()
    for tensor in [*model.parameters(), *scalars]:
        tensor.data = tensor.grad
    model.save_pretrained(folder / "expected")
    return dict(tokens=inputs["tokens"], logits=logits, packed=packed, greedy=text[0], engine=text[[0, 1, 0]], weights=weights)


def distance(found, expected):
    return ((found - expected).abs().max() / expected.abs().max().clamp_min(1e-30)).item()


def check_gradients(folder):
    expected = load_file(folder / "expected/model.safetensors")
    expected.pop("model.layers.3.layer_scalar", None)  # the final norm cancels it, so its gradient is rounding noise
    choice_biases = ("expert_bias", "correction_bias")  # they have no gradient
    expected |= {name: wanted * 0 for name, wanted in expected.items() if name.endswith(choice_biases)}
    for way, tolerance in GRADIENT_TOLERANCES.items():
        found = load_file(folder / way / "model.safetensors")
        errors = {name: distance(found[name], wanted) for name, wanted in expected.items()}
        # The next norms nearly cancel a layer's scalar, which magnifies the rounding of fp32. The run in fp64 checks it closely.
        limits = {name: 10 * tolerance if name.endswith("layer_scalar") and way != "fp64" else tolerance for name in errors}
        yield from [f"{way}: {name} is {error:.1e} apart" for name, error in errors.items() if not error <= limits[name]][:3]
    # bf16 changes which experts some tokens choose, so only the direction is compared.
    found = load_file(folder / "bf16/model.safetensors")
    vectors = [torch.cat([tensors[name].flatten() for name in expected]) for tensors in (found, expected)]
    if not (cosine := torch.cosine_similarity(*vectors, dim=0)) > LEAST_COSINES.get(folder.name, 0.97):
        yield f"bf16: the gradient's cosine is {cosine:.3f}"


def check(folder, expected):
    if not (folder / "written").exists():
        yield "the runner failed"
        return
    outputs = load_file(folder / "outputs.safetensors")
    for name in ("logits", "packed"):
        if not (error := distance(outputs[name], expected[name])) <= 1e-5:
            yield f"{name}: {error:.1e} apart"
    yield from (f"{name}: other tokens" for name in ("greedy", "engine") if not torch.equal(outputs[name], expected[name]))
    yield from check_gradients(folder)
    saved = load_file(folder / "saved/model.safetensors")
    if saved.keys() != expected["weights"].keys() or not all(torch.equal(saved[n], t) for n, t in expected["weights"].items()):
        yield "the saved weights differ"
    written = AutoModelForCausalLM.from_pretrained(folder / "written", dtype=torch.float32)
    if not (error := distance(written(expected["tokens"], use_cache=False).logits, expected["logits"])) <= 1e-5:
        yield f"with Rhea's config.json, transformers is {error:.1e} apart"


@pytest.mark.parametrize("case", CASES)
def test_family(tmp_path, case):
    expected = prepare(tmp_path / case, case)
    subprocess.run(**forked(BIN / "families_runner", tmp_path / case), check=True)
    problems = list(check(tmp_path / case, expected))
    assert not problems, "; ".join(problems)
