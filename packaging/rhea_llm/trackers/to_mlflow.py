"""MLflow. The server knows what it has, so nothing about the tracked run is stored here."""
import os
import re
import time

from mlflow import MlflowClient
from mlflow.entities import Metric, Param, RunTag

from rhea_llm.trackers import Source, Steps

STATUS = {"finished": "FINISHED", "failed": "FAILED"}
MOST_PARAMS, MOST_METRICS, LONGEST_VALUE = 100, 1000, 500


class Tracker:
    def __init__(self, source: Source) -> None:
        self.client = client = MlflowClient()
        name = os.environ.get("MLFLOW_EXPERIMENT_NAME", "rhea")
        experiment = os.environ.get("MLFLOW_EXPERIMENT_ID")
        if not experiment:
            found = client.get_experiment_by_name(name)
            experiment = found.experiment_id if found else client.create_experiment(name)
        runs = client.search_runs([experiment], f"tags.rhea_run = '{source.id}'")
        run = runs[0] if runs else client.create_run(experiment, tags={"rhea_run": source.id}, run_name=source.folder.name)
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
        named = {(re.sub(r"[^\w\-./ ]", "_", name), step): value for step, values in new for name, value in values.items()}
        metrics = [Metric(name, value, now, step) for (name, step), value in named.items() if (name, step) not in self.sent]
        for first in range(0, len(metrics), MOST_METRICS):
            self.client.log_batch(self.id, metrics=metrics[first : first + MOST_METRICS])
        self.sent.update(named)
        self.last_step = max(steps)

    def finish(self, scores: dict[str, float], outcome: str) -> None:
        self.send({self.last_step: scores}, is_complete=True)
        self.client.set_terminated(self.id, STATUS.get(outcome, "KILLED"))
