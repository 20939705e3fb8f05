"""A tiny run of each recipe and command that the other core tests leave out."""

import contextlib
import itertools
import pathlib
import re
import statistics
import sys

import grpo_setup
import pytest
import tiny_base
from program import ROOT, losses, rhea, tiny, write_texts
from tokenizers import Tokenizer
from two_replicas import train_two_replicas

pytestmark = pytest.mark.core

# One such step on each replica, with the weights averaged, equals a step with the averaged gradients.
SGD = "optimizer.name=SGD optimizer.lr=0.3 optimizer.weight_decay=0 training.max_norm=0".split()
LOCAL_SGD = "fault_tolerance.sync_steps=1 fault_tolerance.outer_lr=1 fault_tolerance.outer_momentum=0".split()
PRETRAIN = tiny(".", training__steps=4)
FINETUNE = tiny_base.settings(".", "training.local_batch_size=2", "eval.enable=false")


@pytest.fixture(autouse=True)
def inputs(tmp_path):
    with contextlib.chdir(tiny_base.prepare(tmp_path)):
        write_texts(".")
        yield


@pytest.mark.parametrize("recipe", ["pretrain_fault_tolerant", "pretrain_diloco", "finetune_fault_tolerant"])
def test_two_replicas_train_as_one_process(recipe):
    plain = recipe.partition("_")[0]
    settings = [*(PRETRAIN if plain == "pretrain" else FINETUNE), "training.global_batch_size=4"]
    own_settings = []
    if recipe == "pretrain_diloco":
        settings += SGD
        own_settings = LOCAL_SGD
    rhea(plain, *settings)
    logs = train_two_replicas(recipe, *settings, *own_settings)
    found = [statistics.fmean(log[step][0] for log in logs) for step in range(1, 5)]
    assert found == pytest.approx([loss for loss, _, _ in losses("run").values()], rel=1e-5)  # the order of sums differs


@pytest.mark.parametrize("recipe", ["dpo_fault_tolerant", "distill_fault_tolerant", "grpo_fault_tolerant"])
def test_two_replicas_post_train_as_one_process(recipe):
    plain = recipe.partition("_")[0]
    settings = [*FINETUNE, "training.global_batch_size=4", "validation.enable=false"]
    if plain == "dpo":
        grpo_setup.write_records(
            "pairs.jsonl", [{"prompt": f"Is {i} odd?", "chosen": "Yes.", "rejected": "No"} for i in range(20)]
        )
        settings.append("dataset.path=pairs.jsonl")
    elif plain == "distill":
        settings.append(f"distill.teacher={tiny_base.make_base('teacher', seed=1)}")
    else:
        settings = grpo_setup.settings(grpo_setup.prepare("."))
    rhea(plain, *settings)
    expected = [norm for _, norm, _ in losses("run").values()]
    for log in train_two_replicas(recipe, *settings):
        assert [norm for _, norm, _ in log.values()] == pytest.approx(expected, rel=1e-3) and any(expected)


def test_two_torchft_replicas_share_their_gradients():
    first, second = train_two_replicas("pretrain_torchft", *PRETRAIN)
    for step in range(1, 5):
        assert first[step][0] != second[step][0]  # each logs the loss of its own batch
        assert first[step][1] == second[step][1] > 0
    tiny_base.require_error(rhea("resume", "job-0", check=False), "rhea resume job-0/replica-0")


def test_grpo_raises_the_reward():
    root = grpo_setup.prepare(".")
    task = ["grpo.regex=^[0-9]", "grpo.group_size=16", "grpo.max_new_tokens=2"]
    grpo_setup.grpo(root, *task, "training.steps=40", "optimizer.lr=1e-2")
    rewards = grpo_setup.curve("run", "train_reward")
    assert rewards[0] < 0.3 and rewards[-1] > 0.8
    for _, group in itertools.groupby(grpo_setup.completions(root / "run", 5), key=lambda rollout: rollout["group"]):
        rollouts = list(group)
        scores = [float(bool(re.match("[0-9]", rollout["completion"]))) for rollout in rollouts]
        advantages = [(score - statistics.fmean(scores)) / (statistics.stdev(scores) + 1e-4) for score in scores]
        assert [rollout["advantage"] for rollout in rollouts] == pytest.approx(advantages)


def test_a_finetune_answers_in_a_chat():
    tiny_base.finetune(".", "training.steps=60", "optimizer.lr=0.02", "checkpoint.interval=60")
    assert rhea("chat", "run", "chat.temperature=0", input="Is 3 fine?\n").stdout.strip() == "Yes."
    prompt = "<|im_start|>user\nIs 3 fine?<|im_end|>\n<|im_start|>assistant\n"
    assert "Yes." in rhea("generate", "run", prompt, "generate.temperature=0", "generate.max_new_tokens=4").stdout


def test_a_classifier_labels_new_rows():
    rows = [{"text": f"{'xy'[i % 2] * 20} {i}", "label": "ab"[i % 2]} for i in range(44)]
    grpo_setup.write_records("labels.jsonl", rows[:40])
    grpo_setup.write_records("new.jsonl", rows[40:])
    rhea("classifier", "model.path=base", "dataset.path=labels.jsonl", "classifier.prompt_rows=2", "job.dump_folder=run")
    rhea("predict", "run", "dataset.path=new.jsonl", "--output", "labelled.jsonl")
    assert [row["predicted_label"] for row in tiny_base.read_lines("labelled.jsonl")] == list("abab")


def test_a_copied_config_validates_trains_and_plots():
    assert "llama3/small" in rhea("ls").stdout
    rhea("cp", "llama3/small", "mine.toml")
    assert pathlib.Path("mine.toml").read_text() == rhea("cat", "llama3/small").stdout
    settings = ["--config", "mine.toml", *tiny(".", tokenizer__vocab_size=300)]
    assert "memory" in rhea("validate", *settings).stdout
    rhea("pretrain", *settings)
    assert losses("run")[20][0] < losses("run")[1][0]
    assert "loss" in rhea("plot", "run").stdout


def test_the_one_file_llama_can_be_copied():
    rhea("cp", "llama", "mine.cpp")
    assert pathlib.Path("mine.cpp").read_text() == (ROOT / "recipes/llama.cpp").read_text()


def test_a_trained_tokenizer_opens_in_hugging_faces_library():
    rhea("tokenize", "--train", 300, "--output", "trained", "texts.jsonl")
    tokenizer = Tokenizer.from_file("trained/tokenizer.json")
    tokens = tokenizer.encode("the quick wizards").ids
    assert tokenizer.get_vocab_size() == 300
    assert tokenizer.decode(tokens) == "the quick wizards" and len(tokens) < 12


def test_doctor_and_docs_describe_the_program():
    assert "libtorch" in rhea("doctor").stdout
    assert rhea("docs").stdout == (ROOT / "docs/config.md").read_text()


def test_check_compares_the_layouts():
    assert rhea("check", "pretrain", "--steps", 4, *PRETRAIN).stdout.count("equal within") == 3


def test_track_names_a_missing_client():
    rhea("pretrain", *PRETRAIN)
    tiny_base.require_error(rhea("track", "run", "--mlflow", env={"RHEA_TRACKER_PYTHON": sys.executable}, check=False), "mlflow")


def test_the_core_names_every_recipe_and_command():
    listings = rhea("ls").stdout.split("\n\n")[0] + "\n" + rhea("--help").stdout.split("\n\n")[2]
    names = re.findall(r"^  (\w+) ", listings, re.MULTILINE)
    files = [*ROOT.glob("tests/core/*.py"), *(ROOT / f"tests/e2e/{name}.py" for name in ("grpo_setup", "replica_job", "server"))]
    sources = "".join(path.read_text() for path in files)
    assert len(names) > 30
    assert [name for name in names if f'"{name}"' not in sources] == []
