"""The functions of the package: one per recipe."""

from __future__ import annotations  # so that help() shows the aliases

import os
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, TypeAlias

from rhea_llm import changes
from rhea_llm.callbacks import collect_callbacks
from rhea_llm.data import Data, StrPath, paths_of
from rhea_llm.episodes import with_placeholders
from rhea_llm.prediction import predict_with
from rhea_llm.process import rhea
from rhea_llm.reward import EnvironmentFactory, Rewards, Tools
from rhea_llm.run import Run
from rhea_llm.settings import Columns, Section, flatten, overrides

Model: TypeAlias = StrPath | Mapping[str, Any]  # a name on the hub, a path or a Run; or the [model] section
Models: TypeAlias = StrPath | Sequence[StrPath]


def with_table(keys: dict[str, Any]) -> dict[str, object]:
    """Takes the columns from inputs= and outputs=, or from a column_map that has lists."""
    mapped = keys.get("dataset.column_map")
    if isinstance(mapped, Mapping) and set(mapped) == {"prompt", "response"} and {list, tuple} & set(map(type, mapped.values())):
        keys = flatten(keys | {"dataset.column_map": None}, inputs=mapped["prompt"], outputs=mapped["response"])
    return flatten(keys, dataset__inputs=keys.pop("inputs", None), dataset__outputs=keys.pop("outputs", None))


def train(
    recipe: str, data: Data | None, output: StrPath, sections: dict[str, Any], reward: Rewards | None = None, **called: Any
) -> Run:
    __tracebackhide__ = True
    folder = Path(output).expanduser().absolute()
    if not isinstance(sections.get("model"), str | os.PathLike | Mapping | None):
        raise TypeError(f"model takes a name on the hub, a path or a Run, but got {type(sections['model']).__name__}")
    if isinstance(sections.get("model"), str | os.PathLike):
        sections["model"] = {"path": os.path.expanduser(sections["model"])}
    recipe = os.path.expanduser(sections.pop("recipe", None) or recipe)
    held_out = sections.pop("validation_data", None)
    keys = flatten(sections, job__dump_folder=folder, dataset__path=None if data is None else paths_of(data, folder / "data"))
    if held_out is not None:
        path, *others = paths_of(held_out, folder / "data")
        if others:
            raise ValueError("validation_data takes one path, which may be a folder or a pattern")
        keys = {"validation.enable": True} | flatten(keys, validation__path=path)
    callbacks = collect_callbacks(keys, reward, **called)
    if callbacks is not None:
        keys = callbacks.with_defaults(keys)
    with changes.reward_command(folder, callbacks) as command:
        keys = flatten(with_table(keys), grpo__reward_command=command)
        restored = changes.defaults_of_removed_keys(recipe, folder, keys)
        changes.record_given_keys(folder, [*keys, *restored])
        rhea("run", recipe, *overrides(restored | keys), run=folder, callbacks=callbacks)
    return Run(folder)


def finetune(
    model: Model | None,
    data: Data | None,
    output: StrPath,
    *,
    inputs: Columns | None = None,
    outputs: Columns | None = None,
    validation_data: Data | None = None,
    dataset: Section | None = None,
    training: Section | None = None,
    optimizer: Section | None = None,
    adapter: Section | None = None,
    config: StrPath | None = None,
    nproc: int | None = None,
    recipe: StrPath | None = None,
    verbose: bool = False,
    **sections: Any,
) -> Run:
    """Fine-tunes a model on a table, chats, prompts with responses, or text, and compares it with its base.

    An interrupt saves the run, and the same call resumes it.

    Args:
        model: A name on the Hugging Face hub, a path or a `Run`, or the whole section `model`, such as
            `{"path": "outputs/tuned", "quantize": "q8_0"}`. None leaves it to `config`.
        data: A path, a list of paths, a list of dicts, a dict of columns, a pandas or polars DataFrame, or a `datasets.Dataset`.
            Dataclasses, pydantic models and sets become JSON, and dates become text. None leaves it to `config`.
        output: The folder of the run. To try other settings, choose another one.
        inputs: The columns of a table that the model reads.
        outputs: The columns that it learns to write.
        validation_data: Held-out examples, in any form of `data` but a list of paths. By default, a share of `data` is held out.
        dataset: How the data is read and repeated, such as `{"epochs": 2}`.
        training: The length and the batches, such as `{"steps": 100, "seq_len": 512}`.
        optimizer: The optimizer, such as `{"lr": 1e-3}`.
        adapter: The adapter, such as `{"rank": 16}`. The default is LoRA, and `{"kind": "none"}` trains all weights.
        config: A TOML or YAML file, or the name of a config that comes with Rhea. The other arguments override it.
        nproc: The number of processes to train with.
        recipe: Your own .cpp file or program, which runs instead of the built-in recipe.
        verbose: Whether to show the full log.
        **sections: Any other section of the config, such as `lr_scheduler={"warmup_steps": 10}`.

    Returns:
        The finished run.

    Raises:
        ConfigError: Rhea has rejected a setting or the data.
        RheaError: The run has failed, or a signal from elsewhere has stopped it.

    Examples:
        >>> run = rhea_llm.finetune("HuggingFaceTB/SmolLM2-135M-Instruct", tickets, "outputs/tickets",
        ...                         inputs=["subject", "body"], outputs=["team"])
        >>> print(run.verdict)
    """
    sections |= {"model": model, "inputs": inputs, "outputs": outputs, "validation_data": validation_data}
    sections |= {"dataset": dataset, "training": training, "optimizer": optimizer, "adapter": adapter}
    sections |= {"config": config, "nproc": nproc, "recipe": recipe, "verbose": verbose}
    return train("finetune", data, output, sections)


def classifier(
    model: Model | None,
    data: Data | None,
    output: StrPath,
    *,
    inputs: Columns | None = None,
    outputs: Columns | None = None,
    validation_data: Data | None = None,
    **sections: Any,
) -> Run:
    """Fits a classifier on a frozen model, for a table with one column of labels.

    Args:
        model: A name on the Hugging Face hub, a path or a `Run`.
        data: The table, in any form that `finetune` takes.
        output: The folder of the run.
        inputs: The columns that the model reads. A table of two columns needs neither `inputs` nor `outputs`.
        outputs: The column of labels.
        validation_data: Held-out rows.
        **sections: Sections of the config, and `config` or `verbose`, as in `finetune`.

    Returns:
        The finished run.
    """
    sections |= {"model": model, "inputs": inputs, "outputs": outputs, "validation_data": validation_data}
    return train("classifier", data, output, sections)


def dpo(model: Model | None, data: Data | None, output: StrPath, *, validation_data: Data | None = None, **sections: Any) -> Run:
    """Trains a model on preference pairs.

    Args:
        model: A name on the Hugging Face hub, a path or a `Run`.
        data: Records with `prompt`, `chosen` and `rejected`, in any form that `finetune` takes.
        output: The folder of the run.
        validation_data: Held-out pairs.
        **sections: Sections of the config, such as `dpo={"beta": 0.1}`, and the other arguments of `finetune`.

    Returns:
        The finished run.
    """
    return train("dpo", data, output, sections | {"model": model, "validation_data": validation_data})


def distill(
    model: Model | None,
    data: Data | None,
    output: StrPath,
    *,
    teacher: StrPath | None = None,
    inputs: Columns | None = None,
    outputs: Columns | None = None,
    validation_data: Data | None = None,
    **sections: Any,
) -> Run:
    """Trains a model on a teacher's token distributions.

    Args:
        model: The student: a name on the Hugging Face hub, a path or a `Run`.
        data: Examples, in any form that `finetune` takes.
        output: The folder of the run.
        teacher: The teacher's name, path or `Run`.
        inputs: The columns of a table that the models read.
        outputs: The columns that the student learns to write.
        validation_data: Held-out examples.
        **sections: Sections of the config, and the other arguments of `finetune`.

    Returns:
        The finished run.
    """
    sections |= {"model": model, "inputs": inputs, "outputs": outputs, "validation_data": validation_data}
    return train("distill", data, output, sections | {"distill.teacher": teacher})


def grpo(
    model: Model | None,
    data: Data | None,
    output: StrPath,
    *,
    reward: Rewards | None = None,
    reward_weights: list[float] | None = None,
    tools: Tools | None = None,
    environment_factory: EnvironmentFactory | None = None,
    validation_data: Data | None = None,
    **sections: Any,
) -> Run:
    """Trains a model on rewards. The functions, tools and environments are those of TRL's `GRPOTrainer`.

    Rhea notices when a function's code changes, but not when a file or a reward model behind it does.

    Args:
        model: A name on the Hugging Face hub, a path or a `Run`.
        data: Records with a `prompt`, in any form that `finetune` takes. If an environment's `reset` writes the whole prompt,
            pass None, or records with only an `environment` and numbers.
        output: The folder of the run.
        reward: A function, or a list of functions whose rewards are added and logged by name. Each receives `prompts`,
            `completions`, `completion_ids` and your other columns as lists, and returns a number per completion. A completion is
            a string, or a list of messages if its prompt is one or the run has tools. A function may be async, and may return
            None where it does not apply, but must return 0 for a wrong completion. With the parameter `log_metric`, it can call
            `log_metric("parsed", 0.5)`, which is logged as `reward_parsed` and not trained on. TRL's `trainer_state` and
            `log_extra` are not supported.
        reward_weights: A weight per function.
        tools: Functions with type hints and docstrings. Rhea runs each call that the model makes, and gives the result or the
            exception back to it, until a response has no call. Plain tools run one after the other in your thread, while the
            model continues the other episodes. The calls of an async tool run at the same time.
        environment_factory: A class whose public methods are the tools. Each episode has an instance of its own, whose
            `reset(**columns)` may return text to add to the prompt. The reward is that of its `get_reward()`, or of functions
            that take `environments`.
        validation_data: Held-out prompts.
        **sections: Sections of the config, such as `grpo={"max_turns": 5}`, and the other arguments of `finetune`.

    Returns:
        The finished run.

    Raises:
        RheaError: The run has failed. If a reward function has raised, the run is saved and that exception is the cause.
    """
    if callable(environment_factory) or (environment_factory is not None and data is not None):
        data = with_placeholders(data)
        if validation_data is not None:
            validation_data = with_placeholders(validation_data)
    called = {"reward_weights": reward_weights, "tools": tools, "environment_factory": environment_factory}
    return train("grpo", data, output, sections | {"model": model, "validation_data": validation_data}, reward, **called)


def pretrain(
    data: Data | None, output: StrPath, *, config: StrPath | None = None, validation_data: Data | None = None, **sections: Any
) -> Run:
    """Trains a model from scratch.

    Args:
        data: Text files, or records with a `text`, in any form that `finetune` takes. None leaves it to `config`.
        output: The folder of the run.
        config: A TOML or YAML file, or the name of a config that comes with Rhea, such as "llama3/small".
        validation_data: Held-out texts.
        **sections: Sections of the config, such as `training={"steps": 100}`, and `nproc`, `recipe` or `verbose`.

    Returns:
        The finished run.
    """
    return train("pretrain", data, output, sections | {"config": config, "validation_data": validation_data})


def predict(model: StrPath, data: Data, *, dataset: Section | None = None, **keys: Any) -> Any:
    """Applies any model to new rows, as `Run.predict` does.

    Args:
        model: A name on the Hugging Face hub, a path, a `Run`, or a hosted model's OpenAI-compatible "ADDRESS#NAME".
        data: A prompt of several words, a list of prompts, or data in any form that `finetune` takes.
        dataset: Settings of the section `dataset`, for reading `data`.
        **keys: The other arguments of `Run.predict`, such as `schema` or `max_new_tokens`.

    Returns:
        What `Run.predict` returns.
    """
    if Path(model, "config.toml").exists():
        return Run(model).predict(data, dataset=dataset, **keys)
    return predict_with(model, data, False, dataset, keys)


def evaluate(
    models: Models,
    data: Data | None = None,
    output: StrPath | None = None,
    *,
    reward: Rewards | None = None,
    reward_weights: list[float] | None = None,
    tools: Tools | None = None,
    environment_factory: EnvironmentFactory | None = None,
    inputs: Columns | None = None,
    outputs: Columns | None = None,
    **sections: Any,
) -> Run:
    """Scores models, and compares them with the first. A single fine-tune is compared with its base.

    Args:
        models: A name on the Hugging Face hub, a path or a `Run`, or a list of them.
        data: Examples, in any form that `finetune` takes. By default, runs are scored on their held-out examples.
        output: The folder for the results. The default is a new one in outputs/.
        reward: Functions that score each response, as in `grpo`.
        reward_weights: A weight per function.
        tools: The tools of a `grpo` run among the models.
        environment_factory: The environments of that run.
        inputs: The columns of a table that the models read.
        outputs: The columns that they should write.
        **sections: Sections of the config, such as `eval={"max_examples": 100}`, and `config`, `nproc` or `verbose`.

    Returns:
        The evaluation, with its `scores`, `verdict` and `errors`.
    """
    if output is None:
        os.makedirs("outputs", exist_ok=True)
        output = tempfile.mkdtemp(prefix="eval-", dir="outputs")
    output = Path(output).expanduser()
    if (output / "config.toml").exists():
        raise ValueError(f"{output} is a training run; the results of an evaluation need a folder of their own")
    if environment_factory is not None and data is not None:
        data = with_placeholders(data)
    callbacks = collect_callbacks({}, reward, reward_weights, tools, environment_factory)
    with tempfile.TemporaryDirectory(prefix="rhea-") as scratch:
        paths = paths_of(models if isinstance(models, str | os.PathLike) else list(models), Path(scratch))
        keys = flatten(
            sections | {"inputs": inputs, "outputs": outputs},
            eval__models=paths,
            eval__output=output,
            **changes.reward_settings(paths, callbacks),
            dataset__path=None if data is None else paths_of(data, Path(scratch)),
            dataset__columns=None if callbacks is None or data is None else "*",
        )
        for run in map(Path, paths):
            if (run / "config.toml").exists() and keys.get("eval.reward") is not False:
                changes.require_episode_callbacks(run, callbacks)
                if callbacks is not None:
                    changes.warn_of_other_reward(run, callbacks)
        with changes.reward_command(output, callbacks) as command:
            rhea("run", "eval", *overrides(with_table(keys)), callbacks=callbacks)
    if command is not None:
        changes.record_reward(output / "results.json", command)
    return Run(output)
