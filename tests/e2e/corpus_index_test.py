"""A corpus is indexed once: later starts map the index, take no lock, and read the same data."""

import contextlib
import fcntl
import os
import re
import signal
import subprocess
import sys
import time

import numpy as np
import pytest

from program import BIN, ROOT, losses, metrics, rhea

sys.path.insert(0, str(ROOT / "benchmarks"))
from corpus_resume import BOS, EOS, measure_start, settings_for, write_corpus, write_megatron_index, write_tokenizer

INDEXED_BYTES = 4 << 20  # a smaller corpus is indexed in memory
HELD_OUT = ["validation.enable=true", "validation.steps=1", "validation.freq=2", "validation.share=0.1"]
PACKED = ["dataset.packing=best_fit", "model.document_mask=true"]


@pytest.fixture
def folder(tmp_path):
    write_tokenizer(tmp_path / "tokenizer")
    return tmp_path


def write_shard(folder, documents=1000, name="a"):
    """Writes documents of 2 to 62 tokens, and pads the file to a size that gets an index."""
    lengths = 2 + (np.arange(documents) ** 2 + ord(name)) % 61
    tokens = np.repeat(np.arange(documents) % BOS, lengths)
    tokens[np.cumsum(lengths) - 1] = EOS
    (folder / "data").mkdir(exist_ok=True)
    tokens.astype("<u2").tofile(folder / f"data/{name}.bin")
    os.truncate(folder / f"data/{name}.bin", INDEXED_BYTES)
    write_megatron_index(folder / f"data/{name}.idx", lengths)


def command(folder, *settings, steps=2, run="run"):
    own = [f"training.steps={steps}", f"job.dump_folder={folder / run}", "metrics.log_freq=1", "lr_scheduler.decay_ratio=0"]
    return ["pretrain", *settings_for(folder), *own, *settings]


def train(folder, *settings, check=True, **options):
    return rhea(*command(folder, *settings, **options), check=check, timeout=60, env={"OMP_NUM_THREADS": "1"})


def without_cache(folder):
    return f"dataset.cache_folder={folder}/data/a.idx/cache"  # below a file, so that even root cannot create it


def index_files(folder, kind):
    return sorted(folder.glob(f"cache/index/*.{kind}"))


@contextlib.contextmanager
def holding_locks(folder):
    locks = list(folder.glob("cache/**/*.lock"))
    assert locks
    with contextlib.ExitStack() as stack:
        for path in locks:
            fcntl.flock(stack.enter_context(path.open()), fcntl.LOCK_EX)
        yield


@contextlib.contextmanager
def running(arguments, log):
    with log.open("w") as file, subprocess.Popen([BIN / "rhea", *arguments], stdout=file, stderr=file) as process:
        try:
            yield process
        finally:
            process.kill()


def wait_for(condition, process):
    deadline = time.monotonic() + 60
    while not condition():
        assert process.poll() is None
        assert time.monotonic() < deadline
        time.sleep(0.01)


@pytest.mark.parametrize("kind", ["megatron", "llmc", "text"])
def test_a_resume_neither_locks_nor_writes_the_cache(folder, kind):
    write_corpus(folder / "data", kind, documents=2200, length=1000)
    train(folder, *HELD_OUT)
    before = {path: path.stat().st_mtime_ns for path in folder.glob("cache/**/*")}
    with holding_locks(folder):
        result = train(folder, *HELD_OUT, steps=3)
    assert "exact duplicates of training examples" in result.stderr
    assert {path: path.stat().st_mtime_ns for path in folder.glob("cache/**/*")} == before


def test_a_resume_does_not_read_the_corpus(folder):
    corpus_mib = 256
    write_corpus(folder / "data", "megatron", documents=corpus_mib * 128, length=4096)
    first, resume = (measure_start([*settings_for(folder), *HELD_OUT, f"training.steps={steps}"]) for steps in (1, 2))
    assert resume.mapped_mib < first.mapped_mib - corpus_mib / 2


@pytest.mark.parametrize(
    ("settings", "released"),
    [([], "w15 w8 w190 w25 w164 w19 w262 w165"), (PACKED + HELD_OUT, "w233 w16 w1 w82 w199 w161 w139 w173")],
    ids=["concatenated", "packed"],
)
def test_the_order_is_that_of_earlier_releases(folder, settings, released):
    """Compares the first word of each sequence with what ead3562 printed."""
    write_shard(folder)
    for _ in ("builds", "maps"):
        shown = rhea("data", "inspect", *settings_for(folder), *settings, "--rows", 8).stdout
        assert " ".join(re.findall(r"\nrow \d+\n.*?(w\d+)", shown, re.DOTALL)) == released


def test_runs_with_different_settings_share_a_cache(folder):
    write_shard(folder)
    changes = [[], ["debug.seed=5"], ["dataset.add_bos=false"], HELD_OUT, ["validation.share=0.3"], PACKED]
    changes += [["training.seq_len=16"], ["dataset.overlong=truncate"], ["dataset.overlong=drop"]]

    def outcome(run, *settings):
        log = train(folder, *settings, run=run).stderr
        assert log.count("Without a writable dataset.cache_folder") == int(without_cache(folder) in settings)
        scores = [line.get("validation_loss") for line in metrics(folder / run)]
        return losses(folder / run), scores, re.findall(r"packing best_fit.*|\S+ % of the target tokens.*", log)

    settings = []
    for i, change in enumerate(changes):
        settings += change
        assert outcome(f"cached{i}", *settings) == outcome(f"plain{i}", *settings, without_cache(folder)), change


def test_ranks_index_shards_together_and_resume_in_a_later_epoch(folder):
    for name in "abc":
        write_shard(folder, documents=5, name=name)
    batch = "training.global_batch_size=4"
    train(folder, batch, "--nproc", 2, steps=7)
    assert len(index_files(folder, "documents")) == 3
    assert len(index_files(folder, "offsets")) > 1
    train(folder, batch, steps=14)
    train(folder, batch, without_cache(folder), steps=14, run="plain")
    cached, plain = (np.array(list(losses(folder / run).values())) for run in ("run", "plain"))
    assert cached == pytest.approx(plain, rel=1e-5)  # two ranks sum in another order


def test_the_next_epoch_is_indexed_before_it_begins(folder):
    write_shard(folder, documents=200)  # about 200 sequences
    train(folder, steps=2)
    assert len(index_files(folder, "offsets")) == 1
    train(folder, steps=180)
    assert len(index_files(folder, "offsets")) == 2


def test_a_waiting_run_takes_the_index_without_its_lock(folder):
    write_shard(folder)
    train(folder)
    (index,) = index_files(folder, "documents")
    hidden = index.rename(folder / "hidden")
    with holding_locks(folder), running(command(folder, steps=3), folder / "log") as process:
        wait_for(lambda: f"waiting for another process to write {index}" in (folder / "log").read_text(), process)
        hidden.rename(index)
        assert process.wait(60) == 0


def test_a_signal_while_waiting_for_an_epoch_loses_no_step(folder):
    write_shard(folder, documents=20)
    train(folder)
    first_epoch = set(index_files(folder, "offsets"))
    train(folder, steps=30, run="other")
    for path in set(index_files(folder, "offsets")) - first_epoch:
        path.unlink()
    with contextlib.ExitStack() as locks:
        locks.enter_context(holding_locks(folder))
        with running(command(folder, steps=1000), folder / "log") as process:
            wait_for(lambda: "waiting for another process" in (folder / "log").read_text(), process)
            process.send_signal(signal.SIGTERM)
            time.sleep(0.5)  # for the wait to poll again
            locks.close()
            assert process.wait(60) == 75
    assert (folder / f"run/checkpoint/step-{max(losses(folder / 'run'))}").is_dir()


def test_new_boundaries_with_the_old_size_and_mtime_are_noticed(folder):
    write_shard(folder)
    train(folder)
    shard = folder / "data/a.bin"
    before = shard.stat()
    shard.write_bytes(EOS.to_bytes(2, "little") + shard.read_bytes()[2:])
    os.utime(shard, ns=(before.st_atime_ns, before.st_mtime_ns))
    result = train(folder, steps=3, check=False)
    assert result.returncode != 0
    assert "exclude_from_loading=data" in result.stderr


@pytest.mark.parametrize("damage", ["empty", "truncated", "swapped", "flipped"])
def test_a_corrupt_index_is_rebuilt(folder, damage):
    write_shard(folder)
    train(folder)
    (index,) = index_files(folder, "documents")
    good = index.read_bytes()
    other = index_files(folder, "offsets")[0].read_bytes()
    index.write_bytes({"empty": b"", "truncated": good[:-4096], "swapped": other, "flipped": b"\x01" + good[1:]}[damage])
    if damage == "flipped":  # found only when its block is read
        result = train(folder, steps=3, check=False)
        assert result.returncode == 1
        assert f"{index}: the index is corrupt. Run the same command again" in result.stderr
    train(folder, steps=3)
    assert index.read_bytes() == good


def test_a_token_cache_is_verified_again_after_a_change(folder):
    write_corpus(folder / "data", "text", documents=2200, length=1000)
    train(folder)
    (tokens,) = folder.glob("cache/*.tokens")
    good = tokens.read_bytes()
    tokens.write_bytes(good[:-800] + bytes([good[-800] ^ 1]) + good[-799:])
    assert train(folder, steps=3).stderr.count("the document boundaries are corrupt") == 1
    assert tokens.read_bytes() == good
