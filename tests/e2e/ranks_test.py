"""Several ranks: one that fails ends the job, whoever started it, and two hosts find each other."""
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import sys
import time

import pytest
from program import BIN, LONG, ROOT, losses, metrics, repeats, require, reserve_port, rhea, saved_indexes, small, tiny

pytestmark = [pytest.mark.scalable, pytest.mark.timing]

# What may take this long hangs.
LIMIT = 60


@pytest.fixture
def failures():
    return repeats(short=4, long=20)


@pytest.fixture
def folder(folder):
    rhea("run", "pretrain", *tiny(folder, training__steps=1, job__dump_folder=f"{folder}/first"))  # fills the cache
    return folder


def wait_for_a_step(run, processes, is_saved=False):
    deadline = time.time() + LIMIT
    while not os.path.exists(f"{run}/metrics.jsonl") or not metrics(run) or (is_saved and not saved_indexes(run)):
        require(time.time() < deadline and all(process.poll() is None for process in processes), f"no step in {run}")
        time.sleep(0.02)


def end_of(process, what):
    """Standard error of a process that must end by itself."""
    try:
        return process.communicate(timeout=LIMIT)[1]
    except subprocess.TimeoutExpired:
        process.kill()
        sys.exit(f"{what}: still running after {LIMIT} s:\n{process.communicate()[1]}")


def goes_on(folder, run, ranks, ranks_before):
    """From the last complete checkpoint, on any number of ranks. A step keeps its sequences."""
    saved = sorted(saved_indexes(run))
    last = saved[-1] if saved else 0
    said = rhea("run", "pretrain", "--nproc", ranks, *tiny(folder, training__steps=last + 2, checkpoint__enable="true", job__dump_folder=run,
                                                            parallelism__data_parallel_shard_degree=-1, parallelism__data_parallel_replicate_degree=1)).stderr
    require(not saved or f"after step {last}\n" in said, f"{run} has checkpoints of {saved}, and went on so:\n{said}")
    require(not saved or f"= {ranks_before * 2 * 32} tokens per step" in said, f"{ranks_before} ranks before, {ranks} now, and it said:\n{said}")
    require(max(losses(run)) == last + 2, f"{run} went on from step {last} to {max(losses(run))}")


def send_to_rank(job, rank, number):
    """Somewhere in the next steps; returns when."""
    time.sleep(random.uniform(0, 0.3))
    children = subprocess.run(["pgrep", "-P", str(job.pid)], capture_output=True, text=True).stdout.split()
    os.kill(int(children[rank]), number)
    return time.time()


def failed_ranks_end_the_job(folder, failures):
    """Under `rhea run --nproc`: ranks that are killed, or hang, from the middle of a step to the middle of a save."""
    took = {signal.SIGKILL: [], signal.SIGSTOP: []}
    for number in range(failures):
        ranks = 2 + number % 3
        victim = random.randrange(ranks)
        failure = signal.SIGSTOP if number % 4 == 3 else signal.SIGKILL
        run = f"{folder}/failed-{number}"
        shards = ranks if number % 2 else 1
        job = subprocess.Popen([BIN / "rhea", "run", "pretrain", "--nproc", str(ranks),
                                *tiny(folder, training__steps=100000, checkpoint__enable="true", checkpoint__interval=7, job__dump_folder=run,
                                       comm__train_timeout_seconds=3, parallelism__data_parallel_shard_degree=shards)],
                               stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, env=dict(os.environ, OMP_NUM_THREADS="1"))
        wait_for_a_step(run, [job], is_saved=number % 4 == 3)
        failed = send_to_rank(job, victim, failure)
        said = end_of(job, f"rank {victim} of {ranks} got {failure.name}")
        took[failure].append(time.time() - failed)
        require(job.returncode not in (0, 2), f"the job ended with {job.returncode} after a failure:\n{said}")
        named = rf"rank {victim} was killed by signal 9" if failure == signal.SIGKILL else rf"rank {victim} hangs"
        require(re.search(named, said), f"rank {victim} of {ranks} got {failure.name}:\n{said}")
        if number % 2:
            goes_on(folder, run, 1 + number % 4, ranks)
        shutil.rmtree(run)
    for failure, seconds in took.items():
        seconds.sort()
        median, allowed = seconds[len(seconds) // 2], 2 if failure == signal.SIGKILL else 3 + 5
        require(median < allowed, f"{failure.name}: half of the jobs took longer than {median:.1f} s to end, and {allowed} s are allowed")
        print(f"  {len(seconds)} x {failure.name}: the job ended after {median:.2f} s (median), {seconds[-1]:.2f} s (longest)")


def a_rank_is_lost_in_the_middle_of_a_message(folder):
    """Most of the time, ranks exchange the rows of a table of 60 MB, many times as long as they compute."""
    for number in range(4) if LONG else [1]:
        run = f"{folder}/messages-{number}"
        job = subprocess.Popen([BIN / "rhea", "run", "pretrain", "--nproc", "3",
                                *small(folder, training__steps=100000, model__vocab_size=60000, tokenizer__vocab_size=300, training__seq_len=8,
                                       training__local_batch_size=1, job__dump_folder=run, parallelism__data_parallel_shard_degree=3)],
                               stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, env=dict(os.environ, OMP_NUM_THREADS="1"))
        wait_for_a_step(run, [job])
        killed = send_to_rank(job, number % 3, signal.SIGKILL)
        said = end_of(job, "a rank was killed in a message")
        require(f"rank {number % 3} was killed by signal 9" in said, said)
        require(time.time() - killed < 8, f"the job took {time.time() - killed:.1f} s to end: others waited for the rest of a message")  # killed after 10 s


def a_rank_hangs_during_a_sharded_save(folder):
    """With a save in every step, one is nearly always in flight."""
    for number in range(12 if LONG else 2):
        run, victim, mode = f"{folder}/saving-{number}", number // 2 % 2, ("async", "disabled")[number % 2]
        settings = small(folder, training__steps=100000, training__seq_len=8, checkpoint__enable="true", checkpoint__interval=1,
                         job__dump_folder=run, comm__train_timeout_seconds=5, parallelism__data_parallel_shard_degree=2,
                         checkpoint__async_mode=mode)
        job = subprocess.Popen([BIN / "rhea", "run", "pretrain", "--nproc", "2", *settings], stdout=subprocess.DEVNULL,
                               stderr=subprocess.PIPE, text=True, env=dict(os.environ, OMP_NUM_THREADS="1"))
        wait_for_a_step(run, [job])
        send_to_rank(job, victim, signal.SIGSTOP)
        said = end_of(job, f"rank {victim} was suspended during a save")
        require(f"rank {victim} hangs" in said and "Training continues" not in said, said)


def killed_jobs_start_again(folder):
    """As often as `--restarts` says, each time from the last checkpoint."""
    for ranks in (1, 2):
        run = f"{folder}/again-{ranks}"
        job = subprocess.Popen([BIN / "rhea", "run", "pretrain", "--nproc", str(ranks), "--restarts=2",
                                *small(folder, training__steps=100000, checkpoint__enable="true", checkpoint__interval=5, job__dump_folder=run)],
                               stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, env=dict(os.environ, OMP_NUM_THREADS="1"))
        reached = 0
        for _ in range(3):
            deadline = time.time() + LIMIT
            while not os.path.exists(f"{run}/metrics.jsonl") or max(losses(run), default=0) <= reached + 10:
                require(time.time() < deadline and job.poll() is None, f"no step after {reached} in {run}")
                time.sleep(0.02)
            send_to_rank(job, ranks - 1, signal.SIGKILL)
            time.sleep(0.3)  # it starts again after a second
            reached = max(losses(run))
        said = end_of(job, "a job that was killed three times")
        require(job.returncode == 128 + signal.SIGKILL and said.count("starting the job again") == 2 and said.count("resumed from") == 2,
                f"status {job.returncode} after three failures and two restarts:\n{said}")


def start_ranks(count, overrides, master="127.0.0.1", prefixes=None):
    """As srun, mpirun and torchrun do: by the environment, with nobody who ends the others when one fails."""
    environment = dict(os.environ, WORLD_SIZE=str(count), MASTER_ADDR=master, MASTER_PORT=str(reserve_port()))
    environment.pop("OMP_NUM_THREADS", None)
    return [subprocess.Popen([*(prefixes[rank] if prefixes else []), BIN / "rhea", "run", "pretrain", *overrides], stdout=subprocess.DEVNULL,
                             stderr=subprocess.PIPE, text=True, env=dict(environment, RANK=str(rank), LOCAL_RANK=str(rank)))
            for rank in range(count)]


def all_launchers_give_the_same_losses(folder):
    """torchrun and Open MPI's mpirun themselves; srun and MPICH's mpirun by what they put into the environment."""
    tools, ranks = ROOT / ".venv" / "bin", 2
    address = dict(MASTER_ADDR="127.0.0.1", MASTER_PORT=str(reserve_port()))

    def train(name, launcher, environments):
        run = f"{folder}/{name}"
        command = [*launcher, BIN / "rhea", "run", "pretrain",
                   *tiny(folder, training__steps=5, parallelism__data_parallel_shard_degree=-1, job__dump_folder=run)]
        processes = [subprocess.Popen([*map(str, command)], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
                                      env={**os.environ, "OMP_NUM_THREADS": "1", **environment}) for environment in environments]
        said = [end_of(process, name) for process in processes]
        require(all(process.returncode == 0 for process in processes), f"{name}:\n" + "\n".join(said))
        require(any(f"{ranks} ranks; this one" in text for text in said), f"{name}: not a word of {ranks} ranks:\n{said}")
        return losses(run)

    def environments(**names):
        """Of each rank; the names are those of the rank, the local rank and their number."""
        return [{**address, names["size"]: str(ranks), names["rank"]: str(rank), names["local"]: str(rank)} for rank in range(ranks)]

    rhea("run", "pretrain", "--nproc", ranks, *tiny(folder, training__steps=5, parallelism__data_parallel_shard_degree=-1, job__dump_folder=f"{folder}/own"), env={"OMP_NUM_THREADS": "1"})
    wanted = losses(f"{folder}/own")
    for name, launcher, found in (
            ("torchrun", [tools / "torchrun", "--standalone", "--no-python", "--nproc-per-node", ranks], [{}]),
            ("mpirun", [tools / "mpirun", "--allow-run-as-root", "--oversubscribe", "-n", ranks], [address]),
            ("srun", [], environments(size="SLURM_STEP_NUM_TASKS", rank="SLURM_PROCID", local="SLURM_LOCALID")),
            ("MPICH", [], environments(size="PMI_SIZE", rank="PMI_RANK", local="MPI_LOCALRANKID"))):
        trained = train(name, launcher, found)
        require(trained == wanted, f"{name}: {trained}\ninstead of {wanted}")


def survivors_leave_by_themselves(folder):
    for ranks, victim in ((2, 0), (3, 1), (4, 3), (5, 0)) if LONG else ((2, 0), (3, 1)):
        run = f"{folder}/survivors-{ranks}"
        processes = start_ranks(ranks, tiny(folder, training__steps=100000, job__dump_folder=run))
        wait_for_a_step(run, processes)
        processes[victim].kill()
        for rank, process in enumerate(processes):
            said = end_of(process, f"rank {rank} after the loss of rank {victim} of {ranks}")
            if rank != victim:
                require(process.returncode == 3 and f"rank {victim} ended or was killed" in said,
                        f"rank {rank} ended with {process.returncode} after the loss of rank {victim}:\n{said}")


def output_that_nobody_reads(folder):
    """`rhea run ... | head` does not lose work."""
    for ranks in (1, 2):
        run = f"{folder}/unread-{ranks}"
        command = [BIN / "rhea", "run", "pretrain", "--nproc", str(ranks), *tiny(folder, training__steps=100000, checkpoint__enable="true",
                                                                                checkpoint__interval=100000, job__dump_folder=run)]
        job = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        wait_for_a_step(run, [job])
        job.stderr.close()
        require(job.wait(timeout=LIMIT) == 75, f"{ranks} ranks whose output nobody reads ended with {job.returncode}")
        last = max(losses(run))
        require(os.path.isdir(f"{run}/checkpoint/step-{last}"), f"no checkpoint of step {last}")


def interfaces_are_chosen(folder):
    overrides = tiny(folder, training__steps=2, parallelism__data_parallel_shard_degree=-1, job__dump_folder=f"{folder}/interface")
    said = rhea("run", "pretrain", "--nproc", "2", *overrides, env={"GLOO_SOCKET_IFNAME": "lo"}).stderr
    require("2 ranks; this one talks to the others from 127.0.0.1 (lo)" in said, f"not a word of the address:\n{said}")
    refused = rhea("run", "pretrain", "--nproc", "2", *overrides, env={"GLOO_SOCKET_IFNAME": "nowhere0"}, check=False)
    require(refused.returncode == 2 and 'no interface "nowhere0"' in refused.stderr and "lo (127.0.0.1)" in refused.stderr,
            f"an unknown interface: status {refused.returncode}\n{refused.stderr}")


def two_hosts_find_each_other(folder):
    """Two network namespaces whose /etc/hosts are Debian's: a host's own name means 127.0.1.1."""
    hosts = {"a": "10.213.7.1", "b": "10.213.7.2"}
    names = {host: f"rhea-{host}-{os.getpid()}" for host in hosts}
    links = {host: f"rh{host}{os.getpid()}" for host in hosts}

    def ip(*arguments):
        return subprocess.run(["ip", *arguments], capture_output=True, text=True)

    try:
        made = [ip("netns", "add", name) for name in names.values()]
        if any(result.returncode for result in made):
            print(f"  no network namespaces here ({made[0].stderr.strip()}): unit.distributed alone checks the choice of addresses")
            return
        prefixes = []
        ip("link", "add", links["a"], "netns", names["a"], "type", "veth", "peer", "name", links["b"], "netns", names["b"])
        for host, address in hosts.items():
            ip("-n", names[host], "address", "add", f"{address}/24", "dev", links[host])
            for link in ("lo", links[host]):
                ip("-n", names[host], "link", "set", link, "up")
            table = pathlib.Path(folder) / f"hosts-{host}"
            table.write_text("127.0.0.1 localhost\n" + "".join(f"{'127.0.1.1' if other == host else hosts[other]} host-{other}\n" for other in hosts))
            prefixes.append(["ip", "netns", "exec", names[host], "sh", "-c", f'mount --bind {table} /etc/hosts && OMP_NUM_THREADS=1 exec "$@"', "sh"])
        settings = dict(training__steps=5, parallelism__data_parallel_shard_degree=-1)
        rhea("run", "pretrain", "--nproc", 2, *tiny(folder, **settings, job__dump_folder=f"{folder}/one-host"), env={"OMP_NUM_THREADS": "1"})
        run = f"{folder}/two-hosts"
        processes = start_ranks(2, tiny(folder, **settings, comm__init_timeout_seconds=30, job__dump_folder=run), "host-a", prefixes)
        said = [end_of(process, "two hosts") for process in processes]
        require([process.returncode for process in processes] == [0, 0], "two hosts did not train together:\n" + "\n".join(said))
        require(f"talks to the others from {hosts['a']} ({links['a']})" in said[0], said[0])
        wanted = losses(f"{folder}/one-host")
        require(len(wanted) == 5 and losses(run) == wanted, f"two hosts: {losses(run)}\ninstead of {wanted}")
    finally:
        for name in names.values():
            ip("netns", "delete", name)
