"""Runs a recipe on two undisturbed replicas, in job-0 and job-1."""

import concurrent.futures
import pathlib

from program import losses, rhea
from replica_job import start_lighthouse


def train_two_replicas(recipe, *settings):
    """The timeouts are so long that a busy machine cannot look like a failure."""
    _, port = start_lighthouse("lighthouse.log", "--min_replicas=2", "--bind=127.0.0.1:0", "--heartbeat_timeout_ms=120000")
    job = [f"fault_tolerance.lighthouse=http://127.0.0.1:{port}", "fault_tolerance.group_size=2"]

    def train(number):
        rhea("run", recipe, *settings, *job, f"fault_tolerance.replica_id={number}", f"job.dump_folder=job-{number}")
        return losses(next(pathlib.Path(f"job-{number}").rglob("metrics.jsonl")).parent)

    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        return list(pool.map(train, range(2)))
