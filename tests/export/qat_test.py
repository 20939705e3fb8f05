"""Quantization-aware training: its gradients against PyTorch's, and its export against the model that it evaluated."""

import json
import os
import pathlib

import common
import gguf
import numpy as np
import pytest
import tiny_base
import tiny_models
import torch
import transformers
from common import require, require_equal, rhea
from program import losses, metrics
from quantized_files import Shape, export, scores, types_of, values_of, write_task, write_wide_model
from safetensors.numpy import load_file
from tiny_base import require_error, warnings_of

pytestmark = pytest.mark.scalable

FAMILIES = ["phi3", "qwen3_5", "qwen3_moe"]
MORE_FAMILIES = ["gpt2", "gemma3", "gemma4", "lfm2", "granite4", "mixtral", "olmo2", "qwen2"]
SGD = [
    "optimizer.name=SGD",
    "optimizer.lr=0.1",
    "training.max_norm=0",
    "lr_scheduler.warmup_steps=0",
    "lr_scheduler.decay_ratio=0",
]


def fake_quantized(name, weight):
    if weight.dim() == 1:
        return weight
    kind = gguf.GGMLQuantizationType.Q8_0 if "embed_tokens" in name else gguf.GGMLQuantizationType.Q4_0
    rounded = gguf.quants.dequantize(gguf.quants.quantize(weight.detach().numpy(), kind), kind)
    return torch.from_numpy(rounded) + (weight - weight.detach())


def reference_step(folder, trained):
    """Returns the loss of the one chat, and the tensors after a step of SGD. `trained` has adapters, or all weights."""
    model = transformers.AutoModelForCausalLM.from_pretrained(folder / "base")
    trained = {name: torch.tensor(values, requires_grad=True) for name, values in trained.items()}
    weights = {}
    for name, weight in model.named_parameters():
        layer = "base_model.model." + name.removesuffix("weight")
        if layer + "lora_A.weight" in trained:
            weight = torch.addmm(weight, trained[layer + "lora_B.weight"], trained[layer + "lora_A.weight"], alpha=2)
        weights[name] = fake_quantized(name, trained.get(name, weight))
    tokenizer = transformers.AutoTokenizer.from_pretrained(folder / "base")
    messages = json.loads((folder / "chats.jsonl").read_text())["messages"]
    ids = tokenizer.apply_chat_template(messages, return_tensors="pt", return_dict=True)["input_ids"]
    loss = torch.func.functional_call(model, weights, (ids,), {"labels": ids}).loss
    loss.backward()
    return loss.item(), {name: (x - 0.1 * x.grad).detach().numpy() for name, x in trained.items()}


def gradients(folder):
    folder = tiny_base.prepare(folder)
    tiny_base.write_chats(folder / "chats.jsonl", count=1)
    one_chat = ["dataset.train_on=all", "validation.enable=false", "dataset.epochs=1", "adapter.train_tokens=none"]
    tiny_base.finetune(folder, *one_chat, f"job.dump_folder={folder}/start", "optimizer.lr=0.03", "lr_scheduler.warmup_steps=0")
    cases = {
        "lora": ([f"model.path={folder}/start"], "start/adapter/adapter_model", "adapter/adapter_model"),
        "full": (["adapter.kind=none"], "base/model", "model/model"),
    }
    for name, (settings, before, after) in cases.items():
        tiny_base.finetune(folder, *one_chat, *SGD, *settings, "model.qat=q4_0", f"job.dump_folder={folder}/{name}")
        start = load_file(folder / f"{before}.safetensors")
        loss, expected = reference_step(folder, start)
        require(abs(losses(folder / name)[1][0] - loss) < 1e-5, f"{name}: loss {losses(folder / name)} instead of {loss}")
        for tensor, values in load_file(folder / name / f"{after}.safetensors").items():
            error = np.linalg.norm(values - expected[tensor]) / np.linalg.norm(expected[tensor] - start[tensor])
            require(error < 1e-3, f"{name}: the update of {tensor} is off by {error}")


def require_evaluated_export(folder, run, what):
    """The file has the loss that training measured. Returns its path."""
    path = run.with_suffix(".gguf")
    result = rhea("export", run, path, env=common.ONE_THREAD)
    require(not warnings_of(result, "noise") and "held-out examples:" in result.stdout, result.stderr)
    evaluated = json.loads((run / "eval/results.json").read_text())["models"][-1]["metrics"]["loss"]["value"]
    for found in scores(folder, run, path):
        require(abs(found["loss"] - evaluated) < 2e-4 * evaluated, f"{what}: loss {found['loss']}, but evaluated {evaluated}")
    return path


def export_is_what_was_evaluated(folder):
    folder = pathlib.Path(folder)
    write_wide_model(folder / "base", Shape(layers=2, hidden=288, tied=False))
    write_task(folder / "chats.jsonl", 40)
    cases = {
        "q4_k_m": ["adapter.train_tokens=<|im_end|>", "adapter.targets=q_proj,down_proj", "result.merged_model=true"],
        "q5_k_m": ["adapter.kind=none", "optimizer.lr=1e-3"],
        "q4_0": ["model.quantize=q8_0"],
    }
    for kind, settings in cases.items():
        run = folder / kind
        tiny_base.finetune(folder, f"model.qat={kind}", f"job.dump_folder={run}", *settings)
        path = require_evaluated_export(folder, run, kind)
        require_equal(types_of(path)["blk.0.attn_q.weight"].lower(), kind.removesuffix("_m"), "the default type")
    trained = values_of(folder / "q4_k_m.gguf")
    for i, model in enumerate(("q4_k_m", "q4_k_m/model", "q4_k_m/checkpoint/step-4")):
        export(folder / model, folder / f"{i}.gguf", "F32")
        require(tiny_base.same_weights(values_of(folder / f"{i}.gguf"), trained), f"{model} in F32 is another model")
    require(warnings_of(export(folder / "q4_k_m", folder / "x.gguf", "Q4_0", "--no-eval"), "second time"), "no warning")


def require_calibration_helps(folder, name):
    exact, calibrated, nearest = (folder / f"{name}{kind}.gguf" for kind in ("-F32", "", "-nearest"))
    export(folder / f"{name}-plain", nearest, "Q4_0", "--calibration", "none", "--no-eval")
    task = [f"eval.teacher={exact}", f"dataset.path={folder}/chats.jsonl", "eval.max_examples=8", "eval.max_new_tokens=1"]
    before, after = (found["kl"] for found in scores(folder, nearest, calibrated, *task))
    print(f"  {name}: calibration leaves {after / before:.2f} of the KL divergence")
    require(after < 0.8 * before, f"{name}: the KL divergence is {after} with calibration and {before} without")


def families(folder):
    folder = pathlib.Path(folder)
    write_task(folder / "chats.jsonl", 40)
    for name in FAMILIES + (MORE_FAMILIES if os.environ.get("RHEA_LONG") else []):
        tiny_models.write_model(tiny_models.FAMILIES[name], folder / name)
        for kind in ("lora", "none"):
            run = folder / f"{name}-{kind}"
            settings = [f"model.path={folder / name}", f"job.dump_folder={run}", f"adapter.kind={kind}", "training.steps=2"]
            tiny_base.finetune(folder, *settings, "model.qat=q4_0", "optimizer.lr=1e-2")
            require_evaluated_export(folder, run, run.name)
        tiny_base.finetune(folder, f"model.path={folder / name}", f"job.dump_folder={folder}/{name}-plain", "training.steps=1")
        export(folder / f"{name}-plain", folder / f"{name}.gguf", "Q4_0", "--no-eval")
        export(folder / f"{name}-plain", folder / f"{name}-F32.gguf", "F32")
        exact = values_of(folder / f"{name}-F32.gguf")
        for tensor, values in values_of(folder / f"{name}.gguf").items():
            error = np.linalg.norm(values - exact[tensor])
            require(error <= 0.4 * np.linalg.norm(exact[tensor]), f"{name}: calibration has moved {tensor}")
        require_calibration_helps(folder, name)


def resume_and_layouts(folder):
    folder = tiny_base.prepare(folder)
    qat = ["model.qat=q4_0", "optimizer.lr=1e-2", "training.global_batch_size=2", "lr_scheduler.total_steps=4"]
    tiny_base.finetune(folder, *qat)
    tiny_base.finetune(folder, *qat, f"job.dump_folder={folder}/resumed", "training.steps=2")
    rhea("resume", folder / "resumed", "training.steps=4")
    require_equal(losses(folder / "resumed"), losses(folder / "run"), "a resumed run")
    rhea("finetune", "--nproc", 2, *tiny_base.settings(folder, *qat, f"job.dump_folder={folder}/ranks"))
    on_ranks = [line["loss"] for line in metrics(folder / "ranks") if "grad_norm" in line]
    require(np.allclose(on_ranks, [step[0] for step in losses(folder / "run").values()], rtol=1e-3), f"two ranks: {on_ranks}")
    require_error(rhea("resume", folder / "run", "training.steps=5", "model.qat=q8_0", check=False), "cannot change")
    further = tiny_base.finetune(folder, f"model.path={folder}/run", f"job.dump_folder={folder}/further")
    require(warnings_of(further, "model.qat=q4_0"), further.stderr)
    require("qat_type" not in (folder / "further/adapter/rhea.json").read_text(), "the new run is not quantized")
    tiny_base.finetune(folder, f"model.path={folder}/further", f"job.dump_folder={folder}/gentle", "model.qat=q4_0")
    rates = [losses(folder / run)[1][2] for run in ("further", "gentle")]
    require(np.isclose(rates[0], 10 * rates[1]), f"the rates of continuing without and with QAT: {rates}")
    for setting in ("adapter.kind=dora", "adapter.dropout=0.1", "parallelism.tensor_parallel_degree=2"):
        result = tiny_base.finetune(folder, "model.qat=q4_0", f"job.dump_folder={folder}/wrong", setting, check=False)
        require_error(result, "model.qat cannot")


def with_other_features(folder):
    folder = tiny_base.prepare(folder)
    require_error(tiny_base.finetune(folder, "model.qat=q4_0", "model.quantize=q4_0", check=False), "Q4_0 already")
    tiny_base.finetune(folder, "model.qat=q4_k_m", "model.quantize=q8_0", f"job.dump_folder={folder}/from_q8_0")
    pairs = [{"prompt": f"Is {i} fine?", "chosen": "Yes.", "rejected": "No way."} for i in range(8)]
    (folder / "pairs.jsonl").write_text("".join(json.dumps(pair) + "\n" for pair in pairs))
    for name, start in {"dpo": ["model.qat=q4_0"], "again": [f"model.path={folder}/dpo"]}.items():
        keys = [f"dataset.path={folder}/pairs.jsonl", "dpo.loss=sigmoid", f"job.dump_folder={folder / name}", *start]
        rhea("dpo", *tiny_base.settings(folder, *keys))
        first = losses(folder / name)[1][0]
        require(abs(first - np.log(2)) < 1e-4, f"{name}: the reference is not the model that training starts from: {first}")
    told = export(folder / "again", folder / "dpo.gguf", "Q4_0")
    require("chosen_loss" in told.stdout and "reward" not in told.stdout and not warnings_of(told, "trained on only"), told)
    answers = []
    for merges in ("false", "true"):
        settings = [
            "model.qat=q4_0",
            "adapter.train_tokens=<|im_end|>,e",
            "optimizer.lr=0.03",
            "training.steps=30",
            "eval.enable=false",
        ]
        settings += [f"result.merged_model={merges}", f"job.dump_folder={folder / merges}", "result.answers=1"]
        answers.append(tiny_base.finetune(folder, *settings).stdout.rsplit("now", 1)[1].split("\n")[0])
    require_equal(answers[1], answers[0], "the answer after merging")
