"""Runs a generated trainer (trainers/) in the layouts that its seed draws."""

import contextlib
import dataclasses
import functools
import os
import pathlib
import random
import re
import socket
import subprocess
import time
from multiprocessing.connection import wait

from program import BIN, forked, wait_until
from replica_job import rank_environments, start_lighthouse

RUNNER = pathlib.Path(os.environ.get("RHEA_TRAINERS_RUNNER", BIN / "trainers_runner")).resolve()
HANG_SECONDS = float(os.environ.get("RHEA_HANG_SECONDS", "300"))
BATCH = 12
VALIDATION_FREQ = 3
KINDS = ["accumulation", "ddp", "fsdp", "resume", "rejoin"]


class TrainerError(Exception):
    pass


@dataclasses.dataclass
class Layout:
    ranks: int = 1
    replicas: int = 0
    settings: list[str] = dataclasses.field(default_factory=list)

    def __str__(self):
        replicas = f"{self.replicas} replica(s) of " if self.replicas else ""
        return " ".join([f"{replicas}{self.ranks} rank(s)", *self.settings])


def draw_layout(dice, kind, replicas=0):
    """`kind` is that of one replica, if there are any."""
    ranks = 1
    if kind != "accumulation":
        ranks = 2 if replicas else dice.choice([2, 2, 3])
    # Replicas need not get equally many microbatches.
    sizes = [size for size in (2, 3, 4, 6) if BATCH % (size * ranks) == 0]
    settings = [f"training.local_batch_size={dice.choice(sizes)}"]
    settings.append(f"activation_checkpoint.mode={dice.choice(['none', 'none', 'full', 'selective'])}")
    if kind == "fsdp":
        settings.append(f"parallelism.data_parallel_shard_degree={ranks}")
        settings.append(f"parallelism.fsdp_reshard_after_forward={dice.choice(['default', 'always', 'never'])}")
        settings.append(f"training.accumulate_unsharded={dice.choice(['false', 'true'])}")
    return Layout(ranks, replicas, settings)


def draw_any_layout(dice):
    if dice.random() < 0.35:
        return draw_layout(dice, "accumulation", replicas=dice.choice([1, 2]))
    return draw_layout(dice, dice.choice(["accumulation", "accumulation", "ddp", "fsdp", "fsdp"]))


def draw_kinds(seed):
    return random.Random(seed).sample(KINDS, 2)


def draw_kill(dice, step, habits):
    points = ["start", "forward", "backward", "between", "end"]
    if "sam=yes" in habits:
        points += 3 * ["second_forward", "second_backward"]
    return [f"--kill_step={step}", f"--kill_point={dice.choice(points)}"]


@functools.cache
def environments_of(group, ranks):
    """Jobs run one after another, so their groups of one name can share a port."""
    return rank_environments(ranks) if ranks > 1 else [{}]


def is_listening(port):
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", int(port))) == 0


class Job:
    """The processes of one trainer in one folder."""

    def __init__(self, folder, arguments):
        self.folder, self.arguments = folder, arguments
        self.running = {}  # by name
        self.finished = []  # the names of those that must have the final result
        self.story = []
        self.lighthouse, self.lighthouse_port = None, None
        folder.mkdir(parents=True)

    def start_process(self, name, *arguments, env=None):
        command = [RUNNER, *self.arguments, f"--process={name}", "job.dump_folder=run", *arguments]
        with open(self.folder / f"{name}.log", "w") as log:
            options = forked(*command, env=env)
            self.running[name] = subprocess.Popen(**options, cwd=self.folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def wait_for_store(self, first_rank, port):
        """A rank that comes before the first one's store pauses for up to a second."""
        wait_until(lambda: first_rank.poll() is not None or is_listening(port), pause=0.005)

    def start_group(self, name, layout, replica, arguments, kill=()):
        """Starts the ranks of a run or of one replica. The last of them gets `kill`."""
        arguments = [*layout.settings, *arguments]
        if layout.replicas:
            arguments += ["--role=replica", f"fault_tolerance.replica_id={replica}"]
            arguments += [f"fault_tolerance.group_size={layout.replicas}"]
            arguments += [f"fault_tolerance.lighthouse=http://127.0.0.1:{self.lighthouse_port}"]
        for rank, environment in enumerate(environments_of(f"{name}-{replica}", layout.ranks)):
            if rank == 1:
                self.wait_for_store(self.running[f"{name}-{replica}-0"], environment["MASTER_PORT"])
            own = kill if rank == layout.ranks - 1 else ()
            self.start_process(f"{name}-{replica}-{rank}", *arguments, *own, env=environment)

    def start(self, name, layout, *arguments, kill=(), victim=0):
        self.story.append(" ".join([str(layout), *arguments, *kill]))
        if layout.replicas:
            # No quorum forms without all, so they begin together, and the others wait for one that was killed.
            options = [f"--min_replicas={layout.replicas}", "--bind=127.0.0.1:0", "--quorum_tick_ms=10"]
            self.lighthouse, self.lighthouse_port = start_lighthouse(self.folder / f"{name}-lighthouse.txt", *options)
        for replica in range(layout.replicas or 1):
            self.start_group(name, layout, replica, arguments, kill if replica == victim else ())

    def next_exit(self, deadline):
        with contextlib.ExitStack() as stack:
            names = {os.pidfd_open(process.pid): name for name, process in self.running.items()}
            for descriptor in names:
                stack.callback(os.close, descriptor)
            ready = wait(list(names), deadline - time.monotonic())
        if not ready:
            raise TrainerError(f"hangs: {', '.join(self.running)}\n" + "\n".join(map(self.tail, self.running)))
        name = names[ready[0]]
        return name, self.running.pop(name).wait()

    def tail(self, name):
        lines = (self.folder / f"{name}.log").read_text(errors="replace").splitlines()
        return "\n".join(f"    {name}: {line[:400]}" for line in lines[-4:])

    def wait(self):
        self.finished = list(self.running)
        deadline = time.monotonic() + HANG_SECONDS
        while self.running:
            name, status = self.next_exit(deadline)
            if status != 0:
                raise TrainerError(f"{name} ended with {status}\n" + "\n".join(map(self.tail, self.finished)))
        self.end()

    def wait_for_kill(self):
        """Any process may end first, since the ranks of the one that kills itself fail with it."""
        name, status = self.next_exit(time.monotonic() + HANG_SECONDS)
        is_killed = any("note killed" in path.read_text() for path in self.folder.glob("*.records"))
        if not is_killed:
            raise TrainerError(f"{name} ended with {status} before the kill\n" + "\n".join(map(self.tail, [name, *self.running])))

    def kill(self, prefix=""):
        """The fork server's program outlives its client for a moment, and holds the lock of the run's folder."""
        for name in [name for name in self.running if name.startswith(prefix)]:
            client = self.running.pop(name)
            client.kill()
            client.wait()
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                for pid in re.findall(r"note pid (\d+)", (self.folder / f"{name}.records").read_text()):
                    program = os.pidfd_open(int(pid))
                    wait([program], HANG_SECONDS)
                    os.close(program)

    def end(self):
        self.kill()
        if self.lighthouse:
            self.lighthouse.kill()
            self.lighthouse.wait()


def run_resume(job, dice, habits):
    """The first part is a shorter run, or is killed after a checkpoint. It validates in no step that the whole run does not."""
    first = draw_any_layout(dice)
    second = first if dice.random() < 0.25 else draw_any_layout(dice)
    if "worse=yes" in habits and dice.random() < 0.7:  # a plain run and replicas keep their best weights in different folders
        plain, replicas = draw_layout(dice, "accumulation"), draw_layout(dice, "accumulation", replicas=2)
        first, second = dice.sample([plain, replicas], 2)
    if dice.random() < 0.6:
        step = VALIDATION_FREQ * dice.randint(1, 3)
        job.start("first", first, f"training.steps={step}")
        job.wait()
    else:
        step = dice.randint(3, 8)
        kill = draw_kill(dice, step + dice.randint(0, 2), habits)
        job.start("first", first, f"checkpoint.interval={step}", "checkpoint.async_mode=disabled", kill=kill)
        job.wait_for_kill()
        job.end()
    job.start("second", second)
    job.wait()
    if f"number first_step {step} " not in (job.folder / "second-0-0.records").read_text():
        raise TrainerError(f"the second part did not resume from step {step}")


def run_rejoin(job, dice, habits):
    """No checkpoint has the step of the kill, so the replica can get its state only from a peer."""
    if dice.random() < 0.25:
        layout = draw_layout(dice, "fsdp", replicas=2)
    else:
        layout = draw_layout(dice, "accumulation", replicas=dice.choice([2, 2, 2, 3]))
    step, victim = dice.randint(1, 3), dice.randrange(layout.replicas)
    arguments = [f"--healing_step={step}", f"checkpoint.interval={dice.choice([2, 99]) if step == 3 else 99}"]
    job.start("replica", layout, *arguments, kill=draw_kill(dice, step, habits), victim=victim)
    job.story.append(f"replica {victim} rejoins")
    job.wait_for_kill()
    job.kill(f"replica-{victim}-")
    job.start_group("rejoined", layout, victim, arguments)
    job.wait()
    if not (job.folder / "healed").exists():
        raise TrainerError("the replica did not heal")
    return step


def run_kind(job, kind, seed, habits):
    """Returns the step whose state a replica had to fetch, if one had to."""
    dice = random.Random(f"{seed} {kind}")
    if kind == "resume":
        return run_resume(job, dice, habits)
    if kind == "rejoin":
        return run_rejoin(job, dice, habits)
    if kind == "oracle":
        job.start(kind, Layout(), "--role=oracle", "checkpoint.enable=false", "job.fail_if_unfinished=false")
    else:
        job.start(kind, Layout() if kind == "one" else draw_layout(dice, kind))
    return job.wait()
