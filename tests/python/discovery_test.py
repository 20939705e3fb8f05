"""help(), dir() and Tab find the package's functions, and their docstrings describe every argument."""

import inspect
import pydoc
import re

import jedi
import pytest
import rhea_llm
from program import rhea

PUBLIC = [getattr(rhea_llm, name) for name in rhea_llm.__all__ if name != "PREFIX"]
METHODS = [member for name, member in vars(rhea_llm.Run).items() if inspect.isfunction(member) and not name.startswith("_")]


def test_dir_and_help_show_the_public_names():
    assert {name for name in dir(rhea_llm) if not name.startswith("_")} == set(rhea_llm.__all__)
    text = pydoc.render_doc(rhea_llm, renderer=pydoc.plaintext)
    assert all(f"{each.__name__}(" in text for each in PUBLIC)


@pytest.mark.parametrize(("typed", "expected"), [("rhea_llm.fi", "finetune"), ("rhea_llm.finetune(vali", "validation_data=")])
def test_tab_completes(typed, expected):
    assert [each.name for each in jedi.Interpreter(typed, [{"rhea_llm": rhea_llm}]).complete()] == [expected]


def test_the_version_is_the_programs():
    assert rhea("--version").stdout.split()[1] == rhea_llm.__version__


@pytest.mark.parametrize("function", [*filter(inspect.isfunction, PUBLIC), *METHODS], ids=lambda each: each.__qualname__)
def test_every_argument_is_documented(function):
    described, _, returned = inspect.getdoc(function).partition("\nReturns:\n")
    parameters = [name for name in inspect.signature(function).parameters if name != "self"]
    assert re.findall(r"(?m)^    \**(\w+): ", described) == parameters
    assert returned or inspect.signature(function).return_annotation == "None"
