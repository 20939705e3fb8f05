"""Groups that train alone for some steps: the recipe pretrain_diloco."""
import json
import os
import pathlib
import signal
import struct
import time

import pytest
from program import require, rhea, tensors, tiny
from replica_job import LONG, Job

pytestmark = [pytest.mark.scalable, pytest.mark.timing]


class DilocoJob(Job):
    recipe = "pretrain_diloco"


def weights(checkpoint):
    found = {name: struct.unpack(f"{len(data) // 4}f", data) for name, data in tensors(checkpoint).items() if name.startswith("model:")}
    require(found, f"{checkpoint} has no weights")
    return found


def one_plain_step_is_data_parallel_training(folder):
    """The average of weights that made a step of SGD each is a step with the average of their gradients; also where the two ranks of a group share its model."""
    shared = dict(optimizer__name="SGD", optimizer__lr=0.5, optimizer__weight_decay=0, training__max_norm=0, lr_scheduler__warmup_steps=0, training__steps=8,
                  checkpoint__enable="true")
    for ranks in (1, 2) if LONG else (2,):
        rhea("run", "pretrain", "--nproc", 2 * ranks, *tiny(folder, **shared, job__dump_folder=f"{folder}/ranks-{ranks}", parallelism__data_parallel_replicate_degree=2,
                                                             parallelism__data_parallel_shard_degree=ranks))
        job = DilocoJob(folder, f"groups-{ranks}", 2, min_replicas=2, ranks=ranks, **shared, fault_tolerance__sync_steps=1, fault_tolerance__outer_lr=1,
                        fault_tolerance__outer_momentum=0, parallelism__data_parallel_shard_degree=ranks)
        job.finish()
        expected, found = weights(f"{folder}/ranks-{ranks}/checkpoint/step-8"), weights(job.checkpoints()[-1])
        largest = max(abs(a - b) for name in expected for a, b in zip(expected[name], found[name]))
        require(largest < 2e-6, f"the weights differ by {largest}")


def test_the_bias_of_experts_is_only_averaged(folder):
    """One group's local steps are plain training, so the outer rate and momentum must leave its bias as it is."""
    shared = dict(model__name="deepseek_v3", optimizer__lr=1e-9, checkpoint__enable="true")
    rhea("run", "pretrain", *tiny(folder, **shared, training__steps=6, job__dump_folder=f"{folder}/plain"))
    job = DilocoJob(folder, "rounds", 1, steps=6, **shared, fault_tolerance__sync_steps=1, fault_tolerance__outer_lr=0.5)
    job.finish()
    expected, found = weights(f"{folder}/plain/checkpoint/step-6"), weights(job.checkpoints()[-1])
    name = "model:layers.1.moe.choice.bias"
    assert max(expected[name]) > 2e-3 and found[name] == pytest.approx(expected[name], abs=1e-7)


def a_failure_in_the_barrier_splits_no_group(folder):
    """Group 0 is stopped while it waits for group 1, which validates. When it continues, about one time in eight only one of
    its ranks passes the barrier."""
    job = DilocoJob(folder, "split", 2, ranks=2, started=1, parallelism__data_parallel_shard_degree=2, comm__train_timeout_seconds=10**4,
                    fault_tolerance__sync_steps=1)
    job.wait_for_steps([0])
    job.processes.append(job.start(1, "validation.enable=true", "validation.freq=1", f"validation.path={folder}/texts.jsonl"))
    job.wait_for_steps(steps=2)
    for _ in range(30 if LONG else 1):
        time.sleep(0.05)  # for group 0 to enter the barrier
        for rank in job.ranks(0):
            os.kill(rank, signal.SIGSTOP)
        job.wait_for_steps([1], steps=2)
        for rank in job.ranks(0):
            os.kill(rank, signal.SIGCONT)
        job.wait_for_steps(steps=2)
    job.require_equal_weights()
    job.end()


def write_source_code(folder):
    """Writes part of Python's standard library: unlike on random words, the loss keeps falling for thousands of steps."""
    files = sorted(pathlib.Path(struct.__file__).parent.glob("*.py"))
    text = "".join(file.read_text(errors="replace")[:4000] for file in files)
    documents = (json.dumps({"text": text[at : at + 200]}) + "\n" for at in range(0, len(text), 200))
    pathlib.Path(folder, "texts.jsonl").write_text("".join(documents))


def failures_cost_no_quality(folder):
    """One of three groups is killed or stopped, with the whole model averaged at once and in two fragments."""
    write_source_code(folder)
    for fragments in (1, 2):
        settings = dict(fault_tolerance__sync_steps=5, fault_tolerance__num_fragments=fragments, optimizer__lr=1e-4, lr_scheduler__decay_ratio=0,
                        validation__enable="true", validation__freq=5, validation__steps=4)
        job = DilocoJob(folder, f"killed-{fragments}", 3, min_replicas=2, **settings)
        job.wait_for_steps(steps=10)
        taken = set()  # by any group: after a failure during the commit, one survivor may replay a step without logging it
        for number in range(6 if LONG else 1):
            victim = 1 + number % 2
            if number == 0 and fragments == 2:  # longer than the others wait
                job.processes[victim].send_signal(signal.SIGSTOP)
                job.wait_for_steps([0])
                job.processes[victim].send_signal(signal.SIGCONT)
                job.wait_for_steps()
                continue
            job.kill(victim)
            taken |= job.logged(victim).keys()
            job.heal(victim)
        job.wait_for_steps(steps=11)
        job.end()
        job.require_equal_weights()
        steps = sorted(taken.union(*map(job.logged, range(3))))
        require(steps == list(range(steps[0], steps[-1] + 1)), f"steps {steps}")
        validated = job.logged(0, "validation_loss")
        rounds = max(validated) // 10 * 10
        calm = DilocoJob(folder, f"calm-{fragments}", 3, rounds, min_replicas=3, **settings)
        calm.finish()
        halfway, wanted = (calm.logged(0, "validation_loss")[step]["validation_loss"] for step in (rounds // 2, rounds))
        found = validated[rounds]["validation_loss"]
        print(f"  {fragments} fragments, {rounds} rounds: loss {wanted:.3f} ({halfway:.3f} halfway), with failures {found:.3f}")
        require(halfway - wanted > 0.05, "the loss has saturated, so lost work would not show")
        require(found - wanted < (halfway - wanted) / 4, "the failures cost more than a quarter of the second half's progress")
