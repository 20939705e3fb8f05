"""Turns keyword arguments into overrides for the command line. Only the native programs know which keys exist."""
import json
import os
from collections.abc import Mapping
from typing import Any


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
        is_option = key in ("config", "nproc", "restarts")
        if key == "dataset.column_map" and isinstance(value, Mapping):
            value = [f"{field}={column}" for field, column in value.items()]
        arguments.append(f"{'--' if is_option else ''}{key}={value_text(value)}")
    return arguments
