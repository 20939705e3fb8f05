"""Each recipe and source compiles alone. The build compiles them together, which would hide a missing #include."""

import concurrent.futures
import json
import pathlib
import re
import shlex
import subprocess

import pytest
from program import BIN, ROOT

RECIPES = sorted(str(path.relative_to(ROOT)) for path in ROOT.glob("recipes/*.cpp"))
END = "reached the end"


def commands_by_file():
    """Each command checks its standard input with the flags of the file."""
    commands = {}
    for entry in json.loads((BIN.parent / "compile_commands.json").read_text()):
        words = shlex.split(entry["command"])
        flags = ["-w", "-fsyntax-only", "-Wfatal-errors", "-x", "c++", "-"]
        commands[pathlib.Path(entry["file"])] = [*words[: words.index("-o")], *flags]
    return commands


@pytest.fixture(scope="module")
def command():
    return commands_by_file()[BIN.parent / "units/rhea_programs.cpp"]


def first_error(command, text):
    """Stops the compiler at the end of the text, before it spends seconds on instantiating libtorch's templates."""
    source = f'{text}\nstatic_assert(false, "{END}");\n'
    return subprocess.run(command, input=source, cwd=BIN.parent, capture_output=True, text=True, check=False).stderr


@pytest.mark.parametrize("recipe", RECIPES)
def test_a_recipe_compiles_alone(command, recipe):
    assert END in first_error(command, f'#include "{recipe}"')


def commands_by_source_in_unit():
    commands = {}
    for file, words in commands_by_file().items():
        if file.parent == BIN.parent / "units":
            sources = re.findall(r'^#include "((?:rhea|cli|tests/unit)/.+\.cpp)"', file.read_text(), re.MULTILINE)
            commands |= dict.fromkeys(sources, words)
    return commands


@pytest.mark.long
@pytest.mark.timeout(7200)
def test_each_source_compiles_alone():
    """As it must once it is edited, and in the debug preset."""
    commands = commands_by_source_in_unit()
    assert "rhea/core/log.cpp" in commands
    jobs = int(subprocess.check_output([ROOT / "tools/count_jobs.sh"]))
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        errors = pool.map(lambda source: first_error(commands[source], f'#include "{source}"'), commands)
        failures = [error for error in errors if END not in error]
    assert not failures, "\n".join(failures)


def test_a_missing_include_is_found(command):
    error = first_error(command, "#include <rhea/core/log.h>\nrhea::PretrainConfig config;")
    assert "PretrainConfig" in error and END not in error
