"""A replica that computes NaN, hangs, fails to heal or comes too late costs only itself."""

import pathlib
import shutil
import time
import urllib.request

import pytest
from finetune_replicas_test import prepare
from program import BIN, losses, rhea, tiny
from replica_job import LIMIT, Job
from slow_state_test import ports, serves_checkpoints

pytestmark = pytest.mark.timing

PRETRAIN, FINETUNE, DILOCO, TORCHFT = "pretrain_fault_tolerant", "finetune_fault_tolerant", "pretrain_diloco", "pretrain_torchft"
FSDP = {"ranks": 2, "parallelism__data_parallel_shard_degree": 2}


def long_case(*values):
    return pytest.param(*values, marks=pytest.mark.long)


class SickJob(Job):
    """Starts without replicas."""

    recipe = BIN / "sick_replica_runner"

    def __init__(self, folder, kind, replicas=2, **settings):
        self.kind = kind
        super().__init__(folder, "job", replicas, started=0, **settings)
        if kind == DILOCO:
            self.arguments.append("fault_tolerance.sync_steps=1")
        if kind == FINETUNE:
            kept = [word for word in self.arguments if word.startswith(("fault_tolerance.", "training.steps", "comm.", "eval."))]
            self.arguments = [*prepare(folder, examples=100), "dataset.epochs=0", *kept]

    def faults(self, number):
        folder = pathlib.Path(f"{self.folder}-faults-{number}")
        folder.mkdir(exist_ok=True)
        return folder

    def inject(self, number, fault):
        """Returns the file whose removal ends the fault."""
        file = self.faults(number) / fault
        file.touch()
        return file

    def start(self, number, *overrides):
        own = [f"job.dump_folder={self.run(number)}"] if self.kind == FINETUNE else []
        return super().start(number, *own, *overrides, RHEA_TEST_RECIPE=self.kind, RHEA_TEST_FAULTS=str(self.faults(number)))

    def add(self, *overrides):
        self.processes.append(self.start(len(self.processes), *overrides))

    def train(self, replicas=2):
        for _ in range(replicas):
            self.add()
        self.wait_for_steps()

    def wait_for_log(self, number, text):
        self.wait_for(lambda: text in self.log(number), text)

    def assert_exit(self, number, status, text):
        assert self.processes[number].wait(LIMIT) == status, self.tail(number)
        assert text in self.tail(number)


class ImpatientJob(SickJob):
    lighthouse_options = ("--join_timeout_ms=500",)


@pytest.mark.parametrize(
    ("kind", "fault", "status", "settings"),
    [
        (DILOCO, "nan_update", 1, {}),
        (TORCHFT, "nan_loss", 1, {}),
        long_case(DILOCO, "nan_gradient", 1, {}),
        long_case(FINETUNE, "nan_loss", 2, {}),
        long_case(PRETRAIN, "nan_gradient", 2, FSDP),
        long_case(PRETRAIN, "nan_loss", 2, {"training__mixed_precision_param": "float16"}),
    ],
)
def test_a_replica_that_computes_nan_leaves(folder, kind, fault, status, settings):
    job = SickJob(folder, kind, **settings)
    job.train()
    job.inject(0, fault)
    assert job.processes[0].wait(LIMIT) == status, job.tail(0)
    assert "nan" in job.log(0).partition("ERROR")[2].lower()
    job.wait_for_steps([1])
    job.end()


def test_nan_on_one_replica_changes_no_loss(folder):
    settings = {"training__global_batch_size": 8, "optimizer__lr": 2e-4, "lr_scheduler__total_steps": 10**6}
    job = SickJob(folder, PRETRAIN, **settings)
    job.train()
    job.inject(1, "nan_loss.once")
    job.wait_for_log(0, "is not finite")
    job.wait_for_steps()
    job.inject(1, "nan_gradient")
    job.assert_exit(1, 2, "where another one does not")
    job.wait_for_steps([0])
    job.end()
    rhea("run", "pretrain", *tiny(folder, **settings, training__steps=job.step(0)))
    expected = losses(f"{folder}/run")
    for step, line in job.logged(0).items():
        assert line["loss"] == pytest.approx(expected[step][0], abs=1e-4)  # summation order; a lost update moves it by 1e-3


@pytest.mark.parametrize(
    ("kind", "fault"), [(PRETRAIN, "nan_data"), long_case(DILOCO, "nan_loss"), long_case(TORCHFT, "nan_loss")]
)
def test_divergence_ends_all_replicas(folder, kind, fault):
    job = SickJob(folder, kind, min_replicas=2 if kind == PRETRAIN else 1)
    for number in range(2):
        job.inject(number, fault)
        job.add()
    for number in range(2):
        job.assert_exit(number, 1, "optimizer.lr")
    assert not job.checkpoints()
    job.end()


def test_a_replica_with_changed_frozen_weights_leaves(folder):
    job = SickJob(folder, FINETUNE)
    copy = shutil.copytree(f"{folder}/base", f"{folder}/copy")
    job.add(f"model.path={copy}")
    job.train(replicas=1)
    with open(f"{copy}/model.safetensors", "r+b") as weights:  # which the replica has mapped
        weights.seek(-4, 2)
        weights.write(b"\x01\x02\x03\x3f")
    job.assert_exit(0, 2, "frozen weights on replica-0.")
    job.wait_for_steps([1])
    job.end()


@pytest.mark.parametrize(
    ("kind", "fault", "settings"),
    [
        (PRETRAIN, "hang_in_update", {}),
        (TORCHFT, "hang_in_update", {}),
        long_case(DILOCO, "hang_in_step", {}),
        long_case(FINETUNE, "hang_in_step", {}),
        long_case(PRETRAIN, "hang_in_update", FSDP),
    ],
)
def test_a_replica_that_hangs_is_left_behind_and_rejoins(folder, kind, fault, settings):
    job = SickJob(folder, kind, comm__train_timeout_seconds=10 if settings else 2, **settings)
    job.train()
    hang = job.inject(0, fault)
    job.wait_for_steps([1], steps=5)
    heals = job.log(0).count("got the state")
    hang.unlink()
    job.wait_for_steps()
    job.end()
    assert job.log(0).count("got the state") > heals
    job.require_equal_weights()


@pytest.mark.parametrize(
    ("kind", "settings"),
    [
        (FINETUNE, {"eval__freq": 5, "eval__keep_best": "true"}),
        long_case(TORCHFT, {}),
        long_case(PRETRAIN, FSDP | {"training__mixed_precision_param": "float16"}),
    ],
)
def test_healing_outlasts_passing_faults(folder, kind, settings):
    job = SickJob(folder, kind, **settings)
    for fault in "failed_write.once", "lost_write.once":
        job.inject(1, fault)
    job.add()
    job.wait_for_steps(steps=10)
    lookup, best = job.inject(1, "failed_lookup"), job.inject(1, "failed_best")
    job.add()
    if "ranks" not in settings:  # whose own rendezvous needs names first
        job.wait_for_log(1, "Trying again")
    lookup.unlink()
    if kind == FINETUNE:
        job.wait_for(lambda: job.log(1).count("healing failed") >= 2, "the failed save")
    best.unlink()
    job.wait_for_steps()
    job.end()
    assert not list(job.faults(1).iterdir())
    job.require_equal_weights()


def test_healing_moves_on_to_another_donor(folder):
    job = SickJob(folder, DILOCO, replicas=3)
    job.train()
    faults = [job.inject(number, "failed_copy") for number in range(2)]
    job.add()
    job.wait_for_log(2, "could not save a copy")
    other = 1 if "does not get its state from here" in job.log(0) else 0
    faults[other].unlink()
    job.wait_for_steps()
    job.end()
    assert f"from replica-{other}; steps to replay" in job.log(2)


@pytest.mark.long
def test_a_donor_waits_for_a_stalled_download(folder):
    """A Python replica cannot resume one."""
    job = SickJob(folder, PRETRAIN, min_replicas=2)
    job.add()
    job.wait_for(lambda: job.status()["groups"], "its request")
    state = job.run(0) / "state/rank-0/step-1/full"
    state.parent.mkdir()
    state.write_bytes(bytes(32 << 20))  # more than the sockets buffer
    port = next(filter(serves_checkpoints, ports(job.processes[0])))
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/torchft/1/full") as download:
        time.sleep(20)  # several of cpp-httplib's default timeouts
        assert len(download.read()) == state.stat().st_size
    job.end()


@pytest.mark.parametrize(("kind", "status"), [(PRETRAIN, 0), long_case(DILOCO, 0), long_case(FINETUNE, 2)])
def test_a_job_that_finishes_during_healing_tells_the_replica(folder, kind, status):
    job = SickJob(folder, kind, steps=20, job__fail_if_unfinished="true")
    job.inject(1, "failed_write")
    hang = job.inject(0, "hang_in_update")
    job.add()
    job.wait_for_log(0, "from step 1 on")
    job.add()
    job.wait_for(lambda: any(group["is_asking"] for group in job.status()["groups"]), "the joiner")
    hang.unlink()
    job.assert_exit(1, status, "the job has finished at step 20")
    assert job.step(1) == 0
    job.end()


def test_a_finished_job_rejects_a_late_replica_but_can_be_repeated_and_extended(folder):
    job = ImpatientJob(folder, TORCHFT, steps=3)
    job.add()
    job.wait_for_exits()
    job.add()
    job.assert_exit(1, 2, "the job has finished at step 3")
    shutil.rmtree(job.folder)
    for steps in 3, 5:
        job.processes = [job.start(0, f"training.steps={steps}")]
        job.wait_for_exits()
        assert job.step(0) == steps
    job.end()
