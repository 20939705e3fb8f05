"""Turns keyword arguments into overrides for the command line. Only the native programs know which keys exist."""
import json
import os
import re
import shlex
from collections.abc import Mapping
from typing import Any

PARAMETERS = {"model.path": "model", "dataset.path": "data", "job.dump_folder": "output", "validation.path": "validation_data"}
SETTING = r"""(?<![^\s(])(?:"\w+\.\w+=[^"\\]+"|'\w+\.\w+=(?:'\\''|[^'])+'|\w+\.\w+=(?:'[^']*'|\\'|[^\s'"\\])+(?<![.,;:)?]))"""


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
        if isinstance(value, Mapping) and "." not in name:
            pairs += [(f"{name}.{key}", entry) for key, entry in value.items()]
        else:
            pairs.append((name, value))
    keys: dict[str, object] = {}
    for key, value in pairs:
        if value is not None and keys.setdefault(key, value) is not value:
            raise TypeError(f"{key} is given twice")
    return keys


def overrides(keys: Mapping[str, object]) -> list[str]:
    """Returns the arguments. Names without a section, such as config and nproc, are options if they are Rhea's."""
    arguments = []
    for key, value in keys.items():
        if key == "dataset.column_map" and isinstance(value, Mapping):
            value = [f"{field}={column}" for field, column in value.items()]
        dashes = "--" if key in ("config", "nproc", "restarts") else ""
        if key != "verbose":
            arguments.append(f"{dashes}{key}={value_text(value)}")
        elif value:
            arguments.append("--verbose")
    return arguments


def as_keywords(settings: str) -> str:
    """Turns `dataset.epochs=3 job.dump_folder=a` into `dataset={'epochs': 3}, output='a'`."""
    keywords: dict[str, Any] = {}
    for key, text in (word.split("=", 1) for word in shlex.split(settings)):
        section, name = key.split(".")
        is_columns = name in ("inputs", "outputs")
        target = keywords if key in PARAMETERS or is_columns or section == "predict" else keywords.setdefault(section, {})
        is_literal = re.fullmatch(r"true|false|-?(0|[1-9]\d*)(\.\d+)?(e-?\d+)?", text)
        target[PARAMETERS.get(key, name)] = json.loads(text) if is_literal else text
    return ", ".join(f"{name}={value!r}" for name, value in keywords.items())


def in_python_terms(message: str) -> str:
    """Rewrites the settings in an error as arguments. Whole commands, which follow a colon, stay valid for a shell."""
    pattern = rf"(: rhea \w+ .*)|({SETTING}(?: {SETTING})*)|(?<![\w/])(?:{'|'.join(map(re.escape, PARAMETERS))})\b"
    message = message.removeprefix("command line: ").replace(".key=value (--help-all", "={'key': value} (docs/config.md")
    return re.sub(pattern, lambda found: found[1] or as_keywords(found[2] or "") or f"`{PARAMETERS[found[0]]}`", message)
