"""What a copy of a recipe needs for editing: compile flags for the editor, and arithmetic on tensors."""

import json
import subprocess

import pytest
from program import rhea

ARITHMETIC = """
bool computes(const at::Tensor& two) {
  return (((0.5 * two + two) * (5 - two) / (6 / two) == 3) & (1 < two) & (two != two * 2) & (5 % two == 1)).item<bool>();
}
"""


def database(folder):
    return json.loads((folder / "compile_commands.json").read_text())


def test_editors_get_a_command_for_each_copy(tmp_path):
    for name in "a.cpp", "it's b.cpp", "a.cpp":
        rhea("cp", "finetune", name, "--force", cwd=tmp_path)
    assert [entry["file"] for entry in database(tmp_path)] == ["a.cpp", "it's b.cpp"]
    entry = database(tmp_path)[1]
    subprocess.run(entry["command"] + " -E -o preprocessed", shell=True, cwd=entry["directory"], check=True)


@pytest.mark.parametrize("text", ['[{"directory": ".", "file": "x.c", "command": "cc x.c"}]', "not JSON"])
def test_the_users_database_stays(tmp_path, text):
    (tmp_path / "compile_commands.json").write_text(text)
    assert "-std=c++20" in rhea("cp", "finetune", tmp_path, "--force").stderr
    assert (tmp_path / "compile_commands.json").read_text() == text


def test_operators_need_only_recipe_h(tmp_path):
    main = "int main() { return computes(at::scalar_tensor(2.0)) ? 0 : 1; }\n"
    (tmp_path / "mine.cpp").write_text(f"#include <rhea/recipe.h>\n{ARITHMETIC}#include <ATen/ops/scalar_tensor.h>\n{main}")
    rhea("run", tmp_path / "mine.cpp", env={"XDG_CACHE_HOME": str(tmp_path)})


@pytest.mark.long
@pytest.mark.parametrize("header", ["ATen/TensorOperators.h", "ATen/ATen.h", "torch/torch.h"])
@pytest.mark.parametrize("is_first", [True, False])
def test_operators_coexist_with_atens(tmp_path, header, is_first):
    rhea("cp", "finetune", tmp_path / "mine.cpp")
    headers = [header, "rhea/recipe.h"] if is_first else ["rhea/recipe.h", header]
    includes = "".join(f"#include <{name}>\n" for name in headers)
    (tmp_path / "mine.cpp").write_text(f"{includes}{ARITHMETIC}const bool result = computes(at::ones(1));\n")
    subprocess.run(database(tmp_path)[0]["command"] + " -fsyntax-only", shell=True, cwd=tmp_path, check=True)
