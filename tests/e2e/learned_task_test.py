"""A run ends when it has learned its task, and tells a file of facts from a task."""

import random
import re
import shlex

import pytest
from grpo_setup import write_records
from program import BIN, logged_step, rhea, tensors
from terminal import on_terminal, screen_of
from tiny_base import make_base, write_chats

SETTINGS = ["model.path=base", "dataset.path=chats.jsonl", "training.seq_len=256", "optimizer.lr=1e-2"]
SETTINGS += ["training.mixed_precision_param=float32", "eval.general_questions=false"]
LEARNED = "the task is learned"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    make_base("base", dim=64, tied=False)


def train(run, *settings):
    return rhea("finetune", *SETTINGS, f"job.dump_folder={run}", *settings).stderr


def write_facts(count=16):
    letters = random.Random(0)
    answers = ("".join(letters.choices("abcdefghijklmnopqrstuvwxyz", k=8)) for _ in range(count))
    write_records("chats.jsonl", [{"prompt": f"Who is {i}?", "completion": answer} for i, answer in enumerate(answers)])


def test_a_learned_task_ends_the_run():
    write_chats("chats.jsonl", count=150)
    saving = ["checkpoint.interval=1", "checkpoint.keep_latest_k=3"]
    assert LEARNED in train("run", *saving) and LEARNED not in train("long", "eval.learned_probability=0")
    last = logged_step("run")
    assert 2 * last < logged_step("long")
    weights = tensors(f"run/checkpoint/step-{last}")
    train("run", *saving, f"checkpoint.load_step={last - 1}")
    assert logged_step("run") == last and weights and tensors(f"run/checkpoint/step-{last}") == weights
    assert LEARNED in train("ranks", "--nproc=2")


def test_easy_held_out_examples_do_not_end_it():
    write_chats("easy.jsonl", count=12, question="Is 9{}9 fine?")
    records = [{"prompt": f"Is {i} fine?", "completion": "Yes."} for i in range(99)]
    write_records("chats.jsonl", records + [{"prompt": "Why?", "completion": answer} for answer in "ab"])
    assert LEARNED not in train("run", "validation.path=easy.jsonl")


def test_a_rare_response_that_is_still_wrong_does_not_either():
    """A sample of the training examples is likely to lack those two."""
    write_chats("easy.jsonl", count=12, question="Is 9{}9 fine?")
    records = [{"prompt": f"Is {i} fine?", "completion": "Yes."} for i in range(1500)]
    write_records("chats.jsonl", records + [{"prompt": "Why?", "completion": answer} for answer in "ab"])
    assert LEARNED not in train("run", "validation.path=easy.jsonl")


def test_nor_do_learned_chats_beside_plain_texts():
    write_chats("easy.jsonl", count=12, question="Is 9{}9 fine?")
    write_chats("chats.jsonl", count=150)
    goods = ["tea", "jam", "figs"]
    write_records("texts.jsonl", [{"text": f"Shop {i} opens at {i * 7 % 12} and sells {goods[i % 3]}."} for i in range(6)])
    assert LEARNED not in train("run", 'dataset.path=["chats.jsonl","texts.jsonl"]', "validation.path=easy.jsonl")


def test_a_learned_task_is_no_file_of_facts():
    write_chats("chats.jsonl", count=150)
    assert "validation.share=0" not in rhea("finetune", *SETTINGS, "job.dump_folder=run").stdout


def test_validate_plans_the_length_without_a_search():
    write_facts()
    planned = re.search(r"^steps +(\d+)$", rhea("validate", *SETTINGS).stdout, re.M)
    assert "chooses the length without a search" in train("run") and logged_step("run") == int(planned[1])


@pytest.mark.parametrize("selection", [[], ["eval.freq=1000", "eval.patience=50"]], ids=["plain", "patience"])
def test_a_file_of_facts_gets_the_command_that_trains_on_all(tmp_path, selection):
    write_facts()
    (tmp_path / "my run-all").mkdir()  # a command that named it would continue another run
    command = [BIN / "rhea", "finetune", *SETTINGS, "job.dump_folder=my run", "dataset.epochs=60", "eval.max_new_tokens=9"]
    screen = screen_of(on_terminal(command + selection, tmp_path, 0)).partition("Verdict")[2]
    assert "It memorized its rows" in screen and "fewer epochs" not in screen
    assert "The report has 2 more" in screen
    assert len(screen.splitlines()) < 23 and max(map(len, screen.splitlines())) <= 80
    rhea("report", "my run", "--examples", "0")
    assert "Who is" not in (tmp_path / "report.html").read_text()
    printed = re.search(r"To train on all rows: +rhea (.*)", screen.replace("\\\n", ""))[1]
    assert "kept for validation" not in rhea(*shlex.split(printed)).stderr
    assert logged_step("my run-all-2") >= logged_step("my run")


def test_so_does_a_file_of_facts_that_is_large_enough_for_the_search():
    write_facts(150)
    assert "validation.share=0 " in rhea("finetune", *SETTINGS, "job.dump_folder=run").stdout
