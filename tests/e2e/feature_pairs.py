"""The pairs of features in the rule tables, as `rhea docs` prints them, and a covering array of those that they accept."""

import functools
import itertools
import platform
import random

from program import rhea

FSDP, TENSOR, PIPELINE, CONTEXT, EXPERT = (
    f"parallelism.{name}_degree"
    for name in ("data_parallel_shard", "tensor_parallel", "pipeline_parallel", "context_parallel", "expert_parallel")
)
EXPERT_ADAPTERS = "adapters on experts"
HOLD_OUT, VALIDATION_FILE = "validation.enable on held-out examples", "validation.enable with validation.path"
# The names by which the tables know each recipe.
ON_REPLICAS = {"fine-tuning", "fine-tuning on replicas", "synchronous replicas"}
RECIPES = {
    "finetune": {"fine-tuning"},
    "pretrain": {"pre-training"},
    "dpo": {"fine-tuning", "rhea dpo"},
    "distill": {"fine-tuning", "rhea distill"},
    "grpo": {"fine-tuning", "rhea grpo"},
    "finetune_fault_tolerant": ON_REPLICAS,
    "dpo_fault_tolerant": ON_REPLICAS | {"rhea dpo"},
    "distill_fault_tolerant": ON_REPLICAS | {"rhea distill"},
    "grpo_fault_tolerant": ON_REPLICAS | {"rhea grpo"},
    "pretrain_fault_tolerant": {"pre-training", "synchronous replicas"},
    "pretrain_diloco": {"pre-training"},
    "pretrain_torchft": {"pre-training", "synchronous replicas"},
}
# A feature that is named KEY=VALUE is its own setting.
SETTINGS = {
    FSDP: f"{FSDP}=-1",
    **{name: f"{name}=2" for name in (TENSOR, PIPELINE, CONTEXT, EXPERT)},
    "optimizer.loraplus_lr_ratio": "optimizer.loraplus_lr_ratio=2",
    "optimizer.embedding_lr_ratio": "optimizer.embedding_lr_ratio=2",
    "optimizer.skip_loss_zscore or optimizer.skip_grad_norm_zscore": "optimizer.skip_loss_zscore=9",
    "job.fail_if_unfinished or checkpoint.interval_minutes": "job.fail_if_unfinished=true",
    "dataset.streaming": "dataset.streaming=true",
    "dataset.columns": "dataset.columns=w",
    "dataset.weight_column": "dataset.weight_column=w",
    "dataset.epochs": "dataset.epochs=1",
    "training.max_tokens, training.max_seconds or training.max_flops": "training.max_tokens=999999",
    "training.target_loss": "training.target_loss=1e-30",
    "lr_scheduler.total_steps": "lr_scheduler.total_steps=9",
    "eval.find_length": "eval.find_length=true",
    HOLD_OUT: "validation.enable=true validation.path= validation.share=0.25",
    VALIDATION_FILE: "validation.enable=true validation.path=DATA",
    "an adapter": "adapter.kind=lora",
    "adapter.replay": "adapter.replay=1",
    "pictures": "model.path=seeing",
    "adapter.dropout": "adapter.dropout=0.1",
    "adapter.targets or adapter.rank_stabilized": "adapter.rank_stabilized=true",
    EXPERT_ADAPTERS: "adapter.expert_rank=2",
    "model.quantize": "model.quantize=q8_0",
    "model.qat": "model.qat=q4_0",
    "a 16-bit result.dtype": "result.dtype=bfloat16",
    "eval.keep_best or eval.patience": "eval.keep_best=true eval.freq=2",
}
IMPLIES = RECIPES | {"adapter.kind=dora": {"an adapter"}, EXPERT: {FSDP}}
# A run with the first has one of the others.
CHOICES = [
    ("a 16-bit result.dtype", ["result.merged_model=true", "adapter.kind=none"]),
    ("fine-tuning", ["an adapter", "adapter.kind=none"]),
    ("fine-tuning", ["dataset.epochs", "dataset.epochs=-1"]),
    ("fine-tuning", [HOLD_OUT, VALIDATION_FILE, "validation.enable=false"]),
]
# Features of the model, with settings that conflict with them.
MODEL_FEATURES = {
    "a mixture of experts with load balancing": "model.path=experts dataset.weight_column=w",
    "a run that trains no embedding matrix": "optimizer.embedding_lr_ratio=2",
    "tensor parallelism that would cut blocks of 64 columns": (
        f"--nproc=2 {TENSOR}=2 model.path=narrow adapter.kind=none optimizer.name=AdamW8bit"
    ),
    "tensor parallelism that would cut blocks of 32 columns": f"--nproc=2 {TENSOR}=2 model.path=narrow model.quantize=q8_0",
}


@functools.cache
def rules():
    table = rhea("docs").stdout.partition("## What cannot be combined")[2]
    rows = [line[2:].split(" | ") for line in table.strip().splitlines()[2:]]
    found = [(subject, other) for subject, others, _ in rows for other in others.split("<br>")]
    return [rule for rule in found if platform.machine() == "x86_64" or "training.mixed_precision_param=int8" not in rule]


@functools.cache
def features():
    others = {*RECIPES, *MODEL_FEATURES}.union(*RECIPES.values())
    return sorted(set(itertools.chain(*rules())) - others)


@functools.cache
def settings_of(name):
    if name in RECIPES:
        return {"recipe": name}
    assert name in SETTINGS or "=" in name, f"add {name!r} to SETTINGS"
    return dict(setting.split("=") for setting in SETTINGS.get(name, name).split())


def implied(names):
    return set(names).union(*(IMPLIES.get(name, ()) for name in names))


def ranks_of(names):
    if implied(names) & {"pretrain_torchft"}:
        return 1
    return 2 ** len(implied(names) & {FSDP, TENSOR, PIPELINE, CONTEXT})


def can_be_typed(names):
    """Tells whether each key has one value and exists in the recipe."""
    values = {setting for name in names for setting in settings_of(name).items()}
    keys = {key for key, _ in values}
    needs_base = any(key.startswith(("model.", "adapter.", "eval.", "result.")) for key in keys)
    return len(keys) == len(values) and not (needs_base and "pre-training" in implied(names))


def broken_rules(names):
    have = implied(names)
    return [rule for rule in rules() if have.issuperset(rule)]


def completed(names):
    """Returns an accepted run of at most four ranks with these features and few others; None if there is none."""
    if not can_be_typed(names) or broken_rules(names) or ranks_of(names) > 4:
        return None
    have = implied(names)
    if have >= {"pre-training", EXPERT, "dataset.weight_column"}:  # new experts have a load-balancing loss
        return None
    for options in [list(RECIPES), *(options for cause, options in CHOICES if cause in have)]:
        if have.isdisjoint(options):
            return next(filter(None, (completed(names | {option}) for option in options)), None)
    return names


@functools.cache
def pairs():
    return [frozenset(pair) for pair in itertools.combinations([*RECIPES, *features()], 2) if can_be_typed(pair)]


def rejected_runs():
    """Yields a run for each pair that the tables reject, directly or through what it needs."""
    for pair in pairs():
        if completed(pair) is None:
            runs = [pair | {recipe} for recipe in RECIPES if can_be_typed(pair | {recipe})]
            yield min(runs, key=lambda run: len(broken_rules(run)))


@functools.cache
def covering_array():
    missing = [pair for pair in pairs() if completed(pair)]
    random.Random(0).shuffle(missing)
    rows = []
    while missing:
        row = frozenset()
        for pair in missing:
            if not pair <= row and completed(row | pair):
                row |= pair
        rows.append(completed(row))
        missing = [pair for pair in missing if not pair <= rows[-1]]
    return rows
