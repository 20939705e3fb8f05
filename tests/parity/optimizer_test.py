"""Muon and the learning-rate ratios against torch.optim, on the same weights and gradients."""

import contextlib
import pathlib
import subprocess
import sys
import tempfile
from unittest import mock

import pytest
import torch
from safetensors.torch import load_file, save_file
from program import BIN, forked

pytestmark = pytest.mark.named("parity.optimizers")

STEPS, LR, DECAY = 4, 0.02, 0.1
# Wide, tall, square and thin. From 128 rows on, matmuls take another code path.
HIDDEN = {
    "layers.0.wide.weight": (136, 200),
    "layers.0.tall.weight": (200, 136),
    "h.11.square.weight": (33, 33),
    "layers.1.wq.lora_A": (2, 40),
    "layers.1.unused.weight": (8, 8),
}
EMBEDDINGS = {"tok_embeddings.weight": (50, 16), "wpe.weight": (20, 16)}
OTHERS = {"output.weight": (50, 16), "layers.0.norm.weight": (16,)}


def make_inputs():
    inputs = {name: torch.randn(1 + STEPS, *shape) for name, shape in (HIDDEN | EMBEDDINGS | OTHERS).items()}
    inputs["layers.1.unused.weight"][1:] = 0  # as lora_A in the first step
    return inputs


def run_rhea(inputs, **settings):
    with tempfile.TemporaryDirectory() as folder:
        given, made = pathlib.Path(folder, "in.safetensors"), pathlib.Path(folder, "out.safetensors")
        save_file(inputs, given)
        settings = dict(name="Muon", lr=LR, weight_decay=DECAY) | settings
        overrides = [f"optimizer.{key}={value}" for key, value in settings.items()]
        subprocess.run(**forked(BIN / "optimizer_runner", given, made, *overrides), check=True)
        return {name: tensor.clone() for name, tensor in load_file(made).items()}


def run_torch(inputs, fp32, embedding_lr=LR, **muon):
    weights = {name: tensor[0].clone() for name, tensor in inputs.items()}
    groups = [{"params": [weights[name] for name in names], "lr": lr} for names, lr in ((EMBEDDINGS, embedding_lr), (OTHERS, LR))]
    optimizers = [
        torch.optim.Muon([weights[name] for name in HIDDEN], **(dict(lr=LR, weight_decay=DECAY) | muon)),
        torch.optim.AdamW(groups, betas=(0.9, 0.95), weight_decay=DECAY),
    ]
    # torch.optim.Muon has no option for its precision.
    with mock.patch.object(torch.Tensor, "bfloat16", lambda x: x.clone()) if fp32 else contextlib.nullcontext():
        for step in range(1, 1 + STEPS):
            for name, weight in weights.items():
                weight.grad = inputs[name][step].clone()
            for optimizer in optimizers:
                optimizer.step()
    return weights


def error(inputs, ours, theirs):
    """Returns the largest error of a parameter's change, relative to that change."""
    errors = [(ours[name] - theirs[name]).norm() / (theirs[name] - inputs[name][0]).norm() for name in inputs]
    return torch.stack(errors).max().item()


def check(what, found, tolerance):
    if not found <= tolerance:
        sys.exit(f"{what}: differs by {found:.2g}, more than {tolerance:.2g}")
    print(f"{what}: within {found:.2g}")


def test_muon_equals_that_of_pytorch():
    torch.manual_seed(0)
    torch.set_num_threads(1)
    inputs = make_inputs()
    # Weights near 1 are rounded to 6e-8, and change by about 1e-2.
    fp32 = run_torch(inputs, fp32=True, adjust_lr_fn="match_rms_adamw")
    check("defaults, fp32", error(inputs, run_rhea(inputs), fp32), 2e-5)
    ours = run_rhea(inputs, muon_adjust_lr="original", muon_momentum=0.8, muon_ns_steps=3, muon_lr_ratio=5, embedding_lr_ratio=7)
    theirs = run_torch(inputs, fp32=True, embedding_lr=7 * LR, lr=5 * LR, momentum=0.8, ns_steps=3)
    check("other settings, fp32", error(inputs, ours, theirs), 2e-5)

    # Another order of summation flips some roundings to bf16, and further iterations spread them. One iteration shows that the
    # same values are rounded: fp32 is 4e-3 away.
    for ns_steps, tolerance in ((1, 5e-4), (5, 1e-2)):
        ours = run_rhea(inputs, muon_dtype="bfloat16", muon_adjust_lr="original", muon_ns_steps=ns_steps)
        check(f"{ns_steps} iterations, bf16", error(inputs, ours, run_torch(inputs, fp32=False, ns_steps=ns_steps)), tolerance)
