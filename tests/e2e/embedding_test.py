"""examples/recipes/embedding.cpp: a pretrained decoder on indexed examples has one loss in every layout, and PEFT loads it."""

import contextlib
import json
import pathlib
import random
import subprocess

import numpy as np
import pytest
import tiny_base
from embedding_setup import EXAMPLE, own_scores, reference_scores, validations, write_pairs
from finetune_replicas_test import FinetuneJob
from gpu_test import MOCK
from program import BIN, forked, losses, rhea
from safetensors.numpy import load_file
from tiny_base import read_lines, require_error

FSDP = ["--nproc=2", "parallelism.data_parallel_shard_degree=2"]
FULL = ["adapter.kind=none", "optimizer.lr=3e-4"]
LAYOUTS = {
    "accumulation": ["training.local_batch_size=3", "activation_checkpoint.mode=full"],
    "ddp": ["--nproc=3", "training.local_batch_size=4"],
    "fsdp": [*FSDP, "training.local_batch_size=3"],
    "tensor": ["--nproc=2", "parallelism.tensor_parallel_degree=2", "training.local_batch_size=6"],
    "context": ["--nproc=2", "parallelism.context_parallel_degree=2"],
}


@pytest.fixture(autouse=True)
def here(tmp_path):
    """The last step of two epochs has too few pairs for all ranks."""
    with contextlib.chdir(tmp_path):
        tiny_base.make_base("base")
        generator = random.Random(0)
        words = ["".join(generator.choices("abcdefgh", k=generator.randint(2, 9))) for _ in range(45)]
        write_pairs("pairs.jsonl", [(word, f"the {word} thing") for word in words])
        yield


def settings(*overrides):
    paths = [f"model.path={pathlib.Path('base').resolve()}", f"embedding.pairs={pathlib.Path('pairs.jsonl').resolve()}"]
    sizes = "embedding.dim=16 embedding.candidates=6 training.global_batch_size=12 training.local_batch_size=12 dataset.epochs=2"
    rest = "validation.share=0.2 validation.freq=2 validation.local_batch_size=2 metrics.log_freq=1 metrics.final_plot=false"
    exact = ["training.mixed_precision_param=float32", "lr_scheduler.warmup_steps=1", "dataset.cache_folder=cache"]
    return [*paths, *sizes.split(), *rest.split(), *exact, *overrides]


def train(name, *overrides, **options):
    return rhea("run", EXAMPLE, *settings(f"job.dump_folder={name}", *overrides), env={"OMP_NUM_THREADS": "1"}, **options)


def weights(run):
    (result,) = [*pathlib.Path(run).glob("adapter/*.safetensors"), *pathlib.Path(run).glob("model/*.safetensors")]
    return load_file(result) | load_file(f"{run}/recipe_parameters.safetensors")


def require_same_training(found, expected):
    """Sums in another order differ by about 1e-6, and Adam passes that on to the next steps."""
    assert np.allclose(list(losses(found).values()), list(losses(expected).values()), rtol=2e-4)
    assert validations(found) == pytest.approx(validations(expected), rel=2e-4)


@pytest.mark.parametrize("kind", [[], FULL], ids=["lora", "full"])
def test_every_layout_has_the_loss_of_one_process(kind):
    train("alone", *kind)
    assert len(losses("alone")) > 5 and len(validations("alone")) > 2
    sharded_base = {} if kind else {"sharded_base": [*LAYOUTS["fsdp"], "parallelism.frozen_weights=shard"]}
    for name, layout in (LAYOUTS | sharded_base).items():
        train(name, *kind, *layout)
        require_same_training(name, "alone")
        assert np.allclose(weights(name)["projection.weight"], weights("alone")["projection.weight"], atol=1e-5)


def test_a_resumed_run_ends_with_the_same_bits():
    schedule = "lr_scheduler.total_steps=8"
    train("unbroken", schedule)
    train("resumed", schedule, "training.steps=3")
    train("resumed", schedule)
    assert losses("resumed") == losses("unbroken")
    assert tiny_base.same_weights(weights("resumed"), weights("unbroken"))
    assert "nothing to do" in train("resumed", schedule).stderr
    write_pairs("pairs.jsonl", [(f"a{i}", f"b{i}") for i in range(45)])
    require_error(train("resumed", schedule, "dataset.epochs=3", check=False), "the examples")


def test_the_result_has_the_best_weights_and_peft_reproduces_them():
    train("run", "optimizer.lr=0.03", "dataset.epochs=8")
    scores = validations("run")
    best = min(scores, key=scores.get)
    assert best != max(scores) and json.loads(pathlib.Path("run/result.json").read_text())["best_step"] == best
    pairs = [(line["query"], line["document"]) for line in read_lines("pairs.jsonl")][:36]
    assert own_scores("run", pairs, *settings()) == pytest.approx(reference_scores("base", "run", pairs), rel=1e-4)
    rhea("export", "run", "exported")


def test_settings_for_text_are_rejected():
    for key in "adapter.dropout=0.1", "dataset.path=pairs.jsonl", "eval.freq=2":
        require_error(train("run", key, check=False), key.partition("=")[0].partition(".")[0])
    require_error(train("run", "--nproc=2", "parallelism.pipeline_parallel_degree=2", check=False), "pipeline")


def test_the_mock_gpu_has_the_loss_of_the_cpu():
    train("cpu", "training.local_batch_size=6")
    command = forked(EXAMPLE, *settings("training.local_batch_size=6", "job.dump_folder=gpu", "job.device=cuda"), preload=MOCK)
    subprocess.run(**command, check=True)
    require_same_training("gpu", "cpu")


class EmbeddingJob(FinetuneJob):
    recipe = BIN / "example_embedding_fault_tolerant"


@pytest.mark.timing
def test_replicas_with_a_kill_end_with_the_result_of_one_process():
    long_run = settings("dataset.epochs=60", "training.local_batch_size=4", "optimizer.lr=1e-4", "validation.freq=10")
    job = EmbeddingJob(".", "job", long_run, replicas=2)
    job.wait_for_steps()
    job.kill(1)
    job.heal(1)
    job.wait_for_the_end()
    assert "got the state" in job.log(1)
    assert tiny_base.same_weights(weights(job.run(0)), weights(job.run(1)))
    rhea("run", EXAMPLE, *long_run, "job.dump_folder=alone")
    alone = losses("alone")
    for number in range(2):  # rounding adds up over 180 steps
        assert all(found[0] == pytest.approx(alone[step][0], rel=2e-3) for step, found in losses(job.run(number)).items())
