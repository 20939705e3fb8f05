"""Three replicas and a lighthouse on hosts of their own, through random faults. rhea/ft/README.md has what must hold."""

import collections
import contextlib
import random
import re
import time

import pytest
from finetune_replicas_test import FinetuneJob, prepare
from hosts import make_hosts
from program import repeats, tensors
from replica_job import Job

pytestmark = [pytest.mark.scalable, pytest.mark.timing]

TIMEOUT = 20
LIGHTHOUSE = 3
RECIPES = ["pretrain_fault_tolerant", "pretrain_diloco", "pretrain_torchft", "finetune_fault_tolerant"]


def start_job(folder, hosts, recipe, min_replicas, overlaps):
    prefixes = {None: hosts.prefix(LIGHTHOUSE)} | {number: hosts.prefix(number) for number in range(3)}
    placed = {"recipe": recipe, "host": hosts.addresses[LIGHTHOUSE], "prefixes": prefixes, "restarts_lighthouse": True}
    if recipe.startswith("finetune"):
        settings = [setting for setting in prepare(folder) if not setting.startswith(("eval.", "validation."))]
        settings += ["dataset.epochs=0", "training.steps=1000000", "validation.enable=false"]
        settings.append(f"comm.train_timeout_seconds={TIMEOUT}")
        return type("Placed", (FinetuneJob,), placed)(folder, "job", settings, min_replicas=min_replicas)
    own = {"fault_tolerance__sync_steps": 2} if recipe == "pretrain_diloco" else {}
    if own and overlaps:
        own |= {"fault_tolerance__fragment_sync_delay": 1, "fault_tolerance__should_quantize": "true"}
    if recipe == "pretrain_torchft":
        own = {"checkpoint__interval": 10}
    return type("Placed", (Job,), placed)(folder, "job", 3, min_replicas=min_replicas, comm__train_timeout_seconds=TIMEOUT, **own)


def require_progress(job, replicas):
    goal, start = max(map(job.step, range(3))) + 3, time.monotonic()
    alive = [number for number in range(3) if job.processes[number].returncode != -9]
    job.wait_for(lambda: sum(job.step(number) >= goal for number in range(3)) >= replicas, f"step {goal}", alive)
    assert time.monotonic() - start < 2 * TIMEOUT, "\n".join(map(job.tail, range(3)))


def kill_and_rejoin(job, _hosts, victim):
    job.kill(victim)
    require_progress(job, 2)
    job.processes[victim] = job.start(victim)


def join_while_the_lighthouse_is_down(job, _hosts, victim):
    job.kill(victim)
    require_progress(job, 2)
    job.lighthouse.kill()
    job.lighthouse.wait()
    logged = len(job.log(victim))
    job.processes[victim] = job.start(victim)
    job.wait_for(lambda: "waiting for `rhea lighthouse`" in job.log(victim)[logged:], "a word about the wait")
    job.start_lighthouse()


def cut_one_way(job, hosts, victim):
    hosts.drop(victim, f"ip saddr {hosts.addresses[(victim + 1) % 3]}")
    require_progress(job, 2)
    assert "cannot connect to replica-" in "".join(map(job.log, range(3)))


def cut_off(job, hosts, victim):
    hosts.drop(victim)
    require_progress(job, 2)


def join_from_behind_a_firewall(job, hosts, victim):
    hosts.drop(victim, "ct state new")
    kill_and_rejoin(job, hosts, victim)
    logged = len(job.log(victim))
    job.wait_for(lambda: re.search("did not come together|from step", job.log(victim)[logged:]), "its first rendezvous")
    require_progress(job, 2)


def check_one_history(job):
    results = collections.defaultdict(set)
    for number in range(3):
        for step, result in re.findall(r"INFO +step: +(\d+) +(loss: +\S+ +grad_norm: +\S+)", job.log(number)):
            results["log", step].add(result)  # also of killed processes
        for step, line in job.logged(number).items():
            results["all digits", step].add((line["loss"], line["grad_norm"]))
    assert results
    assert not {step: found for step, found in results.items() if len(found) > 1}
    job.require_equal_weights()


def check_torchft_history(job):
    """Its replicas log their own losses, and have no vote: a lost one may have committed a step that the others retry."""
    job.wait_for_steps(steps=20)
    job.end()
    logs = "".join(map(job.log, range(3)))
    norms = collections.defaultdict(set)
    for step, norm in re.findall(r"INFO +step: +(\d+) .*grad_norm: +(\S+)", logs):
        norms[step].add(norm)
    assert norms
    assert {step for step, found in norms.items() if len(found) > 1} <= set(re.findall(r"step (\d+) is made again", logs))
    saved = [{index.parent.name for index in job.run(number).glob("checkpoint/step-*0/index.json")} for number in range(3)]
    latest = max(set.intersection(*saved), key=lambda name: int(name.removeprefix("step-")))
    first, *others = (tensors(job.run(number) / "checkpoint" / latest) for number in range(3))
    assert first and not [name for other in others for name in first if other[name] != first[name]]


@pytest.mark.parametrize("seed", range(repeats(3, 100)))
def test_history(folder, seed):
    generator = random.Random(seed)
    has_majority = seed % 3 != 1  # which partitions need
    cuts = [cut_one_way, cut_off, join_from_behind_a_firewall] if has_majority else []
    faults = generator.sample([kill_and_rejoin, join_while_the_lighthouse_is_down, *cuts], 2)
    with make_hosts(4) as hosts, contextlib.ExitStack() as stack:
        job = start_job(folder, hosts, RECIPES[seed % 4], min_replicas=2 if has_majority else 1, overlaps=seed % 8 == 1)
        stack.callback(job.end)
        job.wait_for_steps()
        for fault in [cut_one_way] if seed in (0, 2) else faults:
            victim = generator.randrange(3)
            print(fault.__name__, victim)
            fault(job, hosts, victim)
            hosts.mend()
            require_progress(job, 3)
        check = check_torchft_history if job.recipe == "pretrain_torchft" else check_one_history
        check(job)
