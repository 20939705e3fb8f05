"""Runs rhea on storage that fails (faulty_storage.cpp), in a folder with tiny inputs."""

import dataclasses
import errno
import io
import json
import re
import zipfile

from grpo_setup import prompts, write_records
from program import BIN, rhea, write_texts
from tiny_base import make_base

ATTEMPTS = 4  # of retry_storage()
FOREVER = 10**9

TRAINING = ["job.dump_folder=run", "dataset.cache_folder=cache", "training.steps=4", "checkpoint.interval=2",
            "training.local_batch_size=2", "training.mixed_precision_param=float32", "lr_scheduler.warmup_steps=1",
            "training.seq_len=64", "metrics.log_freq=1", "metrics.final_plot=false"]
TUNING = [*TRAINING, "model.path=base", "dataset.epochs=0", "training.global_batch_size=2", "validation.share=0.2",
          "eval.freq=2", "eval.keep_best=true", "result.answers=0"]
# Scores name the dataset as it was given, and `rhea resume` gives its absolute path.
FINETUNE = ["finetune", *TUNING, "dataset.path={root}/rows.csv", "dataset.inputs=text", "dataset.outputs=kind"]
PRETRAINING = [*TRAINING, "dataset.path=texts.jsonl", "model.flavor=debugmodel_tiny", "model.vocab_size=300",
               "checkpoint.enable=true"]
SHARDED = ["run", "--nproc", "2", "pretrain", *PRETRAINING, "parallelism.data_parallel_shard_degree=2"]


@dataclasses.dataclass(frozen=True)
class Fault:
    """Fails `count` calls of this kind on the paths that match, from number `first` on."""

    kind: str
    pattern: str
    first: int = 1
    count: int = FOREVER
    code: int = errno.EIO


def write_inputs(root):
    make_base(root / "base")
    write_texts(root, documents=40)
    (root / "rows.csv").write_text("text,kind\n" + "".join(f"item {i},{'ab'[i % 2]}\n" for i in range(30)))
    (root / "new.csv").write_text("text\nitem 40\nitem 41\n")
    write_records(root / "prompts.jsonl", prompts(20))
    write_records(root / "pairs.jsonl", [{"prompt": f"Is {i} fine?", "chosen": "Yes.", "rejected": "No."} for i in range(20)])
    return root


def run_in(root, *arguments, check=True, **variables):
    words = [str(word).replace("{root}", str(root.resolve())) for word in arguments]
    return rhea(*words, cwd=root, check=check, env={"OMP_NUM_THREADS": "1", **variables})


def run_preloaded(root, arguments, **options):
    library = BIN.parent / "lib/libfaulty_storage.so"
    assert library.exists(), f"{library} is not built"
    preloading = dict.fromkeys(["LD_PRELOAD", "RHEA_FORK_PRELOAD"], str(library))
    return run_in(root, *arguments, STORAGE_ROOT=str(root.resolve()), **preloading, **options)


def run_with(fault, root, *arguments, check=False):
    """The result's `is_hit` tells whether any call failed."""
    counter = root.parent / "counter"
    counter.write_text("")
    result = run_preloaded(root, arguments, check=check, STORAGE_COUNTER=str(counter),
                           STORAGE_FAULT=" ".join(map(str, dataclasses.astuple(fault))))
    result.is_hit = counter.stat().st_size >= fault.first
    return result


def trace_calls(root, *arguments):
    """Runs the command, and returns (kind, pattern) for each of its calls. Patterns leave out what differs between runs."""
    trace = root.parent / "trace"
    trace.write_text("")
    run_preloaded(root, arguments, STORAGE_TRACE=str(trace))
    text = re.sub(r"(\.tmp-|\.probe-|/tmp\.)[^/\n]*", r"\1*", trace.read_text())
    return [tuple(re.sub(r"[0-9a-f]{16}", "*", line).split(" ", 1)) for line in text.splitlines()]


def without_times(path):
    data = path.read_bytes()
    if path.name == "index.json":
        index = json.loads(data)
        del index["checksum"], index["values"]["progress"]["seconds"]
        return index
    if path.suffix == ".xlsx":
        book = zipfile.ZipFile(io.BytesIO(data))
        return {name: book.read(name) for name in book.namelist() if name != "docProps/core.xml"}
    return data


def result_files(root):
    """Returns name -> contents of all files except logs, locks, the cache and what was set aside or left unfinished."""
    ignored = re.compile(r"^cache/|\.lock$|rhea\.log|(metrics|outcome)\.jsonl|\.tmp-|\.probe|\.unfinished|earlier|\.abandoned")
    names = [str(path.relative_to(root)) for path in root.rglob("*") if path.is_file()]
    return {name: without_times(root / name) for name in names if not ignored.search(name)}


def differences(found, expected):
    return sorted(name for name in found.keys() | expected.keys() if found.get(name) != expected.get(name))
