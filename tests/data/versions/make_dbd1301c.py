#!/usr/bin/env python3
"""Writes the archive of tests/e2e/versions_dbd1301c_test.py, as make_fixtures.py does for earlier releases.

RHEA_BIN=RELEASE/build/bin make_dbd1301c.py
"""

import itertools
import os
import signal

import make_fixtures as shared
from episode_setup import ENVIRONMENT
from hosted_mock import completion
from make_51d3e38b import OWN_SHAPE, requests
from program import BIN, WORDS, signal_after_step
from versions_3d9d9048_test import predict_table
from versions_51d3e38b_test import COLUMNS, SHARED, UNFINISHED, finish_run
from versions_dbd1301c_test import FINISHED, HOSTED, ask_teacher, finish_budget
from versions_test import Workspace
from with_teacher import TEACHER

PROMPTS = [" ".join(pair) for pair in itertools.product(WORDS[:6], repeat=2)]
BRIEF = [
    *SHARED,
    "model.path=base",
    "training.steps=4",
    "lr_scheduler.total_steps=8",
    "dataset.epochs=0",
    "validation.share=0.25",
]
LINES = "dataset.response_form=lines"


def train_briefly(workspace: Workspace, recipe: str, name: str, data: str, *settings: str) -> None:
    workspace.rhea(recipe, *BRIEF, f"dataset.path={data}", f"job.dump_folder={name}", *settings)


def stop_after(workspace: Workspace, step: int, *arguments: str) -> None:
    assert signal_after_step(workspace.mounted(BIN / "rhea", *arguments), step, signal.SIGTERM) == 0


def chat(*texts: str) -> list[dict[str, str]]:
    return [{"role": role, "content": text} for role, text in zip(itertools.cycle(["user", "assistant"]), texts)]


def train_on_tables(workspace: Workspace) -> None:
    shared.write_table_base(workspace, requests(2000, seed=0), *COLUMNS, LINES)
    shared.write_csv(workspace.folder / "requests.csv", requests(160, seed=1))
    shared.write_csv(workspace.folder / "new.csv", (row[:1] for row in requests(24, seed=3)))
    table = [*UNFINISHED["table"], LINES, "validation.share=0.4"]
    workspace.rhea(*table, "job.dump_folder=lines")
    assert any('"robust"' in path.read_text() for path in workspace.folder.glob("lines/**/*.json"))
    stop_after(workspace, 10, *table, "job.dump_folder=stopped_lines")
    predict_table(workspace, "lines", "filled.csv")
    train_briefly(workspace, "finetune", "sheet", "filled.csv", "model.path=lines")


def train_with_added_tokens(workspace: Workspace) -> None:
    shared.write_records(workspace.folder / "items.jsonl", [{"messages": chat(text, f"<item>{text}</item>")} for text in PROMPTS])
    train_briefly(workspace, "finetune", "added_tokens", "items.jsonl", "model.add_tokens=<item>,</item>", "training.steps=2")
    (workspace.folder / "added_tokens/adapter/notes.txt").write_text("This file moves to changed-1.")
    workspace.rhea("resume", "added_tokens", "training.steps=4")


def train_on_hosted_replies(workspace: Workspace) -> None:
    calls = [{"request": {"model": "teacher", "messages": chat(text)}, "response": completion(f"a {text}")} for text in PROMPTS]
    shared.write_records(workspace.folder / "calls.jsonl", calls)
    train_briefly(workspace, "finetune", "logs", "calls.jsonl")
    shared.write_records(workspace.folder / "prompts.jsonl", [{"prompt": text} for text in ["long", "refuse", *PROMPTS]])
    ask_teacher(workspace, "finish", "predict", TEACHER, "dataset.path=prompts.jsonl", "--output", "labelled.jsonl")
    train_briefly(workspace, "finetune", "student", "labelled.jsonl")


def interrupt_hosted_commands(workspace: Workspace) -> None:
    path = workspace.folder / "asked.jsonl"
    shared.write_records(path, [{"messages": chat(text, f"Re: {text}")} for text in ["first", "second", "late", "last"]])
    os.utime(path, (0, 0))  # as in the archive
    for arguments in HOSTED.values():
        ask_teacher(workspace, "interrupt", *arguments)


def post_train(workspace: Workspace) -> None:
    pairs = [{"prompt": text, "chosen": "the fox", "rejected": f"a {text}"} for text in PROMPTS]
    shared.write_records(workspace.folder / "pairs.jsonl", pairs)
    train_briefly(workspace, "dpo", "sigmoid_sft", "pairs.jsonl")
    turns = [{"chosen": chat(text, "fox", "a", "the"), "rejected": chat(text, "dog", "a", "lazy")} for text in PROMPTS]
    shared.write_records(workspace.folder / "turns.jsonl", turns)
    train_briefly(workspace, "dpo", "reader_3", "turns.jsonl", "dataset.reader_version=3")
    (workspace.folder / "environment.py").write_text(ENVIRONMENT)
    few = ["prompts.jsonl", "training.global_batch_size=2"]
    episodes = ["grpo.rewards=program", "grpo.reward_command=python3 environment.py fault", "grpo.max_turns=2"]
    train_briefly(workspace, "grpo", "episodes", *few, *episodes, "grpo.max_new_tokens=4")
    train_briefly(workspace, "grpo", "measured_limit", *few, "grpo.rewards=regex", "grpo.regex=^[^o]*$", "training.seq_len=40")
    assert "max_new_tokens" in (workspace.folder / "measured_limit/checkpoint/step-4/index.json").read_text()


def pretrain(workspace: Workspace) -> None:
    os.utime(workspace.folder / "texts.jsonl", (0, 0))  # as in the archive
    fixed = ["pretrain", *shared.PRETRAIN, *OWN_SHAPE, "model.tie_embeddings=true", "tokenizer.path=base"]
    workspace.rhea(*fixed, "dataset.cache_folder=tokens", "job.dump_folder=from_cache")
    workspace.rhea("tokenize", "base", "--output", "shards", "texts.jsonl")
    workspace.rhea(*fixed, "dataset.path=shards", "job.dump_folder=from_shards")
    timed = ["--config", "llama3/auto", "dataset.path=texts.jsonl", "training.max_seconds=60", "dataset.cache_folder=cache"]
    small = [*OWN_SHAPE, "training.local_batch_size=2", "training.mixed_precision_param=float32", "metrics.log_freq=1"]
    stop_after(workspace, 3, "pretrain", *timed, *small, "job.dump_folder=budget")


def train(workspace: Workspace) -> list[str]:
    pretrain(workspace)
    train_with_added_tokens(workspace)
    train_on_hosted_replies(workspace)
    interrupt_hosted_commands(workspace)
    post_train(workspace)
    train_on_tables(workspace)
    return [*FINISHED, "from_cache", "from_shards", "budget", "lines", "stopped_lines"]


def finish(workspace: Workspace, run: str) -> object:
    if run == "budget":
        return finish_budget(workspace)
    if run == "lines":
        return predict_table(workspace, run, "again.csv")
    if run == "stopped_lines":
        return finish_run(workspace, run, "resume", run)
    return shared.finish(workspace, run)


if __name__ == "__main__":
    shared.main("dbd1301c", train, finish)
