"""Saving and resuming cost a rank the same, however many ranks there are."""

import json
import os
import re
import shutil
import subprocess

import pytest
import tiny_base
import xxhash
from program import BIN, losses, reserve_port, rhea, tiny, write_texts
from sharded_test import require_close

FSDP = "parallelism.data_parallel_shard_degree=-1"
SAVED, STEPS = 2, 3
FILE_CALLS = "%file,getdents64,read,pread64,mmap,flock,fsync"


def pretrain(root, run, steps, *overrides, batch=6):
    settings = tiny(root, job__dump_folder=run, training__steps=steps, training__local_batch_size=1, optimizer__lr=0.005)
    settings += [f"training.global_batch_size={batch}", f"lr_scheduler.total_steps={STEPS}", "checkpoint.enable=true"]
    return ["run", "pretrain", *settings, "metrics.final_sample_tokens=0", *overrides]


def trace_ranks(root, ranks, arguments):
    """Runs a job, and returns each rank's system calls on the files below `root`."""
    port = reserve_port()
    shared = {"WORLD_SIZE": str(ranks), "MASTER_ADDR": "127.0.0.1", "MASTER_PORT": str(port), "OMP_NUM_THREADS": "1"}
    traces = [root / f"trace-{rank}" for rank in range(ranks)]
    processes = []
    for rank, trace in enumerate(traces):
        strace = ["strace", "-fy", "--seccomp-bpf", f"--trace={FILE_CALLS}", "-o", trace]
        environment = os.environ | shared | {"RANK": str(rank), "LOCAL_RANK": str(rank)}
        processes.append(subprocess.Popen([*strace, BIN / "rhea", *arguments], env=environment))
    assert [process.wait() for process in processes] == [0] * ranks
    return [[call for call in trace.read_text().splitlines() if str(root) in call] for trace in traces]


def opens(calls, path):
    return sum("openat(" in call and f'"{path}"' in call for call in calls)


def read_index(run):
    return json.loads((run / f"checkpoint/step-{SAVED}/index.json").read_text())


def write_index(run, index, padding=0):
    del index["checksum"]
    body = json.dumps(index).encode()[1:] + b" " * padding
    first_line = f'{{"checksum": "{xxhash.xxh64_hexdigest(body)}",\n'
    (run / f"checkpoint/step-{SAVED}/index.json").write_bytes(first_line.encode() + body)


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    """Holds `alone`, a finished run of one process, and `saved`, its beginning on three ranks."""
    root = tmp_path_factory.mktemp("ranks")
    write_texts(root)
    rhea(*pretrain(root, root / "alone", STEPS))
    rhea(*pretrain(root, root / "saved", SAVED, FSDP, "--nproc=3"))
    return root


@pytest.fixture
def run(root):
    yield shutil.copytree(root / "saved", root / "run")
    shutil.rmtree(root / "run")


def test_a_rank_touches_only_the_files_that_it_needs(root, run):
    traces = trace_ranks(root, 3, pretrain(root, run, STEPS, FSDP, "checkpoint.keep_latest_k=0"))
    require_close(losses(run), losses(root / "alone"), "resumed")
    assert [opens(calls, run / f"checkpoint/step-{SAVED}/index.json") for calls in traces] == [1, 0, 0]
    for rank in (1, 2):
        writers = set(re.findall(rf"step-{SAVED}/\w+-rank(\d+)-", "\n".join(traces[rank])))
        assert writers == {"0", str(rank)}  # rank 0 has saved the replicated norms


def test_only_rank_0_searches_the_run_of_initial_load_path(root, run):
    traces = trace_ranks(root, 3, pretrain(root, run / "new", 1, FSDP, f"checkpoint.initial_load_path={root}/saved"))
    assert set(re.findall(rf"step-{SAVED}/(\w+-rank\d+)-", "\n".join(traces[2]))) == {"model-rank0", "model-rank2"}


@pytest.mark.parametrize("ranks", [2, 3])
def test_the_last_writers_checksums_are_verified(root, run, ranks):
    (path,) = run.glob("checkpoint/*/optimizer-rank2-*")
    path.write_bytes(path.read_bytes()[:-4] + b"bits")
    result = rhea(*pretrain(root, run, STEPS, FSDP, f"--nproc={ranks}"), check=False)
    assert result.returncode == 2
    assert f"{path.name}: expected checksum" in result.stderr


def test_tensors_of_one_shape_share_their_slices(run):
    index = read_index(run)
    shapes = {tuple(tensor["shape"]) for tensor in index["model"].values() if len(tensor["shape"]) == 2}
    assert index["version"] == 2
    assert [len(slices) for slices in index["shardings"]] == [3] * 2 * len(shapes)  # for the model and the optimizer


def test_pipeline_stages_write_no_empty_slices(root):
    rhea(*pretrain(root, root / "stages", SAVED, "parallelism.pipeline_parallel_degree=2", "--nproc=2"))
    index = read_index(root / "stages")
    assert {len(tensor["slices"]) for tensor in index["model"].values()} == {1}
    assert index["version"] == 1


def test_an_index_of_version_1_beyond_256_mib_resumes(root, run):
    index = read_index(run) | {"version": 1}
    shardings = index.pop("shardings", [])
    for tensor in [*index["model"].values(), *index["optimizer"].values()]:
        if "sharding" in tensor:
            tensor["slices"] = shardings[tensor.pop("sharding")]
    write_index(run, index, padding=256 << 20)
    result = rhea(*pretrain(root, run, STEPS, FSDP, "checkpoint.keep_latest_k=0", "--nproc=2"))
    assert f"after step {SAVED}" in result.stderr
    require_close(losses(run), losses(root / "alone"), "resumed")


@pytest.mark.parametrize(
    ("change", "words"),
    [
        ({"sharding": 99}, "there is no sharding 99"),
        ({"sharding": -1}, "expected an integer"),
        ({"slices": []}, "found both"),
        ({"shape": [33, 32]}, "the slices hold 1024 of the 1056 elements"),
        ({"shape": [32]}, "does not lie in the shape"),
    ],
)
def test_a_sharding_must_fit_each_of_its_tensors(root, run, change, words):
    index = read_index(run)
    index["model"]["layers.1.attention.wq.weight"] |= change
    write_index(run, index)
    result = rhea(*pretrain(root, run, STEPS), check=False)
    assert result.returncode == 2
    assert words in result.stderr


def test_only_rank_0_hashes_the_base_model(root):
    """A base that is a checkpoint is opened again for each pass over its weights, so a trace shows the passes."""
    (weights,) = root.glob("alone/checkpoint/*/model-*")
    for base, run in (("alone", "tuned"), ("tuned", "tuned-further")):
        overrides = [f"model.path={root / base}", f"job.dump_folder={root / run}", f"dataset.path={root}/texts.jsonl"]
        overrides += ["training.steps=1", "training.seq_len=32", "validation.enable=false"]
        traces = trace_ranks(root, 2, ["finetune", *tiny_base.settings(root, *overrides)])
        assert opens(traces[1], weights) == 1


def test_several_ranks_reject_a_changed_base(tmp_path):
    tiny_base.finetune(tiny_base.prepare(tmp_path), "training.local_batch_size=2")
    tiny_base.make_base(tmp_path / "base", seed=1)
    for overrides in (["training.steps=6"], [f"model.path={tmp_path}/run/adapter", f"job.dump_folder={tmp_path}/further"]):
        result = tiny_base.finetune(tmp_path, "--nproc=2", *overrides, check=False)
        assert result.returncode == 1, result.stderr
        assert "belongs to another model" in result.stderr


@pytest.mark.long
def test_64_ranks_resume_with_the_file_operations_of_8(tmp_path):
    write_texts(tmp_path)
    rhea(*pretrain(tmp_path, tmp_path / "alone", STEPS, batch=64))
    settings = [FSDP, "comm.train_timeout_seconds=600", "comm.init_timeout_seconds=600"]  # the ranks share a few cores
    operations = {}
    for ranks in (8, 64):
        run = tmp_path / f"run-{ranks}"
        rhea(*pretrain(tmp_path, run, SAVED, *settings, f"--nproc={ranks}", batch=64), env={"OMP_NUM_THREADS": "1"}, timeout=900)
        traces = trace_ranks(tmp_path, ranks, pretrain(tmp_path, run, STEPS, *settings, batch=64))
        assert opens(traces[1], run / f"checkpoint/step-{SAVED}/optimizer-rank1-00001-of-00001.safetensors") > 0
        require_close(losses(run), losses(tmp_path / "alone"), f"{ranks} ranks")
        operations[ranks] = max(len(calls) for calls in traces[1:])
        in_run = max(sum(str(run) in call for call in calls) for calls in traces[1:])
        print(f"{ranks} ranks: at most {operations[ranks]} file operations, {in_run} in the run folder")
    assert operations[64] <= 1.5 * operations[8]


def count_messages(root, ranks, interval):
    """Returns the writev calls, by which Gloo sends, of all ranks in three steps."""
    run, summary = root / f"counted-{ranks}-{interval}", root / "calls"
    arguments = pretrain(root, run, STEPS, FSDP, f"--nproc={ranks}", f"checkpoint.interval={interval}", batch=ranks)
    strace = ["strace", "-fc", "--seccomp-bpf", "--trace=writev", "-o", summary]
    subprocess.run([*strace, BIN / "rhea", *arguments], env=os.environ | {"OMP_NUM_THREADS": "1"}, check=True)
    return int(re.search(r"(\d+) +(\d+ +)?writev", re.sub(r"^ *\S+ +\S+ +\S+", "", summary.read_text(), flags=re.MULTILINE))[1])


@pytest.mark.long
def test_the_messages_of_a_checkpoint_grow_about_as_the_ranks(root):
    few, many = (count_messages(root, ranks, interval=1) - count_messages(root, ranks, interval=STEPS) for ranks in (8, 32))
    print(f"two more checkpoints take {few} messages on 8 ranks, and {many} on 32")
    assert 0 < many <= 6 * few
