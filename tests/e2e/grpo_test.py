"""rhea grpo as people use it: on several ranks, killed, with their own reward program, and with wrong input."""

import json
import os
import random
import select
import shlex
import signal
import subprocess
import sys
import time

import numpy as np

import pytest
from grpo_setup import completions, curve, grpo, prepare, prompts, settings, write_records
from program import BIN, LONG, logged_step, require, rhea, tensors, wait_until_step
from tiny_base import CHATML, require_error

pytestmark = pytest.mark.scalable

# Rewards long completions. While the file `fault` exists, it holds a statement to run after 40 requests.
PROGRAM = """
import json, os, pathlib, sys, time
fault = pathlib.Path(sys.argv[1])
for number, line in enumerate(sys.stdin.buffer):
    if number == 40 and fault.exists():
        exec(fault.read_text())
    reward = len(json.loads(line)["completion"])
    print(json.dumps({"reward": reward} if number % 2 else reward), flush=True)
"""


def with_program(root):
    (root / "reward.py").write_text(PROGRAM)
    return ["grpo.rewards=program", f"grpo.reward_command={shlex.join([sys.executable, f'{root}/reward.py', f'{root}/fault'])}"]


def it_learns_without_references(folder):
    root = prepare(folder)
    write_records(root / "prompts.jsonl", [{"prompt": [{"role": "user", "content": x["prompt"]}]} for x in prompts()])
    said = grpo(
        root,
        "grpo.regex=^[0-9]",
        "grpo.group_size=16",
        "grpo.max_new_tokens=2",
        "training.steps=40",
        "optimizer.lr=1e-2",
        "validation.enable=true",
        "validation.share=0.2",
        "result.answers=1",
    ).stderr
    rewards = curve(root / "run", "train_reward")
    require(
        rewards[0] < 0.3 and rewards[-1] > 0.8 and curve(root / "run", "validation_mean_reward")[-1] > 0.8, f"rewards: {rewards}"
    )
    require("response is empty" not in said, said)
    results = json.loads((root / "run/eval/results.json").read_text())
    base, tuned = (model["metrics"] for model in results["models"])
    require(list(tuned) == ["reward"] and tuned["reward"]["value"] > base["reward"]["value"] + 0.5, results)
    require(tuned["reward"]["higher_is_better"] and not results["comparisons"][0]["within_noise"], results)
    require(
        rhea("chat", root / "run", "chat.temperature=0", "chat.max_new_tokens=1", input="Say 3.\n").stdout[0].isdigit(), "chat"
    )


def the_commands_of_finetune_work(folder):
    root = prepare(folder)
    output = grpo(root, "validation.enable=true", "validation.share=0.2", "adapter.kind=dora", "model.quantize=q8_0").stdout
    require("tuned" in output and (root / "run/eval/results.json").exists(), output)
    require(
        all(x["prompt"] == f"Say {x['reference']}." for x in completions(root / "run", 1)), "references belong to other prompts"
    )
    require("memory" in rhea("validate", *settings(root, run="new")).stdout, "no memory plan")
    require("format prompt" in rhea("data", "inspect", *settings(root, run="new")).stdout, "inspect reads other data")
    rhea("report", root / "run", "--output", root / "report.html")
    require("training: reward" in (root / "report.html").read_text(), "the report has no reward curve")
    rhea("export", root / "run", root / "model")


def the_best_weights_are_chosen_by_reward(folder):
    """Validation computes the same reward by another path."""
    root = prepare(folder)
    options = ["validation.enable=true", "validation.share=0.3", "validation.freq=1", "eval.freq=1", "eval.keep_best=true"]
    grpo(root, *with_program(root), *options, "training.steps=6", "optimizer.lr=3e-2", "training.seq_len=34", "--nproc=2")
    history = [json.loads(line) for line in (root / "run/eval/history.jsonl").read_text().splitlines()][1:]
    rewards = [entry["metrics"]["reward"]["value"] for entry in history]
    require(len(set(rewards)) > 2 and np.allclose(rewards, curve(root / "run", "validation_mean_reward")[-6:]), rewards)
    results = json.loads((root / "run/eval/results.json").read_text())
    require(results["primary"] == "reward" and rewards[results["step"] - 1] == max(rewards), f"{rewards}: {results}")
    rhea("report", root / "run", "--output", root / "report.html")
    require("evaluation: reward" in (root / "report.html").read_text(), "the report lacks the held-out reward")


def rollouts_start_from_the_generation_prompt(folder):
    """As in DeepSeek-R1's template, it opens the reasoning, and a finished turn has none."""
    root = prepare(folder)
    (root / "think.jinja").write_text(CHATML.replace("assistant\n", "assistant\n<think>\n"))
    questions = ["username of 7?", "model the growth", "assistant 3", "user"]
    write_records(root / "prompts.jsonl", [{"prompt": question, "answer": "1"} for question in questions])
    options = [f"dataset.chat_template={root}/think.jinja", "dataset.shuffle=false", "training.steps=1", "grpo.max_new_tokens=1"]
    grpo(root, *options)
    found = {(x["prompt"], x["reference"]) for x in completions(root / "run", 1)}
    require(found == {(question, "1") for question in questions}, found)
    # The tokenizer has one token per byte, and the templates' three special tokens.
    prompts_only = sum(len(f"user\n{question}\nassistant\n<think>\n") + 3 for question in questions)
    require(curve(root / "run", "tokens") == [4 * (prompts_only + len(questions))], curve(root / "run", "tokens"))


def a_hung_program_ends_with_rhea(folder):
    root = prepare(folder)
    os.mkfifo(root / "alive")
    alive = os.open(root / "alive", os.O_RDONLY | os.O_NONBLOCK)
    command = f"grpo.reward_command=read -r request; (echo; sleep 100) >{shlex.quote(str(root))}/alive; true"
    arguments = [BIN / "rhea", "grpo", *settings(root, "grpo.rewards=program", command)]
    with subprocess.Popen(arguments, stderr=subprocess.DEVNULL, stdout=subprocess.DEVNULL) as process:
        has_started = select.select([alive], [], [], 60)[0] and os.read(alive, 1)
        process.kill()
    require(has_started and select.select([alive], [], [], 30)[0], "the program outlived the run")


def the_split_does_not_matter(folder):
    root = prepare(folder)
    fsdp = "--nproc=2 parallelism.data_parallel_shard_degree=2"
    splits = {
        "lora": [
            "training.local_batch_size=1 training.share_prefixes=false",
            "--nproc=2",
            f"{fsdp} parallelism.frozen_weights=shard",
        ],
        "none": ["training.local_batch_size=2 grpo.rollout_batch_size=3 activation_checkpoint.mode=full", fsdp],
    }
    for kind, others in splits.items():
        options = [
            f"adapter.kind={kind}",
            "optimizer.name=SGD",
            "optimizer.lr=0.05",
            "validation.enable=true",
            "eval.enable=false",
            f"grpo.beta={0.1 if kind == 'lora' else 0}",
            "dataset.epochs=1",
            "training.steps=20",
        ]  # the last step is short
        grpo(root, *options, "training.local_batch_size=4", run=kind)
        for number, split in enumerate(others):
            grpo(root, *options, *split.split(), run=f"{kind}{number}")
            for name in ("loss", "grad_norm", "train_reward", "train_length", "tokens", "validation_mean_reward"):
                found, wanted = curve(root / f"{kind}{number}", name), curve(root / kind, name)
                require(
                    wanted and np.allclose(found, wanted, rtol=1e-4, atol=1e-6), f"{kind}, {split}, {name}: {found}, {wanted}"
                )


def killed_runs_end_with_the_same_weights(folder):
    root, kills = prepare(folder), 10 if LONG else 2
    schedule = [f"lr_scheduler.total_steps={5 * kills}", "lr_scheduler.min_lr_factor=0.5"]
    options = [*with_program(root), *schedule, "checkpoint.interval=2", "grpo.beta=0.05"]
    endless = [BIN / "rhea", "grpo", *settings(root, *options, "training.steps=1000000", run="killed")]
    for _ in range(kills):
        with subprocess.Popen(endless, stderr=subprocess.DEVNULL, stdout=subprocess.DEVNULL) as process:
            wait_until_step(process, root / "killed", logged_step(root / "killed") + 3)
            time.sleep(random.uniform(0, 0.01))
            process.kill()
        require(process.returncode == -signal.SIGKILL, f"the run exited with {process.returncode} before its kill")
    steps = logged_step(root / "killed") + 5
    for run in ("run", "killed"):
        grpo(root, *options, f"training.steps={steps}", run=run)
    require(tensors(root / "run/adapter") == tensors(root / "killed/adapter") != {}, f"other weights after {kills} kills")


@pytest.mark.timing
def a_failing_program_saves_and_stops(folder):
    root = prepare(folder)
    options = [*with_program(root), "training.steps=12"]
    grpo(root, *options)
    require(all(x["reward"] == len(x["completion"]) for x in completions(root / "run", 2)), "rewards belong to other completions")
    faults = {
        "sys.exit(7)": "exited with status 7. Step 2 is saved",
        "print('debug')": 'printed "debug"',
        "print('NaN')": "finite",
        "time.sleep(1000)": "grpo.reward_timeout_seconds",
    }
    for fault, words in faults.items():
        (root / "fault").write_text(fault)
        timeout = f"grpo.reward_timeout_seconds={5 if 'sleep' in fault else 60}"
        require_error(grpo(root, *options, timeout, run="failed", check=False), words)
    (root / "fault").unlink()
    rhea("resume", root / "failed", "grpo.reward_timeout_seconds=60")
    require(tensors(root / "run/adapter") == tensors(root / "failed/adapter"), "the failures changed the weights")
    (root / "fault").write_text("os.environ['RANK'] == '1' and sys.exit(7)")
    require_error(grpo(root, *options, "--nproc=2", run="ranks", check=False), "exited with status 7. Step 5 is saved")
    require((root / "ranks/checkpoint/step-5").exists(), "rank 0 did not save")
    require_error(grpo(root, "grpo.rewards=program", "grpo.reward_command=./missing", run="new", check=False), "status 127")


def large_requests_do_not_block(folder):
    """A step's requests and answers both exceed a pipe's 64 KiB."""
    root = prepare(folder)
    command = """grpo.reward_command=while read -r line; do printf '{"reward": 1, "note": "%0200d"}\\n' 0; done"""
    said = grpo(
        root,
        "grpo.rewards=program,regex",
        command,
        "grpo.regex=.*",
        "grpo.reward_weights=2,0.5",
        "grpo.group_size=256",
        "grpo.max_new_tokens=1",
        "training.steps=3",
    ).stderr
    require(curve(root / "run", "train_reward") == [2.5] * 3 and "nothing to learn from" in said, said)


def wrong_input_is_rejected(folder):
    root = prepare(folder)
    write_records(root / "unnamed.jsonl", [{"prompt": "Say 1.", "truth": "1"}])
    write_records(root / "words.jsonl", [*prompts(2), {"prompt": "Say one.", "answer": "one"}])
    write_records(root / "half.jsonl", [*prompts(2), {"prompt": "Say half past one.", "answer": "1:30"}])
    select_by = f"validation.enable=true validation.path={root}/unnamed.jsonl eval.freq=1 eval.keep_best=true"
    for overrides, words in (
        (f"grpo.rewards=number dataset.path={root}/half.jsonl", "only one integer, decimal or fraction"),
        (f"grpo.rewards=exact_match dataset.path={root}/unnamed.jsonl", "answer=COLUMN to dataset.column_map"),
        (f"grpo.rewards=number dataset.path={root}/words.jsonl", 'example 3 has the answer "one"'),
        ("grpo.rewards=program", "grpo.reward_command"),
        ("grpo.rewards=json grpo.regex=a", "grpo.regex"),
        ("grpo.regex=(", "parenthesis"),
        ("grpo.reward_weights=1,2", "one weight"),
        (f"{select_by} eval.metric=exact_match", "have none"),
        (f"grpo.beta=0.1 checkpoint.initial_load_path={root}/run", "reference model"),
        ("grpo.group_size=1", "grpo.group_size"),
        ("grpo.max_new_tokens=64", "no room for a prompt"),
        ("adapter.dropout=0.1", "adapter.dropout"),
        ("dataset.packing=best_fit", "one prompt per sequence"),
        ("parallelism.context_parallel_degree=2", "use FSDP or tensor parallelism"),
    ):
        require_error(grpo(root, *overrides.split(), check=False), words)
    grpo(root, "grpo.rewards=exact_match", f"dataset.path={root}/unnamed.jsonl", "dataset.column_map=answer=truth")
    require(json.dumps(completions(root / "run", 1)).count('"reference": "1"') == 16, "the column map was ignored")
