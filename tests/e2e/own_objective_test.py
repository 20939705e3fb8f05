"""What a recipe's own objective trains is reduced and saved, and what it reads is part of the run's identity."""

import contextlib
import json
import pathlib
import re

import numpy as np
import pytest
import tiny_base
from grpo_setup import curve, write_records
from program import BIN, rhea, tensors, tiny, write_texts
from safetensors.numpy import load_file
from tiny_base import require_error, warnings_of

RUNNER = BIN / "own_objective_runner"
FSDP = ["--nproc=2", "parallelism.data_parallel_shard_degree=2"]


@pytest.fixture(autouse=True)
def here(tmp_path):
    with contextlib.chdir(tmp_path):
        write_texts(".")
        yield


def pretrain(part, *settings, **options):
    return rhea("run", RUNNER, *tiny(".", training__steps=3), *settings, env={"PART": part}, **options)


def write_labelled(flipped=False):
    write_records("chats.jsonl", [{"prompt": f"Is {i} odd?", "completion": "No.", "label": (i + flipped) % 2} for i in range(24)])


@pytest.mark.parametrize("settings", [[], ["adapter.kind=none"], ["adapter.kind=none", *FSDP]], ids=["lora", "full", "fsdp"])
def test_an_added_head_is_in_the_result(settings):
    tiny_base.prepare(".")
    write_labelled()
    result = rhea("run", RUNNER, *tiny_base.settings(".", "dataset.columns=label", *settings), env={"PART": "head"})
    assert warnings_of(result, "score.weight")
    head = load_file("run/recipe_parameters.safetensors")["score.weight"]
    assert head.any() and head.tobytes() == tensors("run/checkpoint/step-4")["model:score.weight"]
    rhea("generate", "run", "Hi", "generate.max_new_tokens=2")
    rhea("export", "run", "exported")
    assert load_file("exported/recipe/recipe_parameters.safetensors")["score.weight"].tobytes() == head.tobytes()
    assert "cannot hold the parameters" in rhea("export", "run", "run.gguf", check=False).stderr
    child = tiny_base.settings(".", "dataset.columns=label", "model.path=run", "job.dump_folder=child")
    assert warnings_of(rhea("run", RUNNER, *child, env={"PART": "head"}), "is not loaded")


def test_an_added_head_is_set_aside_with_its_adapter():
    tiny_base.prepare(".")
    write_labelled()
    settings = tiny_base.settings(".", "dataset.columns=label", "checkpoint.enable=false")
    rhea("run", RUNNER, *settings, env={"PART": "head"})
    head = load_file("run/recipe_parameters.safetensors")
    rhea("run", RUNNER, *settings, "optimizer.lr=1e-2", env={"PART": "head"})
    assert tiny_base.same_weights(load_file("run/earlier-1/recipe_parameters.safetensors"), head)


IDLE_RANK = ["--nproc=2", "validation.local_batch_size=64"]  # the first one gets all held-out examples


@pytest.mark.parametrize(
    ("part", "layout"),
    [("select", []), ("select_late", []), ("select", FSDP), ("select_mean", IDLE_RANK), ("select_view", IDLE_RANK)],
)
def test_the_objective_that_is_validated_selects_the_weights(part, layout):
    tiny_base.prepare(".")
    scoring = "validation.share=0.3 validation.freq=1 eval.freq=1 eval.keep_best=true eval.max_new_tokens=2 optimizer.lr=1e-3"
    settings = tiny_base.settings(".", *scoring.split(), "lr_scheduler.total_steps=99", *layout)
    for steps in 7, 9:  # the second resumes
        rhea("run", RUNNER, *settings, f"training.steps={steps}", env={"PART": part})
        validated = curve("run", "validation_loss")
        assert json.loads(pathlib.Path("run/result.json").read_text())["best_step"] == 1 + np.argmin(validated) == 6


@pytest.mark.parametrize("part", ["unfrozen", "written"])
def test_the_base_under_an_adapter_cannot_change(part):
    tiny_base.prepare(".")
    write_labelled()
    result = rhea("run", RUNNER, *tiny_base.settings(".", "dataset.columns=label"), env={"PART": part}, check=False)
    assert result.returncode != 0 and "adapter.kind=none" in result.stderr


def test_a_second_optimizer_is_rejected():
    assert "is trained by another optimizer" in pretrain("second", check=False).stderr


def test_a_parameter_that_the_optimizer_lacks_gets_one_warning():
    assert pretrain("partial", "metrics.final_plot=false").stderr.count("the run's optimizer lacks it") == 1


def test_a_tensor_outside_the_model_is_rejected_unless_it_is_registered():
    require_error(pretrain("outside", check=False), "my_tensor")
    assert "last gradient: 1.000" in pretrain("registered").stderr


def test_examples_with_equal_tokens_get_their_own_noise():
    write_records("texts.jsonl", [{"text": "a photo of a dog"}] * 16)
    batch = ["dataset.packing=none", "training.steps=1", "training.local_batch_size=1", "training.global_batch_size=4"]

    def draws(name):
        return [line for path in pathlib.Path().glob(f"{name}.?") for line in path.read_text().split()]

    pretrain("noise", *batch, "--nproc=2")
    on_two_ranks = draws("noise")
    assert len(set(on_two_ranks)) == 4 and len(set(draws("own_noise"))) == 2
    pathlib.Path("noise.0").unlink()
    pathlib.Path("noise.1").unlink()
    pretrain("noise", *batch, "job.dump_folder=alone")
    assert sorted(draws("noise")) == sorted(on_two_ranks)


def test_another_objective_has_no_measures_of_a_language_model():
    held_out = ["validation.enable=true", "validation.share=0.2"]
    assert re.search("bits per byte.*", pretrain("", *held_out, "job.dump_folder=plain").stderr)
    log = pretrain("constant", *held_out).stderr
    assert "validation loss 0.1250" in log and not re.search("bits.per.byte|perplexity", log)


def test_a_linear_layer_in_the_embedding_trains_under_fsdp():
    pretrain("projection", "training.global_batch_size=4")
    pretrain("projection", *FSDP, "job.dump_folder=sharded")
    for name in "loss", "grad_norm":
        assert np.allclose(curve("run", name), curve("sharded", name), rtol=1e-5)


def test_a_changed_input_of_the_recipe_is_rejected():
    pathlib.Path("input").write_text("first")
    pretrain("input")
    assert "nothing to do" in pretrain("input").stderr
    pathlib.Path("input").write_text("second")
    for steps in 3, 5:
        require_error(pretrain("input", f"training.steps={steps}", check=False), "(my input)")
    pretrain("input", "training.steps=5", "checkpoint.exclude_from_loading=data")


def test_changed_columns_are_changed_data():
    tiny_base.prepare(".")
    write_labelled()
    tiny_base.finetune(".", "dataset.columns=label")
    write_labelled(flipped=True)
    for steps in 4, 6:
        result = tiny_base.finetune(".", "dataset.columns=label", f"training.steps={steps}", check=False)
        require_error(result, "values of dataset.columns")


def test_changed_held_out_columns_are_scored_again():
    tiny_base.prepare(".")
    write_labelled()
    settings = ["dataset.columns=label", "validation.enable=true", "validation.path=held_out.jsonl"]
    for label in 0, 1:
        write_records("held_out.jsonl", [{"prompt": f"Is {i} even?", "completion": "No.", "label": label} for i in range(12)])
        assert "nothing to do" not in tiny_base.finetune(".", *settings).stderr


def test_padding_is_no_pass_over_the_corpus():
    log = rhea(
        "pretrain", *tiny(".", dataset__packing="none", training__seq_len=256, training__local_batch_size=30, training__steps=5)
    )
    assert "passes over the corpus: 0.5\n" in log.stderr and "overfitting" not in log.stderr
