"""Validation and evaluation never call an example held out that the weights were trained on."""

import json
import re
import shutil

import xxhash

from program import metrics, require, rhea
from tiny_base import finetune, prepare, read_lines, require_error, settings, warnings_of, write_chats

NEW_SPLIT = "checkpoint.exclude_from_loading=data"
# In this many steps, a run sees every example that it does not hold out.
EPOCH = 20


def prepare_chats(folder):
    root = prepare(folder)
    write_chats(root / "chats.jsonl", count=60)
    return root


def train(root, run, *overrides, **options):
    return finetune(root, f"training.steps={EPOCH}", "checkpoint.interval=100", f"job.dump_folder={root}/{run}", *overrides,
                    **options)


def evaluated(run):
    return [example["prompt"] for example in read_lines(run / "eval/examples.jsonl")]


def validated_tokens(run):
    """Returns step -> tokens."""
    return {line["step"]: line["validation_tokens"] for line in metrics(run) if "validation_tokens" in line}


def remove_from_checkpoint(checkpoint, name):
    """Also takes the file out of the index, whose first line is the checksum of the rest."""
    (checkpoint / name).unlink()
    rest = (checkpoint / "index.json").read_text().split("\n", 1)[1]
    rest = re.sub(rf'"{re.escape(name)}": .*\n', "", rest)
    (checkpoint / "index.json").write_text(f'{{"checksum": "{xxhash.xxh64_hexdigest(rest.encode())}",\n{rest}')


def require_only(prompts, run, result):
    require(evaluated(run) == prompts, f"{run.name} evaluates {len(evaluated(run))} examples; only {len(prompts)} are unseen")
    tokens = list(validated_tokens(run).values())[-1]
    per_answer = len("Yes.") + 2  # a token per byte, the end of the turn and its line break
    require(tokens == per_answer * len(prompts), f"{run.name} validates on {tokens} tokens of {len(prompts)} unseen examples")
    require(warnings_of(result, "trained on"), f"{run.name} does not say why it holds out fewer:\n{result.stderr}")


def require_none(run, result, after_step):
    require("(held out)" not in result.stdout, f"{run.name} was trained on all examples, but reports:\n{result.stdout}")
    require(max(validated_tokens(run), default=0) <= after_step, f"{run.name} validates on examples that it was trained on")
    require(warnings_of(result, "trained on"), f"{run.name} does not say why it holds out nothing:\n{result.stderr}")


def a_larger_share_adds_no_trained_examples(folder):
    root = prepare_chats(folder)
    first = train(root, "run", "validation.share=0.1")
    require(not warnings_of(first, "trained on"), first.stderr)
    run = root / "run"
    unseen = evaluated(run)
    require_only(unseen, run, rhea("resume", run, "validation.share=0.5", NEW_SPLIT, f"training.steps={EPOCH + 1}"))
    require_only(unseen, run, rhea("resume", run, f"training.steps={EPOCH + 2}"))


def the_smallest_share_counts(folder):
    root = prepare_chats(folder)
    train(root, "run", "validation.share=0.3")
    run = root / "run"
    at_first = evaluated(run)
    smaller = rhea("resume", run, "validation.share=0.1", NEW_SPLIT, f"training.steps={2 * EPOCH}")
    unseen = evaluated(run)
    require(set(unseen) < set(at_first) and not warnings_of(smaller, "trained on"), smaller.stderr)
    # A request that repeats the last one counts as applied, so this one also resets the schedule.
    larger = rhea("resume", run, "validation.share=0.3", f"{NEW_SPLIT},lr_scheduler", f"training.steps={2 * EPOCH + 1}")
    require_only(unseen, run, larger)


def after_training_on_everything_nothing_is_held_out(folder):
    root = prepare_chats(folder)
    write_chats(root / "test.jsonl", count=4, question="Was {} fine?")
    hold_out = ["validation.enable=true", "validation.path=", "validation.share=0.3", NEW_SPLIT, f"training.steps={EPOCH + 1}"]
    for name, first in (("disabled", "validation.enable=false"), ("own_file", f"validation.path={root}/test.jsonl")):
        train(root, name, first)
        for selection in ("eval.keep_best=true", "eval.patience=1"):
            copy = shutil.copytree(root / name, root / f"{name}-{selection}")
            refused = rhea("resume", copy, *hold_out, "eval.freq=1", selection, check=False)
            require(refused.returncode == 2, f"{name}: {selection} selects by examples that were trained on:\n{refused.stdout}")
            require_error(refused, "trained on")
        require_none(root / name, rhea("resume", root / name, *hold_out), after_step=EPOCH)


def starts_from(run):
    return {"as_base": f"model.path={run}", "as_checkpoint": f"checkpoint.initial_load_path={run}"}


def a_new_run_inherits_what_was_trained_on(folder):
    root = prepare_chats(folder)
    train(root, "first", "validation.share=0.1")
    unseen = evaluated(root / "first")
    for name, start in starts_from(root / "first").items():
        require_only(unseen, root / name, train(root, name, start, "validation.share=0.5", "training.steps=1"))
        again = starts_from(root / name)[name]
        require_only(unseen, root / f"{name}_again", train(root, f"{name}_again", again, "validation.share=0.5"))


def a_new_run_inherits_that_nothing_is_left(folder):
    root = prepare_chats(folder)
    train(root, "first", "validation.enable=false")
    for name, start in starts_from(root / "first").items():
        require_none(root / name, train(root, name, start, "validation.share=0.5"), after_step=0)
        require(not (root / name / "eval/results.json").exists(), f"{name} was evaluated")


def other_data_is_held_out_in_full(folder):
    root = prepare_chats(folder)
    write_chats(root / "other.jsonl", count=60, question="Was {} fine?")
    other = [f"dataset.path={root}/other.jsonl", "validation.share=0.5", "training.steps=1"]
    train(root, "fresh", *other)
    train(root, "first", "validation.enable=false")
    for name, start in starts_from(root / "first").items():
        result = train(root, name, start, *other)
        require(evaluated(root / name) == evaluated(root / "fresh") and not warnings_of(result, "trained on"), result.stderr)


def a_run_without_a_record_is_read_from_its_config(folder):
    """Earlier releases recorded no examples. The new file has the old ones in other places."""
    root = prepare_chats(folder)
    train(root, "first", "validation.share=0.1")
    unseen = evaluated(root / "first")
    first = shutil.copytree(root / "first/checkpoint" / f"step-{EPOCH}", root / "old/checkpoint" / f"step-{EPOCH}").parents[1]
    remove_from_checkpoint(first / "checkpoint" / f"step-{EPOCH}", "held_out.json")
    (root / "reversed.jsonl").write_text("".join(reversed((root / "chats.jsonl").read_text().splitlines(keepends=True))))
    start = f"checkpoint.initial_load_path={first}/checkpoint/step-{EPOCH}"
    result = train(root, "run", start, f"dataset.path={root}/reversed.jsonl", "validation.share=0.5", "training.steps=1")
    require(set(evaluated(root / "run")) <= set(unseen) and warnings_of(result, "trained on"), result.stderr)


def a_named_validation_set_is_checked_too(folder):
    root = prepare_chats(folder)
    write_chats(root / "other.jsonl", question="Was {} fine?")
    write_chats(root / "test.jsonl", count=62)
    train(root, "first", "validation.enable=false")
    data = [f"dataset.path={root}/other.jsonl", f"validation.path={root}/test.jsonl", "training.steps=1"]
    result = train(root, "run", f"model.path={root}/first", *data)
    require(warnings_of(result, "60 of 62 validation examples were trained on"), result.stderr)


def a_larger_share_adds_no_trained_pairs(folder):
    root = prepare(folder)
    pairs = [{"prompt": f"Is {i} fine?", "chosen": "Yes.", "rejected": "No."} for i in range(40)]
    (root / "pairs.jsonl").write_text("".join(json.dumps(pair) + "\n" for pair in pairs))
    rhea("dpo", *settings(root, f"dataset.path={root}/pairs.jsonl", f"training.steps={EPOCH}", "validation.share=0.1"))
    run = root / "run"
    unseen, tokens = evaluated(run), validated_tokens(run)[EPOCH]
    result = rhea("resume", run, "validation.share=0.5", NEW_SPLIT, f"training.steps={EPOCH + 1}")
    require(evaluated(run) == unseen, f"{len(evaluated(run))} pairs are evaluated; only {len(unseen)} are unseen")
    require(validated_tokens(run)[EPOCH + 1] == tokens and warnings_of(result, "trained on"), result.stderr)
