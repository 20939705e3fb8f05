"""Hashes a function by what it computes: its code and the values that it refers to, but not its name, file or line."""
import argparse
import enum
import functools
import hashlib
import numbers
import re
import sys
import types
from collections.abc import Mapping, Set
from pathlib import PurePath
from typing import Any

LITERALS = (str, bytes, numbers.Number, range, slice, enum.Enum, PurePath)


def is_library(module: str | None) -> bool:
    name = (module or "").partition(".")[0]
    return name in sys.stdlib_module_names or "-packages/" in str(getattr(sys.modules.get(name), "__file__", ""))


def names_in(code: types.CodeType) -> set[str]:
    return set(code.co_names).union(*(names_in(inner) for inner in code.co_consts if isinstance(inner, types.CodeType)))


def parts_of_function(function: types.FunctionType) -> list[Any]:
    closure = [cell.cell_contents for cell in function.__closure__ or () if cell != types.CellType()]
    if is_library(function.__globals__.get("__name__")):
        return [function.__code__.co_qualname, *closure]
    names = sorted(names_in(function.__code__))
    used = closure + [function.__globals__[name] for name in names if name in function.__globals__]
    modules = [value for value in used if isinstance(value, types.ModuleType) and not is_library(value.__name__)]
    members = [vars(module).get(name) for module in modules for name in names]
    return [function.__code__, function.__defaults__, function.__kwdefaults__, *used, *members]


def parts_of(value: Any) -> list[Any]:
    """Returns what defines the value. Other objects of libraries, such as models and clients, count only by their class."""
    match value:
        case list() | tuple() | Set():
            return list(value)
        case Mapping():
            return list(value.items())
        case types.FunctionType():
            return parts_of_function(value)
        case types.CodeType():
            return [value.co_code, value.co_consts, value.co_names, value.co_varnames]
        case types.MethodType():
            return [value.__func__, value.__self__]
        case functools.partial():
            return [value.func, value.args, value.keywords]
        case re.Pattern():
            return [value.pattern, value.flags]
        case property():
            return [value.fget]
        case type() if not is_library(value.__module__):
            return [*value.__bases__, {name: x for name, x in vars(value).items() if name[:2] != "__" or name == "__call__"}]
        case type() | types.ModuleType() | types.BuiltinFunctionType():
            return [value.__name__]
    if hasattr(type(value), "tobytes"):  # a NumPy array
        return [value.tolist()]
    if isinstance(value, types.SimpleNamespace | argparse.Namespace) or not is_library(type(value).__module__):
        return [type(value), object.__getstate__(value)]
    return [type(value), getattr(value, "__wrapped__", None)]


def fingerprint(root: object) -> str:
    """Returns the same text in every process of one Python version."""
    seen: dict[int, tuple[object, str]] = {}  # holds the values, so that no id is used twice

    def digest(value: object) -> str:
        if value is None or isinstance(value, LITERALS):
            return repr(value)
        if id(value) not in seen:
            seen[id(value)] = value, "cycle"
            parts = [digest(part) for part in parts_of(value)]
            if isinstance(value, Set | Mapping):
                parts.sort()
            seen[id(value)] = value, hashlib.sha256(repr(parts).encode()).hexdigest()[:16]
        return seen[id(value)][1]

    return digest(root)
