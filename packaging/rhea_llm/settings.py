"""Turns keyword arguments into overrides for the command line. Only the native programs know which keys exist."""
import json
import os
from collections.abc import Mapping, Sequence
from typing import Any, TypeAlias

from rhea_llm import ConfigError

Section: TypeAlias = Mapping[str, Any]  # the settings of one section of the config
Columns: TypeAlias = str | Sequence[str]
Schema: TypeAlias = type | Mapping[str, Any] | str | os.PathLike[str]  # a pydantic class, a JSON schema, or its path

# The keys for which the training functions have a parameter.
PARAMETERS = {"model.path": "model", "dataset.path": "data", "job.dump_folder": "output", "validation.path": "validation_data"}

# Arguments of TRL's and transformers' trainers that hold objects. The native programs know their names for plain settings.
TRAINER_ARGUMENTS = {
    "train_dataset": "pass the training examples as `data`, the argument after the model",
    "eval_dataset": "pass the held-out examples as validation_data=",
    "reward_funcs": "pass the functions to rhea_llm.grpo() as reward=",
    "teacher_model": "pass its name or path to rhea_llm.distill() as teacher=",
    "peft_config": "LoRA is the default; change it as in adapter={'rank': 16, 'alpha': 32}",
    "quantization_config": "quantize the base as in model={'path': NAME, 'quantize': 'q4_0'}",
    "args": "pass settings by section, as in training={'steps': 100}, optimizer={'lr': 1e-4}",
    "processing_class": "the model's tokenizer is the default; name another as in tokenizer={'path': FOLDER}",
    "formatting_func": "name the columns with inputs= and outputs=, or format the records before you pass them",
    "resume_from_checkpoint": "the same call resumes the run in `output`, as does Run.resume()",
}


def quoted(element: object) -> str:
    text = value_text(element)
    return f"'{text}'" if '"' in text else f'"{text}"'


def value_text(value: object) -> str:
    if isinstance(value, type) and hasattr(value, "model_json_schema"):  # a pydantic class
        value = value.model_json_schema()
    if hasattr(value, "tolist"):  # from NumPy
        value = value.tolist()
    if isinstance(value, bool | Mapping):
        return json.dumps(value)
    if isinstance(value, list | tuple):
        if any(isinstance(element, Mapping) for element in value):
            return json.dumps(value)
        return f"[{', '.join(map(quoted, value))}]"
    return os.fspath(value) if isinstance(value, os.PathLike) else str(value)


def flatten(sections: Mapping[str, Any], **arguments: object) -> dict[str, object]:
    """Returns {"section.key": value}. `arguments` are keys that a function has a parameter for, as section__key."""
    pairs: list[tuple[str, object]] = [(name.replace("__", "."), value) for name, value in arguments.items()]
    for name, value in sections.items():
        if name in TRAINER_ARGUMENTS:
            raise ConfigError(f"Rhea has no argument {name}: {TRAINER_ARGUMENTS[name]}")
        if isinstance(value, Mapping) and "." not in name:
            pairs += [(f"{name}.{key}", entry) for key, entry in value.items()]
        else:
            pairs.append((name, value))
    keys: dict[str, object] = {}
    for key, value in pairs:
        if value is not None and keys.setdefault(key, value) is not value:
            raise TypeError(f"{key} is given twice")
    return keys


def as_arguments(keys: Mapping[str, object]) -> str:
    """Writes {"dataset.epochs": 3, "job.dump_folder": "a"} as `dataset={'epochs': 3}, output='a'`."""
    sections: dict[str, dict[str, object]] = {}
    parameters: dict[str, object] = {}
    has_model_section = any(key.startswith("model.") and key != "model.path" for key in keys)
    for key, value in keys.items():
        section, _, name = key.partition(".")
        if key in PARAMETERS and not (section == "model" and has_model_section):
            parameters[PARAMETERS[key]] = value
        else:
            sections.setdefault(section, {})[name] = value
    return ", ".join(f"{name}={value!r}" for name, value in (sections | parameters).items())


def overrides(keys: Mapping[str, object]) -> list[str]:
    """Returns the arguments. Names without a section, such as config and nproc, are options if they are Rhea's."""
    arguments = []
    for key, value in keys.items():
        if key == "dataset.column_map" and isinstance(value, Mapping):
            value = [f"{field}={column}" for field, column in value.items()]
        if key == "verbose":
            arguments += ["--verbose"] if value else []
        elif key in ("config", "nproc", "restarts"):
            arguments.append(f"--{key}={value_text(value)}")
        elif "." in key or isinstance(value, str | os.PathLike | int | float):
            arguments.append(f"{key}={value_text(value)}")
        else:  # the program rejects it, and would quote a whole DataFrame
            arguments.append(f"{key}=...")
    return arguments
