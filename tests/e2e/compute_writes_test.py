"""What a recipe changes in `compute` survives a resume, is undone by a failed attempt, and reaches a healing replica."""

import atexit
import contextlib
import pathlib
import signal

import pytest
from program import BIN, losses, rhea
from replica_job import LIMIT, Job

pytestmark = pytest.mark.timing

RUNNER = BIN / "compute_writes_runner"
SETTINGS = [
    *"optimizer.name=SGD optimizer.lr=0.002 optimizer.momentum=0.5 optimizer.weight_decay=0".split(),
    *"lr_scheduler.warmup_steps=1 lr_scheduler.total_steps=1000000".split(),
    *"training.local_batch_size=2 training.global_batch_size=8".split(),
    *"metrics.log_freq=1 metrics.final_plot=false dataset.cache_folder=cache checkpoint.interval=1000000".split(),
]


@pytest.fixture(autouse=True)
def here(tmp_path):
    with contextlib.chdir(tmp_path):
        yield


class SamJob(Job):
    recipe = RUNNER

    def __init__(self, topology, ranks, replicas):
        self.folder, self.groups, self.processes = pathlib.Path("job").resolve(), replicas, []
        self.launcher, self.topology, self.min_replicas = [f"--nproc={ranks}"] if ranks > 1 else [], topology, 1
        atexit.register(self.end)
        self.start_lighthouse()
        job = [f"fault_tolerance.lighthouse=http://{self.host}:{self.port}", f"fault_tolerance.group_size={replicas}"]
        run = [f"job.dump_folder={self.folder}", "training.steps=1000000", "parallelism.data_parallel_shard_degree=-1"]
        self.arguments = [*SETTINGS, *job, *run]

    def start(self, number, **environment):
        return super().start(number, AS_REPLICA=self.topology, **environment)


def train_alone(name, steps):
    rhea("run", RUNNER, *SETTINGS, f"job.dump_folder={name}", f"training.steps={steps}", env={"OMP_NUM_THREADS": "1"})
    return losses(name)


def test_a_layer_that_the_loop_has_unfrozen_stays_so_after_a_resume():
    train_alone("resumed", 4)
    assert train_alone("resumed", 8) == train_alone("unbroken", 8)


@pytest.mark.parametrize(
    ("topology", "ranks", "replicas", "uphill", "step"),
    [
        ("hierarchical", 1, 2, "detach", "6"),
        ("hierarchical", 1, 2, "data", "6"),
        ("hierarchical", 1, 2, "optimizer", "6"),
        ("hierarchical", 1, 2, "optimizer", "1"),  # the first step that the other replica computes
        ("hierarchical", 1, 3, "detach", "6"),
        ("hierarchical", 2, 2, "detach", "6"),
        ("flat", 2, 2, "detach", "6"),
    ],
)
def test_sam_with_a_kill_in_its_second_pass_has_the_losses_of_one_process(topology, ranks, replicas, uphill, step, monkeypatch):
    monkeypatch.setenv("UPHILL", uphill)
    job = SamJob(topology, ranks, replicas)
    job.processes = [job.start(0, DIES_AT=step), *map(job.start, range(1, replicas))]
    assert job.processes[0].wait(LIMIT) in (-signal.SIGKILL, 128 + signal.SIGKILL, 1), job.tail(0)
    job.heal(0)
    job.end()
    assert any("was lost; retrying" in job.log(number) for number in range(1, replicas))  # one may still have been joining
    assert "got the state" in job.log(0)
    job.require_equal_weights()
    alone = train_alone("alone", max(map(job.step, range(replicas))))
    for number in range(replicas):  # gradients are summed in another order
        assert all(line["loss"] == pytest.approx(alone[step][0], rel=1e-4) for step, line in job.logged(number).items())


def test_a_replica_that_has_missed_a_write_of_the_loop_leaves_and_the_other_trains_on(monkeypatch):
    monkeypatch.setenv("LOOP_WRITES", "1")
    job = SamJob("hierarchical", 1, 2)
    job.processes.append(job.start(0))
    job.wait_for_steps([0])
    job.processes.append(job.start(1))
    assert job.processes[1].wait(LIMIT) == 2 and "do so in `update`" in job.log(1), job.tail(1)
    job.wait_for_steps([0])
    job.end()
