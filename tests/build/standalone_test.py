"""Each recipe, today's or released, compiles alone. The build compiles them together, which would hide a missing #include."""

import json
import shlex
import subprocess

import pytest
from program import BIN, ROOT

RECIPES = sorted([*ROOT.glob("recipes/*.cpp"), *ROOT.glob("tests/compat/*/*.cpp")])
DISTINCT_RECIPES = list({path.read_bytes(): str(path.relative_to(ROOT)) for path in reversed(RECIPES)}.values())
END = "reached the end"


@pytest.fixture(scope="module")
def command():
    entries = json.loads((BIN.parent / "compile_commands.json").read_text())
    (words,) = (shlex.split(entry["command"]) for entry in entries if entry["file"].endswith("/units/rhea_programs.cpp"))
    return [*words[: words.index("-o")], "-w", "-fsyntax-only", "-Wfatal-errors", "-x", "c++", "-"]


def first_error(command, text):
    """Stops the compiler at the end of the text, before it spends seconds on instantiating libtorch's templates."""
    source = f'{text}\nstatic_assert(false, "{END}");\n'
    return subprocess.run(command, input=source, cwd=BIN.parent, capture_output=True, text=True, check=False).stderr


def in_its_suite(recipe):
    """The recipes since 3d9d9048 include the same headers as today's, which the short suite compiles."""
    is_recent = any(f"/{release}/" in recipe for release in ("3d9d9048", "51d3e38b", "dbd1301c"))
    return pytest.param(recipe, marks=[pytest.mark.long] if is_recent else [])


@pytest.mark.parametrize("recipe", [in_its_suite(recipe) for recipe in DISTINCT_RECIPES])
def test_a_recipe_compiles_alone(command, recipe):
    assert END in first_error(command, f'#include "{recipe}"')


def test_a_missing_include_is_found(command):
    error = first_error(command, "#include <rhea/core/log.h>\nrhea::PretrainConfig config;")
    assert "PretrainConfig" in error and END not in error


@pytest.mark.parametrize(
    ("header", "name"),
    [
        ("core/error.h", "with_thousands"),
        ("eval/tasks/task.h", "EvalConfig"),
        ("models/gpt2.h", "Gpt2Args"),
        ("config/eval_config.h", "OptimizerConfig"),
    ],
)
def test_a_released_header_provides_what_it_included(command, header, name):
    assert END in first_error(command, f"#include <rhea/{header}>\nusing rhea::{name};")
