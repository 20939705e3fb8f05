"""What PyTorch users do in a recipe gives the right result or a clear error. habits_runner.cpp has the habits."""

import pathlib

import numpy as np
import program
import pytest
import tiny_base
from tiny_base import require_error

RUNNER = program.BIN / "habits_runner"
DDP = ["--nproc", 2]
LAYOUTS = {
    "fsdp": [*DDP, "parallelism.data_parallel_shard_degree=2"],
    "tensor": [*DDP, "parallelism.tensor_parallel_degree=2"],
    "pipeline": [*DDP, "parallelism.pipeline_parallel_degree=2"],
}
RECOMPUTE = "activation_checkpoint.mode=full"


@pytest.fixture(autouse=True)
def inputs(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    program.write_texts(".")
    tiny_base.prepare(".")


def pretrain(run, habits, *arguments, check=True):
    settings = program.tiny(".", job__dump_folder=run, training__steps=4, training__global_batch_size=4, optimizer__lr=0.01)
    arguments = [*settings, "lr_scheduler.total_steps=4", f"lab.habits={habits}", *arguments]
    return program.rhea("run", RUNNER, *arguments, check=check, env={"OMP_NUM_THREADS": "1"})


def finetune(habits, *arguments, check=True):
    settings = tiny_base.settings(".", "training.global_batch_size=2", f"lab.habits={habits}", *arguments)
    return program.rhea("run", RUNNER, *settings, check=check, env={"OMP_NUM_THREADS": "1"})


def curves(run):
    return np.array([[line["loss"], line["grad_norm"], line["train_norms"]] for line in program.metrics(run) if "loss" in line])


def weights(run):
    return program.tensors(f"{run}/checkpoint/step-4")


def test_random_numbers_survive_a_resume_recomputation_and_ranks():
    pretrain("whole", "dropout,noise")
    pretrain("resumed", "dropout,noise", "training.steps=2")
    pretrain("resumed", "dropout,noise", RECOMPUTE)
    assert weights("resumed") == weights("whole")
    pretrain("ranks", "dropout,noise", *DDP)
    assert curves("ranks") == pytest.approx(curves("whole"), rel=1e-4)
    pretrain("plain", "noise")
    assert curves("plain")[0, 0] != curves("whole")[0, 0]
    program.rhea("export", "whole", "model")  # outside training it is the plain model


def test_replicas_that_drift_are_not_saved():
    require_error(pretrain("run", "noise,by_rank", *DDP, check=False), "differs between ranks")
    assert not list(pathlib.Path("run").glob("checkpoint/step-*"))


@pytest.mark.parametrize("habit", ["freeze", "freeze_tensor"])
@pytest.mark.parametrize("layout", LAYOUTS)
def test_freezing_and_full_norms_agree_across_layouts(layout, habit):
    pretrain("alone", habit)
    pretrain("moved", habit, "training.steps=2", *LAYOUTS[layout])
    before = tiny_base.exported(".", "moved")
    pretrain("moved", habit)
    assert curves("moved") == pytest.approx(curves("alone"), rel=1e-4)
    for name, values in tiny_base.exported(".", "moved").items():
        assert np.array_equal(values, before[name]) == ("layers.0." in name or "embed" in name), name


@pytest.mark.parametrize("kind", ["lora", "none"])
def test_a_partly_frozen_finetune_resumes_and_its_checkpoint_opens(kind):
    finetune("freeze", f"adapter.kind={kind}", "training.steps=2", *LAYOUTS["fsdp"])
    finetune("freeze", f"adapter.kind={kind}")
    assert tiny_base.same_weights(tiny_base.exported(".", "run/checkpoint/step-4"), tiny_base.exported(".", "run"))


def test_load_balancing_counts_once_in_any_loss():
    for habit in ["plain", "logprobs", "two_passes"]:
        pretrain(habit, habit, "model.name=qwen3_moe", RECOMPUTE)
        assert curves(habit) == pytest.approx(curves("plain"), rel=1e-5)


def test_the_decay_follows_a_batch_ramp():
    budget = ["training.steps=99", "lr_scheduler.total_steps=0", f"training.max_tokens={128 * (4 + 4 * 16)}"]
    pretrain("run", "ramp", *budget, "lr_scheduler.decay_ratio=0.2")
    rates = [rate for _, _, rate in program.losses("run").values()]
    assert rates[15:] == pytest.approx([0.01, 0.01, 0.0075, 0.005, 0.0025])


@pytest.mark.parametrize("mode", ["full", "selective"])
def test_a_tensor_between_checkpointed_layers_is_an_error(mode):
    require_error(pretrain("run", "skip", f"activation_checkpoint.mode={mode}", check=False), "activation_checkpoint.mode=none")


@pytest.mark.parametrize("layout", [[], LAYOUTS["fsdp"]])
def test_no_command_takes_a_changed_architecture_for_the_plain_one(layout):
    result = pretrain(
        "run", "skip", "checkpoint.interval=2", "training.mixed_precision_param=bfloat16", "optimizer.lr=8e-4", *layout
    )
    assert result.stderr.count("custom model, which other commands open with --recipe FILE") == 1
    child = ["finetune", "model.path=run", "dataset.path=texts.jsonl", "job.dump_folder=child"]
    for command in (["export", "run", "model"], ["generate", "run/checkpoint/step-2", "a"], child):
        require_error(program.rhea(*command, check=False), "builds its own model")


@pytest.mark.parametrize(
    "settings",
    [
        [],
        ["model.qat=q8_0"],
        [*LAYOUTS["fsdp"], "adapter.kind=none", "training.mixed_precision_param=bfloat16"],
        [*LAYOUTS["fsdp"], "parallelism.frozen_weights=shard"],
        [*LAYOUTS["tensor"], "adapter.kind=none", "training.mixed_precision_param=bfloat16"],
        [*LAYOUTS["pipeline"], "adapter.kind=none"],
    ],
)
def test_a_hook_ships_only_if_it_ends_with_training(settings):
    finetune("neftune", *settings, "job.dump_folder=noisy")
    program.rhea("export", "noisy/checkpoint/step-4", "model")
    require_error(finetune("scale", *settings, check=False), "adds hooks")
    assert weights("run") and not list(pathlib.Path("run").glob("*/*model.safetensors"))
    require_error(program.rhea("export", "run", "other", check=False), "custom model")


@pytest.mark.parametrize(("habit", "words"), [("norms", "trains norm.weight"), ("edit", "edits the frozen norm.weight")])
def test_an_adapter_does_not_drop_changes_to_its_base(habit, words):
    require_error(finetune(habit, check=False), words)


def test_noise_does_not_depend_on_uneven_shards():
    pretrain("alone", "noise,sharded", "model.vocab_size=301")
    pretrain("sharded", "noise,sharded", "model.vocab_size=301", *LAYOUTS["fsdp"])
    assert curves("sharded") == pytest.approx(curves("alone"), rel=1e-4)


def test_an_error_names_the_line_of_the_recipe(tmp_path):
    lines = [
        "#include <rhea/ops/linear.h>",
        "#include <rhea/train/program.h>",
        "#include <ATen/ops/ones.h>",
        "int main(int argc, char**) { rhea::run_program([&] {",
        "  if (argc > 1) at::ones({2}).add(at::ones({3}));",
        "  rhea::ops::linear(at::ones({2, 2}), at::ones({3, 3}));",
        "}); }",
    ]
    (tmp_path / "mine.cpp").write_text("\n".join(lines))
    for arguments, line in ([], 6), (["a.b=1"], 5):
        result = program.rhea("run", "mine.cpp", *arguments, check=False, env={"XDG_CACHE_HOME": str(tmp_path)})
        require_error(result, f"at mine.cpp:{line}\n")
