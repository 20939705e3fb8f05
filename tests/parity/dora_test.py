"""DoRA against PEFT, and quantization on load against the gguf package."""

import json
import pathlib

import numpy as np
import torch
import transformers
from gguf import GGMLQuantizationType, quants
from peft import LoraConfig, PeftModel, get_peft_model
from safetensors.numpy import load_file, save_file
from tokenizers import Tokenizer

from program import losses, require, rhea, tensors
from tiny_base import VOCAB, exported, finetune, prepare, require_error, same_weights, settings, write_chats, write_tokenizer

TEXT = "<|im_start|>user\nIs 0 fine?<|im_end|>\n<|im_start|>assistant\nYes.<|im_end|>\n"
SGD = [
    "optimizer.name=SGD",
    "optimizer.lr=0.1",
    "training.max_norm=0",
    "lr_scheduler.min_lr_factor=1",
    "training.seq_len=40",
    "validation.enable=false",
    "dataset.train_on=all",
    "adapter.train_tokens=none",
]


def save_family(folder, family):
    sizes = {
        "vocab_size": VOCAB,
        "hidden_size": 32,
        "num_hidden_layers": 2,
        "num_attention_heads": 2,
        "bos_token_id": 0,
        "eos_token_id": 0,
        "pad_token_id": None,
        "max_position_embeddings": 256,
    }
    more = (
        {"resid_pdrop": 0, "embd_pdrop": 0, "attn_pdrop": 0}
        if family == "gpt2"
        else {"intermediate_size": 64, "num_key_value_heads": 1}
    )
    torch.manual_seed(0)
    model = transformers.AutoModelForCausalLM.from_config(transformers.AutoConfig.for_model(family, **sizes, **more))
    for name, parameter in model.named_parameters():
        parameter.data.normal_(1 if "norm" in name or "ln_" in name else 0, 0.1)  # biases too
    model.save_pretrained(folder)
    write_tokenizer(folder)


def load_base(root):
    return transformers.AutoModelForCausalLM.from_pretrained(root / "base")


def save_peft_adapter(root):
    """Returns a DoRA model whose B matrices and magnitudes have left their initial values."""
    model = get_peft_model(load_base(root), LoraConfig(r=4, lora_alpha=8, use_dora=True, target_modules="all-linear"))
    for name, parameter in model.named_parameters():
        if "lora_B" in name or "magnitude" in name:
            parameter.data += 0.05 * torch.randn_like(parameter)
    model.save_pretrained(root / "start")
    return model


def require_merged(ours, model, what):
    theirs = model.merge_and_unload().state_dict()
    for name, weight in ours.items():
        wanted = theirs[name if name in theirs else f"transformer.{name}"].numpy()
        require(np.allclose(weight, wanted, atol=1e-5), f"{what}: {name} is {abs(weight - wanted).max()} from PEFT's")


def ten_steps_equal_those_of_peft(folder):
    root = pathlib.Path(folder)
    save_family(root / "base", "qwen2")  # has biases, which DoRA must not scale
    write_chats(root / "chats.jsonl", count=1)
    model = save_peft_adapter(root)
    finetune(root, *SGD, f"model.path={root}/start", "adapter.kind=dora", "training.steps=10")
    ids = torch.tensor([Tokenizer.from_file(str(root / "base/tokenizer.json")).encode(TEXT).ids])
    optimizer = torch.optim.SGD(model.parameters(), lr=0.1)
    require(len(losses(root / "run")) == 10, "steps are missing")
    for step, (loss, norm, _) in losses(root / "run").items():
        optimizer.zero_grad()
        wanted = model(ids, labels=ids).loss
        wanted.backward()
        wanted_norm = torch.nn.utils.clip_grad_norm_(model.parameters(), float("inf"))
        optimizer.step()
        require(abs(loss - wanted) < 1e-4 and abs(norm / wanted_norm - 1) < 1e-4, f"{step}: {loss, norm}, {wanted, wanted_norm}")
    loaded = PeftModel.from_pretrained(load_base(root), root / "run/adapter").state_dict()
    for name, wanted in model.state_dict().items():
        require(torch.allclose(loaded[name], wanted, atol=1e-5), f"{name} differs after 10 steps")
    require_merged(exported(root, root / "run"), model, "export")


def fused_and_transposed_layers_load_both_ways(folder):
    for family, targets in (("phi3", "wk,w1,w2"), ("gpt2", "")):  # a part of phi3's qkv_proj and of its gate_up_proj
        root = pathlib.Path(folder) / family
        save_family(root / "base", family)
        write_chats(root / "chats.jsonl")
        model = save_peft_adapter(root)
        require_merged(exported(root, root / "start"), model, f"{family} from PEFT")
        finetune(root, *SGD, "adapter.kind=dora", f"adapter.targets={targets}")
        require_merged(exported(root, root / "run"), PeftModel.from_pretrained(load_base(root), root / "run/adapter"), family)


def dora_follows_the_head_order_of_a_gguf_base(folder):
    root = prepare(folder)
    finetune(root, *SGD, "adapter.kind=dora")
    wanted = exported(root, root / "run")
    rhea("export", root / "base", root / "base.gguf", "--type", "F32")
    (root / "run/adapter/rhea.json").unlink()
    config = root / "run/adapter/adapter_config.json"
    config.write_text(json.dumps(json.loads(config.read_text()) | {"base_model_name_or_path": str(root / "base.gguf")}))
    for name, weight in exported(root, root / "run/adapter").items():
        require(np.allclose(weight, wanted[name], atol=1e-6), f"{name} differs on the GGUF base")


def a_dora_run_resumes_and_splits(folder):
    root = prepare(folder)
    options = ["adapter.kind=dora", "adapter.dropout=0.2", "training.global_batch_size=2", "lr_scheduler.total_steps=4"]
    said = finetune(root, *options).stderr
    require("cannot hold DoRA" in said and not (root / "run/adapter.gguf").exists(), said)
    require(same_weights(exported(root, root / "run/checkpoint/step-4"), exported(root, root / "run/adapter")), "checkpoint")
    for steps in (2, 4):
        finetune(root, *options, f"job.dump_folder={root}/resumed", f"training.steps={steps}")
    require(tensors(root / "run/adapter") == tensors(root / "resumed/adapter"), "the resumed run has other weights")
    fsdp = ["--nproc=2", "parallelism.data_parallel_shard_degree=2", "parallelism.frozen_weights=shard"]
    rhea("finetune", *settings(root, *options, *fsdp, f"job.dump_folder={root}/ranks"))
    require_error(
        finetune(
            root,
            "adapter.kind=dora",
            "--nproc=2",
            "parallelism.tensor_parallel_degree=2",
            f"job.dump_folder={root}/tensor",
            check=False,
        ),
        "dora cannot be used",
    )
    require(np.allclose(list(losses(root / "run").values()), list(losses(root / "ranks").values()), rtol=1e-4), "two ranks")
    finetune(root, f"job.dump_folder={root}/lora")
    require_error(
        finetune(root, "adapter.kind=dora", f"model.path={root}/lora", f"job.dump_folder={root}/new", check=False),
        "has a LoRA adapter already",
    )


def scores(root, run):
    rhea(
        "eval",
        root / run,
        f"dataset.path={root}/chats.jsonl",
        f"dataset.cache_folder={root}/cache",
        "eval.kind=generation",
        f"eval.output={root}/{run}/scores",
    )
    return [model["metrics"]["loss"]["value"] for model in json.loads((root / run / "scores/results.json").read_text())["models"]]


def quantizing_on_load_equals_a_quantized_base(folder):
    for name, kind in (("q4_0", "lora"), ("q8_0", "dora")):
        root, blocks = prepare(f"{folder}/{name}"), GGMLQuantizationType[name.upper()]
        rounded = prepare(root / "rounded")
        weights = load_file(root / "base/model.safetensors")
        weights |= {key: quants.dequantize(quants.quantize(x, blocks), blocks) for key, x in weights.items() if "_proj" in key}
        save_file(weights, rounded / "base/model.safetensors", {"format": "pt"})
        options = [f"adapter.kind={kind}", "optimizer.name=SGD", "optimizer.lr=0.1", "lr_scheduler.total_steps=4"]
        finetune(rounded, *options)
        finetune(root, *options, f"model.quantize={name}", "training.steps=2")
        require_error(finetune(root, *options, check=False), "model.quantize")
        rhea("resume", root / "run", "training.steps=4")
        require(np.allclose(list(losses(root / "run").values()), list(losses(rounded / "run").values()), rtol=1e-5), name)
        require(np.allclose(scores(root, "run"), scores(rounded, "run"), rtol=2e-5), f"{name}: eval uses another base")
        wanted = exported(root, rounded / "run")
        for model in ("run", "run/checkpoint/step-4"):
            for key, weight in exported(root, root / model).items():
                require(np.allclose(weight, wanted[key], atol=1e-6), f"{name}: {key} of {model} is merged into another base")
        said = rhea("chat", root / "run", "chat.max_new_tokens=2", input="Hi\n").stderr
        require(f"quantizing the base model to {name}" in said, said)


def useless_quantization_is_rejected(folder):
    root = prepare(folder)
    require_error(finetune(root, "model.quantize=q4_0", "adapter.kind=none", check=False), "applies to frozen weights")
    rhea("export", root / "base", root / "base.gguf", "--type", "Q8_0")
    require_error(finetune(root, "model.quantize=q4_0", f"model.path={root}/base.gguf", check=False), "quantized already")
