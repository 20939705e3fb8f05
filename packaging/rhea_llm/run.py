"""The folder of a run or an evaluation."""
import contextlib
import importlib
import os
import tempfile
import tomllib
import warnings
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Self

from rhea_llm import ConfigError, changes, run_files
from rhea_llm.callbacks import collect_callbacks
from rhea_llm.data import Data, StrPath, paths_of
from rhea_llm.display import report_frame
from rhea_llm.outcome import OutcomeFile
from rhea_llm.process import rhea
from rhea_llm.reward import COMMAND, EnvironmentFactory, Rewards, Tools
from rhea_llm.saved_replies import kept_replies
from rhea_llm.settings import flatten, overrides

RESPONSE_COLUMN = "rhea_response"
# A call may be repeated with other values of these, and still finds its saved replies.
KEYS_BESIDE_REQUESTS = {"predict.batch_size", "predict.timeout_seconds", "predict.column", "predict.verbose", "verbose"}


def predict_with(model: StrPath, data: Data, is_table: bool, dataset: Mapping[str, Any] | None, keys: dict[str, Any]) -> Any:
    pandas = importlib.import_module("pandas") if is_table else None
    column = None if is_table else keys.setdefault("column", RESPONSE_COLUMN)
    index = data.index if pandas and isinstance(data, pandas.Series) else None
    if (isinstance(data, Sequence) and not isinstance(data, str)) or getattr(data, "ndim", 0) == 1:
        data = [entry if isinstance(entry, Mapping) else {"prompt": entry} for entry in data]  # type: ignore[union-attr]
        if not data:
            return pandas.DataFrame() if pandas else []
    with tempfile.TemporaryDirectory(prefix="rhea-") as scratch:
        output = Path(scratch, "responses.jsonl")
        own = {"predict__model": model, "predict__output": output, "dataset__inputs": keys.pop("inputs", None)}
        paths = paths_of(data, Path(scratch))
        given = flatten({"predict": keys, "dataset": dataset}, dataset__path=paths, **own)
        is_hosted = str(model).startswith(("http://", "https://"))
        asked = sorted(overrides({key: value for key, value in given.items() if key not in KEYS_BESIDE_REQUESTS}))
        with kept_replies(output, asked) if is_hosted else contextlib.nullcontext():
            rhea("run", "predict", *overrides(given), quiet=True)
        records = run_files.read_lines(output)
    if pandas is None:
        return [record[str(column)] for record in records]
    table = pandas.DataFrame(records, index=index, dtype=object).convert_dtypes()  # integers stay so beside a None
    if isinstance(data, pandas.DataFrame):  # which keeps its index and dtypes
        added = table.drop(columns=[*map(str, data.columns), *data.index.names], errors="ignore")
        return pandas.concat([data, added.set_axis(data.index)], axis=1)
    return table


def describe_summary(summary: Mapping[str, Any]) -> list[str]:
    scores = []
    for score in summary["scores"]:
        interval = f" ({score['interval_text']})" if score["interval_text"] else ""
        scores.append(f"{score['name']} {score['text']}{interval}")
    findings = [f"{finding['level']}: {finding['text']}" for finding in summary["findings"]]
    return [summary["headline"], *findings, f"{summary['label']}: {', '.join(scores)}"]


class Run(os.PathLike[str]):
    """Opens a folder that Rhea has written. A Run is accepted wherever a model's path is, and a notebook shows its report."""

    def __init__(self, folder: StrPath) -> None:
        self.folder = Path(folder).expanduser().absolute()
        if not any((self.folder / name).exists() for name in ("config.toml", "results.json")):
            raise FileNotFoundError(f"{self.folder} is not the folder of a run or an evaluation")

    def __fspath__(self) -> str:
        return str(self.folder)

    def __repr__(self) -> str:
        lines = [f"Run({str(self.folder)!r})"]
        if self.ending not in (None, "finished"):
            lines.append(f"Its last command has not finished ({self.ending})")
        if summary := self.summary:
            lines += describe_summary(summary)
        return "\n  ".join(lines)

    def _repr_html_(self) -> str | None:
        return report_frame(self.folder)

    @property
    def config(self) -> dict[str, dict[str, Any]]:
        """All settings, by section."""
        return tomllib.loads((self.folder / "config.toml").read_text(encoding="utf-8"))

    @property
    def metrics(self) -> list[dict[str, Any]]:
        """A dict per logged step and per validation, ready for pandas.DataFrame()."""
        return run_files.read_lines(self.folder / "metrics.jsonl")

    @property
    def errors(self) -> list[dict[str, Any]]:
        """A dict per wrong response of the tuned or best model, with the columns of its record, ready for pandas.DataFrame()."""
        folder = run_files.scores_folder(self.folder)
        if not self.scores:
            raise FileNotFoundError(f"{self.folder} has no scores of its last weights: resume() or evaluate() it")
        results = run_files.read_results(self.folder)
        best = (results.get("summary") or results.get("best", {"model": -1}))["model"]
        if "reward" in results["models"][best]["metrics"]:
            warnings.warn("errors is empty, because a reward marks no response as wrong. See the report instead", stacklevel=2)
        rows = []
        for example in run_files.read_lines(folder / "examples.jsonl"):
            if (output := example["outputs"][best]).get("correct") is False:
                own = example.get("columns", {"prompt": example["prompt"]})
                for tag, path in example.get("pictures", {}).items():
                    own = {name: cell.replace(tag, path) if isinstance(cell, str) else cell for name, cell in own.items()}
                added = {"expected": example["reference"], "predicted": output["text"]}
                added |= {name: output[name] for name in ("confidence", "wrong_fields") if name in output}
                rows.append(own | {f"rhea_{name}" if name in own else name: value for name, value in added.items()})
        return rows

    @property
    def scores(self) -> dict[str, dict[str, float]]:
        """{model: {metric: value}}, where a fine-tune's models are "base" and "tuned". Empty if nothing was evaluated."""
        return run_files.read_scores(self.folder)

    @property
    def verdict(self) -> str | None:
        """The comparison of the models, in a sentence. None if nothing was compared."""
        return run_files.read_results(self.folder).get("verdict")

    @property
    def summary(self) -> dict[str, Any] | None:
        """The verdict's standing, headline, scores and findings. None without scores, or if an earlier release wrote them."""
        return run_files.read_results(self.folder).get("summary")

    @property
    def warnings(self) -> list[dict[str, str]]:
        """The kind and text of each warning of the last command that worked in this folder."""
        return OutcomeFile(self.folder / "outcome.jsonl").read().warnings

    @property
    def ending(self) -> str | None:
        """How that command ended, such as "finished", "stopped" or "failed". None if the folder does not say."""
        path = self.folder / "outcome.jsonl"
        return OutcomeFile(path).read().ending if path.exists() else None

    def predict(self, data: Data, *, dataset: Mapping[str, Any] | None = None, **keys: Any) -> Any:
        """Returns a response or None per record or prompt; from a table run, a DataFrame. `keys` are those of [predict]."""
        is_table = "column" not in keys and (self.config["dataset"].get("outputs") or keys.get("confidence") is True)
        return predict_with(self, data, bool(is_table), dataset, keys)

    def chat(self, messages: str | Sequence[Mapping[str, Any]], **keys: Any) -> str:
        """Returns the response to a user message or a conversation. Each call loads the model; predict() batches."""
        if isinstance(messages, Mapping):
            raise TypeError("expected a text or a list of messages. For a row of a table, call predict([row])")
        if isinstance(messages, str):
            messages = [{"role": "user", "content": messages}]
        if not messages or messages[-1].get("role") == "assistant":
            raise ValueError("the conversation must end with a message for the model to answer")
        (response,) = self.predict([{"messages": list(messages)}], column=RESPONSE_COLUMN, **keys)
        return response or ""

    def export(self, destination: StrPath, type: str = "", calibration: StrPath = "", eval: bool = True) -> Path:
        """Writes a GGUF file if the name ends in .gguf, and else a Hugging Face folder, as `rhea export` does."""
        options = [f"--{name}={os.fspath(value)}" for name, value in (("type", type), ("calibration", calibration)) if value]
        rhea("export", str(self.folder), os.path.expanduser(destination), *options, *([] if eval else ["--no-eval"]))
        return Path(destination).expanduser()

    def resume(
        self,
        *,
        reward: Rewards | None = None,
        reward_weights: list[float] | None = None,
        tools: Tools | None = None,
        environment_factory: EnvironmentFactory | None = None,
        **sections: Any,
    ) -> Self:
        """Continues from the last checkpoint, with other settings if given. Python rewards and tools must be passed again."""
        given = flatten(sections)
        callbacks = collect_callbacks(given, reward, reward_weights, tools, environment_factory)
        if changes.saved_reward_command(self.folder).startswith(COMMAND) != (callbacks is not None):
            raise ConfigError("resume() takes reward=f if and only if the run was trained with a Python function")
        changes.require_episode_callbacks(self.folder, callbacks)
        with changes.reward_command(self.folder, callbacks) as command:
            keys = flatten(given, grpo__reward_command=command)
            changes.record_given_keys(self.folder, changes.given_keys(self.folder) | keys.keys())
            rhea("resume", str(self.folder), *overrides(keys), run=self.folder, callbacks=callbacks)
        return self
