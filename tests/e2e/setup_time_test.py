"""What precedes the first step is not training time, which training.max_seconds limits."""

import pytest
from grpo_setup import write_records
from program import metrics, require, rhea
from tiny_base import prepare, settings

pytestmark = pytest.mark.timing


def dpo(folder, pairs, *overrides):
    root = prepare(folder)
    records = [{"prompt": f"{i}: is this number fine, or is it not?", "chosen": "Yes.", "rejected": "No."} for i in range(pairs)]
    write_records(root / "pairs.jsonl", records)
    options = [f"dataset.path={root}/pairs.jsonl", "training.steps=1", "training.share_prefixes=false", "validation.share=0.5"]
    return rhea("dpo", *settings(root, *options, "validation.steps=1", *overrides))


def require_only_the_step_counts(folder):
    """The throughput gives the duration of the step by itself. The setup takes many times as long."""
    first = metrics(f"{folder}/run")[0]
    step_seconds = first["tokens"] / first["tps"]
    require(first["time"] < 3 * step_seconds, f"a step of {step_seconds:.4f} s counts as {first['time']:.4f} s of training")


def the_reference_pass_is_not_training_time(folder):
    dpo(folder, 1000, "eval.enable=false")
    require_only_the_step_counts(folder)


def scoring_the_base_is_not_training_time(folder):
    """SimPO needs no reference pass."""
    dpo(folder, 2000, "dpo.loss=simpo", "eval.freq=1", "eval.max_examples=0")
    require_only_the_step_counts(folder)


def the_reference_pass_is_announced(folder):
    said = dpo(folder, 8).stderr
    before_its_end = said[: said.index("reference log-probs of")]
    require("computing the reference log-probs" in before_its_end, f"the pass begins in silence:\n{said}")
