"""Submits the shipped sbatch scripts to a real Slurm, which each test starts for itself on loopback."""

import os
import pathlib
import re
import shutil
import signal
import subprocess

import psutil
import pytest
from program import BIN, ROOT, logged_step, losses, rhea, tensors, tiny, wait_until

ENDLESS = 1_000_000


class Slurm:
    """A cluster with one job of interest. That job trains endlessly, until the test gives its next start a last step."""

    def __init__(self, folder, init):
        self.folder, self.init, self.job = folder, init, None
        self.config = folder / "steps.toml"
        self.settings = [f"--config={self.config}", *tiny(folder, lr_scheduler__decay_ratio=0, checkpoint__interval=ENDLESS)]
        self.settings.remove("training.steps=20")
        self.set_steps(ENDLESS)

    def __call__(self, *command):
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("SLURM_", "SBATCH_"))}
        environment |= {"SLURM_CONF": f"{self.folder}/slurm.conf", "PATH": f"{BIN}:{os.environ['PATH']}"}
        inside = ["nsenter", f"--target={self.init.pid}", "--net", "--uts", "--pid", "--mount", "--wd"]
        return subprocess.check_output([*inside, *command], env=environment, text=True, timeout=120).strip()

    def set_steps(self, steps):
        self.config.write_text(f"[training]\nsteps = {steps}\n")

    def submit(self, script, recipe, tasks_per_node=1):
        options = ["--parsable", "--nodes=2", f"--ntasks-per-node={tasks_per_node}", "--time=60", "--output=job.log"]
        (self.folder / "job.log").touch()
        self.job = self("sbatch", *options, ROOT / "examples/cluster" / script, recipe, *self.settings)

    def log(self):
        return (self.folder / "job.log").read_text()

    def ranks(self):
        steps = [process for process in self.init.children() if process.name().startswith("slurmstepd")]
        return [task for step in steps for task in step.children() if task.name().startswith("rhea-pretrain")]

    def state(self):
        return self("squeue", "--noheader", "--states=all", f"--jobs={self.job}", "--format=%T")

    def wait_for_state(self, state):
        wait_until(lambda: self.state() in (state, "FAILED", "COMPLETED"), self.log, pause=0.5)
        assert self.state() == state, self.log()

    def wait_for_steps(self, run):
        target = logged_step(run) + 3
        wait_until(lambda: logged_step(run) >= target or "Exited with exit code 2" in self.log(), self.log)
        assert logged_step(run) >= target, self.log()

    def train_uninterrupted(self, ranks):
        rhea("pretrain", f"--nproc={ranks}", *self.settings, f"job.dump_folder={self.folder}/uninterrupted")
        return self.folder / "uninterrupted"


@pytest.fixture
def slurm(folder):
    if not shutil.which("apt-get") or subprocess.run(["unshare", "--net", "--pid", "--mount", "true"], check=False).returncode:
        pytest.skip("needs Debian's Slurm packages, and root for namespaces")
    if not shutil.which("slurmctld"):
        install = "tools/setup.sh --system munge slurm-client slurmctld slurmd"
        if pathlib.Path("/run/systemd/system").exists():
            pytest.skip(f"installing Slurm would start its services on this machine. If that is fine: {install}")
        subprocess.run(["env", "-u", "RES_OPTIONS", *install.split()], cwd=ROOT, check=True)  # conftest.py turns DNS off
    with subprocess.Popen([ROOT / "tests/e2e/start_slurm.sh", folder], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout.readline() == b"ready\n"
        yield Slurm(pathlib.Path(folder), *psutil.Process(process.pid).children())


def send_warning(slurm):
    slurm("scancel", "--signal=USR1", slurm.job)


def approach_time_limit(slurm):
    """Slurm checks time limits every 30 s. To keep the run short, the ranks are suspended until its warning wakes them."""
    for rank in slurm.ranks():
        rank.suspend()
    slurm("scontrol", "update", f"JobId={slurm.job}", "TimeLimit=4")
    slurm.wait_for_state("PENDING")
    slurm("scontrol", "update", f"JobId={slurm.job}", "TimeLimit=60")


def submit_urgent_job(slurm):
    slurm("sbatch", "--partition=urgent", "--nodes=2", "--exclusive", "--wrap=true")


def requeue(slurm):
    slurm("scontrol", "requeue", slurm.job)


THREE_KINDS = pytest.param([approach_time_limit, submit_urgent_job, requeue], marks=pytest.mark.long)


@pytest.mark.parametrize("preemptions", [[send_warning], THREE_KINDS], ids=["once", "three_times"])
def test_a_preempted_job_equals_an_uninterrupted_run(slurm, preemptions):
    run, stops = slurm.folder / "run", []
    slurm.settings.append("parallelism.data_parallel_shard_degree=2")
    slurm.submit("train.sbatch", "pretrain")
    for preempt in preemptions:
        slurm.wait_for_steps(run)
        preempt(slurm)
        slurm.wait_for_state("PENDING")
        stops.append(logged_step(run))
    last = stops[-1] + 5
    slurm.set_steps(last)
    slurm.wait_for_state("COMPLETED")

    assert list(map(int, re.findall(r"resumed from .* after step (\d+)", slurm.log()))) == stops, slurm.log()
    uninterrupted = slurm.train_uninterrupted(ranks=2)
    assert losses(run) == losses(uninterrupted)
    assert tensors(run / f"checkpoint/step-{last}") == tensors(uninterrupted / f"checkpoint/step-{last}") != {}


@pytest.mark.long
def test_a_cancelled_job_saves_and_is_not_requeued(slurm):
    run = slurm.folder / "run"
    slurm.submit("train.sbatch", "pretrain")
    slurm.wait_for_steps(run)
    slurm("scancel", slurm.job)
    slurm.wait_for_state("CANCELLED")
    assert tensors(run / f"checkpoint/step-{logged_step(run)}"), slurm.log()


@pytest.mark.long
@pytest.mark.parametrize("ranks", [1, 2])
def test_a_cancelled_replica_rejoins(slurm, ranks):
    survivor, victim = slurm.folder / "run/replica-1", slurm.folder / "run/replica-0"
    slurm.submit("replicas.sbatch", "pretrain_fault_tolerant", tasks_per_node=ranks)
    slurm.wait_for_steps(survivor)
    slurm.wait_for_steps(victim)
    steps = dict(line.split() for line in slurm("squeue", "--noheader", "--steps", "--format=%j %i").splitlines())
    before, cancelled_at = len(slurm.log()), logged_step(survivor)
    slurm("scancel", steps["replica-0"])
    wait_until(lambda: "2 replica groups from step" in slurm.log()[before:], slurm.log)
    slurm.wait_for_steps(victim)

    slurm.ranks()[0].send_signal(signal.SIGUSR1)  # as if the other replica had been restarting when the warning came
    slurm.wait_for_state("PENDING")
    stop = max(logged_step(survivor), logged_step(victim))
    slurm.set_steps(stop + 5)
    slurm.wait_for_state("COMPLETED")
    assert re.search(rf"resumed from .* after step {stop}\n", slurm.log()), slurm.log()
    assert tensors(slurm.folder / f"run/checkpoint/step-{stop + 5}")
    healed, kept = losses(victim), losses(survivor)
    assert any(step > cancelled_at for step in kept.keys() - healed.keys()), "the job did not train while the replica was gone"
    assert all(healed[step] == kept[step] for step in healed.keys() & kept.keys())
