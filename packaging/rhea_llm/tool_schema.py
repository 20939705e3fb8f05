"""Describes a function to a model by its type hints and its Google-style docstring, as transformers' get_json_schema does."""

import inspect
import json
import re
import types
import typing
from collections.abc import Callable
from typing import Any

SIMPLE_TYPES = {int: "integer", float: "number", str: "string", bool: "boolean", type(None): "null"}


def union_schema(members: tuple[Any, ...]) -> dict[str, Any]:
    schemas = [type_schema(member) for member in members if member is not type(None)]
    if len(schemas) == 1:
        schema = schemas[0]
    elif all(list(each) == ["type"] for each in schemas):
        schema = {"type": sorted(each["type"] for each in schemas)}
    else:
        schema = {"anyOf": schemas}
    return schema | ({"nullable": True} if type(None) in members else {})


def type_schema(hint: Any) -> dict[str, Any]:
    origin, members = typing.get_origin(hint), typing.get_args(hint)
    if origin in (typing.Union, types.UnionType):
        return union_schema(members)
    if origin is typing.Literal:
        names = list(dict.fromkeys(SIMPLE_TYPES[type(member)] for member in members))
        return {"type": names[0] if len(names) == 1 else names, "enum": list(members)}
    if origin is list:
        return {"type": "array"} | ({"items": type_schema(members[0])} if members else {})
    if origin is tuple:
        return {"type": "array"} | (
            {"prefixItems": [type_schema(each) for each in members]} if members and ... not in members else {}
        )
    if origin is dict:
        return {"type": "object"} | ({"additionalProperties": type_schema(members[1])} if members else {})
    if hint is Any:
        return {}
    return {"type": SIMPLE_TYPES.get(hint, "array" if hint in (list, tuple) else "object")}


def argument_descriptions(section: str) -> dict[str, str]:
    """A line such as `Format: ...` continues a description if it is indented further than its argument."""
    lines: dict[str, list[str]] = {}
    current: list[str] = []
    indent = None
    for number, line in enumerate(section.splitlines()):
        entry = re.match(r"(\s*)(\w+)(?: \([^)]*\))?:(.*)", line)
        if entry and (indent is None or len(entry[1]) <= indent):
            indent = len(entry[1]) if number > 0 else None  # the first line is that of `Args:`
            current = lines[entry[2]] = [entry[3].strip()]
        else:
            current.append(line.strip())
    return {name: " ".join(filter(None, parts)) for name, parts in lines.items()}


def docstring_parts(function: Callable[..., Any]) -> tuple[str, dict[str, str], str | None]:
    """Returns the description, that of each argument, and that of the result."""
    description, *rest = re.split(r"(?m)^\s*(Args|Returns|Raises):", inspect.getdoc(function) or "")
    sections = dict(zip(rest[::2], rest[1::2], strict=True))
    arguments = argument_descriptions(sections.get("Args", ""))
    return description.strip(), arguments, sections["Returns"].strip() if "Returns" in sections else None


def argument_schema(hint: Any, description: str | None) -> dict[str, Any]:
    schema = type_schema(hint)
    if description is None:
        return schema
    if choices := re.search(r"\(choices:\s*(.*?)\)\s*$", description, re.IGNORECASE):
        schema["enum"] = [choice.strip() if isinstance(choice, str) else choice for choice in json.loads(choices[1])]
        description = description[: choices.start()].strip()
    return schema | {"description": description}


def tool_schema(function: Callable[..., Any]) -> dict[str, Any]:
    description, described, result = docstring_parts(function)
    hints = typing.get_type_hints(function)
    parameters = inspect.signature(function).parameters
    if untyped := [name for name in parameters if name not in hints]:
        raise TypeError(f"the tool {function.__name__} needs a type hint for {', '.join(untyped)}")
    arguments: dict[str, Any] = {
        "type": "object",
        "properties": {name: argument_schema(hints[name], described.get(name)) for name in parameters},
    }
    if required := [name for name, parameter in parameters.items() if parameter.default is parameter.empty]:
        arguments["required"] = required
    schema = {"name": function.__name__, "description": description, "parameters": arguments}
    if "return" in hints:
        schema["return"] = type_schema(hints["return"]) | ({} if result is None else {"description": result})
    return {"type": "function", "function": schema}
