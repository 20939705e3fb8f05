"""finetune_fault_tolerant: replicas with folders of their own end with the result of finetune, however often they are killed.

Each has a network namespace where the system allows them.
"""

import atexit
import json
import pathlib
import random
import shutil

import numpy as np
import pytest
from safetensors.numpy import load_file

import tiny_base
from cut_network_test import NetworkJob, namespaces
from program import LONG, losses, require, rhea
from replica_job import Job
from tiny_base import read_lines, require_error

pytestmark = [pytest.mark.scalable, pytest.mark.timing]


class FinetuneJob(Job):
    recipe = "finetune_fault_tolerant"

    def __init__(self, folder, name, settings, replicas=3, network=False, min_replicas=1, ranks=1):
        if network:
            self.host, self.prefixes = NetworkJob.host, NetworkJob.prefixes
        self.folder, self.groups, self.processes, self.launcher, self.min_replicas = (
            pathlib.Path(folder, name),
            replicas,
            [],
            [f"--nproc={ranks}"] if ranks > 1 else [],
            min_replicas,
        )
        self.losses_at_kills = []
        atexit.register(self.end)
        self.start_lighthouse()
        lighthouse = f"fault_tolerance.lighthouse=http://{self.host}:{self.port}"
        self.arguments = [*settings, lighthouse, f"fault_tolerance.group_size={replicas}"]
        self.processes = [self.start(number) for number in range(replicas)]

    def start(self, number, *overrides):
        own = [f"job.dump_folder={self.run(number)}", f"dataset.cache_folder={self.folder}/cache-{number}"]
        return super().start(number, *own, *overrides)

    def kill(self, number):
        """Keeps what it logged, since a restart drops the steps after its checkpoint."""
        super().kill(number)
        self.losses_at_kills.append({step: (line["loss"],) for step, line in self.logged(number).items()})

    def wait_for_the_end(self):
        self.wait_for_exits()
        self.require_equal_weights()
        self.end()


def prepare(folder, examples=400):
    """Responses that cannot all be learned, so that the held-out loss has a minimum."""
    tiny_base.make_base(f"{folder}/base")
    generator = random.Random(0)
    records = ({"prompt": f"Is {i} fine?", "completion": "".join(generator.choices("abcd", k=8))} for i in range(examples))
    pathlib.Path(folder, "chats.jsonl").write_text("".join(json.dumps(record) + "\n" for record in records))
    base = [f"model.path={folder}/base", f"dataset.path={folder}/chats.jsonl", f"dataset.cache_folder={folder}/cache"]
    batch = "training.seq_len=64 training.global_batch_size=3 training.mixed_precision_param=float32"
    return base + f"{batch} checkpoint.interval=25 metrics.log_freq=1 metrics.final_plot=false eval.max_new_tokens=4".split()


def require_result_of_finetune(folder, job, settings, result="adapter/adapter_model.safetensors"):
    alone = pathlib.Path(folder, "alone")
    rhea("finetune", *settings, f"job.dump_folder={alone}")
    expected, seen = losses(alone), set()
    for found in [*job.losses_at_kills, *(losses(job.run(number)) for number in range(job.groups))]:
        seen |= found.keys()
        worst = max((abs(found[step][0] - expected[step][0]) for step in found), default=0)
        require(worst < 1e-5, f"the losses differ by {worst:.1e}")
    for run in map(job.run, range(job.groups)):
        require(max(losses(run)) == max(expected), f"{run} ended at step {max(losses(run))}, not {max(expected)}")
        history, of_alone = read_lines(run / "eval/history.jsonl"), read_lines(alone / "eval/history.jsonl")
        require([entry["step"] for entry in history] == [entry["step"] for entry in of_alone], f"{history}\n{of_alone}")
        best = [sorted(path.name for path in each.glob("best/*")) for each in (run, alone)]
        require(best[0] == best[1], f"other best weights: {best}")
        weights, wanted = load_file(run / result), load_file(alone / result)
        require(all(np.allclose(weights[name], wanted[name], atol=1e-4) for name in wanted), f"{run}: other weights")
        require((run / "eval/results.json").exists(), f"{run} was not evaluated")
    require(len(seen) >= len(expected) - 2, f"only {len(seen)} of {len(expected)} steps were compared")


def kills_do_not_change_the_result(folder):
    kills = 20 if LONG else 3
    settings = [
        *prepare(folder),
        "adapter.dropout=0.1",
        "adapter.replay=1",
        "optimizer.lr=2e-4",
        "dataset.epochs=0",
        f"training.steps={60 * kills + 60}",
    ]
    settings += ["eval.freq=20", "eval.keep_best=true"]
    with namespaces() as has_network:
        job = FinetuneJob(folder, "killed", settings, network=has_network)
        job.wait_for_steps()
        for kill in range(kills):
            job.kill(kill % 3)
            job.heal(kill % 3)
        job.wait_for_the_end()
    heals = sum(job.log(number).count("got the state") for number in range(3))
    require(heals >= kills, f"only {heals} heals")
    require_result_of_finetune(folder, job, settings)


def test_a_heal_removes_the_former_best_weights_that_a_kill_has_left(folder):
    """A replica writes new best weights and then removes the former. Putting those back stands for a kill between the two."""
    settings = [*prepare(folder), "optimizer.lr=2e-4", "dataset.epochs=0", "training.steps=200"]
    settings += ["eval.freq=10", "eval.keep_best=true"]
    job = FinetuneJob(folder, "between", settings, replicas=2)
    best, former = job.run(1) / "best", pathlib.Path(folder, "former")
    job.wait_for(lambda: list(best.glob("step-*0")) and list(job.run(1).glob("checkpoint/step-*[0-9]/index.json")), "saves")
    job.kill(1)
    shutil.copytree(best, former)
    job.heal(1)
    job.wait_for(lambda: not any((best / path.name).exists() for path in former.iterdir()), "better weights")
    job.kill(1)
    shutil.copytree(former, best, dirs_exist_ok=True)
    job.heal(1)
    job.wait_for_the_end()
    require_result_of_finetune(folder, job, settings)


def a_new_machine_takes_over_the_length_search(folder):
    """The replica that ends the run has seen none of the evaluations that decide its length."""
    settings = [*prepare(folder, examples=300), "optimizer.lr=1e-3"]
    job = FinetuneJob(folder, "search", settings, replicas=2)
    job.wait_for(lambda: list(job.run(0).glob("best/step-*")), "the first check")
    job.kill(1)
    for path in sorted(job.run(1).rglob("*"), reverse=True):
        if path.is_file() and path != job.run(1) / "config.toml":
            path.unlink()
        elif path.is_dir():
            path.rmdir()
    job.heal(1)
    job.wait_for_the_end()
    require("got the state" in job.log(1) and "improve too slowly" in job.log(1), job.tail(1))
    require_result_of_finetune(folder, job, settings)
    require(rhea("generate", job.run(1), "Is 3 fine?", "generate.max_new_tokens=2").returncode == 0, "no generation")
    require("nothing to do" in rhea("resume", job.run(1)).stderr, "the finished run goes on")


def another_base_is_rejected(folder):
    settings = [*prepare(folder), "adapter.kind=none", "dataset.epochs=0", "training.steps=1000000", "training.dtype=bfloat16"]
    tiny_base.make_base(f"{folder}/other", seed=1)
    job = FinetuneJob(folder, "bases", settings, replicas=2)
    job.wait_for_steps()
    job.kill(1)
    stranger = job.start(1, f"model.path={folder}/other", f"job.dump_folder={folder}/stranger")
    require(stranger.wait(60) == 2 and "the base model's fingerprint" in job.tail(1), job.tail(1))
    job.heal(1)
    job.require_equal_weights()
    job.end()


def other_held_out_examples_are_rejected(folder):
    settings = [*prepare(folder), "dataset.epochs=0", "training.steps=1000000", f"validation.path={folder}/valid.jsonl"]
    for name, completion in ("valid", "abc"), ("older", "abd"):
        pathlib.Path(folder, f"{name}.jsonl").write_text(json.dumps({"prompt": "Is it fine?", "completion": completion}) + "\n")
    job = FinetuneJob(folder, "held_out", settings, replicas=2)
    job.wait_for_steps()
    job.kill(1)
    stranger = job.start(1, f"validation.path={folder}/older.jsonl", f"job.dump_folder={folder}/stranger")
    require(stranger.wait(60) == 2 and "held-out tokens" in job.tail(1), job.tail(1))
    job.end()


def other_recipes_point_here(folder):
    settings = [*prepare(folder), f"job.dump_folder={folder}/run"]
    for recipe in "finetune", "dpo":
        require_error(rhea(recipe, *settings, "fault_tolerance.replica_id=0", check=False), f"rhea run {recipe}_fault_tolerant")
    split = ["--nproc=2", "parallelism.tensor_parallel_degree=2"]
    require_error(rhea("run", "finetune_fault_tolerant", *split, *settings, check=False), "shards its model with FSDP")
    require("optimizer" in rhea("validate", *settings, "fault_tolerance.group_size=3").stdout, "not validated")
