"""With no epochs, steps or budget, a fine-tune finds its length on a held-out set of a size that can decide."""

import json
import math
import random
import re
import shutil
import tomllib

import pytest
from program import BIN, losses, metrics, require, rhea, tensors
from terminal import on_terminal
from tiny_base import prepare, read_lines, require_error, write_chats


def prepare_noise(folder, count=200):
    """The answers are random, so the held-out loss stops falling once the model knows their letters."""
    root = prepare(folder)
    rng = random.Random(0)
    records = [{"prompt": f"Q{i}", "completion": "".join(rng.choices("abcd", k=12))} for i in range(count)]
    (root / "chats.jsonl").write_text("".join(json.dumps(record) + "\n" for record in records))
    return root


def arguments(root, run, *overrides):
    return [
        f"model.path={root}/base",
        f"dataset.path={root}/chats.jsonl",
        f"dataset.cache_folder={root}/cache",
        f"job.dump_folder={root}/{run}",
        "training.seq_len=128",
        "training.global_batch_size=2",
        "optimizer.lr=3e-3",
        "training.mixed_precision_param=float32",
        "result.answers=0",
        "metrics.final_plot=false",
        "metrics.log_freq=1",
        *overrides,
    ]


def train(root, run, *overrides, **options):
    return rhea("finetune", *arguments(root, run, *overrides), **options)


def rates(run):
    return [lr for _, _, lr in losses(run).values()]


def saved_config(run):
    return tomllib.loads((run / "config.toml").read_text())


def held_out_losses(run):
    return {entry["step"]: entry["metrics"]["loss"]["value"] for entry in read_lines(run / "eval/history.jsonl") if entry["step"]}


def gain_per_doubling(checks):
    step = checks[-1][0]
    half = [check for check in checks if 2 * check[0] <= step]
    ratio = min(loss for _, loss in checks) / min(loss for _, loss in half)
    return 1 - ratio ** (1 / math.log2(step / half[-1][0]))


def test_a_diverged_run_is_not_told_to_train_further(tmp_path):
    root = prepare_noise(tmp_path)
    for rate, is_advised in (1e-3, True), (3, False):
        said = train(root, rate, "training.steps=12", "adapter.kind=none", f"optimizer.lr={rate}")
        middle, last = held_out_losses(root / str(rate)).values()
        assert last < 0.95 * middle
        assert ("To train further" in said.stdout + said.stderr) == is_advised


@pytest.mark.core
def the_rate_decays_from_the_plateau(folder):
    root = prepare_noise(folder)
    log = train(root, "run").stderr
    *checks, last = held_out_losses(root / "run").items()
    gains = [gain_per_doubling(checks[: i + 1]) for i in range(1, len(checks))]
    require(gains and gains[-1] < 0.2 <= min(gains[:-1], default=1), f"the checks should end with the first small gain: {checks}")
    plateau, lr = checks[-1][0], rates(root / "run")
    require(len(lr) == last[0] == 2 * plateau, f"{len(lr)} steps after a plateau at {plateau}:\n{log}")
    require(set(lr[4:plateau]) == {3e-3}, f"the rate is not held until step {plateau}: {lr}")
    require(sorted(lr[plateau:], reverse=True) == lr[plateau:] and lr[-1] < 3e-4, f"the rate does not decay: {lr}")
    best = min(held_out_losses(root / "run").items(), key=lambda entry: entry[1])[0]
    require(json.loads((root / "run/eval/results.json").read_text())["step"] == best, f"step {best} is not the result")
    require("nothing to do" in rhea("resume", root / "run").stderr, "a run that found its length trains further")

    rhea("resume", root / "run", "eval.max_new_tokens=3")
    require(len(rates(root / "run")) == len(lr), "scoring the run in another way trains it further")
    for setting in ("training.steps=400", "training.max_seconds=3600"):
        require("nothing to do" in rhea("resume", root / "run", setting).stderr, f"{setting} is more than a further limit")
    for settings in (["eval.enable=false"], ["eval.freq=10", "eval.keep_best=true"], ["eval.find_length=false"]):
        require_error(rhea("resume", root / "run", *settings, check=False), "also give dataset.epochs")
    require_error(rhea("resume", root / "run", "optimizer.lr=1e-3", check=False), "raise dataset.epochs")
    rhea("resume", root / "run", "dataset.epochs=7", "eval.freq=10", "eval.keep_best=true")
    require(len(rates(root / "run")) > 150 > len(lr), "explicit epochs do not continue the run")


def the_best_weights_are_kept(folder):
    root = prepare_noise(folder)
    write_chats(root / "other.jsonl", count=12, question="Q{}", answer="XYZ XYZ")  # letters that training makes unlikely
    train(root, "run", f"validation.path={root}/other.jsonl")
    history = held_out_losses(root / "run")
    best = min(history, key=history.get)
    require(best < max(history), f"the last step was to be worse than an earlier one: {history}")
    rhea("eval", root / "run", "eval.with_base=false", f"eval.output={root}/out", f"dataset.cache_folder={root}/cache")
    loss = json.loads((root / "out/results.json").read_text())["models"][0]["metrics"]["loss"]["value"]
    require(abs(loss - history[best]) < 1e-4, f"the run's model has a loss of {loss}, not that of step {best}: {history}")
    adapter = tensors(root / "run/adapter")
    shutil.rmtree(root / "run/adapter")
    rhea("resume", root / "run")
    require(tensors(root / "run/adapter") == adapter, "a resumed run forgets its best weights")
    rhea("resume", root / "run", "dataset.epochs=4")
    require(max(held_out_losses(root / "run")) > max(history), "the run was to train further")
    require(tensors(root / "run/adapter") == adapter, "training further has replaced the best weights with worse ones")


def a_resumed_run_ends_with_the_same_bits(folder):
    root = prepare_noise(folder)
    every_step = ["checkpoint.interval=1", "checkpoint.keep_latest_k=0"]
    train(root, "whole", *every_step)
    *checks, last = held_out_losses(root / "whole")
    expected = tensors(root / f"whole/checkpoint/step-{last}")
    for step, was_checked in ((checks[0] + 1, True), (checks[-1], False), (checks[-1], True), (last - 2, True)):
        run = root / f"killed_{step}_{was_checked}"
        shutil.copytree(root / "whole/checkpoint" / f"step-{step}", run / "checkpoint" / f"step-{step}")
        shutil.copy(root / "whole/config.toml", run)
        kept = [entry for entry in read_lines(root / "whole/eval/history.jsonl") if 0 < entry["step"] < step + was_checked]
        shutil.copy(root / "whole/metrics.jsonl", run)
        if any(int(best.name.removeprefix("step-")) < step + was_checked for best in (root / "whole/best").glob("step-*")):
            shutil.copytree(root / "whole/best", run / "best")
        (run / "eval").mkdir()
        (run / "eval/history.jsonl").write_text("".join(json.dumps(entry) + "\n" for entry in kept))
        train(root, run.name, *every_step)
        require(held_out_losses(run) == held_out_losses(root / "whole"), f"{run.name} has other checks: {held_out_losses(run)}")
        require(tensors(run / f"checkpoint/step-{last}") == expected, f"{run.name} ends with other weights")
        require(tensors(run / "adapter") == tensors(root / "whole/adapter"), f"{run.name} has another result")


def test_short_answers_keep_their_cap_in_a_resume_with_another_batch(folder):
    root = prepare(folder)
    write_chats(root / "chats.jsonl", count=200, question="Q{}", answer="yes")

    def cap_of(result):
        return int(re.search(r"for at most (\d+) epochs", result.stderr)[1])

    assert cap_of(train(root, "run", "eval.find_length=true", "eval.max_new_tokens=1", "training.steps=2")) == 5
    assert cap_of(rhea("resume", root / "run", "training.steps=3", "training.global_batch_size=1")) == 5


def test_a_run_that_cannot_search_names_the_epochs_that_it_trains(folder):
    root = prepare(folder)
    write_chats(root / "chats.jsonl", count=200, question="Q{}", answer="yes")
    log = train(root, "run", "validation.share=0.02", "eval.max_new_tokens=1").stderr
    epochs = re.search(r"training on the data (\d+) times", log)[1]
    train(root, "explicit", "validation.share=0.02", "eval.max_new_tokens=1", f"dataset.epochs={epochs}")
    assert losses(root / "run") == losses(root / "explicit")


def every_layout_finds_the_same_length(folder):
    root = prepare_noise(folder)
    train(root, "one")
    for name in ("data_parallel_shard", "tensor_parallel", "pipeline_parallel"):
        train(root, name, "--nproc", "2", f"parallelism.{name}_degree=2", env={"OMP_NUM_THREADS": "1"})
        require(rates(root / name) == rates(root / "one"), f"{name} has another schedule: {held_out_losses(root / name)}")


def explicit_settings_keep_their_meaning(folder):
    root = prepare_noise(folder, count=120)
    for number, setting in enumerate(
        [
            "dataset.epochs=1",
            "training.steps=9",
            "dataset.small_dataset_epochs=1",
            "training.max_tokens=2048",
            "adapter.kind=none",
        ]
    ):
        log = train(root, f"run{number}", setting).stderr
        require(not saved_config(root / f"run{number}")["eval"]["find_length"], f"{setting} still finds the length:\n{log}")
    require(len(rates(root / "run1")) == 9 and len(rates(root / "run3")) == 8, "a limit does not end the run")
    require_error(
        train(root, "both", "eval.find_length=true", "dataset.epochs=3", check=False), "cannot be used with dataset.epochs"
    )


def too_few_examples_get_a_fixed_length(folder):
    root = prepare_noise(folder, count=60)
    log = train(root, "run").stderr
    epochs = re.search(r"fewer than 10 examples are held out, so .* training on the data (\d+) times", log)
    require(epochs, f"the run does not say what it does instead:\n{log}")
    train(root, "explicit", f"dataset.epochs={epochs[1]}")
    found, explicit = rates(root / "run"), rates(root / "explicit")
    require(abs(len(found) - len(explicit)) <= 1 and found[-1] < 3e-4, f"{len(found)} steps instead of {len(explicit)}: {found}")


def the_held_out_set_and_its_cost_are_capped(folder):
    root = prepare(folder)
    write_chats(root / "chats.jsonl", count=20000)
    short = ["training.steps=210", "training.global_batch_size=1", "eval.max_examples=0", "eval.max_new_tokens=1"]
    train(root, "run", *short)
    examples = len(read_lines(root / "run/eval/examples.jsonl"))
    require(examples == 200, f"{examples} of 20,000 examples are held out")
    validated = [line["step"] for line in metrics(root / "run") if "validation_loss" in line]
    require(validated == [210], f"a validation costs 30 steps, but it ran at {validated}")
    rhea("eval", root / "run", "eval.max_new_tokens=1", f"eval.output={root}/out", f"dataset.cache_folder={root}/cache")
    require(len(read_lines(root / "out/examples.jsonl")) == examples, "rhea eval scores another held-out set")
    train(root, "explicit", *short, "validation.share=0.03", "validation.freq=100")
    require(len(read_lines(root / "explicit/eval/examples.jsonl")) > 500, "an explicit validation.share is capped")
    validated = [line["step"] for line in metrics(root / "explicit") if "validation_loss" in line]
    require(validated == [100, 200, 210], f"an explicit validation.freq is not kept: {validated}")


def the_terminal_tells_the_time_and_the_verdict(folder):
    """The bar is drawn ten times a second, so validation takes most of this run: it is then seen at any speed."""
    root = prepare_noise(folder, count=1500)
    overrides = ["metrics.log_freq=10", "metrics.final_plot=true", "result.answers=2", "validation.freq=3", "--verbose"]
    written = on_terminal([BIN / "rhea", "finetune", *arguments(".", "run", *overrides)], root)
    lines = [line.rsplit("\r", 1)[-1].removeprefix("\x1b[K") for line in written.split("\r\n")]
    bars = re.findall(r"\r([^\r\n]+)\x1b\[K", written)
    require(not [line for line in lines + bars if len(line) > 100], f"too wide: {max(lines + bars, key=len)}")
    require(not [line for line in lines if "ETA" in line], "a line has broken the bar")
    for expected in (r"trainable parameters: 14,336", r"\d+ to [\d,]+ steps: about .* left"):
        require(re.search(expected, written), f"the start lacks {expected}:\n{written}")
    for expected in (r"at most .* ETA \d+:\d\d-\d+:\d\d", r"(validating|evaluating) \d+%  ETA \d"):
        require(any(re.search(expected, bar) for bar in bars), f"the bar never shows {expected}: {bars}")
    last_screen = "\n".join(lines[-12:])
    require(re.search(r"(?s)Verdict: Not clearly better.*Its loss is better", last_screen), f"no verdict:\n{last_screen}")
    commands = re.findall(r"rhea (\w+) \./run\b", last_screen)
    require(commands[-4:] == ["chat", "report", "eval", "export"], f"the next commands are missing:\n{last_screen}")


def the_verdict_admits_a_model_that_only_guesses(folder):
    root = prepare(folder)
    records = [{"prompt": f"Q{i}", "completion": "no" if i % 3 else "yes"} for i in range(300)]
    (root / "chats.jsonl").write_text("".join(json.dumps(record) + "\n" for record in records))
    result = train(root, "run", "training.steps=1")
    said = " ".join(result.stdout.split())
    require("always the commonest answer accuracy 66.7 %" in said and "Its accuracy is 0 %" in said, said)
