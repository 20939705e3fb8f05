"""Pre-trains a mixture of experts from the shipped config."""

import math

import pytest
from grpo_setup import curve
from program import ROOT, losses, require, rhea, tiny

CONFIG = ROOT / "configs/qwen3_moe/debugmodel.toml"
STEPS = 12


def pretrain(folder, name, *flags, **overrides):
    options = dict(
        model__name="qwen3_moe",
        job__dump_folder=f"{folder}/{name}",
        training__steps=STEPS,
        training__global_batch_size=4,
        training__mixed_precision_param="float32",
        optimizer__lr=1e-2,
    )
    rhea("run", "pretrain", "--config", CONFIG, *flags, *tiny(folder, **(options | overrides)), env={"OMP_NUM_THREADS": "1"})
    return losses(f"{folder}/{name}")


def training_does_not_depend_on_the_batch_split(folder):
    whole = pretrain(folder, "whole", training__local_batch_size=4)
    require(whole[STEPS][0] < whole[1][0] - 1, f"the loss did not fall: {whole}")
    split = pretrain(folder, "split", "--nproc", 2, training__local_batch_size=1)
    for step in range(1, 5):  # later, rounding may send a token to another expert
        for found, expected in zip(split[step], whole[step], strict=True):
            require(math.isclose(found, expected, rel_tol=1e-4), f"step {step}: {split[step]}, expected {whole[step]}")
    for name in "train_balance_loss", "train_max_load", "train_min_load":
        found, expected = (curve(f"{folder}/{run}", name)[:3] for run in ("split", "whole"))
        assert len(found) == 3 and found == pytest.approx(expected, rel=1e-3), name


def test_the_bias_evens_the_loads(folder):
    def late_loads(rate):
        options = dict(
            model__name="deepseek_v3", training__steps=60, training__global_batch_size=16, training__local_batch_size=16
        )
        pretrain(folder, f"rate-{rate}", optimizer__expert_bias_rate=rate, **options)
        return curve(f"{folder}/rate-{rate}", "train_max_load")[-10:]

    assert max(late_loads(0.02)) < 2 < min(late_loads(0))
