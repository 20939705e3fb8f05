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
from rhea_llm.data import Data, StrPath, paths_of
from rhea_llm.process import rhea
from rhea_llm.reward import Rewards
from rhea_llm.run import Run
from rhea_llm.settings import flatten, overrides

Model: TypeAlias = StrPath | Mapping[str, Any]  # a name on the hub, a path or a Run; or the [model] section
Models: TypeAlias = StrPath | Sequence[StrPath]


def with_table(keys: dict[str, Any]) -> dict[str, object]:
    """Takes the columns from inputs= and outputs=, or from a column_map that has lists."""
    mapped = keys.get("dataset.column_map")
    if isinstance(mapped, Mapping) and set(mapped) == {"prompt", "response"} and {list, tuple} & set(map(type, mapped.values())):
        keys = flatten(keys | {"dataset.column_map": None}, inputs=mapped["prompt"], outputs=mapped["response"])
    return flatten(keys, dataset__inputs=keys.pop("inputs", None), dataset__outputs=keys.pop("outputs", None))


def train(recipe: str, data: Data | None, output: StrPath, sections: dict[str, Any], reward: Rewards | None = None) -> Run:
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
    if reward is not None:
        keys = {"grpo.rewards": "program", "grpo.reward_timeout_seconds": 3600, "dataset.columns": "*"} | keys
    with changes.reward_command(folder, reward) as command:
        keys = flatten(with_table(keys), grpo__reward_command=command)
        restored = changes.defaults_of_removed_keys(recipe, folder, keys)
        changes.record_given_keys(folder, [*keys, *restored])
        rhea("run", recipe, *overrides(restored | keys), run=folder, reward=reward)
    return Run(folder)


def finetune(model: Model, data: Data, output: StrPath, **sections: Any) -> Run:
    """Fine-tunes a model on a table (inputs=, outputs=), chats, prompts with responses, or text. The default is LoRA."""
    return train("finetune", data, output, sections | {"model": model})


def dpo(model: Model, data: Data, output: StrPath, **sections: Any) -> Run:
    """Trains on preference pairs: records with prompt, chosen and rejected."""
    return train("dpo", data, output, sections | {"model": model})


def distill(model: Model, data: Data, output: StrPath, *, teacher: StrPath | None = None, **sections: Any) -> Run:
    """Trains the model on a teacher's token distributions."""
    return train("distill", data, output, sections | {"model": model, "distill.teacher": teacher})


def grpo(model: Model, data: Data, output: StrPath, *, reward: Rewards | None = None, **sections: Any) -> Run:
    """Trains on rewards. `reward` is a function as in TRL, f(prompts, completions, **columns), or a list of them to add up."""
    return train("grpo", data, output, sections | {"model": model}, reward)


def pretrain(data: Data | None, output: StrPath, **sections: Any) -> Run:
    """Trains a model from scratch, as in pretrain(texts, "outputs/mine", config="llama3/small")."""
    return train("pretrain", data, output, sections)


def evaluate(
    models: Models, data: Data | None = None, output: StrPath | None = None, *, reward: Rewards | None = None, **sections: Any
) -> Run:
    """Scores models and compares them with the first; a single fine-tune, with its base.

    Without `data`, runs are scored on their held-out examples. Without `output`, the results go into a new folder in outputs/.
    `reward` is the Python function that a GRPO run among the models was trained with.
    """
    if output is None:
        os.makedirs("outputs", exist_ok=True)
        output = tempfile.mkdtemp(prefix="eval-", dir="outputs")
    output = Path(output).expanduser()
    if (output / "config.toml").exists():
        raise ValueError(f"{output} is a training run; the results of an evaluation need a folder of their own")
    with tempfile.TemporaryDirectory(prefix="rhea-") as scratch:
        keys = flatten(
            sections,
            eval__models=paths_of(models if isinstance(models, str | os.PathLike) else list(models), Path(scratch)),
            eval__output=output,
            eval__reward=None if reward is None else True,
            dataset__path=None if data is None else paths_of(data, Path(scratch)),
            dataset__columns=None if reward is None or data is None else "*",
        )
        rhea("run", "eval", *overrides(with_table(keys)), reward=reward)
    return Run(output)
