"""DPO, distillation and GRPO on replicas give the losses and the results of their plain recipes, whatever fails."""

import contextlib
import pathlib

import grpo_setup
import numpy as np
import pytest
import tiny_base
from episode_setup import with_environment
from finetune_replicas_test import FinetuneJob
from grpo_setup import write_records
from program import losses, metrics, rhea
from replica_job import Job
from safetensors.numpy import load_file
from tiny_base import read_lines

pytestmark = pytest.mark.timing

COMMON = """training.mixed_precision_param=float32 training.local_batch_size=1 training.global_batch_size=3 training.seq_len=160
    metrics.log_freq=1 metrics.final_plot=false result.answers=0 checkpoint.interval=10 eval.max_new_tokens=4 dataset.epochs=0
    validation.enable=true validation.share=0.1 validation.freq=20 eval.freq=20 eval.keep_best=true eval.patience=0
    optimizer.name=SGD optimizer.lr=0.01 adapter.train_tokens=none""".split()
STEPS = {"dpo": 200, "distill": 200, "grpo": 60}


@pytest.fixture(autouse=True)
def here(tmp_path):
    with contextlib.chdir(tmp_path):
        grpo_setup.prepare(tmp_path)
        yield tmp_path


def write_pairs(label=0):
    pairs = [{"prompt": f"Count, {i}.", "chosen": "1 " * (1 + i % 9), "rejected": "No.", "label": label} for i in range(60)]
    write_records(f"pairs-{label}.jsonl", pairs)
    return f"dataset.path=pairs-{label}.jsonl"


def settings_of(recipe, root):
    own = [f"model.path={root}/base", "dataset.cache_folder=cache", f"training.steps={STEPS[recipe]}"]
    if recipe == "dpo":
        return [*COMMON, *own, write_pairs(), "dataset.packing=none", "dataset.columns=label"]
    if recipe == "distill":
        tiny_base.write_chats("chats.jsonl", count=60)
        return [*COMMON, *own, "dataset.path=chats.jsonl", f"distill.teacher={tiny_base.make_base(root / 'teacher', seed=1)}"]
    sampling = ["grpo.group_size=4", "grpo.max_new_tokens=100", "grpo.beta=0.01"]
    return [*COMMON, *own, "dataset.path=prompts.jsonl", *with_environment(root), *sampling]


def start_job(recipe, root, *settings):
    kind = type("PostTrainingJob", (FinetuneJob,), {"recipe": f"{recipe}_fault_tolerant"})
    job = kind(root, "job", [*settings_of(recipe, root), *settings], replicas=2)
    job.wait_for_steps()
    return job


def validation_losses(run):
    return {line["step"]: line["validation_loss"] for line in metrics(run) if "validation_loss" in line}


def require_result_of_plain_recipe(recipe, root, job):
    rhea(recipe, *settings_of(recipe, root), "job.dump_folder=plain")
    expected = losses("plain")
    for run in map(job.run, range(2)):
        found = losses(run)
        assert max(found) == max(expected)
        assert np.allclose([found[step][:2] for step in found], [expected[step][:2] for step in found], rtol=1e-3, atol=1e-5)
        weights, wanted = (load_file(pathlib.Path(each, "adapter/adapter_model.safetensors")) for each in (run, "plain"))
        assert all(np.allclose(weights[name], wanted[name], atol=1e-5) for name in wanted)
        assert [path.name for path in run.glob("best/*")] == [path.name for path in pathlib.Path("plain").glob("best/*")]
        history, of_plain = (read_lines(pathlib.Path(each, "eval/history.jsonl")) for each in (run, "plain"))
        assert [entry["step"] for entry in history] == [entry["step"] for entry in of_plain]
        validated, all_validated = validation_losses(run), validation_losses("plain")
        assert max(validated) == max(all_validated)  # a replica that starts late or heals lacks the steps that it has missed
        assert np.allclose(list(validated.values()), [all_validated[step] for step in validated], rtol=1e-3, equal_nan=True)


@pytest.mark.parametrize("recipe", STEPS)
def test_a_kill_does_not_change_the_result(here, recipe):
    job = start_job(recipe, here)
    job.kill(1)
    job.heal(1)
    job.wait_for_the_end()
    assert "got the state" in job.log(1)
    require_result_of_plain_recipe(recipe, here, job)


def test_a_failed_reward_program_costs_only_its_replica(here):
    pathlib.Path("fault").write_text("if __import__('os').environ.get('FAILS') and request['episode'] > 20: sys.exit(3)")
    job = start_job("grpo", here)
    job.kill(1)
    job.processes[1] = Job.start(job, 1, f"job.dump_folder={job.run(1)}", FAILS="1")
    assert job.processes[1].wait(60) == 1 and "reward" in job.tail(1), job.tail(1)
    job.heal(1)
    job.wait_for_the_end()
    require_result_of_plain_recipe("grpo", here, job)


@pytest.mark.parametrize("recipe", STEPS)
def test_a_replica_with_another_input_is_rejected(here, recipe):
    job = start_job(recipe, here, "training.steps=1000000")
    job.kill(1)
    if recipe == "dpo":
        other, words = [write_pairs(label=1)], "values of dataset.columns"
    elif recipe == "distill":
        other, words = [f"distill.teacher={tiny_base.make_base(here / 'other', seed=2)}"], "the teacher's weights"
    else:
        script = here / "environment.py"
        script.write_text(script.read_text().replace('"turns": turn', '"turns": -turn'))
        other, words = [], "reward program"
    stranger = job.start(1, *other, "job.dump_folder=stranger")
    assert stranger.wait(60) == 2 and words in job.tail(1), job.tail(1)
    job.wait_for_steps([0])
    job.end()
