"""A resumed run writes the best weights under its current settings, whatever it selected by before."""

import json
import math
import re
import shutil

import grpo_setup
import pytest
from program import losses, require, rhea, tensors
from tiny_base import exported, finetune, prepare, read_lines, require_error, same_weights

# At this rate, a few steps undo all that the model has learned.
RUIN = ["optimizer.lr=1", "training.steps=24"]
KEEP_BEST = ["eval.freq=4", "eval.keep_best=true"]


def write_answers(path, answers, question="Is {} fine?"):
    rows = [f"{question.format(i)},{answer}\n" for i, answer in enumerate(answers)]
    path.write_text("question,answer\n" + "".join(rows))


def prepare_answers(folder):
    root = prepare(folder)
    write_answers(root / "train.csv", ["yes"] * 24)
    write_answers(root / "test.csv", ["yes"] * 6, question="Was {} fine?")
    return root


def train(root, *overrides, run="run"):
    """The default metric of generation is the loss."""
    data = [f"dataset.path={root}/train.csv", f"validation.path={root}/test.csv", "training.seq_len=64"]
    schedule = ["training.steps=12", "optimizer.lr=1e-2", "lr_scheduler.min_lr_factor=1", "checkpoint.interval=4"]
    finetune(root, *data, *schedule, "eval.kind=generation", f"job.dump_folder={root}/{run}", *overrides)
    return root / run


def history(run, metric):
    """Returns step -> value, without the base model."""
    entries = read_lines(run / "eval/history.jsonl")
    return {entry["step"]: entry["metrics"][metric]["value"] for entry in entries if entry["step"] > 0}


def reported(run, metric):
    """Returns the step that the results were written from, and its value."""
    results = json.loads((run / "eval/results.json").read_text())
    return results["step"], results["models"][-1]["metrics"][metric]["value"]


def loss_of_adapter(root, run, data, *overrides):
    options = [f"dataset.path={data}", f"dataset.cache_folder={root}/cache", f"eval.output={root}/out", "eval.with_base=false"]
    rhea("eval", run / "adapter", *options, *overrides)
    return json.loads((root / "out/results.json").read_text())["models"][0]["metrics"]["loss"]["value"]


def require_written_from(run, step, adapter, loss):
    """The weights of `step` must have beaten all later ones."""
    later = [value for other, value in history(run, "loss").items() if other > step]
    require(later and min(later) > loss + 0.5, f"the later steps were to be worse than {loss}: {later}")
    found_step, found_loss = reported(run, "loss")
    require(found_step == step, f"{run.name}: step {found_step} with a loss of {found_loss} replaced step {step} with {loss}")
    require(tensors(run / "adapter") == adapter, f"{run.name}: adapter/ does not hold the weights of step {step}")
    # Other batches change the order of fp32 sums.
    require(math.isclose(found_loss, loss, abs_tol=1e-4), f"{run.name}: reports a loss of {found_loss} instead of {loss}")


def require_history_set_aside(run, lines):
    earlier = run / "eval/history.earlier.jsonl"
    require(earlier.exists(), f"{run.name}: the scores of the other scorer were not set aside")
    current = read_lines(run / "eval/history.jsonl")
    for line in lines:
        require(line in read_lines(earlier) and line not in current, f"{run.name}: this line did not move: {line}")


def the_resumed_weights_compete_for_the_best(folder):
    root = prepare_answers(folder)
    off_schedule = ["eval.freq=5", "eval.keep_best=true"]
    cases = {
        "evaluated": ([], KEEP_BEST),
        "never_evaluated": (["eval.enable=false", "eval.kind=auto"], ["eval.enable=true", "eval.kind=generation", *off_schedule]),
        "between_evaluations": ([], off_schedule),
        "patience": (["eval.freq=4"], ["eval.patience=2"]),
    }
    for name, (first, then) in cases.items():
        run = train(root, *first, run=name)
        adapter, loss = tensors(run / "adapter"), loss_of_adapter(root, run, root / "test.csv")
        rhea("resume", run, *RUIN, *then)
        require_written_from(run, 12, adapter, loss)
    require(max(losses(root / "patience")) == 20, "two evaluations without an improvement must end the run")


def the_resumed_weights_lose_to_better_ones(folder):
    root = prepare_answers(folder)
    run = train(root, "training.steps=2", "optimizer.lr=3e-3")
    rhea("resume", run, "training.steps=12", *KEEP_BEST)
    found = history(run, "loss")
    require(min(found, key=found.get) == reported(run, "loss")[0] > 2, f"{reported(run, 'loss')} is not the best of {found}")


@pytest.mark.core
def the_best_weights_are_scored_again_on_other_examples(folder):
    """Their checkpoint is gone, so only best/ holds them."""
    root = prepare_answers(folder)
    write_answers(root / "other.csv", ["yes"] * 4, question="Will {} be fine?")
    adapter = tensors(train(root, *KEEP_BEST, "optimizer.lr=3e-3") / "adapter")
    rhea("resume", root / "run", *RUIN)
    require(tensors(root / "run/adapter") == adapter and not (root / "run/checkpoint/step-12").exists(), "step 12 is not best")
    lines = read_lines(root / "run/eval/history.jsonl")
    cases = {
        "other_file": ("other.csv", [f"validation.path={root}/other.csv"], []),
        "fewer_examples": ("test.csv", [], ["eval.max_examples=3"]),
        "other_limit": ("test.csv", [], ["eval.max_new_tokens=2"]),
    }
    for name, (data, validation, scoring) in cases.items():
        run = shutil.copytree(root / "run", root / name)
        loss = loss_of_adapter(root, run, root / data, *scoring)
        rhea("resume", run, "training.steps=28", *validation, *scoring)
        require_written_from(run, 12, adapter, loss)
        require_history_set_aside(run, lines)


@pytest.mark.core
def unchanged_settings_keep_the_history(folder):
    root = prepare_answers(folder)
    run = train(root, *KEEP_BEST)
    before = history(run, "loss")
    rhea("resume", run, "training.steps=16", "eval.batch_size=2")
    require(before.items() < history(run, "loss").items(), f"{history(run, 'loss')} does not continue {before}")
    require(not (run / "eval/history.earlier.jsonl").exists(), "scores were set aside although the scorer is the same")


def train_one_label_then_the_other(root, *overrides, run):
    write_answers(root / "both.csv", ["not by a wide margin"] * 24 * 4 + ["yes"] * 24 * 4)
    data = [f"dataset.path={root}/both.csv", "dataset.shuffle=false", "dataset.packing=none", "training.global_batch_size=4"]
    train(
        root, *data, "training.local_batch_size=4", "eval.kind=labels", "eval.freq=24", "training.steps=48", *overrides, run=run
    )
    return root / run


def a_changed_metric_selects_by_the_new_one(folder):
    """The long label has most of the tokens, and so decides the loss. "yes" has most of the examples."""
    root, long_label = prepare_answers(folder), "not by a wide margin"
    write_answers(root / "test.csv", ["yes", "yes", long_label] * 3, question="Was {} fine?")
    last = tensors(train_one_label_then_the_other(root, "eval.keep_best=false", run="last") / "adapter")
    run = train_one_label_then_the_other(root, "eval.keep_best=true", "eval.metric=loss", run="run")
    accuracy = history(run, "accuracy")
    require(reported(run, "loss")[0] == 24 and accuracy[24] < accuracy[48], f"the metrics were to disagree: {accuracy}")
    rhea("resume", run, "eval.metric=accuracy")
    require(reported(run, "accuracy") == (48, accuracy[48]), f"selected {reported(run, 'accuracy')} by accuracy: {accuracy}")
    require(tensors(run / "adapter") == last, "adapter/ does not hold the more accurate weights")


@pytest.mark.core
def the_best_by_an_earlier_metric_wins_again(folder):
    root, long_label = prepare_answers(folder), "not by a wide margin"
    write_answers(root / "test.csv", ["yes", "yes", long_label] * 3, question="Was {} fine?")
    run = train_one_label_then_the_other(root, "eval.keep_best=true", "eval.metric=loss", run="run")
    by_loss = tensors(run / "adapter")
    rhea("resume", run, "eval.metric=accuracy")
    require(tensors(run / "adapter") != by_loss and not (run / "checkpoint/step-24").exists(), "step 24 was to lose")
    rhea("resume", run, "eval.metric=loss")
    require(tensors(run / "adapter") == by_loss, f"step {reported(run, 'loss')[0]} replaced the best by loss")
    require(sorted(path.name for path in (run / "best").iterdir()) == ["step-24", "step-48.earlier"], "best/ has copies")


@pytest.mark.core
def weights_that_another_run_started_from_stay(folder):
    root = prepare_answers(folder)
    full = ["adapter.kind=none", *KEEP_BEST]
    run = train(root, *full, "optimizer.lr=1e-3", "training.steps=4")
    rhea("resume", run, "optimizer.lr=1", "training.steps=8")
    child = train(root, f"model.path={run}", "training.steps=1", run="child")
    before = exported(root, child)
    require_error(rhea("resume", run, "training.steps=12", check=False), "model.keep")  # PEFT would take the new model/
    (run / "model.keep").unlink()
    rhea("resume", run, "checkpoint.load_step=4", "optimizer.lr=3e-3", "training.steps=12")
    rhea("resume", run, "training.steps=16")
    require(reported(run, "loss")[0] > 4 and (run / "best/step-4.keep").exists(), "the base of the child was to lose")
    require(same_weights(exported(root, child), before), "the child has lost its base")


def a_rejected_resume_changes_nothing(folder):
    run = train(prepare_answers(folder), *KEEP_BEST)
    before = (run / "config.toml").read_text()
    require_error(rhea("resume", run, "eval.metric=accuracy", check=False), "eval.metric")
    require((run / "config.toml").read_text() == before and "nothing to do" in rhea("resume", run).stderr, "the setting stayed")
    other_data = [f"dataset.path={folder}/test.csv", "checkpoint.exclude_from_loading=data", "eval.freq=3"]
    require_error(rhea("resume", run, *other_data, check=False), "other settings (dataset.path")


@pytest.mark.core
def a_run_that_stopped_early_needs_more_patience(folder):
    run = train(prepare_answers(folder), "eval.freq=4")
    rhea("resume", run, *RUIN, "eval.patience=1")
    require_error(rhea("resume", run, "optimizer.lr=1e-3", "training.steps=99", check=False), "raise eval.patience")


@pytest.mark.core
def training_past_an_early_stop_keeps_the_best(folder):
    run = train(prepare_answers(folder), "eval.freq=4")
    adapter = tensors(run / "adapter")
    rhea("resume", run, *RUIN, "eval.patience=1")
    rhea("resume", run, "eval.patience=0")
    require(max(losses(run)) == 24 and tensors(run / "adapter") == adapter, f"step {reported(run, 'loss')[0]} replaced the best")


@pytest.mark.core
def the_only_copy_of_the_best_weights_is_not_replaced(folder):
    run = train(prepare_answers(folder), *KEEP_BEST)
    rhea("resume", run, *RUIN)
    adapter = tensors(run / "adapter")
    shutil.rmtree(run / "best")
    require_error(rhea("resume", run, "training.steps=28", check=False), "missing or damaged")
    require(tensors(run / "adapter") == adapter, "worse weights replaced the best")
    (run / "adapter").rename(run / "saved")
    require("no longer on disk" in rhea("resume", run, "training.steps=28").stderr, "the loss of the best weights is not named")


@pytest.mark.core
def scores_of_other_weights_are_set_aside(folder):
    run = train(prepare_answers(folder), "eval.kind=auto")
    rhea("resume", run, "training.steps=16", "eval.enable=false")
    require(not (run / "eval/results.json").exists() and (run / "eval/results.json.earlier").exists(), "they describe step 12")


def without_keep_best_the_last_step_is_written(folder):
    root = prepare_answers(folder)
    for name, options in (("run", KEEP_BEST), ("last", [])):
        rhea("resume", train(root, *options, run=name), *RUIN)
    run, last = root / "run", tensors(root / "last/adapter")
    require(tensors(run / "adapter") != last, "the last step was to be worse than the best")
    trained = losses(run)
    rhea("resume", run, "eval.keep_best=false")
    require(tensors(run / "adapter") == last and reported(run, "loss")[0] == 24, "the results are still those of the best step")
    require(losses(run) == trained, "the finished run trained again")


def train_for_reward(root, *overrides, run="run"):
    options = ["validation.enable=true", "validation.share=0.2", "eval.freq=5", "eval.keep_best=true", "training.steps=5"]
    schedule = ["optimizer.lr=1e-2", "lr_scheduler.min_lr_factor=1", "grpo.save_completions_freq=0"]
    grpo_setup.grpo(root, *options, *schedule, *overrides, run=run)
    return root / run


def a_corrected_reward_selects_the_weights(folder):
    """The first reward is 1 for any completion, and the second at most 0.5."""
    run = train_for_reward(grpo_setup.prepare(folder), "grpo.regex=.*", "grpo.group_size=16", "grpo.max_new_tokens=2")
    lines = read_lines(run / "eval/history.jsonl")
    require(history(run, "reward") == {5: 1}, history(run, "reward"))
    rhea("resume", run, "training.steps=50", "grpo.regex=^[0-9]", "grpo.reward_weights=0.5")
    texts = [example["outputs"][-1]["text"] for example in read_lines(run / "eval/examples.jsonl")]
    earned = sum(0.5 for text in texts if re.match("[0-9]", text)) / len(texts)
    rewards = history(run, "reward")
    require(earned > 0.3 and math.isclose(earned, max(rewards.values())), f"the written weights earn {earned}, of {rewards}")
    require_history_set_aside(run, lines)


def rewards_of_another_scorer_do_not_count(folder):
    """Each change lowers the reward of all weights to the same value."""
    root = grpo_setup.prepare(folder)
    grpo_setup.write_records(root / "prompts.jsonl", [{"prompt": record["prompt"]} for record in grpo_setup.prompts()])
    (root / "base/generation_config.json").write_text(json.dumps({"eos_token_id": 0}))
    first = train_for_reward(root, r"grpo.regex=^[^<][\s\S]{3}")  # no single token matches, not even a special one
    lines = read_lines(first / "eval/history.jsonl")
    require(history(first, "reward")[5] > 0, f"no completion has four characters: {lines}")
    cases = {
        "weight": ["grpo.reward_weights=0"],
        "pattern": ["grpo.regex=a{99}"],
        "program": ["grpo.rewards=program", "grpo.regex=", "grpo.reward_command=while read -r line; do echo 0; done"],
        "rollout_limit": ["grpo.max_new_tokens=1"],
        "eval_limit": ["eval.max_new_tokens=1"],
    }
    for name, change in cases.items():
        run = shutil.copytree(first, root / name)
        rhea("resume", run, "training.steps=10", *change)
        require(set(history(run, "reward").values()) == {0}, f"{name}: stale rewards remain: {history(run, 'reward')}")
        require_history_set_aside(run, lines)


def an_edited_reward_program_selects_the_weights(folder):
    """No key changes. With or without best/, the rewards of the first program must not win."""
    root = grpo_setup.prepare(folder)
    script = root / "reward.sh"
    program = ["grpo.rewards=program", "grpo.regex=", "grpo.reward_command=sh reward.sh", f"grpo.reward_directory={root}"]
    for name, first in (("kept", "eval.keep_best=true"), ("not_kept", "eval.keep_best=false")):
        script.write_text("while read -r line; do echo 1; done")
        run = train_for_reward(root, *program, first, run=name)
        script.write_text("while read -r line; do echo 0.25; done")
        rhea("resume", run, "training.steps=10", "eval.keep_best=true")
        require(history(run, "reward") == {5: 0.25, 10: 0.25}, f"{name}: stale rewards remain: {history(run, 'reward')}")


@pytest.mark.core
def test_scoring_the_best_weights_again_leaves_the_training_as_it_was(folder):
    root = prepare_answers(folder)
    run = train(root, *KEEP_BEST, "optimizer.lr=3e-3")
    rhea("resume", run, *RUIN)
    rescored = shutil.copytree(run, root / "rescored")
    rhea("resume", run, "training.steps=25")
    rhea("resume", rescored, "training.steps=25", "eval.max_examples=3")
    assert losses(rescored) == losses(run)
