"""dataset.streaming against a mock hub on loopback. tests/unit/data/streaming_test.cpp checks the documents themselves."""

import bz2
import fcntl
import gzip
import json
import os
import pathlib
import random
import re
import signal
import subprocess

import pyarrow.parquet
import pytest
from program import BIN, LONG, WORDS, logged_step, losses, require, rhea, tensors, tiny, wait_until_step
from tiny_base import require_error, write_tokenizer

from hub_server import Hub, Repository

pytestmark = pytest.mark.scalable

NAME = "datasets/org/web"


def web_files(count, documents=6):
    generator = random.Random(1)

    def content():
        texts = (" ".join(generator.choices(WORDS, k=generator.randint(30, 60))) for _ in range(documents))
        return "".join(json.dumps({"text": text}) + "\n" for text in texts).encode()

    return {f"data/train-{i:05}-of-{count:05}.jsonl": content() for i in range(count)}


class Stream:
    """A hub with one dataset, and runs that stream it. Each run has caches of its own."""

    def __init__(self, folder, files):
        self.folder = pathlib.Path(folder)
        self.hub = Hub({NAME: Repository(files)})
        self.hub.page_size = 1000
        write_tokenizer(self.folder)

    def environment(self, name):
        return {"HF_ENDPOINT": self.hub.address, "HF_HOME": f"{self.folder}/{name}-hf", "no_proxy": "127.0.0.1"}

    def arguments(self, name, *overrides):
        common = tiny(self.folder, job__dump_folder=self.folder / name, dataset__path=f"hf://{NAME}", training__seq_len=128)
        settings = "dataset.streaming=true checkpoint.enable=true checkpoint.interval=10 training.global_batch_size=8"
        own = [f"tokenizer.path={self.folder}/tokenizer.json", f"dataset.cache_folder={self.folder}/{name}-cache"]
        return [*common, *settings.split(), *own, "model.n_layers=1", "lr_scheduler.total_steps=1000", *overrides]

    def train(self, name, *overrides, ranks=1, **options):
        return rhea("run", "pretrain", "--nproc", ranks, *self.arguments(name, *overrides), env=self.environment(name), **options)

    def start(self, name, *overrides):
        with open(self.folder / f"{name}.log", "a") as log:
            command = [BIN / "rhea", "pretrain", *self.arguments(name, *overrides)]
            return subprocess.Popen(command, env={**os.environ, "OMP_NUM_THREADS": "2", **self.environment(name)}, stderr=log)

    def fetched(self):
        """Returns the files that were asked for since the last call."""
        files = {path.rpartition("/")[2] for path in self.hub.downloads(".jsonl")}
        self.hub.requests.clear()
        return files

    def weights(self, name, step):
        return tensors(self.folder / name / f"checkpoint/step-{step}")

    def forget(self, name):
        """As on another machine."""
        subprocess.run(["rm", "-r", self.folder / f"{name}-cache", self.folder / f"{name}-hf"], check=True)


def training_starts_before_the_files_are_fetched(folder):
    stream = Stream(folder, web_files(1000))
    stream.train("run", "training.steps=2")
    fetched = stream.fetched()
    require(8 <= len(fetched) <= 24, f"fetched {len(fetched)} files")
    require(max(fetched) > "train-00100", "the files are not shuffled")
    require(not list(stream.folder.glob("run-hf/**/blobs/*")), "the hub's cache grows")


def kills_and_dropped_connections_change_no_bit(folder):
    kills = 10 if LONG else 3
    steps = f"training.steps={30 * (kills + 1)}"
    stream = Stream(folder, web_files(1000))
    stream.train("calm", steps)
    stream.hub.break_after = 700
    for kill in range(kills):
        process = stream.start("killed", steps)
        wait_until_step(process, stream.folder / "killed", (30 * kill) + random.randint(5, 30))
        process.send_signal(signal.SIGTERM if kill == 1 else signal.SIGKILL)
        process.wait()
    stream.train("killed", steps)
    last = 30 * (kills + 1)
    require(stream.weights("killed", last) == stream.weights("calm", last), "the weights differ")


def a_resume_keeps_its_revision_and_skips_earlier_files(folder):
    files = web_files(200)
    stream = Stream(folder, files)
    stream.train("calm", "training.steps=70")
    stream.fetched()
    stream.train("moved", "training.steps=1")
    first_windows = stream.fetched()
    stream.train("moved", "training.steps=60")
    stream.forget("moved")
    stream.fetched()
    stream.hub.earlier[NAME] = stream.hub.repositories[NAME]
    stream.hub.repositories[NAME] = Repository(files | {"data/train-00200-of-00200.jsonl": b'{"text": "new"}\n'})
    stream.train("moved", "training.steps=70", ranks=2)
    require(not first_windows & stream.fetched(), "earlier files were read again")
    calm, moved = losses(stream.folder / "calm"), losses(stream.folder / "moved")
    require(all(abs(moved[step][0] - calm[step][0]) < 1e-5 for step in range(1, 71)), "two ranks got other sequences")


def another_window_size_is_rejected(folder):
    stream = Stream(folder, web_files(20))
    stream.train("run", "training.steps=2", "dataset.streaming_window_mb=1000")
    result = stream.train("run", "training.steps=4", "dataset.streaming_window_mb=1024", check=False)
    require_error(result, "have changed since")


def a_failed_download_saves_and_stops(folder):
    stream = Stream(folder, web_files(200))
    stream.train("calm", "training.steps=150")
    stream.train("run", "training.steps=15")
    stream.hub.status = 403
    result = stream.train("run", "training.steps=150", "checkpoint.interval=1000", ranks=2 if LONG else 1, check=False)
    require_error(result, "could not be read")
    step = logged_step(stream.folder / "run")
    require(15 < step < 150 and (stream.folder / f"run/checkpoint/step-{step}").exists(), f"step {step}:\n{result.stderr}")
    stream.hub.status = None
    stream.train("run", "training.steps=150")
    require(LONG or stream.weights("run", 150) == stream.weights("calm", 150), "the weights differ")


def an_epoch_of_a_folder_ends_and_the_cache_stays_small(folder):
    stream = Stream(folder, {})
    (stream.folder / "web").mkdir()
    for name, content in web_files(600, documents=1).items():
        (stream.folder / "web" / f"{name.partition('/')[2]}.gz").write_bytes(gzip.compress(content))
    local = [f"dataset.path={folder}/web", "dataset.epochs=1", "training.steps=1000", "training.global_batch_size=32"]
    local += ["validation.enable=true", f"validation.path={folder}/texts.jsonl", "validation.steps=1"]
    result = stream.train("run", *local)
    require(30 < logged_step(stream.folder / "run") < 60, result.stderr)
    require(len(list(stream.folder.glob("run-cache/stream-*/*.tokens"))) <= 4, "windows stay in the cache")
    require("nothing to do" in stream.train("run", *local).stderr, "it goes on")
    next((stream.folder / "web").iterdir()).unlink()
    require_error(stream.train("run", *local, "dataset.epochs=2", check=False), "have changed since")


def a_run_continues_once_a_corrupt_file_is_repaired(folder):
    stream = Stream(folder, {})
    (stream.folder / "web").mkdir()
    for name, content in web_files(40).items():
        (stream.folder / "web" / f"{name.partition('/')[2]}.gz").write_bytes(gzip.compress(content))
    first, *_, emptied, last = sorted((stream.folder / "web").iterdir())
    emptied.write_bytes(b"")
    local = [f"dataset.path={folder}/web", "dataset.shuffle=false", "dataset.epochs=1", "training.steps=1000"]
    stream.train("calm", *local)
    whole = last.read_bytes()
    last.write_bytes(whole[:100])
    result = stream.train("run", *local, check=False)
    require_error(result, "cut short")
    require("stopped by unreadable data" in result.stderr, result.stderr)
    last.write_bytes(whole)
    trained = first.read_bytes()
    first.write_bytes(whole + whole)
    require_error(stream.train("run", *local, check=False), "have changed since")
    first.write_bytes(trained)
    require("training has not reached" in stream.train("run", *local).stderr, "no warning")
    step = logged_step(stream.folder / "calm")
    require(stream.weights("run", step) == stream.weights("calm", step), "the weights differ")


def commands_look_at_the_beginning_only(folder):
    stream = Stream(folder, web_files(100))
    shown = rhea("validate", *stream.arguments("run"), env=stream.environment("run")).stdout
    require(re.search(r"data +100 files", shown) and not stream.fetched(), shown)
    shown = rhea("data", "inspect", *stream.arguments("run"), env=stream.environment("run")).stdout
    require("only its first 8 files" in shown and len(stream.fetched()) == 8, shown)
    for words, setting in {"needs tokenizer.path": "tokenizer.path=", "cannot hold out": "validation.enable=true"}.items():
        require_error(stream.train("run", setting, check=False), words)


@pytest.fixture
def stream(tmp_path):
    """Its files are also in the local folder data/."""
    (tmp_path / "data").mkdir()
    for name, content in web_files(2).items():
        (tmp_path / name).write_bytes(content)
    return Stream(tmp_path, web_files(2))


@pytest.mark.parametrize(
    ("path", "words"),
    [("{}/data", "1 of 1 validation files"), (f"hf://{NAME}", "1 of 1 validation files"), ("{}/data/*00001-of*", "not checked")],
)
def test_validation_files_are_compared_with_the_stream(stream, path, words):
    validation = ["validation.enable=true", f"validation.path={stream.folder}/data/train-00000-of-00002.jsonl"]
    result = stream.train("run", f"dataset.path={path.format(stream.folder)}", "training.steps=1", *validation, check=False)
    assert words in result.stderr and (result.returncode == 0) == (words == "not checked")


def test_a_finished_mixture_rejects_other_settings(stream):
    paths = ",".join(map(str, sorted(stream.folder.glob("data/*"))))
    mixture = [f"dataset.path={paths}", "dataset.weights=3,1", "dataset.epochs=1", "training.steps=100"]
    stream.train("run", *mixture)
    result = stream.train("run", *mixture, "optimizer.lr=0.5", check=False)
    assert result.returncode == 2
    assert "optimizer.lr" in result.stderr


# Each step scores one document with the initial weights, so its loss identifies the document.
ONE_BY_ONE = ["dataset.packing=none", "training.local_batch_size=1", "training.global_batch_size=1", "optimizer.lr=0"]
ONE_BY_ONE += ["dataset.epochs=1", "training.steps=1000", "dataset.streaming_window_mb=1", "checkpoint.interval=1000"]


def large_file(name, records=30, size=2_000_000, row_group_size=7):
    """Returns short texts beside a field of noise, which makes the file large without making training long."""
    generator = random.Random(name)
    rows = [{"text": f"{i} of {name}", "id": generator.randbytes(size // records).hex()} for i in range(records)]
    if name.endswith(".parquet"):
        sink = pyarrow.BufferOutputStream()
        pyarrow.parquet.write_table(pyarrow.Table.from_pylist(rows), sink, row_group_size=row_group_size)
        return sink.getvalue().to_pybytes()
    if name.endswith(".csv"):
        return ("text,id\n" + "".join(f"{row['text']},{row['id']}\n" for row in rows)).encode()
    compress = {
        "gz": lambda data: gzip.compress(data, 1),
        "zst": lambda data: pyarrow.compress(data, "zstd", asbytes=True),
        "bz2": bz2.compress,
        "jsonl": bytes,
    }
    return compress[name.rpartition(".")[2]]("".join(json.dumps(row) + "\n" for row in rows).encode())


def scores(stream, name):
    return [loss for loss, *_ in losses(stream.folder / name).values()]


def test_slices_hold_each_document_once_and_resume_exactly(tmp_path):
    files = {name: large_file(name) for name in ("a.parquet", "b.json.gz", "c.jsonl.zst", "d.csv", "e.jsonl")}
    files["one-group.parquet"] = large_file("one-group.parquet", row_group_size=1000)
    files["f.jsonl.bz2"] = large_file("f.jsonl.bz2", size=600_000)
    stream = Stream(tmp_path, files)
    settings = [*ONE_BY_ONE, f"dataset.path=hf://{NAME}/*"]
    stream.train("whole", *settings, "dataset.streaming=false", "dataset.shuffle=false")
    stream.train("calm", *settings)
    whole, calm = scores(stream, "whole"), scores(stream, "calm")
    assert len(whole) == 210
    assert sorted(calm) == sorted(whole)
    assert len({whole.index(score) // 30 for score in calm[:20]}) >= 3, "a window does not mix files"
    stream.hub.break_after = 900_001
    for steps in 50, 130, 1000:
        stream.train("moved", *settings, f"training.steps={steps}")
        stream.forget("moved")
    assert scores(stream, "moved") == calm


@pytest.mark.parametrize("name", ["a.parquet", "a.jsonl"])
def test_a_record_may_span_windows(tmp_path, name):
    stream = Stream(tmp_path, {name: large_file(name, records=2, size=3_000_000)})
    stream.hub.ignore_ranges = True
    assert "ignores range requests" in stream.train("run", *ONE_BY_ONE).stderr
    assert len(set(scores(stream, "run"))) == logged_step(tmp_path / "run") == 2


@pytest.mark.parametrize("name", ["a.parquet", "a.jsonl.zst"])
def test_step_1_needs_only_the_beginning_of_a_file(tmp_path, name):
    content = large_file(name, records=600, size=20_000_000)
    stream = Stream(tmp_path, {name: content})
    stream.train("run", *ONE_BY_ONE, "training.steps=1")
    assert stream.hub.sent < len(content) / 2
    stream.hub.status = 403
    error = stream.train("run", *ONE_BY_ONE, check=False).stderr
    assert "denies access" in error
    assert "not a valid" not in error


def test_two_ranks_fetch_a_file_once(tmp_path):
    content = large_file("a.jsonl", records=80, size=4_000_000)
    stream = Stream(tmp_path, {"a.jsonl": content})
    stream.train("run", *ONE_BY_ONE, "training.global_batch_size=2", ranks=2)
    assert logged_step(tmp_path / "run") == 40
    assert stream.hub.sent == len(content)


def test_a_sliced_file_is_checked_at_its_end(tmp_path):
    stream = Stream(tmp_path, {"a.jsonl": large_file("a.jsonl")})
    stream.hub.damage = True
    require_error(stream.train("run", *ONE_BY_ONE, check=False), "download is corrupt")


def test_the_unread_rest_of_a_file_may_be_repaired(stream):
    content, path = large_file("a.jsonl"), stream.folder / "a.jsonl"
    settings = [*ONE_BY_ONE, f"dataset.path={path}", "dataset.shuffle=false"]
    path.write_bytes(content[:-500_000])
    require_error(stream.train("run", *settings, check=False), "a.jsonl:27")
    assert logged_step(stream.folder / "run") == content[: 2 << 20].count(b"\n"), "saved positions rely on where slices end"
    path.write_bytes(content)
    stream.train("run", *settings)
    assert len(set(scores(stream, "run"))) == logged_step(stream.folder / "run") == 30


@pytest.mark.timing
def test_the_first_wait_shows_progress_and_is_no_training_time(tmp_path):
    stream = Stream(tmp_path, {"a.jsonl": large_file("a.jsonl", size=150_000)})
    stream.hub.slow = 1.5
    result = stream.train("run", "training.steps=3", "training.max_seconds=3")
    assert re.search(r"waiting for data: 30. kB of a.jsonl; \d+ kB fetched", result.stderr)
    assert logged_step(tmp_path / "run") == 3


@pytest.mark.parametrize("other", [[], ["debug.seed=7"]])
def test_runs_keep_each_others_windows(tmp_path, other):
    stream = Stream(tmp_path, {f"{i}.jsonl": large_file(f"{i}.jsonl", records=2, size=170_000) for i in range(30)})
    shared = [*ONE_BY_ONE, f"dataset.cache_folder={tmp_path}/cache"]
    process = stream.start("first", *shared, "dataset.epochs=0")
    try:
        wait_until_step(process, tmp_path / "first", 1)
        with open(next(tmp_path.glob("cache/stream-*/write.lock"))) as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)  # it must not pause while it prepares a window
            process.send_signal(signal.SIGSTOP)
            os.waitpid(process.pid, os.WUNTRACED)
        newest = max(tmp_path.glob("cache/stream-*/*.tokens"), key=lambda path: path.stat().st_mtime)
        with open(newest) as window:
            stream.train("second", *shared, *other)
            assert os.fstat(window.fileno()).st_nlink == 1
    finally:
        process.kill()
        process.wait()
