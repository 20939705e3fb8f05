"""MLflow, whose server is asked what it has."""
import os
import re
import time

from mlflow import MlflowClient
from mlflow.entities import Metric, Param, Run, RunTag

from rhea_llm.trackers import Source, Steps
from rhea_llm.trackers.lineage import COMPARED, Lineage

STATUS = {"finished": "FINISHED", "failed": "FAILED"}
MOST_PARAMS, MOST_METRICS, LONGEST_VALUE = 100, 1000, 500


def experiment_id(client: MlflowClient) -> str:
    if given := os.environ.get("MLFLOW_EXPERIMENT_ID"):
        return given
    name = os.environ.get("MLFLOW_EXPERIMENT_NAME", "rhea")
    found = client.get_experiment_by_name(name)
    return str(found.experiment_id if found else client.create_experiment(name))


def find_run(client: MlflowClient, rhea_id: str) -> Run | None:
    return next(iter(client.search_runs([experiment_id(client)], f"tags.rhea_run = '{rhea_id}'")), None)


def create_run(client: MlflowClient, name: str, lineage: Lineage) -> Run:
    tags = {"rhea_run": lineage.id}
    if lineage.parent and (parent := find_run(client, lineage.parent)):
        tags["mlflow.parentRunId"] = parent.info.run_id
    return client.create_run(experiment_id(client), tags=tags, run_name=name)


def tracked_steps(rhea_id: str) -> Steps:
    client = MlflowClient()
    steps: Steps = {}
    if run := find_run(client, rhea_id):
        for name in COMPARED:
            for entry in client.get_metric_history(run.info.run_id, name):
                steps.setdefault(entry.step, {})[name] = entry.value
    return steps


def metric_name(name: str) -> str:
    return re.sub(r"[^\w\-./ ]", "_", name)


class Tracker:
    def __init__(self, source: Source, lineage: Lineage) -> None:
        self.client = client = MlflowClient()
        run = find_run(client, lineage.id) or create_run(client, source.folder.name, lineage)
        self.shown: dict[str, float] = run.data.metrics
        self.id: str = run.info.run_id
        client.update_run(self.id, status="RUNNING")
        self.sent = {(key, entry.step) for key in run.data.metrics for entry in client.get_metric_history(self.id, key)}
        self.last_step = -1
        self.send_config(source, run.data.params)

    def send_config(self, source: Source, before: dict[str, str]) -> None:
        """Parameters cannot change, so the new settings of a resumed run become tags."""
        now = {f"{name}.{key}": str(value)[:LONGEST_VALUE] for name, keys in source.config.items() for key, value in keys.items()}
        params = [Param(key, value) for key, value in now.items() if key not in before]
        for first in range(0, len(params), MOST_PARAMS):
            self.client.log_batch(self.id, params=params[first : first + MOST_PARAMS])
        if tags := [RunTag(f"resumed.{key}", value) for key, value in now.items() if before.get(key, value) != value]:
            self.client.log_batch(self.id, tags=tags[:MOST_PARAMS])

    def send(self, steps: Steps, is_complete: bool) -> None:
        now = int(1000 * time.time())
        new = ((step, values) for step, values in steps.items() if step >= self.last_step)
        named = {(metric_name(name), step): value for step, values in new for name, value in values.items()}
        metrics = [Metric(name, value, now, step) for (name, step), value in named.items() if (name, step) not in self.sent]
        for first in range(0, len(metrics), MOST_METRICS):
            self.client.log_batch(self.id, metrics=metrics[first : first + MOST_METRICS])
        self.sent.update(named)
        self.last_step = max(steps)

    def finish(self, scores: dict[str, float], outcome: str) -> None:
        step = max(step for _, step in self.sent)  # MLflow shows the newest value of the highest step
        self.sent -= {(metric_name(name), step) for name, value in scores.items() if self.shown.get(metric_name(name)) != value}
        self.send({step: scores}, is_complete=True)
        self.client.set_terminated(self.id, STATUS.get(outcome, "KILLED"))
