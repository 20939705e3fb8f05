"""The folder of a run or an evaluation."""
from __future__ import annotations  # so that help() shows the aliases

import os
import tomllib
import warnings
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Self

from rhea_llm import ConfigError, changes, run_files
from rhea_llm.callbacks import collect_callbacks
from rhea_llm.data import Data, StrPath
from rhea_llm.display import report_frame
from rhea_llm.outcome import OutcomeFile
from rhea_llm.prediction import RESPONSE_COLUMN, predict_with, predicted_records, reject_single_row
from rhea_llm.process import end_waiting, rhea
from rhea_llm.reply import Reply
from rhea_llm.reward import COMMAND, EnvironmentFactory, Rewards, Tools
from rhea_llm.settings import Columns, Schema, flatten, overrides
from rhea_llm.tool_schema import tool_schema


def describe_summary(summary: Mapping[str, Any]) -> list[str]:
    scores = []
    for score in summary["scores"]:
        interval = f" ({score['interval_text']})" if score["interval_text"] else ""
        scores.append(f"{score['name']} {score['text']}{interval}")
    findings = [f"{finding['level']}: {finding['text']}" for finding in summary["findings"]]
    return [summary["headline"], *findings, f"{summary['label']}: {', '.join(scores)}"]


class Run(os.PathLike[str]):
    """The folder of a training run or an evaluation.

    Training returns a Run. It is accepted wherever a model's path is, and a notebook displays it as its report.

    Args:
        folder: A folder that Rhea has written, from Python or from the command line.

    Attributes:
        folder: Its absolute path.

    Raises:
        FileNotFoundError: The folder holds neither a run nor an evaluation.
    """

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
        """A dict per wrong held-out response of the tuned or best model, ready for pandas.DataFrame().

        Each has the columns of its record, `expected` and `predicted`. Free text counts as wrong unless it equals its
        reference, and a reward marks no response as wrong.
        """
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
        """The metrics of each model, as in `scores["tuned"]["loss"]` and `scores["base"]["loss"]`. Empty if none was scored."""
        return run_files.read_scores(self.folder)

    @property
    def verdict(self) -> str | None:
        """The verdict as the run printed it: its headline, and then the reasons. None if nothing was compared."""
        return run_files.read_results(self.folder).get("verdict")

    @property
    def summary(self) -> dict[str, Any] | None:
        """The verdict's standing, headline, scores and findings. None without scores, or if results.json has no summary."""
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

    def predict(
        self,
        data: Data,
        *,
        inputs: Columns | None = None,
        schema: Schema | None = None,
        confidence: bool | None = None,
        max_new_tokens: int | None = None,
        temperature: float | None = None,
        dataset: Mapping[str, Any] | None = None,
        **keys: Any,
    ) -> Any:
        """Applies the model to new rows, which is fastest with all of them at once. The model stays loaded: see `close`.

        Args:
            data: A list of prompts, or data in any form that `finetune` takes. A string of several words is one prompt, unless
                it looks like the name of a file. A string in a list is always a prompt.
            inputs: The columns that the model reads, if they have other names than in training.
            schema: A pydantic class, a JSON schema or its path, which constrains the responses.
            confidence: Whether to add a column with the confidence of each response. By default, a run on a table does.
            max_new_tokens: The length of the longest response.
            temperature: The default, 0, decodes greedily. Higher values vary more.
            dataset: Settings of the section `dataset`, for reading `data`.
            **keys: Further settings of the section `predict`, such as `system` or `batch_size`.

        Returns:
            A DataFrame of the rows with new columns, for a run on a table or with `confidence=True`. Otherwise, a list with a
                response per row, or None where a row has none. A single prompt gets a single response.

        Raises:
            ConfigError: Rhea has rejected a setting or the data.
        """
        reject_single_row(data, self.config["dataset"].get("inputs") or [])
        keys |= {"inputs": inputs, "schema": schema, "confidence": confidence}
        keys |= {"max_new_tokens": max_new_tokens, "temperature": temperature}
        return predict_with(self, data, bool(self.config["dataset"].get("outputs")), dataset, keys)

    def chat(
        self,
        messages: str | Sequence[Mapping[str, Any]],
        *,
        tools: Sequence[Callable[..., Any] | Mapping[str, Any]] | None = None,
        schema: Schema | None = None,
        max_new_tokens: int | None = None,
        temperature: float | None = None,
        **keys: Any,
    ) -> Reply:
        """Answers one message or conversation. The model and the conversation's KV cache stay loaded: see `close`.

        Args:
            messages: The user's message, or a conversation as a list of dicts with `role` and `content`.
            tools: Functions with type hints and docstrings, or their JSON schemas. The default is the run's `dataset.tools`.
                Rhea offers them to the model, and leaves it to you to run its calls.
            schema: A pydantic class, a JSON schema or its path, which constrains the response.
            max_new_tokens: The length of the longest response.
            temperature: The default, 0, decodes greedily. Higher values vary more.
            **keys: Further settings of the section `predict`, such as `system`.

        Returns:
            The response, as a string that also has `tool_calls`, `content` and `message`.
        """
        if isinstance(messages, Mapping):
            raise TypeError("expected a text or a list of messages. For a row of a table, call predict([row])")
        if isinstance(messages, str):
            messages = [{"role": "user", "content": messages}]
        if not messages or messages[-1].get("role") == "assistant":
            raise ValueError("the conversation must end with a message for the model to answer")
        record: dict[str, Any] = {"messages": list(messages)}
        if tools is not None:
            record["tools"] = [tool_schema(tool) if callable(tool) else tool for tool in tools]
        keys |= {"column": RESPONSE_COLUMN, "schema": schema, "max_new_tokens": max_new_tokens, "temperature": temperature}
        (answered,) = predicted_records(self, [record], keys.pop("dataset", None), keys)
        return Reply(answered[RESPONSE_COLUMN] or "", has_tools=bool(answered.get("tools")))

    def close(self) -> None:
        """Ends the process that keeps the model loaded after `predict` or `chat`. Their next call starts another.

        It also ends after five minutes without a call, at any other command, and with this object or the interpreter.
        """
        end_waiting(id(self))

    def export(
        self, destination: StrPath, type: str = "", calibration: StrPath = "", eval: bool = True, with_training_rows: bool = False
    ) -> Path:
        """Writes the model for other programs, with its adapter merged. An export never overwrites a file.

        Args:
            destination: A name that ends in .gguf, for llama.cpp and Ollama, or else a Hugging Face folder.
            type: The type of the weights, such as "Q8_0", "Q4_K_M" or "F32".
            calibration: A file of examples that guide the quantization.
            eval: Whether to score a quantized export on the run's held-out examples.
            with_training_rows: Whether to export a classifier whose chat template holds training rows.

        Returns:
            The path of the export.
        """
        options = [f"--{name}={os.fspath(value)}" for name, value in (("type", type), ("calibration", calibration)) if value]
        options += ["--with-training-rows"] if with_training_rows else []
        rhea("export", str(self.folder), os.path.expanduser(destination), *options, *([] if eval else ["--no-eval"]))
        return Path(destination).expanduser()

    def report(self, destination: StrPath = "report.html") -> Path:
        """Writes the report, with the verdict, examples, scores and curves, as one HTML file.

        Args:
            destination: The file. It may replace an earlier report, but no other file.

        Returns:
            The path of the file.
        """
        rhea("report", str(self.folder), f"--output={os.path.expanduser(destination)}", quiet=True)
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
        """Continues training from the last checkpoint.

        Args:
            reward: The reward functions of a `grpo` run, which must be passed again.
            reward_weights: Their weights.
            tools: The tools of that run.
            environment_factory: Its environments.
            **sections: The settings to change, as in `training={"steps": 200}`.

        Returns:
            This run.
        """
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
