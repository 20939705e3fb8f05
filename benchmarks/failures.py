#!/usr/bin/env python3
"""Seconds from `kill -9` of a replica group until the others compute again: Rhea's beside torchft's, in one run.

  .venv/bin/python benchmarks/failures.py                     both sides
  .venv/bin/python benchmarks/failures.py --kills 250 rhea    only Rhea's; for a thousand failures
  .venv/bin/python benchmarks/failures.py --gib 4 rhea        processes with so much more memory, which the kernel frees first
  .venv/bin/python benchmarks/failures.py --heals OTHER/bin   instead, what a replica that heals costs the others, in two builds

A process of a random group is killed at a random moment, and started again when the others compute. Nobody else may end.
"""
import argparse
import os
import pathlib
import random
import re
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests" / "e2e"))
from program import BIN, small, write_texts  # noqa: E402
from replica_job import start_lighthouse  # noqa: E402

LIMIT = 60


class Group:
    """A replica group whose output is read as it comes."""

    def __init__(self, name, command, environment, ranks=1):
        self.name, self.command, self.environment, self.ranks = name, command, environment, ranks
        self.start()

    def start(self):
        self.lines = []  # (time, text)
        self.process = subprocess.Popen(self.command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=self.environment)
        self.reader = threading.Thread(target=self.read, args=(self.process, self.lines), daemon=True)
        self.reader.start()

    @staticmethod
    def read(process, lines):
        for line in process.stdout:
            lines.append((time.time(), line))

    def processes(self):
        """Its ranks: the children of the launcher, if there are several."""
        if self.ranks == 1:
            return [self.process.pid]
        children = pathlib.Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split()
        return [int(child) for child in children]

    def log(self):
        return "".join(text for _, text in self.lines[-30:])


class Rhea:
    def __init__(self, folder, groups, ranks, gib, programs=BIN, settings=()):
        self.lighthouse, port = start_lighthouse(f"{folder}/lighthouse.log", "--min_replicas=1", "--bind=localhost:0")
        arguments = small(folder, training__steps=10**9, fault_tolerance__group_size=groups, fault_tolerance__lighthouse=f"http://localhost:{port}",
                          training__global_batch_size=24, checkpoint__enable="false", metrics__log_freq=10**9,
                          job__dump_folder=pathlib.Path(folder) / f"rhea-{groups}-{ranks}-{gib}")
        environment = dict(os.environ, OMP_NUM_THREADS="1")
        if gib:
            environment["LD_PRELOAD"] = str(touch_memory(folder, gib))
        launcher = [f"--nproc={ranks}"] if ranks > 1 else []
        self.groups = [Group(f"replica-{number}", [programs / "rhea", "run", "pretrain_fault_tolerant", *launcher, *arguments, *settings, f"fault_tolerance.replica_id={number}"], environment, ranks)
                       for number in range(groups)]

    @staticmethod
    def is_together(line):
        return re.search(r"replica groups? from step \d+ on: (.*)", line)

    @staticmethod
    def has_state(group):
        """Whether it trains with the others' state, or is one of the first."""
        texts = [text for _, text in group.lines]
        return any("got the state after step" in text or "from step 1 on" in text for text in texts)


def touch_memory(folder, gib):
    """A library that takes so much memory when a training process starts, and touches it."""
    source, library = pathlib.Path(folder) / "touch.c", pathlib.Path(folder) / f"touch-{gib}.so"
    source.write_text("""#define _GNU_SOURCE
#include <errno.h>
#include <stdlib.h>
#include <string.h>
__attribute__((constructor)) static void touch(void) {
  if (strstr(program_invocation_name, "rhea-pretrain")) { memset(malloc(SIZE), 1, SIZE); }
}
""")
    subprocess.run(["cc", "-shared", "-fPIC", "-O0", f"-DSIZE={gib}l*1073741824", source, "-o", library], check=True)
    return library


class Torchft:
    """With its own lighthouse."""

    def __init__(self, folder, groups, heartbeat):
        port = random.randrange(20000, 30000)
        self.lighthouse = subprocess.Popen([ROOT / ".venv/bin/torchft_lighthouse", "--min_replicas=1", f"--bind=127.0.0.1:{port}", "--quorum_tick_ms=100", "--join_timeout_ms=10000",
                                            f"--heartbeat_timeout_ms={heartbeat}"], stderr=subprocess.DEVNULL)
        time.sleep(0.5)
        environment = dict(os.environ, TORCHFT_LIGHTHOUSE=f"http://127.0.0.1:{port}", OMP_NUM_THREADS="1", RUST_LOG="error")
        self.groups = [Group(f"replica-{number}", [ROOT / ".venv/bin/python", ROOT / "tests/parity/torchft_trainer.py", f"replica-{number}", str(10**9)], environment)
                       for number in range(groups)]

    @staticmethod
    def is_together(line):
        """It does not say when it computes again, only when it has committed a step; those of the small model take 0.02 s."""
        return re.search(r'"step"(.*)', line)

    @staticmethod
    def has_state(group):
        return len(group.lines) > 3


def wait(job, condition, what):
    deadline = time.time() + LIMIT
    while not (found := condition()):
        for group in job.groups:
            if group.process.poll() is not None:
                sys.exit(f"{what}: {group.name} ended with {group.process.returncode}:\n{group.log()}")
        if time.time() > deadline:
            sys.exit(f"{what}: not within {LIMIT} s\n" + "\n".join(f"---- {group.name}\n{group.log()}" for group in job.groups))
        time.sleep(0.005)
    return found


def measure(job, kills):
    """Seconds, one for each survivor of each failure."""
    seconds = []
    try:
        wait(job, lambda: all(map(job.has_state, job.groups)), "the start")
        for number in range(kills):
            wait(job, lambda: sum(map(job.has_state, job.groups)) >= 2, f"failure {number}: a group that has come back")
            time.sleep(random.uniform(0, 0.2))
            victim = random.choice(job.groups)
            others = [group for group in job.groups if group is not victim and job.has_state(group)] if job.has_state(victim) else []
            victims = victim.processes()
            began = time.time()
            os.kill(random.choice(victims), signal.SIGKILL)
            victim.process.wait(LIMIT)
            job.groups.remove(victim)

            def back(group, name=victim.name, began=began):
                return next((at for at, text in list(group.lines) if at > began and (found := job.is_together(text)) and name not in found[1]), None)

            seconds += [wait(job, lambda group=group: back(group), f"failure {number}") - began for group in others]
            victim.start()
            job.groups.append(victim)
    finally:
        end(job)
    return sorted(seconds)


def end(job: Rhea | Torchft) -> None:
    for group in job.groups:
        for process in group.processes() if group.process.poll() is None else []:
            os.kill(process, signal.SIGKILL)
    job.lighthouse.kill()


def step_times(group: Group, after: float) -> list[float]:
    return [at for at, text in list(group.lines) if at > after and " step: " in text]


def cost_of_a_heal(job: Rhea) -> float:
    """Returns how much longer a survivor's steps took than without the victim, from its return until it trains again."""
    survivor, victim = job.groups[0], job.groups.pop()
    os.kill(victim.processes()[0], signal.SIGKILL)
    victim.process.wait(LIMIT)
    killed = time.time()
    wait(job, lambda: len(step_times(survivor, killed)) > 12, "the steps without the victim")
    alone = step_times(survivor, killed)[2:]
    usual = statistics.median(later - earlier for earlier, later in zip(alone, alone[1:]))
    victim.start()
    job.groups.append(victim)
    healed = wait(job, lambda: step_times(victim, 0), "the heal")[0]
    meetings = [at for at, text in survivor.lines if killed < at < healed and job.is_together(text) and victim.name in text]
    steps = step_times(survivor, killed)
    last_before = max(at for at in steps if at < meetings[0])
    return meetings[-1] - last_before - usual * sum(last_before < at < meetings[-1] for at in steps)


def compare_heals(folder: str, other: pathlib.Path, heals: int) -> None:
    print("| | heals | median seconds | in the other build | ratio |\n|---|---|---|---|---|", flush=True)
    for groups, ranks in ((2, 1), (3, 1), (2, 2)):
        costs: dict[pathlib.Path, list[float]] = {BIN: [], other: []}
        for turn, programs in enumerate((BIN, other, other, BIN)):
            settings = ["metrics.log_freq=1", "training.global_batch_size=8", f"job.dump_folder={folder}/heals-{groups}-{ranks}-{turn}"]
            job = Rhea(folder, groups, ranks, 0, programs, settings)
            try:
                wait(job, lambda job=job: all(step_times(group, 0) for group in job.groups), "the start")
                costs[programs] += [cost_of_a_heal(job) for _ in range(heals // 2)]
            finally:
                end(job)
        own, others = (statistics.median(each) for each in costs.values())
        print(f"| {groups} replicas of {ranks} rank(s) | {heals} | {own:.3f} | {others:.3f} | {own / others:.2f} |", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("sides", nargs="*", default=["rhea", "torchft"], help="rhea, torchft")
    parser.add_argument("--kills", type=int, default=10, help="of each row")
    parser.add_argument("--gib", type=int, default=0, help="memory that each of Rhea's processes takes beside its own")
    parser.add_argument("--heals", type=pathlib.Path, metavar="BIN", help="the programs of the build to compare heals with")
    args = parser.parse_args()
    random.seed(1)
    rows = []
    with tempfile.TemporaryDirectory(prefix="rhea-benchmark-") as folder:
        write_texts(folder, documents=3000)
        if args.heals:
            compare_heals(folder, args.heals.resolve(), args.kills)
            return
        if "rhea" in args.sides:
            rows += [(f"Rhea, {groups} groups" + (f" of {ranks} ranks" if ranks > 1 else ""), lambda groups=groups, ranks=ranks: Rhea(folder, groups, ranks, args.gib))
                     for groups, ranks in ((2, 1), (3, 1), (4, 1), (2, 2))]
        if "torchft" in args.sides:
            rows += [(f"torchft, {groups} groups" + (f", --heartbeat_timeout_ms {heartbeat}" if heartbeat != 5000 else ""), lambda groups=groups, heartbeat=heartbeat: Torchft(folder, groups, heartbeat))
                     for groups in (2, 3) for heartbeat in (5000, 500)]
        print("| | failures | median | 99 % | longest |\n|---|---|---|---|---|", flush=True)
        for name, start in rows:
            seconds = measure(start(), args.kills)
            print(f"| {name} | {args.kills} | {statistics.median(seconds):.2f} | {seconds[int(0.99 * (len(seconds) - 1))]:.2f} | {seconds[-1]:.2f} |", flush=True)


if __name__ == "__main__":
    main()
