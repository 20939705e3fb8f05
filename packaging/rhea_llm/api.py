"""One function per recipe. With `recipe=`, your own .cpp file or program runs instead of the built-in one.

Keyword arguments are the config's sections, as in `training={"steps": 100}`, or `config` and `nproc`, as on the command line.
`validation_data` is held-out data; `inputs` and `outputs` are a table's columns. The same `output` again resumes the run there.
"""

import os
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, TypeAlias

from rhea_llm import changes
from rhea_llm.callbacks import collect_callbacks
from rhea_llm.data import Data, StrPath, paths_of
from rhea_llm.episodes import with_placeholders
from rhea_llm.process import rhea
from rhea_llm.reward import EnvironmentFactory, Rewards, Tools
from rhea_llm.run import Run, predict_with
from rhea_llm.settings import flatten, overrides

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
    folder = Path(output).expanduser().absolute()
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


def finetune(model: Model, data: Data, output: StrPath, **sections: Any) -> Run:
    """Fine-tunes a model on a table (inputs=, outputs=), chats, prompts with responses, or text. The default is LoRA."""
    return train("finetune", data, output, sections | {"model": model})


def classifier(model: Model, data: Data, output: StrPath, **sections: Any) -> Run:
    """Fits a classifier on a frozen model, for a table with one column of labels. Two columns need no inputs= and outputs=."""
    return train("classifier", data, output, sections | {"model": model})


def dpo(model: Model, data: Data, output: StrPath, **sections: Any) -> Run:
    """Trains on preference pairs: records with prompt, chosen and rejected."""
    return train("dpo", data, output, sections | {"model": model})


def distill(model: Model, data: Data, output: StrPath, *, teacher: StrPath | None = None, **sections: Any) -> Run:
    """Trains the model on a teacher's token distributions."""
    return train("distill", data, output, sections | {"model": model, "distill.teacher": teacher})


def grpo(
    model: Model,
    data: Data | None,
    output: StrPath,
    *,
    reward: Rewards | None = None,
    reward_weights: list[float] | None = None,
    tools: Tools | None = None,
    environment_factory: EnvironmentFactory | None = None,
    **sections: Any,
) -> Run:
    """Trains on rewards. `reward` is a function as in TRL, f(prompts, completions, **columns), or a list of them to add up.

    `reward_weights`, `tools` and `environment_factory` are as in TRL too. If reset() returns the prompts, `data` may be None.
    """
    if callable(environment_factory) or (environment_factory is not None and data is not None):
        data = with_placeholders(data)
        if sections.get("validation_data") is not None:
            sections["validation_data"] = with_placeholders(sections["validation_data"])
    called = {"reward_weights": reward_weights, "tools": tools, "environment_factory": environment_factory}
    return train("grpo", data, output, sections | {"model": model}, reward, **called)


def pretrain(data: Data | None, output: StrPath, **sections: Any) -> Run:
    """Trains a model from scratch, as in pretrain(texts, "outputs/mine", config="llama3/small")."""
    return train("pretrain", data, output, sections)


def predict(model: StrPath, data: Data, *, dataset: Mapping[str, Any] | None = None, **keys: Any) -> Any:
    """Does what Run.predict() does, with any model: also a name on the hub, or an OpenAI-compatible "ADDRESS#NAME"."""
    if Path(model, "config.toml").exists():
        return Run(model).predict(data, dataset=dataset, **keys)
    return predict_with(model, data, "column" not in keys and keys.get("confidence") is True, dataset, keys)


def evaluate(
    models: Models,
    data: Data | None = None,
    output: StrPath | None = None,
    *,
    reward: Rewards | None = None,
    reward_weights: list[float] | None = None,
    tools: Tools | None = None,
    environment_factory: EnvironmentFactory | None = None,
    **sections: Any,
) -> Run:
    """Scores models and compares them with the first; a single fine-tune, with its base.

    Without `data`, runs are scored on their held-out examples. Without `output`, the results go into a new folder in outputs/.
    `reward` scores each response, as in grpo(). Tools and environments are those of a GRPO run among the models.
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
            sections,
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
        rhea("run", "eval", *overrides(with_table(keys)), callbacks=callbacks)
    return Run(output)
