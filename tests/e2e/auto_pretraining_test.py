"""From a corpus and a budget to a model: llama3/auto, and what any pre-training run says of itself."""

import contextlib
import json
import math
import pathlib
import random
import re
import shutil
import signal
import subprocess
import time
import tomllib

import pytest
from program import BIN, WORDS, metrics, rhea, signal_after_step, tensors, wait_until_step
from tiny_base import exported, make_base, require_error, same_weights, warnings_of

AUTO = ["pretrain", "--config", "llama3/auto", "dataset.path=book.txt", "metrics.final_sample_tokens=0"]
SMALL = ["pretrain", "--config", "llama3/small", "dataset.path=book.txt", "metrics.final_sample_tokens=0"]
SMALL += ["model.flavor=debugmodel_tiny", "model.vocab_size=300", "training.seq_len=64", "lr_scheduler.warmup_steps=2"]
OVERFITS = ["validation.path=other.txt", "training.steps=150", "validation.freq=10", "validation.max_overhead=0"]


def write_text(name, lines, seed=0):
    draw = random.Random(seed)
    pathlib.Path(name).write_text("".join(" ".join(draw.choices([*WORDS, "naïve"], k=9)) + "\n" for _ in range(lines)))


@pytest.fixture(autouse=True)
def corpus(folder):
    with contextlib.chdir(folder):
        write_text("book.txt", 600)
        write_text("other.txt", 60, seed=1)
        yield


def saved(run):
    return tomllib.loads(pathlib.Path(run, "config.toml").read_text())


def last_weights(run):
    return tensors(f"{run}/checkpoint/step-{saved(run)['training']['steps']}")


def validations(run):
    return [line for line in metrics(run) if "validation_loss" in line]


def evaluate(*arguments):
    result = rhea("eval", *arguments, "eval.output=scores")
    models = json.loads(pathlib.Path("scores/results.json").read_text())["models"]
    return result, [model["metrics"]["bits_per_byte"] for model in models]


@pytest.mark.core
def test_pretraining_finetuning_and_chat_need_only_paths():
    log = rhea(*AUTO, "training.max_seconds=3600", "job.dump_folder=base").stderr
    assert "needs more text" in log
    assert re.search(r"held-out text: [\d.]+ bits per byte; zstd", log)
    assert 3 < float(re.search(r"passes over the corpus: (\S+)", log)[1]) < 20
    chats = [{"prompt": f"{first} {word}?", "completion": f"{word} jumps"} for first in WORDS[:12] for word in ("fox", "dog")]
    pathlib.Path("chats.jsonl").write_text("".join(json.dumps(chat) + "\n" for chat in chats * 8))
    rhea("finetune", "model.path=base", "dataset.path=chats.jsonl", "job.dump_folder=chat")
    assert saved("chat")["adapter"]["kind"] == "none"
    assert "nothing to do" in rhea("finetune", "model.path=base", "dataset.path=chats.jsonl", "job.dump_folder=chat").stderr
    rhea("export", "chat", "chat.gguf")
    assert rhea("chat", "chat.gguf", input="the dog?\n").stdout.strip() == "dog jumps"


def test_a_budget_of_seconds_resumes_bitwise_and_its_config_repeats_the_run():
    command = [*AUTO, "training.max_seconds=3600", "job.dump_folder=run", "checkpoint.interval=5", "metrics.log_freq=1"]
    assert signal_after_step([BIN / "rhea", *command, "checkpoint.async_mode=disabled"], 12, signal.SIGKILL) != 0
    assert "resumed from" in rhea(*command).stderr
    rhea("pretrain", "--config", "run/config.toml", "job.dump_folder=again")
    assert last_weights("run")
    assert last_weights("run") == last_weights("again")
    assert "nothing to do" in rhea(*command).stderr


@pytest.mark.timing
def test_a_run_that_is_slower_than_it_measured_corrects_its_steps_and_still_repeats():
    write_text("book.txt", 100000)
    command = [BIN / "rhea", *AUTO, "training.max_seconds=20", "job.dump_folder=run", "metrics.log_freq=1"]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as process:
        wait_until_step(process, "run", 12)
        planned = saved("run")["training"]["steps"]
        process.send_signal(signal.SIGSTOP)
        time.sleep(4)
        process.send_signal(signal.SIGCONT)
    assert process.returncode == 0
    assert saved("run")["training"]["steps"] < planned
    rhea("pretrain", "--config", "run/config.toml", "job.dump_folder=again")
    assert last_weights("run")
    assert last_weights("run") == last_weights("again")


def test_ranks_choose_alike_and_measure_what_one_does():
    write_text("book.txt", 20000)
    rhea(*AUTO, "--nproc=2", "training.max_seconds=0.5", "job.dump_folder=run", "parallelism.data_parallel_shard_degree=2")
    assert saved("run")["training"]["max_seconds"] == 0
    _, (score,) = evaluate("run")
    assert score["value"] == pytest.approx(validations("run")[-1]["validation_bits_per_byte"], rel=0.02)


def test_bits_per_byte_are_the_summed_loss_over_the_size_of_the_file():
    for run, vocabulary in (("few", 260), ("many", 320)):
        settings = ["validation.enable=true", "validation.path=other.txt", f"model.vocab_size={vocabulary}", "training.steps=20"]
        rhea(*SMALL, *settings, f"job.dump_folder={run}")
        line = validations(run)[-1]
        bits = line["validation_loss"] * line["validation_tokens"] / math.log(2)
        assert line["validation_bits_per_byte"] == pytest.approx(bits / pathlib.Path("other.txt").stat().st_size, rel=1e-9)
    plot = rhea("plot", "few", "many")
    assert "validation bits per byte" in plot.stdout
    assert warnings_of(plot, "not comparable")
    result, scores = evaluate("few", "many", "dataset.path=other.txt")
    assert all(0 < score["stderr"] < 0.2 for score in scores)
    assert "many is better than few" in result.stdout


def test_dividing_one_document_leaves_its_score():
    rhea(*SMALL, "training.steps=5", "job.dump_folder=run")
    text = pathlib.Path("other.txt").read_text()
    pathlib.Path("five.jsonl").write_text((json.dumps({"text": text}) + "\n") * 5)
    _, (whole,) = evaluate("run", "dataset.path=five.jsonl")
    result, (divided,) = evaluate("run", "dataset.path=other.txt")
    assert re.search(r": 1?\d examples", result.stdout)
    assert divided["value"] == pytest.approx(whole["value"], rel=1e-6)


def test_a_run_that_overfits_warns_and_is_used_with_its_best_weights():
    write_text("book.txt", 20)
    result = rhea(*AUTO, *OVERFITS, "optimizer.weight_decay=0", "job.dump_folder=run")
    assert warnings_of(result, "overfitting")
    best = min(validations("run"), key=lambda line: line["validation_loss"])["step"]
    assert best < 150
    assert same_weights(exported(".", "run"), exported(".", f"run/best/step-{best}"))
    assert not same_weights(exported(".", "run"), exported(".", "run/checkpoint/step-150"))
    child = [*AUTO, "training.steps=1", "checkpoint.initial_load_path=run"]
    require_error(rhea(*child, "job.dump_folder=cut", check=False), "in other passages")
    assert f"started from run/best/step-{best}" in rhea(*child, "validation.path=other.txt", "job.dump_folder=child").stderr
    misplaced = pathlib.Path(f"run/best/step-{best}").rename("run/best/step-1")
    require_error(rhea("export", "run", "worse", check=False), "name run/checkpoint/step-150")
    misplaced.rename(f"run/best/step-{best}")
    write_text("third.txt", 60, seed=2)
    assert warnings_of(rhea("resume", "run", "training.steps=160", "validation.path=third.txt"), "chosen anew")
    assert tensors(f"run/best/step-{best}")


def test_a_later_stage_is_the_result_although_it_validates_worse():
    pathlib.Path("digits.txt").write_text("".join(f"{number**3}\n" for number in range(600)))
    rhea(*AUTO, "model.dim=32", "validation.path=other.txt", "training.steps=10", "job.dump_folder=run")
    shutil.copytree("run", "longer")
    assert warnings_of(rhea("resume", "run", "dataset.path=digits.txt", "optimizer.lr=10", "training.steps=12"), "chosen anew")
    assert validations("run")[0]["validation_loss"] < validations("run")[-1]["validation_loss"]
    assert same_weights(exported(".", "run"), exported(".", "run/checkpoint/step-12"))
    assert tensors("run/best/step-10")
    rhea("resume", "longer", "optimizer.lr=10", "training.steps=12")
    assert validations("longer")[0]["validation_loss"] < validations("longer")[-1]["validation_loss"]
    rhea("resume", "longer", "validation.enable=false", "training.steps=14")
    assert same_weights(exported(".", "longer"), exported(".", "longer/checkpoint/step-14"))


def test_a_resume_takes_a_budget_in_another_unit():
    rhea(*AUTO, "training.max_tokens=2000", "job.dump_folder=run")
    rhea("resume", "run", "training.steps=9")
    assert validations("run")[-1]["step"] == 9
    rhea("resume", "run", "training.max_seconds=3600")
    assert validations("run")[-1]["step"] > 50


def test_many_passes_without_validation_warn():
    write_text("book.txt", 20)
    assert not warnings_of(rhea(*SMALL, "training.steps=3", "job.dump_folder=brief"), "overfitting")
    assert warnings_of(rhea(*SMALL, "training.steps=30", "job.dump_folder=long"), "nothing has measured that")


def test_the_passages_of_one_file_are_known_as_trained():
    rhea(*SMALL, "training.steps=2", "validation.enable=true", "job.dump_folder=run")
    assert not warnings_of(rhea("eval", "run"), "trained on")
    result = rhea("eval", "run", "dataset.path=book.txt")
    assert "trained on" in result.stdout + result.stderr


def test_a_template_whose_end_is_plain_text_is_scored_without_it():
    rhea(*SMALL, "training.steps=2", "job.dump_folder=base")
    pathlib.Path("chats.jsonl").write_text("".join(f'{{"prompt": "{i}", "completion": "fox"}}\n' for i in range(40)))
    settings = ["dataset.chat_template=chatml", "adapter.kind=none", "optimizer.lr=1e-2", "training.steps=80"]
    rhea("finetune", "model.path=base", "dataset.path=chats.jsonl", "job.dump_folder=chat", *settings)
    rows = [json.loads(line) for line in pathlib.Path("chat/eval/examples.jsonl").read_text().splitlines()]
    assert {(row["reference"], row["outputs"][-1]["text"]) for row in rows} == {("fox", "fox")}


def test_what_cannot_be_continued_names_the_way():
    make_base("published")
    require_error(rhea(*SMALL, "checkpoint.initial_load_path=published", check=False), "Leave out the sizes of [model]")
    rhea(*SMALL, "training.steps=1", "job.dump_folder=small")
    require_error(rhea(*AUTO, "job.dump_folder=small", check=False), "did not have model.flavor=auto")


def test_validate_estimates_a_duration_that_grows_with_the_steps():
    def seconds(*settings):
        value, unit = re.search(r"^duration .*about ([\d.]+) (s|min|h) ", rhea("validate", *settings).stdout, re.M).groups()
        return float(value) * {"s": 1, "min": 60, "h": 3600}[unit]

    make_base("published")
    for settings in (SMALL[2:], ["model.path=published", "dataset.path=book.txt"]):
        assert seconds(*settings, "training.steps=100000000") > 30 * seconds(*settings, "training.steps=10000")
