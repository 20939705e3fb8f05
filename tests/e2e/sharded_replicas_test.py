"""Two replicas of two FSDP ranks, with a kill and a rejoin, give the result of one process in each fine-tuning recipe."""

import pathlib

import numpy as np
import pytest
import tiny_base
from finetune_replicas_test import FinetuneJob
from post_training_replicas_test import COMMON, here, write_pairs  # noqa: F401 (a fixture)
from program import losses, rhea
from safetensors.numpy import load_file

pytestmark = pytest.mark.timing

SHARDED = ["parallelism.data_parallel_shard_degree=2", "parallelism.frozen_weights=shard", "parallelism.inference_weights=shard"]
FULL = ["adapter.kind=none", "optimizer.lr=0.003"]


def own_settings(recipe, root):
    tiny_base.write_chats("chats.jsonl", count=60)
    if recipe == "finetune":
        return ["dataset.path=chats.jsonl", "training.steps=200", *FULL]
    if recipe == "dpo":
        return [write_pairs(), "dataset.packing=none", "training.steps=150", *FULL]
    if recipe == "distill":
        return [
            "dataset.path=chats.jsonl",
            "training.steps=150",
            f"distill.teacher={tiny_base.make_base(root / 'teacher', seed=1)}",
        ]
    rewards = ["grpo.rewards=regex", "grpo.regex=[a-z]", "grpo.group_size=4", "grpo.max_new_tokens=4", "grpo.beta=0.01"]
    return ["dataset.path=prompts.jsonl", "training.steps=100", *rewards]


def result_of(run):
    return load_file(next(pathlib.Path(run).glob("[am]*/*model.safetensors")))


@pytest.mark.parametrize("recipe", ["finetune", "dpo", "grpo", pytest.param("distill", marks=pytest.mark.long)])
def test_a_kill_does_not_change_the_result(tmp_path, recipe):
    settings = [
        *COMMON,
        f"model.path={tmp_path}/base",
        "training.global_batch_size=4",
        "eval.freq=10",
        *own_settings(recipe, tmp_path),
    ]
    kind = type("ShardedJob", (FinetuneJob,), {"recipe": f"{recipe}_fault_tolerant"})
    job = kind(tmp_path, "job", [*settings, *SHARDED], replicas=2, ranks=2)
    job.wait_for_steps()
    job.wait_for_steps(steps=10)  # so that there are best weights to carry
    job.kill_one_rank(1)
    job.heal(1)
    job.wait_for_the_end()
    assert "got the state" in job.log(1)

    rhea(recipe, *settings, "dataset.cache_folder=cache", "job.dump_folder=plain")
    expected, weights = losses("plain"), result_of("plain")
    for run in map(job.run, range(2)):
        found = losses(run)
        assert max(found) == max(expected)
        assert np.allclose([found[step][:2] for step in found], [expected[step][:2] for step in found], rtol=1e-3, atol=1e-5)
        assert all(np.allclose(values, weights[name], atol=1e-5) for name, values in result_of(run).items())
        assert [path.name for path in run.glob("best/*")] == [path.name for path in pathlib.Path("plain").glob("best/*")]
        assert (run / "eval/results.json").exists()


def test_the_best_weights_come_from_before_the_kill(tmp_path):
    """The held-out answers contradict the trained ones, so the first evaluation stays the best."""
    tiny_base.write_chats("other.jsonl", count=4, answer="Qq#Zz")
    held_out = ["validation.path=other.jsonl", "eval.metric=loss", "eval.freq=5", "optimizer.lr=0.05"]
    shared = [each for each in COMMON if not each.startswith("validation.share")]
    settings = [
        *shared,
        f"model.path={tmp_path}/base",
        "training.global_batch_size=4",
        *own_settings("finetune", tmp_path),
        *held_out,
    ]
    job = FinetuneJob(tmp_path, "job", [*settings, *SHARDED], replicas=2, ranks=2)
    job.wait_for_steps()
    job.wait_for_steps(steps=30)
    job.kill_one_rank(1)
    (best,) = job.run(1).glob("best/step-*")
    for shard in best.glob("*.safetensors"):
        shard.unlink()
    job.heal(1)
    job.wait_for_the_end()
    assert len(list(best.glob("model-rank*"))) == 2
    assert tiny_base.same_weights(result_of(job.run(1)), result_of(job.run(0)))
