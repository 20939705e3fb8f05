"""Muon and LoRA+ in the recipes: one loss on any layout, resuming, and where they are rejected."""

import shutil

import numpy as np
import pytest
import tiny_base
from diloco_test import DilocoJob, weights
from program import LONG, losses, require, rhea, tensors, tiny
from sharded_test import LAYOUTS, SAVED, STEPS, require_close, train

pytestmark = [pytest.mark.scalable, pytest.mark.timing]

MUON = dict(optimizer__name="Muon")


def muon_has_one_loss_and_resumes_on_any_layout(folder):
    train(folder, f"{folder}/whole", "one rank", STEPS, **MUON)
    names = list(LAYOUTS)
    pairs = [(a, b) for a in names for b in names] if LONG else [("2 copies", "3 shards"), ("2 x 2", "one rank")]
    for first, second in pairs:
        run = f"{folder}/{first}, then {second}"
        train(folder, run, first, SAVED, **MUON)
        train(folder, run, second, STEPS, **MUON)
        require_close(losses(run), losses(f"{folder}/whole"), f"{first}, then {second}")


def muon_resumes_bitwise(folder):
    for layout in LAYOUTS if LONG else ["2 shards"]:
        whole, resumed = f"{folder}/{layout}", f"{folder}/{layout}, resumed"
        train(folder, whole, layout, STEPS, model__name="gpt2", **MUON)
        train(folder, resumed, layout, SAVED, model__name="gpt2", **MUON)
        train(folder, resumed, layout, STEPS, model__name="gpt2", **MUON)
        found = tensors(f"{resumed}/checkpoint/step-{STEPS}")
        require(found == tensors(f"{whole}/checkpoint/step-{STEPS}"), f"{layout}: the resumed run differs")
        states = {"h.0.mlp.c_fc.weight.momentum_buffer", "h.0.mlp.c_fc.bias.exp_avg", "wte.weight.exp_avg", "wpe.weight.exp_avg"}
        require({f"optimizer:{name}" for name in states} <= found.keys(), f"{layout}: saved {sorted(found)}")


def diloco_runs_muon_on_shards(folder):
    """Local SGD with one group is ordinary training."""
    shared = dict(training__steps=4, training__global_batch_size=4, checkpoint__enable="true", **MUON)
    rhea("run", "pretrain", *tiny(folder, **shared))
    outer = dict(fault_tolerance__sync_steps=1, fault_tolerance__outer_lr=1, fault_tolerance__outer_momentum=0)
    job = DilocoJob(folder, "group", 1, ranks=2, parallelism__data_parallel_shard_degree=2, **shared, **outer)
    job.finish()
    expected, found = weights(f"{folder}/run/checkpoint/step-4"), weights(job.checkpoints()[-1])
    largest = max(np.abs(np.subtract(expected[name], found[name])).max() for name in expected)
    require(largest < 1e-5, f"the weights differ by {largest}")  # steps are about 1e-3


def recipes_with_equal_replicas_reject_muon(folder):
    for recipe in ("pretrain_fault_tolerant", "pretrain_torchft"):
        tiny_base.require_error(rhea("run", recipe, *tiny(folder, **MUON), check=False), "optimizer.name=Muon")


def switching_the_optimizer_needs_a_fresh_state(folder):
    train(folder, f"{folder}/run", "one rank", 2, optimizer__muon_ns_steps=3, **MUON)
    switch = ["resume", f"{folder}/run", "training.steps=4", "optimizer.name=AdamW"]
    tiny_base.require_error(rhea(*switch, check=False), "not AdamW")
    result = rhea(*switch, "checkpoint.exclude_from_loading=optimizer")
    require("optimizer.muon_* settings have no effect" in result.stderr and 4 in losses(f"{folder}/run"), result.stderr)


def loraplus_scales_the_first_step_of_lora_b(folder):
    tiny_base.prepare(folder)
    found = {}
    for ratio in (1, 4):
        shutil.rmtree(f"{folder}/run", ignore_errors=True)
        tiny_base.finetune(folder, "training.steps=1", "optimizer.lr=1e-3", f"optimizer.loraplus_lr_ratio={ratio}")
        found[ratio] = weights(f"{folder}/run/checkpoint/step-1")
    for name, values in found[1].items():
        factor = 4 if name.endswith(".lora_B") else 1
        require(any(values) and np.array_equal(np.multiply(values, factor), found[4][name]), f"{name} is not scaled by {factor}")
    result = tiny_base.finetune(folder, "adapter.kind=none", "optimizer.loraplus_lr_ratio=4", check=False)
    tiny_base.require_error(result, "has no adapter")
