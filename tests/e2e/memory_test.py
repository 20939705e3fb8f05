"""Runs that do not fit into memory are refused before they allocate it, with settings that fit: typed behind the command, they train."""
import contextlib
import os
import pathlib
import re
import resource
import subprocess

import pytest
from program import BIN, LONG, metrics, require, rhea, small, write_texts

pytestmark = pytest.mark.scalable

GIB = 1 << 30


@pytest.fixture
def folder(folder):
    write_texts(folder, documents=3000)
    return folder


@contextlib.contextmanager
def control_group(gib):
    """A function that puts a process under this limit; None where we may not make groups."""
    root = pathlib.Path("/sys/fs/cgroup")
    version_1 = (root / "memory").is_dir()
    group = root / ("memory" if version_1 else "") / f"rhea-memory-test-{os.getpid()}"
    try:
        group.mkdir()
    except OSError:
        yield None
        return
    try:
        (group / ("memory.limit_in_bytes" if version_1 else "memory.max")).write_text(str(int(gib * GIB)))
        yield lambda: (group / "cgroup.procs").write_text(str(os.getpid()))
    except OSError:
        yield None
    finally:
        group.rmdir()


@contextlib.contextmanager
def ulimit(gib, kind=resource.RLIMIT_AS):
    yield lambda: resource.setrlimit(kind, (int(gib * GIB), int(gib * GIB)))


def run(limit, arguments):
    environment = dict(os.environ, OMP_NUM_THREADS="1")
    return subprocess.run([BIN / "rhea", "run", "pretrain", *arguments], capture_output=True, text=True, timeout=300, env=environment, preexec_fn=limit)


# What is asked for, and what must be proposed. Rows are short and models small, so that limits of a few hundred MiB are enough.
LIMITED = [
    ("a large batch", 0.32, [], dict(training__local_batch_size=5000), r"training\.local_batch_size=\d+"),
    ("a large batch in fp32 by SGD", 0.32, [], dict(training__local_batch_size=5000, optimizer__name="SGD", training__mixed_precision_param="float32"),
     r"training\.local_batch_size=\d+"),
    ("a part of a step", 0.32, [], dict(training__local_batch_size=500, training__global_batch_size=1000 if LONG else 500), r"training\.local_batch_size=\d+"),
    ("two ranks", 0.7, ["--nproc", "2"], dict(training__local_batch_size=5000), r"training\.local_batch_size=\d+"),
    ("a large batch of validation", 0.32, [], dict(validation__enable="true", validation__share=0.5, validation__local_batch_size=9000, validation__steps=1),
     r"validation\.local_batch_size=\d+"),
    ("a long row", 0.5, [], dict(model__flavor="debugmodel", training__local_batch_size=1, training__seq_len=6000), r"activation_checkpoint\.mode=full"),
    ("a very long row", 0.32, [], dict(training__local_batch_size=1, training__seq_len=500000), r"training\.seq_len=\d+"),
    ("a copy for checkpoints", 1.05, [], dict(model__vocab_size=60000, tokenizer__vocab_size=300, checkpoint__enable="true"), r"checkpoint\.async_mode=disabled"),
    ("8B", 0.6, [], dict(model__flavor="8B"), r"model\.flavor=debugmodel"),
    ("1.5B of another family", 0.6, [], dict(model__name="gpt2", model__flavor="1.5B"), r"model\.flavor=debugmodel"),
]


def check(name, limit, launch, overrides, wanted, folder):
    number = len(list(pathlib.Path(folder).glob("run-*")))
    arguments = [*launch, *small(folder, **{"training__steps": 2 if LONG else 1, "training__mixed_precision_param": "bfloat16", **overrides},
                                 job__dump_folder=f"{folder}/run-{number}")]
    refused = run(limit, arguments)
    message = re.search(r"needs ([\d.]+) GiB of memory, but ([\d.]+) GiB are free.*: (.*) fits", refused.stderr)
    require(refused.returncode == 2 and message, f"{name}: not refused with a proposal, status {refused.returncode}:\n{refused.stderr}")
    require(not os.path.exists(f"{folder}/run-{number}"), f"{name}: the run that was refused left a folder")
    planned, free, proposal = float(message[1]), float(message[2]), message[3]
    require(planned > free, f"{name}: refused {planned} GiB with {free} free")
    require(re.search(wanted, proposal), f"{name}: proposes {proposal}, expected {wanted}")
    os.makedirs(f"{folder}/run-{number}")
    trained = run(limit, [*arguments, *proposal.split()])
    require(trained.returncode == 0, f"{name}: {proposal} was said to fit, status {trained.returncode}:\n{trained.stderr[-3000:]}")
    print(f"  {name}: {planned} GiB with {free} free; {proposal} trains")


def plans_alike(folder):
    """rhea validate says what the run would say, and both can be overruled."""
    for arguments in (["llama3/405B"], ["llama3/small", "training.local_batch_size=1000000"]):
        refused = rhea("validate", *arguments, check=False)
        message = re.search(r": (\S.*) fits \(training\.check_memory=false starts it anyway\)", refused.stderr)
        require(refused.returncode == 2 and message and "\nvalid" not in refused.stdout, f"{arguments}: status {refused.returncode}:\n{refused.stderr}")
        require("\nvalid" in rhea("validate", *arguments, *message[1].split()).stdout, f"{arguments}: {message[1]} does not fit")
        require("\nvalid" in rhea("validate", *arguments, "training.check_memory=false").stdout, f"{arguments}: refused with check_memory=false")


# GPT-2 of 124M parameters, whose weights, gradients and optimizer state outweigh the rest.
LARGE = dict(model__name="gpt2", model__flavor="124M", model__vocab_size=50257, tokenizer__vocab_size=300, training__seq_len=64 if LONG else 8, training__local_batch_size=1,
             training__steps=2, checkpoint__enable="false")


def peak_is_as_planned(folder):
    """Within 5 %, for each share of the model."""
    layouts = [(2, 2, dict(training__global_batch_size=4))]
    if LONG:
        layouts += [(1, 1, {}), (2, 1, {}), (2, 2, {}), (4, 4, {}), (4, 4, dict(training__global_batch_size=8))]
    for ranks, shards, settings in layouts:
        run_folder = f"{folder}/{ranks}-{shards}-{len(settings)}"
        said = run(None, ["--nproc", str(ranks), *small(folder, **LARGE, **settings, parallelism__data_parallel_shard_degree=shards,
                                                        parallelism__data_parallel_replicate_degree=-1, job__dump_folder=run_folder)])
        require(said.returncode == 0, said.stderr)
        planned = float(re.search(r"planned memory .* ([\d.]+) GiB at most", said.stderr + said.stdout)[1])
        measured = max(line["memory_gib"] for line in metrics(run_folder) if "memory_gib" in line)
        print(f"  {ranks} ranks, {shards} shards {settings}: {planned} GiB planned, {measured:.2f} taken")
        require(abs(measured / planned - 1) < 0.05, f"{ranks} ranks, {shards} shards {settings}: {planned} GiB planned, {measured:.3f} taken")


@pytest.mark.long
def resuming_takes_no_more(folder):
    arguments = small(folder, **{**LARGE, "checkpoint__enable": "true"}, checkpoint__async_mode="disabled", job__dump_folder=f"{folder}/resumed")
    for steps in (2, 4):
        said = run(None, [*arguments, f"training.steps={steps}"])
        require(said.returncode == 0, said.stderr)
    peaks = {line["step"]: line["memory_gib"] for line in metrics(f"{folder}/resumed") if "memory_gib" in line}
    with ulimit(2.9) as limit:  # enough to train, but not to map the checkpoint
        refused = run(limit, [*arguments, "training.steps=6"])
    require(refused.returncode == 2 and "GiB are free" in refused.stderr, refused.stderr)
    require(peaks[4] < 1.05 * peaks[2], f"the peaks of the first and the resumed run: {peaks}")


def ranks_share_what_one_cannot_hold(folder):
    """Under `ulimit -v` of 2 GiB."""
    with ulimit(2) as limit:
        arguments = small(folder, **LARGE, job__dump_folder=f"{folder}/shared")
        alone = run(limit, arguments)
        require(alone.returncode == 2 and "GiB are free" in alone.stderr, f"one process was not refused, status {alone.returncode}:\n{alone.stderr}")
        four = run(limit, ["--nproc", "4", *arguments, "parallelism.data_parallel_shard_degree=-1", "parallelism.data_parallel_replicate_degree=1"])
        require(four.returncode == 0, f"four ranks do not train it, status {four.returncode}:\n{four.stderr}")


@pytest.mark.parametrize("case", LIMITED, ids=lambda case: case[0])
def test_the_proposal_fits_a_cgroup(folder, case):
    name, gib, *rest = case
    with control_group(gib) as group, ulimit(gib + 2) as address_space:
        check(name, group or address_space, *rest, folder)


@pytest.mark.parametrize(("name", "gib", "kind"), [("ulimit -v", 0.9, resource.RLIMIT_AS), ("ulimit -d", 0.5, resource.RLIMIT_DATA)])
def test_the_proposal_fits_a_ulimit(folder, name, gib, kind):
    with ulimit(gib, kind) as limit:
        check(name, limit, [], dict(training__local_batch_size=5000), r"training\.local_batch_size=\d+", folder)
