"""Adapters on experts mean the same in Rhea, PEFT and llama.cpp, and train alike in every layout."""

import json

import gguf
import pytest
import torch
from architectures_test import (
    CHATS,
    check_llama_cpp,
    load,
    logprobs,
    of_tokens,
    require_close,
    require_same_steps,
    served_logprobs,
)
from common import ONE_THREAD, export, finetune, rhea
from experts_test import rewrite_as_published
from peft import LoraConfig, PeftModel, get_peft_model
from program import LONG, losses, metrics
from safetensors.torch import load_file, save_file
from tiny_models import FAMILIES, write_model

pytestmark = pytest.mark.scalable

MIXTURES = [
    "mixtral",
    "olmoe",
    "deepseek_v2",
    "deepseek_v3",
    "glm4_moe_lite",
    "gpt_oss",
    *(name for name in FAMILIES if name.endswith("_moe")),
]
EXPERTS = "adapter.targets=all-linear,experts"
STEPS = ["training.seq_len=128", "training.global_batch_size=2", "metrics.log_freq=1"]


def base_of(name, folder):
    write_model(FAMILIES[name], folder / "base")
    return folder / "base"


def without_expert_adapters(model):
    for name, weight in model.named_parameters():
        if ".experts." in name and "lora_B" in name:
            weight.data.zero_()
    return model


@pytest.mark.parametrize("name", MIXTURES if LONG else ["granite_moe", "gemma4_moe", "mixtral", "gpt_oss"])
def test_other_programs_apply_the_adapter(tmp_path, name):
    base, run = base_of(name, tmp_path), tmp_path / "run"
    is_latent = FAMILIES[name].architecture == "deepseek2"  # llama.cpp adapts only the output of latent attention
    finetune(base, CHATS, run, "adapter.targets=o_proj,up_proj,experts" if is_latent else EXPERTS, steps=3)
    expected = logprobs(load(base, run / "adapter"))
    assert (expected - logprobs(without_expert_adapters(load(base, run / "adapter")))).abs().max() > 0.02
    require_close(served_logprobs(run / "adapter"), of_tokens(expected), "the adapter")
    require_close(served_logprobs(run / "checkpoint/step-3"), of_tokens(expected), "the checkpoint")
    export(base, tmp_path / "base.gguf")
    check_llama_cpp(FAMILIES[name], tmp_path / "base.gguf", expected, "the adapter in llama.cpp", run / "adapter.gguf")
    export(run, tmp_path / "merged")
    require_close(logprobs(load(tmp_path / "merged")), expected, "the merged folder")
    export(run, tmp_path / "merged.gguf")
    check_llama_cpp(FAMILIES[name], tmp_path / "merged.gguf", expected, "the merged GGUF file")


def test_a_base_with_fused_experts_gets_a_fused_adapter(tmp_path):
    base, fused = base_of("qwen3_5_moe", tmp_path), tmp_path / "fused.gguf"
    export(base, tmp_path / "base.gguf")
    rewrite_as_published(tmp_path / "base.gguf", fused)
    finetune(fused, CHATS, tmp_path / "run", EXPERTS, steps=3)
    export(fused, tmp_path / "back")
    expected = logprobs(load(tmp_path / "back", tmp_path / "run/adapter"))
    check_llama_cpp(FAMILIES["qwen3_5_moe"], fused, expected, "the adapter in llama.cpp", tmp_path / "run/adapter.gguf")


@pytest.mark.parametrize("calibration", [[], ["--calibration", "none"]])
def test_a_quantized_export_has_the_adapter(tmp_path, calibration):
    base = base_of("qwen3_moe", tmp_path)
    finetune(base, CHATS, tmp_path / "run", "adapter.targets=experts", steps=3)
    rhea("export", tmp_path / "run", tmp_path / "q6.gguf", "--type", "Q6_K", "--no-eval", *calibration, env=ONE_THREAD)
    export(tmp_path / "q6.gguf", tmp_path / "back")
    models = [load(base), load(base, tmp_path / "run/adapter").merge_and_unload(), load(tmp_path / "back")]
    before, merged, exported = (model.model.layers[0].mlp.experts.gate_up_proj for model in models)
    assert (exported - merged).norm() < 0.1 * (before - merged).norm()


@pytest.mark.parametrize("calibration", [[], ["--calibration", "none"]])
def test_an_export_does_not_round_the_adapter_back_to_a_quantized_base(tmp_path, calibration):
    base, run = base_of("qwen3_moe", tmp_path), tmp_path / "run"
    finetune(base, CHATS, run, "adapter.targets=experts", "model.quantize=q4_0", "optimizer.lr=1e-3", steps=3)
    rhea("export", run, tmp_path / "q4.gguf", "--type", "Q4_0", "--no-eval", *calibration, env=ONE_THREAD)
    export(tmp_path / "q4.gguf", tmp_path / "back")
    export(run, tmp_path / "merged")
    stored, merged, exported = (
        load(tmp_path / name).model.layers[0].mlp.experts.down_proj.data for name in ("base", "merged", "back")
    )
    q4_0 = gguf.GGMLQuantizationType.Q4_0
    before = torch.from_numpy(gguf.dequantize(gguf.quantize(stored.numpy(), q4_0), q4_0))
    kept = ((exported - before) * (merged - before)).sum() / (merged - before).square().sum()
    assert kept == pytest.approx(1, abs=0.3)  # few weights move by a whole step. Rounding to nearest keeps nothing


def test_a_child_plans_the_adapter_of_its_parent(tmp_path):
    base = tmp_path / "base"
    write_model(FAMILIES["qwen3_moe"], base)
    finetune(base, CHATS, tmp_path / "run", "adapter.expert_rank=2048", "result.answers=0")
    data = [f"dataset.path={tmp_path}/run.jsonl", f"dataset.cache_folder={tmp_path}/cache", "training.seq_len=128"]
    data.append("validation.enable=false")  # two different chats leave none to hold out
    gib = sum(values.nbytes for values in load_file(tmp_path / "run/adapter/adapter_model.safetensors").values()) / 2**30
    assert gib > 0.02 and f"optimizer {2 * gib:.2f}," in rhea("validate", *data, f"model.path={tmp_path}/run").stdout
    assert "Merge them first" in rhea("validate", *data, f"model.path={tmp_path}/run", "model.qat=q8_0", check=False).stderr


@pytest.mark.parametrize("precision", ["bfloat16", "auto"])
def test_dpo_begins_at_its_reference(tmp_path, precision):
    pair = dict(prompt="Write code.", chosen="def f():\n    return 1", rejected="Be brief. 0123456789")
    (tmp_path / "pairs.jsonl").write_text(json.dumps(pair) + "\n")
    files = [f"dataset.path={tmp_path}/pairs.jsonl", f"dataset.cache_folder={tmp_path}/cache", f"job.dump_folder={tmp_path}/run"]
    step = ["dpo.loss=sigmoid", "adapter.replay=0", "training.steps=1", "validation.enable=false", "result.answers=0"]
    rhea("dpo", f"model.path={base_of('qwen3_moe', tmp_path)}", *files, *step, f"training.mixed_precision_param={precision}")
    assert metrics(tmp_path / "run")[0]["train_reward_margin"] == pytest.approx(0, abs=1e-5)


def random_adapter(base, folder, **options):
    model = get_peft_model(load(base), LoraConfig(r=3, lora_alpha=5, **options))
    torch.manual_seed(0)
    for name, weight in model.named_parameters():
        if "lora_" in name:
            weight.data.normal_(0, 0.1)
    model.save_pretrained(folder)
    return logprobs(model)


def parameters(*names, **options):
    return dict(target_modules=[], target_parameters=list(names), **options)


@pytest.mark.parametrize(
    ("name", "options"),
    [
        ("qwen3_moe", dict(target_modules="all-linear")),  # with the router
        ("mixtral", dict(target_modules="all-linear", use_rslora=True)),
        ("gemma4_moe", dict(target_modules="all-linear", target_parameters=["experts.down_proj"])),
        ("qwen3_5_moe", dict(target_modules="all-linear", target_parameters=["experts.gate_up_proj"])),
        ("granite_moe", parameters("gate_up_proj", "down_proj", "router.weight", alpha_pattern={"down_proj": 9})),
        ("gpt_oss", dict(target_modules="all-linear", target_parameters=["gate_up_proj", "down_proj", "router.weight"])),
        ("lfm2_moe", parameters("2.feed_forward.experts.gate_up_proj", "gate.weight", rank_pattern={"gate.weight": 1})),
    ],
)
def test_adapters_of_peft_load_and_train_further(tmp_path, name, options):
    base = base_of(name, tmp_path)
    expected = random_adapter(base, tmp_path / "adapter", **options)
    require_close(served_logprobs(tmp_path / "adapter"), of_tokens(expected), "PEFT's adapter")
    finetune(tmp_path / "adapter", CHATS, tmp_path / "run", steps=2)
    further = logprobs(load(base, tmp_path / "run/adapter"))
    assert (further - expected).abs().max() > 0.01
    require_close(served_logprobs(tmp_path / "run/checkpoint/step-2"), of_tokens(further), "the adapter after training")


def save_adapter(folder, base, matrices, **config):
    folder.mkdir()
    save_file(
        {f"base_model.model.{name}.weight": values for name, values in matrices.items()}, folder / "adapter_model.safetensors"
    )
    config |= dict(peft_type="LORA", r=2, lora_alpha=3, base_model_name_or_path=str(base))
    (folder / "adapter_config.json").write_text(json.dumps(config))


@pytest.mark.parametrize(
    ("name", "block", "modules"),
    [("qwen3_moe", "mlp", "gate_proj up_proj down_proj"), ("mixtral", "block_sparse_moe", "w1 w3 w2")],
)
def test_an_adapter_for_transformers_4_has_modules_per_expert(tmp_path, name, block, modules):
    """The oracle adds each product to the tensor of that name. One expert lacks a matrix, and one has another alpha and rank."""
    base = base_of(name, tmp_path)
    weights, matrices, special = load_file(base / "model.safetensors"), {}, f"experts.1.{modules.split()[1]}"
    torch.manual_seed(0)
    for module in ["gate", *(f"experts.{expert}.{matrix}" for expert in range(3) for matrix in modules.split())][:-1]:
        path = f"model.layers.1.{block}.{module}"
        rank, alpha = (4, 7) if module == special else (2, 3)
        out, columns = weights[f"{path}.weight"].shape
        a, b = 0.2 * torch.randn(rank, columns), 0.2 * torch.randn(out, rank)
        matrices |= {f"{path}.lora_A": a, f"{path}.lora_B": b}
        weights[f"{path}.weight"] += alpha / rank * b @ a
    save_adapter(tmp_path / "adapter", base, matrices, target_modules=["gate", *modules.split()], alpha_pattern={special: 7})
    merged = base_of(name, tmp_path / "merged")
    save_file(weights, merged / "model.safetensors", metadata={"format": "pt"})
    require_close(served_logprobs(tmp_path / "adapter"), of_tokens(logprobs(load(merged))), "the adapter")


@pytest.mark.parametrize("module", ["experts", "experts.8.up_proj"])
def test_an_adapter_of_other_experts_is_rejected(tmp_path, module):
    path = f"model.layers.0.mlp.{module}"
    matrices = {f"{path}.lora_A": torch.ones(16, 64), f"{path}.lora_B": torch.ones(32, 16)}
    save_adapter(tmp_path / "adapter", base_of("qwen3_moe", tmp_path), matrices, target_parameters=["down_proj"])
    assert "do not fit this model" in rhea("generate", tmp_path / "adapter", "Hi", check=False).stderr


@pytest.mark.parametrize("stack", ["gate_up_proj", "down_proj"])
def test_an_adapter_of_peft_0_18_has_its_matrices_swapped(tmp_path, stack):
    """That version adds A' B' to each expert's [in, out] matrix, whatever the layout of the model."""
    base = base_of("qwen3_moe", tmp_path)
    model, path = load(base), "model.layers.0.mlp.experts"
    weights = model.get_parameter(f"{path}.{stack}").data
    experts, rows, columns = weights.shape
    torch.manual_seed(0)
    a, b = 0.2 * torch.randn(experts * 2, rows), 0.2 * torch.randn(columns, 2 * experts)
    weights += 3 / 2 * torch.einsum("ore,eri->eio", b.reshape(columns, 2, experts), a.reshape(experts, 2, rows))
    matrices = {f"{path}.lora_A": a, f"{path}.lora_B": b}
    save_adapter(tmp_path / "adapter", base, matrices, target_parameters=[f"{path}.{stack}"], peft_version="0.18.1")
    require_close(served_logprobs(tmp_path / "adapter"), of_tokens(logprobs(model)), "the adapter")


def test_an_adapter_of_unsloths_experts_is_named_so(tmp_path):
    path = "model.layers.0.mlp.experts.down_projs.0"
    matrices = {f"{path}.lora_A": torch.ones(2, 64), f"{path}.lora_B": torch.ones(64, 2)}
    save_adapter(tmp_path / "adapter", base_of("gpt_oss", tmp_path), matrices, target_modules=["down_projs.0"])
    assert "Merge the adapter with Unsloth" in rhea("generate", tmp_path / "adapter", "Hi", check=False).stderr


def test_a_step_is_that_of_peft(tmp_path):
    base = base_of("qwen3_moe", tmp_path)
    random_adapter(base, tmp_path / "adapter", target_modules="all-linear")
    text = "def f():\n    return 1\nBe brief. 0123456789"
    (tmp_path / "text.jsonl").write_text(json.dumps({"text": text}) + "\n")
    data = [f"dataset.path={tmp_path}/text.jsonl", "dataset.format=text", "validation.enable=false", "training.seq_len=64"]
    step = ["training.steps=1", "training.mixed_precision_param=float32", "lr_scheduler.warmup_steps=0", "metrics.log_freq=1"]
    optimizer = ["optimizer.name=SGD", "optimizer.lr=0.5", "optimizer.weight_decay=0", "training.max_norm=1e9"]
    folders = [f"model.path={tmp_path}/adapter", f"job.dump_folder={tmp_path}/run", f"dataset.cache_folder={tmp_path}/cache"]
    rhea("finetune", *folders, *data, *step, *optimizer, "lr_scheduler.min_lr_factor=1", "dataset.epochs=1", env=ONE_THREAD)
    tokenizer = write_model(FAMILIES["qwen3_moe"], tmp_path / "same")
    tokens = torch.tensor([[*tokenizer.encode(text).ids, tokenizer.token_to_id("<|im_end|>")]])
    model = PeftModel.from_pretrained(load(base), tmp_path / "adapter", is_trainable=True)
    loss = model(input_ids=tokens, labels=tokens).loss
    assert losses(tmp_path / "run")[1][0] == pytest.approx(loss.item(), rel=1e-5)
    loss.backward()
    trained = dict(load(base, tmp_path / "run/adapter").named_parameters())
    for name, weight in model.named_parameters():
        if weight.requires_grad:  # the run stores the weight, whose rounding hides small gradients
            torch.testing.assert_close((weight - trained[name]) / 0.5, weight.grad, rtol=1e-3, atol=1e-6, msg=name)


@pytest.mark.parametrize("quantize", ["none", "q4_0"])
def test_layouts_train_as_one_process(tmp_path, quantize):
    base, options = base_of("qwen3_moe", tmp_path), [EXPERTS, *STEPS, f"model.quantize={quantize}", "optimizer.lr=1e-3"]
    finetune(base, CHATS, tmp_path / "alone", *options, steps=3)
    for name, layout in dict(
        ddp=["activation_checkpoint.mode=full"],
        fsdp=["parallelism.frozen_weights=shard", "parallelism.inference_weights=shard"],
        experts=["parallelism.expert_parallel_degree=2"],
    ).items():
        finetune(base, CHATS, tmp_path / name, *options, "--nproc", 2, *layout, steps=3)
        require_same_steps(tmp_path / name, tmp_path / "alone", name, steps=[1, 2, 3])
        found, expected = (logprobs(load(base, tmp_path / run / "adapter")) for run in (name, "alone"))
        require_close(found, expected, name, 1e-2)  # Adam enlarges the rounding of small gradients


def test_a_resume_on_other_threads_has_the_same_bits(tmp_path):
    base = base_of("granite_moe", tmp_path)
    options = [EXPERTS, *STEPS, "model.quantize=q8_0", "training.mixed_precision_param=auto", "lr_scheduler.total_steps=4"]
    finetune(base, CHATS, tmp_path / "whole", *options, steps=4)
    finetune(base, CHATS, tmp_path / "run", *options, steps=2)
    rhea("resume", tmp_path / "run", "training.steps=4", env={"OMP_NUM_THREADS": "3"})
    assert len({(tmp_path / run / "adapter/adapter_model.safetensors").read_bytes() for run in ("whole", "run")}) == 1


@pytest.mark.parametrize(
    ("settings", "ranks"),
    [
        ("adapter.targets=experts", {"experts": 5, "experts.base_layer": 5}),  # 16 / top_k
        ("adapter.targets=q_proj,experts.down_proj adapter.expert_rank=3", {"q_proj": 16, "experts": 3}),
        ("adapter.targets=q_proj adapter.expert_rank=1", {"q_proj": 16, "experts": 1, "experts.base_layer": 1}),
    ],
)
def test_targets_and_ranks(tmp_path, settings, ranks):
    finetune(base_of("qwen3_moe", tmp_path), CHATS, tmp_path / "run", *settings.split())
    found = {}
    for name, values in load_file(tmp_path / "run/adapter/adapter_model.safetensors").items():
        if name.endswith("lora_A.weight"):
            found[".".join(name.split(".")[6:-2])] = len(values) // (8 if "experts" in name else 1)
    assert found == ranks


@pytest.mark.parametrize(
    ("model", "setting", "message"),
    [
        ("base", "adapter.targets=gate_proj", 'name them as "experts"'),
        ("dense", "adapter.expert_rank=2", "this model has no experts"),
        ("dense", "adapter.targets=experts", 'no layer is named "experts"'),
        ("adapter", "adapter.dropout=0.1", "adapter.dropout cannot be used with adapters on experts"),
        ("adapter", "model.qat=q8_0", "model.qat cannot train adapters on experts"),
        ("adapter", "adapter.kind=dora", "has a LoRA adapter already"),
    ],
)
def test_what_experts_cannot_have_is_rejected(tmp_path, model, setting, message):
    random_adapter(base_of("qwen3_moe", tmp_path), tmp_path / "adapter", **parameters("down_proj"))
    write_model(FAMILIES["qwen3"], tmp_path / "dense")
    with pytest.raises(SystemExit, match=message):
        finetune(tmp_path / model, CHATS, tmp_path / "run", setting)
