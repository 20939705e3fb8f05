"""A tiny base model whose completions differ in length, and prompts for rhea grpo."""

import json
import pathlib

from program import metrics, rhea
from tiny_base import make_base

END_TOKENS = [0, 2, *range(200, 250)]


def write_records(path, records):
    pathlib.Path(path).write_text("".join(json.dumps(record) + "\n" for record in records))


def prompts(count=40):
    return [{"prompt": f"Say {7 ** (i % 5) + i}.", "answer": str(7 ** (i % 5) + i)} for i in range(count)]


def prepare(folder):
    base = make_base(f"{folder}/base", tied=False)
    (base / "generation_config.json").write_text(json.dumps({"eos_token_id": END_TOKENS}))
    write_records(f"{folder}/prompts.jsonl", prompts())
    return pathlib.Path(folder)


def settings(root, *overrides, run="run"):
    rewards = [] if any(str(x).startswith("grpo.rewards") for x in overrides) else ["grpo.rewards=regex", "grpo.regex=[a-z]"]
    return [
        f"model.path={root}/base",
        f"dataset.path={root}/prompts.jsonl",
        f"dataset.cache_folder={root}/cache",
        f"job.dump_folder={root}/{run}",
        "training.steps=4",
        "training.seq_len=64",
        "training.global_batch_size=4",
        "training.mixed_precision_param=float32",
        "optimizer.lr=3e-3",
        "lr_scheduler.warmup_steps=1",
        "metrics.log_freq=1",
        "adapter.train_tokens=none",
        "validation.enable=false",
        "result.answers=0",
        "grpo.group_size=4",
        "grpo.max_new_tokens=8",
        "grpo.save_completions_freq=1",
        *rewards,
        *overrides,
    ]


def grpo(root, *overrides, run="run", **options):
    return rhea("grpo", *settings(root, *overrides, run=run), **options)


def completions(run, step):
    """Returns those of all ranks, by group."""
    lines = [line for path in (run / "completions").glob(f"step-{step}-*") for line in path.read_bytes().splitlines()]
    return sorted(map(json.loads, lines), key=lambda rollout: rollout["group"])


def curve(run, name):
    return [line[name] for line in metrics(run) if name in line]
