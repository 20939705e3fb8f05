"""A terminal gets the essentials of a run. Its log file, a pipe and --verbose get every line."""
import re
import subprocess

import pytest
from program import BIN, ROOT, rhea, tiny, write_texts
from terminal import on_terminal, screen_of
from tiny_base import make_base, write_chats

SETTINGS = ["model.path=base", "dataset.path=chats.jsonl", "job.dump_folder=run", "training.seq_len=128", "training.steps=4"]
SETTINGS += ["lr_scheduler.warmup_steps=1"]
DETAILS = ["grad_norm", "FLOPs per token", "planned memory", "packing greedy", "eval step", "the adapter is in", "  before  "]
DETAILS += ["┤", "token_f1", "paired"]


@pytest.fixture
def root(tmp_path):
    make_base(tmp_path / "base")
    write_chats(tmp_path / "chats.jsonl", count=60)
    return tmp_path


def shown(root, *arguments, status=0):
    return screen_of(on_terminal([BIN / "rhea", *arguments], root, status))


def found(words, text):
    return [word for word in words if word in text]


@pytest.mark.parametrize("ranks", ["1", "2"])
def test_details_go_to_the_log(root, ranks):
    screen = shown(root, "finetune", "--nproc", ranks, *SETTINGS, "checkpoint.enable=false")
    log = (root / "run/rhea.log").read_text()
    essentials = ["model base", "60 documents", "a training example", "WARN", "run/rhea.log", "Verdict", "rhea report run"]
    assert found(essentials + DETAILS, screen) == essentials
    assert len(screen.splitlines()) <= 50, screen
    assert found(essentials + DETAILS, log) == essentials + DETAILS
    assert log.count("FLOPs per token") == 1 and "\x1b" not in log
    assert ("WARN  rank 1: " in log) == (ranks == "2")


def test_a_pipe_keeps_its_lines_and_a_resumed_run_appends(root):
    result = rhea("finetune", *SETTINGS, cwd=root)
    assert found(DETAILS, result.stdout + result.stderr) == DETAILS
    first = (root / "run/rhea.log").read_text()
    assert re.findall(r" INFO .*", first) == re.findall(r" INFO .*", result.stderr)
    assert found(DETAILS, shown(root, "resume", "--verbose", "run", "training.steps=6")) == DETAILS
    log = (root / "run/rhea.log").read_text()
    assert log.startswith(first) and "resumed from" in log


def test_what_is_asked_for_is_shown(root):
    screen = shown(root, "finetune", *SETTINGS, "metrics.log_freq=2", "metrics.final_plot=true", "result.answers=2")
    assert found(DETAILS, screen) == ["grad_norm", "  before  ", "┤"] and screen.count("\n  before") == 2


def test_a_caveat_about_the_result_is_shown(root):
    assert "no adapter.gguf" in shown(root, "finetune", *SETTINGS, "adapter.train_tokens=<|im_end|>")


def test_an_early_error_comes_with_the_details_and_leaves_no_folder(root):
    screen = shown(root, "finetune", *SETTINGS, "training.seq_len=4", "dataset.overlong=drop", status=2)
    assert screen.index("optimizer.lr") < screen.index("ERROR") and not (root / "run").exists()


def test_nothing_is_lost_without_a_writable_log(root):
    (root / "run/rhea.log").mkdir(parents=True)
    screen = shown(root, "finetune", *SETTINGS)
    assert found(DETAILS, screen) == DETAILS and screen.count("cannot write to") == 1


def test_a_template_run_does_not_recommend_chat(root):
    (root / "rows.csv").write_text("subject,output\n" + "".join(f"Is {i} fine?,Yes\n" for i in range(60)))
    screen = shown(root, "finetune", *SETTINGS, "dataset.path=rows.csv", "dataset.prompt_template={{subject}}: ")
    assert "rhea predict run" in screen and "rhea chat run" not in screen


def test_pretraining_ends_with_its_curve_and_the_next_command(tmp_path):
    write_texts(tmp_path)
    settings = [setting for setting in tiny(".") if not setting.startswith("metrics.")]
    screen = shown(tmp_path, "pretrain", *settings)
    assert found(DETAILS, screen) == ["┤"] and "rhea generate ./run" in screen.strip().splitlines()[-1]


@pytest.mark.long
def test_a_copied_recipe_has_its_own_help_and_lines(root):
    source = (ROOT / "recipes/finetune.cpp").read_text().replace('{"finetune",', '{"mine",')
    source = source.replace("const StepTotals", "StepTotals")
    own_lines = 'log_info("my own line"); totals.metrics.emplace_back("my_metric", 7);'
    (root / "mine.cpp").write_text(source.replace("end_step(", f"{own_lines} end_step("))
    assert "\n  rhea run mine.cpp model.path=" in rhea("run", "mine.cpp", "--help", cwd=root).stdout
    assert "vocab_size" not in rhea("run", "mine.cpp", "--help", "tokenizer", cwd=root).stdout
    screen = shown(root, "run", "mine.cpp", *SETTINGS)
    assert screen.count("my own line") == 4 and "my_metric" in screen and "FLOPs" not in screen


@pytest.mark.long
@pytest.mark.network
def test_the_first_finetune_prints_at_most_50_lines(tmp_path):
    (tmp_path / "dictionary.jsonl").write_bytes(subprocess.check_output([ROOT / "tools/dictionary_chats.sh", "500"]))
    screen = shown(tmp_path, "finetune", "--config", "finetune/first_run", "dataset.path=dictionary.jsonl")
    assert len(screen.splitlines()) <= 50, screen
