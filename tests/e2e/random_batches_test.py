"""By default, the examples of a fine-tuning step are a random sample, drawn again in each epoch."""

import json
import re
import shutil
import statistics

import pytest
import tiny_base
from program import rhea, tensors
from tiny_base import read_lines


def write_examples(path, lengths, recipe="finetune"):
    responses = {"chosen": "Y", "rejected": "N"} if recipe == "dpo" else {"completion": "Y"}
    path.write_text("".join(json.dumps({"prompt": "~" * length} | responses) + "\n" for length in lengths))
    return path


def settings(root, data, run, *overrides):
    common = ["training.seq_len=256", "training.steps=999", "checkpoint.interval=999", "validation.enable=false"]
    return tiny_base.settings(root, f"dataset.path={data}", f"job.dump_folder={run}", *common, *overrides)


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    return tiny_base.prepare(tmp_path_factory.mktemp("batches"))


@pytest.mark.parametrize("lengths", [[*range(1, 31)] * 10, [1, 30] * 150], ids=["uniform", "bimodal"])
def test_lengths_within_a_step_vary_as_in_a_random_sample(root, tmp_path, lengths):
    given = settings(root, write_examples(tmp_path / "d.jsonl", lengths), tmp_path / "run")
    shown = rhea("data", "inspect", "finetune/smollm2_135m_lora", *given, "--rows", "999", "--tokens", "999").stdout
    steps = [[len(prompt) for prompt in re.findall("~+", step)] for step in re.split(r"\nrow \d+\n", shown)[1:]]
    assert sorted(length for step in steps for length in step) == sorted(lengths)
    # The variance of a random sample is an unbiased estimate of the population's. The tolerance is three standard errors.
    within = statistics.mean(statistics.variance(step) for step in steps if len(step) > 1)
    assert within == pytest.approx(statistics.variance(lengths), rel=0.2)


@pytest.mark.parametrize("recipe", ["finetune", "dpo", "distill"])
def test_batches_differ_between_epochs(root, tmp_path, recipe):
    """The weights do not move, so a step's gradient norm identifies its examples."""
    data = write_examples(tmp_path / "d.jsonl", range(1, 31), recipe)
    given = settings(root, data, tmp_path / "run", "dataset.epochs=3", "optimizer.lr=1e-30")
    if recipe == "distill":
        given.append(f"distill.teacher={tiny_base.make_base(tmp_path / 'teacher', seed=1)}")
    rhea(recipe, *given)
    norms = [f"{line['grad_norm']:.5g}" for line in read_lines(tmp_path / "run/metrics.jsonl")]
    assert len(set(norms)) > 0.8 * len(norms)


@pytest.mark.parametrize("start", ["", "run", "run/checkpoint", "run/checkpoint/step-3", "copied"])
def test_a_data_position_under_best_fit_keeps_its_order(root, tmp_path, start):
    data = write_examples(tmp_path / "d.jsonl", range(1, 31))

    def train(run, steps, *overrides):
        given = settings(root, data, tmp_path / run, "lr_scheduler.total_steps=8", f"training.steps={steps}")
        rhea("finetune", *given, *overrides)
        return tensors(tmp_path / run / "adapter")

    expected = train("whole", 8, "dataset.packing=best_fit")
    train("run", 3, "dataset.packing=best_fit")
    shutil.copytree(tmp_path / "run/checkpoint", tmp_path / "copied")
    if start:
        found = train("fork", 8, f"checkpoint.initial_load_path={tmp_path / start}", "checkpoint.initial_load_model_only=false")
    else:
        found = train("run", 8)
    assert found == expected
