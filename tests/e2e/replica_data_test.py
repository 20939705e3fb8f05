"""What the ranks of a replica read, and that slow data of one replica does not hold up or trap another."""

import json
import pathlib
import re
import threading

import pytest
from program import losses, rhea, tiny
from replica_job import LIMIT, Job, rank_environments
from streaming_test import NAME, web_files
from tiny_base import write_tokenizer

from hub_server import Hub, Repository, StoreHandler

pytestmark = pytest.mark.timing


class GatedStore(StoreHandler):
    def handle_path(self, path, query):
        if "train-00002" in path:
            self.hub.gate.wait()
        return super().handle_path(path, query)


class StreamingJob(Job):
    """Each replica has a hub and caches of its own. That of replica 1 holds back the second window until open_gate()."""

    def __init__(self, folder, **options):
        # Blanks make the first two files a window of under 60 steps. The third lasts for thousands.
        files = web_files(3, documents=2500)
        for name, text in list(web_files(3, documents=15).items())[:2]:
            files[name] = text.replace(b"}", b" " * 45000 + b"}")
        self.hubs = [Hub({NAME: Repository(files)}) for _ in range(2)]
        self.hubs[1].gate = threading.Event()
        self.hubs[1].servers[1].RequestHandlerClass = GatedStore
        write_tokenizer(pathlib.Path(folder))
        self.settings = {
            "dataset__path": f"hf://{NAME}",
            "dataset__streaming": "true",
            "dataset__streaming_window_mb": 1,
            "dataset__shuffle": "false",
            "tokenizer__path": f"{folder}/tokenizer.json",
            "training__global_batch_size": 6,
            "lr_scheduler__total_steps": 10**6,
            "optimizer__lr": 0,  # so that a loss identifies its batch
        }
        super().__init__(folder, "job", 2, **self.settings, **options)

    def environment(self, number):
        return {"HF_ENDPOINT": self.hubs[number].address, "HF_HOME": f"{self.folder}-hf-{number}", "no_proxy": "127.0.0.1"}

    def start(self, number):
        return super().start(number, f"dataset.cache_folder={self.folder}-cache-{number}", **self.environment(number))

    def open_gate(self):
        self.hubs[1].gate.set()

    def join_with_slow_data(self):
        """Replica 1 gets its first window, which replica 0 has left by then."""
        self.wait_for(lambda: self.step(0) > 60, "the second window")
        self.processes.append(self.start(1))
        self.wait_for(lambda: "before this replica rejoins" in self.log(1), "the wait for data")


def test_a_joining_replica_prepares_its_data_first(folder):
    job = StreamingJob(folder, started=1)
    job.join_with_slow_data()
    job.wait_for_steps([0], steps=20)
    assert job.step(1) == 0
    job.open_gate()
    job.wait_for_steps()
    job.end()
    job.require_equal_weights()
    rhea("run", "pretrain", *tiny(folder, **job.settings, training__steps=job.step(1)), env=job.environment(0))
    expected = losses(f"{folder}/run")
    for step, line in job.logged(1).items():
        assert line["loss"] == pytest.approx(expected[step][0], rel=1e-6)  # summation order


@pytest.mark.long
@pytest.mark.parametrize("order", [(0, 1), (1, 0)])
def test_stops_while_a_replica_prepares_its_data(folder, order):
    job = StreamingJob(folder, started=1)
    job.join_with_slow_data()
    for number in order:
        job.processes[number].terminate()
        assert job.processes[number].wait(LIMIT) == 75, job.tail(number)
    job.end()
    assert job.checkpoints()[-1].name == f"step-{job.step(0)}"


def test_a_long_wait_is_logged_and_a_signal_ends_it(folder):
    job = StreamingJob(folder, min_replicas=2)
    job.wait_for(lambda: "for another replica" in job.log(0), "the report")
    job.processes[0].terminate()
    assert job.processes[0].wait(LIMIT) == 75
    job.end()
    assert job.checkpoints()[-1].name == f"step-{job.step(0)}"


@pytest.mark.long
def test_a_rank_holds_only_its_own_sequences(folder):
    """Batches of 8M tokens outweigh all else, so the peak of two replicas is about half that of one."""

    def peak_mib(replicas):
        job = Job(folder, f"of-{replicas}", replicas, min_replicas=replicas, training__seq_len=128, **batch)
        job.wait_for(lambda: "from step 1 on" in job.log(0), "the quorum")
        status = pathlib.Path(f"/proc/{job.processes[0].pid}/status")
        peaks = []

        def has_settled():
            peaks.append(int(re.search(r"VmHWM:\s+(\d+)", status.read_text())[1]) >> 10)
            return len(peaks) > 100 and peaks[-1] == peaks[-100]

        job.wait_for(has_settled, "the loader to fill its queue")
        job.end()
        print(f"  {replicas} replicas: {peaks[-1]} MiB")
        return peaks[-1]

    batch = {"training__local_batch_size": 16, "training__global_batch_size": 1 << 16}
    assert peak_mib(2) < 0.7 * peak_mib(1)


@pytest.mark.parametrize(
    ("streams", "message"),
    [("false", "rank 1 has different settings or inputs"), ("true", "step 1: batch checksum mismatch between ranks 0 and 1")],
)
def test_a_rank_with_other_tokens_stops_its_replica(folder, monkeypatch, streams, message):
    """Two working directories stand for two hosts. Swapped words keep the documents' lengths."""
    write_tokenizer(pathlib.Path(folder))
    job = Job(folder, "job", 1, steps=3, started=0, tokenizer__path=f"{folder}/tokenizer.json", dataset__streaming=streams)
    for text, environment in zip(["a b c " * 50, "a c b " * 50], rank_environments(2), strict=True):
        host = pathlib.Path(folder, f"host-{environment['RANK']}")
        host.mkdir()
        (host / "own.jsonl").write_text((json.dumps({"text": text}) + "\n") * 20)
        monkeypatch.chdir(host)
        job.processes.append(job.start(0, "dataset.path=own.jsonl", "dataset.cache_folder=cache", **environment))
    assert [process.wait(LIMIT) for process in job.processes] == [2, 2], job.tail(0)
    assert message in job.log(0), job.tail(0)
    job.end()
